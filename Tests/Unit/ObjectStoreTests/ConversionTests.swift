import Core
import Messages
import NIOCore
import Synchronization
import Testing

@testable import ObjectStore

@Suite struct ConversionTests {
    private final class Observer: SalvageObserver {
        let results = Mutex<[SalvageResult]>([])
        func checkRunning() {}
        func report(_ result: SalvageResult) { results.withLock { $0.append(result) } }
        func note(_ event: SalvageEvent) {}
    }

    /// From a slow client: two chunks of 1 MiB, and a small one.
    private static let bytes = pattern(2 << 20 + 20_000)

    private let fixture = StoreFixture()
    private let range: ReplayedRange
    private let service: ObjectService
    private let conversion: Conversion
    private let bucket: BucketID
    private let address: ObjectAddress

    init() async throws {
        range = try ReplayedRange(fixture)
        service = ObjectService(
            cluster: fixture.cluster, catalogue: range, chunks: fixture.chunks, keys: fixture.keys,
            clocks: fixture.clocks)
        conversion = Conversion(objects: service, owners: range)
        try await fixture.makeBucket()
        bucket = try #require(fixture.cluster.bucket(named: "b")).id
        address = try fixture.address("k")
    }

    private func put(inParts: Bool = false) async throws {
        let source = SlowSource(Self.bytes, pauses: [5_000], clocks: fixture.clocks)
        guard inParts else {
            _ = try await service.put(PutRequest(address, length: Self.bytes.count), body: source)
            return
        }
        let id = try await service.createUpload(CreateUploadRequest(address, owner: "root")).upload
        let upload = UploadAddress(address, upload: id)
        let part = try await service.putPart(
            PutPartRequest(upload, number: 1, length: Self.bytes.count), body: source)
        _ = try await service.completeUpload(
            CompleteUploadRequest(upload, parts: [.init(number: 1, etag: part.etag)]))
    }

    @discardableResult
    private func convert(to name: String) async throws -> ConversionTotals {
        fixture.setProfile(ErasureProfile(name))
        return try await conversion.convertAll(in: bucket, to: ErasureProfile(name))
    }

    private func isIntact(_ other: ObjectAddress? = nil) async throws -> Bool {
        try await StoreFixture.bytes(of: service.get(GetRequest(other ?? address)).body)
            == Self.bytes
    }

    private func firstEntry() async throws -> ProtoWalkEntry {
        fixture.setProfile(ErasureProfile("3+2"))
        let task = ProtoConversionTask.with { ($0.bucket, $0.profile) = (bucket.rawValue, 2) }
        return try #require(try await conversion.page(of: task).entries.first)
    }

    /// Changes a byte in those copies of the first chunk that are read first.
    private func corrupt(copies: Int) async throws {
        let entry = try await firstEntry()
        let chunk = try #require(ChunkID(bytes: entry.body.chunked.chunks[0].id))
        let snapshot = fixture.cluster.snapshot
        let nodes = ReadOrder.candidates(
            snapshot, snapshot.place(of: chunk), avoiding: [], spread: chunk.low)
        for node in nodes.prefix(copies) {
            fixture.chunks.state.withLock { $0.nodes[node]?.chunks[chunk]?[100_000] ^= 1 }
        }
    }

    @Test func `large chunks change their layout, around copies that fail GCM`() async throws {
        try await put()
        try await corrupt(copies: 2)
        for name in ["3+2", "4+2", "off"] {
            #expect(try await convert(to: name) == ConversionTotals(converted: 2))
            try range.collectGarbage()
            let profiles = fixture.storedChunks.compactMap(\.profile).map(\.description)
            #expect(profiles == (name == "off" ? [] : [name, name]))
            #expect(try await isIntact())
        }
        #expect(fixture.storedChunks.count == 3 && service.memoryBytesUsed == 0)
    }

    @Test func `an unreadable chunk is skipped`() async throws {
        try await put()
        try await corrupt(copies: 3)
        #expect(try await convert(to: "3+2") == ConversionTotals(converted: 1, skipped: 1))
    }

    @Test(arguments: [false, true])
    func `a chunk that was replaced meanwhile leaves nothing behind`(inParts: Bool) async throws {
        try await put(inParts: inParts)
        let entry = try await firstEntry()
        try await convert(to: "3+2")
        #expect(try await conversion.convert(entry, to: ErasureProfile("3+2")) == .outdated)
        try range.collectGarbage()
        #expect(try await conversion.convert(entry, to: ErasureProfile("3+2")) == .outdated)
        #expect(fixture.storedChunks.count == 3)
    }

    @Test func `four of five fragments do not replace three copies`() async throws {
        try await put()
        let before = fixture.storedChunks
        fixture.chunks.set(.full, on: fixture.nodes[4])
        await #expect(throws: ObjectStoreError.self) { try await convert(to: "3+2") }
        #expect(fixture.storedChunks == before)
    }

    @Test func `the new chunk stays after an uncertain commit`() async throws {
        try await put()
        range.losesResponses.store(true, ordering: .relaxed)
        await #expect(throws: ObjectStoreError.uncertain("no response")) {
            try await convert(to: "3+2")
        }
        try range.collectGarbage()
        #expect(try await isIntact())
    }

    @Test(arguments: [false, true])
    func `a download continues after its chunks are converted and deleted`(inParts: Bool)
        async throws
    {
        try await put(inParts: inParts)
        for name in ["3+2", "off"] {
            let body = try await service.get(GetRequest(address)).body
            try await convert(to: name)
            try range.collectGarbage()
            let isSame = try await StoreFixture.bytes(of: body) == Self.bytes
            #expect(isSame)
        }
        #expect(try range.localQuery(.with { $0.getCensus = .init() }).census.damaged == 0)
    }

    @Test func `a download does not continue in a newer object`() async throws {
        try await put()
        let body = try await service.get(GetRequest(address)).body
        try await put()
        try range.collectGarbage()
        await #expect(throws: ObjectStoreError.self) {
            try await StoreFixture.bytes(of: body).count
        }
    }

    @Test(arguments: [false, true], [(true, true), (true, false), (false, false)])
    func `salvage copies a converted object unless the restored one is readable`(
        inParts: Bool, backup: (hasObject: Bool, isPinned: Bool)
    ) async throws {
        let empty = range.position
        try await put(inParts: inParts)
        let position = backup.hasObject ? range.position : empty
        try await convert(to: "3+2")
        if !backup.isPinned { try range.collectGarbage() }
        try await checkSalvage(restoring: position, copies: !backup.isPinned)
    }

    @Test func `salvage takes the old chunk where a conversion was interrupted`() async throws {
        try await put()
        let position = range.position
        _ = try await conversion.convert(firstEntry(), to: ErasureProfile("3+2"))
        try range.collectGarbage()
        let before = fixture.storedChunks
        try await convert(to: "3+2")
        let torn = try #require(fixture.storedChunks.first { !before.contains($0) })
        for node in fixture.nodes.prefix(3) {
            fixture.chunks.state.withLock { $0.nodes[node]?.chunks[torn] = nil }
        }
        try await checkSalvage(restoring: position, copies: true)
    }

    private func checkSalvage(restoring position: Int, copies: Bool) async throws {
        try range.restore(to: position)
        fixture.clocks.advance(by: 5_000)
        let observer = Observer()
        try await Salvage(
            .init(bucket: "b", isDryRun: false, hold: fixture.clocks.wall), objects: service,
            client: range, observer: observer
        ).run()
        let results = observer.results.withLock { $0 }
        #expect(results.map(\.action) == (copies ? [.copied] : []))
        let copy = results.first?.destination.map { ObjectAddress(bucket: "b", key: $0) }
        #expect(try await isIntact(copy))
    }
}
