import Core
import Foundation
import Messages
import Testing

@testable import ObjectStore
@testable import ObjectStoreModel

/// Random operations on versions, locks and tags, and lifecycle's command, against a real range and
/// the model at once. Responses are lost, commands repeated, storage nodes fail, other requests
/// come between a read and its commit, and gateways and leaders have wrong clocks.
@Suite(.serialized) struct VersionModelTests {
    @Test func `a range agrees with the model under faults`() async throws {
        var seen: Set<ProtoCatalogueFailure> = []
        for seed in 0..<12 as Range<UInt64> {
            var run = try VersionRun(seed: seed)
            try await run.runSteps(steps: 300)
            seen.formUnion(run.range.state.withLock { $0.failuresSeen })
        }
        let wanted: Set<ProtoCatalogueFailure> = [
            .objectLocked, .versionChanged, .preconditionFailed, .invalidBucketState, .clockAhead,
            .lockNotEnabled, .bucketNotEmpty, .noSuchKey,
        ]
        #expect(wanted.subtracting(seen) == [])
    }
}

private struct SkewedClocks: Clocks {
    let base: TestClocks
    let skew: Int64
    var monotonic: MonotonicTime { base.monotonic }
    var wall: WallTime { WallTime(milliseconds: base.wall.milliseconds + skew) }
}

private struct VersionRun {
    private static let day: Int64 = 86_400_000
    private static let keys = ["a", "b", "d/1", "d/2"]
    let seed: UInt64
    let fixture: StoreFixture
    let range: MirroredCatalogue
    /// The first has the right time.
    let gateways: [ObjectService]
    var random: SeededRandom
    var bucket = BucketInfo(ProtoBucket())
    /// Earlier states of the bucket, which lifecycle and conditions may still go by.
    var history: [ModelBucket] = []

    init(seed: UInt64) throws {
        let fixture = StoreFixture(nodeCount: 4, seed: seed)
        let range = try MirroredCatalogue(fixture.catalogue, clocks: fixture.clocks)
        (self.seed, self.fixture, self.range) = (seed, fixture, range)
        random = SeededRandom(seed: seed)
        let shared = StoreFixture.seeded(seed)
        gateways = [0, -2 * Self.day, 600_000, 2 * Self.day].map { skew in
            ObjectService(
                cluster: fixture.cluster, catalogue: range, chunks: fixture.chunks,
                keys: fixture.keys,
                clocks: SkewedClocks(base: fixture.clocks, skew: skew), random: shared)
        }
    }

    private var model: ModelBucket {
        fixture.catalogue.state.withLock { $0.contents[bucket.id.rawValue] } ?? ModelBucket()
    }

    mutating func runSteps(steps: Int) async throws {
        bucket = try await gateways[0].createBucket(
            "b", owner: "root", withObjectLock: seed % 3 == 0)
        for step in 0..<steps {
            history = history.suffix(7) + [model]
            try injectFaults()
            do { try await act(step) } catch let error as ObjectStoreError {
                if case .damaged = error { Issue.record(error, "seed \(seed), step \(step)") }
            }
            range.state.withLock { ($0.nextFault, $0.between) = (nil, nil) }
            for node in fixture.nodes { fixture.chunks.set(.none, on: node) }
            try #require(!range.state.withLock { $0.hasDiverged }, "seed \(seed), step \(step)")
            if step % 50 == 49 { try await checkEverything() }
        }
        try await empty()
    }

    // MARK: Choices

    private mutating func oneIn(_ count: Int) -> Bool { random.next() % UInt64(count) == 0 }

    private mutating func pick<Value>(_ values: [Value]) -> Value {
        values[Int(random.next() % UInt64(values.count))]
    }

    private mutating func address(namesVersion: Bool = false) throws -> ObjectAddress {
        let key = try ObjectKey(pick(Self.keys))
        guard namesVersion else { return ObjectAddress(bucket: bucket, key: key) }
        let ids = (pick(history).keys[key.data] ?? []).map { VersionID(bytes: $0.head.version) }
        return ObjectAddress(bucket: bucket, key: key, version: pick(ids + [.null]))
    }

    private mutating func anyAddress() throws -> ObjectAddress {
        try address(namesVersion: oneIn(2))
    }

    private mutating func tags() -> [ProtoTag] {
        ["j", "k"].compactMap { key in
            let value = pick(["", "1", "2"])
            return oneIn(2) ? nil : .with { ($0.key, $0.value) = (key, value) }
        }
    }

    private mutating func retention() -> ProtoRetention {
        var retention = ProtoRetention()
        retention.mode = pick([.governance, .compliance])
        retention.untilMs = fixture.clocks.wall.milliseconds + pick([1000, Self.day, 3 * Self.day])
        return retention
    }

    private mutating func protection() -> ObjectProtection {
        guard oneIn(model.settings.isLockEnabled ? 2 : 12) else { return ObjectProtection() }
        return ObjectProtection(
            retention: oneIn(3) ? nil : retention(), legalHold: pick([nil, nil, false, true]))
    }

    private mutating func conditions(on address: ObjectAddress) -> WriteConditions {
        var conditions = WriteConditions()
        let head = pick(history).version(address.version?.data, of: address.key.data)?.head
        switch random.next() % 16 {
        case 0: conditions.ifMatch = "*"
        case 1, 2: conditions.ifMatch = head?.etag
        case 3: conditions.size = Int(head?.size ?? 0)
        case 4: conditions.modified = WallTime(milliseconds: head?.modifiedMs ?? 0)
        case 5: conditions.ifNoneMatchAny = true
        case 6: conditions.ifNoneMatch = [head?.etag ?? "other"]
        default: break
        }
        return conditions
    }

    private mutating func injectFaults() throws {
        fixture.clocks.advance(by: oneIn(10) ? UInt64(Self.day / 2) : pick([0, 1, 700]))
        let fault = oneIn(4) ? pick(MirroredCatalogue.Fault.allCases + [.repeated]) : nil
        let skew = oneIn(8) ? pick([-2 * Self.day, 2 * Self.day]) : 0
        range.state.withLock { ($0.nextFault, $0.leaderSkew) = (fault, skew) }
        if oneIn(6) { fixture.chunks.set(pick([.unreachable, .full]), on: pick(fixture.nodes)) }
        if oneIn(150) { try range.restart() }
        guard oneIn(6) else { return }
        let (gateway, address, tags) = (gateways[0], try address(), tags())
        let (deletes, bytes) = (oneIn(3), pattern(10, seed: random.next()))
        range.state.withLock {
            $0.between = {
                // The range and the model are compared whatever the outcome.
                if deletes {
                    _ = try? await gateway.delete(address)
                } else if tags.isEmpty {
                    _ = try? await gateway.put(
                        PutRequest(address, length: bytes.count), body: PieceSource(bytes))
                } else {
                    _ = try? await gateway.setTags(tags, of: address, authorize: nil)
                }
            }
        }
    }

    // MARK: Operations

    private mutating func act(_ step: Int) async throws {
        let gateway = oneIn(4) ? pick(gateways) : gateways[0]
        switch random.next() % 20 {
        case 0..<5: try await put(gateway)
        case 5: try await upload(gateway)
        case 6, 7: try await copy(gateway)
        case 8..<11:
            let address = try anyAddress()
            try await gateway.delete(
                address, conditions: conditions(on: address), bypassesGovernance: oneIn(2),
                owner: pick([nil, "alice"]))
        case 11: try await deleteSeveral(gateway)
        case 12..<15: try await update(gateway)
        case 15, 16: try await expire()
        case 17: try await read(try anyAddress())
        case 18: try await list()
        default: if step > 30 { try await configure(gateway) }
        }
    }

    private mutating func bytes() -> [UInt8] {
        pattern(pick([0, 5, 5, 300, 9000]), seed: random.next() % 3)
    }

    private mutating func put(_ gateway: ObjectService) async throws {
        let bytes = bytes()
        var request = PutRequest(try address(), length: bytes.count)
        (request.tags, request.protection) = (tags(), protection())
        request.conditions = conditions(on: request.address)
        let info = try await gateway.put(request, body: PieceSource(bytes))
        try await check(written: info, at: request.address, bytes: bytes, tags: request.tags)
        guard info.retention != nil, oneIn(2) else { return }
        // At once, while a clock that is only a little ahead sees a short retention as ended.
        try await pick(gateways).delete(
            ObjectAddress(bucket: bucket, key: request.address.key, version: info.version))
    }

    private mutating func upload(_ gateway: ObjectService) async throws {
        let (address, bytes) = (try address(), bytes())
        // The faults are for the completion.
        let faults = range.state.withLock { ($0.nextFault.take(), $0.between.take()) }
        var request = CreateUploadRequest(address, owner: "root")
        (request.tags, request.protection) = (tags(), protection())
        let upload = UploadAddress(address, upload: try await gateway.createUpload(request).upload)
        let part = try await gateway.putPart(
            PutPartRequest(upload, number: 1, length: bytes.count), body: PieceSource(bytes))
        range.state.withLock { ($0.nextFault, $0.between) = faults }
        var completion = CompleteUploadRequest(upload, parts: [.init(number: 1, etag: part.etag)])
        completion.conditions = conditions(on: address)
        let info = try await gateway.completeUpload(completion)
        try await check(written: info, at: address, bytes: bytes, tags: request.tags)
        #expect(try await gateway.completeUpload(completion) == info, "seed \(seed)")
    }

    private mutating func copy(_ gateway: ObjectService) async throws {
        let source = try anyAddress()
        let destination = oneIn(2) ? ObjectAddress(bucket: bucket, key: source.key) : try address()
        var request = CopyRequest(from: source, to: destination)
        (request.tags, request.protection) = (oneIn(2) ? nil : tags(), protection())
        request.setsStorage = true
        var info = try await gateway.copy(request)
        if let version = info.sourceVersion, !version.isNull, request.tags == nil {
            #expect(source.version ?? version == version, "seed \(seed)")
        }
        info.sourceVersion = nil
        try await check(written: info, at: destination, bytes: nil, tags: request.tags)
    }

    private mutating func deleteSeveral(_ gateway: ObjectService) async throws {
        var entries: [DeleteEntry] = []
        for _ in 0..<4 {
            let address = try anyAddress()
            var conditions = conditions(on: address)
            (conditions.ifNoneMatchAny, conditions.ifNoneMatch) = (false, [])
            entries.append(
                DeleteEntry(
                    key: address.key, version: address.version, conditions: conditions,
                    bypassesGovernance: oneIn(2)))
        }
        #expect(try await gateway.delete(entries, in: bucket).count == entries.count)
    }

    private mutating func update(_ gateway: ObjectService) async throws {
        let address = try anyAddress()
        switch random.next() % (model.settings.isLockEnabled ? 7 : 3) {
        case 0: try await gateway.setTags(tags(), of: address, checksTags: oneIn(2), authorize: nil)
        case 1:
            let owner = pick(["alice", "bob"])
            try await gateway.changeAccess(of: address, authorize: nil) { _ in
                .with { $0.owner = owner }
            }
        case 2, 3: try await gateway.setLegalHold(oneIn(3), of: address, authorize: nil)
        default:
            try await gateway.setRetention(
                oneIn(4) ? nil : retention(), of: address, bypassesGovernance: oneIn(2),
                authorize: nil)
        }
    }

    private mutating func configure(_ gateway: ObjectService) async throws {
        if seed % 3 != 2, oneIn(3) {
            var rule = ProtoDefaultRetention()
            rule.mode = pick([.governance, .compliance])
            if oneIn(6) { rule.years = 4 } else { rule.days = 1 }
            try await gateway.enableObjectLock(defaultRetention: oneIn(2) ? nil : rule, of: bucket)
        } else {
            try await gateway.setVersioning(enabled: oneIn(2), of: bucket)
        }
        _ = try await gateway.settings(of: bucket)
    }

    /// A batch that was judged by an earlier state, and by rules that need not fit it.
    private mutating func expire() async throws {
        var command = ProtoExpireVersions()
        command.bucket = bucket.id.rawValue
        let judged = pick(history)
        for key in judged.sortedKeys {
            let (index, version) = pick(Array((judged.keys[key] ?? []).enumerated()))
            var expiry = ProtoExpiry()
            expiry.key = key
            expiry.action = index > 0 ? .noncurrent : version.isMarker ? .marker : .current
            expiry.expected.version = version.head.version
            expiry.expected.etag = version.head.etag
            expiry.expected.modifiedMs = version.head.modifiedMs
            expiry.noncurrentMs = version.noncurrentSince
            expiry.newerMin = index > 0 ? pick([0, 0, 1, 2]) : 0
            expiry.tags = oneIn(4) ? tags() : Array(version.tags.prefix(1))
            command.expiries.append(expiry)
        }
        guard !command.expiries.isEmpty else { return }
        _ = try await gateways[0].commit(.expireVersions(command), bucket: bucket.id)
    }

    // MARK: Checks

    /// What a write returned is what a read returns, also where the command was repeated.
    private func check(
        written info: ObjectInfo, at address: ObjectAddress, bytes: [UInt8]?, tags: [ProtoTag]?
    ) async throws {
        let (found, content) = try await read(address)
        #expect(found.version == info.version && found.etag == info.etag, "seed \(seed)")
        #expect(found.retention == info.retention && found.tags == info.tags, "seed \(seed)")
        #expect(found.tagCount == info.tagCount && found.tags == tags ?? info.tags, "seed \(seed)")
        #expect(content == bytes ?? content, "seed \(seed)")
    }

    @discardableResult
    private func read(_ address: ObjectAddress) async throws -> (ObjectInfo, [UInt8]) {
        var request = GetRequest(address)
        request.withTags = true
        let result = try await gateways[0].get(request)
        let bytes = try await StoreFixture.bytes(of: result.body)
        let md5 = Digest.of(bytes, .md5)
        let isWhole = result.info.partCount == 0
        let etag = isWhole ? Hex.encode(md5) : Hex.encode(Digest.of(md5, .md5)) + "-1"
        #expect(result.info.etag == etag, "seed \(seed)")
        return (result.info, bytes)
    }

    /// Page by page, while the version that ends a page is sometimes deleted.
    private mutating func list() async throws {
        var request = ListVersionsRequest(bucket: bucket)
        request.prefix = Array(pick(["", "", "d", "d/"]).utf8)
        request.delimiter = Array(pick(["", "/"]).utf8)
        request.limit = pick([1, 2, 5])
        var objects = ListRequest(bucket: bucket)
        (objects.prefix, objects.delimiter) = (request.prefix, request.delimiter)
        (objects.limit, objects.withOwners) = (request.limit, true)
        _ = try await gateways[0].list(objects)
        for _ in 0..<8 {
            let page = try await gateways[0].listVersions(request)
            guard page.isTruncated else { return }
            (request.keyMarker, request.versionMarker) = (
                page.nextKeyMarker, page.nextVersionMarker
            )
            guard page.nextVersionMarker != nil, let version = page.versions.last?.version, oneIn(4)
            else { continue }
            let entry = DeleteEntry(key: try ObjectKey(page.nextKeyMarker), version: version)
            range.state.withLock { $0.between = nil }
            _ = try await gateways[0].delete([entry], in: bucket)
        }
    }

    /// Every version is readable, counted, and not in the garbage; all other chunks are.
    private func checkEverything() async throws {
        let listed = try await gateways[0].listVersions(ListVersionsRequest(bucket: bucket))
            .versions
        for entry in listed where !entry.isDeleteMarker {
            try await read(
                ObjectAddress(bucket: bucket, key: entry.object.key, version: entry.version))
        }
        let usage = try range.localQuery(.with { $0.getBucketUsage.buckets = [bucket.id.rawValue] })
            .bucketUsage.buckets[0]
        let current = listed.filter { $0.isLatest && !$0.isDeleteMarker }.map(\.object.size)
        let older = listed.filter { !$0.isLatest && !$0.isDeleteMarker }.map(\.object.size)
        let counted = [
            usage.objectCount, usage.objectBytes, usage.noncurrentCount, usage.noncurrentBytes,
            usage.markerCount,
        ]
        let expected = [
            current.count, current.reduce(0, +), older.count, older.reduce(0, +),
            listed.count(where: \.isDeleteMarker),
        ]
        #expect(counted.map(Int.init) == expected, "seed \(seed)")
        let live = fixture.catalogue.state.withLock { state in
            let completed = Set(state.bodies.map(\.multipart.upload))
            let parts = state.uploads.filter { !$1.isCompleted || completed.contains($0) }
                .flatMap { $1.parts.values.map(\.body) }
            return (state.bodies + parts).flatMap(\.chunked.chunks).map(\.id)
        }
        let query = ProtoRangeQuery.with { $0.listGarbage.knownRow = .max }
        let garbage = Set(try range.localQuery(query).garbage.rows.flatMap(\.chunks))
        #expect(garbage == range.state.withLock { $0.committed }.subtracting(live), "seed \(seed)")
    }

    /// The bucket can be deleted once its last version is, and no sooner.
    private func empty() async throws {
        let gateway = gateways[0]
        range.state.withLock { $0.leaderSkew = 0 }
        fixture.clocks.advance(by: UInt64(5 * 365 * Self.day))
        let listed = try await gateway.listVersions(ListVersionsRequest(bucket: bucket)).versions
        for entry in listed.filter({ !$0.isDeleteMarker }) + listed.filter(\.isDeleteMarker) {
            await #expect(throws: ObjectStoreError.bucketNotEmpty) {
                try await gateway.deleteBucket(bucket)
            }
            let address = ObjectAddress(
                bucket: bucket, key: entry.object.key, version: entry.version)
            if model.settings.isLockEnabled, !entry.isDeleteMarker {
                try await gateway.setLegalHold(false, of: address, authorize: nil)
            }
            let result = try await gateway.delete(address)
            #expect(
                result == DeleteResult(version: entry.version, isDeleteMarker: entry.isDeleteMarker)
            )
        }
        try await checkEverything()
        try await gateway.deleteBucket(bucket)
    }
}
