import Catalogue
import Core
import Foundation
import Messages
import NIOCore
import Wire

/// Has a second replica confirm an answer on which something is to be deleted (decision 61).
protocol Witnessing: Sendable {
    /// To be called by the range's leader, after it has read its own answer.
    ///
    /// - Parameter agrees: Judges another replica's answer, which may be of a later state.
    /// - Returns: The answer that agreed; `nil` if the only replica has passed its own checks.
    /// - Throws: If nothing may be deleted now.
    @discardableResult
    func confirm(
        _ query: ProtoRangeQuery, of range: RangeID, agrees: (ProtoRangeAnswer) -> Bool
    ) async throws -> ProtoRangeAnswer?
}

/// Why nothing is deleted now.
enum Unconfirmed: String, Error, CustomStringConvertible {
    case damaged = "the local catalogue replica is damaged"
    case unchecked = "the only catalogue replica has yet to pass an integrity check"
    case disputed = "no other catalogue replica gives the same answer"
    case unreachable = "no other catalogue replica has confirmed the answer"
    case outdated = "the other coordinators run an older release, which confirms no deletion"

    var description: String { rawValue }
}

struct Witnesses: Witnessing {
    private static let timeout: TimeAmount = .seconds(3)

    let context: CoordinatorContext
    let checks: ReplicaChecks

    private var consensus: any RunningConsensus { context.consensus }

    func confirm(
        _ query: ProtoRangeQuery, of range: RangeID, agrees: (ProtoRangeAnswer) -> Bool
    ) async throws -> ProtoRangeAnswer? {
        try await confirm(query.serializedData(), of: range, heedsHold: true) {
            agrees(try ProtoRangeAnswer(serializedBytes: $0))
        }.map { try ProtoRangeAnswer(serializedBytes: $0) }
    }

    func addRoutes(to routes: inout WireRoutes) {
        routes.on(.confirmedQuery) { call in call.respond { try await answerQuery($0) } }
        consensus.confirmRefusals { await isUnreferenced($1, in: $0) }
    }

    /// The witness's part.
    func answer(_ request: ProtoWitnessRequest, of range: RangeID) async throws -> Data {
        let deadline: NIODeadline = consensus.commitDeadline(Self.timeout)
        var backoff = Backoff(from: .milliseconds(1), to: .milliseconds(128))
        while let store = consensus.store(of: range), consensus.now < deadline {
            if store.appliedIndex >= request.index {
                return Data(try await consensus.localAnswer(range, Array(request.query)))
            }
            try await context.clocks.sleep(for: backoff.next())
        }
        throw WireFailure(.unavailable, "its replica of \(range) is damaged or behind")
    }

    private func answerQuery(_ call: ServerCall) async throws -> ProtoQueryReply {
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
            // A coordinator has its own copy of the hold.
            _ = try await confirm(request.query, of: range, heedsHold: call.peer.role == .gateway) {
                $0 == reply.answer
            }
        } catch let error as Unconfirmed {
            throw WireFailure(.unavailable, "\(error)")
        }
        return reply
    }

    /// Beside older coordinators a refusal stands, as it does in their release.
    private func isUnreferenced(_ chunk: Data, in range: RangeID) async -> Bool {
        do {
            let query: Data = try ProtoRangeQuery.with {
                ($0.findUnnamed.chunks, $0.findUnnamed.ignoresFence) = ([chunk], true)
            }.serializedData()
            func agrees(_ answer: Data) throws -> Bool {
                try ProtoRangeAnswer(serializedBytes: answer).unnamed.chunks == [chunk]
            }
            guard try agrees(Data(await consensus.localAnswer(range, Array(query)))) else {
                return false
            }
            _ = try await confirm(query, of: range, heedsHold: false, agrees: agrees)
            return true
        } catch {
            return error as? Unconfirmed == .outdated
        }
    }

    private func confirm(
        _ query: Data, of range: RangeID, heedsHold: Bool, agrees: (Data) throws -> Bool
    ) async throws -> Data? {
        guard let store = consensus.store(of: range), let group = await consensus.state(of: range)
        else { throw Unconfirmed.damaged }
        let request = ProtoDigestRequest.with {
            ($0.range, $0.witness.query) = (range.rawValue, query)
            $0.witness.index = store.appliedIndex
        }
        let voters: [NodeID] = group.voters.filter { $0 != context.me }
        let others: [NodeID] =
            voters.filter { !group.behind.contains($0) }
            + group.learners.filter(\.value).keys.sorted() + voters.filter(group.behind.contains)
        await consensus.announceCommit(of: range)
        var failure: Unconfirmed = .unreachable
        for node in others {
            guard let reply = await ask(node, request, &failure) else { continue }
            if heedsHold, reply.isOnHold { continue }
            if try agrees(reply.answer) { return reply.answer }
            failure = .disputed
            // Unless a write has changed the answer, one of the two is damaged.
            if try agrees(Data(await consensus.localAnswer(range, Array(query)))) {
                checks.requestComparison(of: range)
            }
        }
        guard voters.isEmpty, failure != .disputed else { throw failure }
        if !store.hasChecksums { try await checks.requireRecentPass(of: range) }
        return nil
    }

    private func ask(
        _ node: NodeID, _ request: ProtoDigestRequest, _ failure: inout Unconfirmed
    ) async -> ProtoDigestReply? {
        do {
            return try await context.pool.call(
                .digest, to: node, request, deadline: consensus.commitDeadline(Self.timeout))
        } catch {
            if case .remote(let remote) = error, failure == .unreachable,
                remote.code == .badRequest || remote.code == .unknownMethod
            {
                failure = .outdated
            }
            return nil
        }
    }
}
