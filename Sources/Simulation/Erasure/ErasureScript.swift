import ChunkStore
import ClusterView
import Core
import Placement

/// What an ``ErasureWorkload`` does to its archive.
enum ErasureScript: Sendable {
    /// A node is lost and replaced, then returns with its old slots while another one drains.
    case oldSlots
    /// M nodes lose their disks at once.
    case diskLoss
    /// Fragments vanish without a trace.
    case silentLoss
    /// Commits are lost, and some of their chunks have fewer than K fragments.
    case orphans
    /// The policy changes during the faults, and two gateways convert at once.
    case conversion
    /// Slots move and objects are converted between a backup and its restore.
    case restore

    /// A run without one of these fails.
    var requiredEvents: [FragmentHistory.Event] {
        switch self {
        case .oldSlots: [.written, .copied, .rebuilt, .exchanged, .dropped]
        case .diskLoss, .silentLoss: [.written, .rebuilt]
        case .orphans: [.written, .swept]
        case .conversion: [.written, .encoded, .recoded, .decoded]
        case .restore: [.written, .copied, .recoded, .misplaced]
        }
    }
}

extension ErasureWorkload {
    private static let orphanCount = 6

    func beginScript() throws {
        switch script {
        case .oldSlots:
            // One round may lack either: a node may drop its old slots before it gets new ones.
            try expect("a node has exchanged its slot, and a fragment was rebuilt") {
                try returnWithOldSlots()
                let counts = simulation.monitor.fragments.counts
                return counts[.exchanged] != nil && counts[.rebuilt] != nil
            }
        case .diskLoss: try loseDisks()
        case .silentLoss:
            for chunk in sampler.chunks.prefix(3) { try removeFragments(of: chunk, count: 1) }
            try expectFullRedundancy()
        case .orphans: try leaveOrphans()
        case .conversion: time.perform { converter.start() }
        case .restore: break
        }
    }

    /// The running nodes that the map names for the chunk, in random order.
    private func replicaNodes(of chunk: ChunkID?) throws -> [SimulatedNode] {
        var nodes: [SimulatedNode] = []
        try expect("the nodes of a chunk are running") {
            let mapped = chunk.flatMap { state?.place(of: $0).nodes } ?? []
            nodes = simulation.nodes.filter {
                $0.process.map { mapped.contains($0.identity.node) } ?? false
            }
            return nodes.count == chunk?.profile?.width
        }
        return nodes.shuffled(using: &time.random)
    }

    private func returnWithOldSlots() throws {
        let nodes = try replicaNodes(of: sampler.chunks.first)
        let returning = nodes[0]
        let draining = nodes[1]
        guard let identity = returning.process?.identity.node else { return }
        try time.perform { try returning.crash(losesPower: true) }
        try expect("\(returning.name) is down, and replaced") {
            state?.partitionCount(of: identity) == 0
        }
        try time.perform { try returning.start() }
        try expect("\(returning.name) is back", every: 50) {
            OperatorClient(nodes: simulation.nodes).avoidedNodeProblem == nil
        }
        try drainAndCancel(draining)
    }

    /// - Parameter isReplaced: A node with an empty disk and a new identity comes back instead.
    private func drainAndCancel(_ node: SimulatedNode, isReplaced: Bool = false) throws {
        let needed = simulation.scenario.settings.storageCountMin
        note("\(node.name) is drained" + (isReplaced ? ", and replaced" : ""))
        try run("\(node.name) is drained") { [administrator] in
            let isDrained = await administrator.drain(
                node, copies: needed, atMost: Self.stepMilliseconds)
            if !isReplaced { await administrator.cancelDrain(node) }
            return isDrained
        }
        if isReplaced {
            try time.perform {
                node.wipe()
                try node.start()
            }
        }
        try expect("\(node.name) is a member again", every: 50) {
            OperatorClient(nodes: simulation.nodes).avoidedNodeProblem == nil
        }
    }

    private func loseDisks() throws {
        let chunk = sampler.chunks.first
        let lost = try replicaNodes(of: chunk).prefix(chunk?.profile?.parityCount ?? 0)
        note("disks are lost: \(lost.map(\.name).joined(separator: ", "))")
        time.perform { for node in lost { node.wipe() } }
        try readArchive()
        try time.perform { for node in lost { try node.start() } }
        try expectFullRedundancy()
    }

    private func removeFragments(of chunk: ChunkID, count: Int) throws {
        for node in try replicaNodes(of: chunk).prefix(count) {
            let store = node.process?.storage?.openStore
            try run("\(node.name) has lost a fragment") { [sampler] in
                defer { sampler.sample() }
                return (try? await store?.drop([chunk])) != nil
            }
        }
    }

    private func leaveOrphans() throws {
        simulation.monitor.fragments.dropsCommits = true
        try expect("commits are lost", every: 10) {
            try writeOne()
            sampler.chunks = simulation.monitor.fragments.orphans.union(sampler.chunks).sorted()
            return simulation.monitor.fragments.orphans.count >= Self.orphanCount
        }
        simulation.monitor.fragments.dropsCommits = false
        for chunk in simulation.monitor.fragments.orphans.sorted().prefix(Self.orphanCount / 2) {
            try removeFragments(of: chunk, count: (chunk.profile?.parityCount ?? 0) + 1)
        }
        // Moves must not wait for a chunk that cannot be reconstructed.
        try drainAndCancel(replicaNodes(of: simulation.monitor.fragments.orphans.min())[0])
    }

    // MARK: Restore

    /// Makes the backup's map wrong: it lacks a pool, and names nodes for other slots than they
    /// hold. With an even seed, it also names a node that no longer exists.
    func outdateBackup() throws {
        guard let backup = state else { throw CheckFailure(text: "no gateway knows the map") }
        try expect("archived objects are converted") {
            try run("a bucket is converted") { [converter] in
                await converter.recodeArchiveBucket()
                return true
            }
            return simulation.monitor.fragments.counts[.recoded] != nil
        }
        try expect("slots have moved") {
            let nodes = try replicaNodes(of: sampler.chunks.first)
            let spare = simulation.nodes.filter { node in
                node.role == .storage && !nodes.contains { $0 === node }
            }
            // Draining the spare node last can leave two nodes with each other's slots.
            for node in nodes.prefix(2) + spare.prefix(.random(in: 0...1, using: &time.random)) {
                try drainAndCancel(node)
            }
            time.perform { countMisplaced(by: backup) }
            return simulation.monitor.fragments.counts[.misplaced] != nil
        }
        if simulation.seed.isMultiple(of: 2) {
            try drainAndCancel(replicaNodes(of: sampler.chunks.first)[0], isReplaced: true)
        }
    }

    private func countMisplaced(by map: ClusterState) {
        for chunk in sampler.chunks {
            let holdings = sampler.holdings(of: chunk)
            for (slot, node) in map.place(of: chunk).nodes.enumerated()
            where holdings[node]?.slot ?? slot != slot {
                simulation.monitor.fragments.count(.misplaced)
            }
        }
    }

    /// A drain must lose no slot, wherever the restore has left them.
    func drainAfterRestore() throws {
        try drainAndCancel(replicaNodes(of: sampler.chunks.first)[0])
        try expectFullRedundancy()
    }
}
