import ClusterView
import Core
import Logging
import Messages
import ObjectStore
import S3
import Synchronization

/// Proposes the changes of the key ring that ``KeyRingView`` finds due. Every gateway runs one, and
/// the ring's generation lets only one of several concurrent changes succeed.
package final class KeyRingController: Sendable {
    private static let startingPause = Duration.milliseconds(20)
    /// How long after the start a missing ring is expected at any moment.
    private static let startingMilliseconds: UInt64 = 5_000
    private static let pause = Duration.milliseconds(500)
    private static let retryPause = Duration.seconds(1)

    package let check: EncryptionKeyCheck
    private let follower: ClusterFollower
    private let system: AdminCatalogue
    private let logger: Logger
    /// From the last heartbeat reply; `nil` before the first.
    private let agreedGeneration = Mutex<UInt64?>(nil)

    package init(
        check: EncryptionKeyCheck, follower: ClusterFollower, catalogue: any CatalogueDoor,
        logger: Logger
    ) {
        self.check = check
        self.follower = follower
        system = AdminCatalogue(catalogue: catalogue, clocks: follower.clocks)
        self.logger = logger
    }

    package func note(_ reply: ProtoHeartbeatReply) {
        agreedGeneration.withLock { $0 = reply.agreedKeyRing }
    }

    /// Goes on until cancelled.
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
        let view = check.loaded.view
        guard let ring = view.retired(at: follower.clocks.wall, random: .system) else {
            throw S3Error(
                .invalidRequest,
                "Too many earlier key rings are kept. Start a gateway with one of their values "
                    + "after its first, which merges that ring.")
        }
        try await follower.waitForGateways(toApply: try await system.propose(.putKeyRing(ring)))
        log("encryption key adopted by an operator")
        let loaded = check.loaded.view
        guard loaded.ring == ring, let active = loaded.activated(random: .system) else { return }
        _ = try await propose(active)
        try await follower.waitForGateways(toApply: follower.state.revision)
    }

    /// - Returns: Whether the ring has changed.
    private func step() async throws -> Bool {
        try await check.sampleIfNeeded()
        // The leader must know this gateway's values before the ring has a slot for one.
        guard let agreed = agreedGeneration.withLock({ $0 }), follower.isFresh else { return false }
        let (view, revision) = check.loaded
        guard view.exists else {
            return check.mayCreateRing
                ? try await propose(view.created(random: .system), "key ring created") : false
        }
        if let ring = view.extended(random: .system) {
            return try await propose(ring, "key ring updated")
        }
        if let ring = view.activated(random: .system) {
            try await follower.waitForGateways(toApply: revision)
            return try await propose(ring)
        }
        guard agreed == view.ring.generation, view.isDecrypted, !view.isRetired,
            let ring = view.retired(at: follower.clocks.wall, random: .system)
        else { return false }
        return try await propose(ring, "older ENCRYPTION_KEY values retired")
    }

    /// - Returns: Whether this gateway has seen the ring change, by this or another proposal.
    private func propose(_ ring: ProtoKeyRing, _ event: Logger.Message? = nil) async throws -> Bool
    {
        var failure: (any Error)?
        do {
            try await system.propose(.putKeyRing(ring))
            if let event { log(event) }
        } catch {
            failure = error
        }
        let hasChanged = await follower.wait(atMost: ClusterClientLimits.adminWait) {
            $0.keyRing.generation >= ring.generation
        }
        if let failure, !hasChanged { throw failure }
        return check.loaded.view.ring.generation >= ring.generation
    }

    private func log(_ event: Logger.Message) {
        logger.notice(event, metadata: ["key.id": "\(KeyID.name(check.valueIDs[0]))"])
    }
}
