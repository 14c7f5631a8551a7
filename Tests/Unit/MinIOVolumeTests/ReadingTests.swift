import Core
import Foundation
import Migration
import ObjectStore
import Testing

@testable import MinIOVolume

struct ReadingTests {
    private let one: TestVolume
    private let four: TestVolume
    private let body = [UInt8](0..<251)

    init() throws { (one, four) = (try TestVolume(), try TestVolume(width: 4)) }

    @Test(arguments: UInt8(0)...3)
    func `each minor version is read, also with a legacy entry`(minor: UInt8) async throws {
        let legacy = TestVersion(body: [9], isInline: false, isLegacy: true)
        let new = TestVersion(number: 1, seconds: 2, body: body, isInline: minor > 0)
        try four.put("new", [legacy, new], minor: minor)
        try four.put("old", [legacy], minor: minor)
        let store = try four.store()
        #expect(try await store.keys() == ["new", "new", "old"])
        #expect(try await store.get("old") == [9])
        for range in [0..<251, 49..<51, 99..<201, 250..<251, 7..<7] {
            #expect(try await store.get("new", range: range) == Array(body[range]))
        }
    }

    @Test func `parity applies to each block separately`() async throws {
        try four.put("k", [TestVersion(body: body, isInline: false)])
        let (store, part) = (try four.store(), "bucket/k/\(StoredID.null.uuid)/part.1")
        for (drive, offset) in [40, 120, 40, 120].enumerated() {
            try four.flip("\(drive)/\(part)", at: offset)
        }
        #expect(try await store.get("k") == body)
        try four.delete("1/\(part)")
        #expect(await failure { try await store.get("k") } == "unreadable")
    }

    @Test(arguments: 0..<4)
    func `the distribution places shards, whatever their index`(rotation: Int) async throws {
        try four.put("put", [TestVersion(body: body, rotation: rotation)])
        try four.put(
            "copied", [TestVersion(body: body, rotation: rotation, indexes: [1, 2, 3, 4])])
        for key in ["put", "copied"] { #expect(try await four.store().get(key) == body) }
    }

    @Test func `a shard from another drive is not used`() async throws {
        try four.put("k", [TestVersion(body: body)])
        let other = try Data(contentsOf: URL(filePath: "\(four.root)/2/bucket/k/xl.meta"))
        try four.write("0/bucket/k/xl.meta", Array(other))
        #expect(try await four.store().get("k") == body)
    }

    @Test func `a stale drive is outvoted`() async throws {
        try four.put("deleted", on: [0])
        try four.put("failed")
        try four.put("failed", [TestVersion(seconds: 2, body: [7])], on: [0])
        try four.put("held", [TestVersion(metadata: ["x-amz-object-lock-legal-hold": "ON"])])
        try four.put("held", on: [0])
        try four.write("0/deleted-bucket/file", [])
        let store = try four.store()
        #expect(try await store.buckets().map(\.name) == ["bucket"])
        #expect(try await store.keys() == ["failed", "held"])
        #expect(await failure { try await store.get("deleted") } == "notFound")
        #expect(try await store.get("failed") == [1, 2, 3])
        let held = try await store.bucket("bucket").head(ObjectKey("held"), version: nil)
        #expect(held.head.legalHold == .on)
    }

    @Test func `missing and healing drives do not prove absence`() async throws {
        try four.put("k", on: [0])
        try four.put("marker", [TestVersion(body: nil)], on: [0])
        try four.delete("1")
        try four.write("2/.minio.sys/buckets/.healing.bin", [])
        let store = try four.store()
        #expect(try await store.keys() == ["k", "marker"])
        for key in ["k", "marker"] {
            #expect(await failure { try await store.get(key) } == "unreadable")
        }
    }

    @Test func `free versions and pending purges are deleted`() async throws {
        let free = ["x-minio-internal-free-version": ""]
        let purged = ["x-minio-internal-purgestatus": "arn=PENDING;"]
        try one.put("free", [TestVersion(number: 1, body: nil, metadata: free)])
        try one.put("k", [.init(number: 1, seconds: 2, body: [7], metadata: purged), .init()])
        #expect(try await one.store().keys() == ["k"])
        #expect(try await one.store().get("k") == [1, 2, 3])
    }

    @Test func `an unreadable object is listed, and reading it fails`() async throws {
        for name in ["compression", "server-side-encryption-sealed-key", "transition-status"] {
            try one.put(name, [TestVersion(metadata: ["X-Minio-Internal-\(name)": "complete"])])
        }
        try one.put("flipped")
        try one.flip("0/bucket/flipped/xl.meta", at: 40)
        try one.put("later", minor: 4)
        try one.write("0/bucket/empty/xl.meta", [])
        try one.write("0/bucket/json/xl.json", [])
        try one.write("0/bucket/fifo/file", [])
        #expect(mkfifo("\(one.root)/0/bucket/fifo/xl.meta", 0o600) == 0)
        let store = try one.store()
        let keys = try await store.keys()
        #expect(keys.count == 8)
        for key in keys { #expect(await failure { try await store.get(key) } == "unreadable") }
    }

    @Test func `no name escapes its bucket or resolves to another key`() async throws {
        try one.put("secret", bucket: ".minio.sys")
        for key in ["a/b", "a/"] { try one.put(key) }
        #expect(symlink("../.minio.sys", "\(one.root)/0/bucket/link") == 0)
        let store = try one.store()
        let long = String(repeating: "x", count: 300)
        for key in ["../.minio.sys/secret", "a//b", "/a/b", "a/./b", "a/b\0", "a__XLDIR__", long] {
            #expect(await failure { try await store.get(key) } == "notFound")
            #expect(try await store.remove(ObjectKey(key), from: "bucket") == 0)
        }
        #expect(await failure { try await store.get("a/b/xl.meta") } == "notFound")
        #expect(await failure { try await store.get("link/secret") } == "unreadable")
        #expect(try await store.keys() == ["a/", "a/b", "link"])
        for name in [".minio.sys", "bucket/a", "..", "absent"] {
            #expect(await failure { try await store.check(bucket: name) } == "refused")
        }
    }

    @Test(arguments: ["0", "0/bucket", "0/.minio.sys/format.json"])
    func `a drive that is lost later is not treated as empty`(path: String) async throws {
        try one.putSystem("buckets/bucket/.metadata.bin", ["Created": WallTime(milliseconds: 0)])
        let store = try one.store()
        try one.delete(path)
        #expect(await failure { try await store.keys() } == "unavailable")
        #expect(await failure { try await store.get("k") } == "unavailable")
    }

    @Test func `a plain file is not deleted if another of its size and date has replaced it`()
        async throws
    {
        let format = #"{"version":"1","format":"fs","fs":{"version":"2"}}"#
        try one.write("0/.minio.sys/format.json", Array(format.utf8))
        for name in ["k", "other"] {
            try one.write("0/bucket/\(name)", Array(name.utf8.prefix(1)))
            try FileManager.default.setAttributes(
                [.modificationDate: Date(timeIntervalSince1970: 1)],
                ofItemAtPath: "\(one.root)/0/bucket/\(name)")
        }
        let (store, key) = (try one.store(), try ObjectKey("k"))
        let listed = try await store.bucket("bucket").list(SourceListRequest()).versions[0]
        func remove(_ stamp: [Int]) async throws {
            try await store.removeFile(
                key, from: "bucket", listed: listed, stamp: stamp,
                firstStart: WallTime(milliseconds: 0))
        }
        let stamp = try await store.stamp(of: key, in: "bucket")
        #expect(rename("\(one.root)/0/bucket/other", "\(one.root)/0/bucket/k") == 0)
        await #expect(throws: SourceError.changed) { try await remove(stamp) }
        #expect(try await store.keys().contains("k"))
        try await remove(try await store.stamp(of: key, in: "bucket"))
        #expect(try await !store.keys().contains("k"))
    }

    @Test func `a policy file of an early release does not override later settings`() async throws {
        let policy = Array("{}".utf8)
        try one.put("buckets/bucket/policy.json", [TestVersion(body: policy)], bucket: ".minio.sys")
        #expect(try await one.store().document("policy", of: "bucket") == .found(policy))
        let created = WallTime(milliseconds: 1_700_000_000_000)
        try one.putSystem("buckets/bucket/.metadata.bin", ["Created": created])
        #expect(try await one.store().document("policy", of: "bucket") == .absent)
    }

    @Test func `damaged settings are not treated as absent`() async throws {
        let store = try one.store()
        #expect(try await store.document("object-lock", of: "bucket") == .absent)
        try one.write("0/.minio.sys/buckets/bucket/.metadata.bin/xl.meta", [])
        #expect(try await store.buckets().count == 1)
        #expect(
            await failure { try await store.document("object-lock", of: "bucket") } == "unreadable")
    }

    @Test func `removing a key keeps those below it`() async throws {
        let keys = ["d/a", "d/a/", "d/a/\(TestVersion(number: 1).directory)", "d/a/legacy/part.1"]
        for key in keys { try four.put(key, [TestVersion(isInline: false)]) }
        // As after an interruption.
        try four.delete("0/bucket/d/a/xl.meta")
        let store = try four.store()
        for (index, key) in keys.enumerated() {
            #expect(try await store.get(key) == [1, 2, 3])
            #expect(try await store.remove(ObjectKey(key), from: "bucket") > 0)
            #expect(try await store.keys() == Array(keys[(index + 1)...]))
        }
        #expect(four.paths.allSatisfy { access($0 + "/bucket/d", F_OK) != 0 })
    }
}
