import Messages

/// The catalogue's limits on metadata, checked for versions that arrive from another store by
/// migration or replication.
package enum MetadataLimits {
    private static let headBytesMax = 32 << 10
    private static let tagsMax = 10

    /// - Returns: Why the version cannot be stored; `nil` if it can.
    package static func violation(of head: ProtoObjectHead, tagCount: Int) -> String? {
        let bytes = (head.headers + head.userMetadata).reduce(
            head.etag.utf8.count + head.checksum.value.count
        ) { $0 + $1.name.utf8.count + $1.value.utf8.count + 8 }
        if bytes > headBytesMax {
            return "its metadata has \(bytes) bytes, and the limit is \(headBytesMax); shorten it "
                + "at the source"
        }
        guard tagCount > tagsMax else { return nil }
        return "it has \(tagCount) tags, and the limit is \(tagsMax); remove some at the source"
    }
}
