import Core
import Messages
import Synchronization
import Testing

@testable import ObjectStore
@testable import ObjectStoreModel

/// What access control needs: owners and grants, the authorizer, and pinned buckets.
@Suite struct AccessTests {
    private let fixture = StoreFixture()
    private let alice = ProtoObjectAccess.with { $0.owner = "alice" }
    private let bob = ProtoObjectAccess.with { $0.owner = "bob" }
    private var service: ObjectService { fixture.service }

    init() async throws { try await fixture.makeBucket() }

    private func info(_ key: String) async throws -> ObjectInfo {
        try await service.head(HeadRequest(try fixture.address(key))).info
    }

    private func copy(
        _ source: String, to destination: String, _ change: (inout CopyRequest) -> Void = { _ in }
    ) async throws -> ObjectInfo {
        var request = CopyRequest(
            from: try fixture.address(source), to: try fixture.address(destination))
        request.setsStorage = true
        change(&request)
        let result = try await service.copy(request)
        #expect(try await info(destination).head == result.head)
        return result
    }

    @Test(arguments: ["k", "missing"])
    func `a refusal comes before conditions, ranges and missing keys`(key: String) async throws {
        try await fixture.put("k", [1]) { $0.access = alice }
        let address = try fixture.address(key)
        let refuse: ObjectAuthorizer = {
            #expect($0?.access?.owner == (key == "k" ? "alice" : nil))
            return false
        }
        var failing = ReadConditions()
        failing.ifMatch = ["other"]
        let created = try await service.createUpload(CreateUploadRequest(address, owner: "key"))
        var part = CopyPartRequest(
            UploadAddress(address, upload: created.upload), number: 1, source: address)
        (part.sourceRange, part.authorizeSource) = (5...6, refuse)
        var head = HeadRequest(address)
        (head.partNumber, head.authorize) = (7, refuse)
        let operations: [() async throws -> Any] = [
            { try await fixture.get(key) { ($0.conditions, $0.authorize) = (failing, refuse) } },
            { try await service.head(head) }, { try await service.copyPart(part) },
            { try await copy(key, to: "copy") { $0.authorizeSource = refuse } },
            { try await copy(key, to: key) { $0.authorizeSource = refuse } },
            { try await service.changeAccess(of: address, authorize: refuse) { _ in nil } },
            {
                try await service.attributes(
                    of: address, conditions: failing, after: 0, partLimit: 0, authorize: refuse)
            },
        ]
        for operation in operations {
            await #expect(throws: ObjectStoreError.accessDenied) { _ = try await operation() }
        }
    }

    @Test func `a copy inherits neither grants nor the website redirect`() async throws {
        for destination in ["copy", "k"] {
            try await fixture.put("k", [1]) {
                $0.access = alice
                $0.attributes.websiteRedirect = "/old"
            }
            let plain = try await copy("k", to: destination)
            #expect(plain.access == nil && plain.websiteRedirect == nil)
            let given = try await copy("k", to: destination) {
                ($0.access, $0.websiteRedirect, $0.setsStorage) = (bob, "/new", false)
            }
            #expect(given.access == bob && given.websiteRedirect == "/new")
            await #expect(throws: ObjectStoreError.invalidRedirectLocation) {
                try await copy("k", to: destination) { $0.websiteRedirect = "new" }
            }
        }
    }

    @Test func `an upload gives its object the access that it was created with`() async throws {
        var create = CreateUploadRequest(try fixture.address("m"), owner: "key")
        (create.access, create.initiator) = (alice, "bob")
        let address = UploadAddress(
            create.address, upload: try await service.createUpload(create).upload)
        #expect(try await service.upload(address).initiator == "bob")
        let part = try await service.putPart(
            PutPartRequest(address, number: 1, length: 1), body: PieceSource([1]))
        _ = try await service.completeUpload(
            CompleteUploadRequest(address, parts: [.init(number: 1, etag: part.etag)]))
        var list = ListRequest(bucket: "b")
        list.withOwners = true
        #expect(try await service.list(list).objects.map(\.owner) == ["alice"])
    }

    @Test func `an ACL is not put on an object that replaced the authorized one`() async throws {
        let first = try await fixture.put("k", [1]) { $0.access = alice }
        let address = try fixture.address("k")
        fixture.clocks.advance(by: 5_000)
        try await service.changeAccess(of: address, authorize: nil) { _ in bob }
        #expect(try await info("k").modified == first.modified)
        fixture.catalogue.beforeNext { try await fixture.put("k", [2]) { $0.access = alice } }
        await #expect(throws: ObjectStoreError.accessDenied) {
            try await service.changeAccess(
                of: address, authorize: { $0?.access == bob }, to: { _ in nil })
        }
        #expect(try await info("k").access == alice)
    }

    @Test func `a pinned operation does not touch a new bucket of the same name`() async throws {
        let old = try await service.bucket("b")
        try await service.deleteBucket(old)
        let new = try await service.createBucket("b", owner: "alice")
        try await fixture.put("k", [1])
        let key = try ObjectKey("k")
        let pinned = ObjectAddress(bucket: old, key: key)
        var onto = CopyRequest(from: ObjectAddress(bucket: new, key: key), to: pinned)
        onto.setsStorage = true
        let operations: [() async throws -> Any] = [
            { try await service.bucket(old) }, { try await service.deleteBucket(old) },
            { try await service.get(GetRequest(pinned)) }, { try await service.delete(pinned) },
            { try await service.deleteMany(bucket: old, keys: [key]) },
            { try await service.createUpload(CreateUploadRequest(pinned, owner: "key")) },
        ]
        for operation in operations {
            await #expect(throws: ObjectStoreError.noSuchBucket) { _ = try await operation() }
        }
        let before = try await info("k")
        fixture.clocks.advance(by: 5_000)
        await #expect(throws: ObjectStoreError.self) { try await service.copy(onto) }
        await #expect(throws: ObjectStoreError.self) {
            try await service.put(PutRequest(pinned, length: 1), body: PieceSource([2]))
        }
        #expect(try await info("k") == before)
        #expect(try await service.listBuckets(owner: "alice").buckets == [new])
        #expect(try await service.listBuckets(owner: "bob").buckets.isEmpty)
    }
}
