import Core
import Messages
import ObjectStore

/// Requests that change the tags and locks of a version.
extension VersionClient {
    /// Enough to last from one scan of lifecycle to the next, in most runs.
    private static let raceRoundsMax = 100

    func anyRetention() -> ProtoRetention {
        .with {
            $0.mode = draw(0...1) == 0 ? .governance : .compliance
            $0.untilMs = now + Int64(draw(1_000...40_000))
        }
    }

    func changeTags(_ key: Int, _ gateway: ObjectService) async {
        guard let version = anyVersion(of: key), !version.isMarker else { return }
        let tags = version.isTagged ? [] : [VersionWorkload.tag]
        await change(version, of: key, to: { $0.isTagged = !tags.isEmpty }) {
            try await gateway.setTags(tags, of: $0, authorize: nil)
        }
    }

    /// Tags and untags an old current version without a pause, so that lifecycle finds it tagged
    /// and its command arrives after the tag is gone.
    func raceWithExpiry(_ gateway: ObjectService) async {
        let key = keys.firstIndex {
            guard let current = $0.live.first, !$0.isRetired else { return false }
            return $0.rules == .expiring && !current.isMarker && !current.isTagged
                && moment.isDue(since: current.modified)
        }
        guard let key else { return }
        let end = now + VersionWorkload.dayMilliseconds / 2
        for _ in 0..<Self.raceRoundsMax where now < end {
            guard let current = keys[key].live.first else { return }
            let tags = current.isTagged ? [] : [VersionWorkload.tag]
            let isDone = await change(current, of: key, isNamed: false) {
                $0.isTagged = !tags.isEmpty
            } request: {
                try await gateway.setTags(tags, of: $0, authorize: nil)
            }
            guard isDone else { break }
        }
        await list(key, gateway)
    }

    func changeLock(_ key: Int, _ gateway: ObjectService) async {
        guard let version = anyVersion(of: key), !version.isMarker else { return }
        guard draw(0...2) > 0 else {
            await change(version, of: key, to: { $0.hasLegalHold = !version.hasLegalHold }) {
                try await gateway.setLegalHold(!version.hasLegalHold, of: $0, authorize: nil)
            }
            return
        }
        let new = draw(0...3) == 0 ? nil : anyRetention()
        let began = now
        let bypasses = draw(0...1) == 0
        let extends =
            new?.mode == version.retention?.mode
            && new?.untilMs ?? 0 >= version.retention?.untilMs ?? 0
        let mayBeRefused = !extends && mayBeRetained(version, bypasses: bypasses, at: began)
        let isDone = await change(version, of: key, mayBeRefused: mayBeRefused) {
            $0.retention = new
        } request: {
            try await gateway.setRetention(
                new, of: $0, bypassesGovernance: bypasses, authorize: nil)
        }
        if isDone, !extends, version.isRetained(at: now, bypassing: bypasses) {
            reportProblem("the retention of \(version) was weakened", about: key)
        }
    }

    /// - Parameter isNamed: Whether the request has the version id, or means the current version.
    /// - Returns: Whether the change to `version` was acknowledged.
    @discardableResult
    private func change(
        _ version: KeyVersions.Version, of key: Int, isNamed: Bool = true,
        mayBeRefused: Bool = false, to effect: (inout KeyVersions.Version) -> Void,
        request: (ObjectAddress) async throws -> ObjectInfo
    ) async -> Bool {
        let began = now
        let id = isNamed ? version.id : nil
        do {
            let info = try await request(try address(key, id))
            advance(key)
            let changed = info.version ?? .null
            let candidates = isNamed ? [version] : keys[key].possiblyCurrent
            if !candidates.contains(where: { $0.id == changed }) {
                reportProblem("\(changed) was changed instead of \(candidates)", about: key)
            }
            keys[key].change(changed) {
                effect(&$0)
                // It existed at the commit, and lifecycle must judge it again.
                $0.mayBeGone = false
                if !isNamed { ($0.mayHaveExpired, $0.noncurrentSince) = (false, nil) }
            }
            count("tag and lock changes")
            return changed == version.id
        } catch ObjectStoreError.objectLocked where mayBeRefused {
            count("lock refusals")
        } catch {
            advance(key)
            if isExplained(error, reading: id, of: key) { return false }
            fail(error, "changing \(version)", key, [version.id], requestedAt: began)
        }
        return false
    }
}
