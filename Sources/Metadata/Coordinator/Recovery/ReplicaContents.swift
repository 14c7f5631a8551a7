import Catalogue
import Core
import Messages
import Raft
import RaftLog

/// The catalogue history in a stopped coordinator's directory, read without changing any data. It
/// is used to choose among replicas, by whether one contains every change of another.
///
/// Comparing Raft terms would not do: outdated replicas that have held elections have higher ones.
package struct ReplicaContents: Sendable {
    /// The end of one range's history.
    struct History: Equatable, Sendable {
        struct Entry: Equatable, Sendable {
            var term: UInt64
            /// The command's checksum; `nil` for an entry that changes no data, such as the no-op
            /// of a new leader.
            var command: UInt32?
        }

        /// The position just before `entries`. Entries up to it exist only in the catalogue's file.
        var baseIndex: UInt64
        var baseTerm: UInt64
        var entries: [Entry] = []
        /// The catalogue's timeline, which changes with each rollback or restore; `nil` if its file
        /// cannot be read.
        var timeline: UInt64?

        var lastIndex: UInt64 { baseIndex + UInt64(entries.count) }

        private func entry(at index: UInt64) -> Entry? {
            index > baseIndex && index <= lastIndex ? entries[Int(index - baseIndex - 1)] : nil
        }

        /// Whether this history certainly has every change of the other.
        func contains(_ other: History) -> Bool {
            if other.baseIndex == 0, other.entries.allSatisfy({ $0.command == nil }) { return true }
            // After a rollback, both sides continue from the same term, so equal terms prove
            // nothing.
            if let timeline, let others = other.timeline, timeline != others { return false }
            // The logs must overlap and agree there, or nothing proves that they share a past.
            var shared: UInt64 = max(baseIndex, other.baseIndex)
            guard shared <= min(lastIndex, other.lastIndex),
                entry(at: shared)?.term ?? baseTerm == other.entry(at: shared)?.term
                    ?? other.baseTerm
            else { return false }
            while let own = entry(at: shared + 1), own == other.entry(at: shared + 1) {
                shared += 1
            }
            return other.entries.dropFirst(Int(shared - other.baseIndex))
                .allSatisfy { $0.command == nil }
        }
    }

    package let path: String
    /// Whether its Raft log can be read. If not, each history is only the applied index and term of
    /// the range's file.
    package private(set) var hasLog: Bool = false
    private(set) var histories: [RangeID: History] = [:]

    /// Blocks.
    package init(at path: String) {
        self.path = path
        let system: ProtoChanges? = Self.system(at: path)
        if let fromLog = try? Self.histories(inLogAt: path, on: system?.timeline), !fromLog.isEmpty
        {
            histories = fromLog
            hasLog = true
            return
        }
        for range in system.map(CatalogueRebuild.ranges) ?? [] {
            guard let file = try? CatalogueFiles.position(of: Self.file(of: range, at: path)),
                let note = StoreNote(bytes: file.note)
            else { continue }
            histories[range] = History(
                baseIndex: file.appliedIndex, baseTerm: note.term.rawValue,
                timeline: system?.timeline)
        }
    }

    /// Whether the history of any range can be read.
    package var isReadable: Bool { !histories.isEmpty }

    /// Whether this replica certainly has every change of the other, in all ranges.
    package func contains(_ other: ReplicaContents) -> Bool {
        other.histories.allSatisfy { range, history in
            (histories[range] ?? History(baseIndex: 0, baseTerm: 0)).contains(history)
        }
    }

    /// A description of its buckets and objects for the operator. It omits the latest changes,
    /// which only the log has. Blocks.
    package var summary: String {
        let entries: String = "\(histories.values.reduce(0) { $0 + $1.lastIndex }) log entries"
        guard let system = Self.system(at: path) else { return entries + "; its files are damaged" }
        var objects: UInt64 = 0
        var bytes: UInt64 = 0
        var damaged: Int = 0
        for range in CatalogueRebuild.ranges(of: system).dropFirst() {
            do {
                let file: RangeExport = try RangeExport(
                    path: Self.file(of: range, at: path), isStopped: true)
                for usage in try system.buckets.map({ try file.bucket($0.id).usage }) {
                    objects &+= usage.objectCount
                    bytes &+= usage.objectBytes
                }
            } catch {
                damaged += 1
            }
        }
        let size: String = ByteSize.format(Int(clamping: bytes))
        return "\(Self.count(system.buckets.count, "bucket")), \(Self.count(objects, "object")) "
            + "(\(size)), \(Self.count(system.accessKeys.count, "access key")), \(entries)"
            + (damaged > 0 ? "; \(Self.count(damaged, "range")) cannot be counted" : "")
    }

    private static func count(_ number: some BinaryInteger, _ noun: String) -> String {
        "\(number) \(noun)\(number == 1 ? "" : "s")"
    }

    /// The timeline of the catalogue in a data directory; `nil` if the system range's file cannot
    /// be read. Blocks.
    package static func timeline(at path: String) -> UInt64? { system(at: path)?.timeline }

    private static func system(at path: String) -> ProtoChanges? {
        try? SystemExport(path: file(of: .system, at: path), isStopped: true).state
    }

    private static func file(of range: RangeID, at path: String) -> String {
        "\(path)/catalogue/\(range).sqlite"
    }

    /// Whether losing the command would lose data. Any leader, even an outdated one that refuses
    /// all requests, records node reports and its own counts. The next leader derives those again.
    private static func isChange(_ command: [UInt8], in range: RangeID) -> Bool {
        guard !command.isEmpty else { return false }
        guard range == .system else {
            switch (try? ProtoRangeCommand(serializedBytes: command))?.kind {
            case .raiseSweepFence, .digestSpan, .countUsage, .saveCensus, .finishCensus:
                return false
            default: return true
            }
        }
        switch (try? ProtoSystemCommand(serializedBytes: command))?.kind {
        case .putNode, .raiseDiskMarks, .digestSpan, .requestCensus: return false
        default: return true
        }
    }

    private static func histories(inLogAt path: String, on timeline: UInt64?) throws
        -> [RangeID: History]
    {
        let log: RaftLog = try RaftLog(
            disk: ReadOnlyLogDisk(real: FileDisk(directory: path + "/raft-log")), seed: 0)
        defer { log.close() }
        var histories: [RangeID: History] = [:]
        for (range, group) in log.groups {
            let base: LogPosition = group.mark.position
            var history = History(
                baseIndex: base.index.rawValue, baseTerm: base.term.rawValue, timeline: timeline)
            while history.lastIndex < group.last.index.rawValue {
                let entries: [RaftEntry] = try log.entries(
                    range, from: LogIndex(rawValue: history.lastIndex + 1), bytesMax: 4 << 20)
                guard !entries.isEmpty else { throw RebuildError.logUnusable("it ends early") }
                history.entries += entries.map {
                    History.Entry(
                        term: $0.term.rawValue,
                        command: isChange($0.command, in: range) ? CRC32C.of($0.command) : nil)
                }
            }
            histories[range] = history
        }
        return histories
    }
}
