import AdminAPI
import Core
import IAM
import Messages
import MigrationJobs
import MinIO

/// Imports the users of a MinIO volume into the built-in account.
package struct TakeoverIdentities: IdentityImporter {
    private let importer: AdminIAMImport

    package init(_ provisioner: Provisioner) {
        importer = AdminIAMImport(
            context: provisioner.context, keys: provisioner.keys,
            rootAccessKey: provisioner.rootAccessKey, isTakeover: true)
    }

    package func digest() async throws -> String {
        let target = try await importer.target(UserName.builtIn)
        let account = target.directory[account: UserName.builtIn]
        let entities = ProtoEntityKind.allCases.flatMap(account.all).filter(\.isImported)
        let keys = target.keys.values.map(\.record).filter(target.isImported)
        let rows: [[UInt8]] =
            try entities.map { try $0.serializedBytes() } + keys.map { try $0.serializedBytes() }
        let bytes = Array(rows.sorted { $0.lexicographicallyPrecedes($1) }.joined())
        return rows.isEmpty ? "" : Hex.encode(Digest.of(bytes, .sha256))
    }

    package func run(_ archive: IAMArchive) async throws -> IAMImportReport {
        var request = IAMImportRequest(archive: "", isDryRun: false)
        // The service has kept its variables, so the root user is MinIO's.
        request.rootUser = importer.rootAccessKey
        return try await importer.run(archive, request)
    }
}
