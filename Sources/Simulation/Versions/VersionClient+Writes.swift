import Core
import Messages
import NIOCore
import ObjectStore

/// Requests that add and delete versions.
extension VersionClient {
    /// A PUT, a multipart upload, or a copy of one of the key's own versions.
    func write(_ key: Int, _ gateway: ObjectService) async {
        let size = workload.sizes[draw(0...workload.sizes.count - 1)]
        var content = SoleContent.Piece(seed: workload.time.random.next(), size: size)
        let tags = draw(0...1) == 0 ? [VersionWorkload.tag] : []
        var protection = ObjectProtection()
        if kind.hasLock {
            if draw(0...3) < (kind == .retained ? 3 : 2) { protection.retention = anyRetention() }
            if draw(0...7) == 0 { protection.legalHold = true }
        }
        let source = draw(0...4) == 0 && kind.hasLock ? anyVersion(of: key) : nil
        let began = now
        do {
            let info: ObjectInfo?
            if let source, let copied = source.content {
                content = copied
                var request = CopyRequest(from: try address(key, source.id), to: try address(key))
                (request.tags, request.protection) = (tags, protection)
                info = try await gateway.copy(request)
            } else if draw(0...4) == 0 {
                var request = CreateUploadRequest(try address(key), owner: Self.owner)
                (request.tags, request.protection) = (tags, protection)
                info = try await upload(content, request, gateway)
            } else {
                var request = PutRequest(try address(key), length: size)
                (request.tags, request.protection) = (tags, protection)
                info = try await gateway.put(
                    request, body: BufferSource(ByteBuffer(bytes: content.bytes)))
            }
            guard let info else { return }
            var version = KeyVersions.Version(id: info.version ?? .null, etag: info.etag)
            (version.content, version.modified) = (content, info.modified.milliseconds)
            (version.isTagged, version.hasLegalHold) = (!tags.isEmpty, protection.legalHold == true)
            version.retention = protection.retention ?? defaultRetention(info, key, since: began)
            add(version, reportedAs: info.version, to: key, requestedAt: began)
        } catch {
            advance(key)
            if let source, isExplained(error, reading: source.id, of: key) { return }
            if error as? ObjectStoreError == .noSuchUpload, mayBeAborted(key, since: began) {
                return
            }
            fail(error, "writing", key, requestedAt: began)
        }
    }

    /// - Returns: `nil` if the upload is abandoned, for lifecycle to abort.
    private func upload(
        _ content: SoleContent.Piece, _ request: CreateUploadRequest, _ gateway: ObjectService
    ) async throws -> ObjectInfo? {
        let upload = UploadAddress(
            request.address, upload: try await gateway.createUpload(request).upload)
        let part = try await gateway.putPart(
            PutPartRequest(upload, number: 1, length: content.size),
            body: BufferSource(ByteBuffer(bytes: content.bytes)))
        guard draw(0...3) > 0 else { return nil }
        return try await gateway.completeUpload(
            CompleteUploadRequest(upload, parts: [.init(number: 1, etag: part.etag)]))
    }

    /// A gateway whose clock is behind makes its uploads look older.
    private func mayBeAborted(_ key: Int, since began: Int64) -> Bool {
        keys[key].rules == .expiring
            && (moment.isDue(since: began) || workload.monitor.hadWrongClock)
    }

    /// No wrong clock may shorten it.
    private func defaultRetention(
        _ info: ObjectInfo, _ key: Int, since began: Int64
    ) -> ProtoRetention? {
        guard kind == .retained else { return nil }
        let earliest = began + 86_400_000 - KeyVersions.tolerance
        if info.retention?.mode != .governance || info.retention?.untilMs ?? 0 < earliest {
            reportProblem("the default retention is missing or too short", about: key)
        }
        return info.retention
    }

    /// DELETE without a version id.
    func delete(_ key: Int, _ gateway: ObjectService) async {
        let began = now
        do {
            let result = try await gateway.delete(try address(key))
            guard result.isDeleteMarker == (result.version != nil) else {
                return reportProblem("a delete reports \(result)", about: key)
            }
            let marker = KeyVersions.Version(id: result.version ?? .null)
            add(marker, reportedAs: result.version, to: key, requestedAt: began)
            if !result.isDeleteMarker { keys[key].remove(.null) }
        } catch {
            fail(error, "deleting", key, requestedAt: began)
        }
    }

    /// - Parameter id: As in the response; it shows the bucket's state at the commit.
    private func add(
        _ version: KeyVersions.Version, reportedAs id: VersionID?, to key: Int,
        requestedAt began: Int64
    ) {
        let state: BucketVersioning = id.map { $0.isNull ? .suspended : .enabled } ?? .unversioned
        if !versioning.contains(state) {
            reportProblem("\(version) was added as if versioning were \(state)", about: key)
        }
        if !version.id.isNull, !usedIDs.insert(version.id).inserted {
            reportProblem("the id of \(version) was used before", about: key)
        }
        advance(key)
        keys[key].add(version, requestedAt: began)
        count(version.isMarker ? "deletes" : "writes")
    }

    /// DeleteObjects with up to three version ids.
    func deleteVersions(_ key: Int, _ gateway: ObjectService) async {
        let targets = Array(
            keys[key].live.shuffled(using: &workload.time.random).prefix(draw(1...3)))
        guard !targets.isEmpty else { return }
        let began = now
        let bypasses = draw(0...2) == 0
        do {
            let name = try address(key).key
            let entries = targets.map {
                DeleteEntry(key: name, version: $0.id, bypassesGovernance: bypasses)
            }
            let results = try await gateway.delete(entries, in: bucket)
            advance(key)
            for (target, result) in zip(targets, results) {
                verify(result, deleting: target, of: key, bypasses: bypasses, requestedAt: began)
            }
        } catch {
            fail(error, "deleting versions", key, targets.map(\.id), requestedAt: began)
        }
    }

    private func verify(
        _ result: Result<DeleteResult, ObjectStoreError>, deleting target: KeyVersions.Version,
        of key: Int, bypasses: Bool, requestedAt began: Int64
    ) {
        switch result {
        case .success(let result):
            if target.isLocked(at: now, bypassing: bypasses) {
                reportProblem("\(target) was deleted although it is locked", about: key)
            }
            let mayBeGone = keys[key].live.contains { $0.id == target.id && $0.mayBeGone }
            if result.version != target.id || result.isDeleteMarker != target.isMarker && !mayBeGone
            {
                reportProblem("deleting \(target) reports \(result)", about: key)
            }
            keys[key].remove(target.id)
            count("version deletes")
        case .failure(.objectLocked):
            if !target.hasLegalHold, !mayBeRetained(target, bypasses: bypasses, at: began) {
                reportProblem("\(target) is not locked, and cannot be deleted", about: key)
            }
            count("lock refusals")
        case .failure(let error):
            fail(error, "deleting \(target)", key, [target.id], requestedAt: began)
        }
    }

    /// A clock that is behind prolongs a retention.
    func mayBeRetained(_ version: KeyVersions.Version, bypasses: Bool, at time: Int64) -> Bool {
        let earliest = workload.monitor.hadWrongClock ? 0 : time - 2 * KeyVersions.tolerance
        return version.isRetained(at: earliest, bypassing: bypasses)
    }

    /// - Parameter targets: The versions that the request names.
    func fail(
        _ error: any Error, _ what: String, _ key: Int, _ targets: [VersionID] = [],
        requestedAt began: Int64
    ) {
        guard isUncertain(error, what, about: key) else { return }
        advance(key)
        keys[key].retire(targets: targets, requestedAt: began)
    }
}
