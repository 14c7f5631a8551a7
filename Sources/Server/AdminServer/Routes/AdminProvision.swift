import HTTPServer
import AdminAPI
import Core
import Provisioning
import S3

/// The routes of `dstnode apply`.
struct AdminProvision: AdminRoute {
    let provisioner: Provisioner

    func reply(to exchange: Exchange, body: [UInt8]) async throws -> Reply? {
        let isDryRun: Bool
        switch (exchange.head.method, exchange.head.path) {
        case ("POST", AdminPaths.provision): isDryRun = false
        case ("POST", AdminPaths.provisionPlan): isDryRun = true
        default: return nil
        }
        guard exchange.head.query.isEmpty else {
            throw S3Error(
                .invalidRequest,
                "This route takes no parameters. For a dry run, use \(AdminPaths.provisionPlan).")
        }
        return try AdminApplication.json(
            try await provisioner.apply(
                try Self.spec(in: body), trigger: .command, isDryRun: isDryRun,
                requestID: exchange.id))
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
