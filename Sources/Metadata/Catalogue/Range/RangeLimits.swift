import Core
import Foundation
import Messages

/// Stateless validation of a data range's commands: these checks see the command alone.
enum RangeLimits {
    /// - Returns: A description of the problem; `nil` if the command is valid.
    static func violation(by kind: ProtoRangeCommand.OneOf_Kind, featureVersion: Int) -> String? {
        // Release 0.1.0 knows no owners, grants, tags or locks, so no replica may check them before
        // feature version 3.
        violation(by: kind)
            ?? (featureVersion >= FeatureVersion.integrity
                ? nil : ImportLimits.restoredChange(in: kind))
            ?? (featureVersion >= FeatureVersion.recovery
                ? access(in: kind) ?? versions(in: kind) : nil)
            ?? (featureVersion >= FeatureVersion.interoperability
                ? kms(in: kind) : ImportLimits.foreignVersion(in: kind))
            ?? (featureVersion < FeatureVersion.integrity
                ? RestoreLimits.replicationRow(in: kind) : nil)
            ?? (featureVersion >= FeatureVersion.undo ? UndoLimits.additions(in: kind) : nil)
    }

    private static func kms(in kind: ProtoRangeCommand.OneOf_Kind) -> String? {
        let head: ProtoObjectHead
        switch kind {
        case .putObject(let command): head = command.head
        case .completeUpload(let command): head = command.head
        case .createUpload(let command): head = command.upload.head
        case .importVersion(let command): head = command.head
        case .storeReplica(let command): head = command.version.head
        default: return nil
        }
        guard head.hasCustomerKey || head.hasKms else { return nil }
        let key = head.customerKey.kms
        let texts = [key.name, key.ciphertext, head.kms.keyID, head.kms.context]
        return texts.reduce(0) { $0 + $1.utf8.count } <= CatalogueLimits.kmsBytesMax
            ? nil : "the SSE-KMS parameters are too long"
    }

    private static func violation(by kind: ProtoRangeCommand.OneOf_Kind) -> String? {
        switch kind {
        case .putObject(let command):
            return key(command.key) ?? head(command.head)
                ?? body(command.body, size: command.head.size) ?? missing(command.missing)
        case .deleteObjects(let command):
            return count(command.keys.count) ?? command.keys.lazy.compactMap(key).first
        case .createUpload(let command):
            return key(command.upload.key) ?? id(command.upload.id, "upload")
                ?? head(command.upload.head)
                ?? (command.upload.owner.utf8.count > CatalogueLimits.textBytesMax
                    ? "the owner's name is too long" : nil)
        case .putPart(let command):
            return key(command.key) ?? id(command.upload, "upload") ?? part(command.part)
                ?? missing(command.missing)
        case .completeUpload(let command):
            return key(command.key) ?? id(command.upload, "upload") ?? head(command.head)
                ?? completed(command.parts)
        case .abortUpload(let command):
            return key(command.key) ?? id(command.upload, "upload")
        case .fenceBucket, .confirmFence, .raiseSweepFence, .controlConsumer: return nil
        case .garbageDone(let command): return rows(command.rows)
        case .garbagePartsDone(let command): return rows([command.row])
        case .repairDone(let command): return rows(command.rows)
        case .raiseFeatureVersion(let command): return UndoLimits.window(command.undoWindowMs)
        case .changeHistory(let command): return UndoLimits.violation(by: command)
        case .applyUndo(let command): return UndoLimits.violation(by: command)
        case .commitCopy(let command): return UndoLimits.violation(by: command)
        case .setVersioning, .setObjectLock, .deleteVersions, .updateVersion, .expireVersions:
            return nil
        case .restoreBucket(let command): return RestoreLimits.violation(by: command)
        case .pinGarbage(let command): return backup(command.backup)
        case .unpinGarbage(let command): return backup(command.backup)
        case .digestSpan(let command): return SpanDigest.violation(by: command)
        case .recordFindings(let command):
            return command.findings.count > CatalogueLimits.findingsPerCommandMax
                ? "too many findings" : command.findings.lazy.compactMap(finding).first
        case .finishCensus(let record): return totals(record)
        case .saveCensus(let command):
            let key = command.next.address.key
            return (key.isEmpty ? nil : self.key(key)) ?? totals(command.totals)
        case .setConversionPolicy(let command): return ConversionLimits.violation(by: command)
        case .swapChunk(let command): return ConversionLimits.violation(by: command)
        case .advanceConversion(let command): return ConversionLimits.violation(by: command)
        case .beginImport(let command): return ImportLimits.migration(command.migration)
        case .endImport(let command): return ImportLimits.migration(command.migration)
        case .importVersion(let command): return ImportLimits.violation(by: command)
        case .adoptVersions(let command): return ImportLimits.violation(by: command)
        case .storeReplica(let command): return ImportLimits.violation(by: command)
        case .setConsumers(let command): return ChangeLogLimits.violation(by: command)
        case .putWatch(let command): return ChangeLogLimits.violation(by: command)
        case .ackChanges(let command): return ChangeLogLimits.violation(by: command)
        case .setQueueLimit(let command):
            return ChangeLogLimits.target(command.target, queueBytes: command.bytes)
        case .setObjectAccess(let command): return key(command.key)
        case .setQuota(let command):
            return max(command.quota.bytes, command.quota.objects) <= Int64.max
                ? nil : "the quota is too large"
        case .countUsage(let command):
            return (1...CatalogueLimits.usageRowsPerCommandMax).contains(Int(command.limit))
                ? nil : "1 to \(CatalogueLimits.usageRowsPerCommandMax) rows"
        case .replaceHead(let command):
            return key(command.key) ?? time(command.modifiedMs)
                ?? head(
                    .with {
                        $0.headers = command.headers
                        $0.userMetadata = command.userMetadata
                    })
        }
    }

    private static func access(in kind: ProtoRangeCommand.OneOf_Kind) -> String? {
        switch kind {
        case .putObject(let command): access(command.head.access)
        case .completeUpload(let command): access(command.head.access)
        case .createUpload(let command):
            user(command.upload.initiator) ?? access(command.upload.head.access)
                ?? head(.with { $0.headers = command.upload.policyHeaders })
        case .replaceHead(let command): access(command.access)
        case .setObjectAccess(let command): access(command.access)
        default: nil
        }
    }

    static func access(_ access: ProtoObjectAccess) -> String? {
        guard access.grants.count <= CatalogueLimits.grantsPerObjectMax else {
            return "an ACL has at most \(CatalogueLimits.grantsPerObjectMax) grants"
        }
        return user(access.owner) ?? access.grants.lazy.compactMap { user($0.user) }.first
    }

    static func count(_ keys: Int) -> String? {
        (1...CatalogueLimits.keysPerCommandMax).contains(keys)
            ? nil : "1 to \(CatalogueLimits.keysPerCommandMax) keys"
    }

    static func user(_ name: String) -> String? {
        name.utf8.count <= UserName.bytesMax ? nil : "a user's name is too long"
    }

    static func key(_ key: Data) -> String? {
        (1...Limits.objectKeyBytesMax).contains(key.count)
            ? nil : "a key has 1 to \(Limits.objectKeyBytesMax) bytes"
    }

    static func id(_ id: Data, _ name: String) -> String? {
        id.count == UploadID.byteCount ? nil : "an id of an \(name) has 16 bytes"
    }

    private static func finding(_ finding: ProtoFinding) -> String? {
        if case .UNRECOGNIZED = finding.damage { return "the kind of damage is unknown" }
        let isInline = finding.witness.count == BlockCipher.nonceBytes && finding.lacking.isEmpty
        guard finding.witness.count == ChunkID.byteCount || isInline else {
            return "a witness is a chunk's id or a key's nonce"
        }
        guard finding.lacking.count <= Limits.nodeCountMax,
            finding.lacking.allSatisfy({ $0.count == NodeID.byteCount })
        else { return "too many nodes, or an id that does not have 16 bytes" }
        let upload = finding.address.upload
        guard let version = VersionID(bytes: finding.address.version),
            version.isNull || upload.isEmpty
        else { return "a finding has an invalid version id" }
        return key(finding.address.key) ?? (upload.isEmpty ? nil : id(upload, "upload"))
    }

    private static func backup(_ id: String) -> String? {
        (1...CatalogueLimits.backupIDBytesMax).contains(id.utf8.count)
            ? nil : "a backup's ID is empty or too long"
    }

    private static func rows(_ rows: [UInt64]) -> String? {
        rows.count <= CatalogueLimits.keysPerCommandMax && rows.allSatisfy { $0 <= Int64.max }
            ? nil : "too many rows, or no rows of ours"
    }

    static func head(_ head: ProtoObjectHead) -> String? {
        var bytes = head.etag.utf8.count + head.checksum.value.count
        for pair in head.headers { bytes += pair.name.utf8.count + pair.value.utf8.count + 8 }
        for pair in head.userMetadata { bytes += pair.name.utf8.count + pair.value.utf8.count + 8 }
        if bytes > CatalogueLimits.headBytesMax { return "the head is too large" }
        if head.size > UInt64(Limits.objectBytesMax) { return "the object is too large" }
        return time(head.modifiedMs)
    }

    static func time(_ milliseconds: Int64) -> String? {
        (0...CatalogueLimits.timeMillisecondsMax).contains(milliseconds)
            ? nil : "the time is out of range"
    }

    static func body(_ body: ProtoBody, size: UInt64) -> String? {
        switch body.kind {
        case .inline(let inline):
            return inline.ciphertext.count <= Limits.inlineBytesMax + Limits.gcmTagBytes
                && size <= UInt64(Limits.inlineBytesMax) ? nil : "the inline body is too large"
        case .chunked(let chunked):
            if !(1...CatalogueLimits.chunksPerBodyMax).contains(chunked.chunks.count) {
                return "a chunked body has 1 to \(CatalogueLimits.chunksPerBodyMax) chunks"
            }
            for chunk in chunked.chunks {
                if chunk.id.count != ChunkID.byteCount { return "an id of a chunk has 16 bytes" }
                if !(1...UInt32(Limits.chunkBytesMax)).contains(chunk.bytes) {
                    return "a chunk has 1 to \(Limits.chunkBytesMax) bytes"
                }
            }
            let sum = chunked.chunks.reduce(UInt64(0)) { $0 + UInt64($1.bytes) }
            return sum == size ? nil : "the chunks do not add up to the size"
        case .multipart, nil: return "the body is inline or in chunks"
        }
    }

    private static func totals(_ record: ProtoCensusRecord) -> String? {
        record.nodes.count > CatalogueLimits.nodeRowsMax ? "too many nodes" : nil
    }

    static func missing(_ missing: [ProtoMissingCopy]) -> String? {
        if missing.count > CatalogueLimits.missingCopiesMax { return "too many missing copies" }
        let isValid = missing.allSatisfy {
            $0.chunk.count == ChunkID.byteCount && $0.node.count == NodeID.byteCount
        }
        return isValid ? nil : "ids of chunks and nodes have 16 bytes"
    }

    private static func part(_ part: ProtoPart) -> String? {
        if !(1...UInt32(Limits.partCountMax)).contains(part.number) {
            return "parts are numbered from 1 to \(Limits.partCountMax)"
        }
        if part.size > UInt64(Limits.partBytesMax) { return "the part is too large" }
        if part.etag.utf8.count + part.checksum.value.count > CatalogueLimits.textBytesMax {
            return "the part's digests are too long"
        }
        return time(part.modifiedMs) ?? body(part.body, size: part.size)
    }

    static func completed(_ parts: [ProtoCompletedPart]) -> String? {
        (1...Limits.partCountMax).contains(parts.count)
            ? nil : "an object has 1 to \(Limits.partCountMax) parts"
    }
}
