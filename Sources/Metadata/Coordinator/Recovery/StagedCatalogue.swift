import Catalogue
import ClusterView
import Core
import Foundation
import Messages
import Raft
import RaftLog
import SwiftProtobuf

/// The staged copies of the ranges' SQLite files, on which a ``CatalogueRebuild`` works before it
/// commits. One store is open at a time, so memory does not grow with the number of ranges. All
/// methods block.
struct StagedCatalogue {
    let directory: String
    let supportedVersions: SupportedFeatureVersions
    let now: WallTime
    let random: Randomness

    /// How many entries of a survivor's log are applied in one transaction.
    private static let batchCount = 1_024

    func path(of range: RangeID) -> String { directory + "/\(range).sqlite" }

    /// The whole content of the system range.
    func systemState() throws -> ProtoChanges {
        try checkExists(.system)
        let store = try SystemStore.open(
            path: path(of: .system), supportedVersions: supportedVersions)
        defer { store.close() }
        return try store.changes(since: 0)
    }

    func backups() throws -> [ProtoBackupRecord] {
        let query = ProtoSystemQuery.with { $0.listBackups = ProtoListBackups() }
        return try withStore(.system) {
            try ProtoSystemResponse(serializedBytes: $0.runQuery(query.serializedBytes())).backups
                .backups
        }
    }

    /// Applies every entry that the log has and the store lacks. Some may never have been
    /// committed, but others were acknowledged to clients, and the log does not distinguish them.
    func applyTail(of range: RangeID, from log: RaftLog) throws {
        try withStore(range) { store in
            let found: GroupRecovery
            do throws(RaftHostError) {
                guard log.group(range) != nil else { throw .logLost(range) }
                found = try GroupRecovery(range: range, first: .none, store: store, log: log)
            } catch { throw RebuildError.logUnusable("\(error)") }
            try Self.apply(found.recovery.entries, to: store)
        }
    }

    /// Like `applyTail`, for a store that the log may not continue. Entries after a gap are still
    /// applied, but none if the log contradicts the store.
    ///
    /// - Returns: The entries that were lost.
    func applyRest(of range: RangeID, from log: RaftLog?) throws -> [RepairFinding] {
        try withStore(range) { store in
            let applied = store.appliedIndex
            guard let log, let start = log.group(range)?.mark.position.index else { return [] }
            if let term = log.term(range, at: LogIndex(rawValue: applied)),
                term != StoreNote(bytes: store.note)?.term
            {
                return [.lostEntries(after: applied, through: nil)]
            }
            let from = max(start, LogIndex(rawValue: applied)).next
            if from <= log.group(range)?.last.index ?? .zero {
                try Self.apply(try log.entries(range, from: from, bytesMax: .max), to: store)
            }
            return applied < start.rawValue
                ? [.lostEntries(after: applied, through: start.rawValue)] : []
        }
    }

    /// Runs an integrity check.
    ///
    /// - Returns: The store's applied index.
    @discardableResult
    func check(_ range: RangeID) throws -> UInt64 {
        try withStore(range) { store in
            try store.check()
            return store.appliedIndex
        }
    }

    private static func apply(_ tail: [RaftEntry], to store: SQLiteStore) throws {
        for start in stride(from: 0, to: tail.count, by: Self.batchCount) {
            let batch = tail[start..<min(start + Self.batchCount, tail.count)]
            let note = StoreNote(term: batch[batch.endIndex - 1].term, membership: .none)
            let entries = zip((store.appliedIndex + 1)..., batch).map {
                CatalogueEntry(index: $0, payload: $1.command)
            }
            _ = try store.apply(entries, note: note.bytes)
        }
    }

    /// Appends the entries that make `voter` the range's only member, in a new term.
    ///
    /// - Parameter timeline: For the system range.
    /// - Returns: Where the new Raft log starts.
    func makeSoleVoter(
        _ range: RangeID, to voter: NodeID, timeline: ProtoBeginTimeline?
    ) throws -> SnapshotMark {
        try withStore(range) { store in
            guard store.appliedIndex > 0, let old = StoreNote(bytes: store.note) else {
                throw RebuildError.noReplica(range)
            }
            let version = UInt32(FeatureVersion.recovery)
            if range == .system {
                try apply(
                    ProtoSystemCommand.with { $0.raiseFeatureVersion.version = version }, to: store)
            } else {
                try apply(
                    ProtoRangeCommand.with { $0.raiseFeatureVersion.version = version }, to: store)
            }
            if let timeline {
                try apply(ProtoSystemCommand.with { $0.beginTimeline = timeline }, to: store)
            }
            let note = StoreNote(term: old.term.next, membership: Membership(voters: [voter]))
            _ = try store.apply(
                [CatalogueEntry(index: store.appliedIndex + 1, payload: [])], note: note.bytes)
            return note.mark(at: store.appliedIndex)
        }
    }

    private func apply<Command: SyntheticCommand>(
        _ command: Command, to store: any CatalogueStore
    ) throws {
        func run(_ command: Command) throws -> Command.Result {
            let entry = CatalogueEntry(
                index: store.appliedIndex + 1, payload: try command.serializedBytes())
            return try Command.Result(serializedBytes: try store.apply([entry])[0])
        }
        var command = command
        command.id = random.identifier(CommandID.self).data
        command.timeMs = now.milliseconds
        var result = try run(command)
        // Retry with a later timestamp if this clock is behind those that wrote the catalogue.
        if let renewed = command.postdated(after: result) { result = try run(renewed) }
        guard result.failure == .none else {
            throw RebuildError.catalogueUnusable(result.failure.summary(result.detail))
        }
    }

    private func withStore<Value>(
        _ range: RangeID, _ body: (SQLiteStore) throws -> Value
    ) throws -> Value {
        try checkExists(range)
        let store = try SQLiteStore.open(
            range, at: path(of: range), supportedVersions: supportedVersions)
        defer { store.close() }
        let value = try body(store)
        _ = try store.checkpoint()
        return value
    }

    /// Opening a missing file would create an empty range.
    private func checkExists(_ range: RangeID) throws(RebuildError) {
        guard FileManager.default.fileExists(atPath: path(of: range)) else {
            throw .catalogueUnusable("\(range).sqlite is missing")
        }
    }
}

private protocol SyntheticResult: CatalogueResult {
    var detail: String { get }
}

/// A command that the rebuild creates itself and applies directly, without Raft.
private protocol SyntheticCommand: CatalogueCommand {
    associatedtype Result: SyntheticResult
    var id: Data { get set }
}

extension ProtoSystemResult: SyntheticResult {}
extension ProtoRangeResult: SyntheticResult {}

extension ProtoSystemCommand: SyntheticCommand {
    fileprivate typealias Result = ProtoSystemResult
}

extension ProtoRangeCommand: SyntheticCommand {
    fileprivate typealias Result = ProtoRangeResult
}
