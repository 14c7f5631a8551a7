import Core
import IAM
import Messages
import S3

/// Inline policies, attachments, and the versions of managed policies.
extension IAMCall {
    // MARK: Inline policies

    private func inlineIndex(in policyOwner: IAMEntity) -> Int? {
        let name = request.text("PolicyName").lowercased()
        return policyOwner.inlinePolicies.firstIndex { $0.name.lowercased() == name }
    }

    private var noInlinePolicy: S3Error {
        .noSuchEntity("\(action.kind.arnType) policy", request.text("PolicyName"))
    }

    func putInline() throws(S3Error) -> IAMEntity {
        var policyOwner = try target()
        var policy = ProtoInlinePolicy()
        (policy.name, policy.document) = (
            request.text("PolicyName"), request.text("PolicyDocument")
        )
        if let index = inlineIndex(in: policyOwner) {
            policyOwner.inlinePolicies[index] = policy
        } else {
            policyOwner.inlinePolicies.append(policy)
        }
        return policyOwner
    }

    func getInline() throws(S3Error) -> [IAMField] {
        let policyOwner = try target()
        guard let index = inlineIndex(in: policyOwner) else { throw noInlinePolicy }
        return [IAMField(policyOwner.kind.selector, policyOwner.name)]
            + policyOwner.inlinePolicies[index].fields
    }

    func listInline() throws(S3Error) -> [IAMField] {
        let names = try target().inlinePolicies.map(\.name)
        let page = try IAMPage(
            names, for: request, key: { $0.lowercased() }, member: { IAMField("member", $0) })
        return page.fields("PolicyNames")
    }

    func deleteInline() throws(S3Error) -> IAMEntity {
        var policyOwner = try target()
        guard let index = inlineIndex(in: policyOwner) else { throw noInlinePolicy }
        policyOwner.inlinePolicies.remove(at: index)
        return policyOwner
    }

    // MARK: Attachments

    private var policyOwners: [IAMEntity] { ProtoEntityKind.policyOwners.flatMap(account.all) }

    /// The number of attachments, by the id of the policy.
    var attachments: [String: Int] {
        Dictionary(policyOwners.flatMap(\.attachedPolicies).map { ($0, 1) }, uniquingKeysWith: +)
    }

    func changeAttachment() throws(S3Error) -> IAMEntity {
        var policyOwner = try target()
        let policy = try selected(.policy)
        guard action.verb == .attach || policyOwner.attachedPolicies.contains(policy.id) else {
            throw S3Error(
                .noSuchEntity, "The \(policy.title) is not attached to \(policyOwner.title).")
        }
        policyOwner.attachedPolicies.set(policy.id, action.verb == .attach)
        return policyOwner
    }

    func listAttached() throws(S3Error) -> [IAMField] {
        let policies = try target().attachedPolicies.compactMap { account[id: $0] }
        let page = try IAMPage(entities: policies, for: request) { $0.attachmentFields }
        return page.fields("AttachedPolicies")
    }

    /// Whether a listing asks for permissions boundaries, which do not exist here.
    private func listsBoundaries() throws(S3Error) -> Bool {
        let boundary = "PermissionsBoundary"
        return try request.choice("PolicyUsageFilter", of: ["PermissionsPolicy", boundary])
            == boundary
    }

    func listPolicyOwners() throws(S3Error) -> [IAMField] {
        let policy = try target()
        let type = try request.choice("EntityFilter", of: IAMEntity.filterTypes)
        let found = (try listsBoundaries() ? [] : policyOwners).filter {
            $0.attachedPolicies.contains(policy.id) && (type == nil || type == $0.filterType)
        }
        let page = try IAMPage(entities: found, for: request) { $0.nameAndID }
        let lists = ProtoEntityKind.policyOwners.map { kind in
            page.list("Policy\(kind.noun)s") { $0.kind == kind }
        }
        return lists + page.continuation
    }

    func listPolicies() throws(S3Error) -> [IAMField] {
        let scope = try request.choice("Scope", of: ["All", "AWS", "Local"])
        let counts = attachments
        var policies = scope == "AWS" ? [] : account.all(.policy)
        if scope != "Local" { policies += BuiltInPolicies.all }
        if try request.flag("OnlyAttached") { policies.removeAll { counts[$0.id] == nil } }
        if try listsBoundaries() { policies = [] }
        let page = try IAMPage(entities: policies, for: request) { $0.fields(attachments: counts) }
        return page.fields("Policies")
    }

    // MARK: Versions

    func addVersion(to policy: inout IAMEntity) throws(S3Error) -> ProtoPolicyVersion {
        try IAMSyntax.check(
            count: Int(policy.lastVersion) + 1, of: "version numbers", atMost: Int(UInt32.max))
        policy.lastVersion += 1
        var version = ProtoPolicyVersion()
        (version.number, version.createdMs) = (policy.lastVersion, now.milliseconds)
        version.document = request.text("PolicyDocument")
        policy.versions.append(version)
        return version
    }

    private func version(of policy: IAMEntity) throws(S3Error) -> ProtoPolicyVersion {
        let id = request.text("VersionId")
        guard let version = policy.versions.first(where: { "v\($0.number)" == id }) else {
            throw .noSuchEntity("policy version", id)
        }
        return version
    }

    func createVersion() throws(S3Error) -> IAMOutcome {
        var policy = try target()
        let version = try addVersion(to: &policy)
        if try request.flag("SetAsDefault") { policy.defaultVersion = version.number }
        let fields = policy.fields(of: version, withDocument: false)
        return .put(policy, result: [IAMField("PolicyVersion", of: fields)])
    }

    func getVersion() throws(S3Error) -> [IAMField] {
        let policy = try target()
        let fields = policy.fields(of: try version(of: policy), withDocument: true)
        return [IAMField("PolicyVersion", of: fields)]
    }

    /// Newest first. The keys all have the same number of digits.
    func listVersions() throws(S3Error) -> [IAMField] {
        let policy = try target()
        let page = try IAMPage(
            policy.versions, for: request, key: { "\(UInt64.max - UInt64($0.number))" },
            member: { IAMField("member", of: policy.fields(of: $0, withDocument: false)) })
        return page.fields("Versions")
    }

    func setDefaultVersion() throws(S3Error) -> IAMEntity {
        var policy = try target()
        policy.defaultVersion = try version(of: policy).number
        return policy
    }

    func deleteVersion() throws(S3Error) -> IAMEntity {
        var policy = try target()
        let number = try version(of: policy).number
        guard number != policy.defaultVersion else {
            throw S3Error(
                .deleteConflict,
                "Cannot delete the default version: set another default, or delete the policy.")
        }
        policy.versions.removeAll { $0.number == number }
        return policy
    }
}
