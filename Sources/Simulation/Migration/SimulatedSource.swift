import Core
import Foundation
import Messages
import Migration
import NIOCore
import ObjectStore

/// Serves the source's side of the model. Each response is delayed after it was computed, so it
/// may be out of date when it arrives.
///
/// `@unchecked Sendable`: confined to the thread of its ``SimulatedTime``.
final class SimulatedSource: ObjectSource, @unchecked Sendable {
    private static let keysPerPage = 3

    /// In the order of their names.
    var keys: [MigratedKey] = []
    private let time: SimulatedTime
    private let clocks: SimulatedClocks

    init(_ time: SimulatedTime) { (self.time, clocks) = (time, SimulatedClocks(time)) }

    func list(_ request: SourceListRequest) async throws(SourceError) -> SourcePage {
        // No key has a delimiter.
        guard request.withVersions else {
            throw .refused("the simulated source lists only versions")
        }
        let after =
            switch request.start {
            case .after(let key), .continuing(let key): key
            }
        let found = keys.filter {
            !$0.isReclaimed && $0.name.utf8.starts(with: request.prefix)
                && after.lexicographicallyPrecedes($0.name.utf8)
        }
        var page = SourcePage()
        for key in found.prefix(Self.keysPerPage) {
            page.versions += key.source.enumerated().map { index, version in
                let head = Self.head(of: version)
                var listed = ProtoListedVersion()
                (listed.key, listed.version) = (Data(key.name.utf8), head.version)
                (listed.size, listed.etag) = (head.size, head.etag)
                (listed.isLatest, listed.isMarker) = (index == 0, version.content == nil)
                listed.modifiedMs = version.modifiedMs ?? 0
                return listed
            }
            if found.count > Self.keysPerPage { page.continuation = Array(key.name.utf8) }
        }
        try await delay()
        return page
    }

    func head(_ key: ObjectKey, version: VersionID?) async throws(SourceError) -> SourceObject {
        SourceObject(head: Self.head(of: try await find(key, version)))
    }

    func tags(of key: ObjectKey, version: VersionID) async throws(SourceError) -> [ProtoTag] {
        _ = try await find(key, version)
        return []
    }

    func parts(of key: ObjectKey, _ object: SourceObject) async throws(SourceError) -> [SourcePart]
    {
        let found = try await find(key, VersionID(bytes: object.head.version))
        guard found.etag == object.head.etag else { throw .changed }
        return found.partSizes.enumerated().map { SourcePart(number: $0 + 1, size: $1) }
    }

    func read(
        _ key: ObjectKey, version: VersionID, etag: String, range: Range<Int>?
    ) async throws(SourceError) -> (object: SourceObject, body: any SourceBody) {
        let found = try await find(key, version)
        guard found.etag == etag, let bytes = found.content?.bytes else { throw .changed }
        return (SourceObject(head: Self.head(of: found)), Body(bytes[range ?? bytes.indices]))
    }

    private func find(
        _ key: ObjectKey, _ id: VersionID?
    ) async throws(SourceError) -> MigratedKey.Version {
        let versions = keys.first { $0.name == key.description && !$0.isReclaimed }?.source
        try await delay()
        guard let found = versions?.first(where: { id == nil || $0.id == id }) else {
            throw .notFound
        }
        guard found.content == nil else { return found }
        let modified = WallTime(milliseconds: Self.head(of: found).modifiedMs)
        throw .deleteMarker(found.id ?? .null, modified: modified)
    }

    func reclaim(_ key: ObjectKey) async throws {
        try await delay()
        for index in keys.indices where keys[index].name == key.description {
            keys[index].isReclaimed = true
        }
    }

    private func delay() async throws(SourceError) {
        let span = Int.random(in: 1...150, using: &time.random)
        do { try await clocks.sleep(for: .milliseconds(span)) } catch {
            throw .unavailable("cancelled")
        }
    }

    private static func head(of version: MigratedKey.Version) -> ProtoObjectHead {
        var head = ProtoObjectHead()
        head.version = version.id?.data ?? Data()
        head.size = UInt64(version.content?.size ?? 0)
        head.modifiedMs = (version.modifiedMs ?? 0) / 1_000 * 1_000
        (head.etag, head.partCount) = (version.etag, UInt32(version.partSizes.count))
        return head
    }

    /// `@unchecked Sendable`: confined to the same thread.
    private final class Body: SourceBody, @unchecked Sendable {
        private var rest: ByteBuffer?

        init(_ bytes: ArraySlice<UInt8>) { rest = ByteBuffer(bytes: bytes) }

        func next() -> ByteBuffer? { rest.take() }
    }
}
