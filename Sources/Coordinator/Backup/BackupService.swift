import Wire

struct BackupService: Sendable {
    let context: CoordinatorContext

    init(_ context: CoordinatorContext) { self.context = context }

    func addRoutes(to routes: inout WireRoutes) {}

    /// Goes on until cancelled.
    func run() async throws {}
}
