import ClusterView
import Core
import Messages
import Placement

/// Chooses the steps that remove a pool (the partitions of one erasure profile) that no policy
/// uses, so that the cluster can shrink below the profile's width. Pure; ``PoolController`` carries
/// them out. A *fenced* pool accepts no writes. The map records that as a move to the same nodes.
///
/// ```
/// open ── all nodes empty ──▶ fenced ── still empty, with no write in flight ──▶ retired
///   ▲─────── otherwise ─────────┘
/// ```
///
/// Every living storage node is probed, since one outside the pool may still have strays (leftover
/// fragments). Garbage, open uploads and chunks that a backup pins also keep the pool from
/// retiring.
struct PoolRetirement {
    let state: ClusterState
    let profile: ErasureProfile

    var isFenced: Bool { state.pool(of: profile).contains(where: \.isFenced) }

    /// The nodes that must be empty; `nil` if the pool has to stay whatever they store. It stays
    /// while deletion is paused (a hold), while a policy uses it or one of its partitions moves,
    /// and while lost nodes, which may return, could have enough fragments to read a partition.
    var nodesToProbe: [NodeID]? {
        guard !state.hold.isSet, !state.activeProfiles.contains(profile) else { return nil }
        let storage = state.nodes(of: .storage)
        let lost = Set(storage.filter { $0.membership == .lost }.map(\.id))
        let isNeeded = state.pool(of: profile).contains {
            !$0.destinations.isEmpty || $0.redundancy(counting: lost.contains).isReadable
        }
        return isNeeded
            ? nil : storage.filter { $0.isMember || $0.membership == .draining }.map(\.id)
    }

    /// The map change that fences the pool, retires it, or lifts the fence; `nil` if none is
    /// needed.
    ///
    /// - Parameter emptyAt: The map's epoch (version) at which all ``nodesToProbe`` were empty;
    ///   `nil` if they were not.
    func command(emptyAt: Epoch?) -> ProtoChangePartitions? {
        let partitions = Array(PartitionID.all(of: profile))
        var command = ProtoChangePartitions.with { $0.epoch = state.epoch.rawValue }
        guard let emptyAt, nodesToProbe != nil,
            partitions.allSatisfy({ state.epoch(of: $0) <= emptyAt })
        else {
            command.cancel = partitions.filter { state[$0].isFenced }.map { UInt32($0.rawValue) }
            return command.cancel.isEmpty ? nil : command
        }
        command.begin = partitions.filter { !state[$0].isFenced }.map {
            .of($0, next: state[$0].nodes)
        }
        if command.begin.isEmpty { command.retirePool = UInt32(profile.code) }
        return command
    }
}
