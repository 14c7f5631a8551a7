import Core
import Foundation
import Messages
import Synchronization
import Testing

@testable import Migration
@testable import SourceListing
@testable import ObjectStore
@testable import ObjectStoreModel

/// A migrating bucket in a real range, with a source in memory.
final class ReadThroughFixture: Sendable {
    typealias Action = @Sendable () async throws -> Void

    private struct Directory: ImportDirectory {
        let source: MemorySource
        func source(of bucket: BucketInfo, migration: UInt64) -> any ObjectSource { source }
    }

    /// Timeouts pass only when a test says so.
    final class Timers: Clocks {
        let time: TestClocks
        let expire = Atomic(false)
        init(_ time: TestClocks) { self.time = time }
        var wall: WallTime { time.wall }
        var monotonic: MonotonicTime { time.monotonic }
        func sleep(for duration: Duration) async throws {
            guard !expire.load(ordering: .relaxed) else { return }
            try await Task.sleep(for: duration < .seconds(2) ? .zero : .seconds(600))
        }
    }

    let timers: Timers
    let range: ReplayedRange
    let service: ObjectService
    let source: MemorySource
    let bucket: BucketInfo

    init(isVersioned: Bool, isLocked: Bool = false) async throws {
        let fixture = StoreFixture(nodeCount: 1, replication: 1)
        timers = Timers(fixture.clocks)
        range = try ReplayedRange(fixture)
        source = MemorySource(clocks: fixture.clocks, isVersioned: isVersioned)
        service = ObjectService(
            cluster: fixture.cluster, catalogue: range, chunks: fixture.chunks, keys: fixture.keys,
            clocks: timers, random: StoreFixture.seeded(1))
        ImportService(service).attach(imports: Directory(source: source))
        var bucket = try await service.createBucket("b", owner: "root", withObjectLock: isLocked)
        bucket.migration = .active
        self.bucket = bucket
        try await ImportService(service).beginImport(bucket.id, migration: 7)
        if isVersioned { try await service.setVersioning(enabled: true, of: bucket) }
    }

    // MARK: The migration

    var target: BucketImport { BucketImport(bucket: bucket, migration: 7, source: source) }

    /// What a pass does for these keys.
    func copy(_ keys: [String]) async throws {
        let context = ImportContext(service, target, lanes: TransferLanes(idle: 0)) { _ in }
        let copy = KeyCopy(context, isThorough: true) {
            if case .failed(_, let reason) = $0 { Issue.record("\(reason)") }
        }
        for key in keys {
            try await copy.run(ImportService(service).history(of: ObjectKey(key), in: target))
        }
    }

    func finish(_ keys: [String]) async throws {
        try await copy(keys)
        try await ImportCleanup(service).endImport(bucket.id, migration: 7)
    }

    /// Runs `action` once, before the source handles its next request of that kind.
    func before(_ kind: MemorySource.Request.Kind, _ action: @escaping Action) {
        source.state.withLock {
            $0.before = { [source] request in
                guard request.kind == kind else { return }
                source.state.withLock { $0.before = nil }
                try await action()
            }
        }
    }

    func storedCount() async throws -> Int {
        try await service.listVersions(ListVersionsRequest(bucket: bucket.local)).versions.count
    }

    // MARK: A client

    func address(_ key: String, _ version: VersionID? = nil) throws -> ObjectAddress {
        ObjectAddress(bucket: bucket, key: try ObjectKey(key), version: version)
    }

    @discardableResult
    func put(
        _ key: String, _ bytes: [UInt8], if conditions: WriteConditions = WriteConditions()
    ) async throws -> ObjectInfo {
        var request = PutRequest(try address(key), length: bytes.count)
        request.conditions = conditions
        return try await service.put(request, body: PieceSource(bytes))
    }

    /// - Returns: `nil` if there is no such object.
    func get(_ key: String, _ version: VersionID? = nil) async throws -> [UInt8]? {
        do {
            return try await StoreFixture.bytes(
                of: service.get(GetRequest(address(key, version))).body)
        } catch let error as ObjectStoreError where error.isAbsence {
            return nil
        }
    }

    /// Each object as its key and ETag, and each common prefix, in the order of the pages.
    func list(prefix: String = "", delimiter: String = "", limit: Int) async throws -> [String] {
        var request = ListRequest(bucket: bucket)
        (request.prefix, request.delimiter) = (Array(prefix.utf8), Array(delimiter.utf8))
        request.limit = limit
        var all: [String] = []
        while true {
            let page = try await service.list(request)
            let names = page.commonPrefixes.map { String(decoding: $0, as: UTF8.self) }
            #expect(names.count + page.objects.count <= limit)
            all += (names + page.objects.map { "\($0.key) \($0.etag)" }).sorted()
            guard let token = page.continuationToken else { return all }
            try #require(request.start != .continuing(token: token) && all.count < 10_000)
            request.start = .continuing(token: token)
        }
    }

    func versions(
        prefix: String = "", delimiter: String = "", limit: Int,
        afterPage: (VersionPage) async throws -> Void = { _ in }
    ) async throws -> (versions: [ListedVersion], prefixes: [String]) {
        var request = ListVersionsRequest(bucket: bucket)
        (request.prefix, request.delimiter) = (Array(prefix.utf8), Array(delimiter.utf8))
        request.limit = limit
        var (versions, prefixes) = ([ListedVersion](), [String]())
        while true {
            let page = try await service.listVersions(request)
            #expect(page.versions.count + page.commonPrefixes.count <= limit)
            versions += page.versions
            prefixes += page.commonPrefixes.map { String(decoding: $0, as: UTF8.self) }
            try await afterPage(page)
            guard page.isTruncated else { return (versions, prefixes) }
            try #require(versions.count + prefixes.count < 10_000)
            (request.keyMarker, request.versionMarker) = (
                page.nextKeyMarker, page.nextVersionMarker
            )
        }
    }
}
