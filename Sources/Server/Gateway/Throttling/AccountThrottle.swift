import Core
import ObjectStore
import Synchronization

/// An ``AccountAllowance`` with its lock and its clock. Thread-safe.
final class AccountThrottle: Sendable {
    let account: String
    let memory: MemoryShare
    let clocks: any Clocks
    private let allowance: Mutex<AccountAllowance>
    private let needsReport: @Sendable (AccountThrottle) -> Void

    /// - Parameter needsReport: Called for the first consumption since the last report.
    init(
        account: String, gatewayRequestsMax: Int, gatewayMemoryBytes: Int, clocks: any Clocks,
        needsReport: @escaping @Sendable (AccountThrottle) -> Void
    ) {
        self.account = account
        self.clocks = clocks
        self.needsReport = needsReport
        allowance = Mutex(AccountAllowance(gatewayRequestsMax: gatewayRequestsMax))
        memory = MemoryShare(
            bytes: gatewayMemoryBytes / ThrottleLimits.gatewayShare, clocks: clocks)
    }

    var current: AccountAllowance { allowance.withLock { $0 } }

    func change<Value: Sendable>(_ body: (inout AccountAllowance, MonotonicTime) -> Value) -> Value
    {
        let (value, isFirst) = allowance.withLock { allowance in
            let hadUnreported = allowance.hasUnreported
            let value = body(&allowance, clocks.monotonic)
            return (value, !hadUnreported && allowance.hasUnreported)
        }
        if isFirst { needsReport(self) }
        return value
    }
}
