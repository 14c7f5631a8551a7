import Core
import Foundation
import HTTPTransport
import NIOSSL
import ObjectStore
import S3
import S3Client

/// What an error response of the source means for a migration.
extension RemoteFault {
    var isLoop: Bool { status == 409 && headers.has(SourceConfiguration.loopHeader) }

    /// A cause that affects all requests to the source or to the bucket.
    func refusal(bucket: String, now: WallTime) -> SourceError? {
        if let text = accessRefusal(now: now) { return .refused(text) }
        if code == "NoSuchBucket" { return .missingBucket(bucket) }
        return endpointRefusal.map { .refused($0) }
    }

    private func accessRefusal(now: WallTime) -> String? {
        if isLoop || code == S3ErrorCode.migrationLoop.rawValue {
            return "the source is this cluster itself: give --from an address of the old store"
        }
        if let credentialsRefusal { return credentialsRefusal }
        if code == "RequestTimeTooSkewed" || status == 400 && mentions("date is too old") {
            let skew = headers["date"].flatMap(HTTPDate.parse)
                .map { "by \(abs($0.milliseconds - now.milliseconds) / 1000) s" }
            return "the clocks of the source and the gateway differ \(skew ?? "too much"): "
                + "synchronize them"
        }
        return nil
    }

    private var endpointRefusal: String? {
        if code == "AuthorizationHeaderMalformed" || code == "InvalidRegion" {
            return "the source does not accept the region or the form of the access key "
                + "(\(code)): check --source-region and SOURCE_ACCESS_KEY"
        }
        if status == 400, mentions("must be made to api port") {
            return "the URL is that of MinIO's console: use its API port, by default 9000"
        }
        if status == 400, code.isEmpty, mentions("https") {
            return "the source expects TLS: use https:// in its URL"
        }
        guard (300..<400).contains(status) else { return nil }
        let target = headers["location"].flatMap(HTTPEndpoint.split).map { " to \($0.0)" } ?? ""
        return "the source redirects\(target) (HTTP \(status)), and redirects are not followed: "
            + "use the URL of its S3 API"
    }

    /// Garage reports all of these as AccessDenied. Its message is left out: it repeats the key.
    private var credentialsRefusal: String? {
        if code == "InvalidAccessKeyId" || isDenied && mentions("no such key:") {
            return "the source does not know the access key, or has disabled it "
                + "(\(code)): check SOURCE_ACCESS_KEY"
        }
        if code == "SignatureDoesNotMatch" || isDenied && mentions("invalid signature") {
            return "the source does not accept the secret key (\(code)): check SOURCE_SECRET_KEY, "
                + "and that no proxy changes the Host header or the path"
        }
        if ["ExpiredToken", "InvalidToken", "InvalidTokenId", "TokenRefreshRequired"].contains(code)
        {
            return "the source's session token is invalid or has expired (\(code)): start the "
                + "migration again with new credentials"
        }
        return status == 401 ? "the source does not accept the credentials (HTTP 401)" : nil
    }

    /// - Parameter right: The policy action that the request needs.
    func error(ofObjectNeeding right: String) -> SourceError {
        if isMissingObject || isInvalidName || isDeleteMarker { return .notFound }
        if status == 412 || status == 416 { return .changed }
        if code.isEmpty { return .unavailable("the source responded with \(summary)") }
        if code == "InvalidObjectState" {
            return .unreadable("it is in an archive storage class: restore it at the source")
        }
        if status == 400,
            ["server side encryption", "sse-c", "customer", "is encrypted"].contains(
                where: mentions)
        {
            return .unreadable(
                "it is encrypted with a customer's key (SSE-C): copy it with a client that has the key"
            )
        }
        return .unreadable(
            "the source responded with \(summary)" + (isDenied ? " (its key needs \(right))" : ""))
    }

    /// - Parameter action: Completes "cannot".
    func error(of action: String, needing right: String) -> SourceError {
        let remedy =
            isDenied
            ? " (its key needs \(right))" : code.isEmpty ? "; check that the URL is its S3 API" : ""
        return .refused("cannot \(action): the source responded with \(summary)\(remedy)")
    }
}

extension SourceError {
    /// From an error of a `Download`.
    init(connection error: any Error, to endpoint: HTTPEndpoint) {
        switch error {
        case is CancellationError: self = .unavailable("the request to the source was cancelled")
        case is Download.Timeout: self = .unavailable("the source at \(endpoint) timed out")
        case is NIOSSLError where String(describing: error).contains("WRONG_VERSION_NUMBER"):
            self = .refused("the source at \(endpoint) does not use TLS: use http:// in its URL")
        case is NIOSSLError where String(describing: error).contains("CERTIFICATE_VERIFY_FAILED"):
            self = .refused(
                "the certificate of \(endpoint) is not trusted or has expired: name its CA with "
                    + "--source-ca-file")
        case let error as NIOSSLExtraError where error == .failedToValidateHostname:
            self = .refused(
                "the source's certificate is not valid for \(endpoint.host): use one of its names "
                    + "in the URL")
        default:
            self = .unavailable(
                "the connection to the source at \(endpoint) failed: "
                    + ConnectionFailure.reason(error, reaching: endpoint)
            )
        }
    }
}
