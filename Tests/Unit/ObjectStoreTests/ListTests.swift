import Core
import Messages
import Testing

@testable import ObjectStore
@testable import ObjectStoreModel

@Suite struct ListTests {
    private func world(_ keys: [String]) async throws -> World {
        let world = World()
        try await world.makeBucket()
        for key in keys { try await world.put(key, Array(key.utf8)) }
        return world
    }

    private func texts(_ page: ListPage) -> [String] { page.objects.map(\.key.description) }

    @Test func `pages by continuation token cover all keys once`() async throws {
        let keys = (0..<25).map { "k\(10 + $0)" }
        let world = try await world(keys)
        var request = ListRequest(bucket: "b")
        request.limit = 7
        var seen: [String] = []
        var pages = 0
        while true {
            let page = try await world.service.list(request)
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
        let world = try await world(["a", "b/1", "b/2", "b/3", "c/1", "d"])
        var request = ListRequest(bucket: "b")
        request.delimiter = Array("/".utf8)
        request.limit = 2
        let first = try await world.service.list(request)
        #expect(texts(first) == ["a"])
        #expect(first.commonPrefixes == [Array("b/".utf8)])
        #expect(first.isTruncated && first.nextMarker == Array("b/".utf8))
        request.start = .after(first.nextMarker)
        let second = try await world.service.list(request)
        #expect(texts(second) == ["d"])
        #expect(second.commonPrefixes == [Array("c/".utf8)])
        #expect(!second.isTruncated && second.nextMarker.isEmpty)
    }

    @Test func `a listing honours its prefix and start key`() async throws {
        let world = try await world(["p/1", "p/2", "p/3", "q"])
        var request = ListRequest(bucket: "b")
        request.prefix = Array("p/".utf8)
        request.start = .after(Array("p/1".utf8))
        let page = try await world.service.list(request)
        #expect(texts(page) == ["p/2", "p/3"])
        #expect(page.objects[0].size == 3)
        #expect(page.objects[0].etag == Hex.encode(Digest.of(Array("p/2".utf8), .md5)))
    }

    @Test func `a limit of zero returns an empty, complete page`() async throws {
        let world = try await world(["a"])
        var request = ListRequest(bucket: "b")
        request.limit = 0
        let page = try await world.service.list(request)
        #expect(page.objects.isEmpty && !page.isTruncated && page.continuationToken == nil)
        request = ListRequest(bucket: "none")
        await #expect(throws: ObjectStoreError.noSuchBucket) {
            try await world.service.list(request)
        }
    }

    @Test(arguments: ["", "zz", "0", "02aa", String(repeating: "01", count: 2000)])
    func `an invalid continuation token is refused`(token: String) async throws {
        let world = try await world([])
        var request = ListRequest(bucket: "b")
        request.start = .continuing(token: token)
        await #expect(
            throws: ObjectStoreError.invalidArgument(
                "The continuation token provided is incorrect")
        ) { try await world.service.list(request) }
    }
}

@Suite struct BucketTests {
    @Test func `buckets are created, looked up, listed, emptied and deleted`() async throws {
        let world = World()
        try await world.makeBucket("one")
        try await world.makeBucket("two")
        await #expect(throws: ObjectStoreError.bucketAlreadyOwnedByYou) {
            try await world.service.createBucket("one", owner: "root")
        }
        await #expect(throws: ObjectStoreError.bucketAlreadyExists) {
            try await world.service.createBucket("one", owner: "other")
        }
        world.catalogue.state.withLock { $0.bucketsMax = 2 }
        await #expect(throws: ObjectStoreError.tooManyBuckets) {
            try await world.service.createBucket("three", owner: "root")
        }
        world.catalogue.state.withLock { $0.limitDetail = CatalogueDetail.documentsFull }
        let full = await #expect(throws: ObjectStoreError.self) {
            try await world.service.createBucket("three", owner: "root")
        }
        #expect("\(full as Any)".contains("space for bucket policies"))
        let found = try await world.service.bucket("two")
        #expect(found.name == "two" && found.owner == "root")
        let page = try await world.service.listBuckets(limit: 1)
        #expect(page.buckets.map(\.name) == ["one"] && page.nextAfter == "one")
        let rest = try await world.service.listBuckets(after: "one")
        #expect(rest.buckets.map(\.name) == ["two"] && rest.nextAfter == nil)
        let address = try world.address("k", bucket: "one")
        _ = try await world.service.put(
            PutRequest(address, length: 1), body: PieceSource([1]))
        await #expect(throws: ObjectStoreError.bucketNotEmpty) {
            try await world.service.deleteBucket("one")
        }
        try await world.service.delete(address)
        try await world.service.deleteBucket("one")
        await #expect(throws: ObjectStoreError.noSuchBucket) {
            try await world.service.bucket("one")
        }
        await #expect(throws: ObjectStoreError.noSuchBucket) {
            try await world.service.deleteBucket("one")
        }
        let id = world.catalogue.state.withLock { $0.confirmed.count }
        #expect(id == 1)
    }

    @Test func `a bucket listing spans several catalogue pages`() async throws {
        let world = World()
        let names = (0...ObjectStoreLimits.pageEntriesMax).map { "b\(10_000 + $0)" }
        for name in names { try await world.makeBucket(name) }
        let all = try await world.service.listBuckets()
        #expect(all.buckets.map(\.name) == names && all.nextAfter == nil)
        let most = try await world.service.listBuckets(limit: names.count - 1)
        #expect(most.buckets.count == names.count - 1 && most.nextAfter == most.buckets.last?.name)
    }

    @Test func `a bucket is not deleted while it is uncertain whether it is empty`() async throws {
        let world = World()
        try await world.makeBucket()
        try await world.put("k", [1])
        world.catalogue.failNext(.uncertain(applies: false))
        await #expect(throws: ObjectStoreError.uncertain("the leader has gone")) {
            try await world.service.deleteBucket("b")
        }
        #expect(world.catalogue.bucket(named: "b") != nil)
    }

    @Test func `open uploads do not block a bucket deletion, and survive a refused one`()
        async throws
    {
        let world = World()
        try await world.makeBucket()
        // More than are aborted at once.
        for number in 0...ObjectStoreLimits.uploadsPerFence {
            _ = try await world.service.createUpload(
                CreateUploadRequest(try world.address("\(number)"), owner: "root"))
        }
        let inFlight = { world.catalogue.state.withLock { $0.uploads.count } }
        try await world.put("k", [1])
        await #expect(throws: ObjectStoreError.bucketNotEmpty) {
            try await world.service.deleteBucket("b")
        }
        #expect(inFlight() == ObjectStoreLimits.uploadsPerFence + 1)
        try await world.service.delete(try world.address("k"))
        try await world.service.deleteBucket("b")
        #expect(inFlight() == 0)
        #expect(world.catalogue.bucket(named: "b") == nil)
    }

    /// Each upload takes a command to abort: a thousand took longer than clients wait.
    @Test func `a bucket with many uploads is deleted over several short requests`() async throws {
        let world = World()
        try await world.makeBucket()
        for number in 0..<30 {
            _ = try await world.service.createUpload(
                CreateUploadRequest(try world.address("\(number)"), owner: "root"))
        }
        @Sendable func takeSeconds() {
            world.catalogue.beforeNext {
                world.clocks.advance(by: 1_000)
                takeSeconds()
            }
        }
        takeSeconds()
        let start = world.clocks.monotonic.milliseconds
        await #expect(
            throws: ObjectStoreError.slowDown(
                "bucket b has more uploads in progress than one request aborts; delete it again to continue"
            )
        ) { try await world.service.deleteBucket("b") }
        #expect(world.clocks.monotonic.milliseconds == start + ObjectStoreLimits.fence)
        try await world.service.deleteBucket("b")
        #expect(world.catalogue.state.withLock { $0.uploads.isEmpty })
        #expect(world.catalogue.bucket(named: "b") == nil)
    }

    @Test func `an upload that completes during a bucket deletion prevents the deletion`()
        async throws
    {
        let world = World()
        try await world.makeBucket()
        let object = try world.address("k")
        let created = try await world.service.createUpload(
            CreateUploadRequest(object, owner: "root"))
        let upload = UploadAddress(object, upload: created.upload)
        let part = try await world.service.putPart(
            PutPartRequest(upload, number: 1, length: 3), body: PieceSource([1, 2, 3]))
        let completion = CompleteUploadRequest(
            upload, parts: [.init(number: 1, etag: part.etag)])
        // The first command is the fence, which finds the upload; the next would abort it.
        world.catalogue.beforeNext {
            world.catalogue.beforeNext { _ = try await world.service.completeUpload(completion) }
        }
        await #expect(throws: ObjectStoreError.bucketNotEmpty) {
            try await world.service.deleteBucket("b")
        }
        #expect(try await world.get("k") == [1, 2, 3])
    }

    @Test func `an interrupted bucket deletion is finished by the next one`() async throws {
        let world = World()
        try await world.makeBucket()
        let bucket = try #require(world.catalogue.bucket(named: "b"))
        world.catalogue.state.withLock { _ = $0.fenced.insert(bucket.id.rawValue) }
        await #expect(throws: ObjectStoreError.noSuchBucket) { try await world.put("k", [1]) }
        try await world.service.deleteBucket("b")
        #expect(world.catalogue.bucket(named: "b") == nil)
    }
}
