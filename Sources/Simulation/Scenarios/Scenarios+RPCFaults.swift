import Wire

extension Scenario {
    /// Scenarios with RPC-triggered faults (``RPCFault``). Their other faults only provoke rare
    /// calls.
    static let ofRPCFaults: [Scenario] = [
        rpcFault("ambush", "faults in the middle of what clients ask for", []) {
            $0.clients.bucketPercent = 25
            $0.clients.uploadPercent = 25
            $0.clients.sizes += [600_000]
            $0.rpcFaults.methods = [
                .propose, .query, .lookups, .chunkWrite, .chunkRead, .chunkDelete, .sweep,
            ]
        },
        rpcFault("ambush-streams", "connections that break in the middle of a chunk", []) {
            $0.faultIntervals = 150...500
            $0.seconds = 30
            $0.lateOneIn = nil
            $0.clients.sizes = [200_000, 600_000]
            $0.rpcFaults = .init(effects: [.reset], methods: [.chunkRead, .chunkWrite])
        },
        rpcFault("ambush-lone", "faults while the only copies move", [(.drain, 3)]) {
            $0.clients.keys = 60
            $0.clients.sizes = [20_000]
            $0.rpcFaults.methods = [.partitionPull, .chunkList, .chunkRead, .chunkPull]
            $0.settings.storageCount = 4
            $0.settings.replicationFactor = 1
        },
        rpcFault(
            "ambush-moves", "faults in the middle of moves and repairs",
            [(.drain, 3), (.killStorage, 1)]
        ) {
            $0.clients.keys = 60
            $0.clients.sizes = [20_000, 20_000, 300_000]
        },
        rpcFault(
            "ambush-rot", "faults while bad copies are replaced, and partitions move",
            [(.rot, 3), (.drain, 1)]
        ) {
            $0.clients.keys = 30
            $0.clients.sizes = [20_000, 600_000]
            $0.rpcFaults.methods = [.partitionPull, .chunkRead, .chunkPull, .chunkDelete]
        },
        rpcFault(
            "ambush-groups", "faults in the middle of elections, snapshots and changes of members",
            [(.killCoordinator, 3), (.isolateCoordinator, 2), (.refreshNext, 1)]
        ) {
            $0.clients.sizes = [40, 3_000]
            $0.clients.soleSizes = [40, 3_000, 70_000]
            $0.settings.keptEntries = 10
            $0.rpcFaults.methods = [.raft, .raftSnapshot, .propose]
        },
        rpcFault(
            "ambush-snapshots", "snapshots that break off, or come late", [(.isolateCoordinator, 3)]
        ) {
            $0.faultIntervals = 500...1_500
            $0.clients.sizes = [3_000]
            $0.clients.soleSizes = [3_000]
            $0.settings.keptEntries = 10
            $0.rpcFaults = .init(
                effects: [.reset, .reset, .slowDisk, .freeze, .powerCut], methods: [.raftSnapshot])
        },
        rpcFault(
            "ambush-installs", "coordinators that end while they take a snapshot in",
            [(.isolateCoordinator, 3)]
        ) {
            $0.faultIntervals = 500...1_500
            $0.downtimes = 500...3_000
            $0.busyDisks = nil
            $0.clients.sizes = [3_000]
            $0.clients.hasSole = false
            $0.settings.keptEntries = 10
            $0.rpcFaults = .init(
                effects: [.kill, .powerCut], methods: [.raftSnapshot], onlyAfterResponse: true)
        },
        rpcFault("ambush-founders", "faults in the middle of forming a cluster", []) {
            $0.faultsFormation = true
            $0.downtimes = 300...4_000
            $0.coordinatorsDownMax = 2
            $0.seconds = 30
        },
    ]

    private static func rpcFault(
        _ name: String, _ purpose: String, _ others: [(sort: InjectedFault.Category, weight: Int)],
        _ change: (inout Scenario) -> Void
    ) -> Scenario {
        Scenario(name, purpose, [(.rpcFault, 12), (.heal, 3)] + others) {
            $0.faultIntervals = 500...3_000
            $0.downtimes = 500...12_000
            change(&$0)
        }
    }
}
