import AdminAPI
import Core
import IAM
import Messages
import S3

/// The new state of one IAM entity.
package struct EntityStep: Sendable {
    package var entity: IAMEntity
    /// To encrypt into the entity; empty removes the stored one.
    package var clientSecret: String?
    package var change: ProvisionReport.Change
}

/// The changes to IAM entities, as part of a ``ProvisionPlan``.
struct IAMPlan {
    /// Bounds a command and its audit records.
    private static let entitiesPerStepMax = 32
    private static let bytesPerStepMax = 256 << 10

    private(set) var steps: [ProvisionStep] = []
    private(set) var warnings: [String] = []
    private(set) var conflicts: [String] = []
    /// With all declared entities, also the skipped ones.
    private(set) var directory: IAMDirectory
    /// Ids of the entities that stay deleted.
    private(set) var skipped: Set<String> = []
    /// To check against the callers that will exist.
    private(set) var newPolicies: [(account: String, policy: Policy)] = []
    private let state: ProvisionState
    private let trigger: ProvisionPlan.Trigger

    init(_ entities: [EntitySpec], state: ProvisionState, trigger: ProvisionPlan.Trigger) {
        (self.state, self.trigger, directory) = (state, trigger, state.directory)
        let byAccount = Dictionary(grouping: entities, by: \.account)
        // The built-in account registers the issuers of the others.
        let accounts =
            [UserName.builtIn] + byAccount.keys.filter { $0 != UserName.builtIn }.sorted()
        for account in accounts where !state.deletedUsers.contains(account) {
            let before = directory
            let changed = (byAccount[account] ?? []).compactMap { plan($0) }
            do {
                let added = try before.validate(IAMChange(put: changed.map(\.entity)), of: account)
                newPolicies += added.map { (account, $0) }
            } catch { conflicts.append("IAM of the account \(account): \(error.message)") }
            addSteps(changed, of: account)
        }
    }

    private mutating func addSteps(_ changed: [EntityStep], of account: String) {
        var (batch, bytes) = ([EntityStep](), 0)
        for (count, step) in zip(1..., changed) {
            batch.append(step)
            bytes += (try? step.entity.serializedBytes() as [UInt8])?.count ?? 0
            if count == changed.count || batch.count == Self.entitiesPerStepMax
                || bytes >= Self.bytesPerStepMax
            {
                steps.append(.entities(account: account, batch))
                (batch, bytes) = ([], 0)
            }
        }
    }

    private mutating func plan(_ spec: EntitySpec) -> EntityStep? {
        let stored = directory[account: spec.account].entity(spec.kind, named: spec.name)
        let name = spec.account == UserName.builtIn ? spec.name : "\(spec.account)/\(spec.name)"
        var step = EntityStep(
            entity: stored ?? spec.newEntity(now: state.now),
            change: .init(stored == nil ? .create : .update, .init(spec.kind), name))
        let subject = "\(step.change.kind) \(name)"
        defer { directory.apply(IAMChange(put: [step.entity]), to: spec.account) }
        if stored == nil, staysDeleted(step.entity) {
            skipped.insert(step.entity.id)
            warnings.append(
                "\(subject) was deleted, and stays deleted; remove it from the file, or create it "
                    + "again with `dstnode apply`")
            return nil
        }
        if step.entity.name != spec.name || step.entity.provider.url != spec.url {
            let other = spec.kind == .provider ? step.entity.provider.url : step.entity.name
            conflicts.append("\(subject) exists as \(other); use that spelling")
        }
        if stored == nil, spec.kind == .user,
            state.keys[spec.name] != nil || spec.name == state.rootAccessKey
        {
            conflicts.append("\(subject) would have the ARN of the key \(spec.name); rename it")
        }
        do {
            step.change.settings = try spec.apply(
                to: &step.entity, in: directory[account: spec.account], now: state.now)
        } catch {
            conflicts.append("\(subject): \(error.message) Correct the name, or declare it.")
        }
        let isPublic = step.entity.provider.console.encryptedClientSecret.isEmpty
        let storedSecret: String? = isPublic ? "" : state.clientSecrets[step.entity.id]
        if let secret = spec.clientSecret, secret != storedSecret {
            step.clientSecret = secret
            step.change.settings.append("client_secret")
        }
        return stored == nil || !step.change.settings.isEmpty ? step : nil
    }

    /// Deleting a user, role or provider revokes access, which a restart must not undo.
    private func staysDeleted(_ entity: IAMEntity) -> Bool {
        trigger == .start && entity.kind != .group && entity.kind != .policy
            && state.deletedEntities.contains(String(entity.id.prefix(EntitySpec.idPrefixCount)))
    }
}

extension ProvisionReport.Change.Kind {
    fileprivate init(_ kind: ProtoEntityKind) {
        switch kind {
        case .user: self = .iamUser
        case .group: self = .group
        case .role: self = .role
        case .policy: self = .policy
        case .provider, .unknown, .UNRECOGNIZED: self = .provider
        }
    }
}
