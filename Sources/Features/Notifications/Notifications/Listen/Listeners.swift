import Core
import Delivery
import S3
import Synchronization

/// Admits the listeners of one gateway, and ends their streams at shutdown.
package final class Listeners: Sendable {
    /// Counts one listener for as long as it exists.
    final class Slot: Sendable {
        let listeners: Listeners
        private let account: String?

        fileprivate init(_ listeners: Listeners, account: String?) {
            self.listeners = listeners
            self.account = account
        }

        deinit {
            listeners.accounts.withLock { accounts in
                if let index = accounts.firstIndex(of: account) { accounts.remove(at: index) }
            }
        }
    }

    let log: ChangeLog
    let clocks: any Clocks
    let region: String
    let timeline: @Sendable () -> UInt64
    private let countMax: Int
    /// One entry for each listener.
    private let accounts = Mutex<[String?]>([])
    private let isStopping = Atomic(false)

    package init(
        log: ChangeLog, clocks: any Clocks, region: String, requestsInFlightMax: Int,
        timeline: @escaping @Sendable () -> UInt64
    ) {
        self.log = log
        self.clocks = clocks
        self.region = region
        self.timeline = timeline
        countMax = min(ListenLimits.listenersMax, max(1, requestsInFlightMax / 4))
    }

    package func stop() { isStopping.store(true, ordering: .relaxed) }

    func requireRunning() throws(S3Error) {
        guard isStopping.load(ordering: .relaxed) else { return }
        throw S3Error(.serviceUnavailable, "The gateway is shutting down. Listen again.")
    }

    /// - Parameter account: `nil` for an anonymous listener.
    func admit(_ account: String?) throws(S3Error) -> Slot {
        try requireRunning()
        let share =
            account == nil ? ListenLimits.anonymousListenersMax : ListenLimits.accountListenersMax
        let isAdmitted = accounts.withLock { accounts in
            guard accounts.count < countMax, accounts.count(where: { $0 == account }) < share
            else { return false }
            accounts.append(account)
            return true
        }
        guard isAdmitted else {
            throw S3Error(
                .slowDown,
                "The gateway serves at most \(countMax) listeners, and \(share) for this account. "
                    + "Close one, or use a notification target.")
        }
        return Slot(self, account: account)
    }
}
