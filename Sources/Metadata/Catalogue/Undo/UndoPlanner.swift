import Core
import Foundation
import Messages
import SQLite

/// Decides what a restore or a rewind does with each key. A command only carries the steps out, so
/// these rules can change without a new feature version.
struct UndoPlanner {
    private let bucket: BucketHistory
    private let query: ProtoPlanUndo
    /// The query's time on the range's clock.
    private let time: Int64

    init(_ bucket: BucketHistory, _ query: ProtoPlanUndo) {
        self.bucket = bucket
        self.query = query
        time = bucket.state.clock.time(ofWall: query.timeUs)
    }

    func page() throws(SQLiteError) -> ProtoUndoPlan {
        var steps: [ProtoUndoStep] = []
        var bytesLeft: Int = CatalogueLimits.undoBytesPerPageMax
        var keysLeft: Int = CatalogueLimits.undoKeysPerPageMax
        var selection: ArraySlice<Data> = query.keys.drop {
            $0.lexicographicallyPrecedes(query.from)
        }
        func key(from start: Data) throws(SQLiteError) -> Data? {
            guard query.keys.isEmpty else { return selection.popFirst() }
            return try bucket.key(from: start, prefix: query.prefix, withObjects: query.isRewind)
        }
        var next: Data? = try key(from: query.from)
        while let current = next, keysLeft > 0, bytesLeft > 0 {
            if let step = try step(for: KeyTimeline(bucket, key: current)) {
                steps.append(step)
                bytesLeft -= encode(step).count
            }
            keysLeft -= 1
            next = try key(from: current + [0])
        }
        var plan = ProtoUndoPlan()
        (plan.steps, plan.history) = (steps, bucket.reported)
        if let next { plan.next = next }
        return plan
    }

    /// - Returns: `nil` if the key stays as it is.
    private func step(for key: KeyTimeline) throws(SQLiteError) -> ProtoUndoStep? {
        let current: StoredVersion? = key.currentObject
        guard query.isRewind || current == nil else { return nil }
        let wanted: KeyTimeline.Entry? =
            query.isRewind
            ? try key.entry(at: time)
            : try key.lastObject(since: time, heedsMarkers: query.keys.isEmpty)
        var step = ProtoUndoStep()
        step.key = key.key
        step.expected = .with {
            guard let current else { return $0.isAbsent = true }
            ($0.version, $0.etag, $0.modifiedMs) = (current.id, current.etag, current.modifiedMs)
        }
        if let wanted, !wanted.version.isMarker { return try restore(wanted, of: key, by: step) }
        guard current != nil else { return nil }
        let isComplete: Bool = time >= bucket.state.completeSince(bucket.history)
        if wanted == nil, !isComplete, try key.mayPredateHistory() {
            step.action = .undecided
            return step
        }
        step.action = .remove
        return query.exports ? nil : step
    }

    private func restore(
        _ wanted: KeyTimeline.Entry, of key: KeyTimeline, by start: ProtoUndoStep
    ) throws(SQLiteError) -> ProtoUndoStep? {
        if !query.exports, wanted.removed == nil, wanted.version.isInHeads { return nil }
        var step: ProtoUndoStep = start
        let past = try decode(ProtoObjectHead.self, wanted.version.head)
        step.tags =
            if let removed = wanted.removed { try decode(ProtoTagSet.self, removed.tags) } else {
                try bucket.versions.tags(of: wanted.version)
            }
        if !query.exports, let current = key.currentObject,
            past.describesSameObject(as: try decode(ProtoObjectHead.self, current.head))
        {
            // A version that is restored into a replicated bucket gets a new time.
            if past.modifiedMs == current.modifiedMs { return nil }
            if bucket.settings.isReplicated, try bucket.versions.tags(of: current) == step.tags {
                return nil
            }
        }
        guard let holder = try key.holder(of: wanted) else {
            step.action = .unavailable
            return step
        }
        step.head = try head(of: holder, describedBy: past)
        step.action = .copy
        if query.exports {
            step.head.clearAccess()
            step.head.clearRetention()
            step.head.legalHold = .none
        } else if let removed = holder.removed {
            (step.action, step.holder) = (.move, removed.number)
        } else if !bucket.isVersioned {
            step.action = .edit
        } else if wanted.removed == nil, !bucket.settings.hasConsumers_p,
            !bucket.settings.isReplicated, let markers = try key.markers(above: holder.version)
        {
            // Removing a delete marker creates no object for events or replication, which is why
            // buckets with either get a copy.
            (step.action, step.markers, step.head.version) = (.unhide, markers, holder.version.id)
        }
        if step.action == .copy, !query.omitsBodies {
            step.body = try bucket.versions.body(of: holder.version)
        }
        return step
    }

    /// The encryption, ACL and lock are the holder's, which has seen every later edit.
    private func head(of holder: KeyTimeline.Entry, describedBy past: ProtoObjectHead)
        throws(SQLiteError) -> ProtoObjectHead
    {
        var head = try decode(ProtoObjectHead.self, holder.version.head)
        (head.headers, head.userMetadata) = (past.headers, past.userMetadata)
        (head.modifiedMs, head.version) = (past.modifiedMs, Data())
        head.clearOrigin()
        head.clearReplication()
        // A deleted bucket returns private, and so do the objects that it had.
        if let removed = holder.removed, removed.removedAt < bucket.history.returnedUs {
            head.clearAccess()
        }
        return head
    }
}
