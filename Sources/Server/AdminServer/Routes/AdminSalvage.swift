import AdminAPI
import Core
import Maintenance

/// The admin API for salvage.
struct AdminSalvage: AdminHandlers {
    let context: AdminContext
    let salvage: SalvageService

    func register(in router: inout AdminRouter) {
        router.on(adminAPI.salvage.start) {
            let request = try $0.body()
            return try await salvage.start(request, for: $0.caller.client)
        }
        router.on(adminAPI.salvage.poll) { try await salvage.page(for: $0.body()) }
    }

}
