import HTTPServer
import AdminAPI
import Core
import Foundation
import Maintenance
import S3

/// The admin API for salvage.
struct AdminSalvage: AdminRoute {
    let context: AdminContext
    let salvage: SalvageService

    func reply(to exchange: Exchange, body: [UInt8]) async throws -> Reply? {
        switch (exchange.head.method, exchange.head.path) {
        case ("POST", AdminPaths.salvage):
            let request: NewSalvage = try Self.decode(
                body, expected: #"{"bucket": NAME, "dryRun": BOOLEAN}, both optional"#)
            try await context.require(FeatureVersion.recovery, for: "Salvage")
            return try AdminApplication.json(try await salvage.start(request))
        case ("POST", AdminPaths.salvagePoll):
            let poll: SalvagePoll = try Self.decode(
                body, expected: #"{"id": TEXT, "received": NUMBER}"#)
            return try AdminApplication.json(try await salvage.page(for: poll))
        default: return nil
        }
    }

    private static func decode<Value: Decodable>(_ body: [UInt8], expected: String) throws -> Value
    {
        do {
            return try JSONDecoder().decode(Value.self, from: Data(body))
        } catch {
            throw S3Error(.invalidRequest, "The body must be \(expected).")
        }
    }
}
