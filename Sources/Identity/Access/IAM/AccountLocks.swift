import ObjectStore
import S3
import Synchronization

/// Runs one gateway's IAM changes to an account one at a time. Each commits only on the revision
/// that it read, so of many concurrent ones all but one would have to be repeated.
final class AccountLocks: Sendable {
    /// An account has an entry while its lock is held.
    private let waiters = Mutex<[String: FairQueue<CheckedContinuation<Bool, Never>>]>([:])

    /// - Parameter body: Must end within a deadline of its own.
    /// - Throws: `SlowDown` if too many wait already.
    func withLock<Value>(
        of account: String, for client: QueueClient, _ body: () async throws -> Value
    ) async throws -> Value {
        let isAcquired = await withCheckedContinuation { continuation in
            waiters.withLock { waiters in
                guard waiters[account] != nil else {
                    waiters[account] = FairQueue()
                    return continuation.resume(returning: true)
                }
                let refused = waiters[account]?.add(
                    continuation, of: client, countMax: AccessLimits.iamChangesWaitingMax)
                refused?.resume(returning: false)
            }
        }
        guard isAcquired else { throw Self.contended }
        defer { release(account) }
        return try await body()
    }

    private func release(_ account: String) {
        waiters.withLock { waiters in
            if waiters[account]?.isEmpty == true {
                waiters[account] = nil
            } else {
                waiters[account]?.removeFirst().resume(returning: true)
            }
        }
    }

    static let contended = S3Error(
        .slowDown, "Too many IAM changes of this account are in progress. Retry the request.")
}
