import DequeModule
import Foundation
import Messages

/// Decides what to read, send and acknowledge for one consumer. Pure.
///
/// A key with records is in exactly one state: ready, in flight, delayed or held.
struct ConsumerQueue {
    let key: ConsumerKey
    private(set) var consumer: ProtoConsumer
    private(set) var batchesInFlight = 0
    private var window = RecordWindow()
    private var failures = FailureTracker()
    /// By ``Lane``. They take turns.
    private var ready = [Deque<Data>](repeating: [], count: Lane.allCases.count)
    private var turn = 0
    /// Keys whose first record has failed, by the time of its next attempt.
    private var delayed: Deque<(key: Data, until: UInt64)> = []
    /// Replication reads what an acknowledgement stores, so these keys wait for theirs.
    private var held: Set<Data> = []
    /// Committed in order, so a new lease holder never repeats a record without the key's later
    /// ones.
    private var acks: [(key: Data, ack: ProtoChangeAck)] = []
    private var ackAt: UInt64 = 0
    private var parkedSinceUpdate: UInt64 = 0

    private var hasUnread = false
    private var isReading = false
    private var isAcknowledging = false
    private var isScanning = false
    private var scanAt: UInt64 = 0
    private var emptyScans = 0
    private var logFailure: Failure?
    private var logFailures = 0
    private var logAt: UInt64 = 0

    init(_ key: ConsumerKey, _ consumer: ProtoConsumer) {
        self.key = key
        self.consumer = consumer
        update(consumer)
    }

    var isIdle: Bool {
        window.isEmpty && acks.isEmpty && !hasUnread && !isReading && !isScanning
            && !consumer.progress.hasScan
    }

    var hasAcks: Bool { !acks.isEmpty }
    var failure: Failure? { failures.failure ?? logFailure }
    private var isReplication: Bool { consumer.spec.kind == .replication }

    mutating func update(_ consumer: ProtoConsumer) {
        self.consumer = consumer
        parkedSinceUpdate = 0
        if consumer.backlog > 0 { hasUnread = true }
    }

    func wakeAt(after now: UInt64) -> UInt64? {
        [delayed.first?.until, failures.probeAt, hasAcks ? ackAt : nil, scanAt, logAt]
            .compactMap { $0 }.filter { $0 > now }.min()
    }

    // MARK: The target

    mutating func nextBatch(of batchMax: Int, in open: [Lane], at now: UInt64) -> Batch? {
        while let first = delayed.first, first.until <= now {
            makeReady(delayed.removeFirst().key)
        }
        guard failures.probeAt ?? 0 <= now else { return nil }
        let isProbe = failures.probeAt != nil
        for offset in 1...ready.count {
            let index = (turn + offset) % ready.count
            guard let first = ready[index].first, var lane = Lane(rawValue: index) else { continue }
            if isProbe, lane == .ordinary { lane = .retry }
            guard open.contains(lane) else { continue }
            // Retries go in ever smaller batches, in case one record fails a whole call.
            let size = lane == .large ? 1 : batchMax >> failures.attempts(of: first)
            let count = min(max(1, size), ready[index].count)
            let records = ready[index].prefix(count).compactMap { window.first(of: $0) }
            ready[index].removeFirst(count)
            turn = index
            batchesInFlight += 1
            if isProbe { failures.probeStarted(at: now) }
            return Batch(
                key: key, consumer: consumer, records: records, lane: lane, isProbe: isProbe)
        }
        return nil
    }

    /// - Returns: The outcomes, with `refused` for the failed records that it has parked.
    mutating func finish(
        _ batch: Batch, _ outcomes: [DeliveryOutcome], at now: UInt64
    ) -> [DeliveryOutcome] {
        batchesInFlight -= 1
        let ackCount = acks.count
        let settled = zip(batch.records, outcomes).map { settle($0, $1, at: now) }
        if acks.count == ackCount { failures.callFailed(wasProbe: batch.isProbe, at: now) }
        return settled
    }

    private mutating func settle(
        _ record: ProtoChangeRecord, _ outcome: DeliveryOutcome, at now: UInt64
    ) -> DeliveryOutcome {
        var ack = ProtoChangeAck(record)
        switch outcome {
        case .delivered(let remoteVersion):
            guard remoteVersion.utf8.count <= ChangeLogLimits.remoteVersionBytesMax else {
                return settle(record, .refused("the target's version id is too long"), at: now)
            }
            ack.remoteVersion = remoteVersion
            failures.delivered(record.key)
        case .refused(let reason):
            ack.failure = reason.asReason(bytesMax: ChangeLogLimits.failureBytesMax)
            failures.refused(record.key)
            parkedSinceUpdate += 1
        case .failed(let reason):
            if failures.failed(record.key, reason, at: now), mayPark {
                return settle(record, .refused("keeps failing: \(reason)"), at: now)
            }
            delay(record.key, at: now)
            return outcome
        }
        if acks.isEmpty { ackAt = now + DeliveryLimits.ackDelay }
        acks.append((record.key, ack))
        window.removeFirst(of: record.key)
        if isReplication { held.insert(record.key) }
        makeReady(record.key)
        return outcome
    }

    /// An event is lost if the list of refused records is full, whereas a scan finds a version.
    private var mayPark: Bool {
        let countMax = ChangeLogLimits.failedRecordsMax(queueBytes: consumer.spec.queueBytesMax)
        return isReplication || consumer.progress.failed + parkedSinceUpdate < countMax / 2
    }

    private mutating func delay(_ key: Data, at now: UInt64) {
        // The record stays first in the window, so the key's later ones wait for it.
        let until = now + DeliveryLimits.backoff(after: failures.attempts(of: key))
        let index = delayed.lastIndex { $0.until <= until }.map { $0 + 1 } ?? 0
        delayed.insert((key, until), at: index)
    }

    private mutating func makeReady(_ key: Data) {
        guard let record = window.first(of: key) else { return }
        guard !held.contains(key) else {
            ackAt = 0
            return
        }
        let isLarge =
            isReplication && record.size >= DeliveryLimits.largeBytes
            && ProtoChangeKind.creations.contains(record.kind)
        let lane: Lane = isLarge ? .large : failures.attempts(of: key) > 0 ? .retry : .ordinary
        ready[lane.rawValue].append(key)
    }

    // MARK: The catalogue

    /// - Parameter recordsMax: Of those in memory, including unacknowledged ones. With 0 it only
    ///   acknowledges.
    mutating func nextCall(recordsMax: Int, at now: UInt64) -> LogCall? {
        guard now >= logAt else { return nil }
        if hasAcks, !isAcknowledging, now >= ackAt || acks.count >= recordsMax / 2 {
            isAcknowledging = true
            return .acknowledge(acks.prefix(ChangeLogLimits.recordsMax).map(\.ack))
        }
        let free = recordsMax - window.count - acks.count
        guard free > 0 else { return nil }
        if consumer.progress.hasScan, !isScanning, now >= scanAt, failures.probeAt == nil {
            isScanning = true
            return .scan
        }
        guard !isReading, let position = window.rereadPosition ?? (hasUnread ? window.head : nil)
        else { return nil }
        if position >= window.head { hasUnread = false }
        isReading = true
        return .read(after: position, limit: min(free, DeliveryLimits.changePageRecords))
    }

    mutating func finish(_ result: LogResult, at now: UInt64) {
        switch result {
        case .read(let page, let position):
            isReading = false
            if page.isTruncated { hasUnread = true }
            for key in window.load(page, after: position) { makeReady(key) }
        case .acknowledged(let count):
            isAcknowledging = false
            let keys = acks.prefix(count).map(\.key)
            acks.removeFirst(count)
            for key in keys where held.remove(key) != nil { makeReady(key) }
            let isAwaited = held.contains { window.first(of: $0) != nil }
            ackAt = isAwaited ? 0 : now + DeliveryLimits.ackDelay
            // The queue is shorter now, so a scan that found it too long may go on.
            scanAt = min(scanAt, now + DeliveryLimits.ackDelay)
        case .scanned(let examined):
            isScanning = false
            emptyScans = examined == 0 ? emptyScans + 1 : 0
            let backoff = DeliveryLimits.backoff(after: emptyScans)
            scanAt = now + (examined == 0 ? backoff : DeliveryLimits.scanPause)
        case .failed(let call, let reason):
            switch call {
            case .read: (isReading, hasUnread) = (false, true)
            case .acknowledge: isAcknowledging = false
            case .scan: isScanning = false
            }
            logFailures += 1
            logAt = now + DeliveryLimits.backoff(after: logFailures)
            logFailure = Failure(reason: reason, since: logFailure?.since ?? now)
            return
        }
        logFailures = 0
        logFailure = nil
    }
}
