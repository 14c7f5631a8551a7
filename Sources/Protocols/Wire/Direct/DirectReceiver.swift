import NIOCore
import Synchronization

/// An event of one transfer on a direct connection. The bytes are not authenticated.
package enum DirectEvent: Sendable {
    /// A slice of the receive buffer, which must not be retained.
    case bytes(ByteBuffer)
    case end
    case failed
}

/// The gateway's end of a direct connection, on which a storage node sends encrypted chunks without
/// TLS. A read registers a transfer here and requests it over the node protocol. This handler
/// routes the incoming frames to their transfers, and closes the connection if it stalls.
///
/// `@unchecked Sendable`: `header`, `frame` and `hasProgress` are confined to the event loop.
package final class DirectReceiver: ChannelInboundHandler, @unchecked Sendable {
    package typealias InboundIn = ByteBuffer

    private struct Transfer {
        /// `nil` once the bytes are no longer wanted.
        var onEvent: (@Sendable (DirectEvent) -> Void)?
        /// Whether the server has confirmed that it is sending the bytes.
        var isDue = false
        /// The number of stall checks since the transfer became due.
        var age: Int = 0
    }

    private struct State {
        var transfers: [UInt64: Transfer] = [:]
        var lastNumber: UInt64 = 0
        /// Whether the server has accepted the connection's one-time token, by sending a frame.
        var isConfirmed = false
        var isClosed = false
        /// Whether a stall check is scheduled.
        var isCheckScheduled = false
    }

    /// Identifies this connection in the read requests that are sent over TLS.
    package let session: UInt64
    let channel: any Channel
    private let state = Mutex(State())
    private var header = ByteBuffer()
    private var frame: (transfer: UInt64, missingBytes: Int)?
    private var hasProgress = false

    /// Closes the channel unless the server confirms the token in time.
    init(channel: any Channel, session: UInt64) {
        self.channel = channel
        self.session = session
        channel.eventLoop.scheduleTask(in: WireLimits.directTokenLifetime) { [weak self] in
            if self?.state.withLock({ $0.isConfirmed }) == false { channel.close(promise: nil) }
        }
    }

    // MARK: Thread-safe interface

    /// Registers a transfer and returns its number, or `nil` if the connection is not usable.
    package func expect(_ onEvent: @escaping @Sendable (DirectEvent) -> Void) -> UInt64? {
        state.withLock { state in
            guard state.isConfirmed, !state.isClosed,
                state.transfers.count < WireLimits.streamsMax
            else { return nil }
            state.lastNumber += 1
            state.transfers[state.lastNumber] = Transfer(onEvent: onEvent)
            return state.lastNumber
        }
    }

    /// Records that the server is sending this transfer, which is then *due*. The connection is
    /// closed if it stalls.
    package func markDue(_ number: UInt64) {
        let needsCheck = state.withLock { state in
            guard state.transfers[number] != nil else { return false }
            state.transfers[number]?.isDue = true
            return !exchange(&state.isCheckScheduled, with: true)
        }
        if needsCheck { scheduleCheck() }
    }

    /// Stops delivering a transfer's events. If it is due, it still counts for stall detection.
    package func abandon(_ number: UInt64) {
        state.withLock { state in
            state.transfers[number]?.onEvent = nil
            if state.transfers[number]?.isDue == false { state.transfers[number] = nil }
        }
    }

    private func scheduleCheck() {
        channel.eventLoop.scheduleTask(in: WireLimits.directStallInterval) { [self] in
            let oldest = state.withLock { state -> Int? in
                let due = state.transfers.filter { $0.value.isDue }
                for number in due.keys { state.transfers[number]?.age += 1 }
                state.isCheckScheduled = !due.isEmpty
                return due.values.map(\.age).max()
            }
            let isStalled = !exchange(&hasProgress, with: false)
            guard let oldest else { return }
            if isStalled || oldest >= WireLimits.directChecksMax {
                channel.close(promise: nil)
            } else {
                scheduleCheck()
            }
        }
    }

    // MARK: Channel events

    package func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        var input = unwrapInboundIn(data)
        hasProgress = true
        while let (number, missingBytes) = frame ?? readHeader(from: &input) {
            let piece = input.readSlice(length: min(missingBytes, input.readableBytes))
            let left = missingBytes - (piece?.readableBytes ?? 0)
            frame = left > 0 ? (number, left) : nil
            let onEvent = state.withLock { state in
                state.isConfirmed = true
                let transfer = state.transfers[number]
                if left == 0 { state.transfers[number] = nil }
                return transfer?.onEvent
            }
            if let piece, piece.readableBytes > 0 { onEvent?(.bytes(piece)) }
            if left > 0 { return }
            onEvent?(.end)
        }
    }

    private func readHeader(from input: inout ByteBuffer) -> (transfer: UInt64, missingBytes: Int)?
    {
        let count = min(DirectPreface.frameHeaderBytes - header.readableBytes, input.readableBytes)
        header.writeImmutableBuffer(input.readSlice(length: count) ?? ByteBuffer())
        guard
            let (number, length) = header.readMultipleIntegers(
                endianness: .little, as: (UInt64, UInt32).self)
        else { return nil }
        header.clear()
        return (number, Int(length))
    }

    package func errorCaught(context: ChannelHandlerContext, error: any Error) {
        context.close(promise: nil)
    }

    package func channelInactive(context: ChannelHandlerContext) {
        let transfers = state.withLock { state in
            state.isClosed = true
            return exchange(&state.transfers, with: [:])
        }
        for transfer in transfers.values { transfer.onEvent?(.failed) }
    }
}
