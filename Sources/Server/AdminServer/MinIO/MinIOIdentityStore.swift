import Access
import AdminAPI
import ClusterClient
import ClusterView
import Core
import IAM
import Logging
import Messages
import MinIO
import S3

/// Reads a `MinIODirectory` from the cluster, and commits the steps that it records.
struct MinIOIdentityStore: Sendable {
    private static let passesMax = 8

    let context: AdminContext
    let keys: AccessKeys
    let rootAccessKey: String?

    func read() async throws -> MinIODirectory { view(of: try await context.access.directory()) }

    /// Returns when every gateway enforces the change.
    ///
    /// - Parameter plan: Called again after a conflict, and for the key once its user is stored.
    func change(_ call: MinIOCall, _ plan: (inout MinIODirectory) async throws -> Void) async throws
    {
        for _ in 0..<Self.passesMax {
            var isComplete = false
            var losses = [String]()
            try await context.access.changeIAM(of: UserName.builtIn, for: call.caller.client) {
                stored in
                if let right = call.route.operation.right {
                    try await call.caller.require(right, audit: call.audit)
                }
                var directory = view(of: stored)
                try await plan(&directory)
                try stored.validate(directory.change, of: UserName.builtIn)
                isComplete = try await commitKeys(of: directory)
                losses = directory.losses
                return directory.change
            }
            guard isComplete else { continue }
            // Also without a change: the request that made it may still wait for other gateways.
            try await context.waitUntilInEffect(context.follower.state.revision)
            return log(call, losses: losses)
        }
        throw S3Error(.slowDown, "Other requests keep changing this access key. Retry the request.")
    }

    private func view(of directory: IAMDirectory) -> MinIODirectory {
        MinIODirectory(
            directory, keys: context.follower.state.accessKeys,
            rootName: rootAccessKey ?? UserName.builtIn,
            now: context.clocks.wall)
    }

    /// - Returns: `false` if a key remains to be written.
    private func commitKeys(of directory: MinIODirectory) async throws -> Bool {
        for id in directory.keysToDelete {
            try await propose(.deleteAccessKey(.with { $0.id = id }), conflicts: [.noSuchAccessKey])
        }
        guard var write = directory.keyWrite else { return true }
        guard directory.change.isEmpty else { return false }
        if let secret = write.secret {
            write.command.key.encryptedSecret = try keys.encrypt(
                secret, context: write.command.key.id)
        }
        // `invalidCommand` is the catalogue's failure for an id that is taken.
        return try await propose(
            .createAccessKey(write.command),
            conflicts: [.invalidCommand, .noSuchUser, .noSuchAccessKey, .preconditionFailed])
    }

    /// Waits until this gateway sees the result.
    ///
    /// - Returns: `false` after a conflict.
    @discardableResult
    private func propose(
        _ command: ProtoSystemCommand.OneOf_Kind, conflicts: [ProtoCatalogueFailure]
    ) async throws -> Bool {
        let result = try await context.system.result(of: command)
        if !conflicts.contains(result.failure) {
            try AdminCatalogue.check(result.failure, result.detail)
        }
        let isSeen = await context.follower.wait(atMost: ClusterClientLimits.adminWaitTimeout) {
            $0.revision >= result.revision
        }
        guard isSeen else { throw S3Error.noContact }
        return result.failure == .none
    }

    private func log(_ call: MinIOCall, losses: [String]) {
        var metadata: Logger.Metadata = [
            "action": "\(call.route.operation.name)", "user": "\(UserName.builtIn)",
        ]
        context.logger.notice("IAM change applied", metadata: metadata)
        guard !losses.isEmpty else { return }
        metadata["name"] = call.request.resource.map { "\($0)" }
        metadata["reason"] = "\(losses.joined(separator: "; "))"
        context.logger.warning("MinIO policy grants less here than in MinIO", metadata: metadata)
    }
}
