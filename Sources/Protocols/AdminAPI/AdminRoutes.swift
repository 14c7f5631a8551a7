/// The route table of the admin API. Dispatch, authorization, audit, the CLI's client and the
/// OpenAPI file follow from it.
package let adminAPI: AdminRoutes = AdminRoutes()

/// Each group is declared beside its request and response types.
package struct AdminRoutes: Sendable {
    package static let root: String = "/-/admin/v1"
    /// These routes have no client here, so they are declared beside their handlers.
    package static let minIORoot: String = "/minio/admin/v3"

    package let cluster = ClusterRoutes()
    package let traffic = TrafficRoutes()
    package let trace = TraceRoutes()
    package let settings = SettingsRoutes()
    package let upgrade = UpgradeRoutes()
    package let tokens = TokenRoutes()
    package let encryption = EncryptionRoutes()

    package let users = UserRoutes()
    package let keys = KeyRoutes()
    package let limits = LimitRoutes()
    package let buckets = BucketRoutes()
    package let policy = PolicyRoutes()
    package let permissions = PermissionRoutes()
    package let provision = ProvisionRoutes()

    package let fsck = FsckRoutes()
    package let scrub = ScrubRoutes()
    package let repair = RepairRoutes()
    package let erasure = ErasureRoutes()
    package let hold = HoldRoutes()
    package let undo = UndoRoutes()
    package let backups = BackupRoutes()
    package let restore = RestoreRoutes()
    package let salvage = SalvageRoutes()

    package let migration = MigrationRoutes()
    package let migrationChecks = MigrationCheckRoutes()
    package let iamImport = IAMImportRoutes()
    package let targets = TargetRoutes()
    package let notifications = QueueRoutes("/notifications")
    package let replication = QueueRoutes("/replication")
    package let replicas = ReplicaRoutes()

    /// In the order of declaration, with the names of their properties.
    package var operations: [(group: String, name: String, operation: AdminOperation)] {
        Mirror(reflecting: self).children.flatMap { group in
            Mirror(reflecting: group.value).children.compactMap { route in
                (route.value as? any AnyAdminRoute).map {
                    (group.label ?? "", route.label ?? "", $0.operation)
                }
            }
        }
    }
}
