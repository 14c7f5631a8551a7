import Core
import Messages

/// Recovers objects that the catalogue has lost, such as those written after the backup that it was
/// restored from.
///
/// It finds the chunks that no range references, groups them by their owner records (the encrypted
/// metadata stored with each chunk), and copies each object into a separate bucket. It stores no
/// state: a second run recognizes the copies of the first by their keys.
///
/// ```
/// ChunkWalk ─▶ unreferenced? ─▶ owner records ─▶ LostWrites ─▶ SalvagePlan ─▶ SalvageCopy
/// ```
package struct Salvage: Sendable {
    package struct Settings: Sendable {
        /// The bucket that receives the copies. It must exist, unless this is a dry run.
        package let bucket: String
        package let isDryRun: Bool
        /// When the hold (the cluster-wide pause of background deletion) was set. Later writes are
        /// ignored.
        package let hold: WallTime
        /// For owner records of version 1, which lack the bucket's name.
        package var bucketNames: [BucketID: String] = [:]
        var memoryBytesMax = SalvageLimits.memoryBytesMax

        package init(bucket: String, isDryRun: Bool, hold: WallTime) {
            self.bucket = bucket
            self.isDryRun = isDryRun
            self.hold = hold
        }
    }

    /// The owner of the buckets and uploads that salvage creates.
    package static let owner = "dstorage-salvage"

    private let settings: Settings
    private let objects: ObjectService
    private let client: any SalvageClient
    private let observer: any SalvageObserver

    package init(
        _ settings: Settings, objects: ObjectService, client: any SalvageClient,
        observer: any SalvageObserver
    ) {
        self.settings = settings
        self.objects = objects
        self.client = client
        self.observer = observer
    }

    /// Scans and copies, in as many passes as the memory limit requires.
    ///
    /// - Throws: If the observer stops it, a range does not respond, or the cluster is full. A copy
    ///   that fails for another reason is reported to the observer.
    package func run() async throws {
        var first: CommandID?
        repeat {
            let lost = try await scan(from: first)
            try await withThrowingTaskGroup(of: Void.self) { group in
                for (number, write) in lost.sorted.enumerated() {
                    if number >= SalvageLimits.copiesAtOnce { try await group.next() }
                    group.addTask { try await salvage(write) }
                }
                while try await group.next() != nil {}
            }
            first = lost.next
        } while first != nil
    }

    // MARK: Scanning

    private func scan(from first: CommandID?) async throws -> LostWrites {
        observer.note(.passBegan)
        var lost = LostWrites(from: first, memoryBytesMax: settings.memoryBytesMax)
        var walk = ChunkWalk(nodes: reachableNodes(), client: client, observer: observer)
        var failed: Set<NodeID> = []
        while let nodesByChunk = try await walk.next() {
            for batch in Self.batches(nodesByChunk.keys.sorted(), of: SalvageLimits.chunksPerQuery)
            {
                try observer.checkRunning()
                let chunks = try await client.unreferenced(batch)
                let records = try await owners(of: chunks, on: nodesByChunk, skipping: &failed)
                for chunk in chunks {
                    do throws(ObjectStoreError) {
                        guard let record = records[chunk] else {
                            throw .damaged("no storage node returned its owner record")
                        }
                        lost.add(
                            chunk, try OwnerRecord(decrypting: record, by: objects.writer.keys),
                            nodeCount: nodesByChunk[chunk]?.count ?? 0)
                    } catch {
                        // Every pass finds this chunk again, so only the first reports it.
                        guard first == nil, isBeforeHold(chunk) else { continue }
                        observer.note(.unreadableChunk(reason: "\(chunk): \(Self.text(error))"))
                    }
                }
                observer.note(.scanned(chunks: batch.count))
            }
        }
        return lost
    }

    private func isBeforeHold(_ chunk: ChunkID) -> Bool {
        Int64(chunk.createdSeconds) * 1000 < settings.hold.milliseconds
    }

    private func reachableNodes() -> [NodeID] {
        let members = objects.cluster.snapshot.health.filter { !$0.value.hasLeft }
        let down = members.filter { $0.value.state == .down }.keys
        for node in down { observer.note(.nodeSkipped(node, reason: "it is down")) }
        return Set(members.keys).subtracting(down).sorted()
    }

    /// Reads each record from one node, and from the next one if that fails.
    private func owners(
        of chunks: [ChunkID], on nodesByChunk: [ChunkID: [NodeID]],
        skipping failed: inout Set<NodeID>
    ) async throws -> [ChunkID: [UInt8]] {
        var byNode: [NodeID: [ChunkID]] = [:]
        for chunk in chunks {
            for node in nodesByChunk[chunk] ?? [] { byNode[node, default: []].append(chunk) }
        }
        var records: [ChunkID: [UInt8]] = [:]
        for (node, held) in byNode {
            let wanted = held.filter { records[$0] == nil }
            for batch in Self.batches(wanted, of: Limits.ownerRecordsPerRequest)
            where !failed.contains(node) {
                try observer.checkRunning()
                do {
                    records.merge(try await client.owners(of: batch, on: node)) { first, _ in first
                    }
                } catch {
                    failed.insert(node)
                    observer.note(.nodeSkipped(node, reason: "\(error)"))
                }
            }
        }
        return records
    }

    private static func batches(_ chunks: [ChunkID], of count: Int) -> [[ChunkID]] {
        stride(from: 0, to: chunks.count, by: count).map { Array(chunks[$0...].prefix(count)) }
    }

    // MARK: Copying

    private func salvage(_ write: LostWrite) async throws {
        try observer.checkRunning()
        let owner = write.owner
        // A placeholder that cannot clash, because bucket names have no underscore.
        let unknown = "bucket_" + Hex.encode(owner.bucket.rawValue.bigEndianBytes)
        let bucket =
            owner.bucketName.isEmpty
            ? settings.bucketNames[owner.bucket] ?? unknown : owner.bucketName
        let lost = try await ConvertedBodies(objects: objects, observer: observer)
            .reconcile(write, parts: knownParts(of: owner))
        let plan = try SalvagePlan(
            lost.write, bucket: bucket, known: lost.parts, hold: settings.hold,
            now: objects.clocks.wall)
        guard let plan, try await !wasCommitted(write) else { return observer.note(.writeSkipped) }
        var result = plan.result
        if let key = result.destination {
            do {
                result.action = try await copy(plan, to: key)
            } catch let error as ObjectStoreError {
                if error == .slowDown(.clusterFull) { throw error }
                if error == .slowDown(.coordinatorsFull) { throw error }
                result.action = .failed
                result.notes.append(Self.text(error))
            }
        }
        try await observer.report(result)
    }

    private func copy(_ plan: SalvagePlan, to key: ObjectKey) async throws -> SalvageResult.Action {
        var caller: Caller = objects.caller
        caller.ignoresAccountQuota = true
        let copy = SalvageCopy(
            objects: objects.acting(for: caller), observer: observer, plan: plan,
            address: ObjectAddress(bucket: settings.bucket, key: key))
        guard let conditions = try await copy.condition() else { return .alreadyCopied }
        if settings.isDryRun { return .wouldCopy }
        do {
            try await copy.write(if: conditions)
            return .copied
        } catch {
            // A concurrent run has written the copy first.
            guard case .preconditionFailed? = error as? ObjectStoreError else { throw error }
            return .alreadyCopied
        }
    }

    /// Whether a PUT was merely in flight during the scan, and has been committed since.
    private func wasCommitted(_ write: LostWrite) async throws -> Bool {
        guard write.owner.upload == nil, let body = write.bodies.values.first else { return false }
        let chunks = body.chunks.prefix(SalvageLimits.chunksPerQuery).map(\.id)
        return try await client.unreferenced(chunks).count < chunks.count
    }

    /// Returns the upload's parts that the catalogue has. An upload that began before the backup
    /// has its first parts there.
    private func knownParts(of owner: OwnerRecord) async throws -> [ProtoPart] {
        guard let upload = owner.upload else { return [] }
        var query = ProtoListParts()
        query.bucket = owner.bucket.rawValue
        query.key = owner.key.data
        query.upload = upload.data
        query.limit = UInt32(ObjectStoreLimits.readPartsMax)
        query.withBodies = true
        var parts: [ProtoPart] = []
        while true {
            let page: ProtoPartList
            do {
                page = try await objects.checkedQuery(.listParts(query), bucket: owner.bucket).parts
            } catch {
                guard error == .noSuchUpload || error == .noSuchBucket else { throw error }
                return []
            }
            parts += page.parts
            guard page.isTruncated, let last = page.parts.last else { return parts }
            query.afterNumber = last.number
        }
    }

    /// The reason of a failure, for operators.
    package static func text(_ error: any Error) -> String {
        switch error as? ObjectStoreError {
        case .slowDown(let cause): cause.description
        case .uncertain(let text), .damaged(let text): text
        case .noSuchBucket: "the bucket for the copies was deleted"
        case .quotaExceeded: "the bucket for the copies has reached its quota"
        case .noSuchUpload: "another salvage aborted the upload of the copy"
        default: "\(error)"
        }
    }
}
