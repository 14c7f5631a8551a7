extension Scenario {
    static let undo = Scenario(
        "undo", "rewinds to random instants and returning buckets, with crashes in their middle",
        [
            (.rpcFault, 10), (.kill, 3), (.killCoordinator, 1), (.powerCut, 1), (.crashAll, 1),
            (.depose, 2), (.mute, 1), (.cut, 1), (.heal, 2),
        ]
    ) {
        $0.faultIntervals = 1_500...6_000
        $0.downtimes = 500...6_000
        $0.rpcFaults.effects = [.reset, .kill, .kill, .powerCut]
        $0.rpcFaults.commands = ["applyUndo", "commitCopy", "changeHistory", "fenceBucket"]
        $0.undoWindows = [8_000, 20_000, 45_000]
        $0.settings.storageCount = 4
        $0.settings.rangeCount = 2
        $0.clients.undoes = true
        $0.clients.count = 1
        $0.clients.pauseMax = 2_000
        $0.clients.sizes = [40, 20_000]
        $0.clients.hasSole = false
        $0.clients.changesKeys = false
        $0.variation = { scenario, random in
            // With a short log, coordinators that were down get the history by snapshot.
            if Bool.random(using: &random) { scenario.settings.keptEntries = 10 }
            // Either the sweep must spare the history, or garbage collection alone must empty it.
            scenario.settings.sweeps = .random(using: &random)
            scenario.settings.sweepAgeMilliseconds = 10_000
            // Only the sweep deletes a stray whose chunk has become unreferenced.
            if scenario.settings.sweeps { scenario.faults.append((.drain, 2)) }
        }
    }

    /// ``undoWindows`` for other workloads, whose removed versions no client reads.
    static let occasionalUndo: [Int64] = [0, 0, 15_000, 90_000]
}
