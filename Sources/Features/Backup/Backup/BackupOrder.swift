import Core
import Foundation

/// A backup's position in the history of its cluster.
///
/// Neither of the two available orders is enough alone. Dates are wrong when a clock was, and the
/// catalogue's position falls when a machine is rolled back to a snapshot. So one backup counts as
/// later than another only if both orders say so, or if the writer saw that the dates are wrong.
package struct BackupOrder: Sendable {
    /// A file in a backup's directory, with one ID on each line: the finished backups with a later
    /// date that the target already had. Absent if there were none. Since feature version 6.
    static let fileName: String = "follows"
    /// A date further in the future came from a wrong clock.
    package static let skewMillisecondsMax: Int64 = 15 * 60_000

    package let id: BackupID
    let timeline: UInt64
    /// The last entry of the system range that the backup contains.
    let index: UInt64
    let follows: Set<BackupID>

    package init(id: BackupID, timeline: UInt64, index: UInt64, follows: Set<BackupID> = []) {
        self.id = id
        self.timeline = timeline
        self.index = index
        self.follows = follows
    }

    init(_ manifest: BackupManifest, follows: Set<BackupID>) {
        let system: BackupManifest.File? = manifest.files.first {
            $0.range == RangeID.system.rawValue
        }
        self.init(
            id: manifest.id, timeline: manifest.timeline, index: system?.appliedIndex ?? 0,
            follows: follows)
    }

    package func isCertainlyAfter(_ other: BackupOrder) -> Bool {
        (timeline, index) >= (other.timeline, other.index) && isKnownToPostdate(other.id)
    }

    func isKnownToPostdate(_ other: BackupID) -> Bool { id > other || follows.contains(other) }

    /// A total order that agrees with ``isCertainlyAfter(_:)``.
    static func isListedBefore(_ left: BackupOrder, _ right: BackupOrder) -> Bool {
        (left.timeline, left.index, left.id) < (right.timeline, right.index, right.id)
    }

    /// Writes ``fileName`` if it is needed. To be called before the manifest is written.
    static func write(of id: BackupID, to target: any BackupTarget) async throws {
        var later: [BackupID] = []
        for other in try await target.list("").directories.compactMap(BackupID.init)
        where other > id {
            if try await target.list("\(other)").files[ManifestFile.name] != nil {
                later.append(other)
            }
        }
        guard !later.isEmpty else { return }
        try await target.write("\(id)/\(fileName)", later.sorted().flatMap { "\($0)\n".utf8 })
    }

    /// A damaged line only makes the order uncertain.
    static func follows(in bytes: [UInt8]) -> Set<BackupID> {
        Set(bytes.split(separator: 10).compactMap { BackupID(String(decoding: $0, as: UTF8.self)) })
    }
}
