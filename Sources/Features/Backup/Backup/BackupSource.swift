/// The cluster's side of a backup that has begun: direct in a gateway, by the admin API in the CLI.
package protocol BackupSource: Sendable {
    var id: BackupID { get }
    /// The catalogue that is backed up, if that is known before the manifest arrives.
    var claim: BackupClaim? { get }
    /// Whether the cluster itself stores this object.
    func hasObject(bucket: String, key: String) async throws -> Bool
    /// Pins the chunks and produces the backup. Stops at the first error of `emit`.
    func stream(_ emit: @escaping @Sendable (BackupEvent) async throws -> Void) async throws
    /// - Throws: ``BackupError/leaseEnded`` if the writer must stop.
    func renewLease() async throws
    func complete(bytes: Int) async throws
    /// Releases the lease and the pin.
    func fail(reason: String) async throws
}

extension BackupSource {
    package var claim: BackupClaim? { nil }
}
