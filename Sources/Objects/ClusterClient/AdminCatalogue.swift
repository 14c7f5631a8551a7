import Core
import Foundation
import Messages
import ObjectStore
import S3

/// Sends the admin API's commands and queries to the system range, and reports failures as S3
/// errors.
package struct AdminCatalogue: Sendable {
    let catalogue: any CatalogueClient
    package let clocks: any Clocks

    package init(catalogue: any CatalogueClient, clocks: any Clocks) {
        self.catalogue = catalogue
        self.clocks = clocks
    }

    private var deadline: MonotonicTime {
        MonotonicTime(
            milliseconds: clocks.monotonic.milliseconds + ObjectStoreLimits.catalogueTimeout)
    }

    /// - Returns: The system range's revision after the command.
    @discardableResult
    package func propose(_ kind: ProtoSystemCommand.OneOf_Kind) async throws -> UInt64 {
        let result = try await result(of: kind)
        try Self.check(result.failure, result.detail)
        return result.revision
    }

    package func query(_ kind: ProtoSystemQuery.OneOf_Kind) async throws -> ProtoSystemResponse {
        let reply = try await response(to: kind)
        try Self.check(reply.failure, reply.detail)
        return reply
    }

    /// As ``propose(_:)``, but leaves the catalogue's refusal to the caller.
    package func result(
        of kind: ProtoSystemCommand.OneOf_Kind
    ) async throws(S3Error) -> ProtoSystemResult {
        var random = SystemRandomNumberGenerator()
        var command = ProtoSystemCommand()
        command.id = Data(CommandID.random(using: &random).bytes)
        command.timeMs = clocks.wall.milliseconds
        command.kind = kind
        do throws(CatalogueClientError) {
            return try await catalogue.propose(system: command, deadline: deadline)
        } catch { throw Self.s3Error(error) }
    }

    /// As ``query(_:)``, but leaves the catalogue's refusal to the caller.
    package func response(to kind: ProtoSystemQuery.OneOf_Kind) async throws(S3Error)
        -> ProtoSystemResponse
    {
        do throws(CatalogueClientError) {
            return try await catalogue.query(system: .with { $0.kind = kind }, deadline: deadline)
        } catch { throw Self.s3Error(error) }
    }

    private static func s3Error(_ error: CatalogueClientError) -> S3Error {
        switch error {
        case .unavailable(let cause): S3Error(.serviceUnavailable, cause.description)
        case .uncertain(let text): S3Error(.internalError, text)
        }
    }

    package static func check(_ failure: ProtoCatalogueFailure, _ detail: String) throws {
        switch failure {
        case .none: return
        case .noSuchAccessKey: throw S3Error(.noSuchAccessKey)
        case .noSuchUser: throw S3Error(.noSuchUser, "There is no account named \(detail).")
        case .noSuchJoinToken: throw S3Error(.invalidRequest, "There is no such join token.")
        case .tooMany: throw S3Error(.invalidRequest, "There are too many \(detail).")
        case .preconditionFailed: throw S3Error(.invalidRequest, "Nothing was changed: \(detail).")
        default: throw S3Error(.internalError, "Catalogue error \(failure.rawValue): \(detail)")
        }
    }
}
