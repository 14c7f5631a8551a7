import Messages

extension IAMAction {
    static let byName: [String: IAMAction] = {
        let taggable: [ProtoEntityKind] = [.user, .role, .policy, .provider]
        let groups: [[IAMAction]] = [
            identities, keys, policies, providers, account, absent,
            ProtoEntityKind.policyOwners.flatMap(ofPolicyOwner), taggable.flatMap(tagging),
        ]
        return Dictionary(uniqueKeysWithValues: groups.joined().map { ($0.name, $0) })
    }()

    private static func paged(_ others: String...) -> [String] { others + ["Marker", "MaxItems"] }

    private static let identities: [IAMAction] = [
        Self("CreateUser", .create, .user, ["UserName"], optional: ["Path", "Tags"]),
        Self("GetUser", .get, .user, optional: ["UserName"]),
        Self("UpdateUser", .update, .user, ["UserName"], optional: ["NewUserName", "NewPath"]),
        Self("CreateGroup", .create, .group, ["GroupName"], optional: ["Path"]),
        Self("GetGroup", .get, .group, ["GroupName"], optional: paged()),
        Self("UpdateGroup", .update, .group, ["GroupName"], optional: ["NewGroupName", "NewPath"]),
        Self("AddUserToGroup", .addMember, .group, ["GroupName", "UserName"]),
        Self("RemoveUserFromGroup", .removeMember, .group, ["GroupName", "UserName"]),
        Self("ListGroupsForUser", .listMemberships, .user, ["UserName"], optional: paged()),
        Self(
            "CreateRole", .create, .role, ["RoleName", "AssumeRolePolicyDocument"],
            optional: ["Path", "Description", "MaxSessionDuration", "Tags"]),
        Self("GetRole", .get, .role, ["RoleName"]),
        Self(
            "UpdateRole", .update, .role, ["RoleName"],
            optional: ["Description", "MaxSessionDuration"]),
        Self("UpdateRoleDescription", .update, .role, ["RoleName", "Description"]),
        Self("UpdateAssumeRolePolicy", .update, .role, ["RoleName", "PolicyDocument"]),
    ]

    private static func ofPolicyOwner(_ kind: ProtoEntityKind) -> [IAMAction] {
        let noun = kind.noun
        let name = kind.selector
        return [
            Self("List\(noun)s", .list, kind, optional: paged("PathPrefix")),
            Self("Delete\(noun)", .delete, kind, [name]),
            Self("Put\(noun)Policy", .putInline, kind, [name, "PolicyName", "PolicyDocument"]),
            Self("Get\(noun)Policy", .getInline, kind, [name, "PolicyName"]),
            Self("List\(noun)Policies", .listInline, kind, [name], optional: paged()),
            Self("Delete\(noun)Policy", .deleteInline, kind, [name, "PolicyName"]),
            Self("Attach\(noun)Policy", .attach, kind, [name, "PolicyArn"]),
            Self("Detach\(noun)Policy", .detach, kind, [name, "PolicyArn"]),
            Self(
                "ListAttached\(noun)Policies", .listAttached, kind, [name],
                optional: paged("PathPrefix")),
        ]
    }

    private static func tagging(_ kind: ProtoEntityKind) -> [IAMAction] {
        [
            Self("Tag\(kind.noun)", .tag, kind, [kind.selector, "Tags"]),
            Self("Untag\(kind.noun)", .untag, kind, [kind.selector, "TagKeys"]),
            Self("List\(kind.noun)Tags", .listTags, kind, [kind.selector], optional: paged()),
        ]
    }

    private static let keys: [IAMAction] = [
        Self("CreateAccessKey", .createKey, .user, optional: ["UserName"]),
        Self("ListAccessKeys", .listKeys, .user, optional: paged("UserName")),
        Self(
            "UpdateAccessKey", .updateKey, .user, ["AccessKeyId", "Status"], optional: ["UserName"]),
        Self("DeleteAccessKey", .deleteKey, .user, ["AccessKeyId"], optional: ["UserName"]),
        Self("GetAccessKeyLastUsed", .getLastUse, .user, ["AccessKeyId"]),
    ]

    private static let policies: [IAMAction] = [
        Self(
            "CreatePolicy", .create, .policy, ["PolicyName", "PolicyDocument"],
            optional: ["Path", "Description", "Tags"]),
        Self("GetPolicy", .get, .policy, ["PolicyArn"]),
        Self(
            "ListPolicies", .list, .policy,
            optional: paged("Scope", "OnlyAttached", "PathPrefix", "PolicyUsageFilter")),
        Self("DeletePolicy", .delete, .policy, ["PolicyArn"]),
        Self(
            "CreatePolicyVersion", .createVersion, .policy, ["PolicyArn", "PolicyDocument"],
            optional: ["SetAsDefault"]),
        Self("GetPolicyVersion", .getVersion, .policy, ["PolicyArn", "VersionId"]),
        Self("ListPolicyVersions", .listVersions, .policy, ["PolicyArn"], optional: paged()),
        Self("SetDefaultPolicyVersion", .setDefaultVersion, .policy, ["PolicyArn", "VersionId"]),
        Self("DeletePolicyVersion", .deleteVersion, .policy, ["PolicyArn", "VersionId"]),
        Self(
            "ListEntitiesForPolicy", .listPolicyOwners, .policy, ["PolicyArn"],
            optional: paged("EntityFilter", "PathPrefix", "PolicyUsageFilter")),
    ]

    private static var providers: [IAMAction] {
        let noun = ProtoEntityKind.provider.noun
        let arn = ProtoEntityKind.provider.selector
        return [
            Self(
                "Create\(noun)", .create, .provider, ["Url"],
                optional: ["ClientIDList", "ThumbprintList", "Tags"]),
            Self("Get\(noun)", .get, .provider, [arn]),
            Self("List\(noun)s", .list, .provider),
            Self("Delete\(noun)", .delete, .provider, [arn]),
            Self("AddClientIDTo\(noun)", .addClient, .provider, [arn, "ClientID"]),
            Self("RemoveClientIDFrom\(noun)", .removeClient, .provider, [arn, "ClientID"]),
            Self("Update\(noun)Thumbprint", .update, .provider, [arn, "ThumbprintList"]),
            Self("Get\(noun)Settings", .getSettings, .provider, [arn]),
            Self("Put\(noun)Settings", .update, .provider, [arn, "Settings"]),
        ]
    }

    private static let account: [IAMAction] = [
        Self("GetAccountSummary", .summary, .unknown),
        Self("GetAccountAuthorizationDetails", .details, .unknown, optional: paged("Filter")),
    ]

    /// Tools look for these before they delete a user or a role.
    private static let absent: [IAMAction] = [
        Self("GetLoginProfile", .loginProfile, .user, optional: ["UserName"]),
        Self("DeleteLoginProfile", .loginProfile, .user, optional: ["UserName"]),
        Self("ListMFADevices", .listNothing("MFADevices"), .user, optional: paged("UserName")),
        Self(
            "ListSSHPublicKeys", .listNothing("SSHPublicKeys"), .user, optional: paged("UserName")),
        Self(
            "ListSigningCertificates", .listNothing("Certificates"), .user,
            optional: paged("UserName")),
        Self(
            "ListServiceSpecificCredentials", .listNothing("ServiceSpecificCredentials"), .user,
            optional: paged("UserName", "ServiceName")),
        Self(
            "ListInstanceProfilesForRole", .listNothing("InstanceProfiles"), .role, ["RoleName"],
            optional: paged()),
        Self(
            "ListVirtualMFADevices", .listNothing("VirtualMFADevices"), .unknown,
            optional: paged("AssignmentStatus")),
        Self("ListAccountAliases", .listNothing("AccountAliases"), .unknown, optional: paged()),
    ]
}
