import Core
import Messages
import Synchronization

extension ProtoScrubState {
    /// Whether a round of the scrub (the job that verifies every local copy) is in progress.
    ///
    /// - Parameter interval: `SCRUB_INTERVAL`. With `nil`, only a round that an operator has
    ///   requested runs.
    func isRunning(interval: Duration?) -> Bool {
        hasCurrent && (current.isRequested || interval != nil)
    }

    /// Begins a requested round. It replaces a scheduled one, which may have read some copies long
    /// ago.
    mutating func request(at now: WallTime) {
        guard !current.isRequested else { return }
        current = .with {
            $0.startedMs = now.milliseconds
            $0.isRequested = true
        }
    }

    /// Begins a scheduled round if one is due, also when the clock was set back by an interval.
    mutating func beginIfDue(at now: WallTime, interval: Duration?) {
        guard !hasCurrent, let interval else { return }
        let age = now.milliseconds.subtractingReportingOverflow(last.startedMs).partialValue
        guard !hasLast || age.magnitude >= interval.wholeMilliseconds else { return }
        current = .with { $0.startedMs = now.milliseconds }
    }

    mutating func finish(at now: WallTime) {
        last = current
        last.finishedMs = now.milliseconds
        last.position = .init()
        clearCurrent()
    }
}

/// The position and totals of the scrub (``ChunkScrub``), saved in the file `scrub-state` so that a
/// round resumes after a restart.
final class ScrubProgress: Sendable {
    private struct State {
        var scrub = ProtoScrubState()
        var saved = ProtoScrubState()
        var savedAt: UInt64 = 0
    }

    private let files: NodeFiles
    private let clocks: any Clocks
    private let state = Mutex(State())

    init(_ files: NodeFiles, clocks: any Clocks) {
        self.files = files
        self.clocks = clocks
    }

    var value: ProtoScrubState { state.withLock { $0.scrub } }

    func change<Value: Sendable>(_ body: (inout ProtoScrubState) -> Value) -> Value {
        state.withLock { body(&$0.scrub) }
    }

    /// Without a usable file, the scrub starts over.
    func load() async throws {
        let bytes = try await files.run { [files] in files.scrub.read() }
        guard let scrub = bytes.flatMap({ try? ProtoScrubState(serializedBytes: $0) }) else {
            return
        }
        state.withLock {
            $0.scrub = scrub
            $0.saved = scrub
        }
    }

    /// - Parameter isUrgent: Writes any change at once. Otherwise, progress within a round is
    ///   written only every few seconds.
    func save(isUrgent: Bool) async throws {
        try await files.run { [self] in
            let now = state.withLock { $0 }
            let time = clocks.monotonic.milliseconds
            let isDue =
                isUrgent || now.scrub.last != now.saved.last
                || time >= now.savedAt + StorageNodeLimits.scrubSaveMilliseconds
            guard isDue, now.scrub != now.saved else { return }
            try files.scrub.write(try now.scrub.serializedBytes())
            state.withLock {
                $0.saved = now.scrub
                $0.savedAt = time
            }
        }
    }
}
