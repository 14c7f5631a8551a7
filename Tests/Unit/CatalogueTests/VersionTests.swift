import Core
import Foundation
import Messages
import Testing

@testable import Catalogue

struct VersionTests {
    private let bucket: VersionedBucket

    init() throws { bucket = try VersionedBucket() }

    @Test func `a version id has one spelling`() {
        let id = VersionID(sequence: 10, random: .max)
        #expect(id.description == "000000000000000affffffffffffffff")
        #expect(VersionID(text: id.description) == id && VersionID(bytes: id.bytes) == id)
        #expect(VersionID(text: "null") == .null && VersionID.null.bytes.isEmpty)
        let zeros = String(repeating: "0", count: 32)
        for text in ["", "NULL", "0a", zeros, id.description.uppercased(), "\(id)00"] {
            #expect(VersionID(text: text) == nil, "\(text)")
        }
    }

    @Test func `before their feature version, new commands fail and new fields do nothing`() throws
    {
        let old = try VersionedBucket(isFinalized: false)
        #expect(try old.set(.enabled) == .invalidCommand && old.lock() == .invalidCommand)
        #expect(try old.delete().failure == .invalidCommand)
        let result = try old.put {
            $0.tags = VersionedBucket.tags("a")
            $0.precondition.expected.etag = "another"
        }
        #expect(result == .with { $0.head = result.head } && result.head.tagCount == 0)
        #expect(try old.get(version: Data()).object.head == result.head)
        try old.finalize()
        try old.set(.enabled)
        let new = try old.put(size: 7).version
        #expect(try old.page().versions.map(\.version) == [new, Data()])
        // The old object left `heads` before it was counted.
        try old.send { $0.countUsage.limit = 100 }
        let usage = try old.usage()
        #expect([usage.objectBytes, usage.noncurrentBytes] == [7, 100] && !usage.isCounting)
    }

    @Test func `a delete marker hides the key, and removing it brings the object back`() throws {
        try bucket.set(.enabled)
        let head = try bucket.put().head
        let marker = try bucket.delete()
        #expect(marker.isMarker && !marker.isRemoved)
        let hidden = try bucket.store.get("k")
        #expect(hidden.failure == .noSuchKey && hidden.marker.version == marker.version)
        #expect(try bucket.get(version: marker.version).failure == .isDeleteMarker)
        #expect(try bucket.get(version: Data()).failure == .noSuchVersion)
        #expect(try bucket.get(version: head.version).object.noncurrentMs == bucket.make.time)
        #expect(try bucket.store.list().objects.isEmpty && bucket.store.garbage().isEmpty)
        #expect(try bucket.send { $0.fenceBucket.bucket = 1 }.failure == .bucketNotEmpty)
        try bucket.delete(version: marker.version)
        let back = try bucket.store.get("k")
        #expect(back.object.head == head && back.versioning == .enabled)
        try bucket.delete(version: head.version)
        #expect(try bucket.send { $0.fenceBucket.bucket = 1 }.failure == .none)
        #expect(try bucket.set(.enabled) == .noSuchBucket)
    }

    @Test func `a version id from another history matches no version`() throws {
        let restored = try VersionedBucket()
        restored.make = CommandMaker(seed: 2)
        for one in [bucket, restored] { try one.set(.enabled) }
        let (lost, new) = (try bucket.put().version, try restored.put().version)
        try restored.put()
        #expect(lost.prefix(8) == new.prefix(8))
        #expect(try restored.get(version: lost).failure == .noSuchVersion)
        #expect(try !restored.delete(version: lost).isRemoved)
    }

    @Test func `a repeated command returns its first version and retention`() throws {
        try bucket.lock(default: .with { ($0.mode, $0.days) = (.governance, 1) })
        var put = bucket.make.put("k")
        put.putObject.tags = VersionedBucket.tags("a")
        for command in [put, bucket.make.delete("k")] {
            let first = try bucket.apply(command)
            bucket.leaderOffset? += 5_000
            #expect(try bucket.apply(command) == first)
        }
        #expect(try bucket.page().versions.count == 2)
    }

    @Test func `conditions see the current version, or the one that is named`() throws {
        try bucket.set(.enabled)
        #expect(try bucket.delete { $0.ifMatch = "*" }.failure == .noSuchKey)
        #expect(try bucket.delete { $0.ifSize = 1 } == ProtoDeleteOutcome())
        let old = try bucket.put(etag: "old").head
        try bucket.put(etag: "new")
        #expect(
            try bucket.put { $0.precondition.ifNoneMatch = "new" }.failure == .preconditionFailed)
        #expect(try bucket.delete { $0.ifMatch = "old" }.failure == .preconditionFailed)
        #expect(try bucket.delete { $0.ifSize = 0 }.failure == .preconditionFailed)
        #expect(try bucket.delete { $0.ifModifiedS = 1 }.failure == .preconditionFailed)
        #expect(try bucket.delete { $0.ifMatch = "new" }.isMarker)
        #expect(try bucket.delete { $0.ifMatch = "*" }.failure == .preconditionFailed)
        #expect(try bucket.put { $0.precondition.ifMatch = "*" }.failure == .noSuchKey)
        #expect(try bucket.put { $0.precondition.ifNoneMatchAny = true }.failure == .none)
        let removed = try bucket.delete(version: old.version) {
            ($0.ifMatch, $0.ifSize, $0.ifModifiedS) = ("old", 100, old.modifiedMs / 1000)
        }
        #expect(removed.isRemoved && removed.removedBytes == 100)
    }

    @Test func `tags belong to one version and leave its time alone`() throws {
        let null = try bucket.put { $0.tags = VersionedBucket.tags("a", "b") }.head
        try bucket.set(.enabled)
        try bucket.put()
        var seen = VersionedBucket.expected(null)
        seen.tags = VersionedBucket.tags("a", "b")
        for failure in [ProtoCatalogueFailure.none, .versionChanged] {
            let result = try bucket.update(version: Data()) {
                ($0.tags, $0.expected) = (VersionedBucket.tags("c"), seen)
            }
            #expect(result == failure)
        }
        let found = try bucket.get(version: Data()).object
        #expect(found.tags == VersionedBucket.tags("c") && found.head.tagCount == 1)
        #expect(try found.head.modifiedMs == null.modifiedMs && bucket.get().object.tags.tags == [])
        let many = ProtoTagSet.with { $0.tags = Array(repeating: ProtoTag(), count: 11) }
        #expect(try bucket.update { $0.tags = many } == .invalidCommand)
    }

    @Test func `a copy onto itself needs a new version once the bucket was versioned`() throws {
        let head = try bucket.put().head
        try bucket.set(.suspended)
        let result = try bucket.send {
            ($0.replaceHead.bucket, $0.replaceHead.key) = (1, Data("k".utf8))
            ($0.replaceHead.ifEtag, $0.replaceHead.ifModifiedMs) = (head.etag, head.modifiedMs)
        }
        #expect(result.failure == .needsNewVersion)
    }

    @Test func `a quota counts noncurrent versions, and never refuses a delete`() throws {
        try bucket.set(.enabled)
        try bucket.send { ($0.setQuota.bucket, $0.setQuota.quota.bytes) = (1, 250) }
        let first = try bucket.put().version
        try bucket.put()
        #expect(try bucket.put().failure == .quotaExceeded && bucket.delete().isMarker)
        let check = try bucket.store.runQuery {
            ($0.checkQuota.bucket, $0.checkQuota.key, $0.checkQuota.size) = (1, Data("k".utf8), 100)
        }
        #expect(check.failure == .quotaExceeded)
        try bucket.delete(version: first)
        #expect(try bucket.put().failure == .none)
    }

    @Test func `a listing continues after versions that were deleted meanwhile`() throws {
        try bucket.put()
        try bucket.set(.enabled)
        for _ in 0..<4 { try bucket.put() }
        var page: ProtoVersionList?
        for count in [2, 2, 1] {
            let next = try bucket.page(after: page, limit: 2)
            #expect(next.versions.count == count)
            for version in next.versions { try bucket.delete(version: version.version) }
            page = next
        }
        #expect(try page?.isTruncated == false && bucket.page().versions.isEmpty)
    }

    private struct Entry: Equatable {
        let id: Data
        /// `nil` for a delete marker.
        let chunk: Data?
    }

    @Test(arguments: 1...4 as ClosedRange<UInt64>)
    func `random changes agree with a model list of versions`(seed: UInt64) throws {
        var random = SeededRandom(seed: seed)
        var model: [String: [Entry]] = [:]
        var written: Set<Data> = []
        var versioning = ProtoVersioning.never
        for step in 0..<200 {
            let key = ["a", "b/1", "b/2", "c"][Int(random.next() % 4)]
            var entries = model[key] ?? []
            let action = random.next() % 10
            if action < 6, versioning != .enabled { entries.removeAll { $0.id.isEmpty } }
            if action < 4 {
                var chunk = Data()
                let id = try bucket.put(key) { chunk = $0.body.chunkIDs[0] }.version
                written.insert(chunk)
                entries.insert(Entry(id: id, chunk: chunk), at: 0)
            } else if action < 6 {
                let id = try bucket.delete(key).version
                if versioning != .never { entries.insert(Entry(id: id, chunk: nil), at: 0) }
            } else if action < 9, !entries.isEmpty {
                let entry = entries.remove(at: Int(random.next() % UInt64(entries.count)))
                #expect(try bucket.delete(key, version: entry.id).isRemoved)
            } else if step > 20 {
                versioning = versioning == .enabled ? .suspended : .enabled
                try bucket.set(versioning)
            }
            model[key] = entries
            #expect(try bucket.store.get(key).object.body.chunkIDs.first == entries.first?.chunk)
            if step % 20 == 19 { try compare(with: model, written: written) }
        }
    }

    private func compare(with model: [String: [Entry]], written: Set<Data>) throws {
        let all = model.sorted { $0.key < $1.key }.flatMap { key, entries in
            entries.enumerated().map { (key: key, isLatest: $0.offset == 0, entry: $0.element) }
        }
        let whole = try bucket.page().versions
        #expect(whole.map(\.version) == all.map(\.entry.id))
        #expect(whole.map(\.isLatest) == all.map(\.isLatest))
        #expect(whole.map(\.isMarker) == all.map { $0.entry.chunk == nil })
        var pages = [try bucket.page(limit: 1, delimiter: "/")]
        while let last = pages.last, last.isTruncated, pages.count <= all.count {
            pages.append(try bucket.page(after: last, limit: 1, delimiter: "/"))
        }
        let grouped = whole.filter { $0.key.count > 1 }
        #expect(pages.flatMap(\.versions) == whole.filter { $0.key.count == 1 })
        #expect(pages.flatMap(\.commonPrefixes).count == min(1, grouped.count))
        #expect(try bucket.page(prefix: "b/").versions == grouped)
        let live = all.compactMap(\.entry.chunk)
        #expect(try Set(bucket.store.garbage().flatMap(\.chunks)) == written.subtracting(live))
        let usage = try bucket.usage()
        #expect(usage.objectCount == all.count { $0.isLatest && $0.entry.chunk != nil })
        #expect(usage.objectCount + usage.noncurrentCount == live.count)
        #expect(usage.objectBytes + usage.noncurrentBytes == 100 * live.count)
        #expect(usage.markerCount == all.count - live.count)
        #expect(try bucket.store.usage().objectCount == live.count)
    }
}
