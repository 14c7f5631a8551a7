import Catalogue
import Core
import Foundation
import Messages

import Synchronization
import Testing

@testable import Migration
@testable import ObjectStore
@testable import ObjectStoreModel

/// A service on a real data range, with one bucket that is being migrated from a `MemorySource`.
struct ImportFixture: Sendable {
    /// Skips the pauses between retries. A longer wait lasts until the test lets it expire.
    final class ManualClocks: Clocks {
        let time: TestClocks
        let timeoutsExpire = Atomic(false)
        init(_ time: TestClocks) { self.time = time }
        var wall: WallTime { time.wall }
        var monotonic: MonotonicTime { time.monotonic }

        func sleep(for duration: Duration) async throws {
            repeat {
                try await Task.sleep(for: .milliseconds(1))
            } while duration > .seconds(1) && !timeoutsExpire.load(ordering: .relaxed)
        }
    }

    final class Recorder: PassObserver {
        struct Record {
            var charged = 0
            var counts = PassCounts()
            var failures: [ObjectFailure] = []
            var cursor: [UInt8] = []
            var reached = PassCounts()

            var failedKeys: [String] {
                failures.map { String(decoding: $0.key, as: UTF8.self) }.sorted()
            }
        }

        private let state = Mutex(Record())
        var record: Record { state.withLock { $0 } }

        func charge(bytes: Int) { state.withLock { $0.charged += bytes } }
        func count(_ counts: PassCounts) { state.withLock { $0.counts += counts } }
        func failed(_ failure: ObjectFailure) { state.withLock { $0.failures.append(failure) } }
        func reached(cursor: [UInt8], counts: PassCounts) {
            #expect(record.cursor.lexicographicallyPrecedes(cursor))
            state.withLock { ($0.cursor, $0.reached) = (cursor, counts) }
        }
    }

    private static let layout = StoreFixture().cluster.snapshot

    let clocks = ManualClocks(TestClocks())
    let cluster: ModelCluster
    let chunks: ModelChunks
    let objects: ObjectService
    let source: MemorySource
    let target: BucketImport

    init(versioned: Bool = true, memory: Int = ObjectStoreLimits.memoryBytesMax) async throws {
        let range = try ImportRange(clocks: clocks)
        cluster = ModelCluster(Self.layout, range.system)
        chunks = ModelChunks(nodes: Array(Self.layout.health.keys), clocks: clocks.time)
        objects = ObjectService(
            cluster: cluster, catalogue: range, chunks: chunks,
            keys: KeyRing(current: [UInt8](repeating: 7, count: 32)), clocks: clocks,
            random: StoreFixture.seeded(1), memoryBytesMax: memory)
        ImportService(objects).attach(imports: nil)
        source = MemorySource(clocks: clocks, isVersioned: versioned)
        var bucket = BucketInfo(
            id: BucketID(rawValue: 9), name: "b", created: clocks.wall, owner: "root")
        // The tests see what is stored, without read-through.
        bucket.migration = .ended
        target = BucketImport(bucket: bucket, migration: 7, source: source)
        try await ImportService(objects).beginImport(bucket.id, migration: 7)
        if versioned { try await objects.setVersioning(enabled: true, of: bucket) }
    }

    @discardableResult
    func pass(
        concurrency: Int = 4, thorough: Bool = false, after: [UInt8] = [],
        _ recorder: Recorder = Recorder()
    ) async throws -> Recorder.Record {
        source.takeRequests()
        let options = BucketPass.Options(concurrency: concurrency, isThorough: thorough)
        try await BucketPass(objects: objects, target, options: options, observer: recorder)
            .run(after: after)
        #expect(recorder.record.reached == recorder.record.counts)
        return recorder.record
    }

    func importNow(_ key: String, _ version: VersionID? = nil) async throws {
        try await ImportService(objects).importNow(ObjectKey(key), version: version, from: target)
    }

    func address(_ key: String, _ version: VersionID? = nil) throws -> ObjectAddress {
        ObjectAddress(bucket: target.bucket, key: try ObjectKey(key), version: version)
    }

    func bytes(_ key: String, _ version: VersionID? = nil, part: Int? = nil) async throws -> [UInt8]
    {
        var request = GetRequest(try address(key, version))
        (request.partNumber, request.kmsKeys) = (part, objects.importKeys)
        return try await StoreFixture.bytes(of: objects.get(request).body)
    }

    func head(_ key: String, part: Int? = nil) async throws -> HeadResult {
        var request = HeadRequest(try address(key))
        (request.partNumber, request.kmsKeys) = (part, objects.importKeys)
        request.withTags = true
        return try await objects.head(request)
    }

    func ids(_ key: String) async throws -> [VersionID] {
        try await ImportService(objects).storedVersions(of: Array(key.utf8), in: target.bucket.id)
            .versions
            .map { try VersionID(stored: $0.version) }
    }

    func uploadCount() async throws -> Int {
        try await ImportCleanup(objects).importUploads(in: target.bucket.id).uploads.count
    }

    /// Since the last pass began.
    var reads: [MemorySource.Request] {
        source.state.withLock { $0.requests }.filter { $0.kind == .read }
    }

    func before(_ body: (@Sendable (MemorySource.Request) async throws -> Void)?) {
        source.state.withLock { $0.before = body }
    }

    func once(
        before kind: MemorySource.Request.Kind, _ body: @escaping @Sendable () async throws -> Void
    ) {
        before {
            guard $0.kind == kind else { return }
            before(nil)
            try await body()
        }
    }

    static func wait(until condition: () async throws -> Bool) async throws {
        while try await !condition() { try await Task.sleep(for: .milliseconds(1)) }
    }

    /// Compares the order, times, ETags and tags of all versions with the source's.
    func expectEqual(sourceLocation: SourceLocation = #_sourceLocation) async throws {
        for (key, versions) in source.state.withLock({ $0.keys }) {
            let stored = try await ImportService(objects).storedVersions(
                of: key, in: target.bucket.id
            ).versions
            #expect(
                stored.map(\.version) == versions.map(\.id.data), sourceLocation: sourceLocation)
            for (ours, theirs) in zip(stored, versions) {
                let head = theirs.object.head
                #expect(
                    ours.modifiedMs == head.modifiedMs && ours.etag == head.etag
                        && ours.isMarker == theirs.isMarker, sourceLocation: sourceLocation)
                if ours.isMarker { continue }
                let address = try address(String(decoding: key, as: UTF8.self), theirs.id)
                let info = try await objects.find(address, target.bucket, withTags: true).info
                #expect(info.tags == theirs.object.tags, sourceLocation: sourceLocation)
            }
        }
    }
}

/// A real data range at feature version 4, beside the model's system range.
private final class ImportRange: CatalogueClient {
    let system = ModelCatalogue()
    private let store: Mutex<RangeStore>
    private let directory = FileManager.default.temporaryDirectory.path + "/import-\(UUID())"

    init(clocks: any Clocks) throws {
        try FileManager.default.createDirectory(
            atPath: directory, withIntermediateDirectories: true)
        store = Mutex(try RangeStore.open(path: directory + "/range", range: RangeID(rawValue: 1)))
        let raise = ProtoRangeCommand.with {
            ($0.id, $0.timeMs) = (Data(count: 16), clocks.wall.milliseconds)
            $0.raiseFeatureVersion.version = UInt32(FeatureVersion.interoperability)
        }
        #expect(try apply(raise).failure == .none)
    }

    deinit {
        store.withLock { $0.close() }
        try? FileManager.default.removeItem(atPath: directory)
    }

    private func apply(_ command: ProtoRangeCommand) throws -> ProtoRangeResult {
        var command = command
        command.leaderTimeMs = command.timeMs
        return try store.withLock { [command] store in
            let entry = CatalogueEntry(
                index: store.appliedIndex + 1, payload: try command.serializedBytes())
            return try ProtoRangeResult(serializedBytes: store.apply([entry], note: nil)[0])
        }
    }

    func propose(
        _ command: ProtoRangeCommand, bucket: BucketID, deadline: MonotonicTime
    ) async throws(CatalogueClientError) -> ProtoRangeResult {
        await Task.yield()
        do { return try apply(command) } catch { throw .unavailable("\(error)") }
    }

    func query(
        _ query: ProtoRangeQuery, bucket: BucketID, deadline: MonotonicTime
    ) async throws(CatalogueClientError) -> ProtoRangeResponse {
        do {
            return try store.withLock {
                try ProtoRangeResponse(serializedBytes: $0.runQuery(query.serializedBytes()))
            }
        } catch { throw .unavailable("\(error)") }
    }

    func propose(
        system command: ProtoSystemCommand, deadline: MonotonicTime
    ) async throws(CatalogueClientError) -> ProtoSystemResult {
        try await system.propose(system: command, deadline: deadline)
    }

    func query(
        system query: ProtoSystemQuery, deadline: MonotonicTime
    ) async throws(CatalogueClientError) -> ProtoSystemResponse {
        try await system.query(system: query, deadline: deadline)
    }
}
