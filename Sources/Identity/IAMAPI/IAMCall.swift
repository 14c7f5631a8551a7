import Core
import Foundation
import IAM
import Messages
import S3

/// The signer of a request.
package struct IAMCaller {
    let account: String
    /// The id of the IAM user, if it is one.
    let user: String?
    let managesAccount: Bool
    /// A long-term key without a policy and without an expiry.
    let isUnrestrictedKey: Bool
    let authorizer: Authorizer

    package init(
        account: String, user: String?, managesAccount: Bool, isUnrestrictedKey: Bool,
        authorizer: Authorizer
    ) {
        self.account = account
        self.user = user
        self.managesAccount = managesAccount
        self.isUnrestrictedKey = isUnrestrictedKey
        self.authorizer = authorizer
    }
}

/// What a request changes, and its result once that is committed.
package struct IAMOutcome {
    package var change = IAMChange()
    package var keyChange: KeyChange?
    package var result: [IAMField]?
    /// The policies that the change adds.
    package var policies: [Policy] = []

    package enum KeyChange: Equatable {
        /// For the account itself if there is no user.
        case create(user: IAMEntity?)
        case setEnabled(id: String, Bool)
        case delete(id: String)
    }

    static func put(_ entity: IAMEntity, result: [IAMField]? = nil) -> Self {
        Self(change: IAMChange(put: [entity]), result: result)
    }
}

/// One IAM request, evaluated against one state of the cluster. It performs no I/O.
package struct IAMCall {
    let request: IAMRequest
    let caller: IAMCaller
    let directory: IAMDirectory
    /// The account that the request acts in.
    let account: IAMAccount
    let now: WallTime
    let encrypt: (_ secret: String, _ id: String) throws(S3Error) -> Data
    /// The access keys of all accounts, by id.
    package var keys: [String: ProtoAccessKey] = [:]
    /// When keys were last used, if ``IAMAction/readsKeyUses``.
    package var keyUses: [String: Int64] = [:]
    package var accountCreatedMilliseconds: Int64 = 0

    package init(
        _ request: IAMRequest, by caller: IAMCaller, in account: String, of directory: IAMDirectory,
        now: WallTime, encrypt: @escaping (_ secret: String, _ id: String) throws(S3Error) -> Data
    ) {
        self.request = request
        self.caller = caller
        self.directory = directory
        self.account = directory[account: account]
        self.now = now
        self.encrypt = encrypt
    }

    var action: IAMAction { request.action }

    /// Call only if ``authorize()`` has allowed it.
    package func run() throws(S3Error) -> IAMOutcome {
        var outcome = try perform()
        outcome.change.put.removeAll { account[id: $0.id] == $0 }
        if !outcome.change.isEmpty {
            outcome.policies = try directory.validate(outcome.change, of: account.name)
        }
        return outcome
    }

    private func perform() throws(S3Error) -> IAMOutcome {
        switch action.verb {
        case .create: try create()
        case .get: IAMOutcome(result: try get())
        case .list: IAMOutcome(result: try list())
        case .update: try update()
        case .delete: try delete()
        case .tag, .untag: .put(try changeTags())
        case .listTags: IAMOutcome(result: try listTags())
        case .putInline: .put(try putInline())
        case .getInline: IAMOutcome(result: try getInline())
        case .listInline: IAMOutcome(result: try listInline())
        case .deleteInline: .put(try deleteInline())
        case .attach, .detach: .put(try changeAttachment())
        case .listAttached: IAMOutcome(result: try listAttached())
        case .listPolicyOwners: IAMOutcome(result: try listPolicyOwners())
        case .addMember, .removeMember: .put(try changeMembership())
        case .listMemberships: IAMOutcome(result: try listMemberships())
        case .createVersion: try createVersion()
        case .getVersion: IAMOutcome(result: try getVersion())
        case .listVersions: IAMOutcome(result: try listVersions())
        case .setDefaultVersion: .put(try setDefaultVersion())
        case .deleteVersion: .put(try deleteVersion())
        case .addClient, .removeClient: .put(try changeClients())
        case .getSettings: IAMOutcome(result: try getSettings())
        case .createKey: IAMOutcome(keyChange: try createKey())
        case .listKeys: IAMOutcome(result: try listKeys())
        case .updateKey: IAMOutcome(keyChange: try updateKey())
        case .deleteKey: IAMOutcome(keyChange: .delete(id: try selectedKey().id))
        case .getLastUse: IAMOutcome(result: try getLastUse())
        case .summary: IAMOutcome(result: summary())
        case .details: IAMOutcome(result: try details())
        case .listNothing(let element): IAMOutcome(result: try listNothing(element))
        case .loginProfile:
            throw S3Error.noSuchEntity("login profile", try userOrAccount()?.name ?? account.name)
        }
    }
}
