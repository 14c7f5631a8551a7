/// Runs `body` even if this task is cancelled, but not so long that it delays a shutdown.
package func despiteCancellation(_ body: @escaping @Sendable () async throws -> Void) async throws {
    let work = Task { try await body() }
    let timer = Task {
        try await Task.sleep(for: BackupLimits.cleanUpTimeout)
        work.cancel()
    }
    defer { timer.cancel() }
    do {
        try await work.value
    } catch {
        throw work.isCancelled ? BackupError.source("the operation timed out") : error
    }
}
