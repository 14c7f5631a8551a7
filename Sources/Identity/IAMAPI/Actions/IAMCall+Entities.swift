import Core
import IAM
import Messages
import S3

/// Creating, reading, updating, deleting and tagging entities of any kind.
extension IAMCall {
    func create() throws(S3Error) -> IAMOutcome {
        var entity = IAMEntity(
            action.kind, named: try newName(), path: request["Path"] ?? "/", account: account.name,
            now: now)
        entity.tags = request.tags
        if entity.kind == .role { entity.maxSessionSeconds = IAMLimits.sessionSeconds.lowerBound }
        if entity.kind == .policy { entity.defaultVersion = try addVersion(to: &entity).number }
        try setProperties(of: &entity)
        guard entity.kind == .provider else { return .put(entity, result: [element(of: entity)]) }
        entity.provider.url = request.text("Url")
        for id in request.lists["ClientIDList"] ?? [] { entity.provider.clientIds.set(id, true) }
        return .put(entity, result: [IAMField(entity.kind.selector, entity.arn)] + entity.tagFields)
    }

    func update() throws(S3Error) -> IAMOutcome {
        var entity = renamed(try target())
        try setProperties(of: &entity)
        switch action.name {
        case "UpdateRole": return .put(entity, result: [])
        case "UpdateRoleDescription": return .put(entity, result: [element(of: entity)])
        default: return .put(entity)
        }
    }

    /// The request has only the parameters of its action.
    private func setProperties(of entity: inout IAMEntity) throws(S3Error) {
        if let text = request["Description"] { entity.summary = text }
        if let seconds = try request.number("MaxSessionDuration", in: IAMLimits.sessionSeconds) {
            entity.maxSessionSeconds = seconds
        }
        if entity.kind == .role,
            let text = request["AssumeRolePolicyDocument"] ?? request["PolicyDocument"]
        {
            entity.trustPolicy = text
        }
        if let list = request.lists["ThumbprintList"] { entity.provider.thumbprints = list }
        if let json = request["Settings"] {
            try ProviderSettings(json: json).apply(to: &entity, in: account, encrypt: encrypt)
        }
    }

    func get() throws(S3Error) -> [IAMField] {
        switch action.kind {
        case .user:
            if let user = try userOrAccount() { return [element(of: user)] }
            let fields = [
                IAMField("UserId", AccountID.of(account.name)), IAMField("Arn", arn("root")),
                IAMField("CreateDate", milliseconds: accountCreatedMilliseconds),
            ]
            return [IAMField("User", of: fields)]
        case .group:
            let group = try target()
            let members = account.all(.user).filter { $0.groups.contains(group.id) }
            let page = try IAMPage(entities: members, for: request) { $0.fields }
            return [element(of: group)] + page.fields("Users")
        case .provider: return try target().providerFields
        default: return [element(of: try target())]
        }
    }

    private func element(of entity: IAMEntity) -> IAMField {
        let fields =
            entity.kind == .policy ? entity.fields(attachments: attachments) : entity.fields
        return IAMField(entity.kind.noun, of: fields + entity.tagFields)
    }

    func list() throws(S3Error) -> [IAMField] {
        switch action.kind {
        case .policy: return try listPolicies()
        case .provider:
            let members = account.all(.provider).map { [IAMField("Arn", $0.arn)] }
            return [IAMField("OpenIDConnectProviderList", members: members)]
        default:
            let page = try IAMPage(entities: account.all(action.kind), for: request) { $0.fields }
            return page.fields("\(action.kind.noun)s")
        }
    }

    /// Validation finds the references that other entities have to it.
    func delete() throws(S3Error) -> IAMOutcome {
        let entity = try target()
        let blockers: [(count: Int, remedy: String)] = [
            (keys(of: entity).count, "delete its access keys"),
            (entity.groups.count, "remove it from its groups"),
            (entity.attachedPolicies.count, "detach its policies"),
            (entity.inlinePolicies.count, "delete its inline policies"),
            (entity.versions.count - 1, "delete its versions other than the default"),
        ]
        let remedies = blockers.filter { $0.count > 0 }.map { "\($0.remedy) (\($0.count))" }
        guard remedies.isEmpty else {
            throw S3Error(
                .deleteConflict,
                "Cannot delete \(entity.title): first \(remedies.joined(separator: ", ")).")
        }
        return IAMOutcome(change: IAMChange(delete: [entity.id]))
    }

    // MARK: Tags

    var namedTagKeys: [String] { request.lists["TagKeys"] ?? request.tags.map(\.key) }

    func isNamed(_ tag: ProtoIAMTag) -> Bool {
        let key = tag.key.lowercased()
        return namedTagKeys.contains { $0.lowercased() == key }
    }

    func changeTags() throws(S3Error) -> IAMEntity {
        var entity = try target()
        entity.tags = entity.tags.filter { !isNamed($0) } + request.tags
        return entity
    }

    func listTags() throws(S3Error) -> [IAMField] {
        try IAMPage(try target().tags, for: request, key: { $0.key }, member: { $0.member }).fields(
            "Tags")
    }

    // MARK: Groups

    func changeMembership() throws(S3Error) -> IAMEntity {
        let group = try target()
        var user = try selected(.user)
        user.groups.set(group.id, action.verb == .addMember)
        return user
    }

    func listMemberships() throws(S3Error) -> [IAMField] {
        let groups = try target().groups.compactMap { account[id: $0] }
        return try IAMPage(entities: groups, for: request) { $0.fields }.fields("Groups")
    }

    // MARK: Providers

    func changeClients() throws(S3Error) -> IAMEntity {
        var entity = try target()
        entity.provider.clientIds.set(request.text("ClientID"), action.verb == .addClient)
        return entity
    }

    func getSettings() throws(S3Error) -> [IAMField] {
        [IAMField("Settings", try ProviderSettings(of: try target().provider, in: account).json())]
    }
}

extension [String] {
    /// Treats the list as an ordered set.
    mutating func set(_ element: String, _ isMember: Bool) {
        if !isMember {
            removeAll { $0 == element }
        } else if !contains(element) {
            append(element)
        }
    }
}
