import Core

extension Scenario {
    /// With an ``ErasureWorkload``.
    static let ofErasure: [Scenario] = [
        erasure(
            "erasure-moves", "fragments move under faults, and nodes return with their old slots",
            .oldSlots,
            [
                (.drain, 4), (.depart, 1), (.killStorage, 3), (.powerCut, 1), (.rpcFault, 4),
                (.mute, 1), (.heal, 3),
            ]
        ) {
            $0.downtimes = 2_000...50_000
            $0.storageDownMax = 2
            $0.rpcFaults.methods = [
                .partitionPull, .chunkPull, .chunkProbe, .chunkRead, .chunkWrite,
            ]
        },
        erasure(
            "erasure-loss",
            "as many disks are lost as the profile allows, then one again and again",
            .diskLoss, [(.wipe, 3), (.kill, 2), (.crashAll, 1), (.cut, 1), (.heal, 2)],
            spareNodes: 0...1
        ) { $0.faultIntervals = 3_000...12_000 },
        erasure(
            "erasure-rot",
            "one node's fragments are corrupted or vanish, and every read must succeed",
            .silentLoss, [(.rot, 3), (.loseSegment, 1)], spareNodes: 0...1
        ) {
            $0.requiresReads = true
            $0.settings.checkSchedule = .often
        },
        erasure(
            "erasure-sweep", "the sweep deletes the fragments of lost commits, and no others",
            .orphans, [(.kill, 3), (.crashAll, 1), (.drain, 2), (.cutPair, 3), (.heal, 2)]
        ) { $0.settings.sweepAgeMilliseconds = 5_000 },
        conversion("erasure-convert", "conversion in both directions, under crashes and overwrites")
        {
            $0.clients.pauseMax = 400
        },
        conversion("erasure-versions", "conversion of versions, under object lock and lifecycle") {
            $0.clients.usesVersions = true
            $0.clients.versionSizes = [40, 40, 70_000, 140_000]
            $0.clients.sizes = [40, 40, 20_000, 140_000]
            $0.clients.count = 1
            $0.clients.hasSole = false
        },
        erasure(
            "erasure-restore", "a restore of a map whose slots and pools are out of date", .restore,
            []
        ) {
            $0.recovery = .restore
            $0.variation = nil
            $0.settings.erasureProfile = ErasureProfile("3+2")
            $0.settings.storageCount = 6
            $0.clients.count = 1
            $0.clients.pauseMax = 6_000
            $0.settings.spareCoordinatorCount = 3
            $0.settings.garbageGraceMilliseconds = 2_000
        },
    ]

    /// The seed chooses the profile, and how many more storage nodes there are than fragments.
    private static func erasure(
        _ name: String, _ purpose: String, _ script: ErasureScript,
        _ faults: [(sort: InjectedFault.Category, weight: Int)],
        spareNodes: ClosedRange<Int> = 1...1,
        _ change: (inout Scenario) -> Void
    ) -> Scenario {
        Scenario(name, purpose, faults) {
            $0.erasure = script
            $0.undoWindows = occasionalUndo
            $0.faultIntervals = 1_000...6_000
            $0.lateOneIn = nil
            $0.clients.count = 3
            $0.clients.keys = 12
            $0.clients.pauseMax = 1_000
            $0.clients.changesKeys = false
            $0.clients.sizes = [20_000, 140_000, 200_000]
            $0.clients.soleSizes = [40, 65_537, 131_072, 196_608, 200_000, 600_000, 1_060_000]
            $0.clients.partSizes = [40, 140_000]
            $0.settings.chunkSegmentBytes = 2 << 20
            $0.settings.rangeCount = 2
            $0.settings.sweepAgeMilliseconds = 15_000
            $0.variation = { scenario, random in
                let name = Int.random(in: 0..<3, using: &random) == 0 ? "2+1" : "3+2"
                scenario.settings.erasureProfile = ErasureProfile(name)
                scenario.settings.storageCount =
                    scenario.settings.storageCountMin + .random(in: spareNodes, using: &random)
            }
            change(&$0)
        }
    }

    /// Begins with copies.
    private static func conversion(
        _ name: String, _ purpose: String, _ change: (inout Scenario) -> Void
    ) -> Scenario {
        let faults: [(sort: InjectedFault.Category, weight: Int)] = [
            (.kill, 3), (.powerCut, 2), (.crashAll, 1), (.depose, 2), (.mute, 1), (.drain, 1),
            (.slowNode, 2), (.rpcFault, 4),
        ]
        return erasure(name, purpose, .conversion, faults) {
            $0.downtimes = 500...6_000
            $0.clients.keys = 3
            $0.rpcFaults = .init(
                effects: [.reset, .kill, .powerCut], methods: [.propose, .chunkWrite])
            $0.settings.storageCount = 6
            $0.variation = nil
            change(&$0)
        }
    }
}
