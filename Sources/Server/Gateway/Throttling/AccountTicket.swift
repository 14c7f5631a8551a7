import Core
import HTTPServer
import ObjectStore
import Synchronization

/// One request's claim on its account's allowance. Thread-safe.
final class AccountTicket: RequestThrottle {
    private enum State: Equatable {
        case pending, admitted, ended
        case refused(AccountLimit)
    }

    let throttle: AccountThrottle
    private let bytesPerSecond: Int?
    private let state = Mutex(State.pending)

    init(_ throttle: AccountThrottle, isTransfer: Bool) {
        self.throttle = throttle
        bytesPerSecond = isTransfer ? throttle.current.bandwidth?.perSecond : nil
    }

    var isPaced: Bool { bytesPerSecond != nil }

    func transfer(isCopy: Bool) -> PacedTransfer? {
        bytesPerSecond.map { rate in
            PacedTransfer(
                share: throttle.memory,
                streamsMax: max(1, rate / ThrottleLimits.streamBytesPerSecond),
                timeout: isCopy ? ThrottleLimits.copyQueueTimeout : ThrottleLimits.queueTimeout,
                pace: { [self] in try await pace($0) })
        }
    }

    /// The limit by which an earlier ``admit()`` refused the request.
    var refusal: AccountLimit? {
        state.withLock { if case .refused(let limit) = $0 { limit } else { nil } }
    }

    /// What ``admit()`` would return now.
    var expectedRefusal: AccountLimit? {
        guard state.withLock({ $0 == .pending }) else { return refusal }
        return throttle.current.refusal(isPaced: isPaced, at: throttle.clocks.monotonic)
    }

    /// Counts the request once, however often it is called.
    func admit() -> AccountLimit? {
        state.withLock { state in
            guard state == .pending else { return }
            let limit = throttle.change { $0.begin(isPaced: isPaced, at: $1) }
            state = limit.map(State.refused) ?? .admitted
        }
        return refusal
    }

    func end() {
        state.withLock { state in
            if state == .admitted {
                throttle.change { allowance, _ in allowance.end(isPaced: isPaced) }
            }
            state = .ended
        }
    }

    func pace(_ bytes: Int) async throws {
        for start in stride(from: 0, to: bytes, by: HTTPLimits.pacedPieceBytes) {
            let piece = min(bytes - start, HTTPLimits.pacedPieceBytes)
            let delay = throttle.change { $0.pace(piece, at: $1) }
            if delay > 0 { try await throttle.clocks.sleep(for: .milliseconds(delay)) }
        }
    }
}
