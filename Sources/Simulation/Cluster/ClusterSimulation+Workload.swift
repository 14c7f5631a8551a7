/// The phases of a ``Workload`` in a run.
extension ClusterSimulation {
    /// For each phase. With the tightest limits, a run transfers only a few KiB a second.
    private static let phaseMilliseconds: UInt64 = 900_000

    /// - Returns: `nil` if the scenario has no such workload.
    func startWorkload(for milliseconds: UInt64) throws -> (any Workload)? {
        let workload: any Workload
        if scenario.settings.deliversChanges {
            workload = DeliveryWorkload(time, nodes, monitor)
        } else if scenario.clients.undoes {
            workload = UndoWorkload(self)
        } else if scenario.clients.migrates {
            workload = MigrationWorkload(time, nodes, monitor, reclaims: scenario.clients.reclaims)
        } else if scenario.clients.usesVersions {
            workload = VersionWorkload(time, nodes, monitor, sizes: scenario.clients.versionSizes)
        } else {
            return nil
        }
        try run("preparing the versioned buckets", of: workload) { await workload.prepare() }
        time.perform { workload.start(for: Int(milliseconds)) }
        return workload
    }

    func finish(_ workload: (any Workload)?) throws {
        guard let workload else { return }
        try run("a client of a versioned bucket", of: workload) { workload.stop() }
        try run("lifecycle or the last pass", of: workload) { await workload.finish() }
    }

    func verify(_ workload: (any Workload)?) throws {
        guard let workload else { return }
        try run("reading all versions", of: workload) { await workload.readAll() }
    }

    /// Runs until `body` and all other tasks of the workload have ended.
    private func run(
        _ what: String, of workload: any Workload, _ body: @escaping @Sendable () async -> Void
    ) throws(CheckFailure) {
        time.perform { workload.spawn(body) }
        let took = runUntil(atMost: Self.phaseMilliseconds, pollingEvery: 100) {
            workload.runningCount == 0 || monitor.violation != nil
        }
        if let violation = monitor.violation { throw CheckFailure(text: violation) }
        if took == nil { throw CheckFailure(text: "liveness: \(what) hangs") }
    }
}
