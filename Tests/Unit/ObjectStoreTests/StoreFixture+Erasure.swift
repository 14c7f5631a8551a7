import Core
import Placement
import Testing

@testable import ObjectStore

extension StoreFixture {
    /// With the bucket "b", and one node more than the profile needs.
    static func coded(_ profile: String = "3+2") async throws -> StoreFixture {
        let fixture = StoreFixture(nodeCount: try #require(ErasureProfile(profile)).width + 1)
        fixture.setProfile(ErasureProfile(profile))
        try await fixture.makeBucket()
        return fixture
    }

    /// Every partition of the profile has slot n on node n.
    func setProfile(_ profile: ErasureProfile?) {
        cluster.update { snapshot in
            snapshot.erasureProfile = profile
            guard let profile else { return }
            snapshot.codedPartitions[profile] = Array(
                repeating: PartitionPlace(
                    nodes: Array(nodes.prefix(profile.width)), profile: profile),
                count: PartitionID.count(of: profile))
        }
    }

    var storedChunks: [ChunkID] {
        chunks.state.withLock { Set($0.nodes.values.flatMap(\.chunks.keys)).sorted() }
    }
}
