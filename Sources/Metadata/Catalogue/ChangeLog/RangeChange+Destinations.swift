import Core
import Foundation
import Messages
import SQLite

/// Keeps the replication state of a bucket correct when its rules or its destinations change.
extension RangeChange {
    /// Call it before the consumers are reloaded. Does nothing before feature version 5.
    ///
    /// - Parameters:
    ///   - old: The specs before the change.
    ///   - new: Each queue with its spec after the change.
    func recordReplicationChange(
        from old: [ProtoConsumerSpec], to new: [(ConsumerQueue, ProtoConsumerSpec)],
        in change: BucketChange
    ) throws(SQLiteError) {
        guard let tables = change.replicationTables else { return }
        var history = try tables.history()
        for spec in old where !new.contains(where: { $0.1.id == spec.id }) {
            history.replace(spec.rules, by: [], of: spec.id)
        }
        for (queue, spec) in new {
            let before = old.first { $0.id == spec.id }
            guard before.map({ encode($0) }) != encode(spec) else { continue }
            if spec.rules.contains(where: \.followsDeletions),
                let index = history.destinations.firstIndex(where: { $0.consumer == spec.id }),
                history.destinations[index].lostDeletions > 0
            {
                queues.countGap(of: queue, changes: history.destinations[index].lostDeletions)
                history.destinations[index].lostDeletions = 0
            }
            history.replace(before?.rules ?? [], by: spec.rules, of: spec.id)
            // A new consumer's name may stand for another store by now, and its bucket may be a
            // restored one. Replicas carry no mark of what they have missed.
            let twoWay = Set((before?.rules ?? []).filter(\.includesReplicaEdits).map(\.filter))
            let addsReplicas = spec.rules.contains {
                $0.includesReplicaEdits && !twoWay.contains($0.filter)
            }
            if before == nil || addsReplicas, change.settings.isReplicated {
                try beginResync(of: queue, in: change, isRecheck: true)
            } else if queue.state.progress.hasSkipped_p || queue.state.progress.hasScan {
                queues.requestScan(of: queue)
            }
        }
        try tables.write(history)
        try updateSettings(of: change.bucket) {
            $0.hasFormerRules_p = !history.destinations.isEmpty
        }
    }

    func bind(
        _ command: ProtoControlConsumer, to queue: ConsumerQueue, in change: BucketChange
    ) throws(SQLiteError) -> RangeResult {
        var binding = command.binding
        guard queue.isReplication, encode(binding).count <= ChangeLogLimits.optionsBytesMax else {
            return RangeResult(.preconditionFailed, "the consumer cannot have this binding")
        }
        let generation = queue.state.progress.binding.generation
        guard !queue.state.progress.isClosed,
            !command.hasBinding || binding.generation == generation
        else { return .done }
        if command.action == .recheck {
            binding.generation = generation &+ 1
            binding.clearAnchor()
            queue.state.progress.clearLatest()
            try beginResync(of: queue, in: change, isRecheck: true)
            let old = queue.state.progress.binding
            if !old.place.isEmpty, binding.timeline > old.timeline {
                try updateSettings(of: change.bucket) { $0.restoredMs = time }
            }
        }
        queue.state.progress.binding = binding
        queues.raiseRevision(queue)
        return .done
    }

    /// - Parameter isRecheck: It is limited to what the destination should have, unless an
    ///   operator's resync is in progress.
    func beginResync(
        of queue: ConsumerQueue, in change: BucketChange, isRecheck: Bool
    ) throws(SQLiteError) {
        try change.retryFailed(of: queue, beforeResync: true)
        let running = queue.state.progress.scan
        queue.state.progress.scan = .with {
            ($0.isResync, $0.startedMs) = (true, time)
            $0.isRecheck = isRecheck && (running.isRecheck || !running.isResync)
        }
        guard change.replicationTables != nil else { return }
        try updateSettings(of: change.bucket) { $0.isResyncing = true }
    }

    func updateResyncing(of bucket: UInt64) throws(SQLiteError) {
        guard writer.featureVersion >= FeatureVersion.integrity else { return }
        let isResyncing = try queues.all(of: bucket).contains { $0.state.progress.scan.isResync }
        try updateSettings(of: bucket) { $0.isResyncing = isResyncing }
    }

    private func updateSettings(
        of bucket: UInt64, _ change: (inout ProtoBucketSettings) -> Void
    ) throws(SQLiteError) {
        guard let table = usageTable, try !isFenced(bucket) else { return }
        var usage = try table.usage(of: bucket)
        change(&usage.settings)
        try table.save(usage)
    }
}

extension ProtoBucketSettings {
    /// Whether a version's stored status may refer to a destination that the bucket no longer has.
    var mayHaveStaleStatus: Bool { isResyncing || hasFormerRules_p }
}

extension RangeReader {
    /// The serialized head without the states of removed destinations, and pending where a resync
    /// has yet to check the replica.
    func headWithCurrentStatus(of version: StoredVersion) throws(SQLiteError) -> [UInt8] {
        guard !version.state.replication.destinations.isEmpty else { return version.head }
        var consumers: [ProtoConsumer] = []
        if try Registers.read(.changeRevision, on: connection) != 0 {
            consumers = try ChangeLogTables(connection: connection)
                .consumers(of: version.bucket, withRules: false)
        }
        var head = try decode(ProtoObjectHead.self, version.head)
        head.replication.destinations = head.replication.destinations.compactMap { stored in
            guard let consumer = consumers.first(where: { $0.spec.id == stored.consumer })
            else { return nil }
            let scan = consumer.progress.scan
            var state = stored
            if state.status == .completed, scan.isResync, !scan.hasPassed(version) {
                state.status = .pending
            }
            return state
        }
        return encode(head)
    }
}
