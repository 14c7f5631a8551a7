import Core
import S3

extension Authenticator {
    /// For a bearer token that a client has signed with the secret of a long-term key.
    ///
    /// - Returns: `nil` if the key is unknown or has not signed it.
    package func authenticate(bearerOf accessKey: String, isSigned: (_ secret: String) -> Bool)
        throws(S3Error) -> Identity?
    {
        guard let entry = keys.entry(accessKey), isSigned(entry.secret) else { return nil }
        let identity = Identity(
            proof: SigV4Proof(unsignedPayloadOf: accessKey), keyID: accessKey, entry: entry,
            signature: Identity.version2Header)
        try checkStillValid(identity)
        entry.lastUse?.milliseconds.store(clocks.wall.milliseconds, ordering: .relaxed)
        return identity
    }
}

extension Authenticator.Identity {
    /// For a response without an end, which must not outlast temporary credentials.
    package func hasExpired(at now: WallTime) -> Bool { session.map { now >= $0.expires } ?? false }
}
