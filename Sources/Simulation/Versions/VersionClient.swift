import Core
import Messages
import ObjectStore

/// The only client of a bucket with lifecycle rules. It sends one request at a time, and compares
/// each response with its ``KeyVersions``.
///
/// `@unchecked Sendable`: confined to the thread of its ``SimulatedTime``.
final class VersionClient: @unchecked Sendable {
    enum Kind: String, CaseIterable {
        case unversioned
        /// Starts unversioned; then versioning is enabled and suspended at random.
        case toggled
        case locked
        /// Also has a default retention, which outlasts the run.
        case retained

        var hasLock: Bool { self == .locked || self == .retained }
    }

    static let owner = "versions"
    private static let activeKeysMax = 5
    /// Seconds for lifecycle to catch up after the faults.
    private static let expirySecondsMax = 120

    let kind: Kind
    unowned let workload: VersionWorkload
    var keys: [KeyVersions] = []
    /// The states that the bucket may be in.
    private(set) var versioning: Set<BucketVersioning>
    /// States that requests of unknown outcome may still set.
    private var lateVersioning: Set<BucketVersioning> = []
    /// All but the null id.
    var usedIDs: Set<VersionID> = []

    init(_ kind: Kind, _ workload: VersionWorkload) {
        self.kind = kind
        self.workload = workload
        versioning = [kind.hasLock ? .enabled : .unversioned]
    }

    var bucket: String { "versions-\(kind.rawValue)" }
    var now: Int64 { workload.now }

    func createBucket(_ gateway: ObjectService) async throws -> BucketID {
        do {
            _ = try await gateway.createBucket(
                bucket, owner: Self.owner, withObjectLock: kind.hasLock)
        } catch {
            guard error == .bucketAlreadyOwnedByYou else { throw error }
        }
        if kind == .retained {
            try await gateway.enableObjectLock(
                defaultRetention: .with { ($0.mode, $0.days) = (.governance, 1) }, of: bucket)
        }
        return try await gateway.bucket(bucket).id
    }

    func step(_ gateway: ObjectService) async {
        let key = anyKey()
        switch draw(0...99) {
        case 0..<30: await write(key, gateway)
        case 30..<37: await delete(key, gateway)
        case 37..<55: await deleteVersions(key, gateway)
        case 55..<60: await changeTags(key, gateway)
        case 60..<64: await raceWithExpiry(gateway)
        case 64..<76 where kind.hasLock: await changeLock(key, gateway)
        case 64..<70 where kind == .toggled: await toggleVersioning(gateway)
        case 76..<88: await read(anyVersion(of: key), of: key, gateway)
        default: await list(draw(0...3) == 0 ? draw(0...keys.count - 1) : key, gateway)
        }
    }

    private func toggleVersioning(_ gateway: ObjectService) async {
        let state: BucketVersioning = draw(0...1) == 0 ? .enabled : .suspended
        let before = versioning
        versioning.insert(state)
        do {
            try await gateway.setVersioning(enabled: state == .enabled, of: bucket)
            for key in keys.indices { advance(key) }
            versioning = lateVersioning.union([state])
        } catch {
            if isUncertain(error, "changing versioning") {
                lateVersioning.insert(state)
            } else {
                versioning = before
            }
        }
    }

    // MARK: After the faults

    /// A wrong clock may have dated versions ahead; then only new keys must expire.
    func expectExpiry() async {
        let first = workload.monitor.hadWrongClock ? keys.count : 0
        for rules in [KeyVersions.Rules.expiring, .trimmed] {
            let key = addKey(rules)
            for _ in 0..<3 where !keys[key].isRetired {
                if let gateway = workload.anyGateway { await write(key, gateway) }
            }
        }
        var overdue: String?
        for _ in 0..<Self.expirySecondsMax {
            await workload.sleep(1_000...1_000)
            guard let gateway = workload.anyGateway else { continue }
            overdue = await firstOverdue(among: first..<keys.count, gateway)
            if overdue == nil { return }
        }
        reportProblem("lifecycle does not remove \(overdue ?? "anything")")
    }

    private func firstOverdue(among range: Range<Int>, _ gateway: ObjectService) async -> String? {
        for key in range where keys[key].overdue(at: now) != nil {
            await list(key, gateway)
            if let version = keys[key].overdue(at: now) { return "\(version) of \(keys[key].name)" }
        }
        guard !workload.monitor.hadWrongClock else { return nil }
        var request = ListUploadsRequest(bucket: bucket)
        request.prefix = Array(KeyVersions.Rules.expiring.rawValue.utf8)
        do {
            return try await gateway.listUploads(request).uploads.first.map {
                "upload of \($0.key)"
            }
        } catch {
            return "uploads, or they cannot be listed: \(error)"
        }
    }

    func readAll() async {
        for key in keys.indices {
            guard let gateway = workload.anyGateway else {
                return reportProblem("no gateway is up")
            }
            await list(key, gateway)
            for version in keys[key].live { await read(version, of: key, gateway) }
            if !keys[key].isRetired { await read(nil, of: key, gateway) }
        }
    }

    // MARK: Helpers

    func draw(_ range: ClosedRange<Int>) -> Int { .random(in: range, using: &workload.time.random) }

    func anyVersion(of key: Int) -> KeyVersions.Version? {
        draw(0...7) == 0 ? nil : keys[key].live.randomElement(using: &workload.time.random)
    }

    private func anyKey() -> Int {
        let active = keys.indices.filter { !keys[$0].isRetired }
        if active.count >= Self.activeKeysMax { return active[draw(0...active.count - 1)] }
        let rules: [KeyVersions.Rules] = [.expiring, .kept, .expiring, .trimmed, .expiring]
        return addKey(rules[keys.count % rules.count])
    }

    /// No name is a prefix of another.
    private func addKey(_ rules: KeyVersions.Rules) -> Int {
        keys.append(KeyVersions(name: "\(rules.rawValue)\(keys.count).", rules: rules))
        return keys.count - 1
    }

    func address(_ key: Int, _ version: VersionID? = nil) throws(ObjectStoreError) -> ObjectAddress
    {
        ObjectAddress(bucket: bucket, key: try ObjectKey(keys[key].name), version: version)
    }

    var moment: KeyVersions.Moment {
        KeyVersions.Moment(
            now: now, judgedAt: workload.pausedAt ?? now, day: VersionWorkload.dayMilliseconds,
            versioning: versioning)
    }

    func advance(_ key: Int) { keys[key].advance(to: moment) }

    func count(_ event: String, _ number: Int = 1) { workload.counts[event, default: 0] += number }

    func reportProblem(_ text: String, about key: Int? = nil) {
        let place = bucket + (key.map { "/" + keys[$0].name } ?? "")
        workload.monitor.failed("\(place) at \(now): \(text)")
    }

    /// Reports any error that faults do not explain.
    ///
    /// - Returns: Whether the request may still take effect.
    @discardableResult
    func isUncertain(_ error: any Error, _ what: String, about key: Int? = nil) -> Bool {
        switch error as? ObjectStoreError {
        case .slowDown where !workload.requiresSuccess: return false
        case .uncertain where !workload.requiresSuccess: count("unknown outcomes")
        default: reportProblem("\(what): \(error)", about: key)
        }
        return true
    }
}
