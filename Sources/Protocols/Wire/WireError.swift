/// An error that a server sends to the caller in a FAILURE frame.
package struct WireFailure: Error, Hashable, Sendable {
    package enum Code: UInt16, Sendable, CaseIterable {
        /// A bug or a failed dependency on the server. The call may have run.
        case internalError = 1
        /// The server does not know the method. The call did not run.
        case unknownMethod = 2
        /// The caller may not use the method. The call did not run.
        case forbidden = 3
        /// The request is malformed or exceeds a limit. The call did not run.
        case badRequest = 4
        /// The server has reached a limit. The call did not run; retry later or on another node.
        case overloaded = 5
        /// The server is starting, stopping or not in the cluster. The call did not run.
        case unavailable = 6
        /// The deadline passed at the server; the call may have run.
        case deadlinePassed = 7
        /// The caller cancelled; the call may have run.
        case cancelled = 8
    }

    package let code: Code
    package let text: String

    package init(_ code: Code, _ text: String = "") {
        self.code = code
        self.text = text
    }

    package var mayHaveRun: Bool {
        switch code {
        case .internalError, .deadlinePassed, .cancelled: true
        case .unknownMethod, .forbidden, .badRequest, .overloaded, .unavailable: false
        }
    }
}

/// The reason that a call failed. If ``mayHaveRun`` is true, only an idempotent request is safe to
/// retry.
package enum WireError: Error, Hashable, Sendable {
    /// No connection, or no address known. The request was not sent.
    case unreachable(String)
    /// The connection broke after the request was sent.
    case connectionLost(String)
    /// No response arrived before the deadline.
    case deadlinePassed(mayHaveRun: Bool)
    /// The handshake failed: certificate, cluster, version or identity. The request was not sent.
    case refused(String)
    /// The peer is a coordinator of an earlier incarnation. The request was not sent.
    case superseded(String)
    /// The server responded with an error.
    case remote(WireFailure)
    /// The caller's task or stream was cancelled.
    case cancelled(mayHaveRun: Bool)
    /// This node has reached a limit. The request was not sent.
    case overloaded
    /// The response could not be decoded.
    case malformedReply(String)

    /// Whether the server may have executed the request.
    package var mayHaveRun: Bool {
        switch self {
        case .unreachable, .refused, .superseded, .overloaded: false
        case .connectionLost, .malformedReply: true
        case .deadlinePassed(let mayHaveRun), .cancelled(let mayHaveRun): mayHaveRun
        case .remote(let failure): failure.mayHaveRun
        }
    }
}

extension WireError: CustomStringConvertible {
    package var description: String {
        switch self {
        case .unreachable(let reason): "unreachable (\(reason))"
        case .connectionLost(let reason): "connection lost (\(reason))"
        case .deadlinePassed: "request timed out"
        case .refused(let reason), .superseded(let reason): "the handshake failed: \(reason)"
        case .remote(let failure): "the peer returned an error (\(failure))"
        case .cancelled: "the call was cancelled"
        case .overloaded: "too many calls in flight"
        case .malformedReply(let reason): "malformed response (\(reason))"
        }
    }
}

extension WireFailure: CustomStringConvertible {
    package var description: String { text.isEmpty ? "\(code)" : "\(code): \(text)" }
}

extension WireFailure.Code: CustomStringConvertible {
    package var description: String {
        switch self {
        case .internalError: "internal error"
        case .unknownMethod: "unknown method"
        case .forbidden: "forbidden"
        case .badRequest: "bad request"
        case .overloaded: "overloaded"
        case .unavailable: "unavailable"
        case .deadlinePassed: "deadline exceeded"
        case .cancelled: "cancelled"
        }
    }
}
