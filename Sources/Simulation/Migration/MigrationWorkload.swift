import Core
import Migration
import ObjectStore

/// Migrates an unversioned and a versioned bucket while a ``MigrationClient`` changes each. Two
/// passes run at once and take no lease: safety must not depend on it.
///
/// `@unchecked Sendable`: confined to the thread of its ``SimulatedTime``.
final class MigrationWorkload: Workload, @unchecked Sendable {
    private static let migration: UInt64 = 1

    let time: SimulatedTime
    let clocks: SimulatedClocks
    let monitor: ClusterMonitor
    let operatorClient: OperatorClient
    let reclaims: Bool
    var runningCount = 0
    var localChangeCount = 0
    private var clients: [MigrationClient] = []
    private var counts = PassCounts()
    private var isStopped = false
    private var isLastPass = false

    init(_ time: SimulatedTime, _ nodes: [SimulatedNode], _ monitor: ClusterMonitor, reclaims: Bool)
    {
        self.reclaims = reclaims
        self.time = time
        self.monitor = monitor
        clocks = SimulatedClocks(time)
        operatorClient = OperatorClient(nodes: nodes)
    }

    var summary: String {
        "imported: \(counts.copiedVersions), removed: \(counts.removedVersions), "
            + "local changes: \(localChangeCount)"
            + (reclaims
                ? ", reclaimed: \(clients.flatMap(\.source.keys).count(where: \.isReclaimed))" : "")
    }

    func prepare() async {
        for (name, isVersioned) in [("migrated", false), ("migrated-versions", true)] {
            await retryUntilSuccess("opening \(name)") { [self] gateway in
                do {
                    _ = try await gateway.createBucket(name, owner: "migration")
                } catch {
                    guard error as? ObjectStoreError == .bucketAlreadyOwnedByYou else {
                        throw error
                    }
                }
                var bucket = try await gateway.bucket(name)
                if isVersioned { try await gateway.setVersioning(enabled: true, of: name) }
                try await ImportService(gateway).beginImport(bucket.id, migration: Self.migration)
                bucket.migration = .active
                clients.append(MigrationClient(bucket, isVersioned: isVersioned, self))
            }
        }
    }

    func start(for milliseconds: Int) {
        for client in clients {
            repeatUntilStopped(pausing: 1...400) { await client.step($0) }
            for _ in 0..<2 {
                // A pass that a fault ends is made up for by the last one.
                repeatUntilStopped(pausing: 100...4_000) { try? await self.pass(client, $0) }
            }
            guard reclaims else { continue }
            repeatUntilStopped(pausing: 100...2_000) { try? await self.reclaim(client, $0) }
        }
    }

    func stop() { isStopped = true }

    func finish() async {
        isLastPass = true
        for client in clients {
            await retryUntilSuccess("the last pass") { try await pass(client, $0) }
            if reclaims {
                await retryUntilSuccess("the last reclaim") { try await reclaim(client, $0) }
            }
            await retryUntilSuccess("ending the import") {
                try await ImportCleanup($0).endImport(client.bucket.id, migration: Self.migration)
            }
        }
    }

    func readAll() async {
        for client in clients {
            await retryUntilSuccess("reading migrated versions", client.readAll)
        }
    }

    private func repeatUntilStopped(
        pausing milliseconds: ClosedRange<Int>,
        _ body: @escaping @Sendable (ObjectService) async -> Void
    ) {
        spawn { [self] in
            while !isStopped {
                await sleep(milliseconds)
                guard let gateway = anyGateway else { continue }
                ImportService(gateway).attach(imports: self)
                await body(gateway)
            }
        }
    }

    /// The passes here copy deletions, so only the reclaim's own steps protect the copies.
    private func reclaim(_ client: MigrationClient, _ gateway: ObjectService) async throws {
        try await BucketReclaim(
            objects: gateway, files: Files(source: client.source, workload: self)
        )
        .run(BucketImport(bucket: client.bucket, migration: Self.migration, source: client.source))
    }

    private struct Files: ReclaimedSource {
        let source: SimulatedSource
        let workload: MigrationWorkload

        /// The migration is active, so each deletion has its override.
        func confirmsDeletion(_ key: ObjectKey, _ history: Migration.KeyHistory) -> Bool { true }

        func mayBeForeign(_ key: ObjectKey) -> Bool { false }

        func storedHeaders(of key: ObjectKey, version: VersionID) -> [String: [UInt8]] { [:] }

        func stamp(of key: ObjectKey) -> [Int] { [] }

        func remove(_ key: ObjectKey, _ history: Migration.KeyHistory, stamp: [Int]) async throws {
            try await source.reclaim(key)
        }

        func record(_ verdict: BucketReclaim.Verdict, of history: Migration.KeyHistory) {
            guard workload.isLastPass, verdict != .reclaimable else { return }
            workload.monitor.failed("the last reclaim leaves a key: \(verdict)")
        }
    }

    private func pass(_ client: MigrationClient, _ gateway: ObjectService) async throws {
        let target = BucketImport(
            bucket: client.bucket, migration: Self.migration, source: client.source)
        try await BucketPass(
            objects: gateway, target, options: .init(concurrency: 3), observer: self
        )
        .run(after: [])
    }
}

extension MigrationWorkload: ImportDirectory, PassObserver {
    func source(
        of bucket: BucketInfo, migration: UInt64
    ) throws(ObjectStoreError) -> any ObjectSource {
        guard let client = clients.first(where: { $0.bucket.id == bucket.id }) else {
            throw .noSuchBucket
        }
        return client.source
    }

    func charge(bytes: Int) {}
    func reached(cursor: [UInt8], counts: PassCounts) {}
    func count(_ counts: PassCounts) { self.counts += counts }

    func failed(_ failure: ObjectFailure) {
        if isLastPass { monitor.failed("the last pass cannot copy a version: \(failure.reason)") }
    }
}
