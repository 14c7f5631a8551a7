import Core

/// Draws the faults of one run from its scenario's weights.
struct FaultPlanner {
    private let scenario: Scenario
    private let names: [NodeRole: [String]]
    private let pauseMax: UInt64
    private let downMax: UInt64
    /// The one storage node, and the one coordinator, that may lose data in this run.
    ///
    /// Losing more could exceed the guarantee, which covers the loss of one.
    private let victims: [NodeRole: String]

    init(_ scenario: Scenario, using random: inout SeededRandom) {
        self.scenario = scenario
        let settings = scenario.settings
        func named(_ role: NodeRole, _ count: Int) -> [String] {
            (1...count).map { "\(role.rawValue)-\($0)" }
        }
        names = [
            .coordinator: named(.coordinator, settings.coordinatorCount),
            .storage: named(.storage, settings.storageCount),
            .gateway: named(.gateway, settings.gatewayCount),
        ]
        pauseMax = .random(in: scenario.faultIntervals, using: &random)
        downMax = .random(in: scenario.downtimes, using: &random)
        victims = [
            .storage: names[.storage]?.randomElement(using: &random) ?? "",
            .coordinator: names[.coordinator]?.randomElement(using: &random) ?? "",
        ]
    }

    mutating func draw(
        until end: UInt64, using random: inout SeededRandom
    ) -> [InjectedFault] {
        var faults: [InjectedFault] = []
        let weights = scenario.faults.map(\.weight).reduce(0, +)
        guard weights > 0 else { return [] }
        var at: UInt64 = 0
        while true {
            at += .random(in: 100...max(101, pauseMax), using: &random)
            guard at < end else { return faults }
            var place = Int.random(in: 0..<weights, using: &random)
            for (sort, weight) in scenario.faults {
                if place < weight {
                    let kind = kind(of: sort, using: &random)
                    faults.append(InjectedFault(number: faults.count, at: at, kind: kind))
                    break
                }
                place -= weight
            }
        }
    }

    private func anyNode(
        _ roles: [NodeRole] = [.coordinator, .storage, .gateway], using random: inout SeededRandom
    ) -> String {
        roles.flatMap { names[$0] ?? [] }.randomElement(using: &random) ?? ""
    }

    private func kind(of sort: InjectedFault.Category, using random: inout SeededRandom)
        -> InjectedFault.Kind
    {
        func drawDuration(_ random: inout SeededRandom) -> UInt64 {
            .random(in: 100...max(101, downMax), using: &random)
        }
        switch sort {
        case .kill:
            return killOrStop(anyNode(using: &random), down: drawDuration(&random), using: &random)
        case .powerCut:
            return .powerCut(
                anyNode([.coordinator, .storage], using: &random), down: drawDuration(&random))
        case .crashAll: return crashAll(drawDuration, using: &random)
        case .cut, .cutLink, .cutPair, .mute, .muteStorage, .longMute, .zone, .isolateCoordinator,
            .isolate, .depose:
            return partition(of: sort, drawDuration, using: &random)
        case .heal: return .heal
        case .clockJump:
            return .clockJump(
                anyNode(using: &random),
                milliseconds: .random(in: -240_000...240_000, using: &random))
        case .clockAhead: return clockAhead(lasts: drawDuration(&random), using: &random)
        case .wrongClock: return wrongClock(lasts: drawDuration(&random), using: &random)
        case .slowDisk:
            return .slowDisk(
                anyNode([.coordinator, .storage], using: &random),
                milliseconds: .random(in: 5...500, using: &random), lasts: drawDuration(&random))
        case .stuckDisk:
            return .stuckDisk(
                anyNode([.storage], using: &random),
                lasts: .random(in: Self.stuckDiskMilliseconds, using: &random))
        case .slowSyncs: return .slowSyncs(milliseconds: .random(in: 500...2_000, using: &random))
        case .stuckLog:
            return .stuckDisk(
                anyNode([.coordinator], using: &random), lasts: longDuration(using: &random))
        case .freeze: return .freeze(anyNode(using: &random), lasts: drawDuration(&random))
        case .slowNode: return slow(anyNode(using: &random), drawDuration, using: &random)
        case .slowCoordinator:
            return slow(anyNode([.coordinator], using: &random), drawDuration, using: &random)
        case .fullDisk:
            return .fullDisk(anyNode([.storage], using: &random), lasts: drawDuration(&random))
        case .failingDisk:
            return .failingDisk(anyNode([.storage], using: &random), down: drawDuration(&random))
        case .fullLog:
            return .fullDisk(anyNode([.coordinator], using: &random), lasts: drawDuration(&random))
        case .failingLog:
            return .failingDisk(
                anyNode([.coordinator], using: &random), down: drawDuration(&random))
        case .killStorage:
            return killOrStop(
                anyNode([.storage], using: &random), down: drawDuration(&random), using: &random)
        case .killCoordinator:
            let node = anyNode([.coordinator], using: &random)
            let down = drawDuration(&random)
            return .random(using: &random)
                ? killOrStop(node, down: down, using: &random) : .powerCut(node, down: down)
        case .stopCoordinator:
            return .stop(anyNode([.coordinator], using: &random), down: drawDuration(&random))
        case .lose, .loseDrained, .rot, .rotOther, .loseSegment, .wipe, .wipeCoordinator, .corrupt:
            return loss(of: sort, drawDuration, using: &random)
        case .rpcFault:
            return .rpcFault(
                RPCFault(scenario.rpcFaults, lasts: drawDuration(&random), using: &random))
        case .outage: return outage(using: &random)
        case .surge: return .surge(SurgeRefresh(using: &random))
        case .relieve: return relief(using: &random)
        case .replaceNext: return .replaceNext(down: drawDuration(&random))
        case .refreshNext:
            return .refreshNext(
                lasts: .random(in: 10_000...60_000, using: &random), down: drawDuration(&random))
        case .drain:
            return .drain(anyNode([.storage], using: &random), lasts: drawDuration(&random))
        case .retire:
            return .retire(
                anyNode([.storage], using: &random), down: drawDuration(&random), lasts: 240_000)
        case .depart:
            return .depart(anyNode([.storage], using: &random), lasts: drawDuration(&random))
        }
    }

    /// A network partition.
    private func partition(
        of sort: InjectedFault.Category, _ lasts: (inout SeededRandom) -> UInt64,
        using random: inout SeededRandom
    ) -> InjectedFault.Kind {
        switch sort {
        case .cutLink:
            .cutLink(
                anyNode([.coordinator], using: &random), anyNode([.coordinator], using: &random))
        case .cutPair: pair(using: &random)
        case .mute: .mute(anyNode([.gateway], using: &random), lasts: lasts(&random))
        case .muteStorage: .mute(anyNode([.storage], using: &random), lasts: lasts(&random))
        case .longMute:
            .mute(anyNode([.gateway], using: &random), lasts: longDuration(using: &random))
        case .zone: .cut(zone(using: &random), isOneWay: false)
        case .isolateCoordinator: .cutOffAlone(anyNode([.coordinator], using: &random))
        // Longer than an election, shorter than a caller's timeout.
        case .depose:
            .depose(
                anyNode([.coordinator], using: &random),
                lasts: .random(in: 1_200...4_000, using: &random))
        case .isolate: .cut([anyNode([.storage], using: &random)], isOneWay: false)
        default: cut(using: &random)
        }
    }

    /// A fault that destroys data on a disk.
    private func loss(
        of sort: InjectedFault.Category, _ down: (inout SeededRandom) -> UInt64,
        using random: inout SeededRandom
    ) -> InjectedFault.Kind {
        let victim = victims[.storage] ?? ""
        switch sort {
        case .rot: return rot(victim, using: &random)
        case .rotOther: return rot(names[.storage]?.first { $0 != victim } ?? "", using: &random)
        case .loseSegment: return .loseSegment(victim, down: down(&random), seed: random.next())
        case .wipe: return .wipe(victim, down: down(&random))
        case .wipeCoordinator: return .wipe(victims[.coordinator] ?? "", down: down(&random))
        case .corrupt:
            return .corrupt(victims[.coordinator] ?? "", down: down(&random), seed: random.next())
        case .loseDrained:
            return .loseDrained(victim, after: .random(in: 10...5_000, using: &random))
        default: return .lose(victim, isStopped: .random(using: &random))
        }
    }

    private func crashAll(
        _ down: (inout SeededRandom) -> UInt64, using random: inout SeededRandom
    ) -> InjectedFault.Kind {
        let losesPower = Bool.random(using: &random)
        let downs = names.values.joined().map { _ in down(&random) }
        return .crashAll(losesPower: losesPower, downs: downs)
    }

    private func slow(
        _ node: String, _ lasts: (inout SeededRandom) -> UInt64, using random: inout SeededRandom
    ) -> InjectedFault.Kind {
        .slowNode(
            node, milliseconds: .random(in: 20...3_000, using: &random), lasts: lasts(&random))
    }

    private func rot(_ node: String, using random: inout SeededRandom) -> InjectedFault.Kind {
        .rot(node, pages: .random(in: 5...60, using: &random), seed: random.next())
    }

    /// Kills the process, or half of the time shuts it down gracefully.
    private func killOrStop(
        _ node: String, down: UInt64, using random: inout SeededRandom
    ) -> InjectedFault.Kind {
        .random(using: &random) ? .kill(node, down: down) : .stop(node, down: down)
    }

    /// Milliseconds that a gateway is cut off, or a coordinator's disk is stuck. All coordinators
    /// may have been replaced by then.
    private func longDuration(using random: inout SeededRandom) -> UInt64 {
        .random(in: 60_000...230_000, using: &random)
    }

    /// Milliseconds that a disk is stuck, which may exceed any client's timeout.
    private static let stuckDiskMilliseconds: ClosedRange<UInt64> = 1_000...250_000

    private func clockAhead(lasts: UInt64, using random: inout SeededRandom) -> InjectedFault.Kind {
        .clockOffset(
            anyNode(using: &random),
            milliseconds: .random(in: 300_000...20_000_000, using: &random),
            lasts: lasts)
    }

    /// Ahead by less or more than a range leader accepts, or behind by less than the ledger keeps.
    private func wrongClock(lasts: UInt64, using random: inout SeededRandom) -> InjectedFault.Kind {
        .clockOffset(
            scenario.wrongClock, milliseconds: .random(in: -240_000...1_200_000, using: &random),
            lasts: lasts)
    }

    /// The first coordinator is down for longer than the repair delay.
    private func relief(using random: inout SeededRandom) -> InjectedFault.Kind {
        let first = anyNode([.coordinator], using: &random)
        let others = names[.coordinator]?.filter { $0 != first } ?? []
        return .relieve(
            others.randomElement(using: &random) ?? "", by: first,
            down: .random(in: 25_000...45_000, using: &random))
    }

    /// Takes down fewer nodes than a chunk has copies.
    private func outage(using random: inout SeededRandom) -> InjectedFault.Kind {
        let nodes = names[.storage]?.shuffled(using: &random) ?? []
        let count = Int.random(in: 1..<scenario.settings.replicationFactor, using: &random)
        let fills = scenario.fillsLate || .random(using: &random)
        return .outage(Array(nodes.prefix(count)), full: fills ? nodes.last : nil)
    }

    /// Cuts the link between two nodes. All other nodes still reach both.
    private func pair(using random: inout SeededRandom) -> InjectedFault.Kind {
        let all = [NodeRole.coordinator, .storage, .gateway].flatMap { names[$0] ?? [] }
        let two = all.shuffled(using: &random).prefix(2)
        return .cutLink(two.first ?? "", two.last ?? "")
    }

    private func zone(using random: inout SeededRandom) -> [String] {
        let zone = Int.random(in: 0..<3, using: &random)
        return [NodeRole.coordinator, .storage, .gateway].flatMap { names[$0] ?? [] }
            .filter { ClusterSimulation.zone(of: $0) == zone }
    }

    /// A node, a zone, or a random half of all is cut off; sometimes one way only.
    private func cut(using random: inout SeededRandom) -> InjectedFault.Kind {
        let all = [NodeRole.coordinator, .storage, .gateway].flatMap { names[$0] ?? [] }
        let inside: [String]
        switch Int.random(in: 0..<3, using: &random) {
        case 0: inside = [anyNode(using: &random)]
        case 1: inside = zone(using: &random)
        default: inside = all.filter { _ in .random(using: &random) }
        }
        return .cut(inside, isOneWay: Int.random(in: 0..<4, using: &random) == 0)
    }
}
