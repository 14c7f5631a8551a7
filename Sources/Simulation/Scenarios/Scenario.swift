import Core
import ObjectStore

/// A kind of bad time, and the work that goes on meanwhile.
package struct Scenario: Sendable {
    package var name: String
    /// What it is for, in a line.
    package var purpose: String
    /// How often each sort strikes, among all.
    package var disasters: [(sort: Disaster.Sort, weight: Int)]
    /// Milliseconds between two disasters, at most; drawn for each world from the range.
    package var pauses: ClosedRange<UInt64> = 1_000...10_000
    /// Milliseconds that a node is down, at most; drawn likewise.
    package var downs: ClosedRange<UInt64> = 1_000...20_000
    package var coordinatorsDownMax = 1
    package var storageDownMax = 1
    /// Pieces on the network that are late, one in so many; drawn, in half of the worlds; `nil` for
    /// none.
    package var lateOneIn: ClosedRange<Int>? = 20...500
    /// Milliseconds that a job of any disk takes, at most; drawn, in a third of the worlds. Then
    /// much waits for the same sync.
    package var busyDisks: ClosedRange<UInt64>? = 1...20
    /// One in so many worlds, of those with late pieces, has disk threads that fall behind others.
    package var lagOneIn = 3
    /// Nobody is cut off or down for long, so nobody may be given up.
    package var keepsNodes = false
    /// Every read must be answered, whatever goes wrong: enough copies are there all the time.
    package var demandsReads = false
    /// Nodes begin their life with trouble already there, so that forming is part of it.
    package var troublesFormation = false
    /// In an outage a disk is not full from the start, but once partitions move to it.
    package var fillsLate = false
    /// Seconds of trouble.
    package var seconds: UInt64 = 60
    package var clients = ClientSettings()
    /// The cluster's size and timers.
    package var settings = ClusterWorld.Settings()
    /// Played instead of random faults.
    var recovery: RecoveryProcedure?
    /// `nil` without erasure coding.
    var erasure: ErasureScript?
    /// The only node that `wrongClock` faults hit: two wrong clocks may end a retention early.
    var wrongClock = "gateway-1"
    var ambushes = Ambush.Settings()
    /// Draws whatever of all this each seed has of its own.
    var variation: (@Sendable (inout Scenario, inout SeededRandom) -> Void)?

    var hasAmbushes: Bool { disasters.contains { $0.sort == .ambush } }

    /// Whether connections break and servers refuse calls by chance, which whoever calls must get
    /// over: in half of the worlds each.
    var isFrail: Bool { !demandsReads && !clients.demandsAnswers }

    /// Whether copies may be missing before anybody notices: a disk is lost, or rots.
    var losesCopies: Bool {
        disasters.contains { sort, _ in
            switch sort {
            case .rot, .rotOther, .loseSegment, .wipe, .replaceNext, .lose: true
            default: false
            }
        }
    }

    /// What clients do.
    package struct ClientSettings: Sendable {
        package var count = 6
        package var keys = 6
        /// Milliseconds of one client between two operations, at most.
        package var pauseMax = 400
        package var sizes = [40, 3_000, 20_000, 200_000]
        /// Whether most of what they do looks first, and writes afterwards.
        package var duels = false
        /// Whether their bucket is versioned, and a ``VersionWorkload`` runs beside them.
        package var usesVersions = false
        package var versionSizes = [40, 40, 3_000, 20_000]
        /// Whether a ``MigrationWorkload`` runs beside them.
        package var migrates = false
        /// The source of that migration is stopped, and its verified keys are deleted.
        package var reclaims = false
        /// Whether one more has a bucket alone.
        package var hasSole = true
        /// Whether it asks at once what has become of new metadata, and of an upload that was not
        /// completed, and begins uploads in buckets that it is deleting.
        package var isThorough = false
        /// How many of its steps are about the bucket itself: that it goes, and another comes.
        package var bucketPercent = 9
        /// Whether an operator changes access keys, so that nodes hear news every few seconds.
        package var changesKeys = true
        /// Nothing goes wrong, so whatever is asked must be done.
        package var demandsAnswers = false
        /// Whatever stands still, a client is told so within this time.
        package var putMillisecondsMax: UInt64 = 120_000
        /// Of what it writes; blocks end at multiples of 65,536.
        package var soleSizes = [0, 40, 3_000, 65_536, 70_000, 131_072, 200_000]
        /// How many of its steps are uploads in parts.
        package var uploadPercent = 8
        /// Of parts that others follow. S3 wants 5 MiB of those; smaller ones are left out in the
        /// end.
        package var partSizes = [40, 3_000]
        /// A size whose writer is slow, and its pause before each 64 KiB.
        package var slowSize = 200_000
        package var slowPauseMilliseconds = 800

        /// With which a gateway copies the largest object, and does hardly anything beside it.
        var leanMemoryBytes: Int {
            let largest = (sizes + soleSizes + partSizes).max() ?? 0
            let copy = 2 * min(ObjectStoreLimits.putStreamBytes, 2 * largest)
            return copy + copy / (ObjectStoreLimits.smallShare - 1)
                + 2 * ObjectStoreLimits.smallStreamBytesMin
        }
    }

    package init(
        _ name: String, _ purpose: String, _ disasters: [(sort: Disaster.Sort, weight: Int)],
        _ change: (inout Scenario) -> Void = { _ in }
    ) {
        self.name = name
        self.purpose = purpose
        self.disasters = disasters
        change(&self)
    }

    // MARK: Planning

    /// As it is in the world of `seed`.
    func varied(seed: UInt64) -> Scenario {
        var scenario = self
        var random = SeededRandom(seed: seed ^ 0x73_7761_726d)
        variation?(&scenario, &random)
        return scenario
    }

    /// What happens in the world of `seed`, in order. Drawn from random numbers of its own, so that
    /// leaving out a disaster changes none of the others.
    package func plan(seed: UInt64, milliseconds: UInt64) -> [Disaster] {
        var random = SeededRandom(seed: seed ^ 0x6469_7361_7374_6572)
        var plan = ScenarioPlan(self, using: &random)
        return plan.draw(until: milliseconds, using: &random)
    }
}
