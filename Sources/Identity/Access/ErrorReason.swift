import S3

/// The `Reason` element of an error document. It tells apart errors that share an S3 code, so that
/// clients need not parse messages. The values are part of the API.
package enum ErrorReason: String {
    case accessKeyDisabled = "AccessKeyDisabled"
    case accessKeyExpired = "AccessKeyExpired"
    case userDisabled = "UserDisabled"
    case sessionRevoked = "SessionRevoked"
    case invalidEmail = "InvalidEmail"
    case emailInUse = "EmailInUse"
    case userExists = "UserExists"
    case nameOfDeletedUser = "NameOfDeletedUser"
}

extension S3Error {
    package init(_ code: S3ErrorCode, _ message: String, reason: ErrorReason) {
        self.init(code, message, details: [("Reason", reason.rawValue)])
    }
}
