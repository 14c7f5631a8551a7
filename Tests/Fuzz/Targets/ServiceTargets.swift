import Core
import HTTPTransport
import Provisioning

@testable import Cloud
@testable import EventSinks
@testable import NodeConfiguration
@testable import OIDC
@testable import Vault

let serviceTargets = [
    FuzzTarget(name: "service-replies", runCount: 4_000, seeds: replySeeds, run: feedServiceReply),
    FuzzTarget(name: "provision", runCount: 3_000, seeds: provisionSeeds, run: feedProvision),
    FuzzTarget(name: "config-foreign", runCount: 6_000, seeds: foreignSeeds, run: feedForeign),
    FuzzTarget(name: "server-urls", runCount: 1_500, seeds: serverSeeds, run: feedServers),
]

@Sendable private func serverSeeds() -> [[UInt8]] {
    [
        "http://node{1...4}/data{1...2}", "https://m-{08...10}.svc:900{0...1}/a https://[::1]/b",
        "http://10.0.0.{1..3}:9000/mnt/./d/", "key:AAECAwQFBgcICQoLDA0ODxAREhMUFRYXGBkaGxwdHh8=",
    ].map { Array($0.utf8) }
}

private func feedServers(_ input: [UInt8]) {
    let text = String(decoding: input, as: UTF8.self)
    check(MinIOService.StaticKey(text)?.bytes.value.count ?? 32 == 32, "a key of another size")
    guard let list = try? ServerList(text.listItems, defaultPort: 9000) else { return }
    let addresses = list.servers.map(\.address)
    check(addresses.count <= ServerList.serversMax, "too many servers")
    check(Set(addresses).count == addresses.count, "a server twice")
    for server in list.servers {
        check(HostPort("\(server.address)") == server.address, "a seed cannot be read back")
        check((1...PathList.countMax).contains(server.drives.count), "no drive, or too many")
        check(Set(server.drives).count == server.drives.count, "a drive twice")
    }
}

@Sendable private func replySeeds() -> [[UInt8]] {
    [
        #"{"issuer":"https://a.test","jwks_uri":"https://a.test/k","authorization_endpoint":"urn:a"}"#,
        #"{"keys":[{"kty":"RSA","kid":"a","n":"AQAB","e":"AQAB"},{"kty":"EC","crv":"P-256","x":"AA","y":"AA"}]}"#,
        #"{"errors":["1 error occurred:\n\t* permission denied: hush"]}"#,
        #"{"max_payload":1024,"headers":true,"nonce":"n","stream":"s","error":{"err_code":10054}}"#,
        "-----BEGIN NATS USER JWT-----\na.b.c\n------END NATS USER JWT------\n"
            + "-----BEGIN USER NKEY SEED-----\nSUAAAA\n------END USER NKEY SEED------\n",
        "<R><AssumeRoleWithWebIdentityResult><Credentials><AccessKeyId>a</AccessKeyId>"
            + "<SecretAccessKey>s</SecretAccessKey><SessionToken>t</SessionToken><Expiration>"
            + "2030-01-01T00:00:00Z</Expiration></Credentials></AssumeRoleWithWebIdentityResult></R>",
    ].map { Array($0.utf8) }
}

/// The input as a response of an identity provider, Vault, NATS and STS.
private func feedServiceReply(_ input: [UInt8]) {
    try? DiscoveryDocument.decoded(json: input)?.check(for: Issuer(url: "https://a.test"))
    _ = KeySet.decoded(json: input)
    for status in [200, 400, 403, 503] {
        let reply = VaultReply(
            http: OutboundResponse(status: status, body: input), server: "vault", path: "p",
            secrets: ["hush"])
        _ = reply.outage
        _ = try? reply.decode([String: [String: String]].self)
        check(!reply.detail.utf8.contains { $0 < 0x20 }, "a control character in a message")
    }
    _ = NATSMessages.decode(NATSMessages.Info.self, input)
    _ = NATSMessages.decode(NATSMessages.PubAck.self, input)
    _ = NATSMessages.decode(NATSMessages.StreamInfo.self, input)?.reachedLimit
    _ = try? NATSCredentials(String(decoding: input, as: UTF8.self))
    _ = try? PodIdentity.credentials(fromSTS: OutboundResponse(status: 200, body: input), "sts")
}

@Sendable private func provisionSeeds() -> [[UInt8]] {
    [
        """
        buckets:
          - {name: media, anonymous: public, quota: {size: 5GiB}, lock: {mode: governance, days: 1}}
          - name: uploads
            cors: [{allowed_origins: ["*"], allowed_methods: [GET]}]
            lifecycle: [{prefix: tmp/, expire_days: 7}]
        users: [{name: app, grants: [{bucket: media, access: read}]}]
        keys: [{access_key: app-key, user: app, secret_env: SECRET}]
        iam:
          policies: [{name: p, document: {Statement: [{Effect: Allow, Action: "*", Resource: "*"}]}}]
          groups: [&group {name: g, policies: [p]}]
          providers: [{url: "https://a.test", mappings: [{claim: c, value: v, policies: [p]}]}]
        """, #"{"buckets":[{"name":"media","versioning":true}]}"#,
    ].map { Array($0.utf8) }
}

private func feedProvision(_ input: [UInt8]) {
    let documents = [
        try? YAMLTree.parse(String(decoding: input, as: UTF8.self)),
        try? DocumentValue(json: input),
    ]
    for case let document? in documents {
        var problems: [ProvisionProblem] = []
        let spec = ProvisionSpec.read(document, problems: &problems)
        check((spec == nil) == !problems.isEmpty, "a refusal without a reason, or the reverse")
    }
}

@Sendable private func foreignSeeds() -> [[UInt8]] {
    [
        "http://user:p%40@proxy:3128/\n.a.test,10.0.0.0/8,[::1]:80,*.b:1\nhttps://s3.a.test:1",
        "--address\n:9000\n--console-address=:9001\n/data{1...4}\n--certs-dir\n/c",
    ].map { Array($0.utf8) }
}

/// The input's lines as the proxy variables, and as the arguments of `minio server`.
private func feedForeign(_ input: [UInt8]) {
    var script = Script(input)
    let (proxy, exempt, url) = (script.line(), script.line(), script.line())
    let settings = ProxySettings(
        environment: ["HTTP_PROXY": proxy, "HTTPS_PROXY": proxy, "NO_PROXY": exempt])
    if let endpoint = HTTPEndpoint(url) { _ = settings.server(for: endpoint) }
    let metadata = HTTPEndpoint(isSecure: false, host: "169.254.169.254")
    check(settings.server(for: metadata) == nil, "the metadata service is behind a proxy")
    _ = MinIOArguments([proxy, exempt, url] + script.lines())
}
