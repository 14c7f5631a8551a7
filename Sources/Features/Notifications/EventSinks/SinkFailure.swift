import HTTPTransport

/// A failure in words for operators.
struct SinkFailure: Error {
    static let cancelled = SinkFailure("the delivery was cancelled")

    let reason: String
    let cause: ConnectionFailure.Cause

    init(_ reason: String, cause: ConnectionFailure.Cause = .other) {
        self.reason = reason
        self.cause = cause
    }

    init(describing error: any Error) {
        switch error {
        case let failure as SinkFailure: self = failure
        case is CancellationError: self = .cancelled
        default:
            self.init(ConnectionFailure.reason(error), cause: ConnectionFailure.cause(of: error))
        }
    }
}
