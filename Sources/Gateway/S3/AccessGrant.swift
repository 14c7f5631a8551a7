import S3

/// The standing of an authenticated request. Its key may be disabled or deleted while it is in
/// flight, so this is checked again as its bytes move.
struct AccessGrant: Sendable {
    let accessKey: String
    let authenticator: Authenticator
    let isFresh: @Sendable () -> Bool

    func check() throws(S3Error) { try authenticator.checkStillValid(accessKey) }

    /// Before a write takes effect. A gateway without contact may have missed a revocation.
    func checkBeforeCommit() throws(S3Error) {
        guard isFresh() else { throw .noContact }
        try check()
    }
}

extension S3Error {
    static let noContact = S3Error(
        .serviceUnavailable,
        "The gateway has lost contact with the coordinators. Retry the request.")
}
