import Core

/// Random scenarios: each seed draws a few kinds of faults, a cluster and a workload (Groce et al.,
/// "Swarm Testing", 2012). It draws only a few kinds because faults mask each other, as a restart
/// masks anything that is stuck.
extension Scenario {
    static let ofSwarms: [Scenario] = [
        Scenario("swarm", "any few disasters that lose no disk, in a cluster of any shape", []) {
            $0.variation = { $0.drawSwarm(copies: [1, 2, 3, 3, 3, 5], using: &$1) }
        },
        Scenario("swarm-loss", "the same, while one storage node's disk rots or is lost", []) {
            $0.variation = { scenario, random in
                scenario.drawSwarm(copies: [3, 3, 5], using: &random)
                scenario.faults.append((.random(using: &random) ? .rot : .wipe, 2))
            }
        },
    ]

    /// The faults that check nothing while they last, and so can be combined with any other.
    private static let combinableFaults: [InjectedFault.Category] = [
        .kill, .killStorage, .killCoordinator, .stopCoordinator, .powerCut, .crashAll, .freeze,
        .cut, .cutLink, .cutPair, .zone, .isolate, .isolateCoordinator, .depose, .mute,
        .muteStorage, .slowNode, .slowCoordinator, .clockJump, .slowDisk, .fullDisk, .failingDisk,
        .stuckDisk, .fullLog, .failingLog, .drain, .depart, .rpcFault,
    ]

    private mutating func drawSwarm(copies: [Int], using random: inout SeededRandom) {
        let categories = Self.combinableFaults.shuffled(using: &random)
        func any<Value>(of values: [Value]) -> Value {
            values[.random(in: values.indices, using: &random)]
        }
        // Drains are added often, since most data loss happens during moves.
        let drawn =
            categories.prefix(any(of: [2, 3, 4, 6])) + any(of: [[.heal], [.heal, .drain]])
        faults = drawn.map { ($0, any(of: [1, 2, 6])) }
        faultIntervals = 500...6_000
        downtimes = 500...any(of: [4_000, 20_000, 80_000])

        settings.coordinatorCount = any(of: [1, 3, 3, 3, 5])
        settings.founderCount = min(3, settings.coordinatorCount)
        settings.replicationFactor = any(of: copies)
        settings.storageCount = settings.replicationFactor + any(of: [0, 1, 1, 2, 3])
        settings.rangeCount = any(of: [1, 2, 4])
        settings.keptEntries = any(of: [10, settings.keptEntries])
        settings.sweepAgeMilliseconds = any(of: [5_000, 60_000])
        coordinatorsDownMax = any(of: [1, settings.coordinatorCount])
        storageDownMax = any(of: [1, 2, settings.storageCount])

        clients.count = any(of: [2, 4])
        clients.keys = any(of: [3, 20, 200])
        clients.sizes = any(of: [[40, 3_000], [20_000], [40, 20_000, 600_000]])
        clients.uploadPercent = any(of: [0, 8, 25])
        clients.bucketPercent = any(of: [0, 9, 40])
        clients.isThorough = true
        undoWindows = Self.occasionalUndo
    }
}
