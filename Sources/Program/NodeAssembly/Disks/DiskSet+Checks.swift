import ClusterView
import Core
import StorageNode

/// Combines the checks of all disks into the health and readiness of the process.
extension DiskSet {
    /// A failed disk never makes the process unhealthy: a restart would stop the others too.
    func makeChecks() -> NodeChecks {
        NodeChecks(
            isOpen: { self.hasStarted || self.runs.contains { $0.parts?.node.isOpen == true } },
            problem: { nil }, unreadiness: { await self.unreadiness() },
            redundancy: { self.redundancyBlocker() })
    }

    var departing: DepartureHooks {
        DepartureHooks(
            depart: { reason in for run in self.runs { run.depart(reason) } },
            departureBlocker: { self.departureBlocker() })
    }

    private var serving: [(path: String, parts: DiskRun.Parts)] {
        all.filter(\.isServing).compactMap { disk in disk.run?.parts.map { (disk.path, $0) } }
    }

    private func unreadiness() async -> String? {
        if !hasStarted, let disk = all.first(where: \.isStarting) {
            return "disk \(disk.path): \(await disk.run?.unreadiness() ?? "it is starting")"
        }
        // The gateway of an `all` node knows whether the cluster can serve without these disks.
        guard shared == nil else { return nil }
        var first: String?
        for run in runs {
            guard let reason = await run.unreadiness() else { return nil }
            first = first ?? "disk \(run.facts.path): \(reason)"
        }
        return first ?? "no disk is in service"
    }

    private func redundancyBlocker() -> String? {
        let serving = serving
        // A single process has no next node to stop.
        guard let map = serving.first?.parts.node.map, !map.isOneProcess else { return nil }
        // The check also starts a disk's work, so it runs on every disk.
        let pending = serving.compactMap { path, parts in
            parts.catchUp.blocker().map { "disk \(path): \($0)" }
        }
        let present = Set(serving.map(\.parts.base.directory.identity.node))
        let missing = map.nodes(of: .storage).first {
            $0.machine == host.configuration.machine && !present.contains($0.id)
                && map.partitionCount(of: $0.id) > 0
        }
        return pending.first ?? missing.map { "disk \($0.disk): its data has yet to be rebuilt" }
    }

    /// A new machine replaces another only with all its disks.
    func launchBlocker() async -> String? {
        for disk in all where !disk.isRemoved {
            guard disk.isServing, let node = disk.run?.parts?.node else {
                return "disk \(disk.path): \(disk.problem?.description ?? "it is starting")"
            }
            if let blocker = await node.launchBlocker() {
                return "disk \(disk.path): \(blocker)"
            }
        }
        return nil
    }

    /// Waiting saves nothing from a disk that is out of service.
    private func departureBlocker() -> String? {
        for run in runs {
            guard let parts = run.parts else {
                if hasStarted { continue }
                return "disk \(run.facts.path): it is starting"
            }
            if let blocker = StorageAssembly.departureBlocker(of: parts.node, parts.base) {
                return "disk \(run.facts.path): \(blocker)"
            }
        }
        return nil
    }
}
