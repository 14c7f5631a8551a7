import Core
import Foundation

/// Distinguishes an outage of a consumer's destination from a record that can never be delivered.
/// Pure.
struct FailureTracker {
    private struct History {
        var attempts = 0
        var strikes = 0
        /// The consumer's counts at the record's last failure.
        var successes: UInt64
        var recoveries: UInt64
    }

    /// Of the first record of each key, if it has failed.
    private var histories: [Data: History] = [:]
    private var successes: UInt64 = 0
    /// Successes of records that had failed before.
    private var recoveries: UInt64 = 0
    /// Since the last success. Before an outage, the repeats of a record do not count.
    private var failedCalls = 0
    private var hasNewFailure = false
    /// During an outage: when the next call may start.
    private(set) var probeAt: UInt64?
    /// The latest failure and the time of the first, since the last success.
    private(set) var failure: Failure?

    func attempts(of key: Data) -> Int { histories[key]?.attempts ?? 0 }

    mutating func delivered(_ key: Data) {
        successes += 1
        if histories[key] != nil { recoveries += 1 }
        refused(key)
    }

    /// A refusal ends an outage too, since the target has responded.
    mutating func refused(_ key: Data) {
        histories[key] = nil
        failedCalls = 0
        hasNewFailure = false
        probeAt = nil
        failure = nil
    }

    /// A failure is a strike against the record if others have succeeded since its last one, and
    /// none of them needed a retry: an overloaded target fails records at random.
    ///
    /// - Returns: Whether the record should be parked.
    mutating func failed(_ key: Data, _ reason: String, at now: UInt64) -> Bool {
        var history = histories[key] ?? History(successes: successes, recoveries: recoveries)
        let othersSucceeded = history.successes != successes
        if othersSucceeded || history.attempts == 0 { hasNewFailure = true }
        let isStrike = othersSucceeded && history.recoveries == recoveries
        if isStrike { history.strikes += 1 }
        history.attempts += 1
        (history.successes, history.recoveries) = (successes, recoveries)
        histories[key] = history
        failure = Failure(reason: reason, since: failure?.since ?? now)
        return isStrike && history.strikes >= DeliveryLimits.strikesMax
    }

    /// The next probe does not wait for the end of this one, which may be a long transfer.
    mutating func probeStarted(at now: UInt64) { probeAt = now + DeliveryLimits.backoffMax }

    /// After ``failed(_:_:at:)``, if all records of a call have failed.
    mutating func callFailed(wasProbe: Bool, at now: UInt64) {
        defer { hasNewFailure = false }
        guard probeAt == nil ? hasNewFailure : wasProbe else { return }
        failedCalls += 1
        guard failedCalls >= DeliveryLimits.outageCalls else { return }
        probeAt = now + DeliveryLimits.backoff(after: failedCalls - DeliveryLimits.outageCalls)
    }
}

struct Failure: Equatable {
    let reason: String
    let since: UInt64
}

extension String {
    /// On one line, not empty, and cut between two characters.
    func asReason(bytesMax: Int) -> String {
        var bytes = 0
        let scalars = prefix(bytesMax).printable.unicodeScalars.prefix {
            bytes += UTF8.width($0)
            return bytes <= bytesMax
        }
        return scalars.isEmpty ? "no reason was given" : String(scalars)
    }
}
