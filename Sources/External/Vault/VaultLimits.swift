/// Bounds of the Vault client.
package enum VaultLimits {
    /// From connecting to the last byte of the response.
    static let requestTime = Duration.seconds(3)
    static let connectionsMax = 16
    /// Including those that wait for a connection.
    static let requestsInFlightMax = 512
    static let replyBytesMax = 64 << 10
    /// After a failure, the time until Vault is asked again.
    package static let retryPause = Duration.seconds(1)
    /// Until credentials that were refused are sent again. Changed ones are sent at once.
    static let loginPause = Duration.seconds(10)
    /// Between the look-ups of a new token, which a standby may not know yet.
    static let standbyPauses: [Duration] = [.milliseconds(100), .milliseconds(400), .seconds(1)]
    static let renewalPauseMin = Duration.milliseconds(250)
    static let secretBytesMax = 16 << 10
    /// Enough for a data key under RSA-4096.
    package static let ciphertextBytesMax = 1_024
    package static let keyNameBytesMax = 128
    /// Of Vault's own error text.
    static let detailLengthMax = 160
}
