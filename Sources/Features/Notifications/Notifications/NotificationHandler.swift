import Delivery
import EventSinks
import Messages

/// Publishes each change as one event.
package struct NotificationHandler: ChangeHandler {
    private let sink: any EventSink
    private let region: String

    package init(sink: any EventSink, region: String) {
        self.sink = sink
        self.region = region
    }

    package var batchMax: Int { sink.batchMax }
    package var concurrencyMax: Int { sink.concurrencyMax }

    package func deliver(
        _ records: [ProtoChangeRecord], of consumer: ProtoConsumer, timeline: UInt64
    ) async -> [DeliveryOutcome] {
        let encoder = EventEncoder(consumer.spec, region: region, timeline: timeline)
        let messages = records.compactMap(encoder.message)
        guard messages.count == records.count else {
            return records.map { _ in .failed("A change is unknown to this gateway. Upgrade it.") }
        }
        return await sink.publish(messages)
    }

    package func probe() async -> String? { await sink.probe() }

    package func close() async { await sink.close() }
}
