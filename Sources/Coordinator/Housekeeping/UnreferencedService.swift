import Wire

struct UnreferencedService: Sendable {
    let context: CoordinatorContext

    init(_ context: CoordinatorContext) { self.context = context }

    func addRoutes(to routes: inout WireRoutes) {}
}
