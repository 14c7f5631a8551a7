/// The limits of this module.
package enum MinIOLimits {
    package static let archiveBytesMax = 8 << 20
    /// The archive in Base64, and the options.
    package static let requestBytesMax = 12 << 20
    /// One file of the archive, inflated.
    static let fileBytesMax = 16 << 20
    static let jsonDepthMax = 32
    static let accessKeyBytes = 3...128
    static let secretBytes = 8...200
    /// The entities of one catalogue command.
    static let batchCountMax = 1_000
    static let batchBytesMax = 768 << 10
    /// The catalogue's limits, which a plan checks before anything is changed.
    static let accessKeysMax = 10_000
    static let entityBytes = 512...(256 << 10)
    static let accountBytesMax = 8 << 20
    static let clusterBytesMax = 64 << 20
    /// Names that one message lists.
    static let namesShownMax = 5
}

extension [String] {
    /// `a, b and 3 more`
    var abridged: String {
        let rest = count - MinIOLimits.namesShownMax
        return prefix(MinIOLimits.namesShownMax).joined(separator: ", ")
            + (rest > 0 ? " and \(rest) more" : "")
    }
}
