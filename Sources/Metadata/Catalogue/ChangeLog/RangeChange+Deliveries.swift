import Foundation
import Messages
import SQLite

/// Acknowledgements from the gateway that delivers a queue, and operators' commands for that queue.
extension RangeChange {
    func acknowledge(_ command: ProtoAckChanges) throws(SQLiteError) -> RangeResult {
        guard let queue = try queues.find(command.consumer) else {
            return RangeResult(.noSuchConsumer)
        }
        let change = try BucketChange(self, bucket: command.consumer.bucket)
        var delivered: UInt64 = 0
        for ack in command.acks {
            guard let row = try queues.tables.record(of: queue.number, sequence: ack.sequence),
                row.record.nonce == ack.nonce
            else { continue }
            try queues.remove(row, from: queue)
            if ack.failure.isEmpty { delivered += 1 } else { queues.raiseRevision(queue) }
            if queue.isReplication, row.record.kind != .delete {
                try change.applyAck(row.record, of: queue, by: ack)
            } else if !ack.failure.isEmpty, try !queues.keepFailed(row.record.with(ack), of: queue)
            {
                queues.countGap(of: queue)
            }
        }
        queue.state.progress.delivered += delivered
        try removeIfFinished(queue)
        return .done
    }

    func control(_ command: ProtoControlConsumer) throws(SQLiteError) -> RangeResult {
        guard let queue = try queues.find(command.consumer) else {
            return RangeResult(.noSuchConsumer)
        }
        let change = try BucketChange(self, bucket: command.consumer.bucket)
        switch command.action {
        case .scan:
            let count = try change.advanceScan(of: queue)
            return RangeResult(.with { $0.deletedCount = UInt32(count) })
        case .resync:
            guard queue.isReplication else {
                return RangeResult(.preconditionFailed, "only replication can be resynced")
            }
            try beginResync(of: queue, in: change, isRecheck: false)
        case .retry: try change.retryFailed(of: queue)
        case .clear:
            try queues.takeFailed(of: queue)
            (queue.state.progress.gap, queue.state.progress.failedUnlisted) = (0, 0)
        case .drop:
            guard queue.spec.kind == .watch || queue.state.progress.isClosed else {
                return RangeResult(.preconditionFailed, "the bucket still has this configuration")
            }
            try remove(queue)
            try reloadConsumers(of: command.consumer.bucket)
            return .done
        case .bind, .recheck, .unknown, .UNRECOGNIZED:
            guard [.bind, .recheck].contains(command.action), change.replicationTables != nil else {
                return RangeResult(.invalidCommand, "an unknown action")
            }
            return try bind(command, to: queue, in: change)
        }
        queues.raiseRevision(queue)
        try removeIfFinished(queue)
        return .done
    }
}

extension BucketChange {
    /// Only a version's newest record decides its status.
    fileprivate func applyAck(
        _ record: ProtoChangeRecord, of queue: ConsumerQueue, by ack: ProtoChangeAck
    ) throws(SQLiteError) {
        guard let version = try find(record.key, version: record.version),
            var state = version.state.replication[queue.spec.id]
        else { return }
        let isNewest = state.sequence == record.sequence
        if ack.failure.isEmpty {
            state.isStored = true
            if !ack.remoteVersion.isEmpty { state.remoteVersion = ack.remoteVersion }
            if isNewest {
                (state.status, state.sequence) = (.completed, 0)
                (state.deliveredEdits, state.restoredEdits) = (0, 0)
            }
            if replicationTables != nil, !record.isMarker {
                queue.state.progress.latest = .with {
                    ($0.key, $0.version) = (record.key, record.version)
                }
            }
        } else {
            if record.isResync { state.isStored = false }
            if isNewest { state.status = .failed }
            if isNewest, try !range.queues.keepFailed(record.with(ack), of: queue) {
                state.sequence = 0
                queue.state.progress.failedUnlisted += 1
            }
        }
        var head = try decode(ProtoObjectHead.self, version.head)
        head.replication[queue.spec.id] = state
        try updateRow(version, head: head, modified: version.modifiedMs)
    }

    /// - Parameter beforeResync: Leaves out the deletions that its scan will queue again.
    func retryFailed(of queue: ConsumerQueue, beforeResync: Bool = false) throws(SQLiteError) {
        for var record in try range.queues.takeFailed(of: queue) {
            var version: StoredVersion?
            if queue.isReplication, record.kind == .delete, let tables = replicationTables,
                let rule = queue.spec.deletionRule(of: record.key)
            {
                if beforeResync, try tables.deletion(of: record.key, id: record.version) != nil {
                    continue
                }
                if record.isUnrequested, !rule.followsDeletions { continue }
                if rule.includesKind(.delete) { record.isUnrequested = false }
            }
            if queue.isReplication, record.kind != .delete {
                version = try find(record.key, version: record.version)
                // Otherwise it has been deleted, or a later change has queued it again.
                guard version?.state.replication[queue.spec.id]?.sequence == record.sequence else {
                    continue
                }
            }
            // The time of an event is part of it; that of a replica only measures the lag.
            if queue.isReplication { record.timeMs = range.time }
            if record.firstSequence == 0 { record.firstSequence = record.sequence }
            let sequence = try range.queues.append(record, to: queue, ignoresLimit: true)
            if let version, let sequence {
                try markPending(version, for: queue, sequence: sequence)
            }
        }
        if queue.state.progress.failedUnlisted > 0 { range.queues.requestScan(of: queue) }
        queue.state.progress.failedUnlisted = 0
    }
}

extension ProtoChangeRecord {
    fileprivate func with(_ refusal: ProtoChangeAck) -> Self {
        var record = self
        record.failure = refusal.failure
        return record
    }
}
