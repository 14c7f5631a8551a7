import Core
import Messages
import S3
import Synchronization
import Testing

@testable import ObjectStore
@testable import ObjectStoreModel

/// Salvage after the model catalogue was put back to an earlier state.
@Suite struct SalvageTests {
    private struct Stopped: Error {}

    private struct StubClient: SalvageClient {
        let fixture: StoreFixture

        func chunks(
            on node: NodeID, after: ChunkID?
        ) async throws -> (chunks: [ChunkID], isTruncated: Bool) {
            guard fixture.chunks.fault(of: node) == .none else { throw Stopped() }
            let all = fixture.chunks.state.withLock { $0.nodes[node]?.chunks.keys.sorted() ?? [] }
            let rest = all.filter { chunk in after.map { chunk > $0 } ?? true }
            return (Array(rest.prefix(3)), rest.count > 3)
        }

        func owners(of chunks: [ChunkID], on node: NodeID) async throws -> [ChunkID: [UInt8]] {
            fixture.chunks.state.withLock { $0.nodes[node]?.owners ?? [:] }
                .filter { chunks.contains($0.key) }
        }

        func unreferenced(_ chunks: [ChunkID]) async throws -> [ChunkID] {
            let referenced = Set(fixture.catalogue.referenced)
            return chunks.filter { !referenced.contains($0) }
        }
    }

    private final class Observer: SalvageObserver {
        let results = Mutex<[SalvageResult]>([])
        let events = Mutex<[SalvageEvent]>([])
        let stopsAtFirstBytes: Bool

        init(stopsAtFirstBytes: Bool = false) { self.stopsAtFirstBytes = stopsAtFirstBytes }

        func count(_ matches: (SalvageEvent) -> Bool) -> Int {
            events.withLock { $0 }.count(where: matches)
        }

        func checkRunning() throws {
            guard stopsAtFirstBytes else { return }
            if count({ if case .copied = $0 { true } else { false } }) > 0 { throw Stopped() }
        }

        func report(_ result: SalvageResult) async throws { results.withLock { $0.append(result) } }
        func note(_ event: SalvageEvent) { events.withLock { $0.append(event) } }
    }

    private let fixture = StoreFixture()
    private let fullPart = pattern(5 << 20)

    init() async throws {
        try await fixture.makeBucket()
        try await fixture.makeBucket("lost-found")
    }

    /// Runs `body`, then puts the catalogue back.
    ///
    /// - Returns: The time of the hold.
    private func losing(_ body: () async throws -> Void) async throws -> WallTime {
        let backup = fixture.catalogue.state.withLock { $0 }
        fixture.clocks.advance(by: 5_000)
        try await body()
        fixture.catalogue.state.withLock { $0 = backup }
        fixture.clocks.advance(by: 5_000)
        return fixture.clocks.wall
    }

    private func salvage(
        _ hold: WallTime, isDryRun: Bool = false, memory: Int = SalvageLimits.memoryBytesMax,
        observer: Observer = Observer()
    ) async throws -> [SalvageResult] {
        var settings = Salvage.Settings(bucket: "lost-found", isDryRun: isDryRun, hold: hold)
        settings.memoryBytesMax = memory
        try await Salvage(
            settings, objects: fixture.service, client: StubClient(fixture: fixture),
            observer: observer
        ).run()
        return observer.results.withLock { $0 }.sorted {
            ($0.key, $0.written) < ($1.key, $1.written)
        }
    }

    private func read(_ result: SalvageResult) async throws -> (info: ObjectInfo, bytes: [UInt8]) {
        let address = ObjectAddress(bucket: "lost-found", key: try #require(result.destination))
        let found = try await fixture.service.get(GetRequest(address))
        return (found.info, try await StoreFixture.bytes(of: found.body))
    }

    private func beginUpload() async throws -> UploadAddress {
        let address = try fixture.address("m")
        let request = CreateUploadRequest(address, owner: "root")
        return UploadAddress(
            address, upload: try await fixture.service.createUpload(request).upload)
    }

    @discardableResult
    private func put(
        _ bytes: [UInt8], as number: Int, of upload: UploadAddress
    ) async throws -> CompleteUploadRequest.Part {
        fixture.clocks.advance(by: 10)
        let request = PutPartRequest(upload, number: number, length: bytes.count)
        let part = try await fixture.service.putPart(request, body: PieceSource(bytes))
        return CompleteUploadRequest.Part(number: number, etag: part.etag)
    }

    /// Removes a chunk from all nodes, and returns what puts it back.
    private func hide(where matches: (OwnerRecord) -> Bool) throws -> () -> Void {
        let nodes = fixture.chunks.state.withLock { $0.nodes }
        let chunk = try #require(
            try nodes.values.flatMap(\.owners).first {
                matches(try OwnerRecord(decrypting: $0.value, by: fixture.keys))
            }?.key)
        func set(_ isThere: Bool) {
            fixture.chunks.state.withLock { state in
                for (id, node) in nodes {
                    state.nodes[id]?.chunks[chunk] = isThere ? node.chunks[chunk] : nil
                }
            }
        }
        set(false)
        return { set(true) }
    }

    @Test(arguments: [2, 3])
    func `an erasure-coded write is copied if K fragments are left`(lostCount: Int) async throws {
        let bytes = pattern(1 << 20)
        fixture.setProfile(ErasureProfile("3+2"))
        let hold = try await losing { try await fixture.put("k", bytes) }
        // The backup is older than the profile.
        fixture.cluster.update { ($0.erasureProfile, $0.codedPartitions) = (nil, [:]) }
        fixture.chunks.state.withLock { state in
            for node in fixture.nodes.prefix(lostCount) { state.nodes[node]?.chunks = [:] }
        }
        let result = try #require(try await salvage(hold).first)
        if lostCount == 2 {
            #expect(try await read(result).bytes == bytes)
        } else {
            #expect(result.destination == nil)
        }
    }

    @Test func `a write with a customer's key is copied without that key`() async throws {
        let key = CustomerKey(pattern(32))
        let (single, last) = (pattern((8 << 20) + 70_000), pattern(20_000))
        let hold = try await losing {
            try await fixture.put("k", single) { $0.customerKey = key }
            var create = CreateUploadRequest(try fixture.address("m"), owner: "root")
            create.customerKey = key
            let id = try await fixture.service.createUpload(create).upload
            for (index, bytes) in [fullPart, last].enumerated() {
                var part = PutPartRequest(
                    UploadAddress(create.address, upload: id), number: index + 1,
                    length: bytes.count)
                part.customerKey = key
                _ = try await fixture.service.putPart(part, body: PieceSource(bytes))
            }
        }
        let results = try await salvage(hold)
        #expect(results.map(\.action) == [.copied, .copied])
        for (result, bytes) in zip(results, [single, fullPart + last]) {
            var get = GetRequest(
                ObjectAddress(bucket: "lost-found", key: try #require(result.destination)))
            await #expect(throws: ObjectStoreError.self) { _ = try await fixture.service.get(get) }
            get.customerKey = key
            let isSame = try await StoreFixture.bytes(of: fixture.service.get(get).body) == bytes
            #expect(isSame)
        }
        #expect(try await salvage(hold).map(\.action) == [.alreadyCopied, .alreadyCopied])
    }

    @Test func `each lost write is copied once, and nothing else is`() async throws {
        try await fixture.put("kept", pattern(20_000))
        let bodies = [pattern(30_000), pattern(40_000)]
        let hold = try await losing {
            for body in bodies {
                fixture.clocks.advance(by: 1)
                try await fixture.put("dir/k", body) {
                    $0.attributes.headers = [
                        .with { ($0.name, $0.value) = ("content-type", "a/b") }
                    ]
                }
            }
        }
        _ = try await losing { try await fixture.put("after the hold", pattern(20_000)) }
        let before = fixture.chunks.chunkCount
        #expect(try await salvage(hold, isDryRun: true).map(\.action) == [.wouldCopy, .wouldCopy])
        #expect(fixture.chunks.chunkCount == before)
        let results = try await salvage(hold)
        #expect(results.map(\.action) == [.copied, .copied])
        for (result, body) in zip(results, bodies) {
            let (info, bytes) = try await read(result)
            #expect(bytes == body && info.headers.map(\.value) == ["a/b"])
        }
        #expect(
            results.map { $0.destination?.description.dropLast(16) }
                == ["b/dir/k~20231114T223005.001Z-", "b/dir/k~20231114T223005.002Z-"])
        #expect(try await salvage(hold).map(\.action) == [.alreadyCopied, .alreadyCopied])
        #expect(fixture.chunks.chunkCount == before + 2)
    }

    @Test(arguments: 0..<3)
    func `a body of unknown length is complete only with every chunk`(missing: Int) async throws {
        let body = pattern((3 << 20) + 100)
        let hold = try await losing { try await fixture.put("k", body) { $0.length = nil } }
        let count = fixture.chunks.chunkCount
        let restore = try hide { $0.chunk == [0, 1, count - 1][missing] }
        let broken = try await salvage(hold)
        #expect(broken.map(\.action) == [.skipped] && broken.map(\.completeness) == [.incomplete])
        restore()
        #expect(try await read(try #require(try await salvage(hold).first)).bytes == body)
    }

    @Test func `an upload gets its newest parts, also those that the catalogue has`() async throws {
        let upload = try await beginUpload()
        let first = try await put(fullPart, as: 1, of: upload)
        try await put(pattern(10_000), as: 2, of: upload)
        var etag = ""
        let hold = try await losing {
            try await put(pattern(20_000), as: 2, of: upload)
            let second = try await put(pattern(30_000), as: 2, of: upload)
            etag = try await fixture.service.completeUpload(
                CompleteUploadRequest(upload, parts: [first, second])
            ).etag
        }
        await #expect(throws: Stopped.self) {
            try await salvage(hold, observer: Observer(stopsAtFirstBytes: true))
        }
        let result = try #require(try await salvage(hold).first)
        let (info, bytes) = try await read(result)
        #expect(bytes == fullPart + pattern(30_000) && info.etag == etag)
        #expect(result.destination?.description.hasSuffix(".unconfirmed") == true)
        let open = try await fixture.service.listUploads(ListUploadsRequest(bucket: "lost-found"))
        #expect(open.uploads.isEmpty, "the interrupted run's upload was aborted")
    }

    @Test func `gaps are reported, and a copy grows when more parts are found`() async throws {
        let hold = try await losing {
            let upload = try await beginUpload()
            for number in [1, 3, 4] {
                try await put(pattern(number * 10_000), as: number, of: upload)
            }
        }
        let restore = try hide { $0.part == 4 }
        let short = try #require(try await salvage(hold).first)
        #expect(short.notes == ["missing parts: 2", "parts too small to be followed by others: 1"])
        #expect(short.destination?.description.hasSuffix(".incomplete") == true)
        restore()
        let long = try #require(try await salvage(hold).first)
        #expect(long.destination == short.destination && long.action == .copied)
        #expect(try await read(long).bytes == [1, 3, 4].flatMap { pattern($0 * 10_000) })
    }

    @Test func `a long key is cut between characters, and the rest is kept`() async throws {
        let key = String(repeating: "€", count: 341)
        let hold = try await losing { try await fixture.put(key, pattern(9_000)) }
        let result = try #require(try await salvage(hold).first)
        let kept = try #require(result.destination).description.count { $0 == "€" }
        let rest = try await read(result).info.userMetadata.first { $0.name == "salvage-key-rest" }
        #expect(kept > 320 && rest?.value == String(repeating: "%E2%82%AC", count: 341 - kept))
    }

    @Test func `a salvage with little memory takes more passes, and misses nothing`() async throws {
        let keys = (10..<40).map { "k\($0)" }
        let hold = try await losing {
            for key in keys { try await fixture.put(key, pattern(9_000)) }
        }
        let observer = Observer()
        let results = try await salvage(hold, memory: 10_000, observer: observer)
        #expect(results.map(\.key.description) == keys)
        #expect(results.allSatisfy { $0.action == .copied })
        #expect(observer.count { $0 == .passBegan } >= 5)
        #expect(try await salvage(hold, memory: 100).map(\.action) == keys.map { _ in .failed })
    }

    @Test func `nodes that are down or fail, and unreadable records, are reported`() async throws {
        let hold = try await losing {
            for key in ["a", "b", "c"] { try await fixture.put(key, pattern(9_000)) }
        }
        fixture.cluster.update { $0.health[fixture.nodes[0]]?.state = .down }
        fixture.chunks.set(.unreachable, on: fixture.nodes[1])
        fixture.chunks.state.withLock { state in
            guard let chunk = state.nodes.values.flatMap(\.owners.keys).min() else { return }
            for node in fixture.nodes { state.nodes[node]?.owners[chunk] = [1, 2, 3] }
        }
        let observer = Observer()
        #expect(try await salvage(hold, isDryRun: true, observer: observer).count == 2)
        #expect(observer.count { if case .nodeSkipped = $0 { true } else { false } } == 2)
        #expect(observer.count { if case .unreadableChunk = $0 { true } else { false } } == 1)
    }
}
