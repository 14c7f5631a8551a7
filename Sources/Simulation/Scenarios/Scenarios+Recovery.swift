/// A procedure after the loss of coordinators, which ``RecoveryDrill`` runs instead of random
/// faults.
enum RecoveryProcedure: Sendable {
    /// All coordinators' directories are replaced with older copies.
    case copies
    /// Two are, beside a survivor, on which the operator then runs `dstnode recover`.
    case outvote
    /// All are lost, and `dstnode restore` fills a new one from a backup.
    case restore
    /// Two are lost, and `dstnode recover` runs on the third.
    case recover
}

extension Scenario {
    static let ofRecovery: [Scenario] = [
        drill("rollback", "the coordinators' directories are replaced with older copies", .copies),
        drill("outvote", "two coordinators are restored from copies beside a survivor", .outvote),
        drill("restore", "a restore under load; then the old coordinators return", .restore),
        drill("recover", "a recovery from a survivor; then the other two return", .recover),
    ]

    private static func drill(
        _ name: String, _ purpose: String, _ procedure: RecoveryProcedure
    ) -> Scenario {
        Scenario(name, purpose, []) {
            $0.recovery = procedure
            $0.undoWindows = occasionalUndo
            $0.clients.count = 3
            $0.clients.pauseMax = 1_000
            $0.clients.sizes = [40, 20_000]
            $0.settings.spareCoordinatorCount = 3
            $0.settings.garbageGraceMilliseconds = 2_000
            $0.settings.sweepAgeMilliseconds = 15_000
        }
    }
}
