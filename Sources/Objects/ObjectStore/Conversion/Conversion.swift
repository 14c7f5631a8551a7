import Core
import Messages

/// Rewrites stored chunks in their bucket's layout: as copies, or erasure-coded with its profile
/// (K+M, called `policy` here). It writes a new chunk and then swaps the reference in the
/// catalogue.
///
/// It keeps no state, and any number may run at once: the catalogue accepts only one replacement
/// for a chunk, and the others are discarded.
package struct Conversion: Sendable {
    package enum Outcome: Hashable, Sendable {
        case converted
        /// The version was deleted or replaced, or the chunk is converted already.
        case outdated
        /// The chunk cannot be read, for this reason.
        case skipped(String)
    }

    private let objects: ObjectService
    private let owners: any SalvageClient

    /// - Parameter owners: Reads the old chunks' owner records, which identify their objects.
    package init(objects: ObjectService, owners: any SalvageClient) {
        self.objects = objects
        self.owners = owners
    }

    /// The bucket's profile in this gateway's cluster view; `nil` means copies.
    package func policy(of bucket: BucketID) -> ErasureProfile? {
        objects.cluster.snapshot.erasureProfile(of: bucket)
    }

    /// Returns the next chunks to convert, starting at the task's cursor.
    package func page(
        of task: ProtoConversionTask
    ) async throws(ObjectStoreError) -> ProtoConversionPage {
        try await objects.checkedQuery(
            .walkConversion(task), bucket: BucketID(rawValue: task.bucket)
        )
        .conversionPage
    }

    /// One pass over a bucket, outside the task queue and without a throttle.
    package func convertAll(
        in bucket: BucketID, to policy: ErasureProfile?
    ) async throws -> ConversionTotals {
        var task = ProtoConversionTask()
        task.bucket = bucket.rawValue
        task.profile = UInt32(policy?.code ?? 0)
        var totals = ConversionTotals()
        while true {
            let page = try await page(of: task)
            for entry in page.entries {
                switch try await convert(entry, to: policy) {
                case .converted: totals.converted += 1
                case .outdated: totals.outdated += 1
                case .skipped: totals.skipped += 1
                }
            }
            guard page.hasNext else { return totals }
            task.cursor = page.next
        }
    }

    /// Converts one chunk.
    ///
    /// - Parameter entry: An entry returned by ``page(of:)``.
    /// - Throws: ``ObjectStoreError`` if a later attempt may succeed.
    package func convert(
        _ entry: ProtoWalkEntry, to policy: ErasureProfile?
    ) async throws -> Outcome {
        guard let ref = entry.body.chunked.chunks.first, let old = ChunkID(bytes: ref.id) else {
            return .skipped("a chunk reference is invalid")
        }
        let layout = ref.layout(under: policy)
        guard layout != old.profile else { return .outdated }
        let rewrite = ChunkRewrite(
            objects: objects, owners: owners, old: old, plainBytes: Int(ref.bytes),
            position: Int(entry.firstChunk), key: entry.body.chunked.key)
        let new: ChunkRewrite.Written
        do {
            new = try await rewrite.write(as: layout)
        } catch let error as ChunkRewrite.Unreadable {
            try Task.checkCancellation()
            let isReferenced = try await chunks(at: entry.address).contains(ref)
            return isReferenced ? .skipped(error.reason) : .outdated
        }
        var swap = ProtoSwapChunk()
        swap.address = entry.address
        swap.position = entry.firstChunk
        swap.oldChunk = ref.id
        swap.newChunk = new.chunk.data
        swap.lacking = new.lacking.map(\.data)
        do throws(ObjectStoreError) {
            _ = try await objects.commit(
                .swapChunk(swap), bucket: BucketID(rawValue: entry.address.bucket))
            return .converted
        } catch {
            // The swap may have been applied, so keep the new chunk. If it was not, the sweep
            // deletes the chunk as unreferenced.
            if case .uncertain = error { throw error }
            objects.writer.writing.discard([(new.chunk, new.nodes)])
            guard case .preconditionFailed = error else { throw error }
            return .outdated
        }
    }

    /// Returns the chunks that the body currently references.
    private func chunks(at address: ProtoBodyAddress) async throws -> [ProtoChunkRef] {
        guard let body = try await objects.currentBody(at: address) else { return [] }
        guard case .multipart(let multipart) = body.kind else { return body.chunked.chunks }
        var query = ProtoListParts()
        query.bucket = address.bucket
        query.upload = multipart.upload
        query.afterNumber = max(1, address.part) - 1
        query.limit = 1
        query.withBodies = true
        return try await objects.checkedQuery(
            .listParts(query), bucket: BucketID(rawValue: address.bucket)
        )
        .parts.parts.flatMap(\.body.chunked.chunks)
    }
}

/// The number of chunks with each ``Conversion/Outcome``.
package struct ConversionTotals: Hashable, Sendable {
    package var converted = 0
    package var outdated = 0
    package var skipped = 0
}
