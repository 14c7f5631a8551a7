import AdminAPI
import Core
import IAM
import Messages
import S3

/// Derives the entities and keys that the account should have, and reports on each.
struct ImportPlanner {
    /// What a list of MinIO's policies amounts to here.
    struct Rights {
        var policyIDs: [String] = []
        var losses: [String] = []
    }

    /// Starts the name of each inline policy that an import manages.
    static let inlinePrefix = "minio-import-"

    let archive: IAMArchive
    let target: ImportTarget
    let protectedBuckets: [String]
    /// As it will be.
    var account: IAMAccount
    var report: IAMImportReport
    /// Each comes after those that it refers to.
    private(set) var entities: [IAMEntity] = []
    /// Of ``entities``.
    private var entityBytes = 0
    /// Of all policies that are translated.
    var policyWeight: Int
    /// Pairs of a user and one of its policies.
    var attachmentCount = 0
    var keys: [ImportKey] = []
    /// By their names in MinIO.
    private var policies: [String: Rights] = [:]
    private(set) var groupIDs: [String: String] = [:]
    private(set) var groupsByMember: [String: [String]] = [:]

    init(_ archive: IAMArchive, target: ImportTarget, rootUser: String?, allowedBuckets: [String]) {
        self.archive = archive
        self.target = target
        account = target.account
        let sources = archive.policies.values + archive.serviceAccounts.values.compactMap(\.policy)
        policyWeight = sources.reduce(0) { $0 + $1.weight }
        report = IAMImportReport(account: account.name)
        let allowed = allowedBuckets.map { Pattern($0) }
        protectedBuckets = target.localBuckets.filter { name in
            !allowed.contains { $0.matches(name) }
        }
        addPolicies()
        addGroups()
        addCredentials(rootUser: rootUser)
        reportUnusedMappings()
        let hasPolicyClaim = account.all(.provider).contains { !$0.provider.policyClaim.isEmpty }
        if hasPolicyClaim, !target.account.hasImportedPolicies {
            report.warnings.append(
                "a provider's policy claim no longer selects built-in policies such as "
                    + "administrator: grant those with `dstnode iam provider attach`")
        }
        let elsewhere = target.buckets.filter { $0.migration == .active && !target.isOwn($0) }
        if let owner = elsewhere.first?.owner {
            report.warnings.append(
                "the running migration copies to account \(UserName.user(ofOwner: owner)), which "
                    + "these users cannot reach; see --account")
        }
    }

    /// Planning stops at the first limit that it exceeds.
    var exceededLimit: String? {
        if entityBytes > MinIOLimits.accountBytesMax {
            "\(MinIOLimits.accountBytesMax) bytes of IAM entities in the account"
        } else if policyWeight > MinIOLimits.policyWeightMax {
            "\(MinIOLimits.policyWeightMax) statements, resources, condition values and wildcard actions"
        } else if attachmentCount > MinIOLimits.attachmentsMax {
            "\(MinIOLimits.attachmentsMax) pairs of a user and one of its policies"
        } else {
            nil
        }
    }

    var isOverLimit: Bool { exceededLimit != nil }

    // MARK: Entities

    /// The entity of an earlier import without what that import gave it, or else a new one.
    ///
    /// - Parameter variant: Tells apart several entities for one name in MinIO.
    func entity(_ kind: ProtoEntityKind, for name: String, variant: String = "") -> IAMEntity {
        let id = account.importedID(kind, named: name, variant: variant).id
        var entity =
            target.account[id: id].map(withoutImportedRights)
            ?? account.newEntity(
                kind, forMinIO: name, variant: variant, now: target.now, isReserved: isNameInUse)
        entity.minio = .with { $0.name = name }
        if target.isTakeover { entity.summary = ImportTarget.takeoverSummary }
        return entity
    }

    private func isNameInUse(_ name: String) -> Bool {
        archive.users[name] != nil || archive.serviceAccounts[name] != nil
            || archive.groups[name] != nil || archive.policies[name] != nil
            || target.keys[name] != nil || name == target.rootAccessKey
    }

    func withoutImportedRights(_ entity: IAMEntity) -> IAMEntity {
        var entity = entity
        entity.attachedPolicies.removeAll { account[id: $0]?.isFromArchive == true }
        entity.groups.removeAll { account[id: $0]?.isFromArchive == true }
        entity.inlinePolicies.removeAll { $0.name.hasPrefix(Self.inlinePrefix) }
        return entity
    }

    /// - Returns: Whether it differs from what is stored.
    mutating func put(_ entity: IAMEntity) -> Bool {
        entities.append(entity)
        entityBytes += ImportPlan.size(of: entity)
        account.apply(IAMChange(put: [entity]))
        return target.account[id: entity.id] != entity
    }

    /// For a user or a group, before it gets its imported rights.
    static func remarks(on entity: IAMEntity, named name: String) -> [String] {
        let hasOwnRights = !entity.references.isEmpty || !entity.inlinePolicies.isEmpty
        return (entity.name == name ? [] : ["its name here is \(entity.name)"])
            + (hasOwnRights ? ["it keeps the policies and groups that it was given here"] : [])
    }

    mutating func record(
        _ kind: IAMImportReport.Kind, _ name: String, isChanged: Bool, losses: [String],
        remarks: [String]
    ) {
        let outcome: IAMImportReport.Outcome =
            !isChanged ? .unchanged : losses.isEmpty ? .imported : .narrowed
        report.entities.append(.init(kind, name, outcome, reasons: losses + remarks))
    }

    // MARK: Policies and groups

    func translation(of policy: SourcePolicy, for caller: Caller) -> PolicyTranslation {
        var translation = PolicyTranslation(policy, for: caller)
        translation.confine(to: account.name, protecting: protectedBuckets)
        translation.addOtherActions(of: policy, in: account.name)
        return translation
    }

    func rights(of names: [String]) -> Rights {
        Rights(
            policyIDs: names.flatMap { policies[$0]?.policyIDs ?? [] },
            losses: names.flatMap { policies[$0]?.losses ?? [] })
    }

    private mutating func addPolicies() {
        let protected = Set(protectedBuckets)
        var named: Set<String> = []
        for (name, policy) in archive.policies.sorted(by: { $0.key < $1.key }) where !isOverLimit {
            var translation = translation(of: policy, for: .user)
            named.formUnion(translation.named(among: protected))
            let documents = translation.documents()
            let source = policy.text
            var parts: [IAMEntity] = []
            var isChanged = false
            for (index, document) in documents.enumerated() {
                let variant = documents.count > 1 ? IAMAccount.partVariant(index + 1) : ""
                var part = entity(.policy, for: name, variant: variant)
                part.setDocument(document, source: index == 0 ? source : "", now: target.now)
                isChanged = put(part) || isChanged
                parts.append(part)
            }
            policies[name] = Rights(
                policyIDs: parts.map(\.id),
                losses: translation.losses.isEmpty ? [] : ["policy \(name) grants less here"])
            let names = parts.map(\.name)
            if parts.isEmpty {
                reserve(policyName: name, source: source)
                let reasons = ["none of its statements applies here"] + translation.losses
                report.entities.append(.init(.policy, name, .skipped, reasons: reasons))
            } else {
                record(
                    .policy, name, isChanged: isChanged, losses: translation.losses,
                    remarks: names == [name] ? [] : ["its name here is \(names.abridged)"])
            }
        }
        guard !protected.isEmpty else { return }
        report.warnings.append(
            "no migration copied these buckets, so wildcards do not reach them without "
                + "--allow-bucket: \(protectedBuckets.abridged)")
        guard !named.isEmpty else { return }
        report.warnings.append(
            "policies grant access by name to these buckets, which no migration copied: "
                + named.sorted().abridged)
    }

    /// Stores a policy that grants nothing, so that the admin API finds it, and a token's claim
    /// selects no other in its place.
    private mutating func reserve(policyName name: String, source: String) {
        var placeholder = entity(.policy, for: name)
        placeholder.setDocument(Statement.emptyPolicy, source: source, now: target.now)
        _ = put(placeholder)
        policies[name]?.policyIDs = [placeholder.id]
    }

    private mutating func addGroups() {
        for (name, source) in archive.groups.sorted(by: { $0.key < $1.key }) where !isOverLimit {
            var group = entity(.group, for: name)
            var remarks = Self.remarks(on: group, named: name)
            if !source.isEnabled {
                group.disable(byArchive: true)
                remarks.append("it is disabled in MinIO, so its members are denied everything")
            }
            let rights = rights(of: archive.groupPolicies[name] ?? [])
            group.attachedPolicies += rights.policyIDs
            groupIDs[name] = group.id
            for member in Set(source.members) { groupsByMember[member, default: []].append(name) }
            record(.group, name, isChanged: put(group), losses: rights.losses, remarks: remarks)
        }
    }

    private mutating func reportUnusedMappings() {
        let users = Array(archive.userPolicies) + Array(archive.externalPolicies)
        let unused =
            users.filter { archive.users[$0.key] == nil }
            + Array(archive.groupPolicies).filter { archive.groups[$0.key] == nil }
        for (name, policies) in unused.sorted(by: { $0.key < $1.key }) where !policies.isEmpty {
            // By their names here: MinIO's may be those of built-in policies.
            let names = rights(of: policies).policyIDs.compactMap { account[id: $0]?.name }
            let advice =
                "; for an LDAP or OIDC identity, map a claim to \(names.abridged) with "
                + "`dstnode iam provider`"
            let reason = "the archive has no such user or group" + (names.isEmpty ? "" : advice)
            report.entities.append(.init(.mapping, name, .skipped, reasons: [reason]))
        }
    }
}
