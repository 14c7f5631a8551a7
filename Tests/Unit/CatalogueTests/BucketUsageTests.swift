import Core
import Foundation
import Messages
import Testing

@testable import Catalogue

struct BucketUsageTests {
    private let scratch: ScratchDirectory
    private let store: RangeStore
    private var make = CommandMaker()

    init() throws {
        scratch = try ScratchDirectory(isInMemory: true)
        store = try RangeStore.open(path: scratch.file("range"), range: RangeID(rawValue: 1))
    }

    @discardableResult
    private func apply(_ command: ProtoRangeCommand) throws -> ProtoCatalogueFailure {
        try store.apply(command).failure
    }

    private mutating func finalize() throws {
        try apply(make.raiseFeatureVersion(to: FeatureVersion.recovery))
    }

    @discardableResult
    private mutating func limit(
        bytes: UInt64? = nil, objects: UInt64? = nil
    ) throws -> ProtoCatalogueFailure {
        try apply(
            make.range {
                $0.setQuota.bucket = 1
                if let bytes { $0.setQuota.quota.bytes = bytes }
                if let objects { $0.setQuota.quota.objects = objects }
            })
    }

    private func usage(of bucket: UInt64 = 1) throws -> ProtoBucketUsage {
        try #require(
            store.runQuery { $0.getBucketUsage.buckets = [bucket] }.bucketUsage.buckets.first)
    }

    private func numbers(of bucket: UInt64 = 1) throws -> [UInt64] {
        let usage = try usage(of: bucket)
        return [usage.objectCount, usage.objectBytes, usage.uploadCount, usage.uploadBytes]
    }

    @Test mutating func `usage and quotas need their feature version`() throws {
        #expect(try limit(bytes: 1) == .invalidCommand)
        #expect(try apply(make.range { $0.countUsage.limit = 1 }) == .invalidCommand)
        #expect(try store.runQuery { $0.getBucketUsage.buckets = [1] }.failure == .invalidCommand)
        #expect(try store.runQuery { $0.checkQuota.size = 1 }.failure == .none)
        try finalize()
        #expect(try !store.usage().isCounting)
        #expect(try limit(bytes: .max) == .invalidCommand)
        #expect(try limit(bytes: UInt64(Int64.max)) == .none)
    }

    @Test mutating func `a quota refuses growth only, and a refusal changes nothing`() throws {
        try finalize()
        try limit(bytes: 100, objects: 2)
        #expect(try apply(make.put("a", size: 60)) == .none)
        let (before, refused) = (try store.usage(), make.put("b", size: 41))
        #expect(try apply(refused) == .quotaExceeded)
        #expect(try apply(make.put("a", size: 101)) == .quotaExceeded)
        #expect(try store.usage() == before)
        #expect(try apply(make.put("b", size: 40)) == .none)
        #expect(try apply(make.putInline("c", "")) == .quotaExceeded)
        #expect(try apply(make.put("other", size: 1_000, bucket: 2)) == .none)
        try limit(bytes: 0, objects: 0)
        #expect(try apply(make.put("a", size: 60)) == .none)
        #expect(try apply(make.put("a", size: 50)) == .none)
        #expect(try apply(make.delete("b", "b", "missing")) == .none)
        #expect(try numbers() == [1, 50, 0, 0])
        try limit()
        #expect(try apply(refused) == .quotaExceeded, "a repeat gets its first result")
        #expect(try apply(make.put("b", size: 1_000)) == .none)
        let chunks = refused.putObject.body.chunkIDs
        #expect(try store.unreferenced(chunks, make: &make) == chunks)
    }

    @Test mutating func `parts count until their upload ends`() throws {
        try finalize()
        try limit(bytes: 100, objects: 0)
        let (create, upload) = make.createUpload("m")
        try apply(create)
        #expect(try apply(make.putPart(1, of: upload, key: "m", size: 70, etag: "a")) == .none)
        let tooLarge = make.putPart(2, of: upload, key: "m", size: 31, etag: "b")
        #expect(try apply(tooLarge) == .quotaExceeded)
        #expect(try apply(make.putPart(1, of: upload, key: "m", size: 90, etag: "c")) == .none)
        #expect(try apply(make.putPart(2, of: upload, key: "m", size: 10, etag: "d")) == .none)
        #expect(try numbers() == [0, 0, 1, 100])
        let early = make.complete(upload, key: "m", parts: [(1, "c")], size: 90)
        #expect(try apply(early) == .quotaExceeded)
        #expect(try numbers() == [0, 0, 1, 100])
        try limit(bytes: 1, objects: 1)
        #expect(try apply(make.complete(upload, key: "m", parts: [(1, "c")], size: 90)) == .none)
        #expect(try numbers() == [1, 90, 0, 0])
    }

    @Test mutating func `the check before a body agrees with the commit`() throws {
        try finalize()
        try limit(bytes: 100)
        try apply(make.put("a", size: 50))
        let (create, upload) = make.createUpload("m")
        try apply(create)
        try apply(make.putPart(1, of: upload, key: "m", size: 30, etag: "a"))
        for (key, part, most) in [("a", 0, 70), ("b", 0, 20), ("m", 1, 50), ("m", 2, 20)] {
            for size in [most, most + 1] {
                let response = try store.runQuery {
                    ($0.checkQuota.bucket, $0.checkQuota.key) = (1, Data(key.utf8))
                    ($0.checkQuota.part, $0.checkQuota.size) = (UInt32(part), UInt64(size))
                    if part > 0 { $0.checkQuota.upload = upload }
                }
                #expect(response.failure == (size == most ? .none : .quotaExceeded))
            }
        }
    }

    @Test mutating func `a quota holds at once in a small bucket from an older release`() throws {
        try apply(make.put("z", size: 100))
        try finalize()
        #expect(try usage().isCounting)
        #expect(try !usage(of: 2).isCounting)
        try limit(bytes: 100)
        #expect(try apply(make.put("a", size: 1)) == .quotaExceeded)
    }

    @Test mutating func `a bucket that is emptied during its count is counted afterwards`() throws {
        try apply(make.put("a"))
        try finalize()
        try apply(make.delete("a"))
        try apply(make.range { $0.countUsage.limit = 100 })
        #expect(try !store.usage().isCounting)
        try apply(make.put("b", size: 7))
        #expect(try numbers() == [1, 7, 0, 0])
    }

    @Test mutating func `the quota ends with its bucket`() throws {
        try finalize()
        try limit(bytes: 1)
        try apply(make.range { $0.fenceBucket.bucket = 1 })
        #expect(try !usage().hasQuota)
        #expect(try limit(bytes: 1) == .noSuchBucket)
    }

    // MARK: Counting among writes

    private static let buckets: [UInt64] = [0, 1, 1 << 63, .max]

    private func uploads(in bucket: UInt64) throws -> [ProtoUpload] {
        try store.runQuery { ($0.listUploads.bucket, $0.listUploads.limit) = (bucket, 1_000) }
            .uploads.uploads
    }

    private func parts(of upload: ProtoUpload, in bucket: UInt64) throws -> [ProtoPart] {
        try store.runQuery {
            $0.listParts.bucket = bucket
            ($0.listParts.key, $0.listParts.upload) = (upload.key, upload.id)
        }.parts.parts
    }

    private func listed(in bucket: UInt64) throws -> [UInt64] {
        let sizes = try store.list(bucket: bucket).objects.map(\.size)
        let open = try uploads(in: bucket)
        let partSizes = try open.flatMap { try parts(of: $0, in: bucket) }.map(\.size)
        return [
            UInt64(sizes.count), sizes.reduce(0, +), UInt64(open.count), partSizes.reduce(0, +),
        ]
    }

    private mutating func write(using random: inout SeededRandom) throws {
        let bucket = try #require(Self.buckets.randomElement(using: &random))
        let (name, size) = ("k\(random.next() % 8)", Int(1 + random.next() % 100))
        let kind = random.next() % 10
        guard kind >= 5, let upload = try uploads(in: bucket).randomElement(using: &random) else {
            switch kind {
            case 0, 1: try apply(make.put(name, size: size, bucket: bucket))
            case 2: try apply(make.delete(name, "k0", bucket: bucket))
            default: try apply(make.createUpload(name, bucket: bucket).0)
            }
            return
        }
        let key = String(decoding: upload.key, as: UTF8.self)
        var command: ProtoRangeCommand
        if kind == 9 {
            command = make.range {
                $0.abortUpload.bucket = bucket
                ($0.abortUpload.key, $0.abortUpload.upload) = (upload.key, upload.id)
            }
        } else if kind >= 7, let part = try parts(of: upload, in: bucket).first {
            command = make.complete(
                upload.id, key: key, parts: [(part.number, "e")], size: Int(part.size))
            command.completeUpload.bucket = bucket
        } else {
            let number = UInt32(1 + random.next() % 2)
            command = make.putPart(number, of: upload.id, key: key, size: size, etag: "e")
            command.putPart.bucket = bucket
        }
        #expect(try apply(command) == .none)
    }

    @Test(arguments: 1...8 as ClosedRange<UInt64>)
    mutating func `older rows count once, whatever is written meanwhile`(seed: UInt64) throws {
        var random = SeededRandom(seed: seed)
        for _ in 0..<150 { try write(using: &random) }
        try finalize()
        var rounds = 0
        while try store.usage().isCounting {
            rounds += 1
            try #require(rounds < 1_000)
            for _ in 0..<4 { try write(using: &random) }
            let limit = UInt32(1 + random.next() % 3)
            #expect(try apply(make.range { $0.countUsage.limit = limit }) == .none)
            for bucket in Self.buckets {
                #expect(try zip(numbers(of: bucket), listed(in: bucket)).allSatisfy { $0 <= $1 })
            }
        }
        #expect(rounds > Self.buckets.count)
        for _ in 0..<50 { try write(using: &random) }
        for bucket in Self.buckets {
            #expect(try !usage(of: bucket).isCounting)
            #expect(try numbers(of: bucket) == listed(in: bucket))
        }
    }
}
