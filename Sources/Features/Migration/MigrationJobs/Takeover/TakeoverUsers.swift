import AdminAPI
import Core
import Logging
import Migration
import MinIO
import MinIOVolume
import S3

/// The cluster's side of the import of MinIO's users.
package protocol IdentityImporter: Sendable {
    /// Changes with every IAM entity and key that an import could replace; empty if there is none.
    func digest() async throws -> String
    func run(_ archive: IAMArchive) async throws -> IAMImportReport
}

/// Imports MinIO's users, but never over changes that were made here.
struct TakeoverUsers {
    private static let conflict =
        "MinIO's users or policies have changed since their import, and have been changed "
        + "here too, so they are not imported. Repeat MinIO's changes here, and accept the failure"

    let volume: TakeoverVolume
    let importer: any IdentityImporter
    let logger: Logger

    func run() async throws {
        do {
            let (archive, unreadable) = try await volume.store.identities()
            try await run(archive, unreadable: unreadable)
        } catch SourceError.unreadable(let reason) {
            try await volume.change { $0.noteUsers("", problems: [reason]) }
        }
    }

    private func run(_ archive: IAMArchive, unreadable: [String]) async throws {
        let (record, digest) = (volume.record, archive.digest)
        if !record.isImportingUsers {
            if digest == record.sourceUsers, record.userProblems.isEmpty { return }
            guard try await importer.digest() == record.localUsers else {
                if digest == record.sourceUsers { return }
                let isEmpty = record.sourceUsers.isEmpty && archive.isEmpty
                let problems = unreadable + (isEmpty ? [] : [Self.conflict])
                return try await volume.change { $0.noteUsers(digest, problems: problems) }
            }
            try await volume.change { $0.isImportingUsers = true }
        }
        let problems = try await unreadable + failures(ofImporting: archive)
        let local = try await importer.digest()
        try await volume.change {
            $0.localUsers = local
            $0.noteUsers(digest, problems: problems)
        }
    }

    private func failures(ofImporting archive: IAMArchive) async throws -> [String] {
        let report: IAMImportReport
        do {
            report = try await importer.run(archive)
        } catch let error as S3Error where MigrationFault(error).kind == .permanent {
            return ["the users cannot be imported: \(error.message)"]
        }
        // Only MinIO's built-in policies would be named.
        if archive.isEmpty { return [] }
        var reasons: [String: String] = [:]
        for entity in report.entities where [.narrowed, .skipped].contains(entity.outcome) {
            let reason = entity.reasons.joined(separator: "; ").printable
            reasons[entity.name] = reason
            // Every MinIO has them, and a user that they are attached to is named itself.
            if entity.kind == .policy, ["consoleAdmin", "diagnostics"].contains(entity.name) {
                continue
            }
            logger.warning(
                "an IAM entity has fewer rights than in MinIO",
                metadata: [entity.kind.rawValue: "\(entity.name.printable)", "reason": "\(reason)"])
        }
        return report.failedCredentials.map {
            "access key \($0) does not work here" + (reasons[$0].map { ": " + $0 } ?? "")
        }
    }
}

extension TakeoverRecord {
    fileprivate mutating func noteUsers(_ digest: String, problems: [String]) {
        (sourceUsers, isImportingUsers) = (digest, false)
        userProblems = problems.prefix(TakeoverLimits.listedMax).map(MigrationFault.bounded)
    }
}
