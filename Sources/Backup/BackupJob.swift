import Core

/// The cluster's side of a backup that has begun: direct in a gateway, by the admin API in the CLI.
package protocol BackupSource: Sendable {
    var id: BackupID { get }
    /// Whether the cluster itself stores this object.
    func hasObject(bucket: String, key: String) async throws -> Bool
    /// Pins the chunks and produces the backup. Stops at the first error of `emit`.
    func stream(_ emit: @escaping @Sendable (BackupEvent) async throws -> Void) async throws
    /// - Throws: ``BackupError/leaseEnded`` if the writer must stop.
    func renewLease() async throws
    func complete(bytes: Int) async throws
    /// Releases the lease and the pin.
    func fail(reason: String) async throws
}

/// Takes one backup from a source to a target, and cleans up both after a failure.
package struct BackupJob: Sendable {
    /// Receives the bytes written and the bytes in all, of one range.
    package typealias Progress = @Sendable (RangeID, _ done: Int, _ total: Int) -> Void

    private let source: any BackupSource
    private let target: any BackupTarget
    private let leftovers: [BackupID]
    private let writer: BackupWriter
    private let warn: @Sendable (String, any Error) -> Void

    /// - Parameters:
    ///   - leftovers: Failed backups. Their files are removed first, unless they are complete.
    ///   - warn: Receives failures that do not decide the outcome.
    package init(
        source: any BackupSource, target: any BackupTarget, leftovers: [BackupID] = [],
        progress: @escaping Progress,
        warn: @escaping @Sendable (String, any Error) -> Void
    ) {
        self.source = source
        self.target = target
        self.leftovers = leftovers
        self.warn = warn
        writer = BackupWriter(target: target, id: source.id, progress: progress)
    }

    package func run() async throws -> BackupManifest {
        let manifest: BackupManifest
        do {
            manifest = try await writeWhileRenewing()
        } catch {
            let reason = Task.isCancelled ? "it was interrupted" : "\(error)"
            await cleanUp(reason: reason)
            throw error
        }
        do {
            try await despiteCancellation { try await source.complete(bytes: manifest.bytes) }
        } catch {
            // The files stay: the cluster may just have been lost.
            throw BackupError.unrecorded(
                location: target.location.path(of: "\(source.id)"), reason: "\(error)")
        }
        return manifest
    }

    private func writeWhileRenewing() async throws -> BackupManifest {
        try await withThrowingTaskGroup(of: BackupManifest.self) { group in
            group.addTask {
                try await renewLeaseUntilItEnds()
                throw BackupError.leaseEnded
            }
            group.addTask {
                await removeLeftovers()
                try await probe()
                try await source.stream { try await writer.accept($0) }
                return try await writer.finish()
            }
            defer { group.cancelAll() }
            guard let manifest = try await group.next() else { throw CancellationError() }
            return manifest
        }
    }

    private func renewLeaseUntilItEnds() async throws {
        while true {
            try await Task.sleep(for: BackupLimits.leaseRenewal)
            do {
                try await source.renewLease()
            } catch BackupError.leaseEnded {
                return
            } catch {
                try Task.checkCancellation()
                warn("cannot renew the backup's lease", error)
            }
        }
    }

    /// Writes a small file, so that a bad target fails before any snapshot is taken. If the file
    /// appears in the cluster, the target is the cluster itself, whatever its address.
    private func probe() async throws {
        let name = ".dstorage-probe-\(source.id)"
        try await target.write(name, Array("dstorage tests this backup target\n".utf8))
        var isOwn = Result<Bool, any Error>.success(false)
        if case .s3 = target.location, let s3 = target as? S3Target {
            do {
                isOwn = .success(
                    try await source.hasObject(bucket: s3.bucket, key: s3.key(of: name)))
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
            for id in leftovers where try await target.list("\(id)").files[ManifestFile.name] == nil
            {
                try await target.removeBackup(id)
            }
        } catch {
            warn("cannot remove the files of an earlier failed backup", error)
        }
    }

    /// Runs `body` even if this task is cancelled, but not so long that it delays a shutdown.
    private func despiteCancellation(_ body: @escaping @Sendable () async throws -> Void)
        async throws
    {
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

    private func cleanUp(reason: String) async {
        do {
            try await despiteCancellation { try await source.fail(reason: reason) }
        } catch {
            warn("cannot release the failed backup's pin; it expires with the lease", error)
        }
        do {
            try await despiteCancellation { try await writer.discard() }
        } catch {
            warn("cannot remove the failed backup's files", error)
        }
    }
}
