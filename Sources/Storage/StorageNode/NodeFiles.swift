import ChunkStore
import Core
import Synchronization

/// The small files that a storage node keeps beside its store, and the thread that writes them.
final class NodeFiles: Sendable {
    let directory: String
    /// These three are in `chunks`, so that a rollback of the store rolls them back too: the
    /// counter that reveals such a rollback (``DiskMark``), the position of the scrub (the
    /// verification of all copies), and the list of corrupt copies.
    let diskMark: StateFile
    let scrub: StateFile
    let corrupt: StateFile
    /// Spares an idle node a read of that list each second.
    let listsNoCorruptChunks = Atomic(false)
    /// Outside `chunks`, so that it survives the loss of the store that it identifies.
    private let storeIdentity: StateFile
    /// The file identity of the lock file that this process holds open; `nil` without one, as in
    /// tests.
    private let lock: UInt64?
    private let thread = DiskThread(name: "node-files", jobCountMax: 16)

    init(directory: String) {
        self.directory = directory
        diskMark = StateFile(path: directory + "/chunks/disk-mark")
        scrub = StateFile(path: directory + "/chunks/scrub-state")
        corrupt = StateFile(path: directory + "/chunks/corrupt-chunks")
        storeIdentity = StateFile(path: directory + "/store-id")
        lock = (try? FileStatus(path: directory + "/lock"))?.identity
    }

    deinit { thread.stop() }

    func run<Value: Sendable>(_ body: @escaping @Sendable () throws -> Value) async throws -> Value
    {
        try await thread.run(body)
    }

    /// - Throws: ``FailedDisk`` if the directory is no longer the one that this process locked.
    func checkDirectory() async throws {
        guard let lock else { return }
        let isIntact = try await run { [directory] in
            try FileStatus(path: directory + "/lock")?.identity == lock
                && FileStatus(path: directory + "/node.json") != nil
        }
        guard isIntact else {
            throw FailedDisk(reason: "the data directory \(directory) was deleted or replaced")
        }
    }

    /// If this node had a different store before, records in `store` that copies may be lost
    /// (*damage*), which starts a repair. The new identity is saved only once that record is
    /// durable, so that a crash in between cannot hide the loss.
    func checkStoreIdentity(_ store: ChunkStore) async throws {
        let file = storeIdentity
        let identity = store.identity.bytes
        let former = try await run { file.read() }
        guard former != identity else { return }
        if former != nil { await store.recordDamage("the chunk store was emptied or replaced") }
        guard store.damage?.isDurable != false else { return }
        try await run { try file.write(identity) }
    }
}
