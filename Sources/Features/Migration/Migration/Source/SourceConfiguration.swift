import HTTPTransport
import NIOSSL
import ObjectStore
import S3
import S3Client

/// How to reach the store that a migration copies from.
package struct SourceConfiguration: Equatable, Sendable {
    /// Carries ``clusterID`` in every request. A gateway refuses its own cluster's id.
    package static let loopHeader = "x-dstorage-migration"

    package var url: String
    /// The first to sign for. A region that the source names replaces it.
    package var region: String?
    package var accessKey: String
    package var secretKey: String
    package var sessionToken: String?
    /// PEM; trusted in addition to the system's CAs.
    package var caCertificates: String?
    package var clusterID: String
    /// `false` if ETags only look like digests.
    package var checksETags = true

    package init(
        url: String, region: String? = nil, accessKey: String, secretKey: String,
        sessionToken: String? = nil, caCertificates: String? = nil, clusterID: String
    ) {
        self.url = url
        self.region = region
        self.accessKey = accessKey
        self.secretKey = secretKey
        self.sessionToken = sessionToken
        self.caCertificates = caCertificates
        self.clusterID = clusterID
    }

    /// No refusal repeats the URL, which may contain a secret.
    func route() throws(SourceError) -> S3Route {
        guard !url.contains("@") else {
            throw .refused(
                "the source's URL contains credentials: put them in SOURCE_ACCESS_KEY and "
                    + "SOURCE_SECRET_KEY")
        }
        guard let (endpoint, rest) = HTTPEndpoint.split(url) else {
            throw .refused("the source's URL must be http://HOST[:PORT] or https://HOST[:PORT]")
        }
        guard rest.isEmpty || rest == "/" else {
            throw .refused(
                "the source's URL has a path or query: use \(endpoint), and name buckets with "
                    + "--bucket")
        }
        guard region.map(S3Route.isRegion) ?? true else {
            throw .refused(
                "the source's region must be 1 to \(S3Limits.regionBytesMax) letters, digits, "
                    + "dots, hyphens or underscores")
        }
        return S3Route(endpoint: endpoint, region: region ?? "us-east-1")
    }

    func checkCredentials() throws(SourceError) {
        guard !accessKey.isEmpty, !secretKey.isEmpty else {
            throw .refused("the source needs a key: set SOURCE_ACCESS_KEY and SOURCE_SECRET_KEY")
        }
        guard (accessKey + (sessionToken ?? "")).utf8.allSatisfy({ $0 >= 0x20 && $0 != 0x7F })
        else {
            throw .refused(
                "the source's access key or session token contains a control character, such as "
                    + "a line break")
        }
    }

    func tls() throws(SourceError) -> TLSConfiguration {
        var tls = ClientTLS()
        if let caCertificates {
            guard let parsed = try? NIOSSLCertificate.fromPEMBytes(Array(caCertificates.utf8)),
                !parsed.isEmpty
            else { throw .refused("--source-ca-file contains no valid PEM certificate") }
            tls.privateCAs = parsed
        }
        return tls.configuration
    }
}
