import Core
import Messages

/// The two clocks of a command. Each decision uses the one that keeps data longer, so one wrong
/// clock cannot remove a locked version.
struct CommandClocks {
    let proposer: Int64
    /// 0 if the leader added none.
    let leader: Int64

    var earlier: Int64 {
        Mutation.isOnForTest(.retentionByOneClock) ? proposer : min(proposer, leader)
    }
    var later: Int64 { max(proposer, leader) }
    var leaderIfKnown: Int64 { leader > 0 ? leader : proposer }
    var isProposerFarAhead: Bool {
        leader > 0 && proposer - leader > CatalogueLimits.clockAheadMillisecondsMax
    }
}

/// What object lock allows. Pure.
enum LockRules {
    /// Proof that no lock protects a version. Nothing is removed without one.
    struct Removable {
        let version: StoredVersion
        fileprivate init(_ version: StoredVersion) { self.version = version }
    }

    /// - Returns: `nil` if a legal hold or a retention protects the version.
    static func removable(
        _ version: StoredVersion, at clocks: CommandClocks, bypassing: Bool
    ) -> Removable? {
        let state = version.state
        return state.legalHold == .on
            || isInEffect(state.retention, at: clocks, bypassing: bypassing)
            ? nil : Removable(version)
    }

    /// For a version that the source no longer has. The source has enforced its own locks, but
    /// nothing can have ended a compliance retention early.
    static func removable(imported version: StoredVersion, at clocks: CommandClocks) -> Removable? {
        isInEffect(version.state.retention, at: clocks, bypassing: true) ? nil : Removable(version)
    }

    /// For a version of a cancelled restore. No client has seen it, and the backup still has it.
    static func removable(unpublished version: StoredVersion) -> Removable { Removable(version) }

    /// A retention that is still in effect can only be extended, in the same mode.
    static func allows(
        _ new: ProtoRetention, after old: ProtoRetention, at clocks: CommandClocks, bypassing: Bool
    ) -> Bool {
        !isInEffect(old, at: clocks, bypassing: bypassing)
            || (new.mode == old.mode && new.untilMs >= old.untilMs)
    }

    static func retention(
        by rule: ProtoDefaultRetention, at clocks: CommandClocks
    ) -> ProtoRetention {
        let days = Int64(rule.days) + Int64(rule.years) * 365 + Int64(rule.years) / 4
        return .with { ($0.mode, $0.untilMs) = (rule.mode, clocks.later + days * 86_400_000) }
    }

    static func isInEffect(
        _ retention: ProtoRetention, at clocks: CommandClocks, bypassing: Bool
    ) -> Bool {
        guard retention.mode != .none, retention.untilMs > clocks.earlier else { return false }
        return !(bypassing && retention.mode == .governance)
    }
}
