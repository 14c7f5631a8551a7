extension Scenario {
    /// Scenarios for coordinators: formation, elections, crashes and replacement.
    static let ofCoordinators: [Scenario] = [
        Scenario(
            "beginning", "nodes that form a cluster while links break and processes end",
            [(.kill, 3), (.powerCut, 2), (.cut, 3), (.heal, 2), (.slowNode, 1)]
        ) {
            $0.faultsFormation = true
            $0.faultIntervals = 300...2_000
            $0.downtimes = 300...4_000
            $0.coordinatorsDownMax = 2
            $0.seconds = 20
        },
        Scenario(
            "leaders", "leadership that changes all the time",
            [
                (.kill, 4), (.powerCut, 2), (.cut, 4), (.heal, 2), (.slowNode, 2), (.slowDisk, 5),
                (.freeze, 3),
            ]
        ) {
            $0.faultIntervals = 500...3_000
            $0.downtimes = 500...5_000
            $0.lagOneIn = 1
            $0.clients.keys = 3
        },
        Scenario(
            "deposed", "leaders that are deposed with proposals and reads in their hands",
            [(.depose, 6), (.slowCoordinator, 1), (.freeze, 1)]
        ) {
            $0.faultIntervals = 1_000...4_000
            $0.downtimes = 1_500...4_000
            $0.clients.count = 10
            $0.clients.sizes = [40, 40, 20_000]
            $0.clients.soleSizes = [40, 3_000]
        },
        Scenario(
            "clocks", "clocks that jump, against leases and whoever believes them",
            [(.clockJump, 4), (.cut, 3), (.heal, 2), (.slowNode, 2), (.kill, 1)]
        ) {
            $0.faultIntervals = 500...4_000
            $0.clients.keys = 3
            $0.settings.driftMillionthsMax = 5_000
        },
        Scenario(
            "lost-coordinator", "one coordinator comes back empty, again and again",
            [(.wipeCoordinator, 3), (.kill, 3), (.powerCut, 1), (.cut, 1), (.heal, 1)]
        ) {
            $0.faultIntervals = 3_000...15_000
            $0.seconds = 90
        },
        refresh(
            "refresh", "every coordinator is replaced, one after the other, as a group does it"),
        refresh("upgrade", "as refresh, and the new ones run the next release", upgrades: true),
        Scenario(
            "surge", "an instance refresh starts new coordinators first, then stops the old ones",
            [(.surge, 1)]
        ) {
            $0.lateOneIn = nil
            $0.faultIntervals = 5_000...20_000
            $0.seconds = 150
            $0.clients.count = 2
            $0.clients.pauseMax = 2_000
            $0.settings.spareCoordinatorCount = 6
            // The default: no old coordinator is marked lost during a refresh.
            $0.settings.repairDelayMilliseconds = 600_000
        },
        Scenario(
            "couple", "two coordinators are to be replaced, and neither can be spared",
            [(.refreshNext, 4), (.killCoordinator, 1)]
        ) {
            $0.lateOneIn = nil
            $0.clients.count = 2
            $0.settings.coordinatorCount = 2
            $0.settings.founderCount = 2
        },
        Scenario(
            "relief", "two of three coordinators are there all the time, and not always the same",
            [(.relieve, 1)]
        ) {
            $0.lateOneIn = nil
            $0.faultIntervals = 60_000...120_000
            $0.seconds = 300
            $0.clients.count = 2
            $0.clients.pauseMax = 2_000
        },
        Scenario(
            "succession", "leaders that end, one after the other: nobody else may be given up",
            [(.slowCoordinator, 3), (.killCoordinator, 1)]
        ) {
            $0.lateOneIn = nil
            $0.faultIntervals = 5_000...40_000
            $0.downtimes = 500...5_000
            $0.seconds = 240
            $0.forbidsLostNodes = true
            $0.clients.count = 2
            $0.clients.pauseMax = 2_000
        },
        Scenario(
            "handover", "coordinators that are started again, one by one: no client may notice",
            [(.stopCoordinator, 1)]
        ) {
            $0.lateOneIn = nil
            $0.busyDisks = nil
            $0.faultIntervals = 5_000...15_000
            $0.downtimes = 500...5_000
            $0.requiresReads = true
            // A gateway that learns late that a bucket was recreated may return `SlowDown`.
            $0.clients.bucketPercent = 0
            $0.clients.requiresSuccess = true
        },
        Scenario(
            "standstill", "a coordinator's disk answers nothing: the others go on without it",
            [(.stuckLog, 2), (.killStorage, 1)]
        ) {
            $0.lateOneIn = nil
            $0.faultIntervals = 10_000...40_000
            $0.downtimes = 1_000...10_000
            $0.seconds = 300
            $0.clients.count = 3
            $0.clients.pauseMax = 1_000
        },
        Scenario(
            "corruption", "bits flip and pages are zeroed in one coordinator's catalogue and log",
            [(.corrupt, 4), (.depose, 1), (.killStorage, 1)]
        ) {
            $0.lateOneIn = nil
            $0.faultIntervals = 4_000...15_000
            $0.seconds = 90
            $0.clients.count = 3
            $0.settings.keptEntries = 10
        },
        Scenario(
            "slow-syncs", "all syncs take up to 2 s and the leader fails: the others elect one",
            [(.slowSyncs, 1)]
        ) {
            $0.lateOneIn = nil
            $0.faultIntervals = 5_000...15_000
            $0.seconds = 90
            $0.clients.count = 3
        },
        Scenario(
            "snapshots", "logs that are short: who was away is sent a snapshot",
            [
                (.kill, 2), (.powerCut, 2), (.crashAll, 1), (.wipeCoordinator, 1),
                (.isolateCoordinator, 9), (.heal, 3), (.slowCoordinator, 4),
            ]
        ) {
            $0.faultIntervals = 1_000...6_000
            $0.downtimes = 1_000...20_000
            $0.clients.keys = 12
            $0.settings.keptEntries = 10
        },
        Scenario(
            "logs", "coordinators' disks that fill up, fail and are slow",
            [(.fullLog, 6), (.failingLog, 3), (.slowDisk, 2), (.killCoordinator, 5)]
        ) { $0.faultIntervals = 1_000...8_000 },
        Scenario(
            "founders", "five coordinators of which three may form a cluster",
            [(.cutLink, 6), (.slowCoordinator, 6), (.kill, 1), (.heal, 1)]
        ) {
            $0.faultsFormation = true
            $0.faultIntervals = 100...500
            $0.downtimes = 300...4_000
            $0.coordinatorsDownMax = 2
            $0.seconds = 20
            $0.settings.coordinatorCount = 5
        },
        Scenario(
            "promises", "coordinators that end while they form a cluster: what was promised counts",
            [(.cutLink, 6), (.slowCoordinator, 6), (.killCoordinator, 4), (.heal, 1)]
        ) {
            $0.faultsFormation = true
            $0.faultIntervals = 100...500
            $0.downtimes = 300...4_000
            $0.coordinatorsDownMax = 2
            $0.seconds = 20
            $0.settings.coordinatorCount = 5
        },
    ]

    private static func refresh(
        _ name: String, _ purpose: String, upgrades: Bool = false
    ) -> Scenario {
        Scenario(
            name, purpose,
            [
                (.refreshNext, 12), (.slowCoordinator, 6), (.killCoordinator, 4), (.heal, 2),
                (.longMute, 1),
            ]
        ) {
            $0.faultIntervals = 1_000...8_000
            $0.downtimes = 500...8_000
            $0.lateOneIn = nil
            $0.seconds = 240
            $0.clients.count = 3
            $0.clients.keys = 20
            $0.settings.keptEntries = 10
            $0.settings.upgrades = upgrades
        }
    }
}
