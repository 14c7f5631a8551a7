import Access
import ClusterClient
import ClusterView
import Core
import Delivery
import Foundation
import Messages
import S3
import Synchronization

/// The targets in the system range, and this gateway's copy of their definitions.
package final class TargetDirectory: Sendable {
    private struct Copy {
        var timeline: UInt64 = 0
        var revision: UInt64 = 0
        var targets: [ProtoTarget] = []
    }

    private let system: AdminCatalogue
    private let follower: ClusterFollower
    private let keys: AccessKeys
    private let copy = Mutex(Copy())

    init(system: AdminCatalogue, follower: ClusterFollower, keys: AccessKeys) {
        self.system = system
        self.follower = follower
        self.keys = keys
    }

    /// Linearizable, with leases and health.
    package func states() async throws -> [ProtoTargetState] {
        let state = follower.state
        let states = try await system.query(.listTargets(.init())).targets.targets
        copy.withLock {
            $0 = Copy(
                timeline: state.timeline, revision: state.targetsRevision,
                targets: states.map(\.target))
        }
        return states
    }

    /// At least as new as the change feed. It queries the catalogue only after a change.
    package func all() async throws -> [ProtoTarget] {
        let state = follower.state
        let known = copy.withLock { $0 }
        if (known.timeline, known.revision) == (state.timeline, state.targetsRevision) {
            return known.targets
        }
        return try await states().map(\.target)
    }

    /// - Returns: `nil` if the catalogue has no such target now, or `account` may not use it.
    package func target(
        named name: String, for account: String = UserName.builtIn
    ) async throws -> ProtoTarget? {
        func matches(_ target: ProtoTarget) -> Bool {
            target.name == name && target.allows(account: account)
        }
        if let target = try await all().first(where: matches) { return target }
        return try await states().map(\.target).first(where: matches)
    }

    /// - Returns: The new revision; `nil` unless `target.revision` is the stored one, or 0 for a
    ///   new name.
    package func put(_ target: ProtoTarget) async throws -> UInt64? {
        let result = try await system.result(of: .putTarget(.with { $0.target = target }))
        if result.failure == .preconditionFailed { return nil }
        try AdminCatalogue.check(result.failure, result.detail)
        return result.revision
    }

    /// - Returns: The system range's revision afterwards.
    @discardableResult
    package func delete(_ name: String) async throws -> UInt64 {
        try await system.propose(.deleteTarget(.with { $0.name = name }))
    }

    // MARK: Secrets

    /// The record with the secrets in it, under the current cluster secret.
    package func encrypt(_ definition: TargetDefinition) throws -> ProtoTarget {
        var target = definition.record
        target.encryptedSecrets = Data()
        guard !definition.secrets.isEmpty else { return target }
        var plain = ProtoTargetSecrets()
        plain.secrets = definition.secrets.sorted { $0.key < $1.key }.map { name, value in
            .with { ($0.name, $0.value) = (name, value) }
        }
        target.encryptedSecrets = try keys.encrypt(
            try plain.serializedData().base64EncodedString(), context: target.secretsContext)
        return target
    }

    package func decrypt(_ target: ProtoTarget) throws(InvalidTarget) -> TargetDefinition {
        guard !target.encryptedSecrets.isEmpty else {
            return TargetDefinition(target, secrets: [:])
        }
        guard let text = keys.decrypt(target.encryptedSecrets, context: target.secretsContext),
            let bytes = Data(base64Encoded: text),
            let plain = try? ProtoTargetSecrets(serializedBytes: bytes)
        else {
            throw InvalidTarget(
                "The target's secrets are encrypted under another CLUSTER_SECRET. Set them again "
                    + "with `dstnode target update`.")
        }
        let secrets = Dictionary(plain.secrets.map { ($0.name, $0.value) }) { $1 }
        return TargetDefinition(target, secrets: secrets)
    }

    /// Whether it has no secrets, or the current cluster secret decrypts them.
    package func isCurrent(_ target: ProtoTarget) -> Bool {
        target.encryptedSecrets.isEmpty
            || keys.isCurrent(target.encryptedSecrets, context: target.secretsContext)
    }
}
