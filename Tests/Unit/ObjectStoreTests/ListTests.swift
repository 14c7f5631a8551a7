import Core
import Messages
import Testing

@testable import ObjectStore
@testable import ObjectStoreModel

@Suite struct ListTests {
    private func fixture(_ keys: [String]) async throws -> StoreFixture {
        let fixture = StoreFixture()
        try await fixture.makeBucket()
        for key in keys { try await fixture.put(key, Array(key.utf8)) }
        return fixture
    }

    private func texts(_ page: ListPage) -> [String] { page.objects.map(\.key.description) }

    @Test func `pages by continuation token cover all keys once`() async throws {
        let keys = (0..<25).map { "k\(10 + $0)" }
        let setup = try await fixture(keys)
        var request = ListRequest(bucket: "b")
        request.limit = 7
        var seen: [String] = []
        var pages = 0
        while true {
            let page = try await setup.service.list(request)
            seen += texts(page)
            pages += 1
            #expect(page.isTruncated == (page.continuationToken != nil))
            guard let token = page.continuationToken else { break }
            request.start = .continuing(token: token)
        }
        #expect(seen == keys)
        #expect(pages == 4)
    }

    @Test func `common prefixes count as entries, and a marker skips a whole common prefix`()
        async throws
    {
        let setup = try await fixture(["a", "b/1", "b/2", "b/3", "c/1", "d"])
        var request = ListRequest(bucket: "b")
        request.delimiter = Array("/".utf8)
        request.limit = 2
        let first = try await setup.service.list(request)
        #expect(texts(first) == ["a"])
        #expect(first.commonPrefixes == [Array("b/".utf8)])
        #expect(first.isTruncated && first.nextMarker == Array("b/".utf8))
        request.start = .after(first.nextMarker)
        let second = try await setup.service.list(request)
        #expect(texts(second) == ["d"])
        #expect(second.commonPrefixes == [Array("c/".utf8)])
        #expect(!second.isTruncated && second.nextMarker.isEmpty)
    }

    @Test func `a listing honours its prefix and start key`() async throws {
        let setup = try await fixture(["p/1", "p/2", "p/3", "q"])
        var request = ListRequest(bucket: "b")
        request.prefix = Array("p/".utf8)
        request.start = .after(Array("p/1".utf8))
        let page = try await setup.service.list(request)
        #expect(texts(page) == ["p/2", "p/3"])
        #expect(page.objects[0].size == 3)
        #expect(page.objects[0].etag == Hex.encode(Digest.of(Array("p/2".utf8), .md5)))
    }

    @Test func `a limit of zero returns an empty, complete page`() async throws {
        let setup = try await fixture(["a"])
        var request = ListRequest(bucket: "b")
        request.limit = 0
        let page = try await setup.service.list(request)
        #expect(page.objects.isEmpty && !page.isTruncated && page.continuationToken == nil)
        request = ListRequest(bucket: "none")
        await #expect(throws: ObjectStoreError.noSuchBucket) {
            try await setup.service.list(request)
        }
    }

    @Test(arguments: ["", "zz", "0", "02aa", String(repeating: "01", count: 2000)])
    func `an invalid continuation token is refused`(token: String) async throws {
        let setup = try await fixture([])
        var request = ListRequest(bucket: "b")
        request.start = .continuing(token: token)
        await #expect(
            throws: ObjectStoreError.invalidArgument(
                "The continuation token provided is incorrect")
        ) { try await setup.service.list(request) }
    }
}

@Suite struct BucketTests {
    @Test func `buckets are created, looked up, listed, emptied and deleted`() async throws {
        let fixture = StoreFixture()
        try await fixture.makeBucket("one")
        try await fixture.makeBucket("two")
        await #expect(throws: ObjectStoreError.bucketAlreadyOwnedByYou) {
            try await fixture.service.createBucket("one", owner: "root")
        }
        await #expect(throws: ObjectStoreError.bucketAlreadyExists) {
            try await fixture.service.createBucket("one", owner: "other")
        }
        fixture.catalogue.state.withLock { $0.bucketsMax = 2 }
        await #expect(throws: ObjectStoreError.tooManyBuckets) {
            try await fixture.service.createBucket("three", owner: "root")
        }
        fixture.catalogue.state.withLock { $0.limitDetail = CatalogueDetail.documentsFull }
        let full = await #expect(throws: ObjectStoreError.self) {
            try await fixture.service.createBucket("three", owner: "root")
        }
        #expect("\(full as Any)".contains("space for bucket policies"))
        let found = try await fixture.service.bucket("two")
        #expect(found.name == "two" && found.owner == "root")
        let page = try await fixture.service.listBuckets(limit: 1)
        #expect(page.buckets.map(\.name) == ["one"] && page.nextAfter == "one")
        let rest = try await fixture.service.listBuckets(after: "one")
        #expect(rest.buckets.map(\.name) == ["two"] && rest.nextAfter == nil)
        let address = try fixture.address("k", bucket: "one")
        _ = try await fixture.service.put(
            PutRequest(address, length: 1), body: PieceSource([1]))
        await #expect(throws: ObjectStoreError.bucketNotEmpty) {
            try await fixture.service.deleteBucket("one")
        }
        try await fixture.service.delete(address)
        try await fixture.service.deleteBucket("one")
        await #expect(throws: ObjectStoreError.noSuchBucket) {
            try await fixture.service.bucket("one")
        }
        await #expect(throws: ObjectStoreError.noSuchBucket) {
            try await fixture.service.deleteBucket("one")
        }
        let id = fixture.catalogue.state.withLock { $0.confirmed.count }
        #expect(id == 1)
    }

    @Test func `a bucket listing spans several catalogue pages`() async throws {
        let fixture = StoreFixture()
        let names = (0...ObjectStoreLimits.pageEntriesMax).map { "b\(10_000 + $0)" }
        for name in names { try await fixture.makeBucket(name) }
        let all = try await fixture.service.listBuckets()
        #expect(all.buckets.map(\.name) == names && all.nextAfter == nil)
        let most = try await fixture.service.listBuckets(limit: names.count - 1)
        #expect(most.buckets.count == names.count - 1 && most.nextAfter == most.buckets.last?.name)
    }

    @Test func `a bucket is not deleted while it is uncertain whether it is empty`() async throws {
        let fixture = StoreFixture()
        try await fixture.makeBucket()
        try await fixture.put("k", [1])
        fixture.catalogue.failNext(.uncertain(applies: false))
        await #expect(throws: ObjectStoreError.uncertain("the leader has gone")) {
            try await fixture.service.deleteBucket("b")
        }
        #expect(fixture.catalogue.bucket(named: "b") != nil)
    }

    @Test func `open uploads do not block a bucket deletion, and survive a refused one`()
        async throws
    {
        let fixture = StoreFixture()
        try await fixture.makeBucket()
        // More than are aborted at once.
        for number in 0...ObjectStoreLimits.uploadsPerFence {
            _ = try await fixture.service.createUpload(
                CreateUploadRequest(try fixture.address("\(number)"), owner: "root"))
        }
        let inFlight = { fixture.catalogue.state.withLock { $0.uploads.count } }
        try await fixture.put("k", [1])
        await #expect(throws: ObjectStoreError.bucketNotEmpty) {
            try await fixture.service.deleteBucket("b")
        }
        #expect(inFlight() == ObjectStoreLimits.uploadsPerFence + 1)
        try await fixture.service.delete(try fixture.address("k"))
        try await fixture.service.deleteBucket("b")
        #expect(inFlight() == 0)
        #expect(fixture.catalogue.bucket(named: "b") == nil)
    }

    /// Each upload takes a command to abort: a thousand took longer than clients wait.
    @Test func `a bucket with many uploads is deleted over several short requests`() async throws {
        let fixture = StoreFixture()
        try await fixture.makeBucket()
        for number in 0..<30 {
            _ = try await fixture.service.createUpload(
                CreateUploadRequest(try fixture.address("\(number)"), owner: "root"))
        }
        @Sendable func takeSeconds() {
            fixture.catalogue.beforeNext {
                fixture.clocks.advance(by: 1_000)
                takeSeconds()
            }
        }
        takeSeconds()
        let start = fixture.clocks.monotonic.milliseconds
        await #expect(
            throws: ObjectStoreError.slowDown(
                "bucket b has more uploads in progress than one request aborts; delete it again to continue"
            )
        ) { try await fixture.service.deleteBucket("b") }
        #expect(
            fixture.clocks.monotonic.milliseconds == start + ObjectStoreLimits.bucketFenceTimeout)
        try await fixture.service.deleteBucket("b")
        #expect(fixture.catalogue.state.withLock { $0.uploads.isEmpty })
        #expect(fixture.catalogue.bucket(named: "b") == nil)
    }

    @Test func `an upload that completes during a bucket deletion prevents the deletion`()
        async throws
    {
        let fixture = StoreFixture()
        try await fixture.makeBucket()
        let object = try fixture.address("k")
        let created = try await fixture.service.createUpload(
            CreateUploadRequest(object, owner: "root"))
        let upload = UploadAddress(object, upload: created.upload)
        let part = try await fixture.service.putPart(
            PutPartRequest(upload, number: 1, length: 3), body: PieceSource([1, 2, 3]))
        let completion = CompleteUploadRequest(
            upload, parts: [.init(number: 1, etag: part.etag)])
        // The first command is the fence, which finds the upload; the next would abort it.
        fixture.catalogue.beforeNext {
            fixture.catalogue.beforeNext {
                _ = try await fixture.service.completeUpload(completion)
            }
        }
        await #expect(throws: ObjectStoreError.bucketNotEmpty) {
            try await fixture.service.deleteBucket("b")
        }
        #expect(try await fixture.get("k") == [1, 2, 3])
    }

    @Test func `an interrupted bucket deletion is finished by the next one`() async throws {
        let fixture = StoreFixture()
        try await fixture.makeBucket()
        let bucket = try #require(fixture.catalogue.bucket(named: "b"))
        fixture.catalogue.state.withLock { _ = $0.fenced.insert(bucket.id.rawValue) }
        await #expect(throws: ObjectStoreError.noSuchBucket) { try await fixture.put("k", [1]) }
        try await fixture.service.deleteBucket("b")
        #expect(fixture.catalogue.bucket(named: "b") == nil)
    }
}
