import Core
import Delivery
import HTTPTransport
import Messages
import NIOSSL
import S3
import S3Client

/// The validated definition of a target of type `s3`. It must not be logged.
package struct S3TargetSettings: Sendable {
    package static let urlForm = "http[s]://HOST[:PORT]"
    package static let options: [(name: String, summary: String)] = [
        ("region", "The region to sign for (default: us-east-1, or the one that the store names)."),
        (
            "buckets",
            "The remote buckets that rules may use, such as a,b,PREFIX* (default: all)."
        ),
        ("protocol", "Whether to use MinIO's extensions: auto (default), minio or s3."),
        ("keys", "auto (default), or exact for a store that keeps any two keys apart."),
        (tagsOption, "send (default), or omit for a store without tags, such as Backblaze B2."),
    ]
    package static let tagsOption = "tags"
    /// Both are required.
    package static let secrets = ["access-key", "secret-key"]

    enum Dialect: String {
        case auto, minio, s3
    }

    let route: S3Route
    let accessKey: String
    let secretKey: String
    let tls: TLSConfiguration?
    let dialect: Dialect
    let hasExactKeys: Bool
    let sendsTags: Bool
    /// 0: unlimited.
    let bytesPerSecond: Int
    private let bucketPatterns: [String]

    /// Sends no request. No error repeats the URL, which may contain a secret.
    package init(_ definition: TargetDefinition) throws(InvalidTarget) {
        let record = definition.record
        try Self.expect(record.options.map(\.name), among: Self.options.map(\.name), "option")
        try Self.expect(definition.secrets.keys.sorted(), among: Self.secrets, "secret")
        guard !record.url.contains("@"), let (endpoint, rest) = HTTPEndpoint.split(record.url),
            rest.isEmpty || rest == "/"
        else {
            throw InvalidTarget(
                "the URL of an s3 target must be \(Self.urlForm), without credentials or a bucket")
        }
        let region = definition.option("region") ?? "us-east-1"
        guard S3Route.isRegion(region) else {
            throw InvalidTarget("the option region must be a name such as eu-west-1")
        }
        guard let dialect = Dialect(rawValue: definition.option("protocol") ?? "auto") else {
            throw InvalidTarget("the option protocol must be auto, minio or s3")
        }
        self.dialect = dialect
        let keys = definition.option("keys") ?? "auto"
        guard ["auto", "exact"].contains(keys) else {
            throw InvalidTarget("the option keys must be auto or exact")
        }
        hasExactKeys = keys == "exact"
        let tags = definition.option(Self.tagsOption) ?? "send"
        guard ["send", "omit"].contains(tags) else {
            throw InvalidTarget("the option tags must be send or omit")
        }
        sendsTags = tags == "send"
        route = S3Route(endpoint: endpoint, region: region)
        accessKey = try Self.secret("access-key", of: definition)
        secretKey = try Self.secret("secret-key", of: definition)
        tls = try Self.tls(record.caCertificates, isSecure: endpoint.isSecure)
        bytesPerSecond = Int(clamping: record.bytesPerSecond)
        bucketPatterns = try Self.patterns(definition.option("buckets") ?? "*")
    }

    func allows(bucket: String) -> Bool {
        bucketPatterns.contains {
            $0.hasSuffix("*") ? bucket.hasPrefix($0.dropLast()) : $0 == bucket
        }
    }

    private static func expect(_ names: [String], among known: [String], _ noun: String)
        throws(InvalidTarget)
    {
        guard let name = names.first(where: { !known.contains($0) }) else { return }
        throw InvalidTarget(
            "an s3 target has no \(noun) \(name.prefix(64).printable): use "
                + known.joined(separator: ", "))
    }

    private static func secret(_ name: String, of definition: TargetDefinition)
        throws(InvalidTarget) -> String
    {
        guard let value = definition.secrets[name], !value.isEmpty else {
            throw InvalidTarget("an s3 target needs the secret \(name)")
        }
        guard value.utf8.allSatisfy({ $0 >= 0x20 && $0 != 0x7F }) else {
            throw InvalidTarget(
                "the secret \(name) contains a control character, such as a line break")
        }
        return value
    }

    private static func tls(_ pem: String, isSecure: Bool) throws(InvalidTarget)
        -> TLSConfiguration?
    {
        var tls = ClientTLS()
        guard !pem.isEmpty else { return isSecure ? tls.configuration : nil }
        guard isSecure else { throw InvalidTarget("a CA file needs an https:// URL") }
        guard let parsed = try? NIOSSLCertificate.fromPEMBytes(Array(pem.utf8)), !parsed.isEmpty
        else { throw InvalidTarget("the target's CA file contains no valid PEM certificate") }
        tls.privateCAs = parsed
        return tls.configuration
    }

    private static func patterns(_ list: String) throws(InvalidTarget) -> [String] {
        let patterns = list.split(separator: ",", omittingEmptySubsequences: false).map(String.init)
        for pattern in patterns
        where !BucketName.isValid(pattern.hasSuffix("*") ? pattern.dropLast() + "aaa" : pattern) {
            throw InvalidTarget(
                "the option buckets must list bucket names or PREFIX*, separated by commas")
        }
        return patterns
    }
}
