import Core
import StorageNode

extension Scenario {
    /// The scenarios among which a seed chooses if none is named.
    package static let all =
        ofClusters + ofCoordinators + ofMoves + ofRPCFaults + ofSwarms + ofRecovery + ofVersions
        + ofErasure + [migration, reclaim, delivery, undo]

    /// The general scenarios: client workloads, and faults of any node, disk or clock.
    private static let ofClusters: [Scenario] = [
        Scenario(
            "mixed", "everything that may happen to a cluster that loses no disk",
            [
                (.kill, 4), (.powerCut, 4), (.crashAll, 1), (.cut, 2), (.heal, 1),
                (.clockJump, 1), (.slowDisk, 1), (.slowNode, 1), (.fullDisk, 1),
                (.failingDisk, 1), (.freeze, 2),
            ]),
        Scenario(
            "power", "the power goes everywhere at once, again and again",
            [(.crashAll, 4), (.powerCut, 4), (.slowDisk, 2)]
        ) {
            $0.faultIntervals = 2_000...10_000
            $0.downtimes = 200...3_000
            $0.coordinatorsDownMax = 3
            $0.storageDownMax = 5
            $0.clients.count = 10
            $0.clients.soleSizes = [40, 200_000]
        },
        Scenario(
            "ahead", "one clock is far ahead for a while: the others know what time it is",
            [(.clockAhead, 4), (.kill, 1)]
        ) {
            $0.faultIntervals = 5_000...20_000
            $0.downtimes = 10_000...80_000
            $0.lateOneIn = nil
            $0.seconds = 180
            $0.clients.count = 2
            $0.clients.pauseMax = 2_000
        },
        Scenario(
            "rot", "one node's chunks rot while others come and go",
            [(.rot, 4), (.kill, 2), (.powerCut, 2), (.heal, 1)]
        ) {
            $0.clients.keys = 12
            // Read in several steps.
            $0.clients.sizes = [40, 20_000, 200_000, 600_000]
            $0.clients.soleSizes = [40, 70_000, 600_000, 900_000]
        },
        Scenario(
            "blemish", "one node's chunks rot, and no reader may notice", [(.rot, 1)]
        ) {
            $0.faultIntervals = 1_000...5_000
            $0.lateOneIn = nil
            $0.requiresReads = true
            $0.clients.keys = 12
            $0.clients.sizes = [40, 200_000, 600_000]
            $0.clients.soleSizes = [40, 70_000, 600_000, 900_000]
        },
        Scenario(
            "last-copy", "two copies of three rot: the third serves all, and makes them good",
            [(.rot, 1), (.rotOther, 1)]
        ) {
            $0.faultIntervals = 500...3_000
            $0.seconds = 30
            $0.lateOneIn = nil
            $0.requiresReads = true
            $0.clients.keys = 12
            $0.clients.sizes = [20_000, 200_000, 600_000]
            $0.settings.storageCount = 3
        },
        Scenario(
            "neglect", "copies go bad and missing that nobody reads, and are made again",
            [(.rot, 2), (.loseSegment, 3), (.killStorage, 2), (.heal, 1)]
        ) {
            $0.faultIntervals = 2_000...10_000
            $0.downtimes = 500...8_000
            $0.lateOneIn = nil
            $0.clients.keys = 60
            $0.settings.checkSchedule = .often
        },
        Scenario(
            "stuck", "disks that answer nothing, while another node is away",
            [(.stuckDisk, 4), (.killStorage, 1)]
        ) {
            $0.lateOneIn = nil
            $0.faultIntervals = 2_000...15_000
            $0.downtimes = 3_000...20_000
            $0.storageDownMax = 2
            $0.seconds = 300
            $0.clients.pauseMax = 1_500
        },
        Scenario(
            "dead", "disks that fail for so long that their copies are made elsewhere",
            [(.failingDisk, 4), (.killStorage, 1)]
        ) {
            $0.faultIntervals = 5_000...30_000
            $0.downtimes = 10_000...120_000
            $0.seconds = 240
            $0.clients.pauseMax = 1_500
        },
        Scenario(
            "pairs", "nodes that don't see each other, though all others see both",
            [(.cutPair, 8), (.heal, 2), (.drain, 2), (.killStorage, 2), (.killCoordinator, 1)]
        ) {
            $0.faultIntervals = 500...4_000
            $0.downtimes = 1_000...15_000
            $0.seconds = 120
            $0.clients.keys = 40
            $0.settings.sweepAgeMilliseconds = 5_000
        },
        Scenario(
            "late", "writers that take longer than unnamed chunks are kept",
            [(.killStorage, 1)]
        ) {
            $0.lateOneIn = nil
            $0.clients.count = 2
            // The first chunk is stored long before the second, and before any commit.
            $0.clients.soleSizes = [3_000, 9 << 20]
            $0.clients.slowSize = 9 << 20
            $0.clients.slowPauseMilliseconds = 250
            $0.clients.uploadPercent = 0
            $0.seconds = 150
            $0.settings.chunkSegmentBytes = 16 << 20
            $0.settings.sweepAgeMilliseconds = 2_000
        },
        Scenario(
            "full", "disks that fill up and empty in waves, and fail",
            [(.fullDisk, 6), (.kill, 2), (.powerCut, 2), (.failingDisk, 3)]
        ) {
            $0.faultIntervals = 500...4_000
            $0.clients.sizes += [600_000]
        },
        Scenario(
            "slow", "nodes and disks that are slow, not gone",
            [(.slowNode, 4), (.slowDisk, 4), (.kill, 1)]
        ) { $0.faultIntervals = 1_000...5_000 },
        Scenario(
            "frozen", "processes that stand still, and go on as if no time had passed",
            [(.freeze, 12), (.drain, 2), (.killStorage, 1), (.killCoordinator, 1)]
        ) {
            $0.faultIntervals = 300...4_000
            $0.downtimes = 500...40_000
            $0.seconds = 90
            $0.clients.keys = 12
            $0.settings.sweepAgeMilliseconds = 10_000
        },
        Scenario(
            "unanswered", "coordinators hear gateways, but gateways hear no answer",
            [(.mute, 6), (.kill, 1)]
        ) {
            $0.faultIntervals = 500...8_000
            $0.downtimes = 2_000...50_000
            $0.lateOneIn = nil
            $0.seconds = 120
            $0.clients.keys = 3
        },
        Scenario(
            "buckets", "buckets that go and come again, and gateways that hear of it late",
            [(.slowCoordinator, 4), (.killCoordinator, 1), (.kill, 2)]
        ) {
            $0.faultIntervals = 2_000...8_000
            $0.downtimes = 2_000...10_000
            $0.clients.count = 2
            $0.clients.bucketPercent = 60
            $0.clients.soleSizes = [40]
        },
        Scenario(
            "estranged", "gateways that hear nothing for minutes, and know much that is gone",
            [(.mute, 2), (.muteStorage, 1)]
        ) {
            $0.faultIntervals = 20_000...60_000
            $0.downtimes = 60_000...120_000
            $0.lateOneIn = nil
            $0.seconds = 300
            $0.clients.count = 2
            $0.clients.pauseMax = 2_000
        },
        Scenario(
            "garbage", "what is deleted goes without the sweep, and does not come back",
            [(.kill, 3), (.powerCut, 6), (.slowDisk, 1), (.slowNode, 4)]
        ) {
            $0.faultIntervals = 500...4_000
            $0.downtimes = 200...5_000
            $0.lateOneIn = nil
            $0.clients.uploadPercent = 20
            $0.clients.partSizes = [40, 70_000]
            // Some writes outlast the garbage grace period of the chunks beside them.
            $0.clients.soleSizes = [40, 3_000, 70_000, 600_000]
            $0.clients.slowSize = 600_000
            $0.clients.slowPauseMilliseconds = 1_500
            $0.settings.sweeps = false
            $0.settings.garbageGraceMilliseconds = 1_000
        },
        Scenario(
            "rewrite", "mostly empty segments are rewritten while chunks are read and deleted",
            [(.killStorage, 3), (.powerCut, 6), (.slowDisk, 2)]
        ) {
            $0.faultIntervals = 3_000...12_000
            $0.downtimes = 200...5_000
            $0.lateOneIn = nil
            $0.clients.soleSizes = [3_000, 70_000, 200_000]
            $0.settings.garbageGraceMilliseconds = 1_000
            $0.settings.isCopyOnWrite = true
        },
        Scenario(
            "reading", "one storage node at a time is away, and every read must be answered",
            [(.killStorage, 6), (.isolate, 3), (.heal, 6)]
        ) {
            $0.faultIntervals = 500...6_000
            $0.downtimes = 500...8_000
            $0.lateOneIn = nil
            $0.busyDisks = nil
            $0.requiresReads = true
            $0.clients.keys = 12
        },
        Scenario(
            "calm", "nothing goes wrong: what is wrong here is wrong everywhere", []
        ) {
            $0.lateOneIn = nil
            $0.requiresReads = true
            $0.clients.requiresSuccess = true
            $0.clients.putMillisecondsMax = 3_000
        },
        Scenario(
            "errands", "one client asks for all that there is, in a hurry, and nothing goes wrong",
            []
        ) {
            $0.lateOneIn = nil
            $0.seconds = 40
            $0.clients.count = 0
            $0.clients.pauseMax = 4
            $0.clients.soleSizes = [0, 40, 3_000, 20_000]
            $0.clients.uploadPercent = 15
            $0.clients.isThorough = true
            $0.clients.requiresSuccess = true
            $0.settings.garbageGraceMilliseconds = 500
        },
        Scenario(
            "duels", "copies, new metadata and conditions, all for the same two keys",
            [(.slowNode, 2), (.depose, 1), (.kill, 1)]
        ) {
            $0.seconds = 20
            $0.downtimes = 500...3_000
            $0.clients.racesConditionalWrites = true
            $0.clients.hasSole = false
            $0.clients.keys = 2
            $0.clients.pauseMax = 80
            $0.clients.sizes = [40, 40, 20_000]
        },
        Scenario(
            "still", "hardly anybody asks anything: nobody may wait for the request of another", []
        ) {
            $0.lateOneIn = nil
            $0.busyDisks = 10...100
            $0.seconds = 300
            $0.requiresReads = true
            $0.clients.count = 1
            $0.clients.hasSole = false
            $0.clients.changesKeys = false
            $0.clients.pauseMax = 20_000
            $0.clients.requiresSuccess = true
            $0.clients.putMillisecondsMax = 3_000
            // With two voters, each commit must wait for the slower one.
            $0.settings.coordinatorCount = 2
            $0.settings.founderCount = 2
        },
        Scenario(
            "objects", "large objects, parts and ranges of them, and writers that are slow",
            [(.kill, 3), (.powerCut, 1), (.failingDisk, 4), (.cut, 1), (.heal, 3)]
        ) {
            $0.faultIntervals = 4_000...20_000
            $0.downtimes = 1_000...5_000
            $0.lateOneIn = nil
            $0.seconds = 240
            $0.clients.count = 2
            $0.clients.pauseMax = 1_000
            $0.clients.sizes = [3_000, 600_000]
            $0.clients.uploadPercent = 25
            $0.clients.soleSizes = [65_536, 1_100_000, 3 << 19, 9 << 20]
            $0.clients.partSizes = [3_000, 9 << 20, 9 << 20]
            $0.clients.slowSize = 3 << 19
            $0.clients.slowPauseMilliseconds = 3_000
            $0.settings.chunkSegmentBytes = 16 << 20
        },
        Scenario(
            "quiet", "a long time in which little happens: timers, sweeps, certificates",
            [(.kill, 1)]
        ) {
            $0.lateOneIn = nil
            $0.faultIntervals = 60_000...300_000
            $0.clients.count = 2
            $0.clients.hasSole = false
            $0.clients.pauseMax = 30_000
            $0.seconds = 900
        },
    ]

    /// Too slow to take a turn in ``all``.
    package static let onRequest = [
        Scenario(
            "large", "100 storage nodes that crash, drain and are lost; runs only by name",
            [(.kill, 3), (.powerCut, 3), (.slowDisk, 1), (.drain, 1), (.wipe, 1)]
        ) {
            $0.settings.storageCount = 100
            $0.settings.partitionCount = 4_096
        },
        Scenario(
            "thousand",
            "1,000 storage nodes with 4+2 that crash, drain and are lost; runs only by name",
            [(.kill, 3), (.powerCut, 3), (.drain, 1), (.wipe, 1)]
        ) {
            $0.settings.storageCount = 1_000
            $0.settings.partitionCount = 4_096
            $0.settings.erasureProfile = ErasureProfile("4+2")
            $0.settings.sweeps = false
            $0.faultIntervals = 2_000...5_000
            $0.seconds = 20
        },
    ]

    package static func named(_ name: String) -> Scenario? {
        (all + onRequest).first { $0.name == name }
    }

    /// The default scenario of a seed.
    package static func of(seed: UInt64) -> Scenario { all[Int(seed % UInt64(all.count))] }
}

extension StorageNode.CheckSchedule {
    /// A schedule that runs as many checks as a real node does in years.
    static var often: Self {
        var checkSchedule = Self()
        checkSchedule.scrubInterval = .seconds(30)
        checkSchedule.firstComparisonDelay = .seconds(10)
        checkSchedule.comparisonInterval = .seconds(30)
        checkSchedule.chunkAgeMin = .seconds(5)
        return checkSchedule
    }
}
