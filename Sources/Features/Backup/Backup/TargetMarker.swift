import Core
import Foundation

/// The identity of a cluster's target: the file `target-CLUSTER.json` in its root. An empty mount
/// point or another disk at the same location lacks it. Since feature version 6.
package struct TargetMarker: Codable, Equatable, Sendable {
    private static let bytesMax: Int = 4096

    package let cluster: ClusterID
    /// Random, and also in the record of each backup that a gateway writes to the target.
    package let id: String

    package init(cluster: ClusterID, id: String) {
        self.cluster = cluster
        self.id = id
    }

    package static func newID() -> String { Hex.encode(Randomness.system.bytes(16)) }

    private static func name(of cluster: ClusterID) -> String { "target-\(cluster).json" }

    /// - Parameter root: The listing of the target itself.
    /// - Returns: `nil` if it is missing or damaged.
    package static func read(
        of cluster: ClusterID, in root: TargetListing, from target: any BackupTarget
    ) async throws -> TargetMarker? {
        guard let size = root.files[name(of: cluster)], size > 0 else { return nil }
        let bytes: [UInt8] = try await target.read(name(of: cluster), 0..<min(size, bytesMax))
        guard let marker = try? JSONDecoder().decode(Self.self, from: Data(bytes)),
            marker.cluster == cluster, Hex.decode(marker.id)?.count == 16
        else { return nil }
        return marker
    }

    package func write(to target: any BackupTarget) async throws {
        let encoder: JSONEncoder = JSONEncoder()
        encoder.outputFormatting = .sortedKeys
        try await target.write(Self.name(of: cluster), Array(try encoder.encode(self)) + [10])
    }
}
