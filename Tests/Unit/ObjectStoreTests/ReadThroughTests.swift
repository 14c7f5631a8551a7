import Core
import Foundation
import Messages
import Synchronization
import Testing

@testable import Migration
@testable import ObjectStore
@testable import ObjectStoreModel

struct ReadThroughTests {
    private func expectUnavailable(
        at location: SourceLocation = #_sourceLocation, _ body: () async throws -> Any?
    ) async {
        do {
            _ = try await body()
            Issue.record("it succeeded", sourceLocation: location)
        } catch {
            #expect((error as? ObjectStoreError)?.isSourceFailure == true, sourceLocation: location)
        }
    }

    // MARK: Reads

    @Test func bytesStreamFromTheSourceUntilTheyAreCopied() async throws {
        let fixture = try await ReadThroughFixture(isVersioned: false)
        let bytes = pattern(150_000)
        fixture.source.put("k", bytes, partSizes: [100_000, 50_000])
        var request = GetRequest(try fixture.address("k"))
        for (number, range) in [(1, 0..<100_000), (2, 100_000..<150_000)] {
            request.partNumber = number
            let result = try await fixture.service.get(request)
            #expect(fixture.service.memoryBytesUsed > 0)
            #expect(try await StoreFixture.bytes(of: result.body) == Array(bytes[range]))
        }
        #expect(fixture.source.takeRequests().count { $0.kind == .parts } == 1)
        #expect(fixture.service.memoryBytesUsed == 0)
        fixture.source.update("k") { $0.breaksAt = 80_000 }
        await expectUnavailable { try await fixture.get("k") }
        fixture.source.update("k") { $0.breaksAt = nil }
        try await fixture.copy(["k"])
        fixture.source.takeRequests()
        #expect(try await fixture.get("k") == bytes)
        #expect(fixture.source.takeRequests().map(\.kind) == [.head])
    }

    @Test func aReadFollowsAChangeInMidRequest() async throws {
        let fixture = try await ReadThroughFixture(isVersioned: false)
        fixture.source.put("k", [1])
        fixture.before(.read) { fixture.source.put("k", [2]) }
        #expect(try await fixture.get("k") == [2])
        fixture.before(.head) { try await fixture.put("k", [3]) }
        #expect(try await fixture.get("k") == [3])
    }

    @Test(arguments: [MemorySource.Request.Kind.head, .read, .list], [false, true])
    func theMigrationEndsInMidRequest(kind: MemorySource.Request.Kind, fails: Bool) async throws {
        let fixture = try await ReadThroughFixture(isVersioned: true)
        fixture.source.put("k", [1])
        try await fixture.service.delete(fixture.address("k", fixture.source.put("k", [2])))
        fixture.before(kind) {
            try await fixture.finish(["k"])
            if fails { throw SourceError.refused("the key was removed") }
        }
        if kind == .list { #expect(try await fixture.versions(limit: 9).versions.count == 1) }
        #expect(try await fixture.get("k") == [1])
    }

    @Test(arguments: [SourceError.unavailable("down"), .refused("wrong key")])
    func withoutTheSource(outage: SourceError) async throws {
        let fixture = try await ReadThroughFixture(isVersioned: false)
        for key in ["copied", "remote", "deleted", "replaced"] { fixture.source.put(key, [1]) }
        try await fixture.copy(["copied"])
        fixture.source.state.withLock { $0.outage = outage }
        fixture.source.takeRequests()
        try await fixture.put("replaced", [2])
        try await fixture.put("replaced", [3], if: WriteConditions(ifMatch: "*"))
        try await fixture.service.delete(fixture.address("deleted"))
        #expect(try await fixture.get("replaced") == [3])
        #expect(try await fixture.get("deleted") == nil)
        #expect(fixture.source.takeRequests().isEmpty)
        #expect(try await fixture.get("copied") == [1])
        await expectUnavailable { try await fixture.get("remote") }
        await expectUnavailable { try await fixture.get("missing") }
        await expectUnavailable { try await fixture.list(limit: 9) }
        await expectUnavailable { try await fixture.put("copied", [2], if: .init(ifMatch: "*")) }
        fixture.source.state.withLock { $0.outage = nil }
        #expect(try await fixture.get("remote") == [1])
    }

    @Test func aHangingSourceDelaysFewReads() async throws {
        let fixture = try await ReadThroughFixture(isVersioned: false)
        fixture.source.put("k", [1])
        try await fixture.copy(["k"])
        fixture.source.put("k", [2])
        fixture.source.state.withLock {
            $0.before = { _ in try await Task.sleep(for: .seconds(600)) }
        }
        fixture.timers.expire.store(true, ordering: .relaxed)
        for _ in 0..<10 { #expect(try await fixture.get("k") == [1]) }
        #expect(
            ImportService(fixture.service).readThroughCounts
                == ReadThroughCounts(calls: 3, failedCalls: 3, unconfirmedReads: 10))
        fixture.timers.expire.store(false, ordering: .relaxed)
        fixture.source.state.withLock { $0.before = nil }
        fixture.timers.time.advance(by: ReadThroughLimits.probePauseMin)
        #expect(try await fixture.get("k") == [2])
    }

    @Test func aPageEndsEarlyAmongDeletedKeys() async throws {
        let fixture = try await ReadThroughFixture(isVersioned: false)
        let deleted = (10..<80).map { "d/\($0)" }
        for key in deleted + ["d/z"] { fixture.source.put(key, []) }
        try await fixture.service.deleteMany(
            bucket: fixture.bucket, keys: deleted.map { try ObjectKey($0) })
        fixture.source.state.withLock { $0.pageLimit = 1 }
        var request = ListRequest(bucket: fixture.bucket)
        let page = try await fixture.service.list(request)
        #expect(page.isTruncated && page.objects.isEmpty)
        #expect(fixture.source.takeRequests().count == ReadThroughLimits.pageWindowsMax)
        request.start = .after(page.nextMarker)
        #expect(try await fixture.service.list(request).objects.map(\.key.description) == ["d/z"])
        #expect(try await fixture.list(delimiter: "/", limit: 9) == ["d/"])
    }

    // MARK: Writes

    @Test func oneOfRacingConditionalWritesWins() async throws {
        let fixture = try await ReadThroughFixture(isVersioned: false)
        fixture.source.put("k", [0])
        let conditions = WriteConditions(ifMatch: Hex.encode(Digest.of([0], .md5)))
        let winners = try await withThrowingTaskGroup(of: [UInt8].self) { group in
            for number in 1...UInt8(6) {
                group.addTask {
                    do {
                        if number % 2 == 0 { try await fixture.copy(["k"]) }
                        try await fixture.put("k", [number], if: conditions)
                        return [number]
                    } catch ObjectStoreError.preconditionFailed("If-Match") { return [] }
                }
            }
            return try await group.reduce([], +)
        }
        #expect(try await fixture.get("k") == winners)
    }

    @Test func aCreateLosesToTheRemovalOfADeleteMarker() async throws {
        let fixture = try await ReadThroughFixture(isVersioned: true)
        fixture.source.put("k", [1])
        let marker = try await fixture.service.delete(fixture.address("k")).version
        fixture.range.beforeCommand.withLock {
            $0 = { try await fixture.service.delete(fixture.address("k", marker)) }
        }
        await #expect(throws: ObjectStoreError.preconditionFailed(condition: "If-None-Match")) {
            try await fixture.put("k", [2], if: WriteConditions(ifNoneMatchAny: true))
        }
    }

    @Test func aCreateOutlastsTheImportOfADeletedObject() async throws {
        let fixture = try await ReadThroughFixture(isVersioned: false)
        fixture.range.beforeCommand.withLock {
            $0 = {
                fixture.source.put("k", [1])
                try await fixture.copy(["k"])
                fixture.source.delete("k")
            }
        }
        try await fixture.put("k", [2], if: WriteConditions(ifNoneMatchAny: true))
        #expect(try await fixture.get("k") == [2])
    }

    @Test func deletesRespectTheLockAtTheSource() async throws {
        let fixture = try await ReadThroughFixture(isVersioned: true, isLocked: true)
        let (source, key) = (fixture.source, try ObjectKey("k"))
        let until = fixture.timers.wall.milliseconds + 60_000
        let held = source.put("k", [1])
        let released = source.put("k", [2]) { $0.object.head.legalHold = .on }
        try await fixture.copy(["k"])
        source.update("k", version: held) { $0.object.head.legalHold = .on }
        source.update("k", version: released) { $0.object.head.legalHold = .off }
        let retained = [ProtoRetentionMode.compliance, .governance].map { mode in
            source.put("k", [3]) {
                $0.object.head.retention = .with { ($0.mode, $0.untilMs) = (mode, until) }
            }
        }
        let ids = [held, released] + retained + [source.delete("k")]
        source.takeRequests()
        let outcomes = try await fixture.service.delete(
            ids.map { DeleteEntry(key: key, version: $0, bypassesGovernance: true) },
            in: fixture.bucket)
        let locked = Result<Bool, ObjectStoreError>.failure(.objectLocked(""))
        #expect(
            outcomes.map { $0.map(\.isDeleteMarker) }
                == [locked, .success(false), locked, .success(false), .success(true)])
        // Only the version that has become current is copied.
        #expect(source.takeRequests().count { $0.kind == .read } == 1)
        #expect(try await fixture.storedCount() == 2)
        source.state.withLock { $0.outage = .unavailable("down") }
        await expectUnavailable { try await fixture.service.delete(fixture.address("k", held)) }
    }

    @Test func aDeniedChangeCopiesNothing() async throws {
        let fixture = try await ReadThroughFixture(isVersioned: false)
        fixture.source.put("k", [1])
        await #expect(throws: ObjectStoreError.accessDenied) {
            try await fixture.service.setTags([], of: fixture.address("k")) { _ in false }
        }
        #expect(try await fixture.storedCount() == 0)
    }

    @Test func clientsCannotUseTheUploadOfAnImport() async throws {
        let fixture = try await ReadThroughFixture(isVersioned: false)
        let service = fixture.service
        let upload = UploadAddress(try fixture.address("k"), upload: UploadID(high: 1, low: 1))
        var command = ProtoCreateUpload()
        (command.bucket, command.upload.isImport) = (fixture.bucket.id.rawValue, true)
        (command.upload.key, command.upload.id) = (upload.object.key.data, upload.upload.data)
        _ = try await service.commit(.createUpload(command), bucket: fixture.bucket.id)
        let missing = ObjectStoreError.noSuchUpload
        await #expect(throws: missing) { try await service.listParts(ListPartsRequest(upload)) }
        await #expect(throws: missing) { try await service.abortUpload(upload) }
        await #expect(throws: missing) {
            try await service.putPart(
                PutPartRequest(upload, number: 1, length: 1), body: PieceSource([1]))
        }
    }
}
