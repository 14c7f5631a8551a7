import Backup
import Core
import Jobs

/// Takes one backup from a source to a target, and cleans up both after a failure.
package struct BackupJob: LeasedJob {
    /// Of the range that is being written.
    typealias Progress = (range: RangeID, done: Int, total: Int)

    package let renewalInterval = Duration.seconds(10)
    let control: JobControl<Progress>
    let source: any BackupSource
    let target: any BackupTarget
    let clocks: any Clocks
    private let data: BackupDataPhase?
    private let leftovers: [BackupID]
    private let writer: BackupWriter
    let warn: @Sendable (String, any Error) -> Void
    /// Of a gateway's target, which must stay the same one while the backup is written.
    var identity: TargetIdentity?

    /// - Parameters:
    ///   - leftovers: Failed backups. Their files are removed first, unless they are complete.
    ///   - data: For a complete backup.
    ///   - rate: Bytes per second; `nil`: unlimited.
    ///   - warn: Receives failures that do not decide the outcome.
    package init(
        source: any BackupSource, target: any BackupTarget, leftovers: [BackupID] = [],
        data: BackupDataPhase? = nil, rate: Int? = nil, clocks: any Clocks = SystemClocks(),
        progress: @escaping BackupWriter.Progress = { _, _, _ in },
        warn: @escaping @Sendable (String, any Error) -> Void
    ) {
        self.source = source
        self.target = target
        self.leftovers = leftovers
        self.warn = warn
        self.data = data
        self.clocks = clocks
        control = JobControl(
            (.system, 0, 0), clocks: clocks,
            observer: { progress($0.range, $0.done, $0.total) })
        control.throttle(to: rate)
        writer = BackupWriter(target: target, id: source.id) { [control] range, done, total in
            control.update { $0 = (range, done, total) }
        }
    }

    package func run() async throws -> BackupManifest {
        try await JobRunner(clocks: clocks).run(self)
    }

    package func renew() async throws {
        do {
            if let data { try await data.renewLease() } else { try await source.renewLease() }
        } catch {
            if case .leaseEnded? = error as? BackupError { throw error }
            try Task.checkCancellation()
            warn("cannot renew the backup's lease", error)
        }
    }

    /// Records the backup as complete or failed, which ends its lease.
    package func release(
        after result: Result<BackupManifest, any Error>
    ) async throws -> BackupManifest {
        let manifest: BackupManifest
        do {
            manifest = try result.get()
        } catch {
            let reason = Task.isCancelled ? "it was interrupted" : "\(error)"
            await cleanUp(after: error, reason: reason)
            throw error
        }
        if data != nil { await prune(BackupClaim(manifest)) }
        do {
            try await despiteCancellation { try await source.complete(bytes: manifest.bytes) }
        } catch {
            // The files stay: the cluster may just have been lost.
            throw BackupError.unrecorded(
                location: target.location.path(of: "\(source.id)"), reason: "\(error)")
        }
        return manifest
    }

    package func work() async throws -> BackupManifest {
        try await identity?.establish()
        await removeLeftovers()
        try await probe()
        try await source.stream { event in
            try await control.checkpoint()
            try await writer.accept(event)
            if case .data(let bytes) = event { control.charge(bytes: bytes.readableBytes) }
            if case .layer(_, let bytes) = event { control.charge(bytes: bytes) }
        }
        let manifest = try await writer.finish { try await data?.copy($0, for: self) }
        guard (manifest.data == nil) == (data == nil) else {
            throw BackupError.source("the gateway sent another kind of backup than was requested")
        }
        try await identity?.confirm()
        return manifest
    }

    /// Writes a small file, so that a bad target fails before any snapshot is taken. If the file
    /// appears in the cluster, the target is the cluster itself, whatever its address.
    private func probe() async throws {
        let name = ".dstorage-probe-\(source.id)"
        try await target.write(name, Array("dstorage tests this backup target\n".utf8))
        var isOwn = Result<Bool, any Error>.success(false)
        if let (bucket, key) = target.s3Object(named: name) {
            do {
                isOwn = .success(try await source.hasObject(bucket: bucket, key: key))
            } catch {
                isOwn = .failure(error)
            }
        }
        do {
            try await despiteCancellation { try await target.remove(name) }
        } catch {
            warn("cannot remove a test file from the backup target", error)
        }
        if try isOwn.get() { throw BackupError.sameCluster(location: "\(target.location)") }
    }

    private func removeLeftovers() async {
        do {
            var hadFiles: Bool = false
            for id in leftovers where try await target.list("\(id)").files[ManifestFile.name] == nil
            {
                if try await target.removeBackup(id) { hadFiles = true }
            }
            if hadFiles, let claim = source.claim {
                try await PackPruner(target).pruneLayers(of: claim.cluster)
            }
        } catch {
            warn("cannot remove the files of an earlier failed backup", error)
        }
    }

    /// Frees what failed and deleted backups have left. It runs under the lease, because backups
    /// that follow each other closely leave no other time without a claim.
    private func prune(_ claim: BackupClaim) async {
        let pruner: PackPruner = PackPruner(target)
        do {
            try await JobRunner(clocks: clocks).renewing(self) {
                try await pruner.removeAbandoned(before: source.id, of: claim) {
                    try await source.renewLease()
                }
                _ = try await pruner.run(cluster: claim.cluster)
            }
        } catch {
            if !Task.isCancelled { warn("cannot prune unused backup data", error) }
        }
    }

    private func cleanUp(after failure: any Error, reason: String) async {
        let claim: BackupClaim? = await writer.claim ?? source.claim
        // The next backup would continue with the packs of this one, but they must not keep the
        // target full: their objects may be deleted by then.
        if case .full? = failure as? BackupError, let claim {
            await removeFiles()
            await prune(claim)
        }
        do {
            try await despiteCancellation { try await source.fail(reason: reason) }
        } catch {
            warn("cannot release the failed backup's pin; it expires with the lease", error)
        }
        await removeFiles()
    }

    private func removeFiles() async {
        do {
            try await despiteCancellation {
                try await writer.discard()
                guard await writer.hasLayers, let claim = source.claim else { return }
                try await PackPruner(target).pruneLayers(of: claim.cluster)
            }
        } catch {
            warn("cannot remove the failed backup's files", error)
        }
    }
}
