import Core
import Messages

/// Shares one target's calls and memory among its consumers. Pure; times are monotonic
/// milliseconds.
struct DeliveryScheduler {
    private let batchMax: Int
    private let concurrencyMax: Int
    private var consumers: Set<ConsumerKey> = []
    /// Of the consumers that have work.
    private var queues: [ConsumerKey: ConsumerQueue] = [:]
    /// The keys of `queues`, least recently served first.
    private var sendOrder: [ConsumerKey] = []
    private var callOrder: [ConsumerKey] = []
    /// Also of consumers that have been removed.
    private var inFlight: [(key: ConsumerKey, lane: Lane)] = []
    private var rangeCalls: [BucketID: Int] = [:]
    /// When the target last accepted or refused a record.
    private(set) var respondedAt: UInt64?

    init(batchMax: Int, concurrencyMax: Int) {
        self.batchMax = max(1, batchMax)
        self.concurrencyMax = max(1, concurrencyMax)
    }

    var isIdle: Bool { queues.isEmpty && inFlight.isEmpty }
    var isSending: Bool { !inFlight.isEmpty }
    var isSendingLarge: Bool { inFlight.contains { $0.lane == .large } }
    var hasAcks: Bool { queues.values.contains(where: \.hasAcks) }

    /// Of the consumer that has been failing longest.
    var failure: Failure? {
        let failing = queues.values.compactMap { queue in
            queue.failure.map { (failure: $0, bucket: queue.consumer.spec.bucketName) }
        }
        return failing.min { ($0.failure.since, $0.bucket) < ($1.failure.since, $1.bucket) }.map {
            Failure(reason: "bucket \($0.bucket): \($0.failure.reason)", since: $0.failure.since)
        }
    }

    /// - Parameter consumer: `nil` if it is gone.
    mutating func update(_ key: ConsumerKey, _ consumer: ProtoConsumer?) {
        guard let consumer else {
            consumers.remove(key)
            return removeQueue(key)
        }
        consumers.insert(key)
        if queues[key] != nil {
            queues[key]?.update(consumer)
            removeIfIdle(key)
        } else if consumer.hasWork {
            queues[key] = ConsumerQueue(key, consumer)
            sendOrder.append(key)
            callOrder.append(key)
        }
    }

    /// - Parameter maySend: If not, it only acknowledges, and without delay.
    mutating func next(at now: UInt64, maySend: Bool = true) -> DeliveryWork {
        var work = DeliveryWork()
        if maySend { work.batches = nextBatches(at: now) }
        let share = DeliveryLimits.targetRecords / max(1, queues.count)
        let recordsMax = min(
            DeliveryLimits.consumerRecordsMax, max(DeliveryLimits.consumerRecordsMin, share))
        for key in callOrder {
            while rangeCalls[key.range, default: 0] < DeliveryLimits.rangeCallsMax,
                let call = queues[key]?.nextCall(recordsMax: maySend ? recordsMax : 0, at: now)
            {
                rangeCalls[key.range, default: 0] += 1
                work.calls.append((key, call))
                callOrder.moveToEnd(key)
            }
        }
        work.wakeAt = queues.values.compactMap { $0.wakeAt(after: now) }.min()
        return work
    }

    /// - Returns: What became of each record.
    @discardableResult
    mutating func finish(
        _ batch: Batch, _ outcomes: [DeliveryOutcome], at now: UInt64
    ) -> [DeliveryOutcome] {
        if let index = inFlight.firstIndex(where: { $0 == (batch.key, batch.lane) }) {
            inFlight.remove(at: index)
        }
        let outcomes =
            outcomes.count == batch.records.count
            ? outcomes : batch.records.map { _ in .failed("the target's response is incomplete") }
        if outcomes.contains(where: { if case .failed = $0 { false } else { true } }) {
            respondedAt = now
        }
        return queues[batch.key]?.finish(batch, outcomes, at: now) ?? outcomes
    }

    mutating func finish(_ result: LogResult, of key: ConsumerKey, at now: UInt64) {
        rangeCalls[key.range, default: 0] -= 1
        queues[key]?.finish(result, at: now)
        removeIfIdle(key)
    }

    /// Each free call goes to the consumer with the fewest in flight.
    private mutating func nextBatches(at now: UInt64) -> [Batch] {
        // A consumer whose calls hang leaves a quarter of them to the others.
        let reserved = consumers.count > 1 ? (concurrencyMax + 2) / 4 : 0
        // Calls of a removed consumer end before it starts again under a new key.
        let removed = inFlight.filter { queues[$0.key] == nil }.map(\.key)
        var candidates = sendOrder.filter { key in
            !removed.contains { ($0.bucket, $0.id) == (key.bucket, key.id) }
        }
        var batches: [Batch] = []
        var lanes = openLanes
        while let level = candidates.compactMap({ queues[$0]?.batchesInFlight }).min(),
            level < concurrencyMax - reserved, inFlight.count < concurrencyMax
        {
            candidates = candidates.filter { key in
                guard inFlight.count < concurrencyMax else { return false }
                guard queues[key]?.batchesInFlight == level else { return true }
                guard let batch = queues[key]?.nextBatch(of: batchMax, in: lanes, at: now)
                else { return false }
                inFlight.append((key, batch.lane))
                batches.append(batch)
                sendOrder.moveToEnd(key)
                if batch.lane != .ordinary { lanes = openLanes }
                return true
            }
        }
        return batches
    }

    private var openLanes: [Lane] {
        Lane.allCases.filter { lane in
            lane == .ordinary || inFlight.count { $0.lane == lane } < max(1, concurrencyMax / 2)
        }
    }

    private mutating func removeIfIdle(_ key: ConsumerKey) {
        if queues[key]?.isIdle == true { removeQueue(key) }
    }

    private mutating func removeQueue(_ key: ConsumerKey) {
        guard queues.removeValue(forKey: key) != nil else { return }
        sendOrder.removeAll { $0 == key }
        callOrder.removeAll { $0 == key }
    }
}

extension [ConsumerKey] {
    fileprivate mutating func moveToEnd(_ key: ConsumerKey) {
        if let index = firstIndex(of: key) { append(remove(at: index)) }
    }
}
