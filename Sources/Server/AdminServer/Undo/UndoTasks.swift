import Core
import ObjectStore
import S3
import Synchronization

/// Runs the pages of restores and rewinds beyond the requests that began them, because copying a
/// large object takes longer than a load balancer waits. A page is cancelled when its client stops
/// asking for it.
final class UndoTasks: Sendable {
    private struct Entry {
        var askedAt: MonotonicTime
        var result: Result<UndoOperation.Page, any Error>?
    }

    private static let countMax: Int = 16
    private static let waitMilliseconds: UInt64 = 10_000
    private static let abandonedMilliseconds: UInt64 = 60_000

    private let clocks: any Clocks
    private let entries = Mutex<[String: Entry]>([:])

    init(clocks: any Clocks) { self.clocks = clocks }

    /// Starts the page with this name, unless it is running, and waits for it for a while.
    ///
    /// - Returns: `nil` if it is still running.
    func page(
        named name: String, _ run: @escaping @Sendable () async throws -> UndoOperation.Page
    ) async throws -> UndoOperation.Page? {
        let began: MonotonicTime = clocks.monotonic
        if try register(name, at: began) { Task { await supervise(name, run) } }
        while true {
            let result: Result<UndoOperation.Page, any Error>? = entries.withLock { entries in
                guard let entry = entries[name] else { return .failure(S3Error(.slowDown)) }
                if entry.result != nil { entries[name] = nil }
                return entry.result
            }
            if let result { return try result.get() }
            let waited: UInt64 = clocks.monotonic.milliseconds - began.milliseconds
            guard waited < Self.waitMilliseconds else { return nil }
            try await clocks.sleep(for: .milliseconds(1 + waited / 16))
        }
    }

    /// - Returns: Whether the page is new.
    private func register(_ name: String, at now: MonotonicTime) throws -> Bool {
        try entries.withLock { entries in
            // A result that its client has not fetched in time is out of date.
            entries = entries.filter {
                $1.result == nil || !isOlder($1, than: Self.waitMilliseconds)
            }
            let isNew: Bool = entries[name] == nil
            guard !isNew || entries.count < Self.countMax else {
                throw S3Error(.slowDown, "Too many restores and rewinds are running.")
            }
            entries[name, default: Entry(askedAt: now)].askedAt = now
            return isNew
        }
    }

    private func isOlder(_ entry: Entry, than milliseconds: UInt64) -> Bool {
        clocks.monotonic.milliseconds > entry.askedAt.milliseconds + Self.waitMilliseconds
            + milliseconds
    }

    private func supervise(
        _ name: String, _ run: @escaping @Sendable () async throws -> UndoOperation.Page
    ) async {
        await withTaskGroup(of: Void.self) { group in
            group.addTask {
                let result: Result<UndoOperation.Page, any Error>
                do { result = .success(try await run()) } catch { result = .failure(error) }
                self.entries.withLock {
                    if Task.isCancelled { $0[name] = nil } else { $0[name]?.result = result }
                }
            }
            group.addTask {
                while (try? await self.clocks.sleep(for: .seconds(5))) != nil,
                    let entry = self.entries.withLock({ $0[name] }),
                    !self.isOlder(entry, than: Self.abandonedMilliseconds)
                {}
            }
            await group.next()
            group.cancelAll()
        }
    }
}
