import Wire

/// A coordinator's part in backups: it sends snapshots to gateways, and ends leases and pins.
struct BackupService: Sendable {
    private let context: CoordinatorContext
    private let snapshots: BackupSnapshots
    private let nodes: NodeKeeper

    init(_ context: CoordinatorContext, nodes: NodeKeeper) {
        self.nodes = nodes
        self.context = context
        snapshots = BackupSnapshots(context)
    }

    func addRoutes(to routes: inout WireRoutes) {
        routes.on(.backup) { call in call.run { try await snapshots.send($0) } }
    }

    /// Goes on until cancelled.
    func run() async throws {
        defer { snapshots.stop() }
        var controller = PinController(context, nodes: nodes)
        while true {
            try await context.clocks.tick(every: PinController.pause)
            await controller.round()
        }
    }
}
