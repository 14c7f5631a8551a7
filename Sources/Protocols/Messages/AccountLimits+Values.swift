extension ProtoAccountLimits {
    private static let storedBytesRange: ClosedRange<UInt64> = 0...(1 << 62)
    private static let requestRateRange: ClosedRange<UInt64> = 1...1_000_000
    private static let bandwidthRange: ClosedRange<UInt64> = (64 << 10)...(1 << 40)

    /// `nil` is no limit, here and in the properties.
    package init(quota: UInt64?, requestRate: UInt64?, bandwidth: UInt64?) {
        self.init()
        if let quota { storedBytes = quota }
        if let requestRate { requestsPerSecond = requestRate }
        if let bandwidth { bytesPerSecond = bandwidth }
    }

    package var quota: UInt64? { hasStoredBytes ? storedBytes : nil }
    package var requestRate: UInt64? { hasRequestsPerSecond ? requestsPerSecond : nil }
    package var bandwidth: UInt64? { hasBytesPerSecond ? bytesPerSecond : nil }

    package var isUnlimited: Bool { quota == nil && requestRate == nil && bandwidth == nil }

    /// Why these limits cannot be set.
    package var problem: String? {
        if let quota, !Self.storedBytesRange.contains(quota) {
            return "the limit on stored bytes must be at most 4 EiB, not \(quota) bytes"
        }
        if let requestRate, !Self.requestRateRange.contains(requestRate) {
            return "the request rate must be from 1 to 1000000 per second, not \(requestRate)"
        }
        if let bandwidth, !Self.bandwidthRange.contains(bandwidth) {
            return "the bandwidth must be from 64 KiB to 1 TiB per second, not \(bandwidth) bytes"
        }
        return nil
    }
}
