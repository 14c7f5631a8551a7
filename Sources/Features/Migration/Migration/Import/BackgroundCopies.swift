import Core
import ObjectStore
import Synchronization

/// Copies that outlive the requests that began them, at most one for each version.
final class BackgroundCopies: Sendable {
    private struct Name: Equatable {
        let bucket: BucketID
        let key: ObjectKey
        let version: VersionID
    }

    private struct Running {
        let name: Name
        let task: Task<Void, Never>
        var waiters: [(id: Int, end: AsyncThrowingStream<Never, any Error>.Continuation)]
    }

    private struct State {
        var running: [Running] = []
        var lastWaiter = 0
    }

    private let state = Mutex(State())

    var count: Int { state.withLock { $0.running.count } }

    /// Begins or joins the copy, and waits for it. Cancellation ends only the wait.
    ///
    /// - Returns: Whether this call began it.
    func run(_ copy: VersionCopy) async throws -> Bool {
        let name = Name(bucket: copy.context.bucket.id, key: copy.key, version: copy.version)
        let (ended, end) = AsyncThrowingStream.makeStream(
            of: Never.self, bufferingPolicy: .bufferingNewest(1))
        let (id, isNew) = try state.withLock { state in
            state.lastWaiter += 1
            let id = state.lastWaiter
            if let index = state.running.firstIndex(where: { $0.name == name }) {
                state.running[index].waiters.append((id, end))
                return (id, false)
            }
            guard state.running.count < ImportBounds.backgroundCopiesMax else {
                throw ObjectStoreError.slowDown("too many objects are being migrated for requests")
            }
            let task = Task { await self.perform(copy, name) }
            state.running.append(Running(name: name, task: task, waiters: [(id, end)]))
            return (id, true)
        }
        defer {
            state.withLock { state in
                for index in state.running.indices {
                    state.running[index].waiters.removeAll { $0.id == id }
                }
            }
        }
        var iterator = ended.makeAsyncIterator()
        _ = try await iterator.next()
        try Task.checkCancellation()
        return isNew
    }

    /// Without a waiter its error is dropped: the pass meets the same version, and reports it.
    private func perform(_ copy: VersionCopy, _ name: Name) async {
        var failure: (any Error)?
        do {
            _ = try await copy.run()
        } catch {
            failure = error
        }
        let waiters = state.withLock { state in
            defer { state.running.removeAll { $0.name == name } }
            return state.running.first { $0.name == name }?.waiters ?? []
        }
        for waiter in waiters { waiter.end.finish(throwing: failure) }
    }

    /// - Parameter bucket: `nil`: all.
    func stop(in bucket: BucketID? = nil) async {
        let tasks = state.withLock { state in
            state.running.filter { bucket == nil || $0.name.bucket == bucket }.map(\.task)
        }
        for task in tasks { task.cancel() }
        for task in tasks { await task.value }
    }
}
