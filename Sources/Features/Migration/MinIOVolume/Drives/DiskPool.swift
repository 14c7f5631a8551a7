import Core
import Migration
import Synchronization

/// The threads that read a volume. Each starts when it is first needed.
final class DiskPool: Sendable {
    private let threads = (0..<VolumeLimits.threads).map {
        DiskThread(name: "minio-volume-\($0)", jobCountMax: VolumeLimits.jobsPerThread)
    }
    private let loads = Mutex([Int](repeating: 0, count: VolumeLimits.threads))

    deinit { for thread in threads { thread.stop() } }

    /// A cancelled caller does not wait for `body`, which a stalled drive can block.
    func run<Value: Sendable>(
        _ body: @escaping @Sendable () throws -> Value
    ) async throws(SourceError) -> Value {
        let cancelled = SourceError.unavailable("the read of MinIO's drives was cancelled")
        guard !Task.isCancelled else { throw cancelled }
        let index = loads.withLock { loads in
            let index = loads.firstIndex(of: loads.min() ?? 0) ?? 0
            loads[index] += 1
            return index
        }
        let (results, continuation) = AsyncStream.makeStream(
            of: Result<Value, SourceError>.self, bufferingPolicy: .bufferingNewest(1))
        let finish: @Sendable (Result<Value, SourceError>) -> Void = { result in
            self.loads.withLock { $0[index] -= 1 }
            continuation.yield(result)
        }
        let isQueued = threads[index].offer {
            finish(Result(catching: body).mapError(SourceError.init(reading:)))
        }
        if !isQueued { finish(.failure(.unavailable("too many reads wait for MinIO's drives"))) }
        for await result in results { return try result.get() }
        throw cancelled
    }
}
