import ObjectStore
import S3

/// An error that concerns one version. Any other error ends a pass.
enum ImportFault: Error, Equatable {
    /// The plan is out of date. The text is reported if that keeps happening.
    case stale(String)
    case failed(String)

    static let changed = stale("it changed at the source during each attempt to copy it")
    static let overtaken = stale("it changed here during each attempt to copy it")

    static func mismatch(_ digest: String) -> Self {
        let reason = "its bytes do not match its \(digest); repair or delete it at the source"
        let hint =
            ". If the source's ETags are not MD5 digests, start with --no-etag-check, or in a "
            + "take-over start the server with --no-compat"
        return .failed(digest == "ETag" ? reason + hint : reason)
    }

    /// - Returns: `nil` for an outage, a full cluster, a quota or a cancellation.
    static func of(_ error: any Error) -> Self? {
        switch error {
        case let fault as Self: fault
        case let error as SourceError: of(source: error)
        case let error as ObjectStoreError: of(local: error)
        default: nil
        }
    }

    private static func of(source error: SourceError) -> Self? {
        switch error {
        case .changed: changed
        case .notFound, .deleteMarker: .stale("the source lists it, but does not find it")
        case .unreadable(let reason): .failed(reason)
        case .unavailable, .refused: nil
        }
    }

    private static func of(local error: ObjectStoreError) -> Self? {
        switch error {
        case .preconditionFailed, .noSuchKey, .noSuchVersion, .noSuchUpload, .invalidPart: overtaken
        case .badDigest(let name): mismatch(name == "Content-MD5" ? "ETag" : "\(name) checksum")
        case .incompleteBody: mismatch("length")
        case .entityTooSmall(let part, _): .failed("its part \(part) is empty")
        case .objectLocked:
            .failed("it changed at the source, but a compliance retention protects its copy")
        case .objectLockNotEnabled:
            .failed("it has a retention or legal hold, but the bucket has no object lock here")
        case .kms(let error) where error.status < 500:
            .failed("its SSE-KMS key cannot be used: \(error.message)")
        case .slowDown(.chunkTooOld(let detail)):
            .failed(SlowDownCause.chunkTooOld(detail: detail).description)
        case .damaged(let text), .invalidRequest(let text): .failed(text)
        default: nil
        }
    }
}
