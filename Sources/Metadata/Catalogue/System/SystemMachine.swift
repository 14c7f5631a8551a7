import Core
import Foundation
import Messages
import SQLite

/// The state machine of the system range. It decodes and validates each command, consults the
/// ledger of recent commands, and passes a new one to ``SystemChange``.
struct SystemMachine: StoreMachine {
    let applicationID: Int64 = 0x4453_5453  // "DSTS"
    let schemaVersion: Int64 = 2
    let schema = SystemSchema.tables
    var supportedVersions = SupportedFeatureVersions.current
    let largeTables: Set<String> = ["commands", "documents", "iam", "revocations"]

    func execute(_ payload: [UInt8], in writer: StoreWriter) throws(SQLiteError) -> [UInt8] {
        let change = SystemChange(writer: writer, time: 0)
        guard let command = try? ProtoSystemCommand(serializedBytes: payload),
            command.id.count == CommandID.byteCount, let kind = command.kind,
            CommandVersions.needed(by: kind) <= writer.featureVersion,
            (0...CatalogueLimits.timeMillisecondsMax).contains(command.timeMs)
        else { return change.result(.invalidCommand, "the command cannot be decoded") }
        if let violation = SystemLimits.violation(by: kind, version: writer.featureVersion) {
            return change.result(.invalidCommand, violation)
        }
        switch try CommandLedger.find(time: command.timeMs, id: command.id, in: writer) {
        case .applied(let result): return result
        case .forgotten:
            return change.result(.commandTooOld, "the command is older than the ledger")
        case .new: break
        }
        let result = try SystemChange(writer: writer, time: command.timeMs).perform(kind)
        try CommandLedger.add(time: command.timeMs, id: command.id, result: result, in: writer)
        return result
    }

    func runQuery(_ query: [UInt8], on connection: SQLiteConnection) throws(SQLiteError) -> [UInt8]
    {
        let reader = SystemReader(connection: connection)
        guard let query = try? ProtoSystemQuery(serializedBytes: query), let kind = query.kind
        else { return reader.failure(.invalidCommand, "the question cannot be decoded") }
        return try reader.runQuery(kind)
    }
}

/// Stateless validation of the system range's commands. Each check returns the problem, or `nil`.
enum SystemLimits {
    static func violation(by kind: ProtoSystemCommand.OneOf_Kind, version: Int) -> String? {
        switch kind {
        case .initialize(let command): return initialize(command)
        case .putNode(let command):
            // Release 0.2.0 stores both as unknown fields, whatever their length.
            let knowsDisks = version >= FeatureVersion.interoperability
            return node(command.node)
                ?? (knowsDisks ? text(command.node.machine, command.node.disk) : nil)
        case .setMembership(let command):
            if case .UNRECOGNIZED = command.membership { return "an unknown membership" }
            return command.membership == .unknown ? "a membership is missing" : id(command.node)
        case .createBucket(let command):
            let hasValidName = (1...CatalogueLimits.bucketNameBytesMax)
                .contains(command.name.utf8.count)
            return hasValidName && command.id != 0
                ? text(command.owner) : "a bucket has a name and an id"
        case .deleteBucket: return nil
        case .putAccessKey(let command): return accessKey(command.key)
        case .createAccessKey(let command):
            return command.policy.count > CatalogueLimits.documentBytesMax
                ? "the policy is too large" : accessKey(command.key) ?? text(command.key.user)
        case .changeIam(let command): return iam(command)
        case .setAccountLimits(let command): return command.limits.problem ?? text(command.account)
        case .createUser(let command): return user(command)
        case .setUserEnabled(let command): return text(command.name)
        case .deleteUser(let command): return text(command.name)
        case .changeBucketDocuments(let command):
            return documents(command.put, deleting: command.delete, version: version)
        case .setAccessKeyEnabled(let command): return text(command.id)
        case .deleteAccessKey(let command): return text(command.id)
        case .changePartitions(let command): return partitions(command, version: version)
        case .setErasureCoding(let command): return erasureCoding(command)
        case .putJoinToken(let command): return joinToken(command.token)
        case .revokeJoinToken, .releaseHold, .endBackupSchedule,
            .requestCensus,
            .setPublicAccessBlocked:
            return nil
        case .setDefaultOwnership(let command): return ownership(command.ownership)
        case .setRepairDelay(let command): return repairDelay(command)
        case .setUndoWindow(let command): return UndoLimits.window(command.windowMs)
        case .raiseFeatureVersion(let command): return UndoLimits.window(command.undoWindowMs)
        case .raiseReplication(let command): return replicationFactor(command.factor)
        case .finishReplication(let command): return replicationFactor(command.factor)
        case .putKeyRing(let ring): return keyRing(ring)
        case .setAccessKeyExpiry(let command):
            return (0...CatalogueLimits.timeMillisecondsMax).contains(command.expiresMs)
                ? text(command.id) : "the expiry time is out of range"
        case .recordAccessKeyUses(let command):
            return command.uses.count > CatalogueLimits.keysPerCommandMax ? "too many keys" : nil
        case .raiseDiskMarks(let command):
            return command.marks.count > Limits.nodeCountMax
                ? "too many nodes" : command.marks.lazy.compactMap { id($0.node) }.first
        case .digestSpan(let command): return SpanDigest.violation(by: command)
        case .controlConversion(let command): return ConversionLimits.violation(by: command)
        case .putMigration(let command): return migration(command)
        case .acquireMigration(let command): return migration(command)
        case .recordMigration(let command): return migration(command)
        case .markMigrationBucket(let command): return migration(command, version: version)
        case .putTarget(let command): return target(command.target)
        case .deleteTarget(let command): return text(command.name)
        case .acquireTarget(let command): return target(command)
        case .renewTarget(let command): return target(command)
        case .beginBackup(let command): return backup(command.record)
        case .changeBackup(let command): return backup(command)
        case .changeRestore(let command):
            return RestoreLimits.violation(by: command, version: version)
        case .setHold(let command): return text(command.reason)
        case .beginTimeline(let command): return timeline(command)
        }
    }

    private static func text(_ texts: String...) -> String? {
        texts.allSatisfy { $0.utf8.count <= CatalogueLimits.textBytesMax }
            ? nil : "a text is too long"
    }

    private static func accessKey(_ key: ProtoAccessKey) -> String? {
        !key.id.isEmpty && key.encryptedSecret.count <= CatalogueLimits.textBytesMax
            ? text(key.id, key.label) : "a key has an id and a secret"
    }

    private static func id(_ id: Data) -> String? {
        id.count == NodeID.byteCount ? nil : "an id of a node has 16 bytes"
    }

    private static func node(_ node: ProtoNode) -> String? {
        if let violation = id(node.id) { return violation }
        switch node.role {
        case .coordinator, .storage, .gateway: break
        case .unknown, .UNRECOGNIZED: return "an unknown role"
        }
        return text(node.name, node.address, node.zone, node.version)
    }

    private static func timeline(_ command: ProtoBeginTimeline) -> String? {
        if !(1...CatalogueLimits.timelineMax).contains(command.timeline) {
            return "the timeline is out of range"
        }
        if command.remove.count > Limits.nodeCountMax { return "too many coordinators" }
        if command.hasSoleCoordinator {
            if command.soleCoordinator.role != .coordinator { return "the node is no coordinator" }
            if let violation = node(command.soleCoordinator) { return violation }
        }
        return text(command.reason)
    }

    private static func joinToken(_ token: ProtoJoinToken) -> String? {
        if token.id.count != JoinToken.idBytes { return "a token's id has 8 bytes" }
        if token.secretHash.count != 32 { return "the hash of a token's secret has 32 bytes" }
        switch token.role {
        case .storage, .gateway: break
        case .coordinator, .unknown, .UNRECOGNIZED:
            return "a join token is for storage nodes or for gateways"
        }
        if !(1...CatalogueLimits.timeMillisecondsMax).contains(token.expiresMs) {
            return "a join token expires"
        }
        return text(token.label)
    }

    private static func initialize(_ command: ProtoInitializeCluster) -> String? {
        if command.cluster.count != ClusterID.byteCount { return "an id of a cluster has 16 bytes" }
        if command.settings.partitionCount != UInt32(PartitionID.count) {
            return "there are \(PartitionID.count) partitions"
        }
        if let violation = replicationFactor(command.settings.replicationFactor) {
            return violation
        }
        if !(1...CatalogueLimits.rangesMax).contains(command.ranges.count) { return "no ranges" }
        var last: ProtoRangeBounds?
        for bounds in command.ranges {
            let start = (bounds.startBucket, Array(bounds.startKey))
            if let last {
                let isAfter =
                    last.startBucket < start.0
                    || (last.startBucket == start.0
                        && ByteOrder.isLess(Array(last.startKey), start.1))
                if !isAfter { return "the ranges are not in order" }
            } else if start.0 != 0 || !start.1.isEmpty {
                return "the first range begins at the beginning"
            }
            last = bounds
        }
        if Set(command.ranges.map(\.range)).count != command.ranges.count
            || command.ranges.contains(where: { $0.range == 0 })
        {
            return "ranges are numbered from 1, each once"
        }
        if command.coordinators.count > Limits.nodeCountMax { return "too many coordinators" }
        return command.coordinators.lazy.compactMap(node).first ?? text(command.name)
    }

    private static func partitions(_ command: ProtoChangePartitions, version: Int) -> String? {
        let hasPools = version >= FeatureVersion.interoperability
        func known(_ number: UInt32) -> PartitionID? {
            PartitionID(rawValue: UInt16(clamping: number))
                .flatMap { hasPools || $0.profile == nil ? $0 : nil }
        }
        let lists =
            command.assign.map { ($0.partition, $0.nodes) }
            + command.begin.map { ($0.partition, $0.next) }
        for (partition, nodes) in lists {
            guard let partition = known(partition) else { return "no such partition" }
            if let profile = partition.profile {
                if nodes.count != profile.width || Set(nodes).count != nodes.count {
                    return "a partition of \(profile) has \(profile.width) distinct nodes"
                }
            } else if !(1...Limits.replicationFactorMax).contains(nodes.count)
                || Set(nodes).count != nodes.count
            {
                return "a partition has 1 to \(Limits.replicationFactorMax) distinct nodes"
            }
            if let violation = nodes.lazy.compactMap(id).first { return violation }
        }
        for numbers in [
            command.assign.map(\.partition), command.begin.map(\.partition), command.commit,
            command.cancel,
        ]
        where Set(numbers).count != numbers.count
            || numbers.contains(where: { known($0) == nil })
        {
            return "a partition is named twice, or does not exist"
        }
        return nil
    }
}
