import Synchronization

/// A node's health and readiness checks, which serve `/health`, `/ready` and the service manager.
struct NodeChecks: Sendable {
    /// Returns the problem; `nil` if the check passes.
    typealias Check = @Sendable () async -> String?

    /// Whether the local part of the start is complete: the disk has been read. It never waits for
    /// other nodes.
    let isOpen: @Sendable () async -> Bool
    /// Checks the process and its disk, never other nodes.
    let health: Check
    /// Checks that the node can serve its role.
    let ready: Check
    /// Checks ``ready``, and that it is safe to stop the next node of a rolling restart. Once it
    /// has passed, it equals ``ready``, so that one node's failure does not make the others
    /// unready.
    let redundant: Check
    /// The probe to run while the node serves; `nil` if the node stores no data.
    let disk: DiskProbe?
    /// How the role prepares for its machine's termination; `nil` if it needs no preparation.
    let departing: DepartureHooks?

    /// - Parameter problem: The role's own health check. The disk is checked in addition.
    init(
        isOpen: @escaping @Sendable () async -> Bool, disk: DiskProbe? = nil,
        problem: @escaping Check, unreadiness: @escaping Check,
        redundancy: @escaping Check = { nil }, departing: DepartureHooks? = nil
    ) {
        self.isOpen = isOpen
        self.disk = disk
        self.departing = departing
        health = {
            if let problem = disk?.problem { return problem }
            return await problem()
        }
        ready = {
            if let problem = disk?.problem { return problem }
            return await unreadiness()
        }
        redundant = { [ready, latch = Latch()] in
            if let problem = await ready() { return problem }
            if latch.hasPassed.load(ordering: .relaxed) { return nil }
            if let blocker = await redundancy() { return blocker }
            latch.hasPassed.store(true, ordering: .relaxed)
            return nil
        }
    }

    private final class Latch: Sendable {
        let hasPassed = Atomic(false)
    }
}
