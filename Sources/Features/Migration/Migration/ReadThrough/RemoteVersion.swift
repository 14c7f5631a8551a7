import Core
import Messages
import NIOCore
import ObjectStore
import Synchronization

/// A version whose bytes are only at the source.
final class RemoteVersion: RemoteObject {
    let bucket: MigratingBucket
    let key: ObjectKey
    let object: SourceObject

    init(bucket: MigratingBucket, key: ObjectKey, object: SourceObject) {
        self.bucket = bucket
        self.key = key
        self.object = object
    }

    var kmsKey: String? { object.kmsKey }

    /// Empty if it has none, or the source does not reveal them.
    func parts() async throws(ObjectStoreError) -> [ProtoPart] {
        var offset: UInt64 = 0
        return try await sourceParts().map { part in
            defer { offset += UInt64(part.size) }
            return .with {
                ($0.number, $0.size, $0.offset) = (UInt32(part.number), UInt64(part.size), offset)
            }
        }
    }

    private func sourceParts() async throws(ObjectStoreError) -> [SourcePart] {
        let id = bucket.bucket.id
        let known = ImportService(bucket.service).importState.reads.withLock { state in
            state.partLists.first { $0.bucket == id && $0.key == key && $0.object == object }
        }
        if let known { return known.parts }
        let parts = try await require { [self] source throws(SourceError) in
            try await source.parts(of: key, object)
        }
        guard !parts.isEmpty else { return [] }
        ImportService(bucket.service).importState.reads.withLock { state in
            state.partLists.append(.init(bucket: id, key: key, object: object, parts: parts))
            state.partLists = state.partLists.suffix(ReadThroughLimits.partListsMax)
        }
        return parts
    }

    /// - Parameter isCopied: Whether memory for writing a copy is reserved too.
    func open(_ range: Range<Int>, isCopied: Bool) async throws(ObjectStoreError) -> ObjectBody {
        let service = bucket.service
        let readBytes = min(
            ObjectStoreLimits.getStreamBytes,
            max(ObjectStoreLimits.smallStreamBytesMin, 2 * range.count))
        let writeBytes = ObjectService.memoryForWrite(of: range.count, service.widestProfile)
        let reservation = try await service.budget.reserve(
            readBytes + (isCopied ? writeBytes : 0), for: service.caller)
        let body = try await require { [self] source throws(SourceError) in
            try await source.read(
                key, version: object.id, etag: object.head.etag,
                range: range.count == object.head.size ? nil : range
            ).body
        }
        let download = RemoteDownload(service: service, body: body, bytesLeft: range.count)
        let first = try await download.next()
        return ObjectBody(
            length: range.count, first: first,
            download: download.bytesLeft > 0 ? download : nil, reservation: reservation)
    }

    private func require<Value: Sendable>(
        _ body: @escaping MigratingBucket.Call<Value>
    ) async throws(ObjectStoreError) -> Value {
        let value = try await bucket.unlessEnded { () throws(ObjectStoreError) in
            try await bucket.require(body)
        }
        guard let value else { throw .changedAtSource }
        return value
    }
}

/// The rest of a body that streams from the source.
final class RemoteDownload: RemoteStream {
    let service: ObjectService
    let body: any SourceBody
    private let left: Atomic<Int>

    init(service: ObjectService, body: any SourceBody, bytesLeft: Int) {
        self.service = service
        self.body = body
        left = Atomic(bytesLeft)
    }

    var bytesLeft: Int { left.load(ordering: .relaxed) }

    func next() async throws(ObjectStoreError) -> ByteBuffer? {
        guard bytesLeft > 0 else { return nil }
        do throws(SourceError) {
            let wrongLength = SourceError.unreadable("the body's length differs from its size")
            guard let piece = try await body.next() else { throw wrongLength }
            left.subtract(piece.readableBytes, ordering: .relaxed)
            if bytesLeft < 0 { throw wrongLength }
            // Reading the end also lets the connection be reused.
            if bytesLeft == 0, try await body.next() != nil { throw wrongLength }
            ImportService(service).importState.reads.withLock {
                $0.counts.bytes += UInt64(piece.readableBytes)
            }
            return piece
        } catch {
            if !Task.isCancelled {
                ImportService(service).importState.reads.withLock { $0.counts.failedCalls += 1 }
            }
            throw ObjectStoreError(readingThrough: error)
        }
    }
}

extension SourceObject {
    var id: VersionID { VersionID(bytes: head.version) ?? .null }
}
