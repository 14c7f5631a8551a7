import Delivery
import Messages

package enum EventSinkFactory {
    /// Validates the definition without I/O. A sink that is never used need not be closed.
    package static func make(_ definition: TargetDefinition) throws(InvalidTarget) -> any EventSink
    {
        switch definition.record.type {
        case .webhook:
            return try WebhookSink(SinkSettings(definition, .webhook))
        case .nats:
            let settings = try SinkSettings(definition, .nats)
            return try BrokerSink(NATSPublisher(settings), settings)
        case .redis:
            let settings = try SinkSettings(definition, .redis)
            return try BrokerSink(RedisPublisher(settings), settings)
        case .kafka:
            return KafkaSink(try KafkaConfiguration(SinkSettings(definition, .kafka)))
        case .s3, .unknown, .UNRECOGNIZED:
            throw InvalidTarget(
                "this type of target takes no events: use webhook, nats, redis or kafka")
        }
    }
}
