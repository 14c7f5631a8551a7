import Core
import Foundation
import Synchronization

/// Checks that the disk under the data directory still works, by periodically writing and syncing a
/// small file. It detects both I/O errors and a disk that hangs.
///
/// A full disk does not count as failed: reads continue, and the roles refuse writes themselves.
final class DiskProbe: Sendable {
    static let pause = Duration.seconds(10)
    /// A probe that takes this long counts as hung. It exceeds a sync on a disk that is merely
    /// busy.
    static let timeoutMilliseconds: UInt64 = 30_000

    private struct State {
        /// When the probe in flight began; `nil` if there is none.
        var beganAt: MonotonicTime?
        var failure: String?
    }

    private let clocks: any Clocks
    private let write: @Sendable () throws(DurableFileError) -> Void
    private let thread = DiskThread(name: "disk-probe", jobCountMax: 1)
    private let state = Mutex(State())
    private let isDue = Mutex<@Sendable () -> Bool>({ true })

    /// - Parameter write: The blocking write that tests the disk.
    init(clocks: any Clocks, write: @escaping @Sendable () throws(DurableFileError) -> Void) {
        self.clocks = clocks
        self.write = write
    }

    /// Probes by replacing a file.
    convenience init(
        _ directory: DataDirectory, name: String = "node.json.probe", clocks: any Clocks
    ) {
        let path = directory.path(of: name)
        self.init(clocks: clocks) { () throws(DurableFileError) in
            try DurableFile.replace(path, with: Array("probe".utf8))
        }
    }

    deinit { thread.stop() }

    /// What is wrong with the disk, for operators; `nil` if no problem is known.
    var problem: String? { fault.map { "the disk of DATA_PATH \($0)" } }

    /// ``problem`` without the words that name the disk.
    var fault: String? {
        let state = state.withLock { $0 }
        if let failure = state.failure { return "failed: \(failure)" }
        guard let beganAt = state.beganAt else { return nil }
        let age = clocks.monotonic.milliseconds - beganAt.milliseconds
        guard age >= Self.timeoutMilliseconds else { return nil }
        return "has not responded for \(age / 1000) s"
    }

    /// Lets `isDue` decide which of the periodic probes are made, while none has failed.
    func skipProbes(unless isDue: @escaping @Sendable () -> Bool) {
        self.isDue.withLock { $0 = isDue }
    }

    /// Probes until cancelled.
    func run() async {
        while !Task.isCancelled {
            begin()
            try? await SystemClocks().tick(every: Self.pause)
        }
    }

    /// Begins a probe unless one is in flight, so that probes do not pile up on a hung disk.
    func begin() {
        guard isDue.withLock({ $0 })() || state.withLock({ $0.failure != nil }) else { return }
        let now = clocks.monotonic
        let isFirst = state.withLock { state in
            if state.beganAt != nil { return false }
            state.beganAt = now
            return true
        }
        guard isFirst else { return }
        let isQueued = thread.offer { [self] in
            let failure = attempt()
            state.withLock { $0 = State(beganAt: nil, failure: failure) }
        }
        precondition(isQueued, "one probe is under way at a time, and the thread was not stopped")
    }

    private func attempt() -> String? {
        do {
            try write()
            return nil
        } catch {
            // Running out of file descriptors says nothing about the disk.
            if error.code == EMFILE || error.code == ENFILE { return nil }
            return Self.isFull(error.code) ? nil : "\(error)"
        }
    }

    static func isFull(_ code: Int32) -> Bool { code == ENOSPC || code == EDQUOT }
}
