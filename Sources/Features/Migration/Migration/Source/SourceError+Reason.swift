import ObjectStore

extension SourceError {
    /// For operators.
    package var reason: String {
        switch self {
        case .notFound: "the source has no such key or version"
        case .deleteMarker: "it is a delete marker at the source"
        case .changed: "it has changed at the source"
        case .unreadable(let text), .unavailable(let text), .refused(let text, _): text
        }
    }

    /// The source confirms that it has no such bucket.
    package static func missingBucket(_ name: String) -> SourceError {
        .refused(SourceBucket.absence(of: name), isMissingBucket: true)
    }
}
