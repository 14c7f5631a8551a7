import Wire

/// A coordinator's part in backups. It streams catalogue snapshots to the gateway that writes a
/// backup, and runs `PinController`, which fails backups whose writer has stopped, and releases
/// *garbage pins*: records that keep garbage collection from deleting a backup's chunks.
struct BackupService: Sendable {
    private let context: CoordinatorContext
    private let snapshots: BackupSnapshots
    private let nodes: NodeController

    init(_ context: CoordinatorContext, nodes: NodeController) {
        self.nodes = nodes
        self.context = context
        snapshots = BackupSnapshots(context)
    }

    func addRoutes(to routes: inout WireRoutes) {
        routes.on(.backup) { call in call.run { try await snapshots.send($0) } }
    }

    /// Runs until cancelled.
    func run() async throws {
        defer { snapshots.stop() }
        var controller = PinController(context, nodes: nodes)
        while true {
            try await context.clocks.tick(every: PinController.pause)
            await controller.round()
        }
    }
}
