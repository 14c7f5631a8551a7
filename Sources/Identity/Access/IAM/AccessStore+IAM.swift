import ClusterClient
import Core
import IAM
import Messages
import ObjectStore
import S3

extension AccessStore {
    /// All IAM entities, with every change that has been acknowledged.
    package func directory() async throws(S3Error) -> IAMDirectory { try await iam.directory() }

    /// Without I/O; `nil` while this gateway's copy is behind the watch.
    package var loadedDirectory: IAMDirectory? { iam.current }

    /// - Throws: `AccessDenied` if the principal no longer exists.
    package func rights(of subject: IAMSubject) async throws(S3Error) -> IAMRights {
        try rights(of: subject, in: try await iam.directory())
    }

    /// Without I/O, for a gateway that has lost contact. It may have missed a revocation.
    package func lastKnownRights(of subject: IAMSubject) throws(S3Error) -> IAMRights {
        guard let directory = iam.current else { throw .noContact }
        return try rights(of: subject, in: directory)
    }

    private func rights(of subject: IAMSubject, in directory: IAMDirectory) throws(S3Error)
        -> IAMRights
    {
        try rightsCache.rights(of: subject, in: directory) {
            switch subject {
            case .user(let account, let id):
                return directory[account: account].suspension(ofUser: id, rootKeyID: rootKeyID)
            case .session(let session):
                guard let key = accessKey(session.sourceKey) else { return nil }
                return directory[account: UserName.user(ofOwner: key.user)].suspension(
                    ofUser: key.iamUser, rootKeyID: rootKeyID)
            }
        }
    }

    /// Commits the change that `plan` returns, if the revision that it saw is still current, and
    /// returns when every gateway enforces it. After a concurrent change, `plan` is called again
    /// with the new state.
    package func changeIAM(
        of account: String, for client: QueueClient, plan: (IAMDirectory) async throws -> IAMChange
    ) async throws {
        let clocks = loader.system.clocks
        let deadline = clocks.monotonic.milliseconds + AccessLimits.iamChangeMilliseconds
        let revision = try await accountLocks.withLock(of: account, for: client) {
            for attempt in 0..<AccessLimits.documentChangeAttemptsMax {
                guard clocks.monotonic.milliseconds < deadline else { break }
                let directory = try await iam.directory()
                let change = directory[account: account].retiringNames(
                    in: try await plan(directory), now: clocks.wall)
                // Another request may have made the same change and still wait for its barrier.
                if change.isEmpty { return directory.revision }
                if let revision = try await commit(change, of: account, on: directory) {
                    return revision
                }
                let pause = attempt * AccessLimits.documentChangePauseMilliseconds
                try await clocks.sleep(for: .milliseconds(Int.random(in: 0...pause)))
            }
            throw AccountLocks.contended
        }
        if revision != 0 { try await waitForGateways(toApply: revision) }
    }

    /// - Returns: `nil` after a conflict.
    private func commit(
        _ change: IAMChange, of account: String, on directory: IAMDirectory
    ) async throws -> UInt64? {
        let command = ProtoChangeIAM.with {
            ($0.account, $0.put, $0.delete) = (account, change.put, change.delete)
            ($0.timeline, $0.ifRevision) = (directory.timeline, directory.revision)
        }
        let result = try await loader.system.result(of: .changeIam(command))
        if result.failure == .tooMany {
            throw S3Error(
                .limitExceeded,
                "There would be too many \(result.detail) (see \"Limits\" in the manual). Delete unused "
                    + "policies and versions.")
        }
        let isConflict = result.failure == .preconditionFailed
        if !isConflict { try AdminCatalogue.check(result.failure, result.detail) }
        // The next plan must see this state, with its access keys.
        let isSeen = await waitUntil { $0.revision >= result.revision }
        guard isSeen || !isConflict else { throw S3Error.noContact }
        return isConflict ? nil : result.revision
    }
}
