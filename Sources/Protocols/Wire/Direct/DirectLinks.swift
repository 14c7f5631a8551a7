import Core
import Logging
import Messages
import NIOCore
import NIOPosix
import Synchronization

/// A gateway's direct connections, one for each storage node. If the setting `DIRECT_READS` is on,
/// they carry chunks, which are already encrypted, without TLS. A read never waits for one: until
/// it is established, and for a while after a failure, chunks arrive over TLS. Thread-safe.
package final class DirectLinks: Sendable {
    private enum Link {
        case connecting
        case open(DirectReceiver)
        /// No connection is attempted before this time.
        case retryDeferred(until: NIODeadline)
    }

    private struct State {
        var links: [NodeID: Link] = [:]
        var isShutDown = false
    }

    private let state = Mutex(State())

    /// - Returns: `nil` if there is no connection. One is then attempted in the background, unless
    ///   a recent attempt failed.
    func receiver(from node: NodeID, in pool: WirePool) -> DirectReceiver? {
        let (receiver, connects) = state.withLock { state -> (DirectReceiver?, Bool) in
            switch state.links[node] {
            case .open(let receiver): return (receiver, false)
            case .connecting: return (nil, false)
            case .retryDeferred(let until) where pool.now < until: return (nil, false)
            case .retryDeferred, nil:
                state.links[node] = .connecting
                return (nil, !state.isShutDown)
            }
        }
        if connects { requestOffer(from: node, pool) }
        return receiver
    }

    func shutdown() {
        let links = state.withLock { state in
            state.isShutDown = true
            return state.links.values
        }
        for case .open(let receiver) in links { receiver.channel.close(promise: nil) }
    }

    /// Requests a session and its one-time token over TLS, then connects.
    private func requestOffer(from node: NodeID, _ pool: WirePool) {
        let configuration = pool.configuration
        // A node in this process needs no direct connection: it passes buffers by reference.
        guard let address = configuration.addressOf(node), let endpoint = HostPort(address),
            address != configuration.localNodes?.address
        else { return deferRetry(of: node, pool) }
        let deadline = pool.now + WireLimits.directTokenLifetime
        pool.call(.directOffer, to: node, ByteBuffer(), deadline: deadline) { [self] result in
            do {
                guard let offer = try result.get().decoded(as: ProtoDirectOffer.self) else {
                    throw WireError.malformedReply("the message cannot be decoded")
                }
                connect(to: node, at: endpoint, offer, pool)
            } catch {
                connectionFailed(node, "\(error)", pool)
            }
        }
    }

    private func connect(
        to node: NodeID, at endpoint: HostPort, _ offer: ProtoDirectOffer, _ pool: WirePool
    ) {
        let loop = pool.configuration.group.next()
        let buffers = FixedSizeRecvByteBufferAllocator(capacity: WireLimits.directBufferBytes)
        ClientBootstrap(group: loop)
            .connectTimeout(pool.configuration.settings.connectTimeout)
            .resolver(NameResolver(loop: loop))
            .channelOption(.recvAllocator, value: buffers)
            .connect(host: endpoint.host, port: endpoint.port)
            .flatMapThrowing { [self] channel in
                let receiver = DirectReceiver(channel: channel, session: offer.session)
                try channel.pipeline.syncOperations.addHandler(receiver)
                let preface = DirectPreface(node: node, token: Array(offer.token))
                channel.writeAndFlush(preface.bytes, promise: nil)
                let isShutDown = state.withLock { state in
                    state.links[node] = .open(receiver)
                    return state.isShutDown
                }
                if isShutDown { channel.close(promise: nil) }
                return channel
            }
            .flatMap(\.closeFuture)
            .whenComplete { [self] result in
                switch result {
                case .success: connectionFailed(node, "the connection was closed or stalled", pool)
                case .failure(let error): connectionFailed(node, "\(error)", pool)
                }
            }
    }

    private func connectionFailed(_ node: NodeID, _ reason: String, _ pool: WirePool) {
        deferRetry(of: node, pool)
        guard !state.withLock({ $0.isShutDown }) else { return }
        pool.configuration.logger.info(
            "no direct connection to a storage node: reading over TLS",
            metadata: ["node": "\(node)", "reason": "\(reason)"])
    }

    /// Records when a connection to the node may next be attempted. Does not block, and starts no
    /// timer: the first read after that time makes the attempt.
    private func deferRetry(of node: NodeID, _ pool: WirePool) {
        let until = pool.now + WireLimits.directRetryDelay
        state.withLock { $0.links[node] = .retryDeferred(until: until) }
    }
}
