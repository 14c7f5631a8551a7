import ClusterClient
import ClusterView
import Core
import Jobs
import Logging
import Messages
import Synchronization

/// Watches the lease of a running migration, and runs the job while this gateway holds it. Without
/// a migration it only waits for the change feed.
final class MigrationRunner: Sendable {
    let context: MigrationContext
    let gate = TakeoverGate()
    private let keyCheck: EncryptionKeyCheck
    private let revisions: AsyncStream<UInt64>
    private let last = Mutex(ProtoMigrationState())

    init(_ context: MigrationContext, keyCheck: EncryptionKeyCheck) {
        self.context = context
        self.keyCheck = keyCheck
        if context.sources.volume != nil { gate.unreadiness = TakeoverGate.starting }
        revisions = AsyncStream(bufferingPolicy: .bufferingNewest(1)) { feed in
            context.follower.observe {
                if $0.migrationRevision != 0 { feed.yield($0.migrationRevision) }
            }
        }
    }

    /// About a second old while the coordinators respond.
    var lastState: ProtoMigrationState { last.withLock { $0 } }

    func readState() async throws -> ProtoMigrationState {
        let state = try await context.catalogue.state()
        context.sources.note(state.migration)
        let previous = last.withLock { last in
            defer { if state.migration.revision >= last.migration.revision { last = state } }
            return last.migration
        }
        if previous.isActive, previous.id == state.migration.id, !state.migration.isActive {
            context.logger.notice(
                "migration ended", metadata: ["state": "\(state.migration.phase)"])
        }
        let unopened = try await unopenedBuckets(state)
        // A read that another has overtaken must not open the gate.
        last.withLock {
            if $0.lease == state.lease || !unopened.isEmpty { gate.unopened = unopened }
        }
        return state
    }

    /// Those of a take-over that are not served, unless they have objects from an earlier one.
    private func unopenedBuckets(_ state: ProtoMigrationState) async throws -> Set<String> {
        guard state.migration.isTakeover, state.migration.isCopying,
            state.progress.failedBuckets > 0
        else { return [] }
        let here = context.follower.state.bucketsByName
        let rows = try await context.catalogue.buckets().buckets
        return Set(rows.map(\.name).filter { (here[$0] ?? ProtoBucket()).migration == .none })
    }

    /// Runs until cancelled.
    func run() async throws {
        var ended: UInt64 = 0
        for await revision in revisions where revision != ended {
            try await JobRunner(clocks: context.clocks).compete(MigrationCandidate(runner: self))
            ended = revision
        }
    }

    var canWork: Bool {
        let migration = lastState.migration
        let needsVolume = migration.isTakeover && migration.isCopying
        return context.follower.isFresh && keyCheck.refusal == nil
            && (!needsVolume || context.sources.volume(of: migration) != nil)
    }
}
