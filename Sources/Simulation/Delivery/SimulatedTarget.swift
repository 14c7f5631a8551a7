import ClusterView
import Core
import Delivery
import Foundation
import Messages
import ObjectStore

/// Receives events or replicas unreliably, and checks the order in which they come.
///
/// `@unchecked Sendable`: confined to the thread of its ``SimulatedTime``.
final class SimulatedTarget: @unchecked Sendable {
    struct Key: Hashable {
        let bucket: UInt64
        let name: Data
    }

    let record: ProtoTarget
    var isDown = false
    /// Without duplicates.
    private(set) var arrivals: [Key: [ProtoChangeRecord]] = [:]
    private(set) var handlerCount = 0
    private(set) var hasOverflowed = false
    private var newestSender = 0
    /// By handler.
    private var inFlight: [Int: Set<Key>] = [:]
    private var refusalsLeft = 3
    private let time: SimulatedTime
    private unowned let monitor: ClusterMonitor

    init(
        _ name: String, _ type: ProtoTargetType, queueBytes: UInt64, _ time: SimulatedTime,
        _ monitor: ClusterMonitor
    ) {
        record = .with {
            ($0.name, $0.type, $0.queueBytesMax, $0.accounts) = (name, type, queueBytes, ["*"])
        }
        self.time = time
        self.monitor = monitor
    }

    fileprivate func handler(_ log: ChangeLog, _ clocks: SimulatedClocks) -> any ChangeHandler {
        handlerCount += 1
        return Handler(
            target: self, number: handlerCount, log: log, clocks: clocks, batchMax: draw(1...4),
            concurrencyMax: draw(1...8))
    }

    private func draw(_ range: ClosedRange<Int>) -> Int { .random(in: range, using: &time.random) }

    private func serve(
        _ records: [ProtoChangeRecord], of consumer: ProtoConsumer, from sender: Handler
    ) async -> [DeliveryOutcome] {
        let keys = records.map { Key(bucket: consumer.bucket, name: $0.key) }
        for key in keys where !inFlight[sender.number, default: []].insert(key).inserted {
            monitor.failed("\(record.name): two records of one key are in flight")
        }
        defer { inFlight[sender.number]?.subtract(keys) }
        newestSender = max(newestSender, sender.number)
        if consumer.progress.scan.isOverflow { hasOverflowed = true }
        // A cancelled request may still arrive.
        try? await sender.clocks.sleep(for: .milliseconds(draw(0...49) == 0 ? 3_000 : draw(0...40)))
        if sender.number < newestSender, !Task.isCancelled {
            monitor.failed("\(record.name): a former holder of the lease still delivers")
        }
        var outcomes: [DeliveryOutcome] = []
        for change in records { outcomes.append(await receive(change, of: consumer, sender.log)) }
        return outcomes
    }

    private func receive(
        _ change: ProtoChangeRecord, of consumer: ProtoConsumer, _ log: ChangeLog
    ) async -> DeliveryOutcome {
        if isDown || draw(0...14) == 0 { return .failed("unreachable") }
        if record.type == .s3 {
            do {
                let item = try await log.replicationItem(
                    key: change.key, version: change.version, of: consumer.address)
                if item == nil { return .delivered() }
            } catch { return .failed("\(error)") }
            if refusalsLeft > 0, change.firstSequence == 0, draw(0...19) == 0 {
                refusalsLeft -= 1
                return .refused("refused once")
            }
        }
        let key = Key(bucket: consumer.bucket, name: change.key)
        let earlier = arrivals[key] ?? []
        if !earlier.contains(where: { $0.sequence == change.sequence }) {
            if let last = earlier.last, last.sequence > change.sequence {
                monitor.failed(
                    "\(record.name): change \(change.sequence) arrives after \(last.sequence)")
            }
            arrivals[key] = earlier + [change]
        }
        return draw(0...29) == 0 ? .failed("the response was lost") : .delivered()
    }

    private struct Handler: ChangeHandler {
        let target: SimulatedTarget
        let number: Int
        let log: ChangeLog
        let clocks: SimulatedClocks
        let batchMax: Int
        let concurrencyMax: Int

        func deliver(
            _ records: [ProtoChangeRecord], of consumer: ProtoConsumer, timeline: UInt64
        ) async -> [DeliveryOutcome] {
            await target.serve(records, of: consumer, from: self)
        }

        func probe() -> String? { target.isDown ? "unreachable" : nil }

        func close() {
            if target.inFlight.removeValue(forKey: number)?.isEmpty == false {
                target.monitor.failed("a handler is closed with calls in flight")
            }
        }
    }
}

extension SimulatedProcess {
    /// - Returns: `nil` in scenarios without targets.
    func deliveryEngine(
        _ dependencies: Dependencies, _ follower: ClusterFollower, _ catalogue: any CatalogueClient
    ) -> DeliveryEngine? {
        guard dependencies.node.settings.deliversChanges else { return nil }
        let log = ChangeLog(catalogue: catalogue, follower: follower)
        return DeliveryEngine(
            gateway: identity.node, follower: follower, catalogue: catalogue,
            logger: dependencies.logger,
            isReady: { true },
            makeHandler: {
                [monitor = dependencies.node.monitor, clocks] record throws(InvalidTarget) in
                guard let target = monitor.targets[record.name] else {
                    throw InvalidTarget("the simulation has no such target")
                }
                return target.handler(log, clocks)
            })
    }
}
