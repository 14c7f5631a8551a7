import Core

/// Injects a plan of faults into a simulated cluster, and heals them all at the end of the fault
/// phase.
///
/// `@unchecked Sendable`: confined to the thread of its ``SimulatedTime``.
final class FaultInjector: @unchecked Sendable {
    let time: SimulatedTime
    private let network: SimulatedNetwork
    let nodes: [SimulatedNode]
    let scenario: Scenario
    let administrator: SimulatedOperator
    let inspect: (_ isDeep: Bool) -> ClusterInspection
    private(set) var isOver = false
    private var nextReplaced = 0
    private var nextRefreshed = 0
    /// Nodes whose machines are about to terminate.
    private var departing: Set<String> = []
    private var isRetiring = false
    var isSurging = false
    /// Nodes whose disks complete no I/O.
    var stuck: Set<String> = []
    var failure: String?
    /// The event log for failure reports, one line for each event.
    private(set) var eventLog: [String] = []
    private(set) var injectedCount = 0
    /// The time allowed to read a log, elect a leader and let clients find it.
    static let failoverMilliseconds: UInt64 = 30_000
    private static let removalPollsMax: UInt64 = 10
    /// At ten polls a second, as long as `NodeService` allows for a shutdown.
    private static let stopPollsMax = 250

    init(
        _ time: SimulatedTime, _ network: SimulatedNetwork, _ nodes: [SimulatedNode],
        _ scenario: Scenario, _ monitor: ClusterMonitor,
        inspect: @escaping (_ isDeep: Bool) -> ClusterInspection
    ) {
        self.time = time
        self.network = network
        self.nodes = nodes
        self.scenario = scenario
        self.inspect = inspect
        administrator = SimulatedOperator(time, nodes, monitor) { inspect(false) }
        network.faults.splitsPieces = scenario.hasRPCFaults
        if let late = scenario.lateOneIn, Bool.random(using: &time.random) {
            network.faults.lateOneIn = .random(in: late, using: &time.random)
        }
        if scenario.hasRandomRPCFailures, Bool.random(using: &time.random) {
            network.faults.resetOneIn = .random(in: 2...20, using: &time.random)
        }
        if scenario.hasRandomRPCFailures, Bool.random(using: &time.random) {
            network.faults.refusedOneIn = .random(in: 3...100, using: &time.random)
        }
        if scenario.lateOneIn != nil,
            Int.random(in: 0..<scenario.lagOneIn, using: &time.random) == 0
        {
            let lag: UInt64 = [50, 400, 3_000].randomElement(using: &time.random) ?? 0
            time.lag = SimulatedTime.milliseconds(lag)
        }
        if let busy = scenario.busyDisks, Int.random(in: 0..<3, using: &time.random) == 0 {
            time.diskLatencyMax = SimulatedTime.milliseconds(.random(in: busy, using: &time.random))
        }
    }

    func begin(_ plan: [InjectedFault]) {
        if let factor = scenario.settings.raisedReplicationFactor {
            let delay = UInt64.random(in: 0...scenario.seconds * 500, using: &time.random)
            time.after(SimulatedTime.milliseconds(delay)) {
                self.note("the replication factor is set to \(factor)")
                Task { await self.administrator.setReplication(to: factor) }
            }
        }
        for fault in plan {
            time.after(SimulatedTime.milliseconds(fault.at)) {
                guard !self.isOver, self.failure == nil else { return }
                self.inject(fault)
            }
        }
    }

    /// Ends the fault phase: heals all links and disks, restarts nodes and cancels drains.
    func healAll() {
        isOver = true
        network.callListeners?.rpcFaults?.end()
        network.faults = SimulatedNetwork.Faults()
        network.heal()
        time.slowDisks = [:]
        time.diskLatencyMax = SimulatedTime.defaultDiskLatencyMax
        time.lag = 0
        time.syncDelay = 0
        note("all is mended")
        for node in nodes { cancelDeparture(node) }
        for name in stuck.sorted() { unstick(name) }
        for node in nodes {
            node.healDisk()
            node.process?.clocks.wallOffset = 0
            node.process?.processor.resume()
            if node.process?.storage?.problem != nil { crash(node, losesPower: false) }
            if !node.isUp, !node.monitor.lost.contains(node.name) { start(node) }
        }
        cancelAllDrains()
        for poll in 1...Self.removalPollsMax {
            time.after(poll * SimulatedTime.milliseconds(3_000)) { self.replaceRemoved() }
        }
    }

    /// Replaces the nodes that the cluster removed because they were empty and down for long. Such
    /// a machine can rejoin only with an empty disk.
    private func replaceRemoved() {
        for node in nodes where node.role == .storage && administrator.isRemoved(node) {
            note("\(node.name) was removed: it comes back empty")
            node.wipe()
            start(node)
        }
    }

    func note(_ text: String) { eventLog.append("\(time.now / 1_000_000) ms: \(text)") }

    func note(_ fault: InjectedFault) {
        injectedCount += 1
        note("[\(fault.number)] \(fault)")
    }

    func node(_ name: String) -> SimulatedNode? { nodes.first { $0.name == name } }

    /// The node, if it is running and the scenario's limits allow it to go down.
    func nodeThatMayFail(_ name: String) -> SimulatedNode? {
        guard let node = node(name), node.isRunning else { return nil }
        let down = nodes.count { $0.role == node.role && !$0.isRunning }
        switch node.role {
        case .coordinator: return down < scenario.coordinatorsDownMax ? node : nil
        case .storage: return down < scenario.storageDownMax && !mustKeepStorage ? node : nil
        case .gateway: return node
        }
    }

    /// In scenarios where every read must succeed, only one storage node at a time may be down or
    /// cut off.
    private var mustKeepStorage: Bool {
        guard scenario.requiresReads else { return false }
        return network.hasCuts || nodes.contains { $0.role == .storage && !$0.isRunning }
    }

    private func inject(_ fault: InjectedFault) {
        switch fault.kind {
        case .kill(let name, let down):
            guard let node = nodeThatMayFail(name) else { return }
            note(fault)
            crash(node, losesPower: false)
            start(node, after: down)
        case .stop(let name, let down):
            guard let node = nodeThatMayFail(name) else { return }
            note(fault)
            stop(node) { process in
                guard node.process === process else { return }
                self.crash(node, losesPower: false)
                self.start(node, after: self.isOver ? 0 : down)
            }
        case .powerCut(let name, let down):
            guard let node = nodeThatMayFail(name) else { return }
            note(fault)
            crash(node, losesPower: true)
            start(node, after: down)
        case .crashAll(let losesPower, let downs):
            note(fault)
            for (node, down) in zip(nodes, downs) where node.isUp {
                crash(node, losesPower: losesPower && node.role != .gateway)
                start(node, after: down)
            }
        case .wipe(let name, let down):
            guard let node = nodeThatMayFail(name) else { return }
            note(fault)
            node.wipe()
            start(node, after: down)
        case .lose(let name, let isStopped):
            guard let node = nodeThatMayFail(name) else { return }
            note(fault)
            node.monitor.lost.insert(name)
            guard isStopped else { return node.wipe() }
            stop(node) { _ in node.wipe() }
        case .loseDrained(let name, let after):
            guard let node = nodeThatMayFail(name) else { return }
            note(fault)
            drain(node, atMost: after)
            later(after) {
                guard self.nodeThatMayFail(name) != nil else { return }
                node.monitor.lost.insert(name)
                node.wipe()
            }
        case .relieve(let name, let other, let downtime): relieve(fault, name, by: other, downtime)
        case .replaceNext(let down): replaceNext(fault, down: down)
        case .refreshNext(let lasts, let down): refreshNext(fault, lasts: lasts, down: down)
        case .surge(let surge): refresh(fault, surge)
        case .outage(let names, let full): outage(fault, of: names, full: full)
        case .rpcFault(let rpcFault): arm(rpcFault, fault)
        default: injectNetworkFault(fault)
        }
    }

    private func arm(_ rpcFault: RPCFault, _ fault: InjectedFault) {
        network.callListeners?.rpcFaults?.arm(rpcFault) { kind, trigger in
            guard !self.isOver, self.failure == nil else { return }
            self.note(trigger)
            self.inject(InjectedFault(number: fault.number, at: fault.at, kind: kind))
        }
    }

    private func injectNetworkFault(_ fault: InjectedFault) {
        switch fault.kind {
        case .cut(let inside, let isOneWay):
            guard !mustKeepStorage else { return }
            note(fault)
            cut(Set(inside), isOneWay: isOneWay)
        case .cutOffAlone(let name):
            note(fault)
            network.heal()
            cut([name], isOneWay: false)
        case .cutLink(let one, let other):
            note(fault)
            network.cut(from: one, to: other)
            network.cut(from: other, to: one)
        case .depose(let name, let lasts):
            let others = nodes.filter { $0.role == .coordinator && $0.name != name }.map(\.name)
            let links = others.flatMap { [(name, $0), ($0, name)] }
            guard !links.contains(where: network.isCut) else { return }
            note(fault)
            for (from, to) in links { network.cut(from: from, to: to) }
            later(lasts) { for (from, to) in links { self.network.heal(from: from, to: to) } }
        case .reset(let caller, let callee):
            note(fault)
            network.reset(from: caller, to: callee)
        case .heal:
            note(fault)
            network.heal()
        case .mute(let name, let lasts):
            note(fault)
            let coordinators = nodes.filter { $0.role == .coordinator }.map(\.name)
            for coordinator in coordinators { network.cut(from: coordinator, to: name) }
            later(lasts) {
                for coordinator in coordinators { self.network.heal(from: coordinator, to: name) }
            }
        default: injectNodeFault(fault)
        }
    }

    /// Injects the faults that leave all processes running and all links intact.
    private func injectNodeFault(_ fault: InjectedFault) {
        switch fault.kind {
        case .clockJump(let name, let milliseconds):
            guard let process = node(name)?.process else { return }
            note(fault)
            process.clocks.wallOffset = milliseconds
        case .clockOffset(let name, let milliseconds, let lasts):
            let isAnyAhead = nodes.contains { ($0.process?.clocks.wallOffset ?? 0) != 0 }
            guard let node = node(name), let process = node.process, !isAnyAhead else { return }
            note(fault)
            node.monitor.hadWrongClock = true
            process.clocks.wallOffset = milliseconds
            later(lasts) { process.clocks.wallOffset = 0 }
        case .freeze(let name, let lasts):
            guard let process = node(name)?.process, !process.processor.isPaused else { return }
            note(fault)
            process.processor.pause()
            later(lasts) { process.processor.resume() }
        case .slowDisk(let name, let milliseconds, let lasts):
            note(fault)
            time.slowDisks[name] = SimulatedTime.milliseconds(milliseconds)
            later(lasts) { self.time.slowDisks[name] = nil }
        case .slowNode(let name, let milliseconds, let lasts):
            note(fault)
            network.faults.slow[name] = SimulatedTime.milliseconds(milliseconds)
            later(lasts) { self.network.faults.slow[name] = nil }
        case .drain(let name, let lasts):
            guard let node = node(name), node.isUp else { return }
            note(fault)
            drain(node, atMost: lasts)
            later(lasts) { self.cancelAllDrains() }
        case .retire(let name, let down, let lasts): retire(fault, name, down, lasts)
        case .depart(let name, let lasts):
            guard let node = node(name), let storage = node.process?.storage else { return }
            note(fault)
            departing.insert(name)
            Task { await self.administrator.depart(node, storage, atMost: lasts) }
            later(lasts) { self.cancelDeparture(node) }
        default: injectDiskFault(fault)
        }
    }

    private func drain(_ node: SimulatedNode, atMost milliseconds: UInt64) {
        let copies = scenario.settings.storageCountMin
        Task { await self.administrator.drain(node, copies: copies, atMost: milliseconds) }
    }

    /// Cancels a node's departure. That takes a restart, since a process never forgets the notice.
    private func cancelDeparture(_ node: SimulatedNode) {
        guard departing.remove(node.name) != nil else { return }
        administrator.cancelRemoval(node)
        if node.isUp {
            crash(node, losesPower: false)
            start(node)
        }
        cancelAllDrains()
    }

    private func cancelAllDrains() {
        Task { await self.administrator.cancelAllDrains { !self.departing.contains($0.name) } }
    }

    func later(_ milliseconds: UInt64, _ body: @escaping @Sendable () -> Void) {
        time.after(SimulatedTime.milliseconds(milliseconds)) { if !self.isOver { body() } }
    }

    private func replaceNext(_ fault: InjectedFault, down: UInt64) {
        let storage = nodes.filter { $0.role == .storage }
        let node = storage[nextReplaced % storage.count]
        guard storage.allSatisfy(\.isRunning), inspect(true).isProtected else { return }
        note(fault)
        note("\(node.name) is the next")
        nextReplaced += 1
        node.wipe()
        start(node, after: down)
    }

    private func retire(_ fault: InjectedFault, _ name: String, _ down: UInt64, _ lasts: UInt64) {
        guard !isRetiring, let node = nodeThatMayFail(name) else { return }
        note(fault)
        isRetiring = true
        Task {
            let copies = self.scenario.settings.storageCountMin
            let isDrained = await self.administrator.drain(
                node, copies: copies, atMost: lasts, isUndisturbed: true)
            guard !self.isOver else { return }
            if !isDrained { self.failure = "\(name) is not drained after \(lasts) ms" }
            await self.administrator.cancelAllDrains { _ in true }
            self.isRetiring = false
        }
        later(.random(in: 100...4_000, using: &time.random)) {
            guard node.isUp else { return }
            self.crash(node, losesPower: false)
            self.start(node, after: down)
        }
    }

    /// Restarts one coordinator just as another is killed. Two of three are always up, so the
    /// cluster must keep serving.
    private func relieve(_ fault: InjectedFault, _ name: String, by other: String, _ down: UInt64) {
        guard let first = nodeThatMayFail(other), let second = node(name), second.isRunning
        else { return }
        note(fault)
        crash(first, losesPower: false)
        later(down) {
            self.start(first)
            self.crash(second, losesPower: false)
            Task {
                if await !self.administrator.isServed(within: Self.failoverMilliseconds) {
                    self.failure = "\(other) is back, \(name) is away, and nobody is served"
                }
                if !second.isUp, !self.isOver { self.start(second) }
            }
        }
    }

    /// Replaces the next coordinator, as an instance group does: it may take its time, and loses
    /// its disk once it reports that it may leave.
    private func refreshNext(_ fault: InjectedFault, lasts: UInt64, down: UInt64) {
        let coordinators = nodes.filter { $0.role == .coordinator }
        let node = coordinators[nextRefreshed % coordinators.count]
        guard departing.isEmpty else { return }
        departing.insert(node.name)
        Task {
            guard await self.administrator.areReady(coordinators) else {
                self.departing.remove(node.name)
                return
            }
            self.note(fault)
            self.nextRefreshed += 1
            if await self.administrator.awaitDeparture(node, atMost: lasts),
                self.departing.remove(node.name) != nil, !self.isOver
            {
                self.note("\(node.name) goes")
                let former = node.process?.identity.node
                node.wipe()
                self.start(node, after: down)
                // Removing it is optional; otherwise it is marked lost after the repair delay.
                if let former, Bool.random(using: &self.time.random) {
                    await self.administrator.remove(former)
                }
            } else {
                self.cancelDeparture(node)
            }
        }
    }

    func crash(_ node: SimulatedNode, losesPower: Bool) {
        do {
            try node.crash(losesPower: losesPower)
        } catch {
            failure = "\(node.name): its disk could not be copied: \(error)"
        }
    }

    /// Begins a graceful shutdown and waits for it with a timeout, as a service manager does.
    func stop(
        _ node: SimulatedNode, then body: @escaping @Sendable (SimulatedProcess?) -> Void
    ) {
        let process = node.process
        process?.stop()
        awaitStop(of: process, on: node, pollsLeft: Self.stopPollsMax, then: body)
    }

    private func awaitStop(
        of process: SimulatedProcess?, on node: SimulatedNode, pollsLeft: Int,
        then body: @escaping @Sendable (SimulatedProcess?) -> Void
    ) {
        guard pollsLeft > 0, node.process === process, process?.hasStopped == false else {
            return body(process)
        }
        time.after(SimulatedTime.milliseconds(100)) {
            self.awaitStop(of: process, on: node, pollsLeft: pollsLeft - 1, then: body)
        }
    }

    func start(_ node: SimulatedNode, after milliseconds: UInt64) {
        time.after(SimulatedTime.milliseconds(milliseconds)) {
            if !node.isUp, !node.monitor.lost.contains(node.name) { self.start(node) }
        }
    }

    func start(_ node: SimulatedNode) {
        note("\(node.name) starts")
        do {
            try node.start()
            if departing.contains(node.name) { administrator.recordRestart(node) }
        } catch {
            failure = "\(node.name) does not start: \(error)"
        }
    }

    private func cut(_ inside: Set<String>, isOneWay: Bool) {
        for one in nodes where inside.contains(one.name) {
            for other in nodes where !inside.contains(other.name) {
                network.cut(from: one.name, to: other.name)
                if !isOneWay { network.cut(from: other.name, to: one.name) }
            }
        }
    }
}
