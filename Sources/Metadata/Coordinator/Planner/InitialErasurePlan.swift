import ClusterView
import Core
import Messages
import Placement

/// Decides when the `ERASURE_CODING` setting that a cluster was formed with takes effect. The
/// setting is either a profile (K data and M parity fragments, on K+M nodes: its *width*) or
/// `auto`. Pure. ``PartitionMover`` proposes the resulting command.
///
/// An explicit profile applies once the storage nodes can hold it. With `auto`, the profile adapts
/// as storage nodes join, and becomes final when none has joined for ``quietMilliseconds``: a later
/// node may be there only temporarily, for an instance refresh.
enum InitialErasurePlan {
    static let quietMilliseconds: Int64 = 600_000

    /// - Returns: `nil` if there is nothing to change yet.
    static func command(
        _ state: ClusterState, up: Set<NodeID>, now: WallTime
    ) -> ProtoSetErasureCoding? {
        guard let setting = state.pendingErasureSetting else { return nil }
        if case .profile(let profile) = setting {
            return state.topology.refusal(of: profile) == nil ? set(profile, isFinal: true) : nil
        }
        let nodes = state.nodes(of: .storage).filter { $0.membership != .left }
        guard nodes.count >= state.targetReplicationFactor,
            let lastJoin = nodes.map(\.joinedMilliseconds).max()
        else { return nil }
        let ready = nodes.filter { $0.isMember && up.contains($0.id) }
        let fitting = state.topology(of: ready).auto
        let current = state.erasureProfile
        // A failed node must not narrow the profile, and its replacement must not widen it.
        let isWider = fitting?.width ?? 0 > current?.width ?? 0
        let profile = isWider || ready.count == nodes.count ? fitting : current
        let isFinal = now.milliseconds - lastJoin >= quietMilliseconds
        return isFinal || profile != current ? set(profile, isFinal: isFinal) : nil
    }

    /// A note for `dstnode status` if this coordinator's own `ERASURE_CODING` has no effect.
    static func note(on setting: ErasureSetting?, _ state: ClusterState) -> String? {
        let current = state.erasureProfile.map(ErasureSetting.profile) ?? .off
        guard let setting, state.cluster != nil, setting != state.initialErasureSetting,
            setting != current, setting != .auto || current == .off
        else { return nil }
        return "ERASURE_CODING=\(setting) applies only when a cluster forms, and this cluster has "
            + "\(current): run `dstnode erasure set \(setting)`, or change the setting"
    }

    private static func set(_ profile: ErasureProfile?, isFinal: Bool) -> ProtoSetErasureCoding {
        .with {
            $0.profile = UInt32(profile?.code ?? 0)
            $0.isInitial = true
            $0.isProvisional = !isFinal
        }
    }
}
