import Core
import Messages
import NIOCore
import Synchronization

/// Implements the S3 operations on buckets and objects, independent of HTTP and the network. A
/// gateway calls it with authenticated, parsed requests. It keeps metadata in the catalogue and
/// bytes in chunks on storage nodes; the operations are in the `ObjectService+…` files.
///
/// Thread-safe. It holds no durable state, only soft state such as the memory budget and which
/// nodes failed recently.
///
/// An instance acts for one ``Caller``. ``acting(for:)`` returns another that shares all its state.
package final class ObjectService: Sendable {
    /// The mutable state that the instances for all callers have in common.
    package final class Shared: Sendable {
        /// The high 64 bits of the newest upload id, so that ids ascend.
        let lastUpload = Mutex<UInt64>(0)
        /// The ids of the buckets that this gateway created last, or is creating. Placement counts
        /// them before the cached cluster view does.
        let createdBuckets = Mutex<[BucketID]>([])
        /// Serves buckets that are being migrated from another store. Set by the module
        /// `Migration`, and read only for buckets that have or had a migration.
        package let readThrough = Mutex<(any ReadThrough)?>(nil)
        fileprivate let kms = Mutex<(any KMSKeySource)?>(nil)
    }

    package let caller: Caller
    package let shared: Shared
    package let cluster: any ClusterStateClient
    /// `cluster`, if it can also report the catalogue's load, for the inline limit and for placing
    /// buckets.
    let load: (any CatalogueLoadClient)?
    let catalogue: any CatalogueClient
    package let clocks: any Clocks
    package let random: Randomness
    package let writer: BodyWriter
    /// The storage nodes on which a request has just failed.
    let avoided: AvoidedNodes
    package let budget: MemoryBudget
    package let accountQuotas: AccountQuotas
    private let chunks: any ChunkClient
    /// The keys that encrypt each object's data key.
    let keys: KeyRing
    /// The chunk writes in flight, whose timeouts `stragglers` checks.
    private let writeMonitor: WriteMonitor
    /// Detects transfers that take much longer than usual.
    private let stragglers: StragglerMonitor

    package init(
        cluster: any ClusterStateClient, catalogue: any CatalogueClient, chunks: any ChunkClient,
        keys: KeyRing, clocks: any Clocks = SystemClocks(), random: Randomness = .system,
        memoryBytesMax: Int = ObjectStoreLimits.memoryBytesMax
    ) {
        caller = Caller()
        shared = Shared()
        self.cluster = cluster
        load = cluster as? any CatalogueLoadClient
        self.catalogue = catalogue
        self.chunks = chunks
        self.keys = keys
        self.clocks = clocks
        self.random = random
        avoided = AvoidedNodes()
        writeMonitor = WriteMonitor()
        stragglers = StragglerMonitor()
        accountQuotas = AccountQuotas(clocks: clocks)
        budget = MemoryBudget(bytesMax: memoryBytesMax, clocks: clocks)
        writer = BodyWriter(
            writing: ChunkWriteContext(
                cluster: cluster, chunks: chunks, clocks: clocks, random: random,
                avoided: avoided, writeMonitor: writeMonitor, stragglers: stragglers,
                budget: budget),
            keys: keys, load: load)
    }

    private init(_ base: ObjectService, caller: Caller) {
        self.caller = caller
        shared = base.shared
        cluster = base.cluster
        load = base.load
        catalogue = base.catalogue
        clocks = base.clocks
        random = base.random
        writer = base.writer
        avoided = base.avoided
        budget = base.budget
        accountQuotas = base.accountQuotas
        chunks = base.chunks
        keys = base.keys
        writeMonitor = base.writeMonitor
        stragglers = base.stragglers
    }

    package func acting(for caller: Caller) -> ObjectService { ObjectService(self, caller: caller) }

    /// Runs the timers for stalled transfers and for requests that wait for memory, until its task
    /// is cancelled. Without it, a write waits forever for an unresponsive replica node.
    package func run() async {
        async let transfers: Void = stragglers.run(with: writeMonitor, clocks: clocks)
        while !Task.isCancelled {
            let isIdle = budget.usedBytes == 0
            let period =
                isIdle
                ? ObjectStoreLimits.idleMemoryCheckInterval : ObjectStoreLimits.memoryCheckInterval
            try? await clocks.tick(every: .milliseconds(period))
            budget.tick(now: clocks.monotonic)
        }
        await transfers
        await shared.readThrough.withLock({ $0 })?.stopCopies(in: nil)
    }

    /// Runs the periodic checks of ``run()`` once.
    func tick() {
        let now = clocks.monotonic
        writeMonitor.tick(now: now)
        stragglers.tick(now: now)
        budget.tick(now: now)
    }

    /// Storage nodes that keep responding much later than the others.
    package var slowNodes: Set<NodeID> {
        stragglers.slowNodes.persistentlySlow(now: clocks.monotonic)
    }

    /// The number of fetches that were abandoned as slow and sent to another copy.
    package var hedgedReadCount: UInt64 { stragglers.hedgeCount.load(ordering: .relaxed) }

    package var chunkWritesInFlight: Int { writeMonitor.count }
    /// The bytes that operations have reserved from the memory budget.
    package var memoryBytesUsed: Int { budget.usedBytes }

    package var erasureCounters: ErasureCounters { writer.writing.counters }

    /// The encrypted size up to which a new body is stored in the catalogue.
    package var inlineBytesMax: Int { load?.inlineBytesMax ?? Limits.inlineBytesMax }

    /// Whether a chunk would be refused for lack of free space.
    package var isClusterFull: Bool { writer.writing.isClusterFull }

    /// The SSE-KMS key source for migration and replication, to which no access policy applies.
    package var importKeys: (any KMSKeySource)? {
        get { shared.kms.withLock { $0 } }
        set { shared.kms.withLock { $0 = newValue } }
    }

    /// The widest erasure profile in use. It bounds the memory for a chunk whose profile is not
    /// known yet.
    package var widestProfile: ErasureProfile? { cluster.snapshot.codedPartitions.keys.max() }

    /// The bytes to reserve for reading a body of any size and profile while writing it again.
    package var memoryForCopy: Int {
        let profile = widestProfile
        let length = Limits.chunkBytesMax
        let stepBytes = ObjectStoreLimits.fetchBlocksMax * Limits.blockBytes
        return ObjectStoreLimits.getStreamBytes + Self.memoryForWrite(of: length, profile)
            + FragmentReader.memory(profile, stepBytes: stepBytes, length: length)
    }

    /// Reserves memory for a buffer that the caller holds, such as a request document. To avoid
    /// deadlock, a caller holds at most one reservation at a time.
    ///
    /// - Parameter isBrief: The caller releases most of it before waiting for any client.
    package func reserveMemory(
        _ bytes: Int, isBrief: Bool = false
    ) async throws(ObjectStoreError) -> MemoryBudget.Reservation {
        // Cap the request, so that under a low memory limit it runs alone instead of failing.
        try await budget.reserve(min(bytes, budget.largeBytesMax), isBrief: isBrief, for: caller)
    }

    /// Reserves memory for a buffer that already exists. Throws instead of waiting.
    package func reserveMemoryNow(_ bytes: Int) throws(ObjectStoreError) -> MemoryBudget.Reservation
    {
        let isLarge: Bool = bytes > ObjectStoreLimits.smallStreamBytesMax
        guard let held = budget.reserveNow(min(bytes, budget.largeBytesMax), isLarge: isLarge)
        else { throw .slowDown(.memoryInUse) }
        return held
    }

    /// The dependencies for reading a body in `bucket`.
    func readContext(_ bucket: BucketID) -> ChunkReadContext {
        ChunkReadContext(
            cluster: cluster, chunks: chunks, clocks: clocks, random: random, avoided: avoided,
            stragglers: stragglers, counters: erasureCounters, keys: keys
        ) { [self] upload, offset throws(ObjectStoreError) in
            try await parts(of: upload, in: bucket, from: offset)
        }
    }

    /// Returns a reader for a whole body. The caller must have reserved ``memoryForCopy``.
    package func reader(
        of body: ProtoBody, size: Int, in bucket: BucketID, _ encryption: BodyEncryption
    ) throws(ObjectStoreError) -> BodyReader {
        var reading = readContext(bucket)
        reading.encryption = encryption
        return BodyReader(
            reading, try ReadCursor(body, size: size, range: 0..<size),
            blocksMax: ObjectStoreLimits.fetchBlocksMax)
    }

    private func parts(
        of upload: UploadID, in bucket: BucketID, from offset: Int
    ) async throws(ObjectStoreError) -> [ProtoPart] {
        var query = ProtoReadParts()
        query.bucket = bucket.rawValue
        query.upload = upload.data
        query.offset = UInt64(offset)
        query.limit = UInt32(ObjectStoreLimits.readPartsMax)
        let response = try await checkedQuery(.readParts(query), bucket: bucket)
        return response.parts.parts
    }
}
