import ClusterClient
import Access
import AdminAPI
import ClusterView
import Core
import Foundation
import IAM
import Logging
import Messages
import MigrationJobs
import S3

/// Lists and changes access keys.
struct AdminKeys: AdminHandlers {
    let catalogue: AdminCatalogue
    let keys: AccessKeys
    let clocks: any Clocks
    let logger: Logger
    /// The cluster's state, from this gateway's watch.
    let cluster: @Sendable () -> ClusterState
    /// Waits, for a limited time, until no gateway serves requests from an older revision.
    let barrier: @Sendable (UInt64) async throws -> Void
    var access: AccessStore?
    var migration: MigrationService?
    var targets: AdminTargets?

    func register(in router: inout AdminRouter) {
        router.on(adminAPI.keys.list) { _ in try await list() }
        router.on(adminAPI.keys.create) { try await create($0.body(), $0.bytes) }
        router.on(adminAPI.keys.reseal) { try await reseal(for: $0.caller) }
        router.on(adminAPI.keys.enable) { try await setEnabled($0.name, true) }
        router.on(adminAPI.keys.disable) { try await setEnabled($0.name, false) }
        router.on(adminAPI.keys.setExpiry) {
            try await setExpiry($0.name, inSeconds: $0.body().expiresSeconds)
        }
        router.on(adminAPI.keys.clearExpiry) { try await setExpiry($0.name, inSeconds: nil) }
        router.on(adminAPI.keys.delete) { call in
            try await propose(.deleteAccessKey(.with { $0.id = call.name }))
            logger.notice("access key deleted", metadata: ["access.key": "\(call.name)"])
        }
    }

    private func list() async throws -> AccessKeyList {
        let state = cluster()
        let now = clocks.wall.milliseconds
        var uses = keys.lastUses
        let recorded = try await catalogue.query(.listAccessKeyUses(.init())).accessKeyUses.uses
        uses.merge(recorded.map { ($0.id, $0.timeMs) }, uniquingKeysWith: max)
        let directory = try await access?.directory() ?? IAMDirectory()
        let sorted = state.accessKeys.values.sorted {
            ($0.createdMs, $0.id) < ($1.createdMs, $1.id)
        }
        return AccessKeyList(
            keys: sorted.map { key in
                var report = AccessKeyReport(
                    id: key.id, label: key.label, isEnabled: key.isEnabled,
                    createdMilliseconds: key.createdMs)
                report.expiresMilliseconds = key.expiresMs == 0 ? nil : key.expiresMs
                report.isExpired = key.expiresMs != 0 && now >= key.expiresMs
                report.lastUsedMilliseconds = uses[key.id]
                report.user = UserName.user(ofOwner: key.user)
                report.isUserDisabled = state.users[key.user]?.isEnabled == false
                report.hasPolicy = key.policyRevision != 0
                if !key.iamUser.isEmpty {
                    let account = directory[account: UserName.user(ofOwner: key.user)]
                    report.iamUser = account[id: key.iamUser]?.name ?? key.iamUser
                }
                return report
            })
    }

    private func create(_ request: NewAccessKey, _ body: [UInt8]) async throws -> CreatedAccessKey {
        // Ignoring these would create an unrestricted key.
        guard JSONShape.names(in: body).isDisjoint(with: ["user", "iamUser", "policy"]) else {
            throw S3Error(
                .invalidRequest,
                "Create a key with a user or a policy by POST \(adminAPI.users.createKey["NAME"].target)."
            )
        }
        let (key, created) = try keys.issue(request, now: clocks.wall)
        try await propose(.putAccessKey(.with { $0.key = key }))
        logger.notice("access key created", metadata: ["access.key": "\(created.id)"])
        return created
    }

    /// Re-encrypts the secrets that only an older `CLUSTER_SECRET` decrypts. If it is interrupted,
    /// the next request continues with the rest.
    private func reseal(for caller: AdminCaller) async throws -> ResealedAccessKeys {
        let before = cluster()
        let (resealed, unreadable) = keys.resealed()
        var report = ResealedAccessKeys(count: 0, unreadable: unreadable)
        var revision: UInt64?
        for key in resealed {
            var command = ProtoSystemCommand.OneOf_Kind.putAccessKey(.with { $0.key = key })
            if let old = before.accessKeys[key.id],
                let secret = keys.decrypt(old.encryptedSecret, context: old.id)
            {
                // This fails, rather than undo a concurrent change of the secret.
                var new = old
                new.encryptedSecret = try keys.encrypt(secret, context: old.id)
                command = .createAccessKey(.with { ($0.key, $0.replaces) = (new, old) })
            }
            do {
                revision = try await catalogue.propose(command)
                report.count += 1
            } catch let error as S3Error where error.code == .noSuchAccessKey {
                // Another request has just deleted the key.
                continue
            }
        }
        if let revision { try await barrier(revision) }
        if let access {
            let clientSecrets = try await keys.reencryptClientSecrets(
                in: access, for: caller.client)
            report.count += clientSecrets.count
            report.unreadable += clientSecrets.unreadable
        }
        for case let part? in [try await migration?.reseal(), try await targets?.reseal()] {
            report.count += part.count
            report.unreadable += part.unreadable
        }
        logger.notice(
            "access keys re-encrypted",
            metadata: ["count": "\(report.count)", "unreadable": "\(report.unreadable.count)"])
        return report
    }

    private func setEnabled(_ id: String, _ isEnabled: Bool) async throws {
        try await propose(
            .setAccessKeyEnabled(
                .with {
                    $0.id = id
                    $0.isEnabled = isEnabled
                }))
        logger.notice(
            isEnabled ? "access key enabled" : "access key disabled",
            metadata: ["access.key": "\(id)"])
    }

    private func setExpiry(_ id: String, inSeconds seconds: Int64?) async throws {
        let time = try seconds.map { try AccessKeys.expiry(inSeconds: $0, from: clocks.wall) } ?? 0
        try await propose(.setAccessKeyExpiry(.with { ($0.id, $0.expiresMs) = (id, time) }))
        logger.notice("access key expiry changed", metadata: ["access.key": "\(id)"])
    }

    /// Changes an access key, and returns when the change is in effect on every gateway.
    private func propose(_ kind: ProtoSystemCommand.OneOf_Kind) async throws {
        try await barrier(try await catalogue.propose(kind))
    }
}
