import Core
import Foundation
import Messages
import NIOCore
import ObjectStore

/// The only client of a bucket. It sends one request at a time, so it knows the bucket's current
/// objects at every instant between two requests.
///
/// `@unchecked Sendable`: confined to the thread of its ``SimulatedTime``.
final class UndoClient: @unchecked Sendable {
    typealias Failure = ClusterSimulation.CheckFailure
    typealias Objects = [String: Object]

    /// A `toggled` bucket starts unversioned; then versioning is suspended and enabled at random.
    enum Kind: CaseIterable { case unversioned, versioned, toggled }

    /// What a rewind must bring back.
    struct Object: Equatable {
        let digest: [UInt8]
        let attributes: ObjectAttributes
        let tags: [ProtoTag]
        let etag: String
        let modified: WallTime
    }

    static let keys: [String] = ["a/1", "a/2", "a/3", "b/1", "b/2"]
    static let owner: String = "undo"

    let kind: Kind
    unowned let workload: UndoWorkload
    var bucket = BucketInfo(
        id: BucketID(rawValue: 0), name: "", created: WallTime(milliseconds: 0), owner: "")
    var objects: Objects = [:]
    /// The bucket's objects after each step, from the oldest instant to the newest.
    var past: [(microseconds: Int64, objects: Objects)] = []
    /// A second bucket, which only rewinds and restores change.
    var export: (bucket: BucketInfo, objects: Objects)?

    init(_ kind: Kind, _ workload: UndoWorkload) { (self.kind, self.workload) = (kind, workload) }

    func startBucket() async throws {
        bucket = try await createBucket()
        (objects, past) = ([:], [])
        // The history begins at the bucket's creation, which another node's clock has dated.
        await workload.sleep(500...500)
        if kind == .versioned { try await setVersioning(enabled: true) }
        try await write(Self.keys[0])
        try await remember()
    }

    func step() async throws {
        let key: String = any(of: Self.keys)
        switch draw(0...99) {
        case 0..<32: try await write(key)
        case 32..<42: try await replaceAttributes(of: key)
        case 42..<54:
            let isDone: Bool = try await attempt { try await $0.delete(address(key)) } != nil
            try await observe(key) { $0 == nil || !isDone && $0 == objects[key] }
        case 54..<64:
            try await deleteVersions(of: key) { _ in draw(0...1) == 0 }
            try await observe(key) { $0 == nil || hasHad($0, at: key) }
        case 64..<68 where kind == .toggled: try await setVersioning(enabled: draw(0...1) == 0)
        case 68..<71: try await deleteAndBringBack()
        case 71..<78: try await undo(isRewind: false)
        default: try await undo(isRewind: true)
        }
        try await remember()
    }

    /// The time of the range's last command is exact, whatever the nodes' clocks show.
    func remember() async throws {
        let totals: ProtoHistoryTotals = try await retry {
            try await $0.checkedQuery(.getHistoryTotals(.init()), bucket: bucket.id).historyTotals
        }
        past.append((totals.clockUs, objects))
    }

    // MARK: Writing

    /// A PUT or a multipart upload, of an inline or a chunked body.
    private func write(_ key: String) async throws {
        let size: Int = any(of: [0, 40, 10_000, 20_000, 70_000])
        let bytes: [UInt8] = SoleContent.Piece(seed: workload.time.random.next(), size: size).bytes
        let attributes: ObjectAttributes = anyAttributes()
        let tags: [ProtoTag] = any(of: [[], [VersionWorkload.tag]])
        let info: ObjectInfo? = try await attempt { gateway in
            let body = BufferSource(ByteBuffer(bytes: bytes))
            if draw(0...3) > 0 {
                var request = PutRequest(try address(key), length: size)
                (request.attributes, request.tags) = (attributes, tags)
                return try await gateway.put(request, body: body)
            }
            var request = CreateUploadRequest(try address(key), owner: Self.owner)
            (request.attributes, request.tags) = (attributes, tags)
            let upload = UploadAddress(
                request.address, upload: try await gateway.createUpload(request).upload)
            let etag: String = try await gateway.putPart(
                PutPartRequest(upload, number: 1, length: size), body: body
            ).etag
            return try await gateway.completeUpload(
                CompleteUploadRequest(upload, parts: [.init(number: 1, etag: etag)]))
        }
        try await observe(key, Digest.of(bytes, .sha256), attributes, writtenAs: info)
    }

    private func replaceAttributes(of key: String) async throws {
        guard let old = objects[key] else { return }
        var request = CopyRequest(from: try address(key), to: try address(key))
        let attributes: ObjectAttributes = anyAttributes()
        request.replacement = attributes
        let info: ObjectInfo? = try await attempt { try await $0.copy(request) }
        try await observe(key, old.digest, attributes, writtenAs: info)
    }

    /// - Returns: Whether the request has certainly succeeded.
    @discardableResult
    func deleteVersions(of prefix: String, where isChosen: (ListedVersion) -> Bool) async throws
        -> Bool
    {
        var request = ListVersionsRequest(bucket: bucket)
        request.prefix = Array(prefix.utf8)
        return try await attempt { gateway in
            let page: VersionPage = try await gateway.listVersions(request)
            let entries: [DeleteEntry] = page.versions.filter(isChosen).map {
                DeleteEntry(key: $0.object.key, version: $0.version)
            }
            for result in try await gateway.delete(entries, in: bucket.name) {
                _ = try result.get()
            }
            return !page.isTruncated
        } == true
    }

    private func setVersioning(enabled: Bool) async throws {
        try await retry { try await $0.setVersioning(enabled: enabled, of: bucket.name) }
    }

    func createBucket() async throws -> BucketInfo {
        let name: String = "undo-\(kind)-\(count("buckets"))"
        return try await retry {
            do { return try await $0.createBucket(name, owner: Self.owner) } catch ObjectStoreError
                .bucketAlreadyOwnedByYou
            { return try await $0.bucket(name) }
        }
    }

    // MARK: Reading

    /// - Parameter info: The response to the write; `nil` if it may have failed.
    private func observe(
        _ key: String, _ digest: [UInt8], _ attributes: ObjectAttributes,
        writtenAs info: ObjectInfo?
    ) async throws {
        try await observe(key) {
            if info == nil, $0 == objects[key] { return true }
            return $0?.digest == digest && $0?.attributes == attributes
                && (info == nil || $0?.etag == info?.etag && $0?.modified == info?.modified)
        }
    }

    /// Reads a key into the model, if the last request explains what it has.
    private func observe(_ key: String, _ isExplained: (Object?) -> Bool) async throws {
        let found: Object? = try await read(key, in: bucket)
        guard isExplained(found) else { throw Failure(text: "\(key) is \(Self.describe(found))") }
        objects[key] = found
    }

    func read(_ key: String, in bucket: BucketInfo) async throws -> Object? {
        var request = GetRequest(ObjectAddress(bucket: bucket.name, key: try ObjectKey(key)))
        request.withTags = true
        do {
            return try await retry {
                let found = try await $0.get(request)
                var bytes: [UInt8] = []
                for try await piece in found.body { bytes += piece.readableBytesView }
                let info: ObjectInfo = found.info
                return Object(
                    digest: Digest.of(bytes, .sha256),
                    attributes: .init(headers: info.headers, userMetadata: info.userMetadata),
                    tags: info.tags ?? [], etag: info.etag, modified: info.modified)
            }
        } catch ObjectStoreError.noSuchKey, ObjectStoreError.deleteMarker {
            return nil
        }
    }

    func compareAll() async throws {
        for key in Self.keys { try await observe(key) { $0 == objects[key] } }
    }

    func hasHad(_ object: Object?, at key: String) -> Bool {
        past.contains { $0.objects[key] == object }
    }

    // MARK: Requests

    /// Sends a request once, and leaves none of its commands to be applied late.
    ///
    /// - Returns: `nil` after an error that faults explain.
    func attempt<Value>(_ request: (ObjectService) async throws -> Value) async throws -> Value? {
        var value: Value?
        do {
            if let gateway = workload.anyGateway { value = try await request(gateway) }
        } catch ObjectStoreError.slowDown, ObjectStoreError.uncertain {}
        if value == nil { await workload.sleep(100...1_000) }
        for id in [bucket.id, export?.bucket.id].compactMap(\.self) {
            // The range's ledger applies only the first of two commands with the same id.
            for var command in workload.monitor.uncertainCommands.removeValue(forKey: id) ?? [] {
                command.changeHistory = .with { ($0.bucket, $0.endRun) = (id.rawValue, "") }
                while await !propose(command, to: id) { await workload.sleep(100...1_000) }
            }
        }
        return value
    }

    /// Has no limit but the deadline of the simulation's phase.
    @discardableResult
    func retry<Value>(_ request: (ObjectService) async throws -> Value) async throws -> Value {
        while true { if let value = try await attempt(request) { return value } }
    }

    private func propose(_ command: ProtoRangeCommand, to bucket: BucketID) async -> Bool {
        let gateways: [SimulatedProcess] = workload.operatorClient.gateways
        guard let gateway = gateways.randomElement(using: &workload.time.random) else {
            return false
        }
        let deadline = MonotonicTime(milliseconds: gateway.clocks.monotonic.milliseconds + 5_000)
        return (try? await gateway.catalogue?.propose(command, bucket: bucket, deadline: deadline))
            != nil
    }

    private func address(_ key: String) throws -> ObjectAddress {
        ObjectAddress(bucket: bucket.name, key: try ObjectKey(key))
    }

    private func anyAttributes() -> ObjectAttributes {
        var attributes = ObjectAttributes(note: "\(draw(0...999_999))")
        attributes.headers = [.with { ($0.name, $0.value) = ("content-type", "a/\(draw(0...9))") }]
        return attributes
    }

    func draw(_ range: ClosedRange<Int>) -> Int { .random(in: range, using: &workload.time.random) }

    func any<Value>(of values: [Value]) -> Value { values[draw(0...values.count - 1)] }

    @discardableResult
    func count(_ event: String) -> Int {
        workload.counts[event, default: 0] += 1
        return workload.counts[event] ?? 0
    }
}
