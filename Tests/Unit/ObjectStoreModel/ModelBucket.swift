import Core
import Foundation
import Messages

/// S3's versioning and object lock in their plainest form: each key has one list of versions, the
/// newest first. Written from S3's documented behaviour and the commands' contracts; it shares no
/// code with the catalogue.
struct ModelBucket: Sendable {
    struct Version: Sendable {
        var head: ProtoObjectHead
        /// `nil`: a delete marker.
        var body: ProtoBody?
        var tags: [ProtoTag] = []
        /// Rises with each version that the bucket gets; 0 before versioning.
        var order = 0
        /// 0 while it is the newest.
        var noncurrentSince: Int64 = 0

        var isMarker: Bool { body == nil }

        func matches(_ expected: ProtoExpectedVersion) -> Bool {
            head.version == expected.version && head.etag == expected.etag
                && head.modifiedMs == expected.modifiedMs
                && (!expected.hasTags || tags == expected.tags.tags)
                && (!expected.checksAccess || head.access == expected.access)
        }

        func isLocked(at time: Time, bypassesGovernance: Bool) -> Bool {
            head.legalHold == .on || isRetained(at: time, bypassesGovernance: bypassesGovernance)
        }

        func isRetained(at time: Time, bypassesGovernance: Bool) -> Bool {
            guard head.retention.mode != .none, head.retention.untilMs > time.earlier else {
                return false
            }
            return head.retention.mode == .compliance || !bypassesGovernance
        }
    }

    /// The two clocks of a command. Each rule takes the one that keeps data longer.
    struct Time: Sendable {
        let proposer: Int64
        let leader: Int64
        var earlier: Int64 { min(proposer, leader) }
        var later: Int64 { max(proposer, leader) }
    }

    var settings = ProtoBucketSettings()
    /// No list is empty.
    private(set) var keys: [Data: [Version]] = [:]
    /// Of every id that the bucket ever had.
    private(set) var orders: [Data: Int] = [:]
    private var count = 0

    var sortedKeys: [Data] { keys.keys.sorted { $0.lexicographicallyPrecedes($1) } }

    /// - Parameter id: `nil` for the newest, which may be a delete marker.
    func version(_ id: Data?, of key: Data) -> Version? {
        keys[key]?.first { id == nil || $0.head.version == id }
    }

    /// What a plain GET sees.
    func object(_ key: Data) -> Version? {
        version(nil, of: key).flatMap { $0.isMarker ? nil : $0 }
    }

    /// Why a version cannot be read or changed.
    func absence(of id: Data?, _ key: Data) -> (ProtoCatalogueFailure, ProtoDeleteMarker?)? {
        guard let found = version(id, of: key) else {
            return (id == nil ? .noSuchKey : .noSuchVersion, nil)
        }
        guard found.isMarker else { return nil }
        let marker = ProtoDeleteMarker.with {
            ($0.version, $0.modifiedMs) = (found.head.version, found.head.modifiedMs)
        }
        return (id == nil ? .noSuchKey : .isDeleteMarker, marker)
    }

    // MARK: Changes that have been checked

    /// - Parameter id: For it, if versioning is enabled; `nil`: any.
    @discardableResult
    private mutating func push(_ new: Version, to key: Data, id: Data?, at time: Time) -> Version {
        var new = new
        if settings.versioning != .never { count += 1 }
        new.order = count
        if settings.versioning == .enabled {
            new.head.version = id ?? Data(VersionID(sequence: UInt64(count), random: 7).bytes)
            orders[new.head.version] = count
        }
        var list = keys[key] ?? []
        if !list.isEmpty { list[0].noncurrentSince = time.later }
        keys[key] = [new] + list.filter { $0.head.version != new.head.version }
        return new
    }

    private mutating func remove(_ id: Data, of key: Data) {
        var list = (keys[key] ?? []).filter { $0.head.version != id }
        if !list.isEmpty { list[0].noncurrentSince = 0 }
        keys[key] = list.isEmpty ? nil : list
    }

    mutating func change(_ id: Data?, of key: Data, _ body: (inout Version) -> Void) {
        guard var list = keys[key],
            let index = list.firstIndex(where: { id == nil || $0.head.version == id })
        else { return }
        body(&list[index])
        list[index].head.tagCount = UInt32(list[index].tags.count)
        keys[key] = list
    }

    // MARK: Writes

    func refusal(of head: ProtoObjectHead) -> ProtoCatalogueFailure? {
        let asksForLock = head.retention.mode != .none || head.legalHold == .on
        return asksForLock && !settings.isLockEnabled ? .lockNotEnabled : nil
    }

    func refusal(by precondition: ProtoPrecondition, _ key: Data) -> ProtoCatalogueFailure? {
        let object = object(key)
        if precondition.hasExpected, !Self.isExpected(object, precondition.expected) {
            return .versionChanged
        }
        if precondition.ifNoneMatchAny, object != nil { return .preconditionFailed }
        guard !precondition.ifMatch.isEmpty else { return nil }
        guard let object else { return .noSuchKey }
        return ["*", object.head.etag].contains(precondition.ifMatch) ? nil : .preconditionFailed
    }

    private static func isExpected(_ version: Version?, _ expected: ProtoExpectedVersion) -> Bool {
        guard let version, !version.isMarker else { return expected.isAbsent }
        return !expected.isAbsent && version.matches(expected)
    }

    /// A bucket with object lock is never suspended, so no write replaces a locked version.
    mutating func write(
        _ new: Version, to key: Data, if precondition: ProtoPrecondition, id: Data?, at time: Time
    ) -> ProtoRangeResult {
        var result = ProtoRangeResult()
        if let failure = refusal(of: new.head) ?? refusal(by: precondition, key) {
            result.failure = failure
            return result
        }
        var new = new
        new.head.tagCount = UInt32(new.tags.count)
        if !settings.isLockEnabled { new.head.legalHold = .none }
        if new.head.retention.mode == .none, settings.hasDefaultRetention {
            let rule = settings.defaultRetention
            let days = Int64(rule.days + rule.years * 365 + rule.years / 4)
            new.head.retention.mode = rule.mode
            new.head.retention.untilMs = time.later + days * 86_400_000
            result.defaultRetention = new.head.retention
        }
        result.head = push(new, to: key, id: id, at: time).head
        result.version = result.head.version
        result.versioning = settings.versioning
        return result
    }

    mutating func update(_ command: ProtoUpdateVersion, at time: Time) -> ProtoCatalogueFailure {
        let id = command.hasVersion ? command.version : nil
        let changesTags = if case .tags = command.change { true } else { false }
        guard changesTags || settings.isLockEnabled else { return .lockNotEnabled }
        if let (failure, _) = absence(of: id, command.key) { return failure }
        guard let old = version(id, of: command.key),
            !command.hasExpected || old.matches(command.expected)
        else { return .versionChanged }
        switch command.change {
        case .tags(let set): change(id, of: command.key) { $0.tags = set.tags }
        case .legalHold(let hold): change(id, of: command.key) { $0.head.legalHold = hold }
        case .retention(let new):
            let extends =
                new.mode == old.head.retention.mode && new.untilMs >= old.head.retention.untilMs
            if !extends, old.isRetained(at: time, bypassesGovernance: command.bypassesGovernance) {
                return .objectLocked
            }
            change(id, of: command.key) {
                if new.mode == .none { $0.head.clearRetention() } else { $0.head.retention = new }
            }
        case nil: return .invalidCommand
        }
        return .none
    }

    // MARK: Deletes

    mutating func delete(
        _ target: ProtoDeleteTarget, owner: String, id: Data?, at time: Time
    ) -> ProtoDeleteOutcome {
        let found = version(target.hasVersion ? target.version : nil, of: target.key)
        if target.hasExpected, !Self.isExpected(found, target.expected) {
            return .with { $0.failure = .versionChanged }
        }
        if !target.ifMatch.isEmpty || target.hasIfSize || target.hasIfModifiedS {
            guard let found else {
                let needsKey = !target.ifMatch.isEmpty && !target.hasVersion
                return .with { $0.failure = needsKey ? .noSuchKey : .none }
            }
            guard !found.isMarker, ["", "*", found.head.etag].contains(target.ifMatch),
                !target.hasIfSize || target.ifSize == found.head.size,
                !target.hasIfModifiedS || target.ifModifiedS == found.head.modifiedMs / 1000
            else { return .with { $0.failure = .preconditionFailed } }
        }
        guard target.hasVersion || settings.versioning == .never else {
            return addMarker(to: target.key, owner: owner, id: id, at: time)
        }
        guard let found else { return ProtoDeleteOutcome() }
        return remove(found, of: target.key, at: time, target.bypassesGovernance)
    }

    private mutating func addMarker(
        to key: Data, owner: String, id: Data?, at time: Time
    ) -> ProtoDeleteOutcome {
        let replaced = settings.versioning == .suspended ? version(Data(), of: key) : nil
        var marker = Version(head: .with { $0.modifiedMs = time.proposer })
        if !owner.isEmpty { marker.head.access.owner = owner }
        var outcome = ProtoDeleteOutcome()
        outcome.version = push(marker, to: key, id: id, at: time).head.version
        outcome.isMarker = true
        outcome.isRemoved = replaced != nil
        outcome.removedBytes = replaced?.head.size ?? 0
        return outcome
    }

    private mutating func remove(
        _ version: Version, of key: Data, at time: Time, _ bypassesGovernance: Bool = false
    ) -> ProtoDeleteOutcome {
        guard !version.isLocked(at: time, bypassesGovernance: bypassesGovernance) else {
            return .with { $0.failure = .objectLocked }
        }
        remove(version.head.version, of: key)
        return .with {
            ($0.version, $0.isMarker) = (version.head.version, version.isMarker)
            ($0.isRemoved, $0.removedBytes) = (true, version.head.size)
        }
    }

    /// A lifecycle action applies only while everything that its rule judged still holds.
    mutating func expire(_ expiry: ProtoExpiry, id: Data?, at time: Time) -> ProtoDeleteOutcome {
        let changed = ProtoDeleteOutcome.with { $0.failure = .versionChanged }
        let list = keys[expiry.key] ?? []
        guard let index = list.firstIndex(where: { $0.matches(expiry.expected) }),
            case let found = list[index], expiry.tags.allSatisfy(found.tags.contains)
        else { return changed }
        switch expiry.action {
        case .current where index == 0 && !found.isMarker:
            return delete(.with { $0.key = expiry.key }, owner: "", id: id, at: time)
        case .noncurrent
        where index > Int(expiry.newerMin) && found.noncurrentSince == expiry.noncurrentMs:
            return remove(found, of: expiry.key, at: time)
        case .marker where list.count == 1 && found.isMarker:
            return remove(found, of: expiry.key, at: time)
        default: return changed
        }
    }
}
