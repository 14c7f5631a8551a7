import AdminAPI
import ClusterView
import Core
import Foundation
import HTTPTypes
import Logging
import Messages
import NIOCore
import ObjectStore
import S3

/// The admin API: see ``AdminPaths``. Signed with the root key, or refused.
final class AdminApplication: Sendable {
    private let catalogue: any CatalogueDoor
    private let keys: AccessKeys
    /// Until this gateway has seen what was changed; bounded in time.
    typealias Wait = @Sendable (@escaping @Sendable (ClusterState) -> Bool) async -> Bool

    private let waitUntil: Wait
    /// Returns once no gateway serves by a revision older than this one; bounded in time.
    private let barrier: @Sendable (UInt64) async throws -> Void
    private let report: @Sendable () async -> ClusterReport
    /// Of the cluster's certificate authority.
    private let fingerprint: @Sendable () -> String?
    /// As this gateway knows it by the watch.
    private let cluster: @Sendable () -> ClusterState
    private let routes: [any AdminRoute]
    private let clocks: any Clocks
    private let logger: Logger

    init(
        catalogue: any CatalogueDoor, keys: AccessKeys, clocks: any Clocks, logger: Logger,
        cluster: @escaping @Sendable () -> ClusterState, waitUntil: @escaping Wait,
        barrier: @escaping @Sendable (UInt64) async throws -> Void,
        report: @escaping @Sendable () async -> ClusterReport,
        fingerprint: @escaping @Sendable () -> String?, routes: [any AdminRoute] = []
    ) {
        self.routes = routes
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

    func serves(_ path: String) -> Bool { path.hasPrefix("/-/") }

    /// Whether a request is served without a current view of the cluster. These ask the
    /// coordinators themselves, and an operator needs them to end an outage.
    static func servesWhileStale(_ head: S3RequestHead) -> Bool {
        switch (head.method, head.path) {
        case ("GET", AdminPaths.status), ("GET", AdminPaths.hold), ("GET", AdminPaths.upgrade),
            ("POST", AdminPaths.acceptRollback):
            true
        default: false
        }
    }

    func reply(
        to exchange: Exchange, _ identity: Authenticator.Identity
    ) async throws -> Reply {
        guard identity.isRoot else {
            throw S3Error(.accessDenied, "The admin API takes the root key only.")
        }
        let head = exchange.head
        let body = try await exchange.collect(
            identity.proof, bytesMax: GatewayLimits.adminBodyBytesMax,
            tooLarge: .entityTooLarge)
        for route in routes {
            if let reply = try await route.reply(to: exchange, body: body) { return reply }
        }
        switch (head.method, head.path) {
        case ("GET", AdminPaths.status): return try Self.json(await report())
        case ("GET", AdminPaths.keys): return try Self.json(list())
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
        default: return try await change(head)
        }
    }

    static func json(_ value: some Encodable) throws -> Reply {
        let encoder = JSONEncoder()
        encoder.outputFormatting = [.sortedKeys, .withoutEscapingSlashes]
        let bytes = ByteBuffer(bytes: Array(try encoder.encode(value)))
        var reply = Reply(200, body: .bytes(bytes))
        reply.fields.append(HTTPField(name: .contentType, value: "application/json"))
        return reply
    }

    private func list() -> AccessKeyList {
        AccessKeyList(
            keys: cluster().accessKeys.values.sorted {
                ($0.createdMs, $0.id) < ($1.createdMs, $1.id)
            }.map {
                AccessKeyReport(
                    id: $0.id, label: $0.label, isEnabled: $0.isEnabled,
                    createdMilliseconds: $0.createdMs)
            })
    }

    private func create(_ body: [UInt8]) async throws -> Reply {
        guard let wish = try? JSONDecoder().decode(NewAccessKey.self, from: Data(body)) else {
            throw S3Error(.invalidRequest, "The body must be {\"label\": TEXT}.")
        }
        try AdminLabel.check(wish.label)
        let created = Self.draw()
        var random = SystemRandomNumberGenerator()
        let nonce = (0..<BlockCipher.nonceBytes).map { _ in
            UInt8.random(in: 0...255, using: &random)
        }
        guard let sealed = keys.seal(secret: created.secret, id: created.id, nonce: nonce) else {
            throw S3Error(
                .notImplemented, "This gateway has no cluster secret, so it cannot create keys.")
        }
        var key = ProtoAccessKey()
        key.id = created.id
        key.sealedSecret = sealed
        key.isEnabled = true
        key.label = wish.label
        try await propose(.putAccessKey(.with { $0.key = key }))
        logger.notice("access key created", metadata: ["access.key": "\(created.id)"])
        return try Self.json(created)
    }

    /// Twenty characters and forty, as AWS makes them; about 80 and 236 bits.
    private static func draw() -> CreatedAccessKey {
        var random = SystemRandomNumberGenerator()
        func text(_ count: Int, of alphabet: [Character]) -> String {
            String(
                (0..<count).map { _ in alphabet[Int.random(in: 0..<alphabet.count, using: &random)]
                })
        }
        let letters = Array("ABCDEFGHIJKLMNOPQRSTUVWXYZ234567")
        let all = letters + Array("abcdefghijklmnopqrstuvwxyz0189+/")
        return CreatedAccessKey(id: "DSTK" + text(16, of: letters), secret: text(40, of: all))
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
        logger.notice(
            "access keys re-encrypted",
            metadata: ["count": "\(report.count)", "unreadable": "\(unreadable.count)"])
        return report
    }

    private func change(_ head: S3RequestHead) async throws -> Reply {
        let prefix = AdminPaths.keys + "/"
        guard head.path.hasPrefix(prefix) else { throw Self.notFound(head.path) }
        let parts = head.path.dropFirst(prefix.count).split(
            separator: "/", omittingEmptySubsequences: false)
        guard let first = parts.first, !first.isEmpty,
            let bytes = PercentCoding.decode(first.utf8)
        else { throw Self.notFound(head.path) }
        let id = String(decoding: bytes, as: UTF8.self)
        switch (head.method, parts.dropFirst().joined(separator: "/")) {
        case ("POST", "enable"): try await setEnabled(id, true)
        case ("POST", "disable"): try await setEnabled(id, false)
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
