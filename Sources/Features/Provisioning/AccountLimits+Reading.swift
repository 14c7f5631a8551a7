import AdminAPI
import Messages

extension Field {
    func accountLimits() throws(ProvisionProblem) -> AccountLimitsChange {
        try expect(["size", "requests", "bandwidth"])
        var change = AccountLimitsChange()
        if let size = self["size"] { change.bytes = .some(try size.limit(isSize: true)) }
        if let rate = self["requests"] {
            change.requestsPerSecond = .some(try rate.limit(isSize: false))
        }
        if let rate = self["bandwidth"] {
            change.bytesPerSecond = .some(try rate.limit(isSize: true))
        }
        if let text = change.applied(to: AccountLimits()).stored.problem {
            throw problem(text, "use such a value, or none")
        }
        return change
    }

    private func limit(isSize: Bool) throws(ProvisionProblem) -> UInt64? {
        value.text == "none" ? nil : UInt64(try isSize ? size() : whole())
    }
}

extension AccountLimits {
    package init(_ stored: ProtoAccountLimits) {
        self.init(
            bytes: stored.quota, requestsPerSecond: stored.requestRate,
            bytesPerSecond: stored.bandwidth)
    }

    package var stored: ProtoAccountLimits {
        ProtoAccountLimits(quota: bytes, requestRate: requestsPerSecond, bandwidth: bytesPerSecond)
    }
}
