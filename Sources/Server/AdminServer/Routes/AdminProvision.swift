import HTTPServer
import AdminAPI
import Core
import Provisioning
import S3

/// The routes of `dstnode apply`.
struct AdminProvision: AdminHandlers {
    let provisioner: Provisioner

    func register(in router: inout AdminRouter) {
        router.on(adminAPI.provision.apply) { try await apply($0, isDryRun: false) }
        router.on(adminAPI.provision.plan) { try await apply($0, isDryRun: true) }
    }

    private func apply(_ call: AdminCall<DocumentBody, ProvisionReport>, isDryRun: Bool)
        async throws -> ProvisionReport
    {
        guard call.request.head.query.isEmpty else {
            let plan: String = adminAPI.provision.plan.target
            throw S3Error(
                .invalidRequest, "This route takes no parameters. For a dry run, use \(plan).")
        }
        return try await provisioner.apply(
            try Self.spec(in: call.bytes), trigger: .command, isDryRun: isDryRun,
            requestID: call.exchange.id)
    }

    private static func spec(in body: [UInt8]) throws(S3Error) -> ProvisionSpec {
        var problems: [ProvisionProblem] = []
        do throws(ProvisionProblem) {
            let document = try DocumentValue(json: body)
            if let spec = ProvisionSpec.read(document, problems: &problems) { return spec }
        } catch { problems.append(error) }
        let text = problems.prefix(5).map(\.description).joined(separator: ". ")
        throw S3Error(.invalidRequest, "The body is invalid: \(text.printable)")
    }
}
