import Delivery
import NIOSSL

/// The protocol of a broker. After an error the connection is not used again.
protocol BrokerPublisher: Sendable {
    /// What the handshake has established.
    associatedtype Session: Sendable

    var url: BrokerURL { get }

    func handshake(_ connection: inout BrokerConnection, tls: NIOSSLContext?) async throws
        -> Session

    /// Sets each message's outcome when it is known, so that an error keeps the earlier ones.
    func publish(
        _ messages: [EventMessage], on connection: inout BrokerConnection, _ session: Session,
        outcomes: inout [DeliveryOutcome?]
    ) async throws

    /// Checks that a message would be accepted, without storing one.
    func probe(_ connection: inout BrokerConnection, _ session: Session) async throws
}
