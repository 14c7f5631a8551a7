import Core

/// The preconditions of a read, or of the source of a copy (RFC 9110 section 13).
package struct ReadConditionHeaders: Equatable, Sendable {
    /// ETags without quotes, `*` for any; empty: no condition.
    package let ifMatch: [String]
    package let ifNoneMatch: [String]
    /// A date that cannot be read is ignored, as RFC 9110 demands.
    package let ifModifiedSince: WallTime?
    package let ifUnmodifiedSince: WallTime?
    package let ifRange: IfRange?

    package init(_ headers: S3Headers) { self.init(headers, prefix: "") }

    /// The form for the source of a copy: `x-amz-copy-source-if-…`.
    package init(copySourceOf headers: S3Headers) {
        self.init(headers, prefix: "x-amz-copy-source-")
    }

    private init(_ headers: S3Headers, prefix: String) {
        ifMatch = Self.tags(headers[prefix + "if-match"])
        ifNoneMatch = Self.tags(headers[prefix + "if-none-match"])
        ifModifiedSince = headers[prefix + "if-modified-since"].flatMap(HTTPDate.parse)
        ifUnmodifiedSince = headers[prefix + "if-unmodified-since"].flatMap(HTTPDate.parse)
        ifRange = headers[prefix + "if-range"].map { IfRange($0) }
    }

    static func tags(_ list: String?) -> [String] {
        guard let list else { return [] }
        return list.split(separator: ",").map { item in
            var tag = String(item).trimmingSpaces
            if tag.hasPrefix("W/") { tag.removeFirst(2) }
            return ETag.withoutQuotes(tag)
        }
    }
}

/// The `If-Range` header (RFC 9110 section 13.1.5). It identifies the object of which the client
/// already has a part. If the object has changed, the client gets all of it instead of the range.
package enum IfRange: Hashable, Sendable {
    /// Without quotes. A weak ETag keeps its `W/`, so that it matches no object.
    case etag(String)
    /// The `Last-Modified` that the client received.
    case date(WallTime)

    package init(_ text: String) {
        let text = text.trimmingSpaces
        self = HTTPDate.parse(text).map(IfRange.date) ?? .etag(ETag.withoutQuotes(text))
    }
}

/// Conditions on a write.
package struct WriteConditionHeaders: Equatable, Sendable {
    /// ETag without quotes, or `*`.
    package let ifMatch: String?
    /// `If-None-Match: *`: the object must not exist.
    package let isCreateOnly: Bool
    /// The ETags of `If-None-Match`, without quotes.
    package let ifNoneMatch: [String]
    /// `x-amz-if-match-size`.
    package let size: Int?
    /// `x-amz-if-match-last-modified-time`.
    package let modified: WallTime?

    /// - Throws: `NotImplemented` for HTTP's conditions on dates; `InvalidArgument`.
    package init(_ headers: S3Headers) throws(S3Error) {
        ifMatch = headers["if-match"].map { ETag.withoutQuotes($0.trimmingSpaces) }
        let tags = ReadConditionHeaders.tags(headers["if-none-match"])
        guard !tags.isEmpty || !headers.has("if-none-match") else {
            throw .invalidArgument("If-None-Match", "", "If-None-Match must be * or ETags.")
        }
        isCreateOnly = tags.contains("*")
        ifNoneMatch = isCreateOnly ? [] : tags
        size = try Self.size(headers["x-amz-if-match-size"], name: "x-amz-if-match-size")
        let modifiedName = "x-amz-if-match-last-modified-time"
        modified = try Self.time(headers[modifiedName], name: modifiedName)
        for name in ["if-modified-since", "if-unmodified-since"] where headers.has(name) {
            throw .notImplemented(name)
        }
        guard ifMatch == nil || !isCreateOnly else {
            throw .notImplemented("If-Match with If-None-Match")
        }
    }

    package static func isOnETag(_ header: String) -> Bool {
        header == "if-match" || header == "if-none-match"
    }

    /// An HTTP date, or one in ISO 8601. A condition that cannot be read must not be ignored.
    package static func time(_ text: String?, name: String) throws(S3Error) -> WallTime? {
        guard let text = text?.trimmingSpaces else { return nil }
        guard let time = HTTPDate.parse(text) ?? ISODate.parse(text) else {
            throw .invalidArgument(name, text, "\(name) is not a date.")
        }
        return time
    }

    static func size(_ text: String?, name: String) throws(S3Error) -> Int? {
        guard let text else { return nil }
        guard let size = Int(text.trimmingSpaces), size >= 0 else {
            throw .invalidArgument(name, text, "\(name) is not a number of bytes.")
        }
        return size
    }
}
