import ClusterView
import Core
import Logging
import Messages
import ObjectStore
import S3
import Synchronization
import Vault

/// Proposes the changes of the key ring that ``KeyRingView`` finds due. Every gateway runs one, and
/// the ring's generation lets only one of several concurrent changes succeed.
package final class KeyRingController: Sendable {
    private static let startingPause = Duration.milliseconds(20)
    /// How long after the start a missing ring is expected at any moment.
    private static let startingMilliseconds: UInt64 = 5_000
    private static let pause = Duration.milliseconds(500)
    private static let retryPause = Duration.seconds(1)

    package let check: EncryptionKeyCheck
    package let vault: VaultClient?
    private let transit: TransitSlots?
    private let follower: ClusterFollower
    private let system: AdminCatalogue
    private let logger: Logger
    /// From the last heartbeat reply; `nil` before the first. It holds for the first value that the
    /// heartbeat reported, which changes when a transit key is rotated.
    private let agreement = Mutex<(generation: UInt64, value: UInt64?)?>(nil)

    package init(
        values: [[UInt8]], vault: VaultClient?, follower: ClusterFollower,
        catalogue: any CatalogueClient,
        logger: Logger
    ) {
        let check = EncryptionKeyCheck(
            values: values, vault: vault?.settings, follower: follower, catalogue: catalogue,
            logger: logger)
        self.check = check
        self.vault = vault
        transit = vault.map {
            TransitSlots(vault: $0, check: check, clocks: follower.clocks, logger: logger)
        }
        self.follower = follower
        system = AdminCatalogue(catalogue: catalogue, clocks: follower.clocks)
        self.logger = logger
    }

    /// What is wrong with Vault, the token or the ring's transit key.
    package var vaultProblem: String? { (vault?.problem ?? check.transitFailure)?.description }

    package func recordHeartbeat(_ request: ProtoHeartbeatRequest, _ reply: ProtoHeartbeatReply) {
        agreement.withLock { $0 = (reply.agreedKeyRing, request.encryptionKeys.first) }
    }

    /// Runs until cancelled.
    package func run() async throws {
        let startEnds = follower.clocks.monotonic.milliseconds + Self.startingMilliseconds
        while true {
            do {
                if try await step() { continue }
            } catch {
                try Task.checkCancellation()
                logger.info(
                    "cannot check ENCRYPTION_KEY or update the key ring; retrying",
                    metadata: ["error": "\(error)"])
                try await follower.clocks.sleep(for: Self.retryPause)
            }
            let isStarting =
                check.isPending
                || follower.clocks.monotonic.milliseconds < startEnds && !check.loaded.view.exists
            try await follower.clocks.tick(every: isStarting ? Self.startingPause : Self.pause)
        }
    }

    /// Makes the first value the only one, without waiting for the other gateways.
    package func adopt() async throws {
        let view = try await transit?.viewToAdopt() ?? check.loaded.view
        guard let ring = view.retired(at: follower.clocks.wall, random: .system) else {
            throw S3Error(
                .invalidRequest,
                "Too many earlier key rings are kept. Start a gateway with one of their values "
                    + "after its first, which merges that ring.")
        }
        try await follower.waitForGateways(toApply: try await system.propose(.putKeyRing(ring)))
        log("encryption key adopted by an operator", ring)
        let loaded = check.loaded.view
        guard loaded.ring == ring, let active = loaded.activated(random: .system) else { return }
        _ = try await propose(active)
        try await follower.waitForGateways(toApply: follower.state.revision)
    }

    /// - Returns: Whether the ring has changed.
    private func step() async throws -> Bool {
        try await check.sampleIfNeeded()
        // The leader must know this gateway's values before the ring has a slot for one.
        guard let agreed = agreement.withLock({ $0 }), follower.isFresh else { return false }
        if let ring = try await transit?.refresh() {
            return try await propose(ring, "key ring wrapped with the transit key")
        }
        let (view, revision) = check.loaded
        guard view.exists else {
            guard check.mayCreateRing, let ring = view.created(random: .system) else {
                return false
            }
            return try await propose(ring, "key ring created")
        }
        if let ring = view.extended(random: .system) {
            return try await propose(ring, "key ring updated")
        }
        if let ring = view.activated(random: .system) {
            try await follower.waitForGateways(toApply: revision)
            return try await propose(ring)
        }
        guard agreed.generation == view.ring.generation, agreed.value == view.firstID,
            check.transitFailure == nil, view.isDecrypted, !view.isRetired,
            let ring = view.retired(at: follower.clocks.wall, random: .system)
        else { return false }
        return try await propose(
            ring,
            view.ring.current.transitCiphertexts.isEmpty
                ? "older ENCRYPTION_KEY values retired" : "older slots of the key ring retired")
    }

    /// - Returns: Whether this gateway has seen the ring change, by this or another proposal.
    private func propose(_ ring: ProtoKeyRing, _ event: Logger.Message? = nil) async throws -> Bool
    {
        var failure: (any Error)?
        do {
            try await system.propose(.putKeyRing(ring))
            if let event { log(event, ring) }
        } catch {
            failure = error
        }
        let hasChanged = await follower.wait(atMost: ClusterClientLimits.adminWaitTimeout) {
            $0.keyRing.generation >= ring.generation
        }
        if let failure, !hasChanged { throw failure }
        return check.loaded.view.ring.generation >= ring.generation
    }

    private func log(_ event: Logger.Message, _ ring: ProtoKeyRing) {
        let id = ring.current.valueIDs.last ?? 0
        logger.notice(event, metadata: ["key.id": "\(KeyID.name(id))"])
    }
}
