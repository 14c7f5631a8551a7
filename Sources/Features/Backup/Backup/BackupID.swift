import Core
import S3Base

/// Names a backup and its directory, such as `20260131T020000Z-042a9f3c`: the time in UTC, then its
/// milliseconds and five random hex digits. IDs sort by that time, which may be wrong: see
/// ``BackupOrder``.
package struct BackupID: Hashable, Sendable, Comparable, Codable, CustomStringConvertible {
    package let description: String

    package init(at time: WallTime, random: Randomness) {
        let milliseconds = String(1000 + time.milliseconds % 1000).dropFirst()
        description =
            "\(ISODate.formatBasic(time))-\(milliseconds)\(Hex.encode(random.bytes(3)).prefix(5))"
    }

    package init?(_ text: String) {
        let parts = text.split(separator: "-", omittingEmptySubsequences: false)
        guard parts.count == 2, ISODate.parseBasic(String(parts[0])) != nil,
            Hex.decode(parts[1])?.count == 4
        else { return nil }
        description = text
    }

    package init(parsing text: String) throws(BackupError) {
        guard let id = Self(text) else {
            throw .invalid("'\(text)' is not a backup ID; `dstnode backup list` shows them")
        }
        self = id
    }

    package init(from decoder: any Decoder) throws {
        try self.init(parsing: try decoder.singleValueContainer().decode(String.self))
    }

    package func encode(to encoder: any Encoder) throws {
        var container = encoder.singleValueContainer()
        try container.encode(description)
    }

    package static func < (left: Self, right: Self) -> Bool { left.description < right.description }
}
