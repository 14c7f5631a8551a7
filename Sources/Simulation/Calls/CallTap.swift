import NIOCore
import Wire

/// A request or one-way message between two nodes, as observed on the network.
struct ObservedCall {
    enum Moment {
        /// The request arrives; the node has yet to read it.
        case asked
        /// Stream data passes, in either direction.
        case streamed
        /// The response, or its head, is sent.
        case answered
    }

    /// The nodes' names.
    let caller: String
    let callee: String
    let method: Method
    let request: ByteBuffer
}

/// The observers of all connections in a run.
struct CallListeners {
    let checker: ResponseChecker
    let durability: DurabilityChecker
    /// `nil` where the scenario has none.
    let rpcFaults: RPCFaultTrigger?
}

/// Decodes the calls on one connection and passes them to the ``CallListeners``.
final class CallTap {
    /// The header bytes between the method and the message.
    private static let requestRestBytes = 6
    private static let messageRestBytes = 2

    private let caller: String
    private let callee: String
    private let listeners: CallListeners
    private let raftListener: ((ByteBuffer) -> Void)?
    private var sentRequests = FrameReader()
    private var requests = FrameReader()
    private var responses = FrameReader()
    private var calls: [UInt32: (call: ObservedCall, check: ResponseChecker.Check?)] = [:]

    init(from caller: String, to callee: String, _ listeners: CallListeners) {
        self.caller = caller
        self.callee = callee
        self.listeners = listeners
        raftListener = listeners.durability.listener(from: caller, to: callee)
    }

    /// Bytes that leave the caller.
    func callerSent(_ bytes: ByteBuffer) {
        guard let raftListener else { return }
        sentRequests.read(bytes) { frame in
            guard frame.kind == .message, let call = call(in: frame, Self.messageRestBytes),
                call.method == .raft
            else { return }
            raftListener(call.request)
        }
    }

    /// Bytes that reach the callee.
    func calleeReceived(_ bytes: ByteBuffer) {
        requests.read(bytes) { frame in
            switch frame.kind {
            case .request:
                guard let call = call(in: frame, Self.requestRestBytes) else { return }
                calls[frame.stream] = (call, listeners.checker.check(for: call))
                listeners.rpcFaults?.observe(call, .asked)
            case .message:
                guard let rpcFaults = listeners.rpcFaults,
                    let call = call(in: frame, Self.messageRestBytes)
                else { return }
                rpcFaults.observe(call, .asked)
            case .data:
                guard let call = calls[frame.stream]?.call else { return }
                listeners.rpcFaults?.observe(call, .streamed)
            case .cancel: calls[frame.stream] = nil
            case .reply, .failure: break
            }
        }
    }

    /// Bytes that leave the callee.
    func calleeSent(_ bytes: ByteBuffer) {
        responses.read(bytes) { frame in
            guard let (call, check) = calls[frame.stream] else { return }
            if frame.isEnd { calls[frame.stream] = nil }
            if frame.kind == .reply { check?(frame.payload) }
            listeners.rpcFaults?.observe(call, frame.kind == .data ? .streamed : .answered)
        }
    }

    private func call(in frame: FrameReader.Frame, _ restBytes: Int) -> ObservedCall? {
        var payload = frame.payload
        guard let method = payload.readInteger(endianness: .little, as: UInt16.self),
            payload.readSlice(length: restBytes) != nil
        else { return nil }
        return ObservedCall(
            caller: caller, callee: callee, method: Method(rawValue: method), request: payload)
    }
}
