import Core
import Foundation
import Messages
import Testing

@testable import Delivery

/// A scheduler between a model of the change log and a scripted target. Every call takes one step.
final class SchedulerRig {
    static let step: UInt64 = 20

    var scheduler: DeliveryScheduler
    /// By bucket and key; `nil` while the call hangs.
    var respond: (UInt64, String) -> DeliveryOutcome? = { _, _ in .delivered() }
    var logFails: (LogCall) -> Bool = { _ in false }
    var template = ProtoConsumer.with { $0.spec.queueBytesMax = ChangeLogLimits.queueBytesDefault }
    private(set) var now: UInt64 = 0
    private(set) var queues: [UInt64: [ProtoChangeRecord]] = [:]
    private(set) var delivered: [String: [UInt64]] = [:]
    private(set) var parked: [String] = []
    private(set) var inFlight: [Batch] = []
    private(set) var counts = (batches: 0, recordsRead: 0, acks: 0, scans: 0)
    private var sequence: UInt64 = 0

    init(_ kind: ProtoConsumerKind = .notification, batchMax: Int = 1, concurrencyMax: Int = 8) {
        scheduler = DeliveryScheduler(batchMax: batchMax, concurrencyMax: concurrencyMax)
        template.spec.kind = kind
    }

    var deliveredCount: Int { delivered.values.joined().count }

    @discardableResult
    func add(_ keys: [String], to bucket: UInt64 = 1, size: UInt64 = 0) -> ConsumerKey {
        for key in keys {
            sequence += 1
            var record = ProtoChangeRecord()
            (record.sequence, record.key) = (sequence, Data(key.utf8))
            (record.kind, record.size) = (.put, size)
            queues[bucket, default: []].append(record)
        }
        var consumer = template
        (consumer.bucket, consumer.spec.bucketName) = (bucket, "b\(bucket)")
        consumer.backlog = UInt64(queues[bucket]?.count ?? 0)
        let key = ConsumerKey(consumer, in: BucketID(rawValue: 0))
        scheduler.update(key, consumer)
        return key
    }

    /// Like the engine, it asks the scheduler only after a result, or at the time that it named.
    func run(_ milliseconds: UInt64) {
        let end = now + milliseconds
        while now < end {
            let work = scheduler.next(at: now)
            counts.batches += work.batches.count
            inFlight += work.batches
            let keys = inFlight.flatMap { $0.records.map(\.key) }
            #expect(Set(keys).count == keys.count)
            now += Self.step
            for (key, call) in work.calls {
                scheduler.finish(perform(call, key.bucket), of: key, at: now)
            }
            let before = inFlight.count
            inFlight = inFlight.filter { !finish($0) }
            if work.calls.isEmpty, inFlight.count == before {
                now = max(now, min(end, work.wakeAt ?? end))
            }
        }
    }

    private func finish(_ batch: Batch) -> Bool {
        let keys = batch.records.map { String(decoding: $0.key, as: UTF8.self) }
        let outcomes = keys.compactMap { respond(batch.key.bucket, $0) }
        guard outcomes.count == keys.count else { return false }
        for index in keys.indices where outcomes[index] == .delivered() {
            delivered[keys[index], default: []].append(batch.records[index].sequence)
        }
        scheduler.finish(batch, outcomes, at: now)
        return true
    }

    private func perform(_ call: LogCall, _ bucket: UInt64) -> LogResult {
        if logFails(call) { return .failed(call, "no leader") }
        switch call {
        case .read(let position, let limit):
            let rest = queues[bucket, default: []].drop { $0.sequence <= position }
            var page = ProtoChangePage()
            (page.records, page.isTruncated) = (Array(rest.prefix(limit)), rest.count > limit)
            counts.recordsRead += page.records.count
            return .read(page, after: position)
        case .acknowledge(let acks):
            let sequences = Set(acks.map(\.sequence))
            queues[bucket]?.removeAll { sequences.contains($0.sequence) }
            parked += acks.map(\.failure).filter { !$0.isEmpty }
            counts.acks += 1
            return .acknowledged(count: acks.count)
        case .scan:
            counts.scans += 1
            return .scanned(examined: 0)
        }
    }
}

func keys(_ count: Int, _ prefix: String = "k") -> [String] { (0..<count).map { "\(prefix)\($0)" } }
