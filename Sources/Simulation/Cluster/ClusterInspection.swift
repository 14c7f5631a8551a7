import ChunkStore
import ClusterView
@_spi(ChunkPartition) import Core

/// Inspects all disks of a simulated cluster at one instant, which no node can do. It checks that
/// the catalogue replicas agree, that every referenced chunk is where the map says, and that no
/// other chunk is stored.
struct ClusterInspection {
    /// Broken invariants, which no work in flight can explain.
    private(set) var violations: [String] = []
    /// Differences from the settled state, which must disappear once the faults are healed.
    private(set) var unsettled: [String] = []
    /// Whether every chunk has all its copies, so that the loss of a disk loses nothing.
    private(set) var isProtected = false

    /// Referenced chunks that no disk has, or that have fewer than K slots. This is a violation
    /// only at the end: while coordinators restart, those that are up may not yet know that an
    /// object was deleted.
    private(set) var lostChunks: Set<String> = []
    /// Missing copies that the cluster is unaware of: they are not queued for repair, and their
    /// partition is not moving.
    private(set) var gaps: Set<String> = []
    /// The names of running nodes that are marked lost.
    private(set) var wronglyLostNodes: Set<String> = []
    /// Corrupt copies on nodes with injected corruption, each with its other replica nodes.
    private(set) var corruptCopies: [(chunk: ChunkID, node: NodeID, others: [NodeID])] = []
    /// Chunks of objects, of parts of uploads and of removed versions in the undo history.
    private(set) var referenced: Set<ChunkID> = []
    /// The chunks of objects, without those of parts, and their plaintext sizes.
    private(set) var objectChunks: [ChunkID: Int] = [:]
    /// The latest sweep fence of any range, in seconds since 1970.
    private(set) var sweepFence: Int64 = 0
    private let settings: ClusterSimulation.Settings
    private let monitor: ClusterMonitor
    private let now: WallTime
    /// Chunks that are queued for removal.
    private(set) var garbage: Set<ChunkID> = []
    /// Buckets with an undo history that must expire within the cluster's window.
    private var expiringCount: Int = 0
    /// Chunks with a copy that is queued for repair.
    private var incomplete: Set<ChunkID> = []
    /// Nodes that have a copy, for each chunk.
    private var replicaNodes: [ChunkID: Set<NodeID>] = [:]
    private var fragments: [ChunkID: StoredFragments] = [:]
    /// For each running node, the copies that injected disk damage has hit.
    private var damagedCopies: [NodeID: Set<ChunkID>] = [:]
    /// For each chunk, the nodes whose store has failed or is closed, so that the copy is unknown.
    private var unknownCopies: [ChunkID: Set<NodeID>] = [:]
    /// Whether the store of every storage node could be inspected.
    private var isComplete = false
    private var map: ClusterState?

    /// - Parameters:
    ///   - nodes: Those that should be running.
    ///   - isDeep: Whether to read every copy and verify its checksums.
    init(
        _ nodes: [SimulatedNode], _ settings: ClusterSimulation.Settings, _ monitor: ClusterMonitor,
        at now: WallTime, isDeep: Bool = false
    ) {
        self.settings = settings
        self.monitor = monitor
        self.now = now
        for number in 0...settings.rangeCount {
            do {
                try inspect(RangeID(rawValue: UInt32(number)), nodes)
            } catch {
                violations.append("range \(number) can't be read: \(error)")
            }
        }
        guard let state = Self.map(nodes) else {
            unsettled.append("no gateway knows the map")
            return
        }
        map = state
        inspect(state, running: nodes)
        inspectCopies(nodes, state, isDeep: isDeep)
        inspectFragments(state)
        isProtected = isSettled
        inspectShares(state)
        inspectPools(state)
        if !garbage.isEmpty { unsettled.append("\(garbage.count) chunks wait for removal") }
        if expiringCount > 0 {
            unsettled.append("\(expiringCount) undo histories have not expired")
        }
    }

    var isSettled: Bool { unsettled.isEmpty && violations.isEmpty && lostChunks.isEmpty }

    private static func map(_ nodes: [SimulatedNode]) -> ClusterState? {
        nodes.compactMap { $0.process?.follower }.filter(\.isFresh).map(\.state)
            .max { $0.revision < $1.revision }
    }

    // MARK: Catalogues

    private mutating func inspect(_ range: RangeID, _ nodes: [SimulatedNode]) throws {
        var byApplied: [Int64: (digests: [String: UInt64], node: String)] = [:]
        var newest: RangeContent?
        for node in nodes where node.role == .coordinator && node.isUp {
            guard let content = try node.content(of: range, like: newest) else { continue }
            for problem in content.problems {
                violations.append("\(node.name), \(range): \(problem)")
            }
            if let other = byApplied[content.applied], other.digests != content.digests {
                let tables = content.digests.filter { other.digests[$0.key] != $0.value }.keys
                let text =
                    "\(range): \(other.node) and \(node.name) have applied the same "
                    + "\(content.applied) entries and hold different rows in "
                    + tables.sorted().joined(separator: ", ")
                // A coordinator that joined later learns the initial members only from the first
                // membership change.
                if Set(tables) == ["facts"] {
                    unsettled.append(text)
                } else {
                    violations.append(text)
                }
            }
            byApplied[content.applied] = (content.digests, node.name)
            if content.applied > newest?.applied ?? -1 { newest = content }
        }
        guard let newest else {
            unsettled.append("nobody has a file of \(range)")
            return
        }
        if byApplied.count > 1 { unsettled.append("\(range): not all have applied all entries") }
        let known = nodes.map(\.supportedVersions.newest).min() ?? 1
        if newest.featureVersion < known {
            unsettled.append("\(range): version \(known) of the rules is not in force yet")
        }
        if newest.repairCount > 0 {
            unsettled.append("\(range): \(newest.repairCount) copies wait for repair")
        }
        sweepFence = max(sweepFence, newest.sweepFence)
        referenced.formUnion(newest.referenced)
        objectChunks.merge(newest.objectChunks) { $1 }
        garbage.formUnion(newest.garbage)
        expiringCount += newest.expiringCount
        incomplete.formUnion(newest.incomplete)
    }

    // MARK: Chunks

    private mutating func inspect(_ state: ClusterState, running nodes: [SimulatedNode]) {
        // A replaced node stays in the map until its missing heartbeats are detected.
        let running = Set(nodes.compactMap { $0.process?.identity.node })
        for node in state.nodes.values where node.membership == .lost && running.contains(node.id) {
            wronglyLostNodes.insert(node.name)
        }
        inspectZones(state)
        if let factor = settings.raisedReplicationFactor,
            state.replicationFactor != factor || state.surplusPartitionCount > 0
        {
            unsettled.append("the replication factor is not \(factor) yet")
        }
        let moving = state.allPlaces.count { !$0.next.isEmpty }
        if moving > 0 { unsettled.append("\(moving) partitions move") }
        let short = state.allPlaces.filter { place in
            place.nodes.count < place.profile?.width ?? state.replicationFactor
                || place.nodes.contains {
                    state.nodes[$0]?.isMember != true || !running.contains($0)
                }
        }
        guard let example = short.first else { return }
        let replicaNodes = example.nodes.map { node in
            let known = state.nodes[node]
            let membership = known.map { "\($0.membership)" } ?? "unknown"
            return "\(known?.name ?? "\(node)") \(membership)"
                + (running.contains(node) ? "" : ", gone")
        }
        unsettled.append(
            "\(short.count) partitions lack a holder, such as "
                + "[\(replicaNodes.joined(separator: "; "))]")
    }

    /// Checks that copies are spread over zones as evenly as the zones' equal-sized nodes allow.
    private mutating func inspectZones(_ state: ClusterState) {
        let zones = Dictionary(grouping: state.nodes(of: .storage).filter(\.isMember), by: \.zone)
        let total = zones.values.reduce(0) { $0 + $1.count }
        guard total > state.replicationFactor else { return }
        for (zone, nodes) in zones.sorted(by: { $0.key < $1.key }) {
            let members = Set(nodes.map(\.id))
            let most = (state.replicationFactor * members.count + total - 1) / total
            let crowded = state.partitions.count { place in
                place.nodes.count(where: members.contains) > most
            }
            if crowded > 0 { unsettled.append("\(crowded) partitions have \(zone) for too many") }
        }
    }

    /// Checks that each node eventually gets its share of partitions, since all are the same size.
    /// Half of an even share is enough, which allows for zone constraints.
    private mutating func inspectShares(_ state: ClusterState) {
        let members = state.nodes(of: .storage).filter(\.isMember)
        let copies = state.partitions.count * min(state.replicationFactor, members.count)
        let counts = Dictionary(
            state.partitions.flatMap { Set($0.nodes + $0.next) }.map { ($0, 1) },
            uniquingKeysWith: +)
        for node in members {
            let count = counts[node.id] ?? 0
            if count < copies / members.count / 2 {
                unsettled.append("\(node.name) has \(count) of \(copies) copies of partitions")
            }
        }
    }

    private mutating func inspectCopies(
        _ nodes: [SimulatedNode], _ state: ClusterState, isDeep: Bool
    ) {
        // Skip nodes that are shutting down, since they are about to close their stores.
        let stores = nodes.filter(\.isRunning).compactMap { node in
            node.process?.storage?.openStore.map { (node.process?.identity.node, $0, node.name) }
        }
        for node in nodes {
            if let identity = node.process?.identity.node {
                damagedCopies[identity] = node.damagedChunks
            }
        }
        var intact: [ChunkID: (copy: IntactCopy, name: String)] = [:]
        let chunks = referenced.sorted()
        for (identity, store, name) in stores {
            let wanted = referenced.filter { chunk in
                identity.map { state[chunk.partition].nodes.contains($0) } ?? false
            }
            let isCorrupted = monitor.corruptedNodes.contains(name)
            for chunk in chunks {
                let found = Self.findCopy(of: chunk, in: store, isDeep: isDeep)
                if found.isUnknown, let identity {
                    unknownCopies[chunk, default: []].insert(identity)
                }
                switch found {
                case .intact(let copy):
                    if let profile = chunk.profile, let info = copy.fragment, let identity {
                        fragments[chunk, default: StoredFragments(profile: profile)].byNode[
                            identity] =
                            .init(info: info, owner: copy.owner, bytes: copy.bytes)
                    } else if chunk.profile != nil || copy.fragment != nil {
                        violations.append(
                            "\(name) has chunk \(chunk) in another layout than its id's")
                    } else if let other = intact[chunk], other.copy != copy {
                        violations.append(
                            "\(other.name) and \(name) have different copies of chunk \(chunk)")
                    }
                    intact[chunk] = (copy, name)
                    if let identity { replicaNodes[chunk, default: []].insert(identity) }
                case .none where isCorrupted: break
                case .damaged where isCorrupted:
                    guard let identity, wanted.contains(chunk) else { continue }
                    let others = state[chunk.partition].nodes.filter { $0 != identity }
                    corruptCopies.append((chunk, identity, others))
                case .none(let reason) where wanted.contains(chunk):
                    if state[chunk.partition].next.isEmpty, !incomplete.contains(chunk) {
                        gaps.insert("\(name) lacks chunk \(chunk), and nobody knows: \(reason)")
                    }
                    unsettled.append("\(name) lacks chunk \(chunk): \(reason)")
                case .damaged where wanted.contains(chunk):
                    gaps.insert("\(name) has a damaged copy of chunk \(chunk), and no rot")
                    unsettled.append("\(name) has a damaged copy of chunk \(chunk)")
                case .none, .damaged: break
                }
            }
            let reserved = store.usage.reservedBytes
            if reserved > 0 { unsettled.append("\(name) keeps \(reserved) bytes for writers") }
            if !isCorrupted { inspectUnwanted(in: store, name, wanted, isDeep: isDeep) }
        }
        isComplete = stores.count == nodes.count(where: { $0.role == .storage })
        if isComplete {
            for chunk in chunks where intact[chunk] == nil {
                lostChunks.insert("chunk \(chunk) of an object is nowhere")
            }
        }
    }

    /// The nodes of a partition may hold its slots in any order, but no slot twice.
    private mutating func inspectFragments(_ state: ClusterState) {
        for (chunk, stored) in fragments.sorted(by: { $0.key < $1.key }) {
            if let text = stored.contradiction { violations.append("chunk \(chunk): \(text)") }
            let nodes = state[chunk.partition].nodes
            if nodes.isEmpty {
                lostChunks.insert("chunk \(chunk) of an object has no pool")
            } else if isComplete, unknownCopies[chunk] == nil, !stored.isReadable {
                lostChunks.insert("chunk \(chunk) of an object has too few slots to be read")
            }
            let slots = nodes.compactMap { stored.byNode[$0]?.info.slot }
            if Set(slots).count < slots.count {
                unsettled.append("the nodes of chunk \(chunk) hold the slots \(slots)")
            }
        }
    }

    /// Checks that each pool is in use, gives every node a share, and survives the loss of a zone
    /// if it can.
    private mutating func inspectPools(_ state: ClusterState) {
        let members = state.nodes(of: .storage).filter(\.isMember)
        let zones = Dictionary(grouping: members, by: \.zone).values.map { Set($0.map(\.id)) }
        for profile in state.activeProfiles.union(state.codedPartitions.keys).sorted() {
            guard let pool = state.codedPartitions[profile] else {
                unsettled.append("\(profile) has no pool")
                continue
            }
            if !state.activeProfiles.contains(profile),
                !referenced.contains(where: { $0.profile == profile })
            {
                unsettled.append("the unused pool of \(profile) is not retired")
            }
            let share = pool.count * profile.width / max(1, members.count)
            let slots = Dictionary(pool.flatMap(\.nodes).map { ($0, 1) }, uniquingKeysWith: +)
            for node in members where slots[node.id] ?? 0 < share / 2 {
                unsettled.append("\(node.name) has too few slots of \(profile)")
            }
            let most = profile.parityCount
            guard zones.map({ min($0.count, most) }).reduce(0, +) >= profile.width else { continue }
            if pool.contains(where: { place in
                zones.contains { $0.intersection(place.nodes).count > most }
            }) {
                unsettled.append("a zone has more than \(most) slots of a partition of \(profile)")
            }
        }
    }

    private mutating func inspectUnwanted(
        in store: ChunkStore, _ name: String, _ wanted: Set<ChunkID>, isDeep: Bool
    ) {
        guard settings.sweeps else {
            // Without the sweep, a chunk that was never referenced may stay.
            for chunk in monitor.everReferenced.subtracting(referenced).subtracting(garbage)
                .sorted()
            {
                if case .none = Self.findCopy(of: chunk, in: store, isDeep: false) { continue }
                unsettled.append("\(name) holds chunk \(chunk), which was deleted")
            }
            return
        }
        var more = store.usage.chunkCount - wanted.count
        if more > 0, monitor.hadWrongClock { more -= datedAhead(in: store, wanted) }
        guard more > 0 else { return }
        let which = isDeep ? ": \(describe(unwantedIn: store, wanted))" : ""
        unsettled.append("\(name) holds \(more) chunks that nobody wants\(which)")
    }

    /// Counts unwanted chunks with a future timestamp, from gateways whose clocks were ahead. They
    /// are swept only after that time, which may be hours away.
    private func datedAhead(in store: ChunkStore, _ wanted: Set<ChunkID>) -> Int {
        store.partitions.reduce(0) { count, partition in
            let listed = (try? store.list(partition, limit: 1_000).chunks) ?? []
            return count
                + listed.count {
                    !wanted.contains($0) && Int64($0.createdSeconds) > now.milliseconds / 1_000
                }
        }
    }

    /// Describes a chunk that would have too few copies without `nodes`, and is not queued for
    /// repair.
    ///
    /// - Returns: `nil` if there is none, or if not all disks could be inspected.
    func loss(without nodes: Set<NodeID>, copies: Int? = nil) -> String? {
        guard isComplete, let map else { return nil }
        for chunk in referenced.subtracting(incomplete).sorted() {
            let all = replicaNodes[chunk] ?? []
            let place = map[chunk.partition]
            // Exempt copies that were lost to corruption, or with another machine or disk.
            let exempt = place.nodes.filter {
                damagedCopies[$0]?.contains(chunk) ?? true
                    || unknownCopies[chunk]?.contains($0) == true
            }
            let kept = all.subtracting(nodes)
            let others =
                (fragments[chunk]?.slots(on: kept).count ?? kept.count)
                + exempt.count { !all.contains($0) && !nodes.contains($0) }
            if others < chunk.profile?.width ?? copies ?? settings.replicationFactorMin {
                let unit = chunk.profile == nil ? "copies" : "slots"
                return "chunk \(chunk) of an object has \(others) \(unit) elsewhere: it is on "
                    + "[\(map.labels(all))], its partition is held by [\(map.labels(place.nodes))]"
                    + (place.next.isEmpty ? "" : " and moves to [\(map.labels(place.next))]")
            }
        }
        return nil
    }

    /// The first few unwanted chunks, each with its state in the catalogue.
    private func describe(unwantedIn store: ChunkStore, _ wanted: Set<ChunkID>) -> String {
        var found: [String] = []
        for partition in store.partitions where found.count < 4 {
            let listed = try? store.list(partition, limit: 1_000).chunks
            for chunk in listed ?? [] where !wanted.contains(chunk) {
                let isUsed = referenced.contains(chunk)
                found.append(
                    "\(chunk) (\(isUsed ? "of an object" : garbage.contains(chunk) ? "queued" : "unnamed"))"
                )
            }
        }
        return found.isEmpty ? "none that it lists" : found.joined(separator: ", ")
    }

    private enum Copy {
        case damaged
        case none(any Error)
        case intact(IntactCopy)

        /// Whether the store has failed, or is closed.
        var isUnknown: Bool {
            switch self {
            case .none(ChunkStoreError.diskFailed), .none(ChunkStoreError.closed): true
            default: false
            }
        }
    }

    private struct IntactCopy: Equatable {
        /// The chunk's owner record.
        var owner: [UInt8]
        /// Empty if they were not read.
        var bytes: [UInt8]
        var fragment: FragmentInfo?

        static func == (left: Self, right: Self) -> Bool {
            left.owner == right.owner && left.bytes.isSame(as: right.bytes)
        }
    }

    private static func findCopy(of chunk: ChunkID, in store: ChunkStore, isDeep: Bool) -> Copy {
        do {
            let reader = try store.open(chunk)
            let bytes = isDeep ? try reader.read(0..<reader.blockCount) : []
            return .intact(IntactCopy(owner: reader.owner, bytes: bytes, fragment: reader.fragment))
        } catch ChunkStoreError.corrupt {
            return .damaged
        } catch {
            return .none(error)
        }
    }
}

extension ClusterState {
    fileprivate func labels(_ nodes: some Sequence<NodeID>) -> String {
        nodes.map { self.nodes[$0]?.name ?? "\($0)" }.sorted().joined(separator: ", ")
    }
}
