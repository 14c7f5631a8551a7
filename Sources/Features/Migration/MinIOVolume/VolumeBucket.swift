import Core
import Messages
import Migration
import NIOCore
import ObjectStore
import Synchronization

/// The objects of one bucket of a volume.
struct VolumeBucket: ObjectSource {
    let store: VolumeStore
    let name: String

    func list(_ request: SourceListRequest) async throws(SourceError) -> SourcePage {
        try await store.withBucket(name) {
            try BucketWalk.page(request, of: $0, cache: store.folders)
        }
    }

    func head(_ key: ObjectKey, version: VersionID?) async throws(SourceError) -> SourceObject {
        try await store.withBucket(name) {
            try $0.object(key.bytes, version: version).object
                .described(checksETag: store.checksETags)
        }
    }

    func tags(of key: ObjectKey, version: VersionID) async throws(SourceError) -> [ProtoTag] {
        try await head(key, version: version).tags ?? []
    }

    func parts(of key: ObjectKey, _ object: SourceObject) async throws(SourceError) -> [SourcePart]
    {
        guard object.head.partCount > 0 else { return [] }
        return try await store.withBucket(name) {
            let found = try $0.object(key.bytes, version: VersionID(bytes: object.head.version))
            guard found.object.etag == object.head.etag else { throw SourceError.changed }
            // A replica can have the ETag of parts that it was not uploaded in.
            return found.object.parts.count == object.head.partCount ? found.object.parts : []
        }
    }

    func read(
        _ key: ObjectKey, version: VersionID, etag: String, range: Range<Int>?
    ) async throws(SourceError) -> (object: SourceObject, body: any SourceBody) {
        try await store.withBucket(name) {
            let found = try $0.object(key.bytes, version: version)
            let range = range ?? 0..<found.object.size
            guard found.object.etag == etag, range.lowerBound >= 0,
                range.upperBound <= found.object.size
            else { throw SourceError.changed }
            let object = try found.object.described(checksETag: store.checksETags)
            return (object, VolumeBody(found, range: range, pool: store.pool))
        }
    }
}

private final class VolumeBody: SourceBody {
    private let pool: DiskPool
    /// Locked only on disk threads.
    private let reader: Mutex<ObjectReader>
    /// The bytes left. A failure is final, since a cancelled read may have consumed some.
    private let state: Mutex<Result<Int, SourceError>>

    init(_ object: LocatedObject, range: Range<Int>, pool: DiskPool) {
        self.pool = pool
        reader = Mutex(ObjectReader(object, range: range))
        state = Mutex(.success(range.count))
    }

    func next() async throws(SourceError) -> ByteBuffer? {
        let left = try state.withLock { $0 }.get()
        guard left > 0 else { return nil }
        do {
            let piece = try await pool.run {
                try self.reader.withLock { try $0.read(upTo: VolumeLimits.pieceBytes) }
            }
            state.withLock { $0 = .success(left - piece.readableBytes) }
            return piece
        } catch {
            state.withLock { $0 = .failure(error) }
            throw error
        }
    }
}
