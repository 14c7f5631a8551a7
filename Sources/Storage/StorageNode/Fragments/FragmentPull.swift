import ChunkStore
import ClusterView
import Core
import Logging
import Messages
import Placement

/// Fetches this node's fragment of one erasure-coded chunk, by copying or reconstructing it. This
/// type does the I/O for ``ChunkPuller``, and ``FragmentSurvey`` makes the decisions.
///
/// The map assigns each *slot* (fragment position) to an *owner* node, but a node may hold the
/// fragment of another slot, for example after the map was restored from a backup. A node stores
/// one fragment per chunk, so fetching the right one overwrites it. That happens only after the
/// held slot's owner, or a *substitute* that holds it in the owner's place, has verified its own.
///
/// No permit of ``CopySlots`` is held while waiting for a pull on another node, which may call
/// back.
struct FragmentPull: Sendable {
    typealias Outcome = ChunkPuller.Outcome

    private let puller: ChunkPuller
    private let chunk: ChunkID
    /// The sources that the caller named. For a move, these are the nodes that list the chunk.
    private let sources: [NodeID]
    /// The priority of the transfers.
    private let kind: RepairPacer.Class
    /// Whether the pull is part of a partition's move to this node, rather than a repair.
    private let isMove: Bool
    private var survey: FragmentSurvey
    /// What failed transfers have revealed about nodes. This overrides the result of a probe.
    private var failures: [NodeID: FragmentSurvey.Holding] = [:]

    static let staleMap = Outcome.refused(
        .staleEpoch, "this node's cluster map does not assign the fragment to it")

    /// - Returns: `nil` if the map has no slot for this node.
    init?(
        _ chunk: ChunkID, from sources: [NodeID], _ kind: RepairPacer.Class, isMove: Bool,
        puller: ChunkPuller
    ) {
        let place = puller.gate.map.place(of: chunk)
        guard let survey = FragmentSurvey(me: puller.gate.me, place: place) else { return nil }
        self.puller = puller
        self.chunk = chunk
        self.sources = sources
        self.kind = kind
        self.isMove = isMove
        self.survey = survey
    }

    private var me: NodeID { survey.me }
    private var peers: FragmentPeers { FragmentPeers(pool: puller.pool) }
    private var candidates: [NodeID] {
        Set(sources + survey.place.nodes + survey.place.next).sorted()
    }

    /// - Parameter isKnownGood: Accepts a local fragment by its header, without reading its blocks.
    mutating func run(isKnownGood: Bool) async -> Outcome {
        // This node is about to overwrite its fragment, so the caller must not rely on it.
        if puller.slots.fragmentExchanges.contains(chunk) { return .unreachable(me) }
        await puller.slots.acquire(kind)
        let local =
            Task.isCancelled
            ? .cancelled : await puller.checkLocalCopy(chunk, kind, verifying: !isKnownGood)
        puller.slots.release(kind)
        let outcome: Outcome
        switch local {
        case .deleted: return .settled
        case .cancelled: return .failed
        case .refused(let status, let detail): return .refused(status, detail)
        case .absent: outcome = await fetch(replacing: false)
        case .corrupt: outcome = await fetch(replacing: true)
        case .good(let held?) where held != survey.slot && !Mutation.isOnForTest(.anySlotConfirms):
            outcome = await exchange(held)
        case .good:
            if isMove { await probe(includingDown: false) }
            outcome = .present
        }
        guard isMove, outcome == .settled || outcome == .present else { return outcome }
        return await realignOwners() ?? outcome
    }

    /// Fills the survey with what the other nodes have.
    ///
    /// - Parameter includingDown: Also probes those of the caller's sources that the map reports as
    ///   down.
    private mutating func probe(includingDown: Bool) async {
        let map = puller.gate.map
        let peers = peers
        let chunk = chunk
        let nodes = candidates.filter { $0 != me }
        let probed = nodes.filter {
            failures[$0] == nil && (!map.isDown($0) || includingDown && sources.contains($0))
        }
        let found = await withTaskGroup(of: (NodeID, FragmentSurvey.Holding?).self) { group in
            for node in probed {
                group.addTask { (node, await peers.probe([chunk], on: node)?.first) }
            }
            var found: [NodeID: FragmentSurvey.Holding] = [:]
            for await (node, holding) in group { found[node] = holding }
            return found
        }
        for node in nodes {
            let holding = failures[node] ?? found[node] ?? (map.isGone(node) ? .lost : .unreachable)
            // A source of a move has listed the chunk, so `absent` means that its fragment is known
            // to be corrupt. Leaving it `absent` could pass a loss off as an incomplete write.
            let isCorrupt = holding == .absent && isMove && sources.contains(node)
            survey.holdings[node] = isCorrupt ? .corrupt : holding
        }
    }

    /// Copies or reconstructs the fragment. Each failed transfer rules out one source, so there are
    /// at most as many attempts as nodes.
    ///
    /// - Parameter replacing: Overwrites the local fragment, which is corrupt or of another slot.
    private mutating func fetch(replacing: Bool) async -> Outcome {
        // Probe a second time, because the first survey may be stale once its sources have failed.
        for includingDown in [false, true] {
            await probe(includingDown: includingDown)
            // Another owner already has this node's slot, and the move would remove the slot on the
            // node being replaced. Copy that one instead of creating a duplicate.
            if let departing = survey.departing, survey.isKeptElsewhere(survey.slot) {
                return await transfer(departing.slot, from: [departing], replacing: replacing)
                    ?? .unreachable(departing.node)
            }
            while let chosen = survey.sources(seed: chunk.low) {
                if let outcome = await transfer(survey.slot, from: chosen, replacing: replacing) {
                    return outcome
                }
            }
        }
        if Task.isCancelled { return .failed }
        let holdsGood = survey.holdings[me]?.slot != nil
        // This node's slot is unobtainable. Save the slot that the move would otherwise remove.
        if let departing = survey.departing,
            let outcome = await transfer(departing.slot, from: [departing], replacing: replacing)
        {
            return outcome
        }
        let outcome = survey.shortage
        guard outcome == .settled, replacing, !holdsGood else { return outcome }
        // The chunk was deleted, and the corrupt local fragment missed the deletion.
        do {
            try await puller.store.delete([chunk])
            return .settled
        } catch {
            return Outcome(error)
        }
    }

    /// - Returns: `nil` if a source failed; the survey then no longer offers it.
    private mutating func transfer(
        _ slot: Int, from chosen: [FragmentSurvey.Source], replacing: Bool
    ) async -> Outcome? {
        await puller.slots.acquire(kind, count: chosen.count)
        defer { puller.slots.release(kind, count: chosen.count) }
        let transfer = FragmentTransfer(
            puller: puller, chunk: chunk, profile: survey.profile, slot: slot, sources: chosen,
            kind: kind, replacingIn: replacing ? survey.place : nil)
        do {
            try Task.checkCancellation()
            try await transfer.run()
            survey.holdings[me] = slot == survey.slot ? nil : .slot(slot)
            return .settled
        } catch let failure as FragmentInput.Failure {
            puller.logger.debug(
                "a source of a fragment failed",
                metadata: [
                    "chunk": "\(chunk)", "from": "\(failure.node)", "reason": "\(failure.holding)",
                ])
            failures[failure.node] = failure.holding
            survey.holdings[failure.node] = failure.holding
            return nil
        } catch let error as ChunkStoreError {
            return Outcome(error)
        } catch {
            return error is FragmentTransfer.MapChanged ? Self.staleMap : .failed
        }
    }

    /// Replaces the good local fragment of another slot, `held`, once that slot's owner or
    /// substitute has read its own back.
    private mutating func exchange(_ held: Int) async -> Outcome {
        guard puller.slots.fragmentExchanges.begin(chunk) else { return .unreachable(me) }
        defer { puller.slots.fragmentExchanges.end(chunk) }
        survey.holdings[me] = .slot(held)
        let confirmed =
            Mutation.isOnForTest(.slotReplacedUnverified)
            ? .slot(held) : await readBack(on: survey.owners[held])
        if confirmed == .tombstone { return .settled }
        if confirmed == .slot(held) { return await fetch(replacing: true) }
        await probe(includingDown: false)
        if let substitute = survey.substitute(of: held),
            await readBack(on: substitute) == .slot(held)
        {
            return await fetch(replacing: true)
        }
        return survey.outcome(keeping: held, isDeclined: confirmed != nil)
    }

    /// If fragments are not on their slots' owners, this pull may only have created a duplicate,
    /// while the move removes another slot. The owners concerned are therefore made to fetch their
    /// own slots before the move is committed.
    ///
    /// - Returns: `nil` if the move may be committed.
    private func realignOwners() async -> Outcome? {
        if let departing = survey.departing, survey.holdings[me] != .slot(departing.slot) {
            let owner = survey.owners[departing.slot]
            if survey.holdings[owner] != .lost, await readBack(on: owner) == nil {
                return .unreachable(owner)
            }
        }
        // Failures here lose no fragment, and the census (the coordinators' periodic check of all
        // chunks) queues their repair.
        for node in survey.misplaced { _ = await readBack(on: node) }
        return nil
    }

    /// Makes `node` verify or fetch its fragment, and returns what it then has; `nil` on failure.
    private func readBack(on node: NodeID) async -> FragmentSurvey.Holding? {
        if puller.gate.map.isDown(node) { return nil }
        return await peers.readBack([chunk], on: node, sources: candidates)?[chunk]
    }
}

extension ClusterState {
    /// Whether the node is lost or removed. It stays in its slots until another node replaces it.
    func isGone(_ node: NodeID) -> Bool {
        nodes[node]?.membership != .member && nodes[node]?.membership != .draining
    }

    /// Whether the node is neither up nor suspect, so that a request to it could cost a timeout.
    func isDown(_ node: NodeID) -> Bool {
        liveness[node].map { $0.state != .up && $0.state != .suspect } ?? isGone(node)
    }
}
