import Core
import Messages

/// The feature version that each command needs.
///
/// Until it is active, the command fails exactly as on a binary that cannot decode it, before the
/// ledger is consulted, so replicas of both releases stay identical.
enum CommandVersions {
    static func needed(by kind: ProtoSystemCommand.OneOf_Kind) -> Int {
        switch kind {
        case .initialize, .putNode, .setMembership, .createBucket, .deleteBucket, .putAccessKey,
            .setAccessKeyEnabled, .deleteAccessKey, .changePartitions, .putJoinToken,
            .revokeJoinToken, .raiseFeatureVersion:
            1
        case .controlConversion, .changeIam, .setAccountLimits: FeatureVersion.interoperability
        case .putTarget, .deleteTarget, .acquireTarget, .renewTarget:
            FeatureVersion.interoperability
        case .changeRestore: FeatureVersion.interoperability
        case .setUndoWindow: FeatureVersion.undo
        case .changeBackup(let change) where change.change == .pruneFailure(change.pruneFailure):
            FeatureVersion.integrity
        case .changeBackup(let change) where change.change == .readBack(change.readBack):
            FeatureVersion.upkeep
        case .setHold, .releaseHold, .beginTimeline, .beginBackup, .changeBackup,
            .endBackupSchedule, .requestCensus, .setRepairDelay, .putKeyRing,
            .raiseDiskMarks, .digestSpan, .setAccessKeyExpiry, .recordAccessKeyUses, .createUser,
            .setUserEnabled, .deleteUser, .createAccessKey, .changeBucketDocuments,
            .setPublicAccessBlocked:
            FeatureVersion.recovery
        case .setDefaultOwnership, .raiseReplication, .finishReplication, .setErasureCoding,
            .putMigration, .acquireMigration, .recordMigration, .markMigrationBucket:
            FeatureVersion.interoperability
        }
    }

    static func needed(by kind: ProtoRangeCommand.OneOf_Kind) -> Int {
        switch kind {
        case .putObject, .deleteObjects, .createUpload, .putPart, .completeUpload, .abortUpload,
            .fenceBucket, .confirmFence, .garbageDone, .garbagePartsDone, .repairDone,
            .raiseSweepFence, .replaceHead, .raiseFeatureVersion:
            1
        case .restoreBucket: FeatureVersion.interoperability
        case .pinGarbage, .unpinGarbage, .digestSpan, .recordFindings, .finishCensus,
            .setObjectAccess, .setQuota, .countUsage, .setVersioning, .setObjectLock,
            .deleteVersions, .updateVersion, .expireVersions:
            FeatureVersion.recovery
        case .setConsumers, .putWatch, .setQueueLimit, .ackChanges, .controlConsumer:
            FeatureVersion.interoperability
        case .setConversionPolicy, .swapChunk, .advanceConversion: FeatureVersion.interoperability
        case .beginImport, .endImport, .importVersion, .storeReplica:
            FeatureVersion.interoperability
        case .adoptVersions, .saveCensus: FeatureVersion.integrity
        case .changeHistory, .applyUndo, .commitCopy: FeatureVersion.undo
        }
    }
}
