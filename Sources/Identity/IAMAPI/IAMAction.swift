import Messages

/// One action of the API: a verb, applied to a kind of entity.
package struct IAMAction: Sendable {
    enum Verb: Equatable {
        case create, get, list, update, delete
        case tag, untag, listTags
        case putInline, getInline, listInline, deleteInline
        case attach, detach, listAttached, listPolicyOwners
        case addMember, removeMember, listMemberships
        case createVersion, getVersion, listVersions, setDefaultVersion, deleteVersion
        case addClient, removeClient, getSettings
        case createKey, listKeys, updateKey, deleteKey, getLastUse
        case summary, details
        /// Lists something that cannot exist here, under this element.
        case listNothing(String)
        case loginProfile
    }

    package let name: String
    let verb: Verb
    /// `unknown` for an action on the whole account.
    let kind: ProtoEntityKind
    let required: [String]
    let optional: [String]

    init(
        _ name: String, _ verb: Verb, _ kind: ProtoEntityKind, _ required: [String] = [],
        optional: [String] = []
    ) {
        self.name = name
        self.verb = verb
        self.kind = kind
        self.required = required
        self.optional = optional
    }

    package var policyName: String { "iam:" + name }

    package var isRead: Bool { name.hasPrefix("Get") || name.hasPrefix("List") }

    package var readsKeyUses: Bool { verb == .getLastUse }

    var changesKey: Bool { [.createKey, .updateKey, .deleteKey].contains(verb) }
}

extension ProtoEntityKind {
    /// As in the names of actions and elements.
    var noun: String {
        switch self {
        case .user: "User"
        case .group: "Group"
        case .role: "Role"
        case .policy: "Policy"
        case .provider: "OpenIDConnectProvider"
        case .unknown, .UNRECOGNIZED: "Account"
        }
    }

    var isSelectedByARN: Bool { self == .policy || self == .provider }

    /// The parameter that selects an existing entity.
    var selector: String { noun + (isSelectedByARN ? "Arn" : "Name") }

    /// The kinds of entity that have inline and attached policies.
    static let policyOwners: [Self] = [.user, .group, .role]
}
