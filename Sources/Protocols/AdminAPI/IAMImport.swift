package struct IAMImportRoutes: Sendable {
    /// The limit fits the largest archive in Base64.
    package let run = AdminRoute<IAMImportRequest, IAMImportReport>(
        "POST /iam-import", .administer, "Import MinIO's users and policies", bodyBytesMax: 12 << 20
    )
}

package struct IAMImportRequest: Codable, Sendable {
    /// The zip file of `mc admin cluster iam export`, in Base64.
    package var archive: String
    package var isDryRun: Bool
    /// Default: the built-in account.
    package var account: String?
    /// The name of MinIO's root user, which the archive does not state.
    package var rootUser: String?
    /// Buckets that wildcards may reach although no migration copied them. `*` stands for all.
    package var allowedBuckets: [String]?

    package init(archive: String, isDryRun: Bool) {
        self.archive = archive
        self.isDryRun = isDryRun
    }
}

/// What an import has changed, or would change. It never holds a secret.
package struct IAMImportReport: Codable, Sendable, Equatable {
    package enum Kind: String, Codable, CaseIterable, Sendable {
        case policy, group, user, mapping, key
        case serviceAccount = "service-account"
    }

    package enum Outcome: String, Codable, Sendable, CaseIterable {
        case imported, narrowed, unchanged, skipped, removed
    }

    package struct Entity: Codable, Sendable, Equatable {
        package var kind: Kind
        package var name: String
        package var outcome: Outcome
        package var reasons: [String]

        package init(_ kind: Kind, _ name: String, _ outcome: Outcome, reasons: [String]) {
            self.kind = kind
            self.name = name
            self.outcome = outcome
            self.reasons = reasons
        }
    }

    package var isDryRun = false
    package var account: String
    package var entities: [Entity] = []
    package var warnings: [String] = []
    /// Access keys that may work in MinIO and will not work here.
    package var failedCredentials: [String] = []

    package init(account: String) { self.account = account }
}
