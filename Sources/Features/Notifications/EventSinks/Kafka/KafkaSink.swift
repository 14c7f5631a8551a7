import Delivery
import Foundation
import Synchronization

/// Hands messages to a thread that owns the producer, because librdkafka's calls block. The thread
/// runs from the first message until ``close()``.
final class KafkaSink: EventSink {
    private struct Batch {
        let messages: [EventMessage]
        let outcomes: AsyncStream<(Int, DeliveryOutcome)>.Continuation
    }

    private struct State {
        var waiting: [Batch] = []
        var waker: KafkaProducer.Waker?
        var hasThread = false
        var isClosed = false
    }

    /// Cancelled calls leave their batches behind, so ``concurrencyMax`` is no bound.
    private static let waitingMax = 32

    let batchMax = 256
    let concurrencyMax = 8
    private let configuration: KafkaConfiguration
    private let state = Mutex(State())

    init(_ configuration: KafkaConfiguration) { self.configuration = configuration }

    func publish(_ messages: [EventMessage]) async -> [DeliveryOutcome] {
        let (reports, continuation) = AsyncStream.makeStream(
            of: (Int, DeliveryOutcome).self, bufferingPolicy: .bufferingOldest(messages.count))
        if let failure = submit(Batch(messages: messages, outcomes: continuation)) {
            return messages.map { _ in .failed(failure.reason) }
        }
        var outcomes = messages.map { _ in DeliveryOutcome.failed(SinkFailure.cancelled.reason) }
        for await (index, outcome) in reports.prefix(messages.count) { outcomes[index] = outcome }
        return outcomes
    }

    func probe() async -> String? {
        let (results, continuation) = AsyncStream.makeStream(
            of: String?.self, bufferingPolicy: .bufferingOldest(1))
        Thread.detachNewThread { [configuration] in
            do throws(SinkFailure) {
                let producer = try KafkaProducer(configuration)
                continuation.yield(producer.checkTopic())
            } catch {
                continuation.yield(error.reason)
            }
        }
        for await result in results { return result }
        return SinkFailure.cancelled.reason
    }

    /// Waits up to two seconds for the thread, which a name lookup can hold up for longer.
    func close() async {
        state.withLock {
            $0.isClosed = true
            $0.waker?.wake()
        }
        for _ in 0..<200 where state.withLock({ $0.hasThread }) {
            try? await Task.sleep(for: .milliseconds(10))
        }
    }

    private func submit(_ batch: Batch) -> SinkFailure? {
        state.withLock { state in
            guard !state.isClosed, !Task.isCancelled else { return .cancelled }
            guard state.waiting.count < Self.waitingMax else {
                return SinkFailure("the Kafka producer is unresponsive")
            }
            state.waiting.append(batch)
            state.waker?.wake()
            if !state.hasThread {
                state.hasThread = true
                Thread.detachNewThread { self.run() }
            }
            return nil
        }
    }

    private func run() {
        while keepsThread() {
            do throws(SinkFailure) {
                if isClosed { throw .cancelled }
                serve(try KafkaProducer(configuration))
            } catch {
                for batch in takeWaiting() {
                    for index in batch.messages.indices {
                        batch.outcomes.yield((index, .failed(error.reason)))
                    }
                }
            }
        }
    }

    private func serve(_ producer: KafkaProducer) {
        let waker = producer.waker
        state.withLock { $0.waker = waker }
        while !isClosed, !producer.needsReplacing {
            for batch in takeWaiting() {
                for (index, message) in batch.messages.enumerated() {
                    producer.send(message) { batch.outcomes.yield((index, $0)) }
                }
            }
            producer.poll()
        }
        withExtendedLifetime(producer) { state.withLock { $0.waker = nil } }
    }

    private var isClosed: Bool { state.withLock { $0.isClosed } }

    private func takeWaiting() -> [Batch] { state.withLock { exchange(&$0.waiting, with: []) } }

    private func keepsThread() -> Bool {
        state.withLock {
            $0.hasThread = !$0.waiting.isEmpty
            return $0.hasThread
        }
    }
}
