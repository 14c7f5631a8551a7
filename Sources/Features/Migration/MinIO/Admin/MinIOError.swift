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

    package static func invalidArgument(_ message: String) -> Self {
        Self(400, "XMinioAdminInvalidArgument", message)
    }
}
