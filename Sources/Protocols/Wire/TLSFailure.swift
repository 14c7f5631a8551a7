import NIOSSL

/// Translates BoringSSL errors into messages for operators.
enum TLSFailure {
    /// The alerts (RFC 8446 section 6.2) with which a peer rejects a certificate.
    private static let refusals = [
        "ALERT_CERTIFICATE", "ALERT_BAD_CERTIFICATE", "ALERT_UNKNOWN_CA",
        "ALERT_UNSUPPORTED_CERTIFICATE", "ALERT_ACCESS_DENIED",
    ]

    /// - Returns: An explanation if the peer rejected this node's certificate; otherwise `nil`.
    static func refusal(_ error: any Error) -> String? {
        guard case BoringSSLError.sslError(let stack) = error,
            stack.contains(where: { entry in refusals.contains { "\(entry)".contains($0) } })
        else { return nil }
        return "the peer does not accept this node's certificate; compare the clocks and "
            + "CLUSTER_SECRET of both; the peer's log says why"
    }
}
