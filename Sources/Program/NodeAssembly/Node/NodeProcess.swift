import Core

/// What `dstnode start` runs: one role, all roles, or a storage node on each of several disks.
protocol NodeProcess {
    /// Serves HTTP, and reports to the service manager.
    var host: NodeHost { get set }
    /// The cluster that its data belongs to; `nil` while it is blank.
    var cluster: ClusterID? { get }

    /// Runs until SIGTERM or SIGINT.
    mutating func run() async throws
}

extension NodeBase: NodeProcess {
    var cluster: ClusterID? { directory.identity.cluster }

    mutating func run() async throws {
        try await resolveZone()
        try await NodeService.run([self], logger: logger)
    }

    mutating func resolveZone() async throws {
        guard configuration.isZoneAutomatic else { return }
        host.configuration.zone = try await AutomaticZone.find(
            host, saved: AutomaticZone.read(in: directory.path))
        AutomaticZone.save(configuration.zone, for: self)
    }
}
