import ClusterView
import Core
import Logging
import Messages
import ObjectStore
import Synchronization
import Vault

/// Loads the cluster's key ring, and keeps a gateway from serving if it cannot decrypt that ring
/// with its `ENCRYPTION_KEY` or through Vault.
///
/// Until the cluster has a ring, as after an upgrade from release 0.1.0, the gateway compares its
/// values with the keys of a few stored objects before it creates one.
package final class EncryptionKeyCheck: Sendable {
    private enum CheckResult: Equatable {
        case pending, accepted
        case lacks([UInt64])
    }

    private struct State {
        var result = CheckResult.pending
        var access: KeyRingAccess
        var view: KeyRingView
        /// Of the system range, when it had that ring.
        var revision: UInt64 = 0
        /// `nil` until objects have been sampled.
        var sample: CheckResult?
        var transitFailure: VaultError?
    }

    package let ring: KeyRing
    private let follower: ClusterFollower
    private let catalogue: any CatalogueClient
    private let logger: Logger
    private let state: Mutex<State>

    package init(
        values: [[UInt8]], vault: VaultSettings?, follower: ClusterFollower,
        catalogue: any CatalogueClient,
        logger: Logger
    ) {
        let access = KeyRingAccess(
            values: values, ringKey: vault?.ringKey, oldRingKey: vault?.oldRingKey)
        precondition(!values.isEmpty || access.ringKey != nil, "the configuration has checked it")
        ring = values.first.map { KeyRing(current: $0, older: values) } ?? KeyRing()
        self.follower = follower
        self.catalogue = catalogue
        self.logger = logger
        state = Mutex(State(access: access, view: access.view(of: ProtoKeyRing())))
        follower.observe { [weak self] in self?.load($0) }
    }

    /// Why this gateway must not serve; `nil` if it may.
    package var refusal: String? {
        state.withLock { state in
            guard state.result != .accepted else { return nil }
            return Self.problem(in: state) ?? Self.pendingReason(in: state)
                ?? (state.access.ringKey == nil
                    ? "the gateway has not checked its ENCRYPTION_KEY yet"
                    : "the gateway has not decrypted the key ring with Vault yet")
        }
    }

    package var isPending: Bool { state.withLock { $0.result } == .pending }

    /// For the status: the key is known to be wrong.
    package var problem: String? { state.withLock { Self.problem(in: $0) } }

    /// Why the check is pending, if that has to do with Vault.
    package var pendingReason: String? { state.withLock { Self.pendingReason(in: $0) } }

    /// For heartbeats. Empty while the first value is unknown, which keeps all slots in the ring.
    package var reportedValueIDs: [UInt64] {
        let view = loaded.view
        return view.firstID == nil ? [] : view.valueIDs
    }

    var access: KeyRingAccess { state.withLock { $0.access } }

    /// Why the last use of the ring's transit key failed.
    var transitFailure: VaultError? {
        get { state.withLock { $0.transitFailure } }
        set { state.withLock { $0.transitFailure = newValue } }
    }

    /// Takes a value that Vault has decrypted.
    func add(_ value: [UInt8], of slot: TransitCiphertext) {
        update { state in
            let wrapped = state.view.ring
            state.access.add(value, of: slot, in: wrapped)
            decrypt(wrapped, &state)
        }
    }

    /// The ring that was loaded last, and a revision of the system range that has it.
    package var loaded: (view: KeyRingView, revision: UInt64) {
        state.withLock { ($0.view, $0.revision) }
    }

    /// Whether the cluster is ready for its first ring, and this gateway's values fit its objects.
    var mayCreateRing: Bool {
        state.withLock { !$0.view.exists && $0.sample == .accepted }
    }

    /// Samples stored objects if the cluster has no ring, and that has not succeeded yet.
    func sampleIfNeeded() async throws {
        let cluster = follower.state
        guard cluster.cluster != nil, !cluster.keyRing.hasCurrent,
            state.withLock({ $0.sample }) == nil
        else { return }
        let sample = StoredKeySample(catalogue: catalogue, clocks: follower.clocks)
        let foreign = try await sample.foreignKey(in: cluster, ring: access.values.map(KeyID.of))
        update { $0.sample = foreign.map { .lacks([$0]) } ?? .accepted }
    }

    private func load(_ cluster: ClusterState) {
        guard cluster.cluster != nil else { return }
        update { state in
            guard state.view.ring != cluster.keyRing else { return }
            state.revision = cluster.revision
            decrypt(cluster.keyRing, &state)
        }
    }

    private func decrypt(_ wrapped: ProtoKeyRing, _ state: inout State) {
        state.view = state.access.view(of: wrapped)
        ring.add(state.view.keys)
        if let key = state.view.activeKey { ring.select(key) }
    }

    private func update(_ change: (inout State) -> Void) {
        let before = problem
        let keyBefore = ring.current
        state.withLock { state in
            change(&state)
            state.result = Self.result(of: state)
        }
        if let problem, problem != before {
            logger.error("wrong ENCRYPTION_KEY", metadata: ["reason": "\(problem)"])
        }
        guard ring.current != keyBefore else { return }
        logger.info(
            "active key of the key ring loaded", metadata: ["key.id": "\(KeyID.name(ring.current))"]
        )
    }

    private static func problem(in state: State) -> String? {
        guard case .lacks(let ids) = state.result else { return nil }
        let current = state.view.ring.current
        guard state.access.ringKey != nil || !current.transitCiphertexts.isEmpty else {
            return "this gateway's ENCRYPTION_KEY (id \(KeyID.names(state.view.valueIDs))) is not "
                + "the cluster's (id \(KeyID.names(ids))), so it serves no requests: restart it "
                + "with the value that the other gateways have, or with the MINIO_KMS_SECRET_KEY "
                + "that the cluster last used"
        }
        let needed =
            state.view.exists
            ? current.requirement : "the ENCRYPTION_KEY with id \(KeyID.names(ids))"
        return "this gateway cannot decrypt the key ring, so it serves no requests: restart it "
            + "with \(needed)"
    }

    private static func pendingReason(in state: State) -> String? {
        guard state.result == .pending, let failure = state.transitFailure else { return nil }
        return "the gateway waits for the key ring's transit key: \(failure)"
    }

    private static func result(of state: State) -> CheckResult {
        let view = state.view
        guard view.exists else {
            // With a transit key, nothing is ever encrypted with ENCRYPTION_KEY itself.
            if state.access.ringKey != nil {
                return state.sample.flatMap { $0 == .accepted ? nil : $0 } ?? .pending
            }
            // Waiting for the ring keeps two new gateways with different values from both serving.
            guard let sample = state.sample, sample != .accepted else { return state.result }
            return sample
        }
        guard view.isDecrypted else {
            return state.access.undecrypted(in: view.ring).isEmpty
                ? .lacks(view.ring.current.valueIDs.reversed()) : .pending
        }
        if state.result == .accepted { return .accepted }
        guard view.firstID != nil else { return .pending }
        // Once a gateway is ready, it can be restarted with only its first value.
        return view.activeKey != nil && view.extended(random: .system) == nil ? .accepted : .pending
    }
}
