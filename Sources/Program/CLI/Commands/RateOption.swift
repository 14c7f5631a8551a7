import AdminAPI
import ArgumentParser
import Core

/// A limit on the traffic to or from another store, as the command line gives it.
enum RateOption {
    /// - Returns: Bytes a second; 0 for no limit.
    static func parse(_ rate: String, flag: String) throws -> UInt64 {
        if ["unlimited", "none"].contains(rate.lowercased()) { return 0 }
        let range = MigrationStart.bytesPerSecondRange
        let size = ByteSize.parse(rate.hasSuffix("/s") ? String(rate.dropLast(2)) : rate)
        guard let bytes = size.flatMap({ UInt64(exactly: $0) }), range.contains(bytes) else {
            throw ValidationError(
                "\(flag) must be a size from \(BucketText.size(range.lowerBound)) to "
                    + "\(BucketText.size(range.upperBound)), or unlimited; "
                    + "'\(rate.printable)' is not")
        }
        return bytes
    }
}
