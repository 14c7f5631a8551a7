extension AdminPaths {
    /// `POST` returns a ``MigrationSurveyPage``.
    package static let migrationSurvey = root + "/migration/survey"
    /// `POST` returns a ``MigrationVerifyPage``.
    package static let migrationVerify = root + "/migration/verify"
}

/// A setting of the source that a migration does not carry over.
package struct MigrationOmission: Codable, Sendable, Hashable {
    /// Empty if it concerns the whole source.
    package var bucket: String
    /// Such as `lifecycle`.
    package var subject: String
    /// With the remedy. It may quote the source.
    package var reason: String

    package init(bucket: String, subject: String, reason: String) {
        self.bucket = bucket
        self.subject = subject
        self.reason = reason
    }
}
