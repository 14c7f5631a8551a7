import HTTPTransport
import S3Base

/// Where the requests for a bucket go, and the region that they are signed for.
package struct S3Route: Equatable, Sendable {
    package var endpoint: HTTPEndpoint
    package var region: String

    package init(endpoint: HTTPEndpoint, region: String) {
        self.endpoint = endpoint
        self.region = region
    }

    package static func isRegion(_ text: String) -> Bool {
        (1...S3Limits.regionBytesMax).contains(text.utf8.count)
            && text.utf8.allSatisfy(PercentCoding.isUnreserved)
    }

    /// Only an endpoint of Amazon S3 changes, and only to another: no response chooses a host.
    ///
    /// - Returns: `nil` if the region is invalid or changes nothing.
    package func moved(to region: String) -> S3Route? {
        guard Self.isRegion(region) else { return nil }
        var moved = S3Route(endpoint: endpoint, region: region)
        if let host = amazonHost(in: region) {
            moved.endpoint = HTTPEndpoint(
                isSecure: endpoint.isSecure, host: host, port: endpoint.port)
        }
        return moved == self ? nil : moved
    }

    private func amazonHost(in region: String) -> String? {
        guard
            let domain = [".amazonaws.com", ".amazonaws.com.cn"].first(
                where: endpoint.host.hasSuffix),
            !region.contains(".")
        else { return nil }
        let labels = endpoint.host.dropLast(domain.count).split(separator: ".")
        guard let first = labels.first, first == "s3" || first.hasPrefix("s3-") else { return nil }
        let service = first == "s3-fips" ? first : "s3"
        return "\(service)\(labels.contains("dualstack") ? ".dualstack" : "").\(region)\(domain)"
    }
}
