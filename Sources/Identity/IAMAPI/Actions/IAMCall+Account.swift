import IAM
import Messages
import S3

/// Reports on the whole account.
extension IAMCall {
    func summary() -> [IAMField] {
        var counts: [String: Int] = [
            "AccessKeysPerUserQuota": IAMLimits.keysPerUserMax,
            "AccountAccessKeysPresent": keys(of: nil).isEmpty ? 0 : 1,
            "AccountMFAEnabled": 0,
            "AssumeRolePolicySizeQuota": IAMLimits.trustPolicySizeMax,
            "GroupsPerUserQuota": IAMLimits.groupsPerUserMax,
            "Policies": account.all(.policy).count,
            "PoliciesQuota": IAMLimits.countMax(of: .policy),
            "PolicySizeQuota": IAMLimits.managedPolicySizeMax,
            "PolicyVersionsInUse": attachments.count,
            "Providers": account.all(.provider).count,
            "VersionsPerPolicyQuota": IAMLimits.versionsMax,
        ]
        for kind in ProtoEntityKind.policyOwners {
            counts["\(kind.noun)s"] = account.all(kind).count
            counts["\(kind.noun)sQuota"] = IAMLimits.countMax(of: kind)
            counts["\(kind.noun)PolicySizeQuota"] = IAMLimits.inlinePoliciesSizeMax
            counts["AttachedPoliciesPer\(kind.noun)Quota"] = IAMLimits.attachedPoliciesMax
        }
        let entries = counts.sorted { $0.key < $1.key }.map {
            IAMField("entry", of: [IAMField("key", $0.key), IAMField("value", "\($0.value)")])
        }
        return [IAMField("SummaryMap", of: entries)]
    }

    func details() throws(S3Error) -> [IAMField] {
        let types = try request.choices("Filter", of: IAMEntity.filterTypes)
        var entities = (ProtoEntityKind.policyOwners + [.policy]).flatMap(account.all)
        entities += BuiltInPolicies.all
        if !types.isEmpty { entities.removeAll { !types.contains($0.filterType) } }
        let counts = attachments
        let page = try IAMPage(entities: entities, for: request) { entity in
            guard entity.kind == .policy else { return details(of: entity) }
            let versions = entity.versions.reversed().map {
                entity.fields(of: $0, withDocument: true)
            }
            return entity.fields(attachments: counts) + [
                IAMField("PolicyVersionList", members: versions)
            ]
        }
        var lists = ProtoEntityKind.policyOwners.map { kind in
            page.list("\(kind.noun)DetailList") { $0.kind == kind }
        }
        lists.append(page.list("Policies") { $0.kind == .policy })
        return lists + page.continuation
    }

    private func details(of policyOwner: IAMEntity) -> [IAMField] {
        let attached = policyOwner.attachedPolicies.compactMap { account[id: $0]?.attachmentFields }
        var fields = policyOwner.fields + policyOwner.tagFields
        fields.append(
            IAMField(
                "\(policyOwner.kind.noun)PolicyList",
                members: policyOwner.inlinePolicies.map(\.fields)))
        fields.append(IAMField("AttachedManagedPolicies", members: attached))
        if policyOwner.kind == .user {
            fields.append(
                IAMField(
                    "GroupList", texts: policyOwner.groups.compactMap { account[id: $0]?.name }))
        }
        if policyOwner.kind == .role { fields.append(IAMField("InstanceProfileList", of: [])) }
        return fields
    }

    /// The user or role must exist.
    func listNothing(_ element: String) throws(S3Error) -> [IAMField] {
        if action.kind == .user { _ = try userOrAccount() }
        if action.kind == .role { _ = try target() }
        return try IAMPage(entities: [], for: request) { $0.fields }.fields(element)
    }
}

extension IAMEntity {
    /// AWS's `EntityType`.
    static let filterTypes = ["User", "Group", "Role", "LocalManagedPolicy", "AWSManagedPolicy"]

    var filterType: String {
        guard kind == .policy else { return kind.noun }
        return isBuiltIn ? "AWSManagedPolicy" : "LocalManagedPolicy"
    }
}
