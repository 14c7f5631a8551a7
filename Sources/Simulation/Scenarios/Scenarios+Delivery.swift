extension Scenario {
    static let delivery = Scenario(
        "delivery", "events and replicas reach failing targets, with crashes and new leaders",
        [
            (.depose, 3), (.mute, 4), (.kill, 6), (.killCoordinator, 2), (.crashAll, 1),
            (.cut, 1), (.heal, 2), (.slowCoordinator, 1),
        ]
    ) {
        $0.faultIntervals = 2_000...8_000
        $0.downtimes = 1_500...14_000
        $0.settings.deliversChanges = true
        $0.undoWindows = occasionalUndo
        $0.settings.storageCount = 3
        $0.settings.gatewayCount = 3
        $0.settings.rangeCount = 2
        $0.clients.count = 1
        $0.clients.pauseMax = 2_000
        $0.clients.sizes = [40, 20_000]
        $0.clients.hasSole = false
        $0.clients.changesKeys = false
        $0.variation = { scenario, random in
            // With a short log, coordinators that were down get the queues by snapshot.
            if Bool.random(using: &random) { scenario.settings.keptEntries = 10 }
        }
    }
}
