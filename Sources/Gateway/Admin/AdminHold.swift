import AdminAPI

struct AdminHold: AdminRoute {
    private let context: AdminContext

    init(_ context: AdminContext) { self.context = context }

    func reply(to exchange: Exchange, body: [UInt8]) async throws -> Reply? { nil }
}
