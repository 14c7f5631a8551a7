/// The limits of the account that a request counts for.
package protocol RequestThrottle: AnyObject, Sendable {
    /// Whether the request moves object data under a bandwidth limit.
    var isPaced: Bool { get }

    /// Waits until `bytes` may be transferred, but no longer than they take at
    /// ``HTTPLimits/pacedBytesPerSecondMin``.
    func pace(_ bytes: Int) async throws
}
