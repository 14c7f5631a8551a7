extension Scenario {
    static let migration = migrating(
        "migration", "passes race with clients and a changing source, with crashes and new leaders",
        reclaims: false)
    static let reclaim = migrating(
        "reclaim", "a source's verified keys are deleted beside passes, clients and crashes",
        reclaims: true)

    private static func migrating(_ name: String, _ summary: String, reclaims: Bool) -> Scenario {
        Scenario(
            name, summary,
            [
                (.depose, 4), (.mute, 3), (.kill, 4), (.killCoordinator, 2), (.crashAll, 1),
                (.cut, 1), (.heal, 2), (.slowCoordinator, 1),
            ]
        ) {
            $0.faultIntervals = 2_000...8_000
            $0.downtimes = 1_500...12_000
            $0.clients.migrates = true
            $0.undoWindows = occasionalUndo
            $0.clients.reclaims = reclaims
            $0.clients.count = 1
            $0.clients.pauseMax = 1_000
            $0.clients.sizes = [40, 20_000]
            $0.clients.hasSole = false
            $0.clients.changesKeys = false
            $0.variation = { scenario, random in
                // With a short log, coordinators that were down get the new tables by snapshot.
                if Bool.random(using: &random) { scenario.settings.keptEntries = 10 }
            }
        }
    }
}
