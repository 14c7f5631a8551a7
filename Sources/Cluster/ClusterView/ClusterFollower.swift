import Core
import Logging
import Messages
import NIOCore
import Synchronization
import Wire

/// Keeps a node's ``ClusterState`` up to date. It long-polls the system range's leader for changes
/// (the *watch*), and notifies observers and waiting tasks. It accepts no state below
/// ``FeatureVersion/floor``, and reports that as a lack of contact (``FeatureFloor``).
package final class ClusterFollower: Sendable {
    package typealias Observer = @Sendable (ClusterState) -> Void

    private struct Waiter {
        let predicate: @Sendable (ClusterState) -> Bool
        let continuation: CheckedContinuation<Bool, Never>
    }

    private struct Shared {
        var state = ClusterState()
        var lastContact: MonotonicTime?
        var livenessVersion: UInt64 = 0
        var leaderTerm: UInt64 = 0
        /// The coordinator that answered the last watch.
        var leader: NodeID?
        var observers: [Observer] = []
        var confirmations: [@Sendable (MonotonicTime) -> Void] = []
        var waiters: [UInt64: Waiter] = [:]
        var nextWaiter: UInt64 = 0
        var contactErrors = ContactErrorLog()
    }

    package let addresses: AddressBook
    private let pool: WirePool
    private let seeds: @Sendable () async -> [String]
    package let clocks: any Clocks
    private let logger: Logger
    private let shared = Mutex(Shared())
    private let featureVersion: Int
    private let retryFactor: Int
    /// `nil` on coordinators, which have the catalogue itself.
    package let mark: HighWaterMark?

    /// - Parameters:
    ///   - seeds: Returns addresses to probe while no coordinator is known, or none responds.
    ///   - addresses: Receives the nodes' addresses; the pool looks them up there.
    ///   - featureVersion: The newest that this binary supports. Simulations pass that of another
    ///     release.
    ///   - diskCount: Of this process. The followers of many disks search for a leader less often,
    ///     so that together they do not overload the coordinators during an election.
    package init(
        pool: WirePool, addresses: AddressBook, clocks: any Clocks, logger: Logger,
        seeds: @escaping @Sendable () async -> [String], mark: HighWaterMark? = nil,
        featureVersion: Int = FeatureVersion.current, diskCount: Int = 1
    ) {
        retryFactor = ClusterViewLimits.retryFactor(diskCount: diskCount)
        self.mark = mark
        self.featureVersion = featureVersion
        if let mark { pool.incarnation.raise(to: mark.value.incarnation) }
        self.pool = pool
        self.addresses = addresses
        self.clocks = clocks
        self.logger = logger
        self.seeds = seeds
    }

    package var state: ClusterState { shared.withLock { $0.state } }

    /// Without copying the state, whose many references each request would have to count.
    package func range(of bucket: BucketID) -> RangeID? {
        shared.withLock { $0.state.range(of: bucket) }
    }

    /// Whether the leader has confirmed the state recently. A decision based on a stale state may
    /// be wrong.
    package var isFresh: Bool {
        let lastContact = shared.withLock { $0.lastContact }
        guard let lastContact else { return false }
        let age = clocks.monotonic.milliseconds - lastContact.milliseconds
        return age < ClusterViewLimits.staleAfterMilliseconds
    }

    /// Why there is no contact with the leader, for operators; `nil` while there is, and before the
    /// first attempt.
    package var contactProblem: ContactProblem? {
        isFresh ? nil : shared.withLock { $0.contactErrors.problem }
    }

    /// The full text of ``contactProblem``.
    package var problem: String? { contactProblem?.text }

    /// Records why there is no cluster to follow yet. It is the ``problem`` until the first round
    /// of attempts ends.
    package func setWaitReason(_ reason: ContactProblem) {
        shared.withLock { $0.contactErrors.problem = reason }
    }

    /// Calls `body` after each reply of the leader, with a time at or after which the state that
    /// observers have seen was current. Call this before ``run()``.
    package func observeConfirmations(_ body: @escaping @Sendable (MonotonicTime) -> Void) {
        shared.withLock { $0.confirmations.append(body) }
    }

    /// Calls `observer` with the state as it is and after each change; in order, on the follower's
    /// task. To be set before ``run()``.
    package func observe(_ observer: @escaping Observer) {
        let state = shared.withLock {
            $0.observers.append(observer)
            return $0.state
        }
        observer(state)
    }

    /// A client of the catalogue that asks the coordinators this follower knows.
    package func client() -> LeaderClient {
        LeaderClient(
            pool: pool, clocks: clocks, mark: mark, coordinators: { [self] in coordinators })
    }

    /// Waits until the state fulfils `predicate`.
    ///
    /// - Returns: `false` after `timeout`, or if too many tasks are waiting already.
    package func wait(
        atMost timeout: Duration, until predicate: @escaping @Sendable (ClusterState) -> Bool
    ) async -> Bool {
        let id = shared.withLock {
            $0.nextWaiter += 1
            return $0.nextWaiter
        }
        return await withTaskGroup(of: Bool.self) { group in
            group.addTask { await self.wait(as: id, until: predicate) }
            group.addTask {
                try? await self.clocks.sleep(for: timeout)
                self.release(id, with: false)
                return false
            }
            let isFulfilled = await group.next() ?? false
            release(id, with: false)
            group.cancelAll()
            return isFulfilled
        }
    }

    private func wait(
        as id: UInt64, until predicate: @escaping @Sendable (ClusterState) -> Bool
    ) async -> Bool {
        await withCheckedContinuation { continuation in
            let response: Bool? = shared.withLock { shared in
                if predicate(shared.state) { return true }
                if shared.waiters.count >= ClusterViewLimits.waitersMax { return false }
                shared.waiters[id] = Waiter(predicate: predicate, continuation: continuation)
                return nil
            }
            if let response { continuation.resume(returning: response) }
        }
    }

    private func release(_ id: UInt64, with response: Bool) {
        let waiter = shared.withLock { $0.waiters.removeValue(forKey: id) }
        waiter?.continuation.resume(returning: response)
    }

    /// Returns once no gateway serves by a revision older than `revision`, which is committed.
    ///
    /// The leader knows which revision each gateway has applied. If it does not confirm, waiting
    /// for `staleAfterMilliseconds` is enough: a view that lacks the revision is stale by then, and
    /// its gateway refuses requests.
    package func waitForGateways(toApply revision: UInt64) async throws {
        let end = clocks.monotonic.milliseconds + ClusterViewLimits.staleAfterMilliseconds
        let timeout = Int64(ClusterViewLimits.staleAfterMilliseconds)
        if await wait(atMost: .milliseconds(timeout), until: { $0.revision >= revision }),
            let leader = shared.withLock({ $0.leader })
        {
            let request = ProtoWatchRequest.with {
                $0.revision = revision
                $0.barrier = revision
            }
            let left = Int64(end) - Int64(clocks.monotonic.milliseconds)
            let reply = try? await pool.call(
                .watch, to: leader, request, deadline: pool.now + .milliseconds(left),
                as: ProtoWatchReply.self)
            if reply?.status == .done { return }
        }
        let now = clocks.monotonic.milliseconds
        if now < end { try await clocks.sleep(for: .milliseconds(end - now)) }
    }

    // MARK: Following

    /// Follows until cancelled.
    package func run() async {
        var search = LeaderSearch(hint: nil)
        var slow: NodeID?
        var slowSince: UInt64 = 0
        let began = clocks.monotonic.milliseconds
        while !Task.isCancelled {
            guard let node = search.next(among: coordinators) else {
                let waited = clocks.monotonic.milliseconds - began
                let isStarting = waited < ClusterViewLimits.firstContactMilliseconds
                if await probeSeeds() { logContactErrors(isStarting: isStarting) }
                var random = Randomness.system
                let pause = Duration.milliseconds(search.roundEnded(using: &random))
                try? await clocks.sleep(
                    for: (isStarting ? ClusterViewLimits.startingPause(after: waited) : pause)
                        * retryFactor)
                continue
            }
            if node == slow, isFresh, coordinators.count > 1,
                clocks.monotonic.milliseconds < slowSince
                    + ClusterViewLimits.electionWaitMilliseconds
            {
                search.failed(node)
                continue
            }
            switch await watch(node, isSlow: slow == node && !isFresh, mayWait: slow == nil) {
            case .timedOut(let problem):
                slow = node
                slowSince = clocks.monotonic.milliseconds
                search.failed(node)
                recordError(node, problem)
            case .updated(let hasNews):
                slow = nil
                search = LeaderSearch(hint: node)
                logContactRestored()
                if hasNews, pool.identity.role == .storage,
                    let pause = ClusterViewLimits.watchPause(nodeCount: state.nodes.count)
                {
                    try? await clocks.sleep(for: pause)
                }
            case .redirected(let leader):
                search.redirected(from: node, to: leader)
                if leader == nil { recordError(node, "knows no leader") }
            case .failed(let problem):
                search.failed(node)
                recordError(node, problem)
            case .callFailed(let error):
                search.failed(node)
                let problem: ContactProblem = ContactProblem(error, at: place(of: node))
                shared.withLock { $0.contactErrors.add(problem) }
            }
        }
        releaseAll()
    }

    private func place(of node: NodeID) -> String { addresses.address(of: node) ?? "\(node)" }

    private func recordError(_ node: NodeID, _ problem: String) {
        let address: String = place(of: node)
        shared.withLock { $0.contactErrors.add("\(address): \(problem)") }
    }

    /// Logs the errors of a round in which no leader was reached, so that the last log line gives
    /// the current reason.
    private func logContactErrors(isStarting: Bool) {
        guard !isFresh else { return }
        let now = clocks.monotonic
        guard
            let text = shared.withLock({
                $0.contactErrors.roundEnded(now: now, isQuiet: isStarting)
            })
        else { return }
        logger.warning("no contact with the cluster leader", metadata: ["reason": "\(text)"])
    }

    /// Logs that contact is restored. Otherwise the outdated warning would remain the last log
    /// line.
    private func logContactRestored() {
        let wasLogged = shared.withLock { shared in
            defer { shared.contactErrors = ContactErrorLog() }
            return shared.contactErrors.loggedText != nil
        }
        if wasLogged { logger.notice("contact with the cluster leader restored") }
    }

    private enum Outcome {
        case updated(hasNews: Bool)
        case redirected(NodeID?)
        case timedOut(String)
        case failed(String)
        case callFailed(WireError)
    }

    /// - Parameter isSlow: The last watch timed out. When all nodes reload the whole state at once,
    ///   each response can take longer than the usual deadline, and retries would keep it so.
    private func watch(_ node: NodeID, isSlow: Bool, mayWait: Bool) async -> Outcome {
        let timeout = isSlow ? ClusterViewLimits.slowWatchDeadline : ClusterViewLimits.watchDeadline
        let requestedAt = clocks.monotonic
        let request = shared.withLock { shared in
            ProtoWatchRequest.with {
                $0.revision = shared.state.revision
                $0.livenessVersion = shared.livenessVersion
                $0.leaderTerm = shared.leaderTerm
                $0.waitMs = mayWait ? ClusterViewLimits.watchWaitMilliseconds : 0
                $0.featureVersion = UInt32(featureVersion)
                if let mark { $0.seen = mark.value }
            }
        }
        let deadline = pool.now + timeout
        do {
            let reply = try await pool.call(
                .watch, to: node, request, deadline: deadline,
                as: ProtoWatchReply.self)
            switch reply.status {
            case .done:
                let version =
                    reply.hasChanges ? Int(reply.changes.featureVersion) : state.featureVersion
                guard version >= FeatureVersion.floor else {
                    return .failed(FeatureFloor.problem(in: reply))
                }
                if let refusal = mark?.advance(by: reply, at: requestedAt) {
                    return .failed(refusal)
                }
                if mark != nil { pool.incarnation.raise(to: reply.mark.incarnation) }
                shared.withLock { $0.leader = node }
                apply(reply, requestedAt: requestedAt)
                return .updated(hasNews: reply.hasChanges || !reply.liveness.isEmpty)
            case .notLeader:
                let leader = NodeID(bytes: reply.leader)
                // Discovery may have found only this coordinator, so record the leader's address
                // too.
                if let leader, !reply.leaderAddress.isEmpty {
                    addresses.set(reply.leaderAddress, of: leader)
                }
                return .redirected(leader)
            default: return .failed("unexpected response status \(reply.status.rawValue)")
            }
        } catch {
            switch error {
            case .deadlinePassed: return .timedOut("\(error)")
            case .remote(let failure) where failure.code == .deadlinePassed:
                return .timedOut("\(error)")
            case .remote(let failure) where failure.code == .forbidden:
                // A refusal makes the view stale at once: a write acknowledged now could be lost.
                shared.withLock { $0.lastContact = nil }
                return .callFailed(error)
            case .refused, .superseded:
                // A seed's name may lead elsewhere by now. Its old connection would go on reporting
                // this node at the wrong address.
                if let address = addresses.address(of: node) { pool.redial(address: address) }
                return .callFailed(error)
            default: return .callFailed(error)
            }
        }
    }

    /// Applies a watch reply. The view's age counts from the request, not from the reply: the reply
    /// is only known to have been current at some moment after `requestedAt`.
    private func apply(_ reply: ProtoWatchReply, requestedAt: MonotonicTime) {
        let (state, observers, confirmations, due) = shared.withLock { shared in
            shared.lastContact = requestedAt
            var isChanged = false
            if reply.hasChanges,
                reply.changes.revision > shared.state.revision || reply.changes.isFull
            {
                isChanged = true
                if !shared.state.apply(reply.changes) { shared.state = ClusterState() }
            }
            if !reply.liveness.isEmpty {
                isChanged = true
                shared.state.apply(
                    reply.liveness,
                    keepsOthers: pool.identity.role == .storage
                        && reply.leaderTerm == shared.leaderTerm)
            }
            shared.livenessVersion = reply.livenessVersion
            shared.leaderTerm = reply.leaderTerm
            let due = shared.waiters.filter { $0.value.predicate(shared.state) }
            for id in due.keys { shared.waiters[id] = nil }
            let observers = isChanged ? shared.observers : []
            return (shared.state, observers, shared.confirmations, due)
        }
        if !observers.isEmpty, reply.hasChanges { addresses.set(state.nodes.values) }
        for observer in observers { observer(state) }
        for body in confirmations { body(requestedAt) }
        for waiter in due.values { waiter.continuation.resume(returning: true) }
    }

    private func releaseAll() {
        let waiters = shared.withLock { shared in
            let waiters = shared.waiters
            shared.waiters = [:]
            return waiters
        }
        for waiter in waiters.values { waiter.continuation.resume(returning: false) }
    }

    // MARK: Finding coordinators

    /// The coordinators to try, starting with those that the last probe of the seeds found. Lost
    /// and removed ones are left out while the view is fresh, which outlasts an election. After
    /// that they come last, because each attempt on a node that does not respond costs seconds.
    package var coordinators: [NodeID] {
        let nodes = shared.withLock { $0.state }.nodes(of: .coordinator)
        let lostOrLeft = Set(
            nodes.filter { $0.membership == .lost || $0.membership == .left }.map(\.id))
        let found = self.found.withLock { $0 }
        let known =
            found + nodes.filter { $0.membership != .left && !found.contains($0.id) }.map(\.id)
        let live = known.filter { !lostOrLeft.contains($0) }
        return isFresh && !live.isEmpty ? live : live + known.filter(lostOrLeft.contains)
    }

    private let found = Mutex<[NodeID]>([])

    /// Probes the seeds for coordinators, after no known one has responded.
    ///
    /// - Returns: Whether the view is stale and the seeds gave no new coordinators to try.
    private func probeSeeds() async -> Bool {
        guard !isFresh else { return false }
        let seeds = await seeds()
        var nodes: [NodeID] = []
        // A coordinator of this process can usually name the leader, without a connection to each
        // seed from each disk.
        let local = pool.localCoordinators
        if retryFactor > 1, !local.isEmpty, found.withLock({ $0.isEmpty }) {
            found.withLock { $0 = local }
            return false
        }
        for address in seeds {
            do {
                let response = try await pool.call(
                    .formationProbe, address: address, ProtoProbeRequest(),
                    deadline: pool.now + ClusterViewLimits.watchDeadline, as: ProtoProbeReply.self)
                guard response.peer.role == .coordinator else {
                    let text: ContactProblem =
                        "\(address): is a \(response.peer.role.rawValue), not a coordinator"
                    shared.withLock { $0.contactErrors.add(text) }
                    continue
                }
                addresses.set(address, of: response.peer.node)
                nodes.append(response.peer.node)
            } catch {
                shared.withLock { $0.contactErrors.add(ContactProblem(error, at: address)) }
            }
        }
        nodes += pool.localCoordinators.filter { !nodes.contains($0) }
        if nodes.isEmpty { return true }
        let hasChanged = found.withLock { found in
            defer { found = nodes }
            return found != nodes
        }
        return !hasChanged
    }
}
