import Core
import ObjectStore
import S3

package struct SourceBucket: Equatable, Sendable {
    package let name: String
    /// 0 if the source gives no date.
    package let created: WallTime

    package init(name: String, created: WallTime) {
        self.name = name
        self.created = created
    }

    /// The text of the refusal when the source confirms that it has no such bucket. It is part of
    /// the stored format: released nodes record it as a bucket's problem, and match it there.
    package static func absence(of bucket: String) -> String {
        "the source has no bucket \(bucket.printable)"
    }
}

/// A subresource of a bucket or an object, such as `policy`.
package enum SourceDocument: Equatable, Sendable {
    case found([UInt8])
    case absent
    case unsupported
    case denied(String)

    init(_ response: SourceResponse<[UInt8]>, name: String) throws(SourceError) {
        switch response {
        case .success(let body):
            // A store that ignores the parameter lists the bucket.
            let isListing = body.prefix(128).firstRange(of: "<ListBucketResult".utf8) != nil
            self = body.isEmpty ? .absent : isListing ? .unsupported : .found(body)
        case .fault(let fault):
            // Garage reports these two with an empty 404.
            let isGenuine =
                !fault.code.isEmpty || !fault.hasBody && ["cors", "lifecycle"].contains(name)
            guard isGenuine else {
                throw .unavailable("the source responded to ?\(name) with \(fault.summary)")
            }
            if fault.isDenied {
                self = .denied(fault.summary)
            } else if fault.status == 404 || fault.code.hasPrefix("NoSuch") || fault.isDeleteMarker
            {
                self = .absent
            } else if fault.code == "XMinioObjectExistsAsDirectory" {
                // In file-system mode, an object named `policy.json` takes the policy's place.
                self = .absent
            } else if fault.isUnsupported || fault.status == 400 {
                self = .unsupported
            } else {
                throw .unavailable("the source responded to ?\(name) with \(fault.summary)")
            }
        }
    }
}

/// Read access to the store that a migration copies from.
package protocol SourceStore: Sendable {
    /// Identifies the store in records and reports.
    var url: String { get }

    /// Whether its documents have MinIO's meaning. Known once a method has succeeded.
    var isMinIO: Bool { get }

    /// Whether it may be a MinIO of which releases up to 0.4.0 skipped keys. A check of a bucket
    /// with several keys settles that.
    var hasPlainMarkers: Bool { get }

    /// Does no I/O.
    func bucket(_ name: String) -> any ObjectSource

    /// Sorted by name.
    func buckets() async throws(SourceError) -> [SourceBucket]

    /// Throws unless the bucket can be read: ``SourceError/missingBucket(_:)`` if the store has no
    /// such bucket.
    func check(bucket: String) async throws(SourceError)

    /// The body that S3 returns for a subresource of a bucket, or for an object's `acl`.
    func document(
        _ subresource: String, of bucket: String, key: ObjectKey?, version: VersionID?
    ) async throws(SourceError) -> SourceDocument

    /// The first page of open multipart uploads. Only a dry run asks for it.
    func uploads(in bucket: String, prefix: String?) async throws(SourceError) -> SourceDocument

    /// JSON, as MinIO's admin API returns it.
    func minIOQuota(of bucket: String) async throws(SourceError) -> SourceDocument

    /// `nil` for a source that is no S3 server.
    func plainListing(of bucket: String) -> PlainListing?

    /// How many versions the store has itself counted, possibly long ago; `nil` if it does not say.
    func countedVersions(in bucket: String) async throws(SourceError) -> UInt64?
}

extension SourceStore {
    package var hasPlainMarkers: Bool { false }
    package func plainListing(of bucket: String) -> PlainListing? { nil }
    package func countedVersions(in bucket: String) async throws(SourceError) -> UInt64? { nil }

    package func document(
        _ subresource: String, of bucket: String
    ) async throws(SourceError) -> SourceDocument {
        try await document(subresource, of: bucket, key: nil, version: nil)
    }
}
