import Core
import Foundation

/// What the manifest of a complete backup says about its chunks.
package struct BackupData: Codable, Equatable, Sendable {
    /// The file with a ``ChunkEntry`` for each chunk that one range's snapshot references.
    package struct List: Codable, Equatable, Sendable {
        package var range: UInt32
        package var count: Int
        /// Of the chunks' plaintext.
        package var bytes: Int
        /// Of the file, in hex.
        package var sha256: String

        var rangeID: RangeID { RangeID(rawValue: range) }
        var name: String { Self.name(of: rangeID) }
        var fileBytes: Int { count * ChunkEntry.byteCount }
        /// The file that names the packs with these chunks.
        var packsName: String { "\(rangeID).packs" }

        static func name(of range: RangeID) -> String { "\(range).chunks" }
    }

    /// The ids of the chunks that the cluster could not read. Absent if there are none.
    static let omittedName = "omitted"

    /// Of the ranges that have chunks.
    package var lists: [List]
    /// The encrypted ``BackupSecrets``.
    var secrets: Data

    package init(lists: [List], secrets: BackupSecrets, key: BackupKey, random: Randomness) throws {
        self.lists = lists
        self.secrets = try secrets.encrypted(with: key, random: random)
    }

    package var chunkCount: Int { lists.reduce(0) { $0 + $1.count } }
    package var bytes: Int { lists.reduce(0) { $0 + $1.bytes } }

    var isWellFormed: Bool {
        Set(lists.map(\.range)).count == lists.count
            && lists.allSatisfy { (1...BackupLimits.chunksMax).contains($0.count) && $0.bytes > 0 }
            && lists.reduce(0.0) { $0 + Double($1.bytes) } < 0x1p62
    }

    /// Whether a complete backup adds a file of this name to its directory.
    static func isOwn(_ name: String) -> Bool {
        let name = name.hasSuffix(".new") ? String(name.dropLast(4)) : name
        return name == BackupClaim.name || name == omittedName
            || name.hasPrefix("range-") && (name.hasSuffix(".chunks") || name.hasSuffix(".packs"))
    }
}

/// A file in a complete backup's directory, written before the backup looks for packs to reuse.
/// No pack of the cluster is deleted while a claim has no manifest beside it.
package struct BackupClaim: Codable, Equatable, Sendable {
    static let name = "claim"

    package let cluster: ClusterID
    let incarnation: UInt64
    let timeline: UInt64

    package init(cluster: ClusterID, incarnation: UInt64, timeline: UInt64) {
        self.cluster = cluster
        self.incarnation = incarnation
        self.timeline = timeline
    }

    package init(_ manifest: BackupManifest) {
        self.init(
            cluster: manifest.cluster, incarnation: manifest.incarnation,
            timeline: manifest.timeline)
    }

    /// - Returns: `nil` if the file is damaged.
    static func read(of backup: String, bytes: Int, in target: any BackupTarget) async throws
        -> BackupClaim?
    {
        let range = 0..<min(bytes, BackupLimits.manifestBytesMax)
        let content = try await target.read("\(backup)/\(name)", range)
        return try? JSONDecoder().decode(Self.self, from: Data(content))
    }

    func write(of backup: BackupID, to target: any BackupTarget) async throws {
        try await target.write("\(backup)/\(Self.name)", Array(try JSONEncoder().encode(self)))
    }
}
