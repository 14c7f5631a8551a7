import CKafka
import Delivery

/// A librdkafka producer. Creating, polling and releasing it block the thread that owns it.
final class KafkaProducer {
    /// Interrupts ``KafkaProducer/poll()`` from any thread, under librdkafka's own lock. It must
    /// not outlive the producer.
    struct Waker: @unchecked Sendable {
        fileprivate let handle: OpaquePointer

        func wake() { dst_kafka_wake(handle) }
    }

    private let handle: OpaquePointer
    private let configuration: KafkaConfiguration
    private var inFlight: [UInt: (DeliveryOutcome) -> Void] = [:]
    private var lastTag: UInt = 0
    private var isFailing = false

    init(_ configuration: KafkaConfiguration) throws(SinkFailure) {
        if let error = dst_kafka_load() {
            throw SinkFailure(
                "cannot load librdkafka (\(String(cString: error))): install version 1.8 or "
                    + "later on every gateway, such as the package librdkafka1")
        }
        let properties = configuration.properties
        let packed = properties.flatMap { $0.key.utf8CString + $0.value.utf8CString }
        var error = [CChar](repeating: 0, count: 512)
        guard
            let handle = dst_kafka_open(
                packed, properties.count, configuration.topic, &error, error.count)
        else {
            let bytes = error.prefix { $0 != 0 }.map { UInt8(truncatingIfNeeded: $0) }
            let text = String(decoding: bytes, as: UTF8.self)
            throw SinkFailure("librdkafka: " + configuration.settings.sanitized(text))
        }
        self.handle = handle
        self.configuration = configuration
    }

    deinit {
        let reason = dst_kafka_has_failed(handle) ? lastError : SinkFailure.cancelled.reason
        for completion in inFlight.values { completion(.failed(reason)) }
        dst_kafka_close(handle)
    }

    var waker: Waker { Waker(handle: handle) }

    /// A new producer also forgets stale brokers and topic errors.
    var needsReplacing: Bool { dst_kafka_has_failed(handle) || (isFailing && inFlight.isEmpty) }

    /// Calls `completion` once, at the latest soon after the target's timeout.
    func send(_ message: EventMessage, completion: @escaping (DeliveryOutcome) -> Void) {
        lastTag += 1
        let key = Array(message.key.utf8)
        let code = dst_kafka_send(
            handle, lastTag, message.id, key, key.count, message.body, message.body.count)
        inFlight[lastTag] = completion
        if code != 0 { complete(lastTag, code) }
    }

    func poll() {
        let report: dst_kafka_report = { context, tag, code in
            Unmanaged<KafkaProducer>.fromOpaque(context).takeUnretainedValue().complete(tag, code)
        }
        dst_kafka_poll(handle, 1000, report, Unmanaged.passUnretained(self).toOpaque())
    }

    /// - Returns: Why the topic cannot be used.
    func checkTopic() -> String? {
        // Even a refused connection takes the whole time.
        let code = dst_kafka_check_topic(handle, min(configuration.timeoutMs, 5000))
        return code == 0 ? nil : reason(code)
    }

    private func complete(_ tag: UInt, _ code: Int32) {
        isFailing = code != 0 && !dst_kafka_is_refusal(code)
        let outcome: DeliveryOutcome =
            code == 0 ? .delivered() : isFailing ? .failed(reason(code)) : .refused(reason(code))
        inFlight.removeValue(forKey: tag)?(outcome)
    }

    private var lastError: String {
        configuration.settings.sanitized(String(cString: dst_kafka_last_error(handle)))
    }

    private func reason(_ code: Int32) -> String {
        ["topic \(configuration.topic)", String(cString: dst_kafka_describe(code)), lastError]
            .filter { !$0.isEmpty }.joined(separator: ": ")
    }
}
