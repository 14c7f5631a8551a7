import ClusterClient
import Core
import Jobs
import Messages
import Migration
import Synchronization

/// The ledger and the throttle of one tenure of the lease. Thread-safe.
final class MigrationJournal: Sendable {
    private static let throttleRecheckMilliseconds = 200.0

    /// Fences this tenure's writes to the system range.
    let token: UInt64
    private let context: MigrationContext
    private let state: Mutex<MigrationLedger>
    private let throttle = Mutex(JobState())
    private let lastSave = Mutex<Task<Void, any Error>?>(nil)

    init(_ context: MigrationContext, token: UInt64, ledger: MigrationLedger) {
        self.context = context
        self.token = token
        state = Mutex(ledger)
    }

    var ledger: MigrationLedger { state.withLock { $0 } }

    @discardableResult
    func update<Value: Sendable>(_ change: (inout MigrationLedger) -> Value) -> Value {
        state.withLock { change(&$0) }
    }

    func count(_ delta: PassCounts, in bucket: String) {
        update { $0.count(delta, in: bucket) }
    }

    /// Stores the ledger, which renews the lease. Saves run in order, and outlast their caller's
    /// cancellation. After one fails, all later ones do: it might still commit, so the job needs a
    /// new token.
    func save(
        with extra: @escaping @Sendable (inout ProtoRecordMigration) -> Void = { _ in }
    ) async throws {
        let task = lastSave.withLock { last in
            let task = Task { [last] in
                try await last?.value
                var commands = update { $0.takeCommands() }
                extra(&commands[commands.count - 1])
                for var command in commands {
                    command.token = token
                    _ = try await propose(.recordMigration(command))
                }
            }
            last = task
            return task
        }
        try await task.value
    }

    /// For a command that carries ``token``.
    func propose(
        _ kind: ProtoSystemCommand.OneOf_Kind, tolerating tolerated: [ProtoCatalogueFailure] = []
    ) async throws -> ProtoSystemResult {
        let result = try await context.catalogue.system.result(of: kind)
        if result.failure == .preconditionFailed { throw MigrationFault(.cluster, result.detail) }
        if !tolerated.contains(result.failure) {
            try AdminCatalogue.check(result.failure, result.detail)
        }
        return result
    }

    /// - Parameter bytesPerSecond: 0 removes the limit.
    func limit(to bytesPerSecond: UInt64) {
        throttle.withLock { $0.bytesPerSecond = bytesPerSecond == 0 ? nil : Int(bytesPerSecond) }
    }

    /// Each transfer waits only for the bytes that were charged before its own, so none starves.
    func charge(bytes: Int) async throws {
        let clocks = context.clocks
        let turn = throttle.withLock {
            $0.charge(bytes: bytes, at: clocks.monotonic)
            return $0
        }
        while case let delay = turn.delay(at: clocks.monotonic), delay > 0,
            throttle.withLock({ $0.bytesPerSecond }) == turn.bytesPerSecond
        {
            let step = min(delay, Self.throttleRecheckMilliseconds).rounded(.up)
            try await clocks.sleep(for: .milliseconds(Int(step)))
        }
        try Task.checkCancellation()
        update { $0.charge(bytes: bytes) }
    }
}

/// Enters one run over a bucket in the journal.
struct JournalObserver: PassObserver {
    let journal: MigrationJournal
    /// The bucket's row when the run began.
    let start: ProtoMigrationBucket

    func charge(bytes: Int) async throws { try await journal.charge(bytes: bytes) }

    func count(_ delta: PassCounts) { journal.count(delta, in: start.name) }

    func failed(_ failure: ObjectFailure) async throws {
        if journal.update({ $0.add(failure, in: start.name) }) { try await journal.save() }
    }

    func reached(cursor: [UInt8], counts: PassCounts) {
        journal.update { $0.reach(cursor, counts: counts, from: start) }
    }
}
