extension Scenario {
    /// Scenarios for partition moves, and for storage nodes that join and leave.
    static let ofMoves: [Scenario] = [
        Scenario(
            "lost-disk", "one storage node comes back empty, again and again",
            [(.wipe, 3), (.kill, 2), (.cut, 1), (.heal, 1)]
        ) {
            $0.faultIntervals = 3_000...15_000
            $0.downtimes = 1_000...30_000
            $0.seconds = 90
            $0.clients.keys = 60
            $0.undoWindows = occasionalUndo
        },
        Scenario(
            "replacement", "every storage node is replaced, one after the other",
            [(.replaceNext, 4), (.kill, 1), (.cut, 1), (.heal, 2)]
        ) {
            $0.faultIntervals = 4_000...8_000
            $0.downtimes = 500...5_000
            $0.lateOneIn = nil
            $0.seconds = 240
            $0.clients.pauseMax = 1_500
            $0.clients.bucketPercent = 0
        },
        Scenario(
            "drain", "nodes are drained and taken back while links break",
            [(.drain, 4), (.depart, 2), (.cut, 2), (.heal, 2), (.kill, 3)]
        ) {
            $0.faultIntervals = 1_000...8_000
            $0.downtimes = 2_000...30_000
            $0.seconds = 90
            $0.clients.keys = 40
            $0.undoWindows = occasionalUndo
        },
        Scenario(
            "churn", "partitions move while copies of what was just written are missing",
            [(.killStorage, 5), (.drain, 4)]
        ) {
            $0.faultIntervals = 1_000...4_000
            $0.downtimes = 3_000...12_000
            $0.clients.count = 4
            $0.clients.keys = 60
            $0.clients.pauseMax = 150
            $0.clients.sizes = [3_000, 20_000]
        },
        Scenario(
            "cramped", "partitions move to nodes whose disks fill up and empty in waves",
            [(.drain, 4), (.fullDisk, 6), (.killStorage, 1)]
        ) {
            $0.faultIntervals = 500...4_000
            $0.downtimes = 2_000...12_000
            $0.clients.keys = 60
            $0.clients.sizes = [3_000, 20_000]
        },
        Scenario(
            "leaving", "machines that go at the same time, more than can be spared",
            [(.depart, 4), (.kill, 3), (.heal, 1)]
        ) {
            $0.faultIntervals = 1_000...8_000
            $0.downtimes = 10_000...60_000
            $0.lateOneIn = nil
            $0.clients.keys = 20
            $0.settings.storageCount = 4
        },
        Scenario(
            "stale", "gateways whose map is old while partitions move",
            [(.drain, 4), (.mute, 4), (.slowNode, 4), (.heal, 1)]
        ) {
            $0.faultIntervals = 500...4_000
            $0.downtimes = 2_000...20_000
            $0.lateOneIn = nil
            $0.seconds = 90
            $0.clients.count = 8
            $0.clients.keys = 40
        },
        Scenario(
            "writers", "writers that take longer than a move waits for them",
            [(.drain, 4), (.kill, 1), (.heal, 1)]
        ) {
            $0.faultIntervals = 2_000...8_000
            $0.downtimes = 3_000...20_000
            $0.lateOneIn = nil
            $0.clients.count = 3
            $0.clients.keys = 20
            // The chunk begins with its first piece of 256 KiB, and takes nine seconds more.
            $0.clients.soleSizes = [3_000, 600_000]
            $0.clients.slowSize = 600_000
            $0.clients.slowPauseMilliseconds = 1_500
        },
        Scenario(
            "copies", "five copies of everything, of which two may be missing",
            [(.killStorage, 5), (.isolate, 2), (.fullDisk, 3), (.heal, 3)]
        ) {
            $0.faultIntervals = 500...5_000
            $0.downtimes = 500...10_000
            $0.storageDownMax = 2
            $0.settings.storageCount = 7
            $0.settings.replicationFactor = 5
        },
        Scenario(
            "lone", "one copy of everything: who loses track of one loses an object",
            [
                (.drain, 4), (.depart, 2), (.killStorage, 4), (.muteStorage, 3), (.powerCut, 1),
                (.cut, 1), (.heal, 3),
            ]
        ) {
            $0.faultIntervals = 1_000...8_000
            $0.downtimes = 2_000...50_000
            $0.lateOneIn = nil
            $0.seconds = 120
            $0.clients.keys = 40
            $0.settings.storageCount = 4
            $0.settings.replicationFactor = 1
        },
        Scenario(
            "growth", "the replication factor is raised while nodes fail and gateways lag",
            [
                (.mute, 6), (.killStorage, 2), (.killCoordinator, 2), (.powerCut, 1), (.drain, 1),
                (.fullDisk, 1), (.cut, 1), (.heal, 3),
            ]
        ) {
            $0.faultIntervals = 500...4_000
            $0.downtimes = 500...25_000
            $0.clients.keys = 100
            $0.clients.sizes = [40, 20_000, 200_000]
            $0.settings.founderCount = 1
            $0.variation = { scenario, random in
                let steps = [(1, 2), (1, 3), (1, 3), (2, 3), (3, 5)]
                let (old, new) = steps[.random(in: steps.indices, using: &random)]
                scenario.settings.replicationFactor = old
                scenario.settings.raisedReplicationFactor = new
                scenario.settings.storageCount = new + .random(in: 0...1, using: &random)
            }
        },
        Scenario(
            "shrink", "the replication factor is lowered while nodes miss writes",
            [
                (.mute, 4), (.killStorage, 4), (.killCoordinator, 2), (.powerCut, 1),
                (.fullDisk, 1), (.cut, 2), (.heal, 3),
            ]
        ) {
            $0.faultIntervals = 500...4_000
            $0.downtimes = 500...25_000
            $0.clients.keys = 100
            $0.clients.sizes = [40, 20_000, 200_000]
            $0.settings.founderCount = 1
            $0.variation = { scenario, random in
                let steps: [(Int, Int)] = [(2, 1), (3, 1), (3, 1), (3, 2), (5, 2)]
                let (old, new) = steps[.random(in: steps.indices, using: &random)]
                scenario.settings.replicationFactor = old
                scenario.settings.raisedReplicationFactor = new
                scenario.settings.storageCount = old + .random(in: 0...1, using: &random)
            }
        },
        Scenario(
            "retire", "nodes with the only copies are drained, and are away meanwhile",
            [(.retire, 1)]
        ) {
            $0.faultIntervals = 5_000...20_000
            $0.downtimes = 30_000...60_000
            $0.lateOneIn = nil
            $0.seconds = 400
            $0.clients.count = 2
            $0.clients.keys = 40
            $0.clients.pauseMax = 2_000
            $0.settings.storageCount = 4
            $0.settings.replicationFactor = 1
        },
        Scenario(
            "moves", "a small cluster, whose partitions move all the time",
            [
                (.drain, 6), (.killStorage, 4), (.fullDisk, 2), (.cutPair, 3), (.heal, 3),
                (.killCoordinator, 1),
            ]
        ) {
            $0.faultIntervals = 300...3_000
            $0.downtimes = 1_000...15_000
            $0.seconds = 120
            $0.clients.keys = 60
            $0.clients.sizes = [3_000, 20_000]
            $0.settings.coordinatorCount = 1
            $0.settings.founderCount = 1
            $0.settings.storageCount = 4
            $0.settings.gatewayCount = 1
            $0.settings.replicationFactor = 2
        },
        Scenario(
            "outage", "nodes stay away, and disks full, until the others have done what they can",
            [(.outage, 1)]
        ) {
            $0.faultIntervals = 10_000...40_000
            $0.lateOneIn = nil
            $0.seconds = 240
            $0.clients.count = 2
            $0.clients.keys = 20
            $0.clients.pauseMax = 1_500
            $0.settings.storageCount = 4
        },
        Scenario(
            "overflow", "a disk fills up with the copies of nodes that are away, and stays full",
            [(.outage, 1)]
        ) {
            $0.faultIntervals = 10_000...30_000
            $0.lateOneIn = nil
            $0.seconds = 300
            $0.fillsLate = true
            $0.clients.count = 2
            $0.clients.hasSole = false
            // Few are overwritten: a move that is stuck would end with its partition's last chunk.
            $0.clients.keys = 600
            $0.clients.sizes = [20_000]
            $0.clients.pauseMax = 1_500
        },
        Scenario(
            "archive", "objects that stay: no later write covers up what a fault has done to them",
            [
                (.drain, 3), (.killStorage, 3), (.powerCut, 3), (.fullDisk, 2), (.failingDisk, 1),
                (.cutPair, 2), (.heal, 2), (.freeze, 1),
            ]
        ) {
            $0.downtimes = 2_000...60_000
            $0.storageDownMax = 2
            $0.seconds = 150
            $0.clients.count = 3
            $0.clients.hasSole = false
            $0.clients.keys = 600
            $0.clients.sizes = [20_000, 20_000, 200_000]
            $0.clients.pauseMax = 1_000
        },
        Scenario(
            "zones", "zones that are cut off as a whole, one after the other",
            [(.zone, 4), (.heal, 6), (.killStorage, 1)]
        ) {
            $0.faultIntervals = 1_000...8_000
            $0.settings.storageCount = 6
        },
        Scenario(
            "gone", "one storage node goes and never comes back",
            [
                (.lose, 1), (.loseDrained, 2), (.kill, 2), (.killCoordinator, 2), (.cut, 1),
                (.heal, 2),
            ]
        ) {
            $0.faultIntervals = 3_000...15_000
            $0.downtimes = 1_000...10_000
        },
    ]
}
