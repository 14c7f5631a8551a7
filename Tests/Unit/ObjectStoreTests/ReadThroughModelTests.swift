import Core
import Foundation
import Messages
import Synchronization
import Testing

@testable import Migration
@testable import ObjectStore
@testable import ObjectStoreModel

/// Random changes at the source, imports and client operations, against a model of the view.
struct ReadThroughModelTests {
    @Test(arguments: [UInt64(0), 1, 20, 35, 44, 83])
    func clientsSeeTheirChangesOnTopOfTheSource(seed: UInt64) async throws {
        let isVersioned = seed % 3 != 0
        var run = Run(
            fixture: try await ReadThroughFixture(isVersioned: isVersioned),
            random: SeededRandom(seed: seed), versioning: isVersioned ? .enabled : .unversioned,
            suspends: seed % 3 == 2)
        for _ in 0..<120 { try await run.step() }
        try await run.finishWhileListing(deletes: seed % 2 == 1)
    }
}

private struct Version {
    var id: VersionID
    /// `nil`: a delete marker.
    var bytes: [UInt8]?
    var tags: [ProtoTag] = []
    var time: Int64 = 0

    var etag: String { bytes.map { Hex.encode(Digest.of($0, .md5)) } ?? "" }
}

private struct Changes {
    var written: [Version] = []
    var edited: [Version] = []
    var overridden: Set<VersionID> = []

    mutating func remove(_ id: VersionID) {
        written.removeAll { $0.id == id }
        edited.removeAll { $0.id == id }
        overridden.insert(id)
    }

    mutating func write(_ version: Version) {
        remove(version.id)
        written.insert(version, at: 0)
    }
}

private struct Run {
    static let keys = ["a", "a-", "a/", "a/b", "a/c/d", "b/e", "c"]

    let fixture: ReadThroughFixture
    var random: SeededRandom
    var versioning: BucketVersioning
    let suspends: Bool
    var changes: [String: Changes] = [:]

    var service: ObjectService { fixture.service }

    mutating func pick<Value>(_ values: [Value]) -> Value {
        values[Int.random(in: values.indices, using: &random)]
    }

    mutating func someBytes() -> [UInt8] { pattern(8, seed: random.next()) }
    mutating func someTags() -> [ProtoTag] { pick([[], [.with { $0.key = "\(random.next())" }]]) }

    func atSource(_ key: String) -> [Version] {
        fixture.source.state.withLock { $0.keys[Array(key.utf8)] ?? [] }.map {
            Version(
                id: $0.id, bytes: $0.isMarker ? nil : $0.bytes, tags: $0.object.tags ?? [],
                time: $0.object.head.modifiedMs)
        }
    }

    func visible(_ key: String) -> [Version] {
        let local = changes[key] ?? Changes()
        let rest = atSource(key).filter { !local.overridden.contains($0.id) } + local.edited
        return local.written + rest.sorted { $0.time > $1.time }
    }

    func visible(_ key: String, _ id: VersionID?) -> Version? {
        visible(key).first { $0.id == id ?? $0.id }
    }

    // MARK: Steps

    mutating func step() async throws {
        fixture.timers.time.advance(by: 1_003)
        let key = pick(Self.keys)
        let ids = (visible(key) + atSource(key)).map(\.id)
        let id = pick([nil, ids.first, pick(ids + [.null])])
        switch pick(Array(0..<16)) {
        case 0...4: fixture.source.put(key, someBytes())
        case 5: fixture.source.delete(key, version: id)
        case 6:
            let tags = someTags()
            fixture.source.update(key, version: id) { $0.object.tags = tags }
        case 7: try await fixture.copy([key])
        case 8:
            try await ImportService(service).importNow(
                ObjectKey(key), version: id, from: fixture.target)
        case 9, 10: try await put(key)
        case 11, 12: try await delete(key, id)
        case 13: try await tag(key, id)
        case 14 where suspends:
            versioning = pick([.enabled, .suspended])
            try await service.setVersioning(enabled: versioning == .enabled, of: fixture.bucket)
            fixture.source.state.withLock { $0.isVersioned = pick([true, false]) }
        default: try await checkListings()
        }
        for id in [nil, id] { try await checkRead(key, id) }
    }

    mutating func put(_ key: String) async throws {
        let (current, bytes) = (visible(key, nil), someBytes())
        let etag = pick(visible(key).map(\.etag).filter { !$0.isEmpty } + ["other"])
        let (conditions, holds) = pick([
            (WriteConditions(), true),
            (WriteConditions(ifNoneMatchAny: true), current?.bytes == nil),
            (WriteConditions(ifMatch: etag), current?.etag == etag),
        ])
        let position = fixture.range.position
        do {
            let info = try await fixture.put(key, bytes, if: conditions)
            try #require(holds)
            changes[key, default: Changes()].write(Version(id: info.version ?? .null, bytes: bytes))
        } catch let error as ObjectStoreError where !holds {
            #expect(error == (current?.bytes == nil ? .noSuchKey : conditions.failure))
            #expect(fixture.range.position == position, "a refused write copies nothing")
        }
    }

    mutating func delete(_ key: String, _ id: VersionID?) async throws {
        let found = visible(key, id)
        let etag = pick([nil, nil, "other", found?.bytes == nil ? nil : found?.etag])
        let holds = etag != "other" || found == nil && id != nil
        let conditions = WriteConditions(ifMatch: etag)
        do {
            let result = try await service.delete(fixture.address(key, id), conditions: conditions)
            try #require(holds)
            if id == nil, versioning != .unversioned {
                changes[key, default: Changes()].write(Version(id: try #require(result.version)))
            } else {
                #expect(result.isDeleteMarker == (found?.bytes == nil) || found == nil)
                noteDeletion(key, id ?? .null)
            }
        } catch let error as ObjectStoreError where !holds {
            #expect(error == (found == nil ? .noSuchKey : conditions.failure))
        }
    }

    /// The source's version that becomes current no longer follows the source.
    mutating func noteDeletion(_ key: String, _ id: VersionID) {
        let wasCurrent = visible(key, nil)?.id == id
        var local = changes[key] ?? Changes()
        local.remove(id)
        changes[key] = local
        guard wasCurrent, local.written.isEmpty, let next = visible(key, nil), next.bytes != nil
        else { return }
        local.remove(next.id)
        local.edited.append(next)
        changes[key] = local
    }

    mutating func tag(_ key: String, _ id: VersionID?) async throws {
        let tags = someTags()
        do {
            try await service.setTags(tags, of: fixture.address(key, id), authorize: nil)
        } catch let error as ObjectStoreError where error.isAbsence {
            return try #require(visible(key, id)?.bytes == nil)
        }
        var (version, local) = (try #require(visible(key, id)), changes[key] ?? Changes())
        version.tags = tags
        if let index = local.written.firstIndex(where: { $0.id == version.id }) {
            local.written[index] = version
        } else {
            local.remove(version.id)
            local.edited.append(version)
        }
        changes[key] = local
    }

    // MARK: Checks

    func checkRead(_ key: String, _ id: VersionID?) async throws {
        let expected = visible(key, id)
        var request = GetRequest(try fixture.address(key, id))
        request.withTags = true
        do {
            let result = try await service.get(request)
            try #require(try await StoreFixture.bytes(of: result.body) == expected?.bytes)
            #expect(result.info.version ?? .null == expected?.id)
            #expect(result.info.tags == expected?.tags)
        } catch ObjectStoreError.deleteMarker(let marker, _, _) {
            try #require(marker == expected?.id && expected?.bytes == nil)
        } catch ObjectStoreError.noSuchKey, ObjectStoreError.noSuchVersion {
            try #require(expected == nil)
        }
    }

    mutating func checkListings() async throws {
        let (prefix, delimiter) = (pick(["", "", "a", "a/"]), pick(["", "/"]))
        let limit = pick([1, 2, 5, 1_000])
        fixture.source.state.withLock { $0.pageLimit = pick([1, 3, 1_000]) }
        var (objects, versions, prefixes) = (Set<String>(), [String](), Set<String>())
        for key in Self.keys where key.hasPrefix(prefix) {
            guard let current = visible(key, nil) else { continue }
            let cut = key.dropFirst(prefix.count).firstIndex { String($0) == delimiter }
            let folder = cut.map { String(key[...$0]) }
            if current.bytes != nil { objects.insert(folder ?? "\(key) \(current.etag)") }
            if let folder {
                prefixes.insert(folder)
            } else {
                versions += visible(key).map { "\(key) \($0.id) \($0.etag) \($0.id == current.id)" }
            }
        }
        let names = try await fixture.list(prefix: prefix, delimiter: delimiter, limit: limit)
        try #require(names == objects.sorted())
        let listed = try await fixture.versions(prefix: prefix, delimiter: delimiter, limit: limit)
        let found = listed.versions.map {
            "\($0.object.key) \($0.version) \($0.object.etag) \($0.isLatest)"
        }
        try #require(found == versions)
        try #require(listed.prefixes == prefixes.sorted())
    }

    /// - Parameter deletes: The client deletes each version that it is shown before the finish.
    mutating func finishWhileListing(deletes: Bool) async throws {
        let expected = Self.keys.flatMap { key in visible(key).map { "\(key) \($0.id)" } }
        var pagesLeft = expected.count / 2
        let listed = try await fixture.versions(limit: 1) { [fixture] page in
            for entry in page.versions where deletes && pagesLeft >= 0 {
                let key = entry.object.key.description
                try await fixture.service.delete(fixture.address(key, entry.version))
                noteDeletion(key, entry.version)
            }
            if pagesLeft == 0 {
                try await fixture.finish(Self.keys)
                fixture.source.takeRequests()
            }
            pagesLeft -= 1
        }
        #expect(listed.versions.map { "\($0.object.key) \($0.version)" } == expected)
        for key in Self.keys {
            for id in [nil] + (visible(key) + atSource(key)).map(\.id) {
                try await checkRead(key, id)
            }
        }
        for _ in 0..<4 { try await checkListings() }
        #expect(try await fixture.storedCount() == Self.keys.flatMap { visible($0) }.count)
        #expect(fixture.source.takeRequests().isEmpty)
    }
}
