import Core
import Foundation
import Logging
import Messages
import Synchronization

/// The newest state of the catalogue that this node has seen. Every watch of a storage node or
/// gateway carries it, so that a leader finds out if its catalogue is older.
///
/// It is kept in the file `catalogue-mark`, which is at most a few seconds behind:
///
/// | offset | bytes | field                             |
/// |-------:|------:|-----------------------------------|
/// |      0 |     1 | format: 1                         |
/// |      1 |     4 | CRC-32C of the rest, big-endian   |
/// |      5 |     n | a serialized `CatalogueMark`      |
package final class HighWaterMark: Sendable {
    private struct State {
        var mark: ProtoCatalogueMark
        var saved: ProtoCatalogueMark
        var savedAt: MonotonicTime?
        var isSaving = false
        var problem: String?
    }

    private static let format: UInt8 = 1
    private static let headerBytes = 5

    private let path: String
    private let isSaved: Bool
    private let isLazy: @Sendable () -> Bool
    private let state: Mutex<State>
    /// A slow disk must not delay the watch.
    private let thread = DiskThread(name: "catalogue-mark", jobCountMax: 1)

    /// Reads the file. Without a usable one the node starts with no mark; the other nodes still
    /// have theirs.
    ///
    /// - Parameters:
    ///   - isSaved: `false` keeps later marks in memory only.
    ///   - isLazy: Whether other disks of this process save the same mark, so that this file may be
    ///     a minute behind.
    package init(
        directory: String, isSaved: Bool = true, logger: Logger,
        isLazy: @escaping @Sendable () -> Bool = { false }
    ) {
        self.isLazy = isLazy
        self.isSaved = isSaved
        path = directory + "/catalogue-mark"
        var mark = ProtoCatalogueMark()
        if FileManager.default.fileExists(atPath: path) {
            if let found = FileManager.default.contents(atPath: path).flatMap(Self.decode) {
                mark = found
            } else {
                logger.warning(
                    "the catalogue mark is unreadable: recording a new one",
                    metadata: ["path": "\(path)"])
            }
        }
        state = Mutex(State(mark: mark, saved: mark))
    }

    deinit { thread.stop() }

    package var value: ProtoCatalogueMark { state.withLock { $0.mark } }

    /// Why the file is out of date, for the node's heartbeats.
    var problem: String? { state.withLock { $0.problem } }

    func index(of range: RangeID) -> UInt64 {
        state.withLock { $0.mark.positions.first { $0.range == range.rawValue }?.index ?? 0 }
    }

    /// Adopts the mark of a watch reply.
    ///
    /// - Returns: Why the reply must not be used; `nil` if it may.
    func advance(by reply: ProtoWatchReply, at now: MonotonicTime) -> String? {
        let seen = value
        if (reply.mark.incarnation, reply.mark.timeline) < (seen.incarnation, seen.timeline) {
            return "the leader's catalogue was superseded by a restore or recovery"
        }
        if reply.hasMark { record(reply.mark, at: now) }
        return nil
    }

    /// Replaces the mark, and begins to write it if that is due. Called by one task.
    package func record(_ mark: ProtoCatalogueMark, at now: MonotonicTime) {
        let pause =
            isLazy()
            ? ClusterViewLimits.lazyMarkSaveMilliseconds : ClusterViewLimits.markSaveMilliseconds
        let isDue = state.withLock { state in
            state.mark = mark
            guard isSaved, Self.isSaveDue(state, after: pause, at: now) else { return false }
            (state.isSaving, state.savedAt) = (true, now)
            return true
        }
        if isDue, !thread.offer({ self.save(mark) }) { state.withLock { $0.isSaving = false } }
    }

    private static func isSaveDue(_ state: State, after pause: UInt64, at now: MonotonicTime)
        -> Bool
    {
        guard !state.isSaving, state.mark != state.saved else { return false }
        guard let savedAt = state.savedAt, state.mark.timeline == state.saved.timeline,
            state.mark.incarnation == state.saved.incarnation,
            state.mark.featureVersion == state.saved.featureVersion
        else {
            return true
        }
        return now.milliseconds >= savedAt.milliseconds + pause
    }

    private func save(_ mark: ProtoCatalogueMark) {
        var problem: String?
        do {
            let body: [UInt8] = try mark.serializedBytes()
            try DurableFile.replace(
                path, with: [Self.format] + CRC32C.of(body).bigEndianBytes + body)
        } catch {
            problem = "cannot record the catalogue's position: \(error)"
        }
        state.withLock { state in
            (state.isSaving, state.problem) = (false, problem)
            if problem == nil { state.saved = mark }
        }
    }

    private static func decode(_ file: Data) -> ProtoCatalogueMark? {
        let body = [UInt8](file.dropFirst(headerBytes))
        guard file.starts(with: [format] + CRC32C.of(body).bigEndianBytes) else { return nil }
        return try? ProtoCatalogueMark(serializedBytes: body)
    }
}
