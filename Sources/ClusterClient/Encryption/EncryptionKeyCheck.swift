import ClusterView
import Core
import Logging
import Messages
import ObjectStore
import Synchronization

/// Loads the cluster's key ring, and keeps a gateway from serving if its `ENCRYPTION_KEY` does not
/// decrypt that ring.
///
/// Until the cluster has a ring, as after an upgrade from release 0.1.0, the gateway compares its
/// values with the keys of a few stored objects, and encrypts with its first value.
package final class EncryptionKeyCheck: Sendable {
    private enum Verdict: Equatable {
        case pending, accepted
        case lacks([UInt64])
    }

    private struct State {
        var verdict = Verdict.pending
        var view: KeyRingView
        /// Of the system range, when it had that ring.
        var revision: UInt64 = 0
        var supportsRing = false
        /// `nil` until objects have been sampled.
        var sample: Verdict?
    }

    /// Of the values of `ENCRYPTION_KEY`, in order.
    package let valueIDs: [UInt64]
    private let values: [[UInt8]]
    private let ring: KeyRing
    private let follower: ClusterFollower
    private let catalogue: any CatalogueDoor
    private let logger: Logger
    private let state: Mutex<State>

    package init(
        values: [[UInt8]], ring: KeyRing, follower: ClusterFollower, catalogue: any CatalogueDoor,
        logger: Logger
    ) {
        self.values = values
        valueIDs = values.map(KeyID.of)
        self.ring = ring
        self.follower = follower
        self.catalogue = catalogue
        self.logger = logger
        state = Mutex(State(view: KeyRingView(ProtoKeyRing(), values: values)))
        follower.observe { [weak self] in self?.load($0) }
    }

    /// Why this gateway must not serve; `nil` if it may.
    package var refusal: String? {
        isPending ? "the gateway has not checked its ENCRYPTION_KEY yet" : problem
    }

    package var isPending: Bool { state.withLock { $0.verdict } == .pending }

    /// For the status: the key is known to be wrong.
    package var problem: String? {
        guard case .lacks(let ids) = state.withLock({ $0.verdict }) else { return nil }
        return "this gateway's ENCRYPTION_KEY (id \(KeyID.names(valueIDs))) is not the cluster's "
            + "(id \(KeyID.names(ids))), so it serves no requests: restart it with the value that "
            + "the other gateways have"
    }

    /// The ring that was loaded last, and a revision of the system range that has it.
    package var loaded: (view: KeyRingView, revision: UInt64) {
        state.withLock { ($0.view, $0.revision) }
    }

    /// Whether the cluster is ready for its first ring, and this gateway's values fit its objects.
    var mayCreateRing: Bool {
        state.withLock { !$0.view.exists && $0.supportsRing && $0.sample == .accepted }
    }

    /// Samples stored objects if the cluster has no ring, and that has not succeeded yet.
    func sampleIfNeeded() async throws {
        let cluster = follower.state
        guard cluster.cluster != nil, !cluster.keyRing.hasCurrent,
            state.withLock({ $0.sample }) == nil
        else { return }
        let sample = StoredKeySample(catalogue: catalogue, clocks: follower.clocks)
        let foreign = try await sample.foreignKey(in: cluster, ring: valueIDs)
        update { $0.sample = foreign.map { .lacks([$0]) } ?? .accepted }
    }

    private func load(_ cluster: ClusterState) {
        guard cluster.cluster != nil else { return }
        update { state in
            state.supportsRing = cluster.featureVersion >= FeatureVersion.recovery
            guard state.view.ring != cluster.keyRing else { return }
            state.view = KeyRingView(cluster.keyRing, values: values)
            state.revision = cluster.revision
            ring.add(state.view.keys)
            if let key = state.view.activeKey { ring.select(key) }
        }
    }

    private func update(_ change: (inout State) -> Void) {
        let (before, keyBefore) = (problem, ring.current)
        state.withLock { state in
            change(&state)
            state.verdict = Self.verdict(of: state)
        }
        if let problem, problem != before {
            logger.error("wrong ENCRYPTION_KEY", metadata: ["reason": "\(problem)"])
        }
        guard ring.current != keyBefore else { return }
        logger.info(
            "active key of the key ring loaded", metadata: ["key.id": "\(KeyID.name(ring.current))"]
        )
    }

    private static func verdict(of state: State) -> Verdict {
        let view = state.view
        guard view.exists else {
            // Waiting for the ring keeps two new gateways with different values from both serving.
            guard let sample = state.sample, sample != .accepted || !state.supportsRing else {
                return state.verdict
            }
            return sample
        }
        guard view.isDecrypted else { return .lacks(view.ring.current.valueIDs.reversed()) }
        if state.verdict == .accepted { return .accepted }
        // Once a gateway is ready, it can be restarted with only its first value.
        return view.activeKey != nil && view.extended(random: .system) == nil ? .accepted : .pending
    }
}
