import Core
import Foundation
import Messages
import SQLite

/// Usage and quotas of buckets. Before feature version 3 nothing is counted or refused.
extension RangeChange {
    var usageTable: UsageTable? {
        guard writer.featureVersion >= FeatureVersion.recovery else { return nil }
        return UsageTable(
            connection: connection, isCounting: writer.registers[.isCountingUsage] != 0)
    }

    /// Checks the quota and, if it allows the change, records the change. So it comes after every
    /// other check of a command and before every write.
    ///
    /// - Returns: The refusal, if there is one.
    func charge(
        _ bucket: UInt64, _ change: (UsageTable) throws(SQLiteError) -> BucketUsage.Change
    ) throws(SQLiteError) -> RangeResult? {
        guard let table = usageTable else { return nil }
        var usage = try table.usage(of: bucket)
        let change = try change(table)
        if let reason = usage.refusal(of: change) { return RangeResult(.quotaExceeded, reason) }
        usage.add(change)
        try table.save(usage)
        return nil
    }

    /// Records a change that adds neither objects nor bytes, which no quota refuses.
    func record(
        _ bucket: UInt64, _ change: (UsageTable) throws(SQLiteError) -> BucketUsage.Change
    ) throws(SQLiteError) {
        let refusal = try charge(bucket, change)
        Invariant.check(refusal == nil)
    }

    func raiseFeatureVersion(_ command: ProtoRaiseFeatureVersion) throws(SQLiteError) -> RangeResult
    {
        let hadUsage = usageTable != nil
        let former = writer.featureVersion
        try writer.raiseFeatureVersion(to: command.version, adding: RangeSchema.additions)
        if former < FeatureVersion.integrity, writer.featureVersion >= FeatureVersion.integrity {
            try queueConversionOfSmallChunks()
        }
        if former < FeatureVersion.undo, writer.featureVersion >= FeatureVersion.undo {
            try setClusterWindow(command.undoWindowMs)
        }
        let isFilled = writer.registers[.objectCount] > 0 || writer.registers[.uploadCount] > 0
        if !hadUsage, usageTable != nil, isFilled { writer.registers[.isCountingUsage] = 1 }
        return .done
    }

    func setQuota(_ command: ProtoSetQuota) throws(SQLiteError) -> RangeResult {
        guard let table = usageTable, try !isFenced(command.bucket) else {
            return RangeResult(.noSuchBucket)
        }
        var usage = try table.usage(of: command.bucket)
        usage.bytesMax = command.quota.hasBytes ? Int64(command.quota.bytes) : nil
        usage.objectsMax = command.quota.hasObjects ? Int64(command.quota.objects) : nil
        // The quota of a small bucket then holds at once, wherever the range's count has got to.
        _ = try table.count(&usage, limit: CatalogueLimits.usageRowsPerQuota)
        try table.save(usage)
        return .done
    }

    func countUsage(_ command: ProtoCountUsage) throws(SQLiteError) -> RangeResult {
        var rowsLeft = Int(command.limit)
        while rowsLeft > 0, let table = usageTable, table.isCounting {
            let start = UInt64(bitPattern: writer.registers[.nextUsageBucket])
            guard let bucket = try table.firstBucket(from: start) else {
                writer.registers[.isCountingUsage] = 0
                break
            }
            var usage = try table.usage(of: bucket)
            rowsLeft -=
                CatalogueLimits.usageRowsPerBucket + (try table.count(&usage, limit: rowsLeft))
            try table.save(usage)
            guard usage.cursor == nil else { break }
            writer.registers[.nextUsageBucket] = Int64(bitPattern: bucket &+ 1)
            if bucket == .max { writer.registers[.isCountingUsage] = 0 }
        }
        return .done
    }
}

extension RangeReader {
    private func usageTable() throws(SQLiteError) -> UsageTable? {
        guard try Registers.read(.featureVersion, on: connection) >= FeatureVersion.recovery else {
            return nil
        }
        let isCounting = try Registers.read(.isCountingUsage, on: connection) != 0
        return UsageTable(connection: connection, isCounting: isCounting)
    }

    func usage(_ query: ProtoGetBucketUsage) throws(SQLiteError) -> [UInt8] {
        guard query.buckets.count <= CatalogueLimits.entriesPerResponseMax else {
            return Self.failure(.invalidCommand, "at most 1,000 buckets")
        }
        guard let table = try usageTable() else {
            return Self.failure(.invalidCommand, "usage needs feature version 3")
        }
        var list = ProtoBucketUsageList()
        for bucket in query.buckets { list.buckets.append(try table.usage(of: bucket).proto) }
        return Self.bytes { $0.bucketUsage = list }
    }

    func checkQuota(_ query: ProtoCheckQuota) throws(SQLiteError) -> [UInt8] {
        guard query.size <= UInt64(Limits.partBytesMax) else {
            return Self.failure(.invalidCommand, "the size is too large")
        }
        guard let table = try usageTable() else { return Self.failure(.none) }
        let size = Int64(query.size)
        let usage = try table.usage(of: query.bucket)
        let change: BucketUsage.Change
        if query.upload.isEmpty {
            let old =
                usage.settings.versioning == .enabled
                ? nil
                : try VersionTable(connection: connection)
                    .find(query.bucket, query.key, version: Data())
            change = .put(query.key, size: size, replacing: old)
        } else {
            change = try table.change(
                part: query.part, size: size, of: query.upload, key: query.key)
        }
        if let reason = usage.refusal(of: change) { return Self.failure(.quotaExceeded, reason) }
        return Self.bytes { $0.growthBytes = change.amount.bytes }
    }
}
