import Core
import NIOCore
import ObjectStore

/// Changes one bucket at the source and through gateways, one request at a time, and compares what
/// it reads with its model.
///
/// `@unchecked Sendable`: confined to the thread of its ``SimulatedTime``.
final class MigrationClient: @unchecked Sendable {
    private static let activeKeysMax = 4
    private static let sizes = [40, 3_000, 20_000]

    let bucket: BucketInfo
    let source: SimulatedSource
    private let isVersioned: Bool
    private unowned let workload: MigrationWorkload

    init(_ bucket: BucketInfo, isVersioned: Bool, _ workload: MigrationWorkload) {
        self.bucket = bucket
        self.isVersioned = isVersioned
        self.workload = workload
        source = SimulatedSource(workload.time)
    }

    func step(_ gateway: ObjectService) async {
        let key = anyKey()
        do {
            switch draw(0...19) {
            case 0..<9 where !workload.reclaims: changeSource(key)
            case 9..<11: try await put(key, gateway)
            case 11..<14: try await delete(key, gateway)
            case 0..<5, 14..<18: try await read(key, version: nil, in: bucket, gateway)
            default: _ = try await list(key, in: bucket, gateway)
            }
        } catch {
            switch error as? ObjectStoreError {
            case .slowDown, .uncertain: break
            default: reportProblem("\(error)", key)
            }
        }
    }

    /// After the migration has ended, so without the source.
    func readAll(_ gateway: ObjectService) async throws {
        let stored = try await gateway.bucket(bucket.name)
        for key in source.keys.indices {
            for listed in try await list(key, in: stored, gateway) where !listed.isDeleteMarker {
                try await read(key, version: listed.version, in: stored, gateway)
            }
        }
    }

    // MARK: Changes

    private func changeSource(_ key: Int) {
        let versions = source.keys[key].source
        if !versions.isEmpty, draw(0...3) == 0 {
            source.keys[key].source.remove(at: draw(0...versions.count - 1))
            return
        }
        let content = isVersioned && draw(0...4) == 0 ? nil : anyContent()
        let parts = content.flatMap { draw(0...3) == 0 ? [$0.size - 10, 10] : nil }
        var version = MigratedKey.Version(content, partSizes: parts ?? [])
        version.id = isVersioned ? VersionID(anyText: "v-\(workload.time.random.next())") : .null
        version.modifiedMs = SimulatedClocks.trueWall(at: workload.time).milliseconds
        if workload.reclaims, let newest = versions.first?.modifiedMs {
            version.modifiedMs = newest + 1
        }
        source.keys[key].source = [version] + (isVersioned ? versions : [])
    }

    /// Half of the writes have a condition that holds.
    private func put(_ key: Int, _ gateway: ObjectService) async throws {
        let content = anyContent()
        var request = PutRequest(try address(key, nil, in: bucket), length: content.size)
        if draw(0...1) == 0 {
            let etag = source.keys[key].visible.first?.etag ?? ""
            request.conditions.ifMatch = etag.isEmpty ? nil : etag
            request.conditions.ifNoneMatchAny = etag.isEmpty
        }
        var next = source.keys[key]
        if !isVersioned { next.deleteLocally(.null) }
        next.local.insert(MigratedKey.Version(content), at: 0)
        try await change(key, to: next) {
            let body = BufferSource(ByteBuffer(bytes: content.bytes))
            return try await gateway.put(request, body: body).version
        }
    }

    private func delete(_ key: Int, _ gateway: ObjectService) async throws {
        var next = source.keys[key]
        let version =
            draw(0...1) == 0 ? next.visible.randomElement(using: &workload.time.random)?.id : nil
        if isVersioned, version == nil {
            next.local.insert(MigratedKey.Version(nil), at: 0)
        } else {
            next.deleteLocally(version ?? .null)
        }
        try await change(key, to: next) {
            try await gateway.delete(try address(key, version, in: bucket)).version
        }
    }

    /// - Parameter request: Returns the id of the version that it has added, if any.
    private func change(
        _ key: Int, to next: MigratedKey, by request: () async throws -> VersionID?
    ) async throws {
        do {
            let id = try await request()
            source.keys[key] = next
            if let added = next.local.first, added.id == nil {
                source.keys[key].local[0].id = id ?? .null
            }
            workload.localChangeCount += 1
        } catch ObjectStoreError.uncertain {
            source.keys[key].alternative = next.visible
        }
    }

    // MARK: Reads

    private func read(
        _ key: Int, version: VersionID?, in bucket: BucketInfo, _ gateway: ObjectService
    ) async throws {
        var bytes: [UInt8]? = []
        do {
            let found = try await gateway.get(GetRequest(try address(key, version, in: bucket)))
            for try await piece in found.body { bytes?.append(contentsOf: piece.readableBytesView) }
        } catch {
            guard error.isAbsence else { throw error }
            bytes = nil
        }
        let isExpected = source.keys[key].possibilities.contains { versions in
            (versions.first { version == nil || $0.id == version } ?? versions.first)?.content?
                .bytes
                == bytes
        }
        if !isExpected { reportProblem(bytes == nil ? "not found" : "read other bytes", key) }
    }

    private func list(
        _ key: Int, in bucket: BucketInfo, _ gateway: ObjectService
    ) async throws -> [ListedVersion] {
        var request = ListVersionsRequest(bucket: bucket)
        request.prefix = Array(source.keys[key].name.utf8)
        let listed = try await gateway.listVersions(request).versions
        let isExpected = source.keys[key].possibilities.contains { versions in
            versions.elementsEqual(listed) {
                $0.etag == $1.object.etag && ($0.id == nil || $0.id == $1.version)
                    && ($0.modifiedMs == nil || $0.modifiedMs == $1.object.modified.milliseconds)
            }
        }
        if !isExpected {
            reportProblem("listed \(listed.map { "\($0.version):\($0.object.etag)" })", key)
        }
        return listed
    }

    // MARK: Choices

    private func anyKey() -> Int {
        let active = source.keys.indices.suffix(Self.activeKeysMax)
            .filter { source.keys[$0].alternative == nil }
        if !active.isEmpty, draw(0...9) > 0 { return active[draw(0...active.count - 1)] }
        source.keys.append(MigratedKey(name: "key-\(100_000 + source.keys.count)"))
        // A stopped source has each key's history from the beginning.
        if workload.reclaims { for _ in 0...draw(0...3) { changeSource(source.keys.count - 1) } }
        return source.keys.count - 1
    }

    private func anyContent() -> SoleContent.Piece {
        let size = Self.sizes[draw(0...Self.sizes.count - 1)]
        return SoleContent.Piece(seed: workload.time.random.next(), size: size)
    }

    private func draw(_ range: ClosedRange<Int>) -> Int {
        .random(in: range, using: &workload.time.random)
    }

    private func address(
        _ key: Int, _ version: VersionID?, in bucket: BucketInfo
    ) throws(ObjectStoreError) -> ObjectAddress {
        ObjectAddress(bucket: bucket, key: try ObjectKey(source.keys[key].name), version: version)
    }

    private func reportProblem(_ text: String, _ key: Int) {
        let model = source.keys[key]
        workload.monitor.failed(
            "\(bucket.name)/\(model.name): \(text); expected \(model.possibilities)")
    }
}
