import Catalogue
import Core
import Foundation
import Messages
import NIOCore
import Wire

/// Has a *witness*, a second catalogue replica, confirm a query result before a background job
/// deletes anything because of it. Undetected damage in the leader's replica could otherwise cause
/// the deletion of live data (decision 61).
protocol Witnessing: Sendable {
    /// The range's leader calls this after it has run the query on its own replica.
    ///
    /// - Parameter agrees: Whether a witness's response, which may reflect a later state, supports
    ///   the deletion.
    /// - Returns: The response that agreed. `nil` if there is no witness and this node is the only
    ///   voter, whose replica has page checksums or has passed a recent integrity check. The caller
    ///   may then delete on its own result.
    /// - Throws: If nothing may be deleted at present.
    @discardableResult
    func confirm(
        _ query: ProtoRangeQuery, of range: RangeID, agrees: (ProtoRangeResponse) -> Bool
    ) async throws -> ProtoRangeResponse?
}

/// Why a deletion could not be confirmed.
enum Unconfirmed: String, Error, CustomStringConvertible {
    case damaged = "the local catalogue replica is damaged"
    case unchecked = "the only catalogue replica has yet to pass an integrity check"
    case disputed = "no other catalogue replica gives the same answer"
    case unreachable = "no other catalogue replica has confirmed the answer"

    var description: String { rawValue }
}

/// Implements both sides of a confirmation: the leader's request and the witness's response. A
/// witness is another coordinator's replica, which runs the same query.
struct Witnesses: Witnessing {
    private static let timeout: TimeAmount = .seconds(3)

    let context: CoordinatorContext
    let checks: ReplicaChecks

    private var consensus: any RunningConsensus { context.consensus }

    func confirm(
        _ query: ProtoRangeQuery, of range: RangeID, agrees: (ProtoRangeResponse) -> Bool
    ) async throws -> ProtoRangeResponse? {
        try await confirm(query.serializedData(), of: range, heedsHold: true) {
            agrees(try ProtoRangeResponse(serializedBytes: $0))
        }.map { try ProtoRangeResponse(serializedBytes: $0) }
    }

    /// Also installs the check that `consensus` runs before it reports a write as refused.
    func addRoutes(to routes: inout WireRoutes) {
        routes.on(.confirmedQuery) { call in call.respond { try await handleQuery($0) } }
        consensus.confirmRefusals { await isUnreferenced($1, in: $0) }
    }

    /// Runs the query as a witness, once this replica has applied as much as the leader's had.
    func handle(_ request: ProtoWitnessRequest, of range: RangeID) async throws -> Data {
        let deadline: NIODeadline = consensus.commitDeadline(Self.timeout)
        var backoff = Backoff(from: .milliseconds(1), to: .milliseconds(128))
        while let store = consensus.store(of: range), consensus.now < deadline {
            if store.appliedIndex >= request.index {
                return Data(try await consensus.localQuery(range, Array(request.query)))
            }
            try await context.clocks.sleep(for: backoff.next())
        }
        throw WireFailure(.unavailable, "its replica of \(range) is damaged or behind")
    }

    /// Serves another node's request for a query result that a witness has confirmed.
    private func handleQuery(_ call: ServerCall) async throws -> ProtoQueryReply {
        let request: ProtoQueryRequest = try call.decode()
        try CatalogueAccess.check(request, from: call.peer.role)
        let range = RangeID(rawValue: request.range)
        if let refusal = consensus.refusal(of: range, seenIndex: request.seenIndex) {
            return ProtoQueryReply(refusal)
        }
        let reply = ProtoQueryReply(
            await consensus.query(range, Array(request.query), deadline: call.deadline))
        guard reply.status == .done else { return reply }
        do {
            // A gateway relies on the witness to check for a hold, the pause of all background
            // deletion. A coordinator checks its own replica of the system range.
            _ = try await confirm(request.query, of: range, heedsHold: call.peer.role == .gateway) {
                $0 == reply.response
            }
        } catch let error as Unconfirmed {
            throw WireFailure(.unavailable, "\(error)")
        }
        return reply
    }

    /// Whether the chunk of a refused write is confirmed as unreferenced (`RefusedWrite`).
    private func isUnreferenced(_ chunk: Data, in range: RangeID) async -> Bool {
        do {
            let query: Data = try ProtoRangeQuery.with {
                $0.findUnreferenced.chunks = [chunk]
                $0.findUnreferenced.ignoresFence = true
            }.serializedData()
            func agrees(_ response: Data) throws -> Bool {
                try ProtoRangeResponse(serializedBytes: response).unreferenced.chunks == [chunk]
            }
            guard try agrees(Data(await consensus.localQuery(range, Array(query)))) else {
                return false
            }
            _ = try await confirm(query, of: range, heedsHold: false, agrees: agrees)
            return true
        } catch {
            return false
        }
    }

    /// Tries up-to-date voters first, then learners, then lagging voters, until one agrees.
    ///
    /// - Parameter heedsHold: Whether to ignore a witness that reports the cluster as on hold,
    ///   which pauses all background deletion.
    private func confirm(
        _ query: Data, of range: RangeID, heedsHold: Bool, agrees: (Data) throws -> Bool
    ) async throws -> Data? {
        guard let store = consensus.store(of: range), let group = await consensus.state(of: range)
        else { throw Unconfirmed.damaged }
        let request = ProtoDigestRequest.with {
            $0.range = range.rawValue
            $0.witness.query = query
            $0.witness.index = store.appliedIndex
        }
        let voters: [NodeID] = group.voters.filter { $0 != context.me }
        let others: [NodeID] =
            voters.filter { !group.behind.contains($0) }
            + group.learners.filter(\.value).keys.sorted() + voters.filter(group.behind.contains)
        await consensus.announceCommit(of: range)
        var failure: Unconfirmed = .unreachable
        for node in others {
            let deadline = consensus.commitDeadline(Self.timeout)
            guard
                let reply: ProtoDigestReply = try? await context.pool.call(
                    .digest, to: node, request, deadline: deadline)
            else { continue }
            if heedsHold, reply.isOnHold { continue }
            if try agrees(reply.response) { return reply.response }
            failure = .disputed
            // If the local result is unchanged, no write explains the difference, so one of the two
            // replicas is damaged.
            if try agrees(Data(await consensus.localQuery(range, Array(query)))) {
                checks.requestComparison(of: range)
            }
        }
        // No witness agreed. Only a sole voter that no learner contradicts may go on, and only if
        // page checksums or a recent integrity check would have revealed corruption.
        guard voters.isEmpty, failure != .disputed else { throw failure }
        if !store.hasChecksums { try await checks.requireRecentPass(of: range) }
        return nil
    }
}
