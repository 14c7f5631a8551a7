import Coordinator
import Core
import Synchronization

@testable import NodeAssembly

/// One machine with five disks around a ``ReplicaMachine``. It plays the supervisor, the files and
/// the Raft group, whose voters follow the real ``VoterPlan``. One tick is a second.
struct SimulatedMachine {
    struct Stored {
        var node: NodeID
        var incarnation: UInt64
        var timeline: UInt64
    }

    struct Disk {
        var replicas: [String: Stored] = [:]
        var setAside: [String] = []
        var discarded: [String] = []
        var hasSecrets = false
        var isMounted = true
        var hungSince: UInt64?

        var works: Bool { isMounted && hungSince == nil }
    }

    struct Run {
        var disk: Int
        var node: NodeID?
        var isConnected = true
        var failure: ReplicaMachine.Failure?
    }

    static let clusterID = ClusterID(high: 1, low: 1)

    let places = (0..<5).map { "/d\($0)" }
    var random: SeededRandom
    var now: UInt64 = 0
    var disks = [Disk](repeating: Disk(), count: 5)
    var olderCopies: [Int: Disk] = [:]
    var draining: Int?
    var violations: [String] = []
    var counts: [String: Int] = [:]
    var crashesOneIn = 0

    // The cluster.
    var joined: [NodeID: Int64] = [:]
    var removed: Set<NodeID> = []
    var voters: [NodeID] = []
    var learners: Set<NodeID> = []
    var lastSeen: [NodeID: UInt64] = [:]
    var incarnation: UInt64 = 0
    var timeline: UInt64 = 0
    var isOnHold = false
    /// The members that a recovery has left out.
    var unused: Set<NodeID> = []

    // The process.
    var machine: ReplicaMachine?
    var runs: [String: Run] = [:]
    var jobs: [ReplicaMachine.Job] = []
    var servingSince: [String: UInt64] = [:]

    init(seed: UInt64) {
        random = SeededRandom(seed: seed)
        let first = newMember()
        voters = [first]
        disks[0].replicas["/d0/coordinator"] = Stored(node: first, incarnation: 0, timeline: 0)
        disks[0].hasSecrets = true
    }

    mutating func newMember() -> NodeID {
        let node = NodeID(high: random.next(), low: 0)
        joined[node] = Int64(now)
        return node
    }

    mutating func oneIn(_ count: Int) -> Bool {
        count > 0 && Int.random(in: 0..<count, using: &random) == 0
    }

    var live: Set<NodeID> {
        Set(
            runs.values.filter { $0.isConnected && $0.failure == nil && disks[$0.disk].works }
                .compactMap(\.node))
    }

    var hasQuorum: Bool { voters.count(where: live.contains) * 2 > voters.count }

    mutating func run(seconds: Int) { for _ in 0..<seconds { tick() } }

    mutating func tick() {
        now += 1000
        guard machine != nil || startProcess() else { return }
        advanceCluster()
        let seen = observe()
        for action in machine?.step(seen) ?? [] {
            if oneIn(crashesOneIn) { return crash() }
            perform(action)
            if machine == nil { return }
        }
    }

    mutating func crash() {
        counts["crash", default: 0] += 1
        // A job in progress may or may not have had its effect.
        for job in jobs where oneIn(2) && disks[disk(of: job)].hungSince == nil { _ = finish(job) }
        (machine, runs, jobs, servingSince) = (nil, [:], [], [:])
    }

    func found(on index: Int) -> [ReplicaDirectory] {
        guard disks[index].isMounted else { return [] }
        return disks[index].replicas.sorted { $0.key < $1.key }.map { path, stored in
            ReplicaDirectory(
                place: places[index], path: path,
                identity: NodeIdentity(
                    node: stored.node, cluster: Self.clusterID, role: .coordinator),
                incarnation: stored.incarnation)
        }
    }

    private mutating func startProcess() -> Bool {
        let readable = places.indices.filter { disks[$0].works }
        let replicas = readable.flatMap(found).sorted { $0.incarnation ?? 0 > $1.incarnation ?? 0 }
        guard let first = replicas.first, readable.contains(where: { disks[$0].hasSecrets }) else {
            return false
        }
        let number = Counter(random.next() >> 8)
        machine = ReplicaMachine(
            .init(places: places), found: replicas, running: (first.path, first.place),
            newPath: { "\($0)/coordinator-\(number.next())" })
        perform(.start(first, node: first.identity?.node))
        return true
    }

    private mutating func advanceCluster() {
        for node in live { lastSeen[node] = now }
        guard hasQuorum else { return }
        for (path, run) in runs.sorted(by: { $0.key < $1.key }) where disks[run.disk].works {
            guard let node = run.node, run.isConnected, run.failure == nil else { continue }
            if removed.contains(node) {
                runs[path]?.failure = .init(kind: .removed, text: "it was removed")
            } else {
                disks[run.disk].replicas[path]?.timeline = timeline
            }
        }
        var coordinators: [NodeID: VoterPlan.Coordinator] = [:]
        for (node, time) in joined {
            let health: VoterPlan.Health =
                switch state(of: node) {
                case .up: .healthy
                case .suspect: .suspect
                case .down: .down
                case .removed: .left
                }
            coordinators[node] = VoterPlan.Coordinator(health, zone: "", joinedMilliseconds: time)
            coordinators[node]?.machine = "m"
        }
        // The keeper takes several steps at once.
        for _ in 0..<4 {
            let ready = Dictionary(uniqueKeysWithValues: learners.map { ($0, live.contains($0)) })
            switch VoterPlan(
                voters: voters, learners: ready, coordinators: coordinators, expectedCount: 1
            ).next {
            case .none, .promotePair: return
            case .addLearner(let node): learners.insert(node)
            case .promote(let node): voters.append(learners.remove(node) ?? node)
            case .remove(let node):
                (voters, _) = (voters.filter { $0 != node }, learners.remove(node))
            }
        }
    }

    private func state(of node: NodeID) -> ReplicaMachine.ClusterFacts.Member.State {
        if removed.contains(node) { return .removed }
        return lastSeen[node] == now ? .up : now - (lastSeen[node] ?? 0) < 10_000 ? .suspect : .down
    }

    private mutating func observe() -> ReplicaMachine.Observation {
        var seen = ReplicaMachine.Observation(now: now, placeCount: places.count)
        seen.clusterID = Self.clusterID
        for (index, place) in places.enumerated() {
            // A storage node comes into service only with a quorum.
            let since = servingSince[place] ?? (hasQuorum ? now : nil)
            servingSince[place] = disks[index].works ? since : nil
        }
        seen.servingSince = servingSince
        if hasQuorum {
            var facts = ReplicaMachine.ClusterFacts(isOnHold: isOnHold, timeline: timeline)
            for (node, time) in joined {
                facts.members[node] = .init(state: state(of: node), joinedMilliseconds: time)
            }
            facts.leaving = Set([draining].compactMap { $0.map { places[$0] } })
            facts.working = places.filter { servingSince[$0] != nil && !facts.leaving.contains($0) }
            seen.cluster = facts
        }
        for (path, run) in runs {
            var state = ReplicaMachine.RunState(node: run.node, failure: run.failure)
            let isLive = run.node.map(live.contains) == true && run.isConnected
            (state.hasContact, state.voters) = (isLive, isLive && hasQuorum ? [voters] : nil)
            if let since = disks[run.disk].hungSince {
                if now >= since + 30_000 { state.failure = .init(kind: .other, text: "it hangs") }
            } else {
                state.hasEnded = run.failure != nil || !run.isConnected
            }
            seen.runs[path] = state
        }
        for job in jobs where disks[disk(of: job)].hungSince == nil && !oneIn(3) {
            jobs.removeAll { $0 == job }
            seen.outcomes.append((job, finish(job)))
        }
        return seen
    }
}

private final class Counter: Sendable {
    private let value: Atomic<UInt64>

    init(_ first: UInt64) { value = Atomic(first) }

    func next() -> UInt64 { value.add(1, ordering: .relaxed).newValue }
}
