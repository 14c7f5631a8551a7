import Catalogue
import ClusterView
import Core
import Foundation
import Messages
import Raft
import RaftLog
import SwiftProtobuf

/// Temporary copies of the catalogue's SQLite files, one *store* per range (Raft group). The
/// commands `restore` and `recover` edit them through ``CatalogueRebuild`` before they replace the
/// originals. One store is open at a time, so memory does not grow with the number of ranges. All
/// methods block.
///
/// The copies come from a backup, or from a *survivor*: a stopped coordinator whose data remains.
/// Each store records its applied index, and in a `StoreNote` the Raft term and membership at that
/// index. A Raft log's `mark` is the position just before its first entry.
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

    /// Replays the survivor's log without loss, and throws if the log has a gap after the store's
    /// applied index or contradicts the store. Use it for an intact file, and for repairs that must
    /// lose nothing.
    ///
    /// It applies every entry that the store lacks. Some may never have been committed, but others
    /// were acknowledged to clients, and the log does not distinguish them.
    func replayExactly(of range: RangeID, from log: RaftLog) throws {
        try withStore(range) { store in
            let found: GroupRecovery
            do throws(RaftHostError) {
                guard log.group(range) != nil else { throw .logLost(range) }
                // `first` is the membership of a new group. It is irrelevant here, since the group
                // exists.
                found = try GroupRecovery(range: range, first: .none, store: store, log: log)
            } catch { throw RebuildError.logUnusable("\(error)") }
            try Self.apply(found.recovery.entries, to: store)
        }
    }

    /// Replays as much of the log as possible. Use it instead of `replayExactly` as the last
    /// resort, once no lossless repair has worked and the store is a salvaged file or an older
    /// copy.
    ///
    /// If the log begins after the store's applied index, the entries in between are lost. The
    /// later ones may hold acknowledged writes, so they are still applied, renumbered to follow the
    /// store. The result may not be a state that the range ever had (a deleted object can return),
    /// so `dstnode recover` commits it only with `--accept-loss`. Nothing is applied if the log and
    /// the store have different terms at the applied index, since their histories have diverged.
    ///
    /// - Returns: The span of entries that was lost; empty if none is known to be lost.
    func replayWithLoss(of range: RangeID, from log: RaftLog?) throws -> [RepairFinding] {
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
            // The membership does not matter, because `makeSoleVoter` replaces it.
            let note = StoreNote(term: batch[batch.endIndex - 1].term, membership: .none)
            let entries = zip((store.appliedIndex + 1)..., batch).map {
                CatalogueEntry(index: $0, payload: $1.command)
            }
            _ = try store.apply(entries, note: note.bytes)
        }
    }

    /// Appends the entries that make `voter` the range's only member, in a new term. It also raises
    /// an older feature version to `FeatureVersion.floor`, so releases before that can no longer
    /// run the cluster.
    ///
    /// - Parameter timeline: The command that begins a new *timeline* (a history that continues
    ///   from an older catalogue) and pauses background deletion. `nil` except for the system
    ///   range.
    /// - Returns: The position and membership of the last entry, after which the new Raft log
    ///   starts.
    func makeSoleVoter(
        of range: RangeID, voter: NodeID, timeline: ProtoBeginTimeline?
    ) throws -> SnapshotMark {
        try withStore(range) { store in
            guard store.appliedIndex > 0, let old = StoreNote(bytes: store.note) else {
                throw RebuildError.noReplica(range)
            }
            let version = UInt32(FeatureVersion.floor)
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
