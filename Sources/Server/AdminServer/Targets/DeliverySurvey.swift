import AdminAPI
import Core
import Delivery
import Messages

/// Turns the records of targets and their consumers into a status with problems. Pure.
struct DeliverySurvey {
    /// A shorter failure, such as a restart of the target, is no problem.
    private static let failingMillisecondsMax: Int64 = 10_000
    private static let lagMillisecondsMax: Int64 = 15 * 60_000
    /// A long queue drops events from 87.5 %.
    private static let queuePercentMax: UInt64 = 70
    private static let reviewNotesMax: Int = 20

    var targets: [ProtoTargetState]
    /// Excludes the clients of `mc watch`.
    var consumers: [ProtoConsumer]
    var gatewayNames: [NodeID: String] = [:]
    var now: WallTime

    var status: DeliveryStatus {
        let groups = Dictionary(grouping: consumers, by: \.spec.target)
        var status = DeliveryStatus()
        for name in Set(groups.keys).union(targets.map(\.target.name)).sorted() {
            let own = groups[name] ?? []
            let queues = own.map(queue).sorted {
                ($0.bucket, $0.destination ?? "") < ($1.bucket, $1.destination ?? "")
            }
            var target = target(named: name, with: own)
            target.counts = DeliveryCounts(of: queues)
            target.queueBytes = own.map(\.targetBytes).max() ?? 0
            status.targets.append(target)
            status.queues += queues
            let problems = [Self.delay(of: target)] + Self.losses(of: target, queues)
            status.problems += problems.compactMap { $0.map { "target \(name) \($0)".printable } }
        }
        status.total = DeliveryCounts(of: status.queues)
        return status
    }

    /// A line for each queue whose rules release 0.3.0 has stored.
    var reviewNotes: [String] {
        let notes: [String] = consumers.filter(\.needsReview).map { consumer in
            let spec = consumer.spec
            let place = spec.destination.isEmpty ? "" : ", bucket \(spec.destination)"
            return "review the \(consumer.deliveryKind.rawValue) rules of bucket "
                + "\(spec.bucketName) for target \(spec.target)\(place): their author's rights "
                + "were not checked. Put them again to confirm them, or remove them"
        }.sorted()
        let more = notes.count - Self.reviewNotesMax
        guard more > 0 else { return notes }
        return notes.prefix(Self.reviewNotesMax) + [
            "\(more) more rules need a review: see needsReview in `dstnode replication status "
                + "--json` and `dstnode notification status --json`"
        ]
    }

    /// The first few, for a message.
    static func list(_ buckets: [String]) -> String {
        let names = Set(buckets).sorted()
        return names.prefix(3).joined(separator: ", ")
            + (names.count > 3 ? " and \(names.count - 3) more" : "")
    }

    private func age(_ time: Int64) -> Int64 { time > 0 ? max(0, now.milliseconds - time) : 0 }

    private func queue(_ consumer: ProtoConsumer) -> QueueStatus {
        let spec = consumer.spec
        let progress = consumer.progress
        var queue = QueueStatus(bucket: spec.bucketName, target: spec.target)
        queue.destination = spec.destination.isEmpty ? nil : spec.destination
        queue.counts.backlog = consumer.backlog
        queue.counts.backlogBytes = consumer.objectBytes
        queue.counts.lagMilliseconds = age(consumer.oldestMs)
        queue.counts.delivered = progress.delivered
        queue.counts.failed = progress.refused
        queue.counts.gap = progress.gap
        if progress.hasScan {
            let scan = progress.scan
            queue.counts.scans = 1
            queue.scan = scan.isResync ? .resync : scan.isOverflow ? .overflow : .existing
            queue.scannedVersions = scan.examined
            queue.bucketVersions = consumer.bucketVersions == 0 ? nil : consumer.bucketVersions
            queue.scanMilliseconds = age(scan.startedMs)
        }
        queue.lastDropMilliseconds = progress.droppedMs == 0 ? nil : progress.droppedMs
        queue.lastResyncMilliseconds = progress.resyncedMs == 0 ? nil : progress.resyncedMs
        queue.isBucketDeleted = progress.isClosed
        queue.needsReview = consumer.needsReview ? true : nil
        return queue
    }

    private func target(named name: String, with own: [ProtoConsumer]) -> TargetStatus {
        guard let stored = targets.first(where: { $0.target.name == name }) else {
            var status = TargetStatus(name: name, kind: own[0].deliveryKind, state: .missing)
            status.queueLimitBytes = own[0].spec.queueBytesMax
            return status
        }
        var status = TargetStatus(
            name: name, kind: stored.target.deliveryKind, state: own.isEmpty ? .unused : .active)
        status.queueLimitBytes = stored.target.queueLimit
        status.gateway = NodeID(bytes: stored.lease.owner).flatMap { gatewayNames[$0] }
        // Only a delivery updates the health, so it is out of date once nothing waits.
        let isWaiting = own.contains { $0.backlog > 0 || $0.progress.hasScan }
        if stored.target.isPaused {
            status.state = .paused
        } else if isWaiting, !stored.health.failure.isEmpty {
            status.state = .failing
            status.failure = stored.health.failure
            status.failingMilliseconds = age(stored.health.failingSinceMs)
        }
        return status
    }

    private static func delay(of target: TargetStatus) -> String? {
        let counts = target.counts
        let see = "See `dstnode \(target.kind.rawValue) status`"
        if target.state == .missing {
            return
                "does not exist, but buckets use it: add it, or change their configuration. \(see)"
        }
        if let failure = target.failure, let time = target.failingMilliseconds,
            time >= failingMillisecondsMax
        {
            return "has been failing for \(DurationText.rounded(seconds: time / 1000)), with a "
                + "backlog of \(counts.backlog) (\(failure)). Check it with "
                + "`dstnode target test \(target.name)`"
        }
        guard target.state != .paused, counts.lagMilliseconds > lagMillisecondsMax else {
            return nil
        }
        return "is \(DurationText.rounded(seconds: counts.lagMilliseconds / 1000)) behind, with a "
            + "backlog of \(counts.backlog): check its speed and its limits. \(see)"
    }

    private static func losses(of target: TargetStatus, _ queues: [QueueStatus]) -> [String?] {
        func problem(_ concerns: (QueueStatus) -> Bool, _ text: (String) -> String) -> String? {
            let buckets = queues.filter(concerns).map(\.bucket)
            return buckets.isEmpty ? nil : text(list(buckets))
        }
        let counts = target.counts
        let command = "dstnode \(target.kind.rawValue)"
        let percent = target.queueBytes * 100 / max(1, target.queueLimitBytes)
        let (missed, remedy) =
            target.kind == .notification
            ? ("events", "reconcile its receiver with a listing")
            : ("version deletions", "find their replicas with `\(command) verify` and delete them")
        let filling =
            "has used \(percent) % of its queue limit, near which events are dropped: restore "
            + "delivery, or run `dstnode target update \(target.name) --queue-limit SIZE`"
        return [
            target.kind == .notification && percent >= queuePercentMax ? filling : nil,
            problem({ $0.counts.gap > 0 }) {
                "has missed \(missed) of \($0) (\(counts.gap) dropped): \(remedy), "
                    + "then run `\(command) clear --target \(target.name)`"
            },
            problem({ $0.counts.failed > 0 }) {
                "has refused changes of \($0) (\(counts.failed) failed): see "
                    + "`\(command) failures`, fix the cause, and run `\(command) retry`"
            },
            problem({ $0.scan == .overflow }) {
                "has reached its queue limit: a scan of \($0) catches up, and until then backlog "
                    + "and lag are understated. See `\(command) status`"
            },
        ]
    }
}

extension ProtoTarget {
    var deliveryKind: DeliveryKind { type == .s3 ? .replication : .notification }
}

extension ProtoConsumer {
    var deliveryKind: DeliveryKind { spec.kind == .replication ? .replication : .notification }
    var isReplicating: Bool { spec.kind == .replication && !progress.isClosed }
    var needsReview: Bool { !spec.isAuthorized && !progress.isClosed }
}

extension ProtoConsumerProgress {
    var refused: UInt64 { failed &+ failedUnlisted }
}
