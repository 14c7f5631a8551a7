import AdminAPI
import Foundation
import S3

/// The body of MinIO's `set-remote-target`. Pure. It must not be logged.
struct RemoteTargetRequest: Decodable {
    private struct Credentials: Decodable {
        var accessKey, secretKey, sessionToken: String?
    }

    /// `mc` sends 60 s unless it is told otherwise.
    private static let defaultHealthChecks: [Int64] = [0, 60_000_000_000]

    let targetbucket: String
    let arn: String?
    private let endpoint: String
    private let credentials: Credentials?
    private let path, api, type, region, storageclass: String?
    private let secure, replicationSync, disableProxy, edge, insecureTLS: Bool?
    private let bandwidthlimit: UInt64?
    private let healthCheckDuration: Int64?

    init(_ body: [UInt8]) throws(S3Error) {
        guard let request = try? JSONDecoder().decode(Self.self, from: Data(body)),
            BucketName.isValid(request.targetbucket)
        else {
            throw S3Error(
                .invalidRequest, "The body must be JSON with an endpoint and a valid targetbucket.")
        }
        self = request
    }

    /// `mc replicate update` adds the default port, and a changed URL would start a resync.
    var url: String {
        let (scheme, port) = secure == true ? ("https", ":443") : ("http", ":80")
        return "\(scheme)://\(endpoint.dropLast(endpoint.hasSuffix(port) ? port.count : 0))"
    }

    /// - Parameter query: That of an update names the parts to change.
    func change(_ query: S3Query) throws(S3Error) -> TargetChange {
        try checkOptions(asksForProxy: query["proxy"] == "true" && disableProxy != true)
        let isNew: Bool = query["update"] != "true"
        var change = TargetChange()
        change.type = .s3
        if isNew || query["creds"] == "true" {
            change.url = url
            change.secrets = [
                "access-key": credentials?.accessKey ?? "",
                "secret-key": credentials?.secretKey ?? "",
            ]
        }
        if isNew || query["bandwidth"] == "true" { change.bytesPerSecond = bandwidthlimit ?? 0 }
        if isNew {
            change.options = ["buckets": targetbucket]
            if region?.isEmpty == false { change.options?["region"] = region }
        }
        return change
    }

    private func checkOptions(asksForProxy: Bool) throws(S3Error) {
        func refuse(_ isAsked: Bool?, _ subject: String, _ advice: String) throws(S3Error) {
            if isAsked == true { throw MinIOUnsupported.error(subject, advice) }
        }
        try refuse(replicationSync, "--sync", "`dstnode replication wait` waits for the replicas.")
        try refuse(asksForProxy, "--proxy", "A read is never passed to the other site.")
        try refuse(edge, "--edge", "Leave it out: lifecycle rules keep pending versions.")
        try refuse(insecureTLS, "Unverified TLS", "Give the CA to `dstnode target add`.")
        try refuse(!["", "auto", "on"].contains(path ?? ""), "--path off", "Use auto or on.")
        try refuse(!["", "s3v4"].contains(api?.lowercased() ?? ""), "This signature", "Use s3v4.")
        try refuse(type ?? "replication" != "replication", "This service", "Use replication.")
        try refuse(
            !Self.defaultHealthChecks.contains(healthCheckDuration ?? 0), "--healthcheck-seconds",
            "Leave it out: destinations are checked every 30 s.")
        try refuse(storageclass?.isEmpty == false, "A target's storage class", "Set it in a rule.")
        try refuse(
            credentials?.sessionToken?.isEmpty == false, "A session token", "Use an access key.")
    }
}
