import Core
import ObjectStore

/// The definition of a cluster simulation: the faults that may be injected, the workload and the
/// cluster's settings.
package struct Scenario: Sendable {
    package var name: String
    /// What it is for, in a line.
    package var purpose: String
    /// The kinds of faults, with their relative frequencies.
    package var faults: [(sort: InjectedFault.Category, weight: Int)]
    /// Each run draws from this range its maximum milliseconds between two faults.
    package var faultIntervals: ClosedRange<UInt64> = 1_000...10_000
    /// Each run draws from this range its maximum milliseconds that a node is down.
    package var downtimes: ClosedRange<UInt64> = 1_000...20_000
    package var coordinatorsDownMax = 1
    package var storageDownMax = 1
    /// Half of the runs delay one network write in n, with n drawn from this range; `nil`: none do.
    package var lateOneIn: ClosedRange<Int>? = 20...500
    /// A third of the runs draw from this range the maximum milliseconds of a disk job. Many writes
    /// then wait for the same sync.
    package var busyDisks: ClosedRange<UInt64>? = 1...20
    /// Unless ``lateOneIn`` is `nil`, one run in this many has disk threads that lag behind others.
    package var lagOneIn = 3
    /// Whether no node may be marked lost, because none is cut off or down for long.
    package var forbidsLostNodes = false
    /// Whether every read must succeed, because the faults always leave enough copies.
    package var requiresReads = false
    /// Whether faults begin when the nodes start, so that they hit cluster formation.
    package var faultsFormation = false
    /// Whether an outage fills a disk only once partitions move to it, instead of at the start.
    package var fillsLate = false
    /// The length of the fault phase.
    package var seconds: UInt64 = 60
    package var clients = ClientSettings()
    /// The cluster's size and timers.
    package var settings = ClusterSimulation.Settings()
    /// A recovery drill, which runs instead of random faults.
    var recovery: RecoveryProcedure?
    /// `nil` without erasure coding.
    var erasure: ErasureScript?
    /// The only node that `wrongClock` faults hit: two wrong clocks may end a retention early.
    var wrongClock = "gateway-1"
    var rpcFaults = RPCFault.Settings()
    /// Each run draws its `UNDO_WINDOW` from these, in milliseconds; 0 is off.
    var undoWindows: [Int64] = [0]
    /// Changes the scenario at random for each seed.
    var variation: (@Sendable (inout Scenario, inout SeededRandom) -> Void)?

    var hasRPCFaults: Bool { faults.contains { $0.sort == .rpcFault } }

    /// Whether connections may be reset and servers may refuse calls at random, which callers must
    /// tolerate. Each happens in half of the runs.
    var hasRandomRPCFailures: Bool { !requiresReads && !clients.requiresSuccess }

    /// Whether copies may be missing undetected, because a disk is lost or corrupted.
    var losesCopies: Bool {
        faults.contains { sort, _ in
            switch sort {
            case .rot, .rotOther, .loseSegment, .wipe, .replaceNext, .lose: true
            default: false
            }
        }
    }

    /// The workload.
    package struct ClientSettings: Sendable {
        package var count = 6
        package var keys = 6
        /// The maximum milliseconds between two operations of one client.
        package var pauseMax = 400
        package var sizes = [40, 3_000, 20_000, 200_000]
        /// Whether most operations read first and then write conditionally, so that they race.
        package var racesConditionalWrites = false
        /// Whether their bucket is versioned, and a ``VersionWorkload`` runs beside them.
        package var usesVersions = false
        package var versionSizes = [40, 40, 3_000, 20_000]
        /// Whether a ``MigrationWorkload`` runs beside them.
        package var migrates = false
        /// The source of that migration is stopped, and its verified keys are deleted.
        package var reclaims = false
        /// Whether an ``UndoWorkload`` runs beside them.
        package var undoes: Bool = false
        /// Whether a ``SoleClient`` runs too, which has a bucket to itself.
        package var hasSole = true
        /// Whether that client verifies new metadata and refused completions at once, and starts
        /// uploads in buckets that it is deleting.
        package var isThorough = false
        /// The percentage of its steps that delete the bucket and create another.
        package var bucketPercent = 9
        /// Whether an operator changes access keys, so that nodes receive a new cluster state every
        /// few seconds.
        package var changesKeys = true
        /// Whether every request must succeed, because no fault could explain a failure.
        package var requiresSuccess = false
        /// A write must get a response within this time, whatever is stalled.
        package var putMillisecondsMax: UInt64 = 120_000
        /// The sizes of the ``SoleClient``'s objects. Blocks end at multiples of 65,536.
        package var soleSizes = [0, 40, 3_000, 65_536, 70_000, 131_072, 200_000]
        /// The percentage of its steps that are multipart uploads.
        package var uploadPercent = 8
        /// The sizes of all parts but the last. S3 requires 5 MiB for those, so smaller ones are
        /// omitted from the completion.
        package var partSizes = [40, 3_000]
        /// Objects of this size are written slowly, with the pause below before each 64 KiB.
        package var slowSize = 200_000
        package var slowPauseMilliseconds = 800

        /// Just enough memory for a gateway to copy the largest object, and hardly more.
        var leanMemoryBytes: Int {
            let largest = (sizes + soleSizes + partSizes).max() ?? 0
            let copy = 2 * min(ObjectStoreLimits.putStreamBytes, 2 * largest)
            return copy + copy / (ObjectStoreLimits.smallRequestDivisor - 1)
                + 2 * ObjectStoreLimits.smallStreamBytesMin
        }
    }

    package init(
        _ name: String, _ purpose: String, _ faults: [(sort: InjectedFault.Category, weight: Int)],
        _ change: (inout Scenario) -> Void = { _ in }
    ) {
        self.name = name
        self.purpose = purpose
        self.faults = faults
        change(&self)
    }

    // MARK: Planning

    /// The scenario with its ``variation`` for `seed` applied.
    func varied(seed: UInt64) -> Scenario {
        var scenario = self
        var random = SeededRandom(seed: seed ^ 0x73_7761_726d)
        variation?(&scenario, &random)
        scenario.settings.undoWindowMilliseconds =
            scenario.undoWindows.randomElement(using: &random) ?? 0
        return scenario
    }

    /// The faults of `seed`, in order. They come from a separate random generator, so that omitting
    /// one changes none of the others.
    package func plan(seed: UInt64, milliseconds: UInt64) -> [InjectedFault] {
        var random = SeededRandom(seed: seed ^ 0x6469_7361_7374_6572)
        var plan = FaultPlanner(self, using: &random)
        return plan.draw(until: milliseconds, using: &random)
    }
}
