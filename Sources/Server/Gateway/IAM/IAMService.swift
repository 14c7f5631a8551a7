import Access
import AdminAPI
import AdminServer
import Audit
import ClusterClient
import ClusterView
import Core
import Foundation
import IAM
import IAMAPI
import Logging
import Messages
import ObjectStore
import S3

/// Runs `IAMCall` on the cluster's state, and commits what it returns.
struct IAMService: Sendable {
    let context: AdminContext
    let access: AccessStore
    let keys: AccessKeys

    /// - Parameter caller: Called again for each attempt, since rights may be revoked meanwhile.
    func perform(
        _ request: IAMRequest, from ownAccount: String, as client: QueueClient,
        audit: RequestAudit?,
        caller: () async throws -> IAMCaller
    ) async throws -> [IAMField]? {
        let account = request.account.map { access.account(nameOrID: $0) ?? $0 } ?? ownAccount
        let directory = try await access.directory()
        var call = try authorized(
            request, by: try await caller(), in: account, of: directory, audit)
        try await audit?.admit()
        if request.action.readsKeyUses { call.keyUses = try await keyUses() }
        if request.action.isRead { return try call.run().result }
        var result: [IAMField]?
        var keyRevision: UInt64?
        try await access.changeIAM(of: account, for: client) { directory in
            let caller = try await caller()
            let outcome = try authorized(request, by: caller, in: account, of: directory, audit)
                .run()
            try await admit(outcome, in: directory[account: account])
            result = outcome.result
            // Under the account's lock, so that the next request counts this key. The change to
            // entities is empty, so there is no second attempt.
            if let change = outcome.keyChange {
                (keyRevision, result) = try await commit(change, of: account, audit)
            }
            return outcome.change
        }
        if let keyRevision { try await access.waitForGateways(toApply: keyRevision) }
        context.logger.notice(
            "IAM change applied",
            metadata: ["action": "\(request.action.name)", "user": "\(account)"])
        return result
    }

    private func authorized(
        _ request: IAMRequest, by caller: IAMCaller, in account: String, of directory: IAMDirectory,
        _ audit: RequestAudit?
    ) throws(S3Error) -> IAMCall {
        let state = context.follower.state
        var call = IAMCall(
            request, by: caller, in: account, of: directory, now: context.clocks.wall,
            encrypt: keys.encrypt(clientSecret:ofProvider:))
        call.keys = state.accessKeys
        call.accountCreatedMilliseconds = state.users[account]?.createdMs ?? 0
        let authorization = call.authorize()
        audit?.names(entity: authorization.resource, related: authorization.related)
        audit?.decided(authorization.action, authorization.decision)
        if let refusal = authorization.refusal { throw refusal }
        guard access.userExists(account) else { throw .noSuchEntity("account", account) }
        return call
    }

    /// The checks that need all accounts and keys.
    private func admit(_ outcome: IAMOutcome, in account: IAMAccount) async throws {
        for policy in outcome.policies {
            try await access.admit(policy, keys: keys, owner: account.name)
        }
        for user in outcome.change.put where user.kind == .user {
            guard account[id: user.id]?.name != user.name,
                keys.entry(user.name)?.user == account.name
            else { continue }
            throw S3Error(
                .entityAlreadyExists,
                "The account has an access key with the id \(user.name), which policies could not "
                    + "tell from this user. Choose another name.")
        }
    }

    // MARK: Access keys

    private func keyUses() async throws -> [String: Int64] {
        let recorded = try await context.system.query(.listAccessKeyUses(.init())).accessKeyUses
            .uses
        return keys.lastUses.merging(recorded.map { ($0.id, $0.timeMs) }, uniquingKeysWith: max)
    }

    private func commit(
        _ change: IAMOutcome.KeyChange, of account: String, _ audit: RequestAudit?
    ) async throws -> (revision: UInt64, result: [IAMField]?) {
        switch change {
        case .delete(let id):
            return (try await propose(.deleteAccessKey(.with { $0.id = id })), nil)
        case .setEnabled(let id, let isEnabled):
            let command = ProtoSetAccessKeyEnabled.with { ($0.id, $0.isEnabled) = (id, isEnabled) }
            return (try await propose(.setAccessKeyEnabled(command)), nil)
        case .create(let user):
            let now = context.clocks.wall
            var (key, created) = try keys.issue(NewAccessKey(label: ""), now: now)
            (key.user, key.iamUser) = (account == UserName.builtIn ? "" : account, user?.id ?? "")
            let revision = try await propose(.createAccessKey(.with { $0.key = key }))
            audit?.issued(accessKey: key.id)
            key.createdMs = context.follower.state.accessKeys[key.id]?.createdMs ?? now.milliseconds
            return (revision, key.creationResult(user: user, secret: created.secret))
        }
    }

    /// Waits for this gateway to see the change. If it does not, the barrier reports that.
    private func propose(_ command: ProtoSystemCommand.OneOf_Kind) async throws -> UInt64 {
        let result = try await context.system.result(of: command)
        if result.failure == .tooMany {
            throw S3Error(
                .limitExceeded, "The cluster has too many access keys. Delete unused ones.")
        }
        try AdminCatalogue.check(result.failure, result.detail)
        let revision = result.revision
        _ = await context.follower.wait(atMost: ClusterClientLimits.adminWaitTimeout) {
            $0.revision >= revision
        }
        return revision
    }
}
