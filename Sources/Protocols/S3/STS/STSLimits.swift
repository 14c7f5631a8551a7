/// The limits of temporary credentials.
package enum STSLimits {
    /// The body of a request: a session policy that is percent-encoded throughout fits.
    package static let bodyBytesMax = 16 << 10
    /// The body of AssumeRoleWithWebIdentity, which also has an identity token.
    package static let webIdentityBodyBytesMax = 80 << 10
    /// A token with the largest session policy fits.
    static let tokenBytesMax = 4 << 10
    /// `DurationSeconds` of AssumeRole without a role, as in MinIO.
    static let roleSeconds = 900...365 * 86_400
    static let roleSecondsDefault = 3600
    /// The longest session of a role or a federated user, and one obtained with another, as in AWS.
    package static let roleSessionSecondsMax = 12 * 3600
    package static let chainedSecondsMax = 3600
    /// `DurationSeconds` of GetSessionToken, as in AWS.
    static let sessionSeconds = 900...36 * 3600
    static let sessionSecondsDefault = 12 * 3600
    /// Session tags, as in AWS.
    static let tagsMax = 50
    static let parametersMax = 3 * tagsMax + 20
    /// The end of the year 9999.
    static let expiryMillisecondsMax: UInt64 = 253_402_300_799_000
}
