import Core
import Foundation
import Messages
import Migration
import NIOCore
import ObjectStore
import Synchronization

/// A bucket of another store, in memory, with faults and a log of requests.
package final class MemorySource: ObjectSource {
    package struct Version: Sendable {
        /// Its time has milliseconds, which only listings show.
        package var object = SourceObject(head: ProtoObjectHead(), tags: [])
        package var bytes: [UInt8] = []
        package var parts: [SourcePart] = []
        package var isMarker = false
        package var isListed = true
        /// Downloads break at this offset.
        package var breaksAt: Int?
    }

    package struct Request: Equatable, Sendable {
        package enum Kind: Sendable { case list, head, tags, parts, read }
        package let kind: Kind
        /// The prefix of a listing.
        package let key: String
        package var range: Range<Int>?
    }

    package struct State: Sendable {
        package var isVersioned: Bool
        /// Newest first.
        package var keys: [[UInt8]: [Version]] = [:]
        package var hasFingerprints = true
        package var pageLimit = 1_000
        /// Fails every request.
        package var outage: SourceError?
        /// Runs before each request, and may change the bucket or fail the request.
        package var before: (@Sendable (Request) async throws -> Void)?
        package var requests: [Request] = []
        fileprivate var lastID = 0
    }

    package let state: Mutex<State>
    private let clocks: any Clocks

    package init(clocks: any Clocks, isVersioned: Bool) {
        self.clocks = clocks
        state = Mutex(State(isVersioned: isVersioned))
    }

    // MARK: Changes

    /// - Parameter partSizes: Empty: a single PUT.
    @discardableResult
    package func put(
        _ key: String, _ bytes: [UInt8], partSizes: [Int] = [],
        _ change: (inout Version) -> Void = { _ in }
    ) -> VersionID {
        var version = Version(bytes: bytes)
        var (rest, digests) = (bytes[...], [UInt8]())
        for (index, size) in partSizes.enumerated() {
            version.parts.append(SourcePart(number: index + 1, size: size))
            digests += Digest.of(rest.prefix(size), .md5)
            rest = rest.dropFirst(size)
        }
        version.object.head.etag =
            partSizes.isEmpty
            ? Hex.encode(Digest.of(bytes, .md5))
            : Hex.encode(Digest.of(digests, .md5)) + "-\(partSizes.count)"
        version.object.head.size = UInt64(bytes.count)
        version.object.head.partCount = UInt32(partSizes.count)
        version.object.head.modifiedMs = clocks.wall.milliseconds
        change(&version)
        return add(version, to: key)
    }

    /// As DeleteObject.
    ///
    /// - Returns: The id of the new delete marker, or of the version that is gone.
    @discardableResult
    package func delete(_ key: String, version: VersionID? = nil) -> VersionID {
        if version == nil, state.withLock({ $0.isVersioned }) {
            var marker = Version(isMarker: true)
            marker.object.head.modifiedMs = clocks.wall.milliseconds
            return add(marker, to: key)
        }
        let id = version ?? .null
        state.withLock { $0.keys[Array(key.utf8)]?.removeAll { $0.id == id } }
        return id
    }

    /// - Parameter version: `nil`: the current one.
    package func update(_ key: String, version: VersionID? = nil, _ change: (inout Version) -> Void)
    {
        state.withLock { state in
            var versions = state.keys[Array(key.utf8)] ?? []
            guard let index = versions.firstIndex(where: { $0.id == version ?? $0.id }) else {
                return
            }
            change(&versions[index])
            state.keys[Array(key.utf8)] = versions
        }
    }

    private func add(_ version: Version, to key: String) -> VersionID {
        state.withLock { state in
            state.lastID += 1
            let id = state.isVersioned ? VersionID(anyText: "v-\(state.lastID)") ?? .null : .null
            var version = version
            version.object.head.version = id.data
            let older = state.keys[Array(key.utf8)]?.filter { $0.id != id } ?? []
            state.keys[Array(key.utf8)] = [version] + older
            return id
        }
    }

    /// The requests since the last call.
    @discardableResult
    package func takeRequests() -> [Request] {
        state.withLock { state in
            defer { state.requests = [] }
            return state.requests
        }
    }

    // MARK: ObjectSource

    package func list(_ request: SourceListRequest) async throws(SourceError) -> SourcePage {
        try await admit(Request(kind: .list, key: String(decoding: request.prefix, as: UTF8.self)))
        return state.withLock { $0 }.page(request)
    }

    package func head(_ key: ObjectKey, version: VersionID?) async throws(SourceError)
        -> SourceObject
    {
        try await find(.head, key, version).response
    }

    package func tags(of key: ObjectKey, version: VersionID) async throws(SourceError) -> [ProtoTag]
    {
        try await find(.tags, key, version).object.tags ?? []
    }

    package func parts(
        of key: ObjectKey, _ object: SourceObject
    ) async throws(SourceError) -> [SourcePart] {
        try await find(.parts, key, VersionID(bytes: object.head.version)).parts
    }

    package func read(
        _ key: ObjectKey, version: VersionID, etag: String, range: Range<Int>?
    ) async throws(SourceError) -> (object: SourceObject, body: any SourceBody) {
        let found = try await find(.read, key, version, range)
        guard found.object.head.etag == etag else { throw .changed }
        let wanted = range?.clamped(to: found.bytes.indices) ?? found.bytes.indices
        let sent = wanted.clamped(to: 0..<(found.breaksAt ?? .max))
        return (found.response, Body(found.bytes[sent], breaks: sent != wanted))
    }

    private func admit(_ request: Request) async throws(SourceError) {
        let before = state.withLock { state in
            state.requests.append(request)
            return state.before
        }
        do { try await before?(request) } catch {
            throw error as? SourceError ?? .unavailable("\(error)")
        }
        if Task.isCancelled { throw .unavailable("cancelled") }
        if let outage = state.withLock({ $0.outage }) { throw outage }
    }

    private func find(
        _ kind: Request.Kind, _ key: ObjectKey, _ id: VersionID?, _ range: Range<Int>? = nil
    ) async throws(SourceError) -> Version {
        try await admit(Request(kind: kind, key: key.description, range: range))
        let versions = state.withLock { $0.keys[key.bytes] }
        guard let found = versions?.first(where: { $0.id == id ?? $0.id }) else { throw .notFound }
        guard found.isMarker else { return found }
        let modified = WallTime(milliseconds: found.response.head.modifiedMs)
        throw .deleteMarker(found.id, modified: modified)
    }

    private final class Body: SourceBody {
        private let rest: Mutex<ByteBuffer>
        private let breaks: Bool

        init(_ bytes: ArraySlice<UInt8>, breaks: Bool) {
            rest = Mutex(ByteBuffer(bytes: bytes))
            self.breaks = breaks
        }

        func next() async throws(SourceError) -> ByteBuffer? {
            let piece = rest.withLock { $0.readSlice(length: min($0.readableBytes, 70_000)) }
            if piece?.readableBytes != 0 { return piece }
            if breaks { throw .unavailable("the response was cut short") }
            return nil
        }
    }
}

extension MemorySource.Version {
    package var id: VersionID { VersionID(bytes: object.head.version) ?? .null }

    /// As in S3, headers show only whether there are tags.
    fileprivate var response: SourceObject {
        var response = object
        response.head.modifiedMs -= response.head.modifiedMs % 1_000
        response.head.tagCount = UInt32(object.tags?.count ?? 0)
        if response.head.tagCount > 0 { response.tags = nil }
        return response
    }

    fileprivate func listed(_ key: [UInt8], withFingerprint: Bool) -> ProtoListedVersion {
        let head = object.head
        var listed = ProtoListedVersion()
        (listed.key, listed.version, listed.isMarker) = (Data(key), head.version, isMarker)
        (listed.size, listed.etag, listed.modifiedMs) = (head.size, head.etag, head.modifiedMs)
        guard withFingerprint, !isMarker else { return listed }
        let text = head.textFormatString() + (object.tags ?? []).map { $0.key + $0.value }.joined()
        listed.origin.fingerprint = Digest.of(Array(text.utf8), .md5).reduce(0) {
            $0 << 8 | UInt64($1)
        }
        return listed
    }
}

extension MemorySource.State {
    /// A continuation is the last name, then 0xFF and the last id if the key has more versions.
    fileprivate func page(_ request: SourceListRequest) -> SourcePage {
        var (after, afterID): ([UInt8], Data?)
        switch request.start {
        case .after(let name): (after, afterID) = (name, nil)
        case .continuing(let token):
            after = Array(token.prefix { $0 != 0xFF })
            afterID = after == token ? nil : Data(token.dropFirst(after.count + 1))
        }
        var page = SourcePage()
        var token = after
        let limit = min(request.limit, pageLimit)
        for key in keys.keys.sorted(by: { $0.lexicographicallyPrecedes($1) })
        where key.starts(with: request.prefix) && !key.lexicographicallyPrecedes(after) {
            var entries = entries(of: key, withVersions: request.withVersions)[...]
            let cut =
                request.delimiter.isEmpty
                ? nil : key.dropFirst(request.prefix.count).firstRange(of: request.delimiter)
            let name = Array(key[..<(cut?.upperBound ?? key.count)])
            if name == after {
                guard cut == nil, let afterID else { continue }
                entries = entries[((entries.firstIndex { $0.version == afterID } ?? -1) + 1)...]
            }
            for entry in cut == nil ? entries : entries.prefix(1) {
                guard page.versions.count + page.commonPrefixes.count < limit else {
                    page.continuation = token
                    return page
                }
                if cut == nil { page.versions.append(entry) } else { page.commonPrefixes += [name] }
                token = cut != nil || entry == entries.last ? name : name + [0xFF] + entry.version
                after = name
            }
        }
        return page
    }

    private func entries(of key: [UInt8], withVersions: Bool) -> [ProtoListedVersion] {
        var entries = keys[key, default: []].filter(\.isListed).map {
            $0.listed(key, withFingerprint: hasFingerprints)
        }
        guard !entries.isEmpty else { return [] }
        entries[0].isLatest = true
        if withVersions { return entries }
        entries[0].version = Data()
        return entries[0].isMarker ? [] : [entries[0]]
    }
}
