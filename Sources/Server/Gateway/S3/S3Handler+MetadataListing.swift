import Access
import HTTPServer
import HTTPTypes
import NIOCore
import ObjectStore
import S3

/// The offsets in a listing's document at which `metadata=true` inserts an object's metadata.
struct MetadataInsertions: Sendable {
    private let isWanted: Bool
    private(set) var list: [(offset: Int, address: ObjectAddress)] = []

    init(for request: S3Request) { isWanted = request.query["metadata"] == "true" }

    mutating func add(_ address: @autoclosure () -> ObjectAddress, at offset: Int) {
        if isWanted { list.append((offset, address())) }
    }
}

/// The metadata of a page can take tens of megabytes, so it is looked up while the page is sent.
extension S3Handler {
    func reply(_ document: [UInt8], filling insertions: MetadataInsertions, _ request: S3Request)
        async throws -> Reply
    {
        guard !insertions.list.isEmpty else { return .xml(200, document) }
        let bucket = try request.bucketAccess()
        let grant = request.grant
        // The slots hold each key a second time.
        let streamBytes: Int =
            insertions.list.reduce(document.count) { $0 + $1.address.key.bytes.count + 256 }
            + GatewayLimits.listingStreamBytes
        try requireReserved(streamBytes, for: request)
        // A failure in the first piece still gets its status.
        let first = try await piece(of: document, insertions, from: 0, in: bucket, grant)
        var reply: Reply = .xml(200, first.bytes)
        guard first.next < insertions.list.count else { return reply }
        reply.streamBytes = streamBytes
        reply.body = .stream { [self] write in
            var current = first
            try await write([ByteBuffer(bytes: current.bytes)])
            while current.next < insertions.list.count {
                try await grant.check()
                current = try await piece(
                    of: document, insertions, from: current.next, in: bucket, grant)
                try await write([ByteBuffer(bytes: current.bytes)])
            }
        }
        return reply
    }

    /// - Returns: The document from the slot before `start`, and the first slot that it leaves out.
    private func piece(
        of document: [UInt8], _ insertions: MetadataInsertions, from start: Int,
        in bucket: BucketAccess,
        _ grant: AccessGrant
    ) async throws -> (bytes: [UInt8], next: Int) {
        var bytes: [UInt8] = []
        var next: Int = start
        var offset: Int = start == 0 ? 0 : insertions.list[start - 1].offset
        while next < insertions.list.count, bytes.count < GatewayLimits.listingPieceBytes {
            let batch = insertions.list[next...].prefix(GatewayLimits.listingLookupsMax)
            let found = try await metadata(of: batch.map(\.address), in: bucket, grant)
            for insertion in batch where bytes.count < GatewayLimits.listingPieceBytes {
                var xml: XMLWriter = XMLWriter(fragmentCapacity: 256)
                found[insertion.address]?.write(to: &xml)
                bytes += document[offset..<insertion.offset]
                bytes += xml.bytes
                offset = insertion.offset
                next = next + 1
            }
        }
        if next == insertions.list.count { bytes += document[offset...] }
        return (bytes, next)
    }

    /// For each address, what the caller could learn by HeadObject and GetObjectTagging.
    private func metadata(
        of addresses: [ObjectAddress], in bucket: BucketAccess, _ grant: AccessGrant
    ) async throws -> [ObjectAddress: ListedMetadata] {
        func decide(
            _ action: PolicyAction, _ address: ObjectAddress, _ object: ObjectFacts
        ) throws(S3Error) -> Bool? {
            let version: String? = address.version?.description
            return try grant.decide(
                .init(action, on: address.key.bytes, version: version, in: bucket, object))?
                .isAllowed
        }
        let wanted: [ObjectAddress] = try addresses.filter {
            try decide(.getObject, $0, .unknown) != false
                || decide(.getObjectTagging, $0, .unknown) != false
        }
        var found: [ObjectAddress: ListedMetadata] = [:]
        for (address, info) in try await lookUp(wanted) {
            var metadata: ListedMetadata = ListedMetadata()
            if !info.hasCustomerKey, try decide(.getObject, address, ObjectFacts(info)) == true {
                metadata.fields = ListedMetadata.fields(of: info)
            }
            if try decide(.getObjectTagging, address, ObjectFacts(info)) == true {
                metadata.tags = TagSet(info.tags ?? [])
            }
            found[address] = metadata
        }
        return found
    }

    /// Reads up to `listingLookupsMax` heads and their tags at once, without authorizing.
    ///
    /// - Returns: Nothing for a version that has been deleted.
    func lookUp(_ addresses: [ObjectAddress]) async throws -> [ObjectAddress: ObjectInfo] {
        precondition(addresses.count <= GatewayLimits.listingLookupsMax)
        return try await withThrowingTaskGroup(of: (ObjectAddress, ObjectInfo?).self) {
            [objects = context.objects] group in
            for address in addresses {
                group.addTask {
                    do throws(ObjectStoreError) {
                        return (address, try await objects.info(of: address, authorize: nil))
                    } catch {
                        guard error.isAbsence else { throw error }
                        return (address, nil)
                    }
                }
            }
            return try await group.reduce(into: [:]) { $0[$1.0] = $1.1 }
        }
    }
}
