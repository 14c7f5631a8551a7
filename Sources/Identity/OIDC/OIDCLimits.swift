/// Every bound of this module. docs/access/single-sign-on.md states them.
package enum OIDCLimits {
    /// About a thousand groups fit.
    package static let tokenBytesMax = 64 << 10
    static let subjectBytesMax = 512
    /// Claims that are nested more deeply, or have a longer path, are not read.
    static let claimDepthMax = 4
    static let claimNameBytesMax = 256
    /// How far the provider's clock may be ahead. There is no allowance after `exp`.
    static let clockSkewSeconds = 60.0

    /// One request to a provider, from connecting to the last byte.
    static let requestTime = Duration.seconds(3)
    static let responseBytesMax = 512 << 10
    static let keysMax = 100
    /// Authorization codes that a gateway is redeeming at one provider at once.
    static let redemptionsMax = 32

    /// Keys are fetched this often, which is when a withdrawn key stops working.
    static let refreshMilliseconds: UInt64 = 60_000
    static let retryMilliseconds: UInt64 = 3_000
    /// Keys are used for this long after a fetch, even if later fetches fail.
    static let keyAgeMillisecondsMax: UInt64 = 900_000
    /// Requests cause this many fetches in a row, and then one in each interval.
    static let demandBurst: UInt64 = 3
    static let demandIntervalMilliseconds: UInt64 = 5_000
}
