import Messages
import Synchronization

/// Has each consumer's destination checked before a delivery: at first, after a failure or a pause,
/// and every few seconds. Deliveries that arrive during a check share its result.
final class CheckedDestinations: Sendable {
    private struct Entry {
        /// `nil` during a check.
        var result: Result<DestinationFacts, ReplicationError>?
        var checked = ContinuousClock.now
        var used = ContinuousClock.now
    }

    private enum Step {
        case check, wait
        case use(Result<DestinationFacts, ReplicationError>)
    }

    private let entries = Mutex<[ProtoConsumerAddress: Entry]>([:])

    func facts(
        for consumer: ProtoConsumerAddress, check: () async throws -> DestinationFacts
    ) async throws -> DestinationFacts {
        let began = ContinuousClock.now
        while true {
            switch step(for: consumer, began: began) {
            case .use(let result): return try result.get()
            case .wait: try await Task.sleep(for: ReplicationLimits.turnPause)
            case .check:
                let result: Result<DestinationFacts, ReplicationError>
                do {
                    result = .success(try await check())
                } catch {
                    result = .failure(.failed(ReplicationError(error).reason))
                }
                entries.withLock { $0[consumer] = Entry(result: result) }
                return try result.get()
            }
        }
    }

    func noteDelivery(for consumer: ProtoConsumerAddress, hasFailed: Bool) {
        entries.withLock { entries in
            guard case .success? = entries[consumer]?.result else { return }
            if hasFailed { entries[consumer] = nil } else { entries[consumer]?.used = .now }
        }
    }

    private func step(for consumer: ProtoConsumerAddress, began: ContinuousClock.Instant) -> Step {
        entries.withLock { entries in
            if let entry = entries[consumer] {
                guard let result = entry.result else { return .wait }
                if entry.checked >= began { return .use(result) }
                if case .success = result, began < entry.checked + ReplicationLimits.settingsAge,
                    began < entry.used + ReplicationLimits.checkAfterIdle
                {
                    return .use(result)
                }
            }
            if entries.count >= ReplicationLimits.buckets { entries.removeAll() }
            entries[consumer] = Entry()
            return .check
        }
    }
}
