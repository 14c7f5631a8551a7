import Catalogue
import Core
import Foundation
import Messages
import Synchronization
import Testing

@testable import ObjectStore
@testable import ObjectStoreModel

/// A real data range and the model side by side. Both get every command and query, and must agree;
/// the caller gets the real response. The system range is the model's.
final class MirroredCatalogue: CatalogueClient {
    enum Fault: CaseIterable, Sendable {
        case unavailable, lostBeforeApply, lostAfterApply
        /// The first response is lost, and the command is sent again.
        case repeated
    }

    struct State {
        var store: RangeStore
        var nextFault: Fault?
        var leaderSkew: Int64 = 0
        /// Happens once, before the next command.
        var between: (@Sendable () async throws -> Void)?
        /// Chunks that a successful command has referenced.
        var committed: Set<Data> = []
        var failuresSeen: Set<ProtoCatalogueFailure> = []
        var ids: Set<Data> = []
        var hasDiverged = false
    }

    let state: Mutex<State>
    private let model: ModelCatalogue
    private let clocks: TestClocks
    private let directory = FileManager.default.temporaryDirectory.path + "/range-\(UUID())"
    private static let range = RangeID(rawValue: 1)

    init(_ model: ModelCatalogue, clocks: TestClocks) throws {
        (self.model, self.clocks) = (model, clocks)
        try FileManager.default.createDirectory(
            atPath: directory, withIntermediateDirectories: true)
        let store = try RangeStore.open(path: directory + "/range", range: Self.range)
        let raise = ProtoRangeCommand.with {
            ($0.id, $0.timeMs) = (Data(count: 16), clocks.wall.milliseconds)
            $0.raiseFeatureVersion.version = UInt32(FeatureVersion.recovery)
        }
        #expect(try Self.apply(raise, to: store).failure == .none)
        state = Mutex(State(store: store))
    }

    deinit {
        state.withLock { $0.store.close() }
        try? FileManager.default.removeItem(atPath: directory)
    }

    func restart() throws {
        try state.withLock {
            _ = try $0.store.checkpoint()
            $0.store.close()
            $0.store = try RangeStore.open(path: directory + "/range", range: Self.range)
        }
    }

    private static func apply(
        _ command: ProtoRangeCommand, to store: RangeStore
    ) throws -> ProtoRangeResult {
        let entry = CatalogueEntry(
            index: store.appliedIndex + 1, payload: try command.serializedBytes())
        return try ProtoRangeResult(serializedBytes: store.apply([entry], note: nil)[0])
    }

    /// Of the real range alone.
    func localQuery(_ query: ProtoRangeQuery) throws -> ProtoRangeResponse {
        try state.withLock {
            try ProtoRangeResponse(serializedBytes: $0.store.runQuery(query.serializedBytes()))
        }
    }

    private func applyToBoth(
        _ command: ProtoRangeCommand, _ state: inout State, repeats: Bool
    ) throws -> ProtoRangeResult {
        var command = command
        command.leaderTimeMs = clocks.wall.milliseconds + state.leaderSkew
        let real = try Self.apply(command, to: state.store)
        var ids = [0: real.version]
        for (index, outcome) in real.outcomes.enumerated() { ids[index] = outcome.version }
        let markers = real.outcomes.filter { $0.failure == .none && $0.isMarker && !$0.isRemoved }
        for id in real.hasHead ? [real.version] : markers.map(\.version) where !id.isEmpty {
            #expect(state.ids.insert(id).inserted, "a version id is used once")
        }
        let expected = model.state.withLock { [command] in
            $0.apply(command, ids: ids.filter { !$0.value.isEmpty })
        }
        if real.contract(of: command) != expected.contract(of: command) {
            state.hasDiverged = true
            Issue.record("\(command)\nthe range: \(real)\nthe model: \(expected)")
        }
        state.failuresSeen.formUnion([real.failure] + real.outcomes.map(\.failure))
        if real.failure == .none {
            let chunks =
                command.putObject.body.chunked.chunks + command.putPart.part.body.chunked.chunks
            state.committed.formUnion(chunks.map(\.id))
        }
        guard repeats else { return real }
        // By another leader, at another time.
        command.leaderTimeMs += 3 * 86_400_000
        let again = try Self.apply(command, to: state.store)
        #expect(again.failure == real.failure && again.outcomes == real.outcomes)
        return again
    }

    // MARK: CatalogueClient

    func propose(
        _ command: ProtoRangeCommand, bucket: BucketID, deadline: MonotonicTime
    ) async throws(CatalogueClientError) -> ProtoRangeResult {
        let (between, fault) = state.withLock { ($0.between.take(), $0.nextFault.take()) }
        if fault == .unavailable { throw .unavailable("no leader") }
        if fault == .lostBeforeApply { throw .uncertain("the leader has gone") }
        let result: ProtoRangeResult
        do {
            try await between?()
            result = try state.withLock {
                try applyToBoth(command, &$0, repeats: fault == .repeated)
            }
        } catch {
            Issue.record(error)
            throw .unavailable("\(error)")
        }
        if fault == .lostAfterApply { throw .uncertain("the leader has gone") }
        return result
    }

    func query(
        _ query: ProtoRangeQuery, bucket: BucketID, deadline: MonotonicTime
    ) async throws(CatalogueClientError) -> ProtoRangeResponse {
        let real: ProtoRangeResponse
        do { real = try localQuery(query) } catch {
            Issue.record(error)
            throw .unavailable("\(error)")
        }
        switch query.kind {
        case .getObject, .listObjects, .listVersions, .getBucketSettings:
            let expected = model.state.withLock { $0.respond(query) }
            if real.contract != expected.contract {
                state.withLock { $0.hasDiverged = true }
                Issue.record("\(query)\nthe range: \(real)\nthe model: \(expected)")
            }
        default: break
        }
        return real
    }

    func propose(
        system command: ProtoSystemCommand, deadline: MonotonicTime
    ) async throws(CatalogueClientError) -> ProtoSystemResult {
        try await model.propose(system: command, deadline: deadline)
    }

    func query(
        system query: ProtoSystemQuery, deadline: MonotonicTime
    ) async throws(CatalogueClientError) -> ProtoSystemResponse {
        try await model.query(system: query, deadline: deadline)
    }
}

extension ProtoRangeResult {
    /// What callers rely on.
    fileprivate func contract(of command: ProtoRangeCommand) -> Self {
        var result = Self()
        result.failure = failure
        switch command.kind {
        case .putObject, .completeUpload:
            guard failure == .none else { break }
            (result.head, result.version, result.versioning) = (head, version, versioning)
            result.head.nullSequence = 0
            result.defaultRetention = defaultRetention
        case .replaceHead, .setObjectAccess, .updateVersion:
            // Each of these makes the caller read the version again.
            let conflicts: [ProtoCatalogueFailure] = [
                .preconditionFailed, .noSuchKey, .noSuchVersion, .isDeleteMarker, .needsNewVersion,
            ]
            if conflicts.contains(failure) { result.failure = .versionChanged }
        default:
            result.outcomes = outcomes.map { outcome in
                outcome.isMarker || outcome.isRemoved
                    ? outcome : .with { $0.failure = outcome.failure }
            }
        }
        return result
    }
}

extension ProtoRangeResponse {
    /// Without the text for people, and the range's own bookkeeping.
    fileprivate var contract: Self {
        var response = self
        response.detail = ""
        if case .object(let found) = kind {
            if found.tags.tags.isEmpty { response.object.clearTags() }
            response.object.head.nullSequence = 0
        }
        return response
    }
}
