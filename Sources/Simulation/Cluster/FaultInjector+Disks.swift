import Core

/// Disk faults: full, failing, stuck and corrupt disks.
extension FaultInjector {
    func injectDiskFault(_ fault: InjectedFault) {
        switch fault.kind {
        case .fullDisk(let name, let lasts):
            guard let node = node(name), node.isUp else { return }
            note(fault)
            node.fillDisk()
            later(lasts) { node.healDisk() }
            if node.role == .coordinator, Bool.random(using: &time.random) {
                killWhileFull(node, atMost: lasts)
            }
        case .failingDisk(let name, let down):
            guard let node = nodeThatMayFail(name) else { return }
            note(fault)
            // Only the node itself can detect a single failed sync.
            if node.role == .storage, Bool.random(using: &time.random) {
                note("it is one sync of chunks that fails, and no other")
                return node.failSync()
            }
            node.failDisk()
            later(down) {
                node.healDisk()
                // An operator fixes the disk and restarts the process or the machine. Data whose
                // sync failed is lost then, so it must not have been acknowledged.
                guard node.isUp else { return }
                self.crash(node, losesPower: .random(using: &self.time.random))
                self.start(node)
            }
        case .stuckDisk(let name, let lasts):
            guard let node = nodeThatMayFail(name), !stuck.contains(name) else { return }
            let most = node.role == .storage ? scenario.storageDownMax : 1
            guard stuck.count < most else { return }
            note(fault)
            if node.role == .coordinator { expectOthersToServe(instead: name) }
            // A disk job that starts during the fault never completes, even after it.
            stuck.insert(name)
            time.slowDisks[name] = SimulatedTime.milliseconds(86_400_000)
            later(lasts) { self.unstick(name) }
        case .slowSyncs(let milliseconds): slowSyncs(fault, milliseconds: milliseconds)
        case .corrupt(let name, let down, let seed): corrupt(fault, name, down: down, seed: seed)
        case .rot(let name, let pages, let seed):
            guard let node = node(name) else { return }
            note(fault)
            var random = SeededRandom(seed: seed)
            node.monitor.corruptedNodes.insert(name)
            node.rot(pages: pages, using: &random)
        case .loseSegment(let name, let down, let seed):
            guard let node = nodeThatMayFail(name) else { return }
            note(fault)
            let isKilled = seed % 2 == 0
            if isKilled { crash(node, losesPower: false) }
            var random = SeededRandom(seed: seed)
            node.monitor.corruptedNodes.insert(name)
            node.loseSegment(using: &random)
            if isKilled { start(node, after: down) }
        default: failure = "nobody knows how to let it happen: \(fault)"
        }
    }

    /// Kills the node, which loses the entries that did not fit on its log disk. It restarts once
    /// there is free space.
    private func killWhileFull(_ node: SimulatedNode, atMost lasts: UInt64) {
        let moment = UInt64.random(in: 0...lasts, using: &time.random)
        later(moment) {
            guard self.nodeThatMayFail(node.name) != nil else { return }
            self.note("\(node.name) is killed while its disk is full")
            self.crash(node, losesPower: false)
            self.start(node, after: lasts - moment + 1)
        }
    }

    private func slowSyncs(_ fault: InjectedFault, milliseconds: UInt64) {
        let leader: SimulatedNode? = nodes.first {
            $0.process?.consensus?.isLeader(.system) == true
        }
        guard time.syncDelay == 0, let leader, nodes.allSatisfy(\.isRunning) else { return }
        note(fault)
        time.syncDelay = SimulatedTime.milliseconds(milliseconds)
        later(milliseconds * 3) { [self] in
            crash(leader, losesPower: true)
            Task {
                let isServed: Bool = await administrator.isServed(within: Self.failoverMilliseconds)
                guard !isOver else { return }
                if !isServed { failure = "liveness: no commit with syncs of \(milliseconds) ms" }
                time.syncDelay = 0
                start(leader, after: 1)
            }
        }
    }

    private func expectOthersToServe(instead name: String) {
        Task {
            if await !self.administrator.isServed(within: Self.failoverMilliseconds), !self.isOver {
                self.failure = "\(name)'s disk answers nothing, and nobody is served"
            }
        }
    }

    /// Heals a stuck disk and restarts the process.
    func unstick(_ name: String) {
        guard stuck.remove(name) != nil else { return }
        time.slowDisks[name] = nil
        guard let node = node(name), node.isUp else { return }
        crash(node, losesPower: false)
        start(node)
    }
}
