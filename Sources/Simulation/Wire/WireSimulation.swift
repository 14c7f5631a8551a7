import Core
import NIOCore
import Wire

/// Simulates the node protocol alone: nodes with real pools, servers and connections call each
/// other over a simulated network.
///
/// They send messages and bodies from tasks and from callbacks, read slowly, respond early or
/// never, cancel, crash and restart, while links are delayed, cut and reset. Each call must end
/// exactly once and in time, and report correctly whether it may have run. In the end no resources
/// may be held.
///
/// `@unchecked Sendable`: confined to the thread that created it.
package final class WireSimulation: ComponentSimulation, @unchecked Sendable {
    private enum Timeout {
        static let faultPhase: UInt64 = 20_000
        /// For calls to end and release their resources.
        static let idle: UInt64 = 60_000
        /// Until nodes have detected a dead connection.
        static let deadConnection: UInt64 = 12_000
    }

    private static let peerCount: UInt64 = 3
    private static let callersPerPeer = 3
    private static let callersMax = Int(peerCount) * callersPerPeer

    private let seed: UInt64
    private let time: SimulatedTime
    private let network: SimulatedNetwork
    private let ledger: WireLedger
    private let settings: WireSettings
    private let peers: [WirePeer]
    private var isOver = false
    private var runningCount = 0
    package var counts: WireCounts { ledger.counts }

    package init(seed: UInt64) {
        self.seed = seed
        time = SimulatedTime(seed: seed)
        network = SimulatedNetwork(time)
        let isCalm = Int.random(in: 0..<4, using: &time.random) == 0
        let settings = Self.settings(using: &time.random)
        let ledger = WireLedger(isCalm: isCalm, mayBeFull: settings.streamsMax <= Self.callersMax)
        self.ledger = ledger
        self.settings = settings
        peers = (1...Self.peerCount).map { [time, network] in
            WirePeer($0, time, network, ledger, settings)
        }
        guard !ledger.isCalm else { return }
        network.faults.delayMax =
            [500_000, 20_000_000].randomElement(using: &time.random) ?? 0
        network.faults.lateOneIn = [0, 5, 50].randomElement(using: &time.random) ?? 0
        network.faults.refusedOneIn = [0, 0, 10].randomElement(using: &time.random) ?? 0
        network.faults.resetOneIn = [0, 2, 10].randomElement(using: &time.random) ?? 0
    }

    /// Small limits, so that they are reached constantly.
    private static func settings(using random: inout SeededRandom) -> WireSettings {
        var settings = WireSettings()
        settings.streamWindowBytes = [4 << 10, 64 << 10].randomElement(using: &random) ?? 0
        settings.connectionWindowBytes =
            settings.streamWindowBytes * ([1, 2, 16].randomElement(using: &random) ?? 1)
        settings.queuedBytesHigh = [1 << 10, 64 << 10].randomElement(using: &random) ?? 0
        settings.streamsMax = [4, 1_024].randomElement(using: &random) ?? 0
        settings.idleTimeout =
            [.seconds(1), .minutes(5)].randomElement(using: &random) ?? .seconds(1)
        return settings
    }

    package func run() throws(ComponentViolation) {
        defer { end() }
        time.perform {
            for peer in peers { start(peer) }
            if !ledger.isCalm { injectFault() }
        }
        run(atMost: Timeout.faultPhase) { false }
        isOver = true
        time.perform { heal() }
        try expect("calls neither end nor fail", within: Timeout.idle) { runningCount == 0 }
        try expect("nobody calls, and something is held", within: Timeout.idle) { isIdle }
        run(atMost: Timeout.deadConnection) { false }
        time.perform { for peer in peers { checkWindows(peer) } }
        try expect("calls neither end nor fail", within: Timeout.idle) { runningCount == 0 }
    }

    private func run(atMost milliseconds: UInt64, _ isDone: () -> Bool) {
        time.run(until: time.now + SimulatedTime.milliseconds(milliseconds)) {
            ledger.problem != nil || isDone()
        }
    }

    private func expect(
        _ what: String, within milliseconds: UInt64, _ condition: () -> Bool
    ) throws(ComponentViolation) {
        run(atMost: milliseconds, condition)
        guard let text = ledger.problem ?? (condition() ? nil : what) else { return }
        throw ComponentViolation(seed: seed, milliseconds: time.now / 1_000_000, text: text)
    }

    private var isIdle: Bool {
        ledger.servedCount == 0
            && peers.allSatisfy { peer in
                guard let life = peer.instance else { return true }
                return life.pool.unconsumedBytes == 0 && life.server.unconsumedBytes == 0
                    && life.pool.queuedMessageBytes == 0
            }
    }

    private func end() {
        time.clear()
        ledger.clear()
    }

    // MARK: Calls

    private func start(_ peer: WirePeer) {
        peer.start()
        guard !isOver, let life = peer.instance else { return }
        for _ in 0..<Self.callersPerPeer {
            runningCount += 1
            Task {
                while !isOver, peer.instance?.number == life.number {
                    let other = other(than: peer)
                    if Bool.random(using: &time.random) { peer.sendMessage(to: other) }
                    await ledger.add(drawPlan()).run(to: other, life.pool, life.clocks)
                    await life.clocks.pause(upTo: 300)
                }
                runningCount -= 1
            }
        }
    }

    private func other(than peer: WirePeer) -> NodeID {
        let others = peers.filter { $0 !== peer }
        return others.randomElement(using: &time.random)?.identity.node ?? peer.identity.node
    }

    private func drawPlan() -> SimulatedCall.Plan {
        var plan = SimulatedCall.Plan()
        plan.isUnary = Int.random(in: 0..<3, using: &time.random) == 0
        if !plan.isUnary {
            (plan.upBytes, plan.downBytes) = (drawSize(), drawSize())
        }
        // Some hundred pieces at most.
        let bytes = max(plan.upBytes, plan.downBytes)
        plan.pieceBytes = .random(in: max(1, bytes / 100)...(32 << 10), using: &time.random)
        plan.ending =
            Int.random(in: 0..<3, using: &time.random) > 0
            ? .whole
            : SimulatedCall.Plan.Ending.allCases.randomElement(using: &time.random) ?? .whole
        plan.callerHasCallbacks = .random(using: &time.random)
        plan.serverHasCallbacks = .random(using: &time.random)
        plan.pauseMax = [0, 0, 5, 100].randomElement(using: &time.random) ?? 0
        plan.patience = [50, 2_000, 15_000].randomElement(using: &time.random) ?? 0
        if Int.random(in: 0..<4, using: &time.random) == 0 {
            plan.leavesAfter = .random(in: 0...plan.patience, using: &time.random)
        }
        if ledger.isCalm, plan.ending == .whole { plan.patience = Timeout.idle / 2 }
        return plan
    }

    /// Nothing, a few bytes, about a window of a stream, and more.
    private func drawSize() -> Int {
        let window = settings.streamWindowBytes
        let most = [0, 100, window + 1, 4 * window].randomElement(using: &time.random) ?? 0
        return .random(in: most / 2...most, using: &time.random)
    }

    /// Checks that no flow-control credit has leaked: each connection passes more than its window,
    /// in both directions.
    private func checkWindows(_ peer: WirePeer) {
        guard let life = peer.instance else { return }
        for other in peers where other !== peer {
            for hasCallbacks in [true, false] {
                var plan = SimulatedCall.Plan()
                plan.upBytes = 2 * settings.connectionWindowBytes
                plan.downBytes = plan.upBytes
                plan.pieceBytes = 16 << 10
                plan.patience = Timeout.idle / 2
                (plan.callerHasCallbacks, plan.serverHasCallbacks) = (hasCallbacks, hasCallbacks)
                runningCount += 1
                let call = ledger.add(plan)
                call.mustSucceed = true
                Task {
                    await call.run(to: other.identity.node, life.pool, life.clocks)
                    runningCount -= 1
                }
            }
        }
    }

    // MARK: Faults

    private func injectFault() {
        guard !isOver else { return }
        time.after(time.randomDelay(upTo: SimulatedTime.milliseconds(4_000))) { self.injectFault() }
        guard let peer = peers.randomElement(using: &time.random) else { return }
        let pause = time.randomDelay(upTo: SimulatedTime.milliseconds(3_000))
        switch Int.random(in: 0..<6, using: &time.random) {
        case 0:
            guard peer.instance != nil else { return }
            ledger.counts.restarts += 1
            peer.crash(losesPower: .random(using: &time.random))
            time.after(pause) { self.restart(peer) }
        case 1:
            guard peer.instance != nil else { return }
            ledger.counts.restarts += 1
            Task {
                await peer.stop()
                time.after(pause) { self.restart(peer) }
            }
        case 2, 3:
            ledger.counts.cuts += 1
            for other in peers where other !== peer {
                if Bool.random(using: &time.random) {
                    network.cut(from: peer.name, to: other.name)
                }
                if Bool.random(using: &time.random) {
                    network.cut(from: other.name, to: peer.name)
                }
            }
        default: network.heal()
        }
    }

    private func restart(_ peer: WirePeer) { if peer.instance == nil { start(peer) } }

    private func heal() {
        network.faults = SimulatedNetwork.Faults()
        network.heal()
    }
}
