import Core
import Foundation
import Messages
import SQLite

/// The state machine of a data range. It decodes and validates each command, consults the ledger of
/// recent commands, and passes a new one to ``RangeChange``.
struct RangeMachine: StoreMachine {
    let applicationID: Int64 = 0x4453_5452  // "DSTR"
    let schemaVersion: Int64 = 2
    let schema = RangeSchema.tables
    var supportedVersions = SupportedFeatureVersions.current
    let largeTables: Set<String> = [
        "heads", "bodies", "parts", "layouts", "named", "commands", "damaged", "repair_index",
        "versions", "tags", "version_aliases", "changed_keys", "overrides", "changes",
        "consumer_documents", "replication_history", "deleted_versions", "removed",
    ]

    func execute(_ payload: [UInt8], in writer: StoreWriter) throws(SQLiteError) -> [UInt8] {
        guard let command = try? ProtoRangeCommand(serializedBytes: payload),
            command.id.count == CommandID.byteCount, let kind = command.kind,
            CommandVersions.needed(by: kind) <= writer.featureVersion,
            (0...CatalogueLimits.timeMillisecondsMax).contains(command.timeMs)
        else { return RangeResult(.invalidCommand, "the command cannot be decoded").bytes }
        if let violation = RangeLimits.violation(by: kind, featureVersion: writer.featureVersion) {
            return RangeResult(.invalidCommand, violation).bytes
        }
        if command.hasRequester, writer.featureVersion >= FeatureVersion.interoperability,
            let violation = ChangeLogLimits.violation(by: command.requester)
        {
            return RangeResult(.invalidCommand, violation).bytes
        }
        switch try CommandLedger.find(time: command.timeMs, id: command.id, in: writer) {
        case .applied where Mutation.isOnForTest(.applyTwice):
            return try perform(kind, command, in: writer).bytes
        case .applied(let result):
            return try RangeResult.repeated(
                result, of: command, featureVersion: writer.featureVersion
            ).bytes
        case .forgotten:
            return RangeResult(forgottenBefore: writer.registers[.forgottenBefore]).bytes
        case .new: break
        }
        let result = try perform(kind, command, in: writer)
        try CommandLedger.add(
            time: command.timeMs, id: command.id, result: result.ledgerBytes, in: writer)
        return result.bytes
    }

    private func perform(
        _ kind: ProtoRangeCommand.OneOf_Kind, _ envelope: ProtoRangeCommand, in writer: StoreWriter
    ) throws(SQLiteError) -> RangeResult {
        let leaderTime = min(max(0, envelope.leaderTimeMs), CatalogueLimits.timeMillisecondsMax)
        var change = RangeChange(
            writer: writer,
            clocks: CommandClocks(
                proposer: envelope.proposerTime(featureVersion: writer.featureVersion),
                leader: leaderTime),
            ledgerTime: envelope.timeMs,
            random: envelope.id.withUnsafeBytes {
                UInt64(bigEndian: $0.loadUnaligned(fromByteOffset: 8, as: UInt64.self))
            }, requester: envelope.hasRequester ? envelope.requester : nil)
        try change.purgeDroppedQueue()
        change.historyTime = try writer.advanceHistoryClock(by: change.clocks)
        switch kind {
        case .putObject(let command): return try change.put(command)
        case .deleteObjects(let command): return try change.delete(command)
        case .createUpload(let command): return try change.createUpload(command)
        case .putPart(let command): return try change.putPart(command)
        case .completeUpload(let command): return try change.complete(command)
        case .abortUpload(let command): return try change.abort(command)
        case .fenceBucket(let command): return try change.fence(command)
        case .confirmFence(let command): return try change.confirmFence(command)
        case .garbageDone(let command): return try change.garbageDone(command)
        case .garbagePartsDone(let command): return try change.garbagePartsDone(command)
        case .repairDone(let command): return try change.repairDone(command)
        case .replaceHead(let command): return try change.replaceHead(command)
        case .setObjectAccess(let command): return try change.setAccess(command)
        case .setVersioning(let command): return try change.setVersioning(command)
        case .setObjectLock(let command): return try change.setObjectLock(command)
        case .deleteVersions(let command): return try change.delete(command)
        case .updateVersion(let command): return try change.update(command)
        case .expireVersions(let command): return try change.expire(command)
        case .setQuota(let command): return try change.setQuota(command)
        case .countUsage(let command): return try change.countUsage(command)
        case .raiseSweepFence(let command):
            try change.removeExpiredWatches()
            return change.raiseSweepFence(command)
        case .restoreBucket(let command): return try change.restore(command)
        case .pinGarbage(let command): return try change.pin(command)
        case .unpinGarbage(let command): return try change.unpin(command)
        case .recordFindings(let command): return try change.record(command)
        case .finishCensus(let command): return try change.finishCensus(command)
        case .saveCensus(let command): return try change.save(command)
        case .setConversionPolicy(let command): return try change.setPolicy(command)
        case .swapChunk(let command): return try change.swapChunk(command)
        case .advanceConversion(let command): return try change.advance(command)
        case .beginImport(let command): return try change.beginImport(command)
        case .endImport(let command): return try change.endImport(command)
        case .importVersion(let command): return try change.importVersion(command)
        case .adoptVersions(let command): return try change.adopt(command)
        case .storeReplica(let command): return try change.storeReplica(command)
        case .setConsumers(let command): return try change.setConsumers(command)
        case .putWatch(let command): return try change.putWatch(command)
        case .setQueueLimit(let command): return try change.setQueueLimit(command)
        case .ackChanges(let command): return try change.acknowledge(command)
        case .controlConsumer(let command): return try change.control(command)
        case .changeHistory(let command): return try change.change(command)
        case .applyUndo(let command): return try change.asUndo.apply(command)
        case .commitCopy(let command): return try change.asUndo.commit(command)
        case .digestSpan(let command):
            try writer.consumers.write(to: writer.connection)
            try writer.digest(command)
            return .done
        case .raiseFeatureVersion(let command): return try change.raiseFeatureVersion(command)
        }
    }

    func runQuery(_ query: [UInt8], on connection: SQLiteConnection) throws(SQLiteError) -> [UInt8]
    {
        guard let query = try? ProtoRangeQuery(serializedBytes: query), let kind = query.kind else {
            return RangeReader.failure(.invalidCommand, "the question cannot be decoded")
        }
        return try RangeReader(connection: connection).runQuery(kind)
    }
}

extension ProtoRangeCommand {
    /// The proposer's clock, even if the command was postdated for the ledger.
    fileprivate func proposerTime(featureVersion: Int) -> Int64 {
        guard featureVersion >= FeatureVersion.interoperability else { return timeMs }
        return timeMs - min(max(0, postdatedMs), timeMs)
    }
}

/// A command's result, in the form that the proposer receives and the shorter one that the ledger
/// keeps.
struct RangeResult {
    private let message: ProtoRangeResult
    /// Serialized ObjectHead.
    private let head: [UInt8]?

    init(_ failure: ProtoCatalogueFailure, _ detail: String = "") {
        message = ProtoRangeResult.with {
            $0.failure = failure
            $0.detail = detail
        }
        head = nil
    }

    /// Of a command that is older than the ledger.
    init(forgottenBefore: Int64) {
        message = ProtoRangeResult.with {
            $0.failure = .commandTooOld
            $0.detail = "the command is older than the ledger"
            $0.forgottenBeforeMs = forgottenBefore
        }
        head = nil
    }

    /// - Parameter head: Serialized ObjectHead, as stored.
    init(_ message: ProtoRangeResult, head: [UInt8]? = nil) {
        self.message = message
        self.head = head
    }

    init(findings: ProtoFindingsResult) {
        message = ProtoRangeResult.with { $0.findings = findings }
        head = nil
    }

    static var done: RangeResult { RangeResult(.none) }

    var isDone: Bool { message.failure == .none }

    /// Of the command, or else of the first of its targets that has failed.
    var failure: ProtoCatalogueFailure {
        message.outcomes.first { $0.failure != .none }?.failure ?? message.failure
    }

    var bytes: [UInt8] {
        guard let head else { return ledgerBytes }
        var writer = ProtoWriter(capacity: head.count + 8)
        writer.message(3, head)
        // Serialized messages merge by concatenation.
        return writer.bytes + ledgerBytes
    }

    /// The form that the ledger keeps. It omits the head, which is rebuilt from the command. Empty
    /// for most commands.
    var ledgerBytes: [UInt8] { encode(message) }

    /// The original result, for a command that is repeated.
    static func repeated(
        _ ledgerBytes: [UInt8], of command: ProtoRangeCommand, featureVersion: Int
    ) throws(SQLiteError) -> RangeResult {
        let message = try decode(ProtoRangeResult.self, ledgerBytes)
        guard message.failure == .none else { return RangeResult(message) }
        var head: ProtoObjectHead
        let tags: ProtoTagSet
        switch command.kind {
        case .putObject(let put): (head, tags) = (put.head, put.tags)
        case .completeUpload(let complete): (head, tags) = (complete.head, complete.tags)
        default: return RangeResult(message)
        }
        if featureVersion >= FeatureVersion.recovery { head.complete(with: message, tags: tags) }
        if head.modifiedMs == 0 {
            head.modifiedMs = command.proposerTime(featureVersion: featureVersion)
        }
        return RangeResult(message, head: encode(head))
    }
}
