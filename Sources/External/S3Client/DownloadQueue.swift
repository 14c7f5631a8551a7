import AsyncHTTPClient
import NIOCore
import NIOHTTP1
import Synchronization

/// Passes a response from the event loop to a ``Download``, and stops reading the socket when full.
///
/// The HTTP client's own read timeout cannot serve: it also runs while the reader is paused.
final class DownloadQueue: HTTPClientResponseDelegate, Sendable {
    typealias Part = HTTPClientResponsePart
    typealias Request = HTTPClient.Task<Void>

    static let bytesMax = 256 << 10

    private struct State {
        var parts = CircularBuffer<Part>(initialCapacity: 4)
        var bytes = 0
        /// Follows the parts.
        var outcome: Result<Part, any Error>?
        var reader: CheckedContinuation<Part, any Error>?
        var waitingSince = NIODeadline.distantPast
        var space: EventLoopPromise<Void>?
        var request: Request?
        var timer: RepeatedTask?

        mutating func take() -> Result<Part, any Error>? {
            guard let part = parts.popFirst() else { return outcome }
            if case .body(let buffer) = part { bytes -= buffer.readableBytes }
            return .success(part)
        }
    }

    private let state = Mutex(State())
    private let idleLimit: TimeAmount

    init(idleLimit: Duration) { self.idleLimit = TimeAmount(idleLimit) }

    func watch(_ request: Request) {
        let period = TimeAmount.nanoseconds(idleLimit.nanoseconds / 4)
        let timer = request.eventLoop.scheduleRepeatedTask(initialDelay: period, delay: period) {
            [self] _ in
            let isLate = state.withLock { $0.reader != nil && $0.waitingSince + idleLimit < .now() }
            if isLate { abort(Download.Timeout()) }
        }
        update { ($0.request, $0.timer) = (request, timer) }
    }

    func next() async throws -> Part {
        try await withTaskCancellationHandler {
            try await withCheckedThrowingContinuation { reader in
                update {
                    precondition($0.reader == nil, "a download has one reader")
                    ($0.reader, $0.waitingSince) = (reader, .now())
                }
            }
        } onCancel: {
            abort(CancellationError())
        }
    }

    /// Closes the connection, unless the response is complete.
    func abort(_ error: any Error) {
        let request = state.withLock { $0.request }
        end(.failure(error))
        request?.cancel()
    }

    func didReceiveHead(task: Request, _ head: HTTPResponseHead) -> EventLoopFuture<Void> {
        update { if $0.outcome == nil { $0.parts.append(.head(head)) } }
        return task.eventLoop.makeSucceededVoidFuture()
    }

    func didReceiveBodyPart(task: Request, _ buffer: ByteBuffer) -> EventLoopFuture<Void> {
        let space = task.eventLoop.makePromise(of: Void.self)
        update {
            $0.space = space
            guard $0.outcome == nil else { return }
            $0.parts.append(.body(buffer))
            $0.bytes += buffer.readableBytes
        }
        return space.futureResult
    }

    func didReceiveError(task: Request, _ error: any Error) { end(.failure(error)) }

    func didFinishRequest(task: Request) { end(.success(.end(nil))) }

    private func end(_ outcome: Result<Part, any Error>) {
        update { $0.outcome = $0.outcome ?? outcome }
    }

    /// Applies a change, and then wakes each side that can continue, outside the lock.
    private func update(_ change: (inout State) -> Void) {
        let (reader, part, space, timer) = state.withLock { state in
            change(&state)
            let part = state.reader == nil ? nil : state.take()
            let hasEnded = state.outcome != nil
            if hasEnded { state.request = nil }
            return (
                part == nil ? nil : state.reader.take(), part,
                hasEnded || state.bytes < Self.bytesMax ? state.space.take() : nil,
                hasEnded ? state.timer.take() : nil
            )
        }
        if let part { reader?.resume(with: part) }
        space?.succeed()
        timer?.cancel()
    }
}
