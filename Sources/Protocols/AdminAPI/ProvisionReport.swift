package struct ProvisionRoutes: Sendable {
    package static let bodyBytesMax: Int = 2 << 20

    package let apply = AdminRoute<DocumentBody, ProvisionReport>(
        "POST /provision", .administer, "Apply a provisioning file", bodyBytesMax: bodyBytesMax)
    package let plan = AdminRoute<DocumentBody, ProvisionReport>(
        "POST /provision/plan", .administer, "Show what a provisioning file would change",
        bodyBytesMax: bodyBytesMax)
}

/// What provisioning has changed, or would change. It never holds a secret.
package struct ProvisionReport: Codable, Sendable, Equatable {
    package struct Change: Codable, Sendable, Equatable {
        package enum Kind: String, Codable, CaseIterable, Sendable, CustomStringConvertible {
            case user, bucket, key, group, role, policy, provider
            case iamUser = "iam-user"

            package var description: String { rawValue }
        }

        package enum Action: String, Codable, CaseIterable, Sendable { case create, update }

        package var action: Action
        package var kind: Kind
        package var name: String
        /// Such as `versioning` or `secret`.
        package var settings: [String]

        package init(_ action: Action, _ kind: Kind, _ name: String, settings: [String] = []) {
            self.action = action
            self.kind = kind
            self.name = name
            self.settings = settings
        }
    }

    package var isDryRun: Bool
    package var changes: [Change] = []
    /// Differences that are left as they are.
    package var warnings: [String] = []
    /// Differences that prevent all changes.
    package var conflicts: [String] = []

    package init(isDryRun: Bool) { self.isDryRun = isDryRun }
}
