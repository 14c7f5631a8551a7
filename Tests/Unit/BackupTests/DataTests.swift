import AdminAPI
import BackupJobs
import Core
import Foundation
import NIOCore
import Synchronization
import Testing

@testable import Backup

/// A cluster whose chunks are numbered in the order of their age.
private final class DataSource: BackupSource, BackupChunkSource {
    static let chunkKey = [UInt8](2...33)

    let catalogue = FakeSource { $0.dataBytes = 10 }
    let numbers: [Int]
    let readCount = Atomic(0)
    /// Returns whether the chunk is readable.
    let onRead: @Sendable (Int) async throws -> Bool

    init(
        _ numbers: some Sequence<Int>,
        onRead: @escaping @Sendable (Int) async throws -> Bool = { _ in true }
    ) {
        self.numbers = Array(numbers)
        self.onRead = onRead
    }

    static func chunk(_ number: Int) -> ChunkID {
        ChunkID(high: UInt64(number % 7) << 52 | UInt64(number) << 16, low: UInt64(number))
    }

    static func content(_ id: ChunkID) -> ByteBuffer { ByteBuffer(bytes: id.bytes + id.bytes) }

    var id: BackupID { catalogue.id }
    func hasObject(bucket: String, key: String) -> Bool { false }
    func renewLease() {}
    func renewLease(reporting progress: BackupDataReport) {}
    func complete(bytes: Int) {}
    func fail(reason: String) {}

    func stream(_ emit: @escaping @Sendable (BackupEvent) async throws -> Void) async throws {
        let (key, range) = (BackupKey(Fixture.key), RangeID(rawValue: 1))
        var events = try catalogue.events()
        guard case .manifest(let bytes) = events.removeLast() else { return }
        var manifest = try ManifestFile(bytes, path: "").manifest
        var cipher = ChunkListCipher(key: key, backup: id)
        var list = ByteBuffer()
        let locator = [UInt8](repeating: 0, count: ChunkEntry.locatorBytes)
        for number in numbers {
            cipher.append(Self.chunk(number), plainBytes: 16, locator: locator, to: &list)
        }
        manifest.data = try BackupData(
            lists: [cipher.finish(range: range)],
            secrets: BackupSecrets(sealKeys: [[7]], ringKeys: [Self.chunkKey]), key: key,
            random: .system)
        events.insert(contentsOf: [.list(range, count: numbers.count), .data(list)], at: 3)
        events.append(.manifest(try ManifestFile.encode(manifest, key: key)))
        // The first coordinator fails within the list.
        for event in events.prefix(4) + events { try await emit(event) }
    }

    func read(_ entries: [ChunkEntry], keyID: String) async throws -> [ChunkRecord] {
        var records: [ChunkRecord] = []
        let key = BackupKey(Self.chunkKey)
        for id in entries.map(\.id) {
            readCount.add(1, ordering: .relaxed)
            records.append(
                try await onRead(Int(id.low))
                    ? ChunkRecord(encrypting: [Self.content(id)], of: id, key: key, random: .system)
                    : .unreadable(reason: "lost"))
        }
        return records
    }
}

/// Runs `body` while its caller is stalled before its operation with this number.
private final class StallingTarget: BackupTarget {
    let base: DirectoryTarget
    let left: Atomic<Int>
    let body: @Sendable () async throws -> Void

    init(_ base: DirectoryTarget, at step: Int, _ body: @escaping @Sendable () async throws -> Void)
    {
        self.base = base
        left = Atomic(step)
        self.body = body
    }

    var hasStalled: Bool { left.load(ordering: .relaxed) < 0 }
    var location: BackupLocation { base.location }

    private func step() async throws -> DirectoryTarget {
        if left.subtract(1, ordering: .relaxed).oldValue == 0 { try await body() }
        return base
    }

    func list(_ name: String) async throws -> TargetListing { try await step().list(name) }
    func remove(_ name: String) async throws { try await step().remove(name) }
    func removeDirectory(_ name: String) async throws { try await base.removeDirectory(name) }
    func write(_ name: String, _ bytes: [UInt8]) async throws {
        try await step().write(name, bytes)
    }
    func read(_ name: String, _ range: Range<Int>) async throws -> [UInt8] {
        try await base.read(name, range)
    }
    func create(_ name: String, bytes: Int) async throws -> any TargetUpload {
        try await base.create(name, bytes: bytes)
    }
}

extension Fixture {
    fileprivate var packs: [String] { names.filter { $0.hasSuffix(".pack") } }

    /// - Returns: The number of chunks that it read from the cluster.
    @discardableResult
    fileprivate func copy(_ source: DataSource, to other: (any BackupTarget)? = nil) async throws
        -> Int
    {
        let data = BackupDataPhase(source: source, packsAtOnce: 1)
        _ = try await BackupJob(source: source, target: other ?? target, data: data) { _, _ in }
            .run()
        return source.readCount.load(ordering: .relaxed)
    }

    fileprivate func lost(_ source: DataSource, hasKey: Bool = true) async throws -> Int {
        let backup = try await open(source.id)
        let reader = hasKey ? try backup.authenticate(with: [Self.key]) : nil
        return try await DataCheck(backup, reader: reader).run { _, _ in }.lostCount
    }

    /// With one pack that no backup needs.
    fileprivate static func withUnusedPack() async throws -> Fixture {
        let (fixture, source) = (Fixture(), DataSource(0..<4))
        try await fixture.copy(source)
        try await fixture.target.removeBackup(source.id)
        return fixture
    }
}

struct DataTests {
    private let fixture = Fixture()

    @Test func `a backup resumes, copies only new chunks, and finds each by its id`() async throws {
        let even = stride(from: 0, to: 2_200, by: 2)
        let failing = DataSource(even) {
            if $0 < 2_100 { true } else { throw BackupError.leaseEnded }
        }
        await #expect(throws: BackupError.leaseEnded) { try await fixture.copy(failing) }
        #expect(try await fixture.copy(DataSource(even)) == 1_100 - 1_024)
        #expect(try await fixture.copy(DataSource(even)) == 0)
        let last = DataSource((Array(even) + [3, 2_101, 9_000]).sorted())
        #expect(try await fixture.copy(last) == 3)
        #expect(try await fixture.lost(last) == 0)
        let own = BackupLocation.directory(fixture.location.path(of: "\(last.id)"))
        let reader = try await StoredBackup.open(own, s3: .init()).authenticate(with: [Fixture.key])
        let chunks = try await reader.chunks(of: RangeID(rawValue: 1))
        for id in [0, 3, 2_046, 2_048, 2_101, 9_000].map(DataSource.chunk) {
            #expect(try await chunks.read(id) == DataSource.content(id))
        }
        #expect(try await chunks.read(DataSource.chunk(5)) == nil)
        #expect(try reader.secretEncryptionKeys() == [[7]])
    }

    @Test(arguments: [false, true])
    func `a sparse pack is freed unless it has a lost chunk`(isLost: Bool) async throws {
        let (first, second) = (DataSource(0..<10), DataSource([1, 2]) { !isLost || $0 == 1 })
        try await fixture.copy(first)
        #expect(try await fixture.copy(second) == 2)
        #expect(try await fixture.lost(first) == 0)
        try await fixture.target.removeBackup(first.id)
        _ = try await PackPruner(fixture.target).run()
        #expect(fixture.packs.count == (isLost ? 2 : 1))
        #expect(try await fixture.lost(second) == 0)
    }

    @Test(arguments: [".pack", ".index"], [false, true])
    func `damage is found and not inherited`(suffix: String, isCut: Bool) async throws {
        let (first, second) = (DataSource(0..<4), DataSource(0..<4))
        try await fixture.copy(first)
        let name = try #require(fixture.names.first { $0.hasSuffix(suffix) })
        try fixture.edit(name) { if isCut { $0.removeLast() } else { $0[30] ^= 1 } }
        if !isCut { #expect(try await fixture.lost(first, hasKey: false) > 0) }
        #expect(try await fixture.copy(second) == 4)
        #expect(try await fixture.lost(second) == 0)
        #expect(try await fixture.lost(first) > 0)
    }

    @Test func `only the key detects exchanged chunks with matching checksums`() async throws {
        let source = DataSource(0..<2)
        try await fixture.copy(source)
        let store = try await fixture.open().packStore(of: RangeID(rawValue: 1))
        let pack = try await store.reusablePacks()[0]
        let slots = try await store.slots(of: pack)
        try fixture.edit(fixture.packs[0]) { $0[slots[0].range] = $0[slots[1].range] }
        let forged = Pack.Slot(id: slots[0].id, range: slots[0].range, crc32c: slots[1].crc32c)
        _ = try await store.writeIndex([forged, slots[1]], of: pack.name)
        #expect(try await fixture.lost(source, hasKey: false) == 0)
        #expect(try await fixture.lost(source) == 1)
    }

    @Test(arguments: ["manifest", "range-1.packs"])
    func `nothing is pruned while a backup cannot be read`(name: String) async throws {
        let source = DataSource(0..<4)
        try await fixture.copy(source)
        try fixture.edit("\(source.id)/\(name)") { $0[30] ^= 1 }
        #expect(await cause { _ = try await PackPruner(fixture.target).run() } != "none")
        #expect(fixture.packs.count == 1)
    }

    @Test(arguments: [false, true])
    func `only the same catalogue removes an unfinished backup`(isRestored: Bool) async throws {
        let killed = DataSource(0..<4)
        try await fixture.copy(killed)
        var manifest = try await fixture.open().manifest
        if isRestored { manifest.timeline += 1 }
        try await BackupClaim(manifest).write(of: killed.id, to: fixture.target)
        try await fixture.target.remove("\(killed.id)/manifest")
        try await fixture.copy(DataSource(10..<14))
        #expect(fixture.packs.count == (isRestored ? 2 : 1))
    }

    @Test func `a pruner that stalls at any step spares a backup`() async throws {
        for step in 0... {
            let (fixture, source) = (try await Fixture.withUnusedPack(), DataSource(0..<4))
            let target = StallingTarget(fixture.target, at: step) { try await fixture.copy(source) }
            _ = try await PackPruner(target).run()
            guard target.hasStalled else { return #expect(fixture.packs.isEmpty) }
            #expect(try await fixture.lost(source) == 0)
        }
    }

    @Test func `a renamed backup keeps its packs`() async throws {
        let (fixture, source) = (Fixture(), DataSource(0..<4))
        try await fixture.copy(source)
        try FileManager.default.moveItem(
            atPath: fixture.location.path(of: "\(source.id)"),
            toPath: fixture.location.path(of: "kept"))
        #expect(try await PackPruner(fixture.target).run() == 0)
        #expect(!fixture.packs.isEmpty)
    }

    @Test(arguments: [false, true])
    func `a writer that stalls at any step leaves no partial backup`(isDeleted: Bool) async throws {
        for step in 0... {
            let (fixture, source) = (try await Fixture.withUnusedPack(), DataSource(0..<4))
            let target = StallingTarget(fixture.target, at: step) {
                if isDeleted { try await fixture.target.removeBackup(source.id) }
                let outcome = await cause { _ = try await PackPruner(fixture.target).run() }
                #expect(["none", "dataInUse"].contains(outcome))
            }
            let outcome = await cause { try await fixture.copy(source, to: target) }
            if isDeleted, target.hasStalled, !fixture.names.contains("\(source.id)/manifest") {
                continue
            }
            #expect(outcome == "none")
            #expect(try await fixture.lost(source) == 0)
            guard target.hasStalled else { return }
        }
    }
}
