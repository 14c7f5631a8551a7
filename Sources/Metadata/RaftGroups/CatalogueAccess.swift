import Core
import Foundation
import Messages
import SwiftProtobuf
import Wire

/// Access control: which catalogue commands and queries each node role may send over the node
/// protocol. The check runs before a command enters the log, so it cannot affect how it is applied.
///
/// An empty list of senders means that no peer may send the request: a coordinator proposes its own
/// work directly to the groups that it leads. Storage nodes are in no list, because they have
/// separate RPCs: for heartbeats, for following the system range (the *watch*), and for finding
/// their unreferenced chunks (the *sweep*).
package enum CatalogueAccess {
    package static func check(_ request: ProtoProposeRequest, from role: NodeRole)
        throws(WireFailure)
    {
        let senders =
            request.range == RangeID.system.rawValue
            ? senders(of: try decode(ProtoSystemCommand.self, request.command).kind)
            : senders(of: try decode(ProtoRangeCommand.self, request.command).kind)
        guard senders.contains(role) else {
            throw WireFailure(.forbidden, "a \(role.rawValue) node may not propose this command")
        }
    }

    /// - Returns: The decoded query of a data range; `nil` for the system range.
    @discardableResult
    package static func check(
        _ request: ProtoQueryRequest, from role: NodeRole
    ) throws(WireFailure) -> ProtoRangeQuery.OneOf_Kind? {
        let isSystem = request.range == RangeID.system.rawValue
        let kind = isSystem ? nil : try decode(ProtoRangeQuery.self, request.query).kind
        let senders =
            isSystem
            ? senders(of: try decode(ProtoSystemQuery.self, request.query).kind) : senders(of: kind)
        guard senders.contains(role) else {
            throw WireFailure(.forbidden, "a \(role.rawValue) node may not send this query")
        }
        return kind
    }

    private static func senders(of kind: ProtoSystemCommand.OneOf_Kind?) -> [NodeRole] {
        switch kind {
        case .createBucket, .putAccessKey, .setAccessKeyEnabled, .deleteAccessKey, .putJoinToken,
            .revokeJoinToken, .setHold, .releaseHold, .beginBackup, .endBackupSchedule,
            .putKeyRing, .setRepairDelay, .setAccessKeyExpiry, .recordAccessKeyUses, .createUser,
            .setUserEnabled, .deleteUser, .createAccessKey, .changeBucketDocuments,
            .setPublicAccessBlocked, .setDefaultOwnership, .raiseReplication:
            [.gateway]
        case .changeRestore: [.gateway]
        // Only the leader applies the coordinators' own setting.
        case .setUndoWindow(let command): command.isConfigured ? [] : [.gateway]
        // The initial profile comes from the setting `ERASURE_CODING`, and only the leader proposes
        // it. Later changes come through a gateway.
        case .setErasureCoding(let command): command.isInitial ? [] : [.gateway]
        // A pin keeps garbage collection from deleting a backup's chunks. Only the leader releases
        // one early, when it has expired or the storage nodes are nearly full.
        case .changeBackup(let command):
            if case .releasePin = command.change { [] } else { [.gateway] }
        case .putMigration, .acquireMigration, .recordMigration, .markMigrationBucket: [.gateway]
        case .putTarget, .deleteTarget, .acquireTarget, .renewTarget: [.gateway]
        case .controlConversion, .changeIam, .setAccountLimits: [.gateway]
        // The leader of a range finishes a bucket deletion that a gateway began.
        case .deleteBucket, .requestCensus: [.gateway, .coordinator]
        // Drain, undrain and remove a node, for the admin API. Only the leader marks a node lost.
        case .setMembership(let change):
            [.draining, .member, .left].contains(change.membership) ? [.gateway] : []
        case .initialize, .putNode, .changePartitions, .raiseFeatureVersion, .beginTimeline,
            .raiseDiskMarks,
            .digestSpan, .finishReplication, nil:
            []
        }
    }

    private static func senders(of kind: ProtoRangeCommand.OneOf_Kind?) -> [NodeRole] {
        switch kind {
        case .putObject, .deleteObjects, .replaceHead, .createUpload, .putPart, .completeUpload,
            .abortUpload, .fenceBucket, .confirmFence, .pinGarbage, .recordFindings,
            .setObjectAccess, .setQuota, .setVersioning, .setObjectLock, .deleteVersions,
            .updateVersion, .setConversionPolicy, .swapChunk, .advanceConversion, .beginImport,
            .endImport, .importVersion, .adoptVersions, .storeReplica:
            [.gateway]
        case .setConsumers, .putWatch, .setQueueLimit, .ackChanges, .controlConsumer: [.gateway]
        // In an upgrade, the system range's leader raises the feature version of every data range,
        // including those that other coordinators lead, and then that of the system range.
        case .raiseFeatureVersion: [.coordinator]
        case .restoreBucket, .applyUndo, .commitCopy: [.gateway]
        // Only the range's leader expires and evicts.
        case .changeHistory(let command): if case .trim = command.change { [] } else { [.gateway] }
        case .garbageDone, .garbagePartsDone, .repairDone, .raiseSweepFence, .unpinGarbage,
            .digestSpan, .finishCensus, .saveCensus, .countUsage, .expireVersions, nil:
            []
        }
    }

    private static func senders(of kind: ProtoSystemQuery.OneOf_Kind?) -> [NodeRole] {
        switch kind {
        case .getBucket, .listBuckets, .listJoinTokens, .listAccessKeyUses, .findDeleted: [.gateway]
        case .getConversionControl, .getIamChanges, .listTargets: [.gateway]
        case .getMigration, .listMigrationBuckets, .getMigrationSettings, .listMigrationFailures:
            [.gateway]
        // The leader of a range reads lifecycle rules.
        case .getDocuments: [.gateway, .coordinator]
        // The leader of a range reads the newest cluster map.
        case .getChanges: [.coordinator]
        case .listBackups: [.gateway, .coordinator]
        case .getJoinToken, .getDiskMark, nil: []
        }
    }

    private static func senders(of kind: ProtoRangeQuery.OneOf_Kind?) -> [NodeRole] {
        switch kind {
        case .getObject, .listObjects, .getUpload, .listParts, .readParts, .listUploads, .listPins,
            .usage, .walk, .listDamaged, .getBucketUsage, .checkQuota, .getBucketSettings,
            .listVersions, .getConversionQueue, .walkConversion, .findOverrides, .listChangedKeys:
            [.gateway]
        case .listConsumers, .readChanges, .getConsumerDocument, .getReplicationItem, .getCensus:
            [.gateway]
        case .getHistory, .listHistories, .getHistoryTotals, .listRemoved, .planUndo: [.gateway]
        case .listGarbage, .listRepairs, .listFences, .findUnreferenced, .listStaleUploads,
            .findQueued,
            nil:
            []
        }
    }

    private static func decode<Value: SwiftProtobuf.Message>(
        _ type: Value.Type, _ bytes: Data
    ) throws(WireFailure) -> Value {
        do {
            return try Value(serializedBytes: bytes)
        } catch {
            throw WireFailure(.badRequest, "the catalogue request cannot be decoded")
        }
    }
}
