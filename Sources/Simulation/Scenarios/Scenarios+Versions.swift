extension Scenario {
    /// With a ``VersionWorkload``.
    static let ofVersions: [Scenario] = [
        versions(
            "versions", "versions, locks and lifecycle, with crashes, new leaders and retries",
            [
                (.depose, 6), (.mute, 3), (.kill, 2), (.killCoordinator, 2), (.crashAll, 1),
                (.cut, 1), (.heal, 2), (.slowCoordinator, 1), (.freeze, 1),
            ]),
        versions(
            "retention", "versions, locks and lifecycle, while one node's clock is wrong",
            [(.wrongClock, 6), (.depose, 2), (.killCoordinator, 1)]),
    ]

    private static func versions(
        _ name: String, _ purpose: String, _ faults: [(sort: InjectedFault.Category, weight: Int)]
    ) -> Scenario {
        Scenario(name, purpose, faults) {
            $0.faultIntervals = 2_000...8_000
            $0.downtimes = 1_500...12_000
            $0.clients.usesVersions = true
            $0.undoWindows = occasionalUndo
            $0.clients.count = 3
            $0.clients.pauseMax = 1_000
            $0.clients.keys = 3
            $0.clients.sizes = [40, 20_000]
            $0.clients.hasSole = false
            $0.clients.changesKeys = false
            $0.variation = { scenario, random in
                let nodes = [
                    "gateway-1", "gateway-2", "coordinator-1", "coordinator-2", "storage-1",
                ]
                scenario.wrongClock = nodes[.random(in: nodes.indices, using: &random)]
                // With a short log, coordinators that were down get their versions by snapshot.
                if Bool.random(using: &random) { scenario.settings.keptEntries = 10 }
                // Without the sweep, garbage collection alone must delete the chunks of versions.
                scenario.settings.sweeps = .random(using: &random)
            }
        }
    }
}
