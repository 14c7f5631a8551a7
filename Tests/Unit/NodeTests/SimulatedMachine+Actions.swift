import Core

@testable import NodeAssembly

/// The actions and their invariants, and the faults.
extension SimulatedMachine {
    private mutating func require(_ condition: Bool, _ text: @autoclosure () -> String) {
        if !condition { violations.append("at \(now / 1000) s: \(text())") }
    }

    private func disk(at path: String) -> Int { places.firstIndex(where: path.hasPrefix) ?? 0 }

    func disk(of job: ReplicaMachine.Job) -> Int {
        switch job {
        case .search(let path), .purge(let path), .deleteNodeFiles(let path): disk(at: path)
        case .readTimeline(let replica), .discard(let replica), .setAside(let replica),
            .copyNodeFiles(let replica):
            disk(at: replica.place)
        case .recordRound(let quorum, _): disk(at: quorum[0].place)
        }
    }

    mutating func perform(_ action: ReplicaMachine.Action) {
        switch action {
        case .start(let replica, let node):
            let index = disk(at: replica.place)
            let stored = disks[index].isMounted ? disks[index].replicas[replica.path] : nil
            require(runs[replica.path] == nil, "\(replica.path) runs twice")
            require(!runs.values.contains { $0.node == node }, "a replica runs twice")
            var run = Run(disk: index, node: stored?.node == node ? node : nil)
            if run.node == nil { run.failure = .init(kind: .other, text: "it is gone") }
            runs[replica.path] = run
        case .create(let path, let place):
            let index = disk(at: place)
            require(index != draining, "a replica is created on a drained disk")
            runs[path] = Run(disk: index, failure: .init(kind: .other, text: "it is gone"))
            guard disks[index].works else { return }
            let node = newMember()
            disks[index].replicas[path] = Stored(node: node, incarnation: incarnation, timeline: 0)
            disks[index].hasSecrets = true
            runs[path] = Run(disk: index, node: node)
        case .disconnect(let path): runs[path]?.isConnected = false
        case .retire(let path):
            counts["retire", default: 0] += 1
            runs[path]?.isConnected = false
            require(hasQuorum, "retiring \(path) has cost the quorum")
        case .forget(let path): runs[path] = nil
        case .remove(let node):
            counts["remove", default: 0] += 1
            require(!voters.contains(node), "a voter is removed")
            removed.insert(node)
        case .begin(let job):
            require(!jobs.contains(job), "a job runs twice: \(job)")
            jobs.append(job)
            if case .deleteNodeFiles(let place) = job {
                require(
                    places.indices.contains { places[$0] != place && disks[$0].hasSecrets },
                    "the last secrets are deleted")
            }
        case .reportOutage: break
        case .exit: crash()
        }
    }

    /// As ``ReplicaSite/perform(_:)``.
    mutating func finish(_ job: ReplicaMachine.Job) -> ReplicaMachine.Outcome {
        let index = disk(of: job)
        switch job {
        case .search:
            guard disks[index].isMounted else { return .found(PlaceContents()) }
            return .found(
                PlaceContents(
                    replicas: found(on: index), setAside: disks[index].setAside,
                    discarded: disks[index].discarded))
        case .purge(let path):
            if disks[index].isMounted { disks[index].discarded.removeAll { $0 == path } }
        case .deleteNodeFiles:
            guard disks[index].isMounted else { return .done }
            guard disks[index].replicas.values.allSatisfy({ removed.contains($0.node) }) else {
                return .failed("a member is there")
            }
            counts["delete secrets", default: 0] += 1
            disks[index].hasSecrets = false
        case .readTimeline(let replica), .discard(let replica), .setAside(let replica),
            .copyNodeFiles(let replica):
            guard disks[index].isMounted, let stored = disks[index].replicas[replica.path],
                stored.node == replica.identity?.node
            else { return .failed("it was unmounted or replaced") }
            return finish(job, on: replica, stored)
        case .recordRound: break
        }
        return .done
    }

    private mutating func finish(
        _ job: ReplicaMachine.Job, on replica: ReplicaDirectory, _ stored: Stored
    ) -> ReplicaMachine.Outcome {
        let index = disk(at: replica.place)
        switch job {
        case .readTimeline: return .timeline(stored.timeline)
        case .copyNodeFiles:
            disks[index].hasSecrets = true
            return .done
        case .discard:
            counts["discard", default: 0] += 1
            require(!unused.contains(stored.node), "a replica that a recovery left out is erased")
            disks[index].discarded.append(replica.discardedPath)
        default:
            counts["set aside", default: 0] += 1
            disks[index].setAside.append(replica.setAsidePath)
        }
        require(removed.contains(stored.node), "the member \(replica.path) is taken away")
        require(runs[replica.path] == nil, "\(replica.path) is taken away while it runs")
        disks[index].replicas[replica.path] = nil
        return .done
    }

    // MARK: Faults

    mutating func injectFault() {
        crashesOneIn = 40
        guard oneIn(12) else { return }
        let index = Int.random(in: places.indices, using: &random)
        switch Int.random(in: 0..<20, using: &random) {
        case 0...1: unmount(index)
        case 2...7: (disks[index].isMounted, disks[index].hungSince) = (true, nil)
        case 8 where disks[index].works: disks[index].hungSince = now
        case 9...10 where disks[index].works: olderCopies[index] = disks[index]
        case 11 where olderCopies[index] != nil && !isLastWithSecrets(index):
            unmount(index)
            disks[index] = olderCopies[index] ?? Disk()
        case 12 where !isLastWithSecrets(index):
            unmount(index)
            disks[index] = Disk()
        case 13 where draining == nil: draining = index
        case 14 where oneIn(2): recover()
        case 15 where oneIn(2): acceptRollback()
        case 16...17: isOnHold = false
        case 18 where machine != nil: crash()
        default: break
        }
    }

    /// Whether the operator would lose the last replica or the last secrets with it.
    private func isLastWithSecrets(_ index: Int) -> Bool {
        !places.indices.contains { other in
            other != index && other != draining && disks[other].hasSecrets
                && disks[other].replicas.values.contains { voters.contains($0.node) }
        }
    }

    private mutating func unmount(_ index: Int) {
        (disks[index].isMounted, disks[index].hungSince) = (false, nil)
        servingSince[places[index]] = nil
        for (path, run) in runs where run.disk == index {
            runs[path]?.failure = .init(kind: .other, text: "the disk failed")
        }
    }

    private mutating func beginTimeline(leavingOut nodes: Set<NodeID>) {
        unused.formUnion(nodes.subtracting(removed))
        removed.formUnion(nodes)
        timeline += 1
        isOnHold = true
    }

    /// `dstnode recover`, on a replica of the last incarnation.
    mutating func recover() {
        let usable = places.indices.filter { disks[$0].works }.flatMap(found)
            .filter { $0.incarnation == incarnation }
        guard let chosen = usable.randomElement(using: &random) else { return }
        if machine != nil { crash() }
        beginTimeline(leavingOut: Set(joined.keys))
        incarnation += 1
        (voters, learners) = ([newMember()], [])
        disks[disk(at: chosen.place)].replicas[chosen.path] = Stored(
            node: voters[0], incarnation: incarnation, timeline: timeline)
    }

    /// `dstnode hold set --accept-rollback`, which removes the members that do not answer.
    private mutating func acceptRollback() {
        if hasQuorum { beginTimeline(leavingOut: Set(joined.keys).subtracting(live)) }
    }

    /// Ends all faults. Only a lost majority needs the operator; the rest must heal by itself.
    mutating func heal() {
        crashesOneIn = 0
        for index in places.indices {
            (disks[index].isMounted, disks[index].hungSince) = (true, nil)
        }
        let stored = Set(disks.flatMap(\.replicas.values).map(\.node)).subtracting(removed)
        if voters.count(where: stored.contains) * 2 <= voters.count { recover() }
        isOnHold = false
        run(seconds: 400)
        require(voters.count == 3 && voters.allSatisfy(live.contains), "no three voters run")
        for (index, disk) in disks.enumerated() {
            let nodes = disk.replicas.values.map(\.node)
            require(!nodes.contains(where: removed.contains), "a removed replica stays on \(index)")
            require(disk.discarded.isEmpty, "a discarded replica stays on \(index)")
            require(
                index == draining
                    ? nodes.isEmpty && !disk.hasSecrets : nodes.isEmpty || disk.hasSecrets,
                "the secrets or replicas of disk \(index) are wrong")
        }
    }
}
