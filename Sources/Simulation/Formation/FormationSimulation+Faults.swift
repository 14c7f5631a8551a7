import Coordinator
import Core

/// Injects and heals the faults of a formation run.
extension FormationSimulation {
    static func faultRates(using random: inout SeededRandom) -> FaultRates {
        var rates = FaultRates()
        rates.lossPercent = [0, 0, 10, 40].randomElement(using: &random) ?? 0
        rates.delayMax = [5, 100, 1_000].randomElement(using: &random) ?? 5
        rates.lateOneIn = [0, 20, 5].randomElement(using: &random) ?? 0
        rates.crashOneIn = [0, 50, 10].randomElement(using: &random) ?? 0
        rates.faultPause = [300, 1_000, 4_000].randomElement(using: &random) ?? 1_000
        rates.downMax = [300, 3_000, 10_000].randomElement(using: &random) ?? 1_000
        return rates
    }

    mutating func heal() {
        isHealing = true
        faultRates = FaultRates()
        cutLinks = []
        for slot in founders.indices {
            founders[slot].pausedUntil = 0
            restart(slot)
        }
    }

    mutating func fault() {
        guard !isHealing else { return }
        queue.add(.fault, at: time + .random(in: 10...faultRates.faultPause, using: &random))
        let slot = Int.random(in: founders.indices, using: &random)
        switch Int.random(in: 0..<9, using: &random) {
        case 0: crash(slot)
        case 1:
            counts.pauses += 1
            founders[slot].pausedUntil = time + .random(in: 1...Self.lateMax, using: &random)
        case 2: isolate(slot)
        case 3, 4: cutRandomLinks()
        case 5, 6: partitionWithBridge()
        case 7: replace(slot)
        default: cutLinks = []
        }
    }

    mutating func crash(_ slot: Int) {
        guard founders[slot].core != nil else { return }
        counts.crashes += 1
        founders[slot].core = nil
        founders[slot].pausedUntil = 0
        queue.add(.restart(slot), at: time + .random(in: 1...faultRates.downMax, using: &random))
    }

    /// Replaces a machine by a blank one, but only if it has proposed nothing. A node that had
    /// accepted its proposal would wait for an operator.
    private mutating func replace(_ slot: Int) {
        let records = [founders[slot].record, founders[slot].core?.record ?? FormationRecord()]
        guard records.allSatisfy({ $0.phase == .blank && $0.withdrawn.isEmpty }) else { return }
        counts.replacements += 1
        founders[slot].replace()
        founders[slot].pausedUntil = 0
        queue.add(.restart(slot), at: time + .random(in: 1...faultRates.downMax, using: &random))
    }

    private mutating func isolate(_ slot: Int) {
        counts.partitions += 1
        for other in founders.indices where other != slot {
            cutLinks.formUnion([slot * 64 + other, other * 64 + slot])
        }
    }

    /// Splits the nodes into two sides and a bridge that reaches both, so that two proposers may
    /// ask the same nodes.
    private mutating func partitionWithBridge() {
        counts.partitions += 1
        cutLinks = []
        let sides = founders.map { _ in Int.random(in: 0..<3, using: &random) }
        for from in founders.indices {
            for to in founders.indices where sides[from] + sides[to] == 1 {
                cutLinks.insert(from * 64 + to)
            }
        }
    }

    /// Cuts a random third of the directed links.
    private mutating func cutRandomLinks() {
        counts.partitions += 1
        cutLinks = []
        for from in founders.indices {
            for to in founders.indices where Int.random(in: 0..<3, using: &random) == 0 {
                cutLinks.insert(from * 64 + to)
            }
        }
    }
}
