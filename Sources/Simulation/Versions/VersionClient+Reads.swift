import Core
import Messages
import ObjectStore

/// GET and ListObjectVersions.
extension VersionClient {
    /// - Parameter version: `nil`: without a version id.
    func read(_ version: KeyVersions.Version?, of key: Int, _ gateway: ObjectService) async {
        do {
            var request = GetRequest(try address(key, version?.id))
            request.withTags = true
            let found = try await gateway.get(request)
            var bytes: [UInt8] = []
            for try await piece in found.body { bytes.append(contentsOf: piece.readableBytesView) }
            advance(key)
            let candidates = version.map { [$0] } ?? keys[key].possiblyCurrent
            let id = found.info.version ?? .null
            guard let expected = candidates.first(where: { $0.id == id }) else {
                return reportProblem("read \(id) instead of \(candidates)", about: key)
            }
            if !expected.isInDoubt, !expected.matches(found.info, bytes) {
                reportProblem("\(expected) reads back as \(found.info)", about: key)
            }
            count("reads")
        } catch {
            advance(key)
            if isExplained(error, reading: version?.id, of: key) { return }
            isUncertain(error, "reading \(version?.description ?? "the key")", about: key)
        }
    }

    /// Whether the error says that there is no such object, and that may be true.
    func isExplained(_ error: any Error, reading id: VersionID?, of key: Int) -> Bool {
        switch error as? ObjectStoreError {
        case .noSuchKey, .noSuchVersion, .deleteMarker:
            guard let id else { return keys[key].mayBeAbsent }
            return keys[key].live.contains { $0.id == id && ($0.mayBeGone || $0.isMarker) }
        default: return false
        }
    }

    /// All versions of one key, in pages.
    func list(_ key: Int, _ gateway: ObjectService) async {
        var request = ListVersionsRequest(bucket: bucket)
        request.prefix = Array(keys[key].name.utf8)
        // Paging restarts after a null version that was deleted meanwhile.
        let isStable = kind.hasLock || keys[key].rules == .kept && !keys[key].isRetired
        if isStable, draw(0...1) == 0 { request.limit = draw(1...3) }
        var listed: [ListedVersion] = []
        do {
            // Lifecycle adds at most one marker for each version.
            for _ in 0..<2 * keys[key].versions.count + 4 {
                let page = try await gateway.listVersions(request)
                listed += page.versions
                guard page.isTruncated else { return compare(listed, key) }
                request.keyMarker = page.nextKeyMarker
                request.versionMarker = page.nextVersionMarker
            }
            reportProblem("the listing does not end", about: key)
        } catch {
            isUncertain(error, "listing versions", about: key)
        }
    }

    private func compare(_ listed: [ListedVersion], _ key: Int) {
        // A late delete can make the first version of a later page the latest.
        let latest = listed.indices.filter { listed[$0].isLatest }
        if !listed.isEmpty, latest != [0], !keys[key].isRetired {
            reportProblem("the entries \(latest) of the listing are marked as latest", about: key)
        }
        let versions = listed.map {
            KeyVersions.Version(
                id: $0.version, etag: $0.isDeleteMarker ? nil : $0.object.etag,
                modified: $0.object.modified.milliseconds)
        }
        advance(key)
        do {
            count("lifecycle actions", try keys[key].reconcile(with: versions))
            count("listings")
        } catch {
            reportProblem("\(error)", about: key)
        }
    }
}

extension KeyVersions.Version {
    fileprivate func matches(_ info: ObjectInfo, _ bytes: [UInt8]) -> Bool {
        info.etag == etag && info.modified.milliseconds == modified
            && info.tags == (isTagged ? [VersionWorkload.tag] : []) && info.retention == retention
            && (info.legalHold == true) == hasLegalHold
            && content.map { bytes.isSame(as: $0.bytes) } == true
    }
}
