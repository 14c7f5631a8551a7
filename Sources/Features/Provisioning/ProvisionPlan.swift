import AdminAPI
import Core
import IAM
import Messages
import S3

/// The steps that make a cluster match a declaration. Keys come last, so that an application
/// cannot write before its bucket has all settings.
package struct ProvisionPlan {
    package enum Trigger: Sendable {
        /// Unattended: what an operator has deleted or blocked stays so, with a warning.
        case start
        case command
    }

    package internal(set) var steps: [ProvisionStep] = []
    package internal(set) var warnings: [String] = []
    package internal(set) var conflicts: [String] = []
    let state: ProvisionState
    let trigger: Trigger
    /// The users and keys that exist or are declared.
    private let callers: CallerDirectory
    private let iam: IAMPlan

    package init(_ spec: ProvisionSpec, state: ProvisionState, trigger: Trigger) {
        self.state = state
        self.trigger = trigger
        let users = Set(state.users.keys).union(spec.users.map(\.name) + [UserName.builtIn])
        iam = IAMPlan(spec.entities, state: state, trigger: trigger)
        let principals = iam.directory.principals
        callers = CallerDirectory(users: users.sorted(), principals: principals) { id in
            if id == state.rootAccessKey { return UserName.builtIn }
            return state.keys[id]?.user ?? spec.keys.first { $0.id == id }?.user
        }
        for user in spec.users where user.name != UserName.builtIn { plan(user) }
        for user in spec.users { planLimits(of: user) }
        if !spec.entities.isEmpty { planEntities() }
        for bucket in spec.buckets { plan(bucket) }
        for key in spec.keys { plan(key) }
        if !conflicts.isEmpty { steps = [] }
    }

    /// The checks of a policy that depend on the cluster.
    mutating func admit(
        _ document: [UInt8], kind: Policy.Kind, owner: String? = nil, of subject: String
    ) {
        do throws(S3Error) {
            let policy = try Policy(document, kind: kind)
            try policy.checkDenies(against: callers, owner: owner)
        } catch { conflicts.append("\(subject): policy: \(error.message)") }
    }

    /// An operator's decision prevents a change. It must not keep a gateway from starting.
    mutating func noteBlocked(_ text: String) {
        if trigger == .start { warnings.append(text) } else { conflicts.append(text) }
    }

    private mutating func plan(_ user: ProvisionSpec.User) {
        let (name, lowercased) = (user.name, user.name.lowercased())
        if let stored = state.users[name] {
            if !stored.isEnabled {
                warnings.append("user \(name) stays disabled; see `dstnode account enable`")
            }
            if let email = user.email, email != stored.email {
                warnings.append("user \(name) keeps its e-mail address, which cannot be changed")
            }
        } else if state.deletedUsers.contains(name) {
            noteBlocked(
                "user \(name) was deleted, so it is not created, nor are its keys and buckets; "
                    + "remove it from the file, or run `dstnode account create \(name) --reuse-name`"
            )
        } else if let other = state.users.keys.first(where: { $0.lowercased() == lowercased }) {
            conflicts.append("user \(name) differs only in case from \(other); use that name")
        } else if let other = state.users.first(where: { $0.value.email == user.email }) {
            conflicts.append("user \(name): \(other.key) has the same e-mail address; use another")
        } else {
            steps.append(.createUser(user))
        }
    }

    private mutating func planEntities() {
        steps += iam.steps
        warnings += iam.warnings
        conflicts += iam.conflicts
        for (account, policy) in iam.newPolicies {
            do { try policy.checkDenies(against: callers, owner: account) } catch {
                conflicts.append("IAM of the account \(account): \(error.message)")
            }
        }
    }

    private mutating func planLimits(of user: ProvisionSpec.User) {
        let stored = state.accountLimits[user.name] ?? AccountLimits()
        guard let limits = user.limits?.applied(to: stored), limits != stored,
            !state.deletedUsers.contains(user.name)
        else { return }
        steps.append(.setLimits(account: user.name, limits))
    }

    private mutating func plan(_ key: ProvisionSpec.Key) {
        var key = key
        let account = iam.directory[account: key.user]
        if let name = key.iamUser {
            // The user or its account stays deleted, which has been reported.
            guard let user = account.entity(.user, named: name), !iam.skipped.contains(user.id)
            else { return }
            key.iamUserID = user.id
        }
        let subject = "key \(key.id)"
        guard key.id != state.rootAccessKey else {
            return conflicts.append("\(subject) is the root key; use another access_key")
        }
        guard let stored = state.keys[key.id] else {
            if state.deletedUsers.contains(key.user) { return }
            if trigger == .start, state.deletedKeys.contains(key.id) {
                return warnings.append(
                    "\(subject) was deleted, and stays deleted; remove it from the file, or "
                        + "create it again with `dstnode apply`")
            }
            if key.iamUser == nil, account.entity(.user, named: key.id) != nil {
                conflicts.append("\(subject) would have the ARN of that IAM user; add iam_user")
            }
            if let policy = key.policy { admit(policy, kind: .key, of: subject) }
            return steps.append(.createKey(key))
        }
        let remedy =
            "which cannot be changed; use a new access_key, or delete the key and run "
            + "`dstnode apply`"
        if stored.user != key.user {
            conflicts.append("\(subject) belongs to the user \(stored.user), \(remedy)")
        } else if stored.iamUserID != key.iamUserID {
            let owner = account[id: stored.iamUserID].map { "the IAM user \($0.name)" }
            conflicts.append("\(subject) belongs to \(owner ?? "the account itself"), \(remedy)")
        } else if Self.canonical(stored.policy) != Self.canonical(key.policy) {
            conflicts.append("\(subject) exists with other restrictions, \(remedy)")
        }
        if !stored.isEnabled {
            warnings.append("\(subject) stays disabled; see `dstnode key enable`")
        }
        if stored.isExpired {
            warnings.append("\(subject) stays expired; see `dstnode key expire`")
        }
        if let label = key.label, label != stored.label {
            warnings.append("\(subject) keeps its label, which cannot be changed")
        }
        if !stored.hasDeclaredSecret { steps.append(.replaceSecret(key)) }
    }

    /// Text that is not JSON is compared as it is.
    private static func canonical(_ policy: [UInt8]?) -> [UInt8]? {
        policy.flatMap { try? Array(DocumentValue(json: $0).json.utf8) } ?? policy
    }
}
