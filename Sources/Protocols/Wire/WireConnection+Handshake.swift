import Core
import Logging
import Messages
import NIOCore
import NIOTLS

/// The HELLO exchange that follows the TLS handshake, keep-alive PINGs, and graceful closing.
extension WireConnection {
    /// Whether `event` is a completed TLS handshake. If ALPN did not select the node protocol, this
    /// closes the connection and returns `false`.
    func isHandshakeCompleted(_ event: Any) -> Bool {
        guard case .handshakeCompleted(let negotiated) = event as? TLSUserEvent else {
            return false
        }
        if negotiated != Handshake.alpn {
            close(.refused("the peer did not agree to \(Handshake.alpn)"))
            return false
        }
        return true
    }

    /// Starts the HELLO exchange. The client sends its HELLO first.
    func startHandshake() {
        guard state == .handshaking else { return }
        guard certificate.identity != nil else {
            // A resumed TLS session would present no certificate.
            refuse("the peer presented no certificate")
            return
        }
        if case .client(let client) = side {
            ownCluster = client.cluster
            writeHello(
                Handshake.hello(
                    identity: client.identity, cluster: client.cluster, lane: client.lane,
                    settings: settings))
        }
    }

    private func writeHello(_ hello: ProtoHello) {
        var hello = hello
        switch side {
        case .client(let client): hello.incarnation = client.incarnation
        case .server(let server): hello.incarnation = server.incarnation.value
        }
        ownHello = hello
        Preface.write(into: &out)
        write(.hello, payload: ByteBuffer(message: hello))
    }

    func receiveHello(_ payload: ByteBuffer) throws(FrameError) {
        guard let hello = payload.decoded(as: ProtoHello.self) else { throw .malformed(.hello) }
        guard let identity = certificate.identity else {
            refuse("the peer presented no certificate")
            return
        }
        do throws(HandshakeRefusal) {
            switch side {
            case .client(let client):
                guard ownHello != nil else { throw HandshakeRefusal(text: "hello before TLS") }
                if !hello.refusal.isEmpty {
                    throw HandshakeRefusal(text: "the peer refused this node: \(hello.refusal)")
                }
                peerCluster = try Handshake.check(
                    hello, certificate: identity, cluster: client.cluster,
                    expected: client.expected)
            case .server(let server):
                ownCluster = server.cluster()
                peerCluster = try Handshake.check(
                    hello, certificate: identity, cluster: ownCluster, expected: nil)
                try server.admit(identity, self)
                writeHello(server.hello(cluster: ownCluster, lane: .control, settings: settings))
            }
        } catch {
            refuse(error.text)
            return
        }
        completeHandshake(hello, identity)
    }

    private func completeHandshake(_ hello: ProtoHello, _ identity: PeerIdentity) {
        peer = identity
        peerIncarnation = hello.incarnation
        sendWindow = Int(hello.connectionWindow)
        peerStreamWindow = Int(hello.streamWindow)
        peerMessageBytesMax = Int(hello.messageBytesMax)
        decoder.lengthMax = settings.messageBytesMax + WireLimits.requestHeadBytes
        handshakeTimer?.cancel()
        handshakeTimer = nil
        state = .ready
        if !isInProcess { startTicking() }
        guard case .client(let client) = side else { return }
        if client.roundTrips.isEnabled { ping(at: eventLoop.now) }
        client.onReady(self)
    }

    /// Logs the refusal and closes. A server first sends the reason to an authenticated peer.
    private func refuse(_ text: String) {
        warn("node protocol handshake refused", text)
        if case .server(let server) = side, certificate.identity != nil {
            var hello = server.hello(cluster: nil, lane: .control, settings: settings)
            hello.refusal = text
            writeHello(hello)
            flush()
        }
        close(.refused(text))
    }

    // MARK: Liveness

    /// Starts the periodic ``tick(_:)``.
    private func startTicking() {
        let now = eventLoop.now
        lastReceived = now
        lastUsed = now
        lastTick = now
        scheduleTick()
    }

    func scheduleTick() {
        // Align ticks to multiples of the interval, so that one wake-up serves all connections of
        // the event loop.
        let interval = UInt64(settings.pingInterval.nanoseconds)
        let next = (eventLoop.now.uptimeNanoseconds / interval + 1) * interval
        ticker = schedule(.tick, at: .uptimeNanoseconds(next))
    }

    /// Closes the connection if the peer is unresponsive. A client also closes it when idle, and
    /// sends PINGs.
    func tick(_ now: NIODeadline) {
        // A late tick means that this process was paused and has not yet read what the peer sent
        // meanwhile. Do not count that time against the peer.
        if now - lastTick > settings.pingInterval * 2 { lastReceived = now }
        lastTick = now
        let sinceLastReceived = now - lastReceived
        if case .client(let client) = side {
            if sinceLastReceived >= settings.unresponsiveTimeout {
                close(.connectionLost("the peer is unresponsive"))
            } else if streams.isEmpty, now - lastUsed >= settings.idleTimeout {
                close(.connectionLost("idle"))
            } else if sinceLastReceived >= settings.pingInterval
                || client.roundTrips.isEnabled && now - lastUsed < settings.pingInterval
            {
                ping(at: now)
            }
        } else if sinceLastReceived >= settings.unresponsiveTimeout + settings.pingInterval * 2 {
            close(.connectionLost("the peer is unresponsive"))
        }
    }

    private func ping(at now: NIODeadline) {
        write(.ping, headBytes: 8) { $0.writeInteger(now.uptimeNanoseconds, endianness: .little) }
    }

    func receivePong(_ payload: inout ByteBuffer) {
        let now = eventLoop.now
        guard case .client(let client) = side, let peer,
            let sent = payload.readInteger(endianness: .little, as: UInt64.self),
            sent <= now.uptimeNanoseconds
        else { return }
        client.roundTrips.record(now - .uptimeNanoseconds(sent), to: peer.node)
    }

    /// Server: sends GOAWAY, lets the calls in flight finish and refuses new ones.
    func drain() {
        guard state == .ready else {
            close(.connectionLost("the node is stopping"))
            return
        }
        state = .draining
        write(.goAway)
        flush()
        closeIfDrained()
    }

    /// Client: opens no more calls, and closes once those in flight have finished.
    func retire() {
        guard state == .ready else { return }
        state = .draining
        closeIfDrained()
    }
}
