import Core
import Foundation
import Messages
import NIOCore
import SwiftProtobuf
import Wire

/// Sends commands and queries to the catalogue's ranges: finds the leader, follows redirects, and
/// retries until the deadline. Commands carry an id, so a retry is harmless.
package final class LeaderClient: Sendable {
    private let pool: WirePool
    private let clocks: any Clocks
    private let coordinators: @Sendable () -> [NodeID]
    private let mark: HighWaterMark?
    private let hints = LeaderHints()
    private let lookups: LookupSender
    /// `nil` except on gateways, because only a gateway may send the monitor's probes.
    private let monitor: LeaderMonitor?

    /// - Parameter coordinators: Returns the nodes to try, in any order. Called again for each
    ///   attempt.
    package init(
        pool: WirePool, clocks: any Clocks, mark: HighWaterMark? = nil,
        coordinators: @escaping @Sendable () -> [NodeID]
    ) {
        self.mark = mark
        self.clocks = clocks
        self.pool = pool
        self.coordinators = coordinators
        lookups = LookupSender(pool: pool, mark: mark)
        monitor =
            pool.identity.role == .gateway
            ? LeaderMonitor(pool: pool, hints: hints, coordinators: coordinators) : nil
    }

    /// The clock that deadlines refer to.
    package var now: NIODeadline { pool.now }

    /// - Parameter command: Carries its id; every attempt sends the same bytes.
    package func propose<Result: CatalogueResult>(
        _ command: some CatalogueCommand, to range: RangeID, deadline: NIODeadline,
        as result: Result.Type = Result.self
    ) async throws(LeaderClientError) -> Result {
        let (result, mayHaveRun): (Result, Bool) = try await proposeOnce(
            command, to: range, deadline: deadline)
        guard !mayHaveRun, let renewed = command.postdated(after: result) else { return result }
        return try await proposeOnce(renewed, to: range, deadline: deadline).0
    }

    /// - Returns: The result, and whether an earlier attempt of the same command may have been
    ///   applied.
    private func proposeOnce<Result: SwiftProtobuf.Message>(
        _ command: some SwiftProtobuf.Message, to range: RangeID, deadline: NIODeadline
    ) async throws(LeaderClientError) -> (Result, mayHaveRun: Bool) {
        let bytes: ProtoProposeRequest
        do {
            bytes = try .with {
                $0.range = range.rawValue
                $0.seenIndex = mark?.index(of: range) ?? 0
                $0.command = try command.serializedData()
            }
        } catch {
            throw .malformed("cannot encode the command: \(error)")
        }
        let (reply, mayHaveRun): (ProtoProposeReply, Bool) = try await sendToLeader(
            .propose, bytes, range, deadline: deadline, isIdempotent: false, monitor: monitor)
        return (try decode(reply.result), mayHaveRun)
    }

    /// - Parameter isConfirmed: Whether a second replica must return the same response, and know of
    ///   no hold. Required for a response on which something is deleted.
    package func query<Response: SwiftProtobuf.Message>(
        _ query: some SwiftProtobuf.Message, of range: RangeID, deadline: NIODeadline,
        isLongPoll: Bool = false, isConfirmed: Bool = false,
        as response: Response.Type = Response.self
    ) async throws(LeaderClientError) -> Response {
        let request: ProtoQueryRequest
        do {
            request = try .with {
                $0.range = range.rawValue
                $0.seenIndex = mark?.index(of: range) ?? 0
                $0.query = try query.serializedData()
            }
        } catch {
            throw .malformed("cannot encode the query: \(error)")
        }
        let (reply, _): (ProtoQueryReply, Bool) = try await sendToLeader(
            isConfirmed ? .confirmedQuery : .query, request, range, deadline: deadline,
            isIdempotent: true, monitor: isLongPoll ? nil : monitor)
        return try decode(reply.response)
    }

    /// The fast paths of a `GetObject`: within the process if the leader is thought to run there,
    /// and otherwise in one call with the look-ups of other requests.
    ///
    /// - Returns: `nil` if the caller must send it as an ordinary query instead.
    package func lookUp(_ query: ProtoRangeQuery, of range: RangeID) async -> ProtoRangeResponse? {
        guard let leader = hints[range], let bytes: [UInt8] = try? query.serializedBytes() else {
            return nil
        }
        var response: [UInt8]?
        if pool.hasLocalNodes, let local = pool.localLookup(on: leader) {
            response = await local.lookUp(
                bytes, of: range, seenIndex: mark?.index(of: range) ?? 0,
                timeout: ClusterViewLimits.fastLookupTimeout)
        } else if ClusterViewLimits.batchesLookups {
            response = await lookups.lookUp(bytes, of: range, on: leader)
        }
        return response.flatMap { try? ProtoRangeResponse(serializedBytes: $0) }
    }

    /// Asks the leader of one range which of the chunks are unreferenced there.
    package func sweep(
        _ request: ProtoSweepRequest, deadline: NIODeadline
    ) async throws(LeaderClientError) -> ProtoSweepReply {
        let range = RangeID(rawValue: request.range)
        var request = request
        request.seenIndex = mark?.index(of: range) ?? 0
        return try await call(.sweep, request, leaderOf: range, deadline: deadline)
    }

    /// Sends an idempotent request to the leader of a range.
    package func call<Reply: CatalogueReply>(
        _ method: Method, _ request: some SwiftProtobuf.Message, leaderOf range: RangeID,
        deadline: NIODeadline
    ) async throws(LeaderClientError) -> Reply {
        try await sendToLeader(method, request, range, deadline: deadline, isIdempotent: true).0
    }

    private func decode<Value: SwiftProtobuf.Message>(
        _ bytes: Data
    ) throws(LeaderClientError) -> Value {
        do {
            return try Value(serializedBytes: bytes)
        } catch {
            throw .malformed("cannot decode the coordinator's response: \(error)")
        }
    }

    /// Tries one coordinator after another until the leader responds.
    ///
    /// - Returns: The reply, and whether an earlier attempt may have been applied.
    private func sendToLeader<Reply: CatalogueReply>(
        _ method: Method, _ request: some SwiftProtobuf.Message, _ range: RangeID,
        deadline: NIODeadline, isIdempotent: Bool, monitor: LeaderMonitor? = nil
    ) async throws(LeaderClientError) -> (Reply, mayHaveRun: Bool) {
        var search = LeaderSearch(hint: hints[range])
        var mayHaveRun = false
        var reason = "no coordinator is known"
        attempts: while pool.now < deadline, !Task.isCancelled {
            guard let node = search.next(among: coordinators()) else {
                try await pause(&search, deadline, mayHaveRun, reason)
                continue
            }
            var isFull = false
            do throws(WireError) {
                // A repeated command would only queue behind itself on a slow disk, and the monitor
                // ends the attempt if another coordinator leads.
                let attempt: NIODeadline =
                    monitor != nil && !isIdempotent
                    ? deadline : min(deadline, pool.now + ClusterViewLimits.attemptDeadline)
                let target = LeaderMonitor.Target(range: range, node: node)
                monitor?.requestBegan(to: target)
                defer { monitor?.requestEnded(to: target) }
                let reply = try await pool.call(
                    method, to: node, request, deadline: attempt, tag: range.rawValue,
                    as: Reply.self)
                switch reply.status {
                case .done:
                    hints[range] = node
                    return (reply, mayHaveRun)
                case .notLeader:
                    hints.drop(node, of: range)
                    search.redirected(from: node, to: NodeID(bytes: reply.leader))
                    reason = "no leader of \(range) has responded"
                case .uncertain:
                    mayHaveRun = true
                    reason = "the leader of \(range) changed during the request"
                    search.failed(node)
                case .overloaded:
                    isFull = (reply as? ProtoProposeReply)?.isFull == true
                    throw .remote(WireFailure(.overloaded, "\(range) is overloaded"))
                case .damaged:
                    reason = "\(range) of the catalogue is damaged; see `dstnode status`"
                    break attempts
                case .noSuchRange, .unknown, .UNRECOGNIZED:
                    search.failed(node)
                    reason = "coordinator \(node) does not have \(range)"
                }
            } catch {
                hints.drop(node, of: range)
                search.failed(node)
                mayHaveRun = mayHaveRun || error.mayHaveRun && !isIdempotent
                reason = "\(error)"
                if case .remote(let failure) = error, failure.code == .overloaded, !mayHaveRun {
                    if isFull { throw LeaderClientError.full }
                    throw LeaderClientError.overloaded(failure.text)
                }
            }
        }
        let isUnknown = mayHaveRun && !Mutation.isOnForTest(.unknownIsUnavailable)
        throw isUnknown ? .uncertain(reason) : .unavailable(reason)
    }

    private func pause(
        _ search: inout LeaderSearch, _ deadline: NIODeadline, _ mayHaveRun: Bool, _ reason: String
    ) async throws(LeaderClientError) {
        var random = Randomness.system
        let milliseconds = search.roundEnded(using: &random)
        do {
            try await clocks.sleep(for: .milliseconds(milliseconds))
        } catch {
            throw mayHaveRun ? .uncertain("cancelled") : .unavailable("cancelled")
        }
    }
}

/// Why a request to the catalogue got no result.
package enum LeaderClientError: Error, Equatable {
    /// The request was not applied, and will not be. The caller responds with `SlowDown`.
    case unavailable(String)
    /// The request was not applied, because a queue is full. The caller responds with `SlowDown`.
    case overloaded(String)
    /// The request was not applied, because the coordinators' disks have too little free space.
    case full
    /// The command may have been applied, or may be yet.
    case uncertain(String)
    /// One side cannot encode or decode a message, because of different versions or a bug.
    case malformed(String)
}

extension LeaderClientError: CustomStringConvertible {
    package var description: String {
        switch self {
        case .unavailable(let reason): "the catalogue is unavailable: \(reason)"
        case .overloaded(let reason): "the catalogue is overloaded: \(reason)"
        case .full: "the coordinators' disks are full"
        case .uncertain(let reason): "the outcome of the command is unknown: \(reason)"
        case .malformed(let reason): reason
        }
    }
}

/// Chooses the next coordinator to try in the search for a range's leader. Pure.
package struct LeaderSearch: Equatable {
    private var preferred: NodeID?
    private var tried: Set<NodeID> = []
    private var redirectCount = 0
    private var retries = 0

    package init(hint: NodeID?) { preferred = hint }

    /// - Parameter coordinators: Not evaluated while there is an untried hint of the leader.
    /// - Returns: `nil` when all have been tried in this round. The caller then pauses, and starts
    ///   the next.
    package mutating func next(among coordinators: @autoclosure () -> [NodeID]) -> NodeID? {
        if let preferred, !tried.contains(preferred) {
            self.preferred = nil
            return preferred
        }
        preferred = nil
        return coordinators().first { !tried.contains($0) }
    }

    package mutating func redirected(from node: NodeID, to leader: NodeID?) {
        tried.insert(node)
        guard let leader, leader != node, redirectCount < 4 else { return }
        redirectCount += 1
        // A node that was not the leader a moment ago may have been elected since.
        tried.remove(leader)
        preferred = leader
    }

    package mutating func failed(_ node: NodeID) { tried.insert(node) }

    /// - Returns: Milliseconds to wait before the next round.
    package mutating func roundEnded(using random: inout some RandomNumberGenerator) -> Int {
        tried = []
        redirectCount = 0
        let delay = ClusterViewLimits.retryBackoff.delay(afterRetries: retries)
        retries += 1
        return Int(Backoff.equalJitter(delay, using: &random).wholeMilliseconds)
    }
}

/// The fields that all replies of the catalogue share.
package protocol CatalogueReply: SwiftProtobuf.Message {
    var status: ProtoCatalogueStatus { get }
    /// NodeID; empty where it is not known.
    var leader: Data { get }
}

extension ProtoProposeReply: CatalogueReply {}
extension ProtoQueryReply: CatalogueReply {}
extension ProtoControlReply: CatalogueReply {}
extension ProtoSweepReply: CatalogueReply {}
extension ProtoHeartbeatReply: CatalogueReply {}
extension ProtoWatchReply: CatalogueReply {}
