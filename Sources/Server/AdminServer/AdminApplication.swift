import ClusterClient
import Access
import HTTPServer
import AdminAPI
import ClusterView
import Core
import Foundation
import HTTPTypes
import IAM
import Logging
import Messages
import MigrationJobs
import MinIO
import NIOCore
import ObjectStore
import Provisioning
import S3

/// The admin API: see ``AdminPaths``. The caller authorizes by ``AdminRights``.
package final class AdminApplication: Sendable {
    private let catalogue: any CatalogueDoor
    private let keys: AccessKeys
    private let waitUntil: AccessStore.Wait
    /// Returns once no gateway serves by a revision older than this one; bounded in time.
    private let barrier: @Sendable (UInt64) async throws -> Void
    private let report: @Sendable () async -> ClusterReport
    /// Of the cluster's certificate authority.
    private let fingerprint: @Sendable () -> String?
    /// As this gateway knows it by the watch.
    private let cluster: @Sendable () -> ClusterState
    private let access: AccessStore?
    private let migration: MigrationService?
    private let targets: AdminTargets?
    private let routes: [any AdminRoute]
    private let clocks: any Clocks
    private let logger: Logger

    init(
        catalogue: any CatalogueDoor, keys: AccessKeys, clocks: any Clocks, logger: Logger,
        cluster: @escaping @Sendable () -> ClusterState, waitUntil: @escaping AccessStore.Wait,
        barrier: @escaping @Sendable (UInt64) async throws -> Void,
        report: @escaping @Sendable () async -> ClusterReport,
        fingerprint: @escaping @Sendable () -> String?,
        access: AccessStore? = nil, migration: MigrationService? = nil,
        targets: AdminTargets? = nil, routes: [any AdminRoute] = []
    ) {
        self.routes = routes
        self.access = access
        self.migration = migration
        self.targets = targets
        self.catalogue = catalogue
        self.keys = keys
        self.clocks = clocks
        self.logger = logger
        self.cluster = cluster
        self.waitUntil = waitUntil
        self.barrier = barrier
        self.report = report
        self.fingerprint = fingerprint
    }

    package func serves(_ path: String) -> Bool { path.hasPrefix("/-/") }

    /// Whether a request is served without a current view of the cluster. These ask the
    /// coordinators themselves, and an operator needs them to end an outage.
    package static func servesWhileStale(_ head: S3RequestHead) -> Bool {
        switch (head.method, head.path) {
        case ("GET", AdminPaths.status), ("GET", AdminPaths.hold), ("GET", AdminPaths.upgrade),
            ("GET", AdminPaths.keyRing), ("GET", AdminPaths.traffic),
            ("POST", AdminPaths.acceptRollback):
            true
        default: false
        }
    }

    package static func body(
        of exchange: Exchange, _ identity: Authenticator.Identity
    ) async throws -> [UInt8] {
        let bytesMax =
            switch exchange.head.path {
            case AdminPaths.provision, AdminPaths.provisionPlan: ProvisionSpec.jsonBytesMax
            case let path where AdminPaths.restore.contains(path): RestoreLimits.requestBytesMax
            case AdminPaths.iamImport: MinIOLimits.requestBytesMax
            default: AdminLimits.adminBodyBytesMax
            }
        return try await exchange.collect(
            identity.proof, bytesMax: bytesMax, tooLarge: .entityTooLarge)
    }

    package func reply(to exchange: Exchange, body: [UInt8]) async throws -> Reply {
        let head = exchange.head
        for route in routes {
            if let reply = try await route.reply(to: exchange, body: body) { return reply }
        }
        switch (head.method, head.path) {
        case ("GET", AdminPaths.status): return try Self.json(await report())
        case ("GET", AdminPaths.keys): return try Self.json(try await list())
        case ("POST", AdminPaths.keys): return try await create(body)
        case ("POST", AdminPaths.reseal): return try Self.json(try await reseal())
        case ("GET", AdminPaths.tokens): return try Self.json(try await tokens.list())
        case ("POST", AdminPaths.tokens): return try Self.json(try await tokens.create(body))
        case ("DELETE", let path) where path.hasPrefix(AdminPaths.tokens + "/"):
            try await tokens.revoke(String(path.dropFirst(AdminPaths.tokens.count + 1)))
            return Reply(204)
        case ("POST", let path) where path.hasPrefix(AdminPaths.nodes + "/"):
            try await nodes.change(path, head.query)
            return Reply(204)
        default: return try await change(head, body)
        }
    }

    package static func json(_ value: some Encodable) throws -> Reply {
        let encoder = JSONEncoder()
        encoder.outputFormatting = [.sortedKeys, .withoutEscapingSlashes]
        let bytes = ByteBuffer(bytes: Array(try encoder.encode(value)))
        var reply = Reply(200, body: .bytes(bytes))
        reply.fields.append(HTTPField(name: .contentType, value: "application/json"))
        return reply
    }

    private func list() async throws -> AccessKeyList {
        let (state, now) = (cluster(), clocks.wall.milliseconds)
        var uses = keys.lastUses
        if state.featureVersion >= FeatureVersion.recovery {
            let recorded = try await door.ask(.listAccessKeyUses(.init())).accessKeyUses.uses
            uses.merge(recorded.map { ($0.id, $0.timeMs) }, uniquingKeysWith: max)
        }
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

    private func create(_ body: [UInt8]) async throws -> Reply {
        guard let wish = try? JSONDecoder().decode(NewAccessKey.self, from: Data(body)) else {
            throw S3Error(.invalidRequest, "The body must be {\"label\": TEXT}.")
        }
        // Release 0.1.0 ignores these on this route, so no client may come to rely on it.
        guard AdminBody.names(in: body).isDisjoint(with: ["user", "iamUser", "policy"]) else {
            throw S3Error(
                .invalidRequest,
                "Create a key with a user or a policy by POST \(AdminPaths.users)/NAME/keys.")
        }
        if wish.expiresSeconds != nil { try await requireExpiry() }
        let (key, created) = try keys.issue(wish, now: clocks.wall)
        try await propose(.putAccessKey(.with { $0.key = key }))
        logger.notice("access key created", metadata: ["access.key": "\(created.id)"])
        return try Self.json(created)
    }

    /// Seals anew what only an older CLUSTER_SECRET opens. What ends half-way goes on when it is
    /// asked again.
    private func reseal() async throws -> ResealedAccessKeys {
        let (resealed, unreadable) = keys.resealed()
        var report = ResealedAccessKeys(count: 0, unreadable: unreadable)
        var revision: UInt64?
        for key in resealed {
            do {
                revision = try await door.propose(.putAccessKey(.with { $0.key = key }))
                report.count += 1
            } catch let error as S3Error where error.code == .noSuchAccessKey {
                // Somebody has deleted it a moment ago.
                continue
            }
        }
        if let revision { try await barrier(revision) }
        if let access {
            let clientSecrets = try await keys.reencryptClientSecrets(in: access)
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

    private func change(_ head: S3RequestHead, _ body: [UInt8]) async throws -> Reply {
        guard let (id, action) = AdminUsers.item(of: AdminPaths.keys, in: head.path) else {
            throw Self.notFound(head.path)
        }
        switch (head.method, action) {
        case ("POST", "enable"): try await setEnabled(id, true)
        case ("POST", "disable"): try await setEnabled(id, false)
        case ("PUT", "expiry"):
            guard let expiry = try? JSONDecoder().decode(AccessKeyExpiry.self, from: Data(body))
            else {
                throw S3Error(.invalidRequest, "The body must be {\"expiresSeconds\": NUMBER}.")
            }
            try await setExpiry(id, inSeconds: expiry.expiresSeconds)
        case ("DELETE", "expiry"): try await setExpiry(id, inSeconds: nil)
        case ("DELETE", ""):
            try await propose(.deleteAccessKey(.with { $0.id = id }))
            logger.notice("access key deleted", metadata: ["access.key": "\(id)"])
        default: throw Self.notFound(head.path)
        }
        return Reply(204)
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
        try await requireExpiry()
        let time = try seconds.map { try AccessKeys.expiry(inSeconds: $0, from: clocks.wall) } ?? 0
        try await propose(.setAccessKeyExpiry(.with { ($0.id, $0.expiresMs) = (id, time) }))
        logger.notice("access key expiry changed", metadata: ["access.key": "\(id)"])
    }

    /// Gateways of release 0.1.0 would go on accepting an expired key.
    private func requireExpiry() async throws {
        _ = await waitUntil { $0.featureVersion != 1 }
        try AdminContext.require(FeatureVersion.recovery, in: cluster(), for: "Key expiry")
    }

    private var door: AdminCatalogue { AdminCatalogue(catalogue: catalogue, clocks: clocks) }

    private var tokens: AdminTokens {
        AdminTokens(door: door, clocks: clocks, logger: logger, fingerprint: fingerprint())
    }

    private var nodes: AdminNodes {
        AdminNodes(door: door, cluster: cluster(), waitUntil: waitUntil, logger: logger)
    }

    private static func notFound(_ path: String) -> S3Error {
        S3Error(.methodNotAllowed, "The admin API has no \(path) with this method.")
    }

    /// Changes an access key, and returns when the change is in effect on every gateway.
    private func propose(_ kind: ProtoSystemCommand.OneOf_Kind) async throws {
        try await barrier(try await door.propose(kind))
    }
}
