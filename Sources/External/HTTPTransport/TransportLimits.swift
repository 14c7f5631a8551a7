/// Limits on what another system sends back.
package enum TransportLimits {
    /// Bytes of a response body, unless the request sets another limit.
    package static let replyBytesMax = 256 << 10
    /// A longer `Retry-After` is cut to this.
    package static let retryAfterMax = Duration.seconds(120)
    /// Characters of another system's error message that are repeated.
    static let messageCharactersMax = 300
}
