import Core
import Foundation
import Messages
import NIOCore
import Synchronization

/// A storage node's side of direct connections, which carry stored ciphertext to gateways without
/// TLS. A peer has at most one, and authenticates it with a one-time token that it obtains through
/// a call over TLS. Thread-safe.
package final class DirectSessions: Sendable {
    private struct Offer {
        let session: UInt64
        /// The token's SHA-256. Comparing digests keeps the timing from revealing the token.
        let digest: [UInt8]
        let expiry: NIODeadline
    }

    private struct State {
        var offers: [NodeID: Offer] = [:]
        var senders: [NodeID: DirectSender] = [:]
    }

    private let state = Mutex(State())

    /// Handles `chunk.direct`: replies with a new session id and its token.
    package func offer(_ call: ServerCall) {
        var random = SystemRandomNumberGenerator()
        let token: [UInt8] = (0..<DirectPreface.tokenBytes).map { _ in random.next() }
        let offer = Offer(
            session: .random(in: 1...UInt64.max, using: &random), digest: Digest.of(token, .sha256),
            expiry: call.eventLoop.now + WireLimits.directTokenLifetime)
        state.withLock { $0.offers[call.peer.node] = offer }
        call.reply(
            ProtoDirectOffer.with {
                $0.session = offer.session
                $0.token = Data(token)
            })
    }

    /// - Returns: `nil` unless the session belongs to the caller and its send queue is not full.
    ///   The bytes must then be sent over TLS.
    package func sender(for call: ServerCall, session: UInt64) -> DirectSender? {
        let sender = state.withLock { $0.senders[call.peer.node] }
        return sender?.session == session && sender?.isWritable == true ? sender : nil
    }

    /// Redeems the token, replaces the peer's previous connection and sends the confirmation. Call
    /// it on the channel's event loop.
    func accept(_ channel: any Channel, token: [UInt8]) throws {
        let digest = Digest.of(token, .sha256)
        let now = channel.eventLoop.now
        let found = state.withLock { state -> (NodeID, DirectSender, former: DirectSender?)? in
            state.offers = state.offers.filter { $0.value.expiry > now }
            guard let (peer, offer) = state.offers.first(where: { $0.value.digest == digest })
            else { return nil }
            state.offers[peer] = nil
            let sender = DirectSender(channel: channel, session: offer.session)
            return (peer, sender, state.senders.updateValue(sender, forKey: peer))
        }
        guard let (peer, sender, former) = found else {
            throw WireFailure(.forbidden, "the token of a direct connection is unknown or expired")
        }
        former?.channel.close(promise: nil)
        channel.closeFuture.whenComplete { [self] _ in
            state.withLock { if $0.senders[peer] === sender { $0.senders[peer] = nil } }
        }
        try channel.pipeline.syncOperations.addHandler(NIOCloseOnErrorHandler())
        channel.writeAndFlush(DirectPreface.frameHeader(transfer: 0, length: 0), promise: nil)
    }
}

/// Sends byte ranges of files on one direct connection, without copying them. Thread-safe.
package final class DirectSender: Sendable {
    let channel: any Channel
    let session: UInt64
    private let queuedBytes = Atomic<Int>(0)

    init(channel: any Channel, session: UInt64) {
        self.channel = channel
        self.session = session
    }

    var isWritable: Bool {
        queuedBytes.load(ordering: .relaxed) < WireLimits.directQueuedBytesMax
    }

    /// A failure closes the connection, which fails the transfer at the receiver.
    ///
    /// - Parameters:
    ///   - range: Should be in the page cache, because the event loop reads it.
    ///   - owner: Keeps the descriptor open. It is retained until the bytes are sent.
    ///   - transfer: The number by which the gateway matches the bytes to its read.
    package func send(
        _ range: Range<Int>, of descriptor: Int32, owner: any AnyObject & Sendable,
        transfer: UInt64
    ) {
        queuedBytes.add(range.count, ordering: .relaxed)
        channel.eventLoop.execute { [self] in
            let handle = NIOFileHandle(_deprecatedTakingOwnershipOfDescriptor: descriptor)
            let sent = channel.eventLoop.makePromise(of: Void.self)
            sent.futureResult.whenComplete { [self] result in
                // Only a handle that was closed throws, and nothing closes this one.
                _ = try? handle.takeDescriptorOwnership()
                withExtendedLifetime(owner) {}
                queuedBytes.subtract(range.count, ordering: .relaxed)
                if case .failure = result { channel.close(promise: nil) }
            }
            let region = FileRegion(
                fileHandle: handle, readerIndex: range.lowerBound, endIndex: range.upperBound)
            let header = DirectPreface.frameHeader(transfer: transfer, length: range.count)
            channel.write(header, promise: nil)
            channel.writeAndFlush(region, promise: sent)
        }
    }
}
