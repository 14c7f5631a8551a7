import Core

/// An error of MinIO's admin API. Scripts and SDKs depend on its code.
package struct MinIOError: Error, Equatable {
    package let status: Int
    package let code: String
    package let message: String

    package init(_ status: Int, _ code: String, _ message: String) {
        (self.status, self.code, self.message) = (status, code, message)
    }

    package static func badBody(_ reason: String) -> Self {
        Self(400, "XMinioAdminConfigBadJSON", "The request's body is invalid: \(reason).")
    }

    static func malformedPolicy(_ reason: String) -> Self {
        Self(
            400, "XMinioMalformedIAMPolicy", "The policy is invalid: \(reason.shortened.printable)."
        )
    }

    package static func notAllowed(_ reason: String) -> Self {
        Self(403, "XMinioIAMActionNotAllowed", "Specified IAM action is not allowed: \(reason).")
    }

    // Some clients compare these messages.
    package static let accessDenied = Self(403, "AccessDenied", "Access Denied.")
    static let noSuchUser = Self(
        404, "XMinioAdminNoSuchUser",
        "The specified user does not exist. (Specified user does not exist)")
    static let noSuchGroup = Self(
        404, "XMinioAdminNoSuchGroup",
        "The specified group does not exist. (Specified group does not exist)")
    static let noSuchPolicy = Self(
        404, "XMinioAdminNoSuchPolicy",
        "The canned policy does not exist. (Specified canned policy does not exist)")
    static let noSuchServiceAccount = Self(
        404, "XMinioInvalidIAMCredentials",
        "The specified service account is not found (Specified service account does not exist)")
    package static let noSuchAccessKey = Self(
        404, "XMinioAdminNoSuchAccessKey", "The specified access key does not exist.")
    static let alreadyApplied = Self(
        400, "XMinioAdminPolicyChangeAlreadyApplied",
        "The specified policy change is already in effect. (Specified policy update has no net effect)"
    )

    package static func invalidArgument(_ message: String) -> Self {
        Self(400, "XMinioAdminInvalidArgument", message)
    }
}
