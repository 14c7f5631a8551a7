import Core
import Foundation
import Messages
import Testing

@testable import ObjectStore
@testable import ObjectStoreModel

/// What the service adds to the catalogue's versions, locks and tags.
@Suite struct VersionTests {
    private let fixture = StoreFixture()
    private var service: ObjectService { fixture.service }
    private let tags = [ProtoTag.with { ($0.key, $0.value) = ("k", "v") }]

    private func address(_ key: String, _ version: VersionID?) throws -> ObjectAddress {
        ObjectAddress(bucket: "b", key: try ObjectKey(key), version: version)
    }

    private func makeVersionedBucket() async throws {
        try await fixture.makeBucket()
        try await service.setVersioning(enabled: true, of: "b")
    }

    @Test func `a delete marker is reported only to an authorized reader`() async throws {
        try await makeVersionedBucket()
        let first = try await fixture.put("k", [1])
        let marker = try #require(try await service.delete(fixture.address("k")).version)
        for version in [nil, marker] {
            var request = HeadRequest(try address("k", version))
            let error = ObjectStoreError.deleteMarker(
                marker, modified: fixture.clocks.wall, isNamed: version != nil)
            await #expect(throws: error) { try await service.head(request) }
            request.authorize = { $0 != nil }
            await #expect(throws: ObjectStoreError.accessDenied) { try await service.head(request) }
        }
        await #expect(throws: ObjectStoreError.noSuchVersion) {
            try await service.head(HeadRequest(address("k", .null)))
        }
        #expect(try await !service.head(HeadRequest(address("k", first.version))).info.isCurrent)
    }

    @Test func `a copy of a version onto its key restores it, with chunks of its own`() async throws
    {
        try await makeVersionedBucket()
        let bytes = pattern(20_000)
        let first = try await fixture.put("k", bytes) { $0.tags = tags }
        try await fixture.put("k", [2])
        let copy = try await service.copy(
            CopyRequest(from: address("k", first.version), to: address("k", nil)))
        #expect(copy.sourceVersion == first.version && copy.version != first.version)
        #expect(copy.tags == tags)
        #expect(try await fixture.get("k") == bytes)
        #expect(Set(fixture.catalogue.referenced).count == 2)
    }

    @Test func `a copy onto itself keeps the old version if versioning is enabled meanwhile`()
        async throws
    {
        try await fixture.makeBucket()
        try await fixture.put("k", [1])
        fixture.catalogue.beforeNext { try await service.setVersioning(enabled: true, of: "b") }
        var request = CopyRequest(from: try fixture.address("k"), to: try fixture.address("k"))
        request.tags = tags
        #expect(try await service.copy(request).sourceVersion == .null)
        #expect(try await service.info(of: address("k", .null), authorize: nil).tags == [])
        #expect(try await service.info(of: address("k", nil), authorize: nil).tags == tags)
    }

    @Test func `a change that was authorized by tags commits only on those tags`() async throws {
        try await fixture.makeBucket()
        try await fixture.put("k", [1])
        let address = try fixture.address("k")
        fixture.catalogue.beforeNext {
            try await service.setTags(tags, of: address, authorize: nil)
        }
        await #expect(throws: ObjectStoreError.accessDenied) {
            try await service.setTags([], of: address) { $0?.tags == [] }
        }
        #expect(try await service.info(of: address, authorize: nil).tags == tags)
    }

    @Test func `a bucket with object lock is never visible without it`() async throws {
        fixture.catalogue.failNext(.unavailable)
        await #expect(throws: ObjectStoreError.self) {
            try await service.createBucket("b", owner: "root", withObjectLock: true)
        }
        #expect(fixture.catalogue.bucket(named: "b") == nil)
        _ = try await service.createBucket("b", owner: "root", withObjectLock: true)
        #expect(
            try await service.settings(of: "b")
                == BucketSettings(versioning: .enabled, isLockEnabled: true))
        await #expect(throws: ObjectStoreError.bucketAlreadyOwnedByYou) {
            try await service.createBucket("b", owner: "root", withObjectLock: true)
        }
        #expect(fixture.catalogue.state.withLock { $0.contents.count } == 1)
    }

    @Test func `1,000 long keys with versions and conditions fit the log's entries`() async throws {
        try await makeVersionedBucket()
        let etag = String(repeating: "e", count: ObjectStoreLimits.etagBytesMax)
        var conditions = WriteConditions(ifMatch: etag)
        (conditions.size, conditions.modified) = (-1, WallTime(milliseconds: -5000))
        let entries = try (0..<1000).map { number in
            DeleteEntry(
                key: try ObjectKey(String(repeating: "k", count: 1024)),
                version: VersionID(sequence: 1, random: UInt64(number)), conditions: conditions,
                bypassesGovernance: true)
        }
        let outcomes = try await service.delete(entries, in: "b")
        #expect(try outcomes.map { try $0.get().version } == entries.map(\.version))
        #expect(fixture.catalogue.state.withLock { $0.commandBytesPeak } <= 1 << 20)
    }
}
