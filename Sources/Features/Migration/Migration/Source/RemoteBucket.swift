import Core
import Messages
import ObjectStore
import S3
import Synchronization

/// One bucket of a ``SourceStore``, and what its responses have shown about it.
final class RemoteBucket: ObjectSource {
    enum Operation { case listVersions, tagging, attributes }

    /// Each is `true` unless the source has ruled it out.
    struct Settings {
        let mayHaveVersions: Bool
        let mayHaveLocks: Bool
        let expires = ContinuousClock.now + SourceLimits.settingsAge
    }

    private struct State {
        var isIdentified = false
        var settings: Settings?
        var nextMarkerProbe = ContinuousClock.now
        var unsupported: Set<Operation> = []
        var folders: [[UInt8]: (isKey: Bool, expires: ContinuousClock.Instant)] = [:]
    }

    let name: String
    let connection: SourceConnection
    private let state = Mutex(State())

    init(name: String, connection: SourceConnection) {
        self.name = name
        self.connection = connection
    }

    func lacks(_ operation: Operation) -> Bool {
        state.withLock { $0.unsupported.contains(operation) }
    }

    func noteLack(of operation: Operation) {
        state.withLock { _ = $0.unsupported.insert(operation) }
    }

    /// Whether this MinIO has shown that it tags its markers. Only a truncated page can show that,
    /// so a bucket with one key is asked again later.
    func tagsMarkers() async throws(SourceError) -> Bool {
        if connection.tagsMarkers.withLock({ $0 == nil }),
            state.withLock({ $0.nextMarkerProbe <= .now })
        {
            _ = try await response(to: ListingQuery(withVersions: false, limit: 1))
            state.withLock { $0.nextMarkerProbe = .now + SourceLimits.settingsAge }
        }
        return connection.tagsMarkers.withLock { $0 == true }
    }

    /// Releases that list no versions refuse to store `a/b` beside `a`.
    var hidesKeys: Bool { connection.product == .minIO && !lacks(.listVersions) }

    func hasKey(_ key: [UInt8]) async throws(SourceError) -> Bool {
        let path = key.last == .slash ? Array(key.dropLast()) : key
        guard !path.isEmpty, !path.mayBeAlias, (try? ObjectKey(key)) != nil else { return false }
        if let known = state.withLock({ $0.folders[key] }), known.expires > .now {
            return known.isKey
        }
        var isKey = true
        let request = SourceRequest(method: .head, bucket: name, key: key)
        if case .fault(let fault) = try await connection.send(request, receive: { _ in }) {
            // An object with SSE-C gives 400.
            isKey = fault.isDeleteMarker || fault.status == 400 && !fault.isInvalidName
        }
        state.withLock { [isKey] in
            if $0.folders.count >= SourceLimits.folders { $0.folders = [:] }
            $0.folders[key] = (isKey, .now + SourceLimits.folderAge)
        }
        return isKey
    }

    /// Whether a key has the name of one of its folders.
    func isHidden(_ key: [UInt8]) async throws(SourceError) -> Bool {
        for end in key.indices where hidesKeys && key[end] == .slash {
            if try await hasKey(Array(key[..<end])) { return true }
        }
        return false
    }

    func check() async throws(SourceError) {
        var request = SourceListRequest()
        request.limit = 10
        guard let first = try await list(request).versions.first(where: { !$0.isMarker }),
            let key = try? ObjectKey(first.key)
        else { return }
        var head = ProtoObjectHead()
        head.version = first.version
        do {
            try await completeLock(of: key, in: &head)
        } catch {
            guard case .unreadable(let reason) = error else { throw error }
            throw .refused("bucket \(name.printable): \(reason)")
        }
    }

    /// Behind a proxy, only a listing's owner or an object's headers reveal the product.
    func identifyProduct() async throws(SourceError) {
        guard connection.product == nil, !state.withLock({ $0.isIdentified }) else { return }
        let page = try await fetch(ListingQuery(withVersions: false, withOwner: true, limit: 2))
        if connection.product == nil {
            let key = page.entries.first?.name ?? Array("dstorage-migration-probe".utf8)
            do {
                _ = try await connection.send(SourceRequest(method: .head, bucket: name, key: key))
                { _ in }
            } catch {
                // One damaged object must not block the bucket. The next call tries again.
                return
            }
        }
        state.withLock { $0.isIdentified = true }
    }

    func settings() async throws(SourceError) -> Settings {
        if let cached = state.withLock({ $0.settings }), cached.expires > .now { return cached }
        let hasVersions = try await mayHaveVersions()
        let hasLocks =
            hasVersions ? try await mayHave("ObjectLockEnabled", in: "object-lock") : false
        let settings = Settings(mayHaveVersions: hasVersions, mayHaveLocks: hasLocks)
        state.withLock { $0.settings = settings }
        return settings
    }

    func forgetSettings() { state.withLock { $0.settings = nil } }

    /// Not cached.
    func mayHaveVersions() async throws(SourceError) -> Bool {
        try await mayHave("Status", in: "versioning")
    }

    private func mayHave(_ element: String, in subresource: String) async throws(SourceError)
        -> Bool
    {
        switch try await document(subresource) {
        case .absent, .unsupported: return false
        case .denied: return true
        case .found(let body):
            guard let root = try? XMLReader.read(body), root.name.hasSuffix("Configuration") else {
                throw .unavailable("the source's response to ?\(subresource) is malformed")
            }
            return ["Enabled", "Suspended"].contains(root.text(of: element))
        }
    }

    func document(
        _ subresource: String, key: ObjectKey? = nil, version: VersionID? = nil
    ) async throws(SourceError) -> SourceDocument {
        var request = SourceRequest(bucket: name)
        if let key { request = try await self.request(for: key, version: version) }
        request.add(subresource)
        return try SourceDocument(try await connection.document(request), name: subresource)
    }

    func request(for key: ObjectKey, version: VersionID?) async throws(SourceError) -> SourceRequest
    {
        var request = SourceRequest(bucket: name, key: key.bytes)
        guard let version else { return request }
        // Some stores reject any version id, and Amazon S3 demands another right for it.
        if version.isNull, connection.product != .minIO, try await !settings().mayHaveVersions {
            return request
        }
        guard connection.product == .cloudStorage else {
            request.add("versionId", version.description)
            return request
        }
        guard UInt64(version.description) != nil else {
            throw try await cloudStorageMarker(of: key, version: version)
        }
        request.add("generation", version.description)
        return request
    }
}
