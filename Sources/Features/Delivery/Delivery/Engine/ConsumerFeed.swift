import Core
import Logging
import Messages
import ObjectStore
import Synchronization

/// This gateway's copy of the consumers that have a target, kept by one long poll for each range.
final class ConsumerFeed: Sendable {
    /// Gets `nil` for a consumer that is gone. It must not call the feed.
    typealias Observer = @Sendable (ConsumerKey, ProtoConsumer?) -> Void

    private struct State {
        /// By range and target.
        var consumers: [BucketID: [String: [ConsumerKey: ProtoConsumer]]] = [:]
        var observers: [String: Observer] = [:]
    }

    private let log: ChangeLog
    private let logger: Logger
    private let state = Mutex(State())

    init(_ log: ChangeLog, logger: Logger) {
        self.log = log
        self.logger = logger
    }

    /// Replaces the target's observer, and calls the new one with each of its consumers.
    func observe(_ target: String, _ observer: Observer?) {
        state.withLock {
            $0.observers[target] = observer
            for range in $0.consumers.values {
                for (key, consumer) in range[target] ?? [:] { observer?(key, consumer) }
            }
        }
    }

    func consumers(of target: String) -> [(key: ConsumerKey, value: ProtoConsumer)] {
        state.withLock { $0.consumers.values.flatMap { $0[target] ?? [:] } }
    }

    func hasWork(for target: String) -> Bool {
        state.withLock {
            $0.consumers.values.contains { $0[target]?.values.contains(where: \.hasWork) == true }
        }
    }

    /// Runs until cancelled.
    ///
    /// - Parameter isOurs: Whether this gateway delivers to the target, or is the first that would.
    func follow(_ range: BucketID, isOurs: (String) -> Bool) async {
        let clocks = log.clocks
        var query = ProtoListConsumers()
        query.waitMs = ChangeLog.waitMillisecondsMax
        var relistAt: UInt64?
        var pause: UInt64
        repeat {
            do {
                if let relistAt, clocks.now >= relistAt { query.since = 0 }
                let list = try await log.list(query, in: range)
                let isFull = list.isFull || query.since == 0
                let targets = apply(list.consumers, isFull: isFull, in: range)
                if isFull { relistAt = nil }
                if relistAt == nil, list.consumers.contains(where: { $0.backlog > 0 }) {
                    relistAt = clocks.now + DeliveryLimits.relistPause
                }
                query.since = list.revision < query.since ? 0 : list.revision
                let isUrgent = targets.contains(where: isOurs) || list.consumers.isEmpty
                pause = isUrgent ? DeliveryLimits.pollPause : DeliveryLimits.standbyPollPause
            } catch {
                logger.debug(
                    "cannot list the change log's consumers", metadata: ["error": "\(error.reason)"]
                )
                pause = DeliveryLimits.standbyPollPause
            }
        } while await clocks.pause(pause)
    }

    /// - Returns: The targets that have consumers in the range.
    private func apply(_ list: [ProtoConsumer], isFull: Bool, in range: BucketID) -> [String] {
        state.withLock { state in
            let former = isFull ? state.consumers.removeValue(forKey: range) : nil
            var current = state.consumers.removeValue(forKey: range) ?? [:]
            let changed = list.filter { $0.spec.kind != .watch }.map {
                (ConsumerKey($0, in: range), $0)
            }
            for (key, consumer) in changed {
                current[consumer.spec.target, default: [:]][key] = consumer
            }
            for (target, consumers) in former ?? [:] {
                for key in consumers.keys where current[target]?[key] == nil {
                    state.observers[target]?(key, nil)
                }
            }
            for (key, consumer) in changed { state.observers[consumer.spec.target]?(key, consumer) }
            state.consumers[range] = current
            return Array(current.keys)
        }
    }
}

extension ObjectStoreError {
    /// Of a failed call of the ``ChangeLog``.
    var reason: String {
        switch self {
        case .slowDown(let cause): cause.description
        case .uncertain(let text), .damaged(let text): text
        case .noSuchBucket: "the bucket or its configuration was removed"
        default: "\(self)"
        }
    }
}
