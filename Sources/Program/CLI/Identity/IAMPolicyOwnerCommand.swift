import ArgumentParser
import S3Base

/// The commands for a kind that has policies: users, groups and roles.
protocol IAMPolicyOwnerCommand: IAMKindCommand {
    associatedtype Rights: IAMRightsFlags
}

protocol IAMRightsFlags: ParsableArguments, SendableMetatype {
    static var subject: String { get }
    var policy: [String] { get }
    var group: [String] { get }
}

extension IAMRightsFlags {
    var isEmpty: Bool { policy.isEmpty && group.isEmpty }
}

struct PolicyFlags: IAMRightsFlags {
    static let subject = "policies"

    @Option(help: ArgumentHelp("A managed policy. Repeatable.", valueName: "name"))
    var policy: [String] = []
    var group: [String] { [] }
}

struct PolicyAndGroupFlags: IAMRightsFlags {
    static let subject = "policies or groups"

    @Option(help: ArgumentHelp("A managed policy. Repeatable.", valueName: "name"))
    var policy: [String] = []
    @Option(help: ArgumentHelp("A group. Repeatable.", valueName: "name"))
    var group: [String] = []
}

extension IAMPolicyOwnerCommand {
    static var commonCommands: [any ParsableCommand.Type] {
        [
            IAMCommand.List<Self>.self, IAMCommand.Show<Self>.self, IAMCommand.Attach<Self>.self,
            IAMCommand.Detach<Self>.self, IAMCommand.Delete<Self>.self,
        ]
    }

    static func naming(_ name: String, _ more: IAMClient.Parameters = [:]) -> IAMClient.Parameters {
        more.merging([noun + "Name": name]) { $1 }
    }

    static func all(_ client: IAMClient) async throws -> [IAMItem] {
        try await client.list(
            noun + "DetailList", by: "GetAccountAuthorizationDetails", ["Filter.member.1": noun]
        ).map { detail in
            var item = try IAMItem(noun, detail)
            item.policies = detail.child("AttachedManagedPolicies")?.children.texts(
                of: "PolicyName")
            item.groups = detail.child("GroupList")?.children.map(\.text)
            item.inlinePolicies = try documents(detail.child(noun + "PolicyList")?.children ?? [])
            return item
        }
    }

    /// The entity with its policies.
    static func itemWithPolicies(_ name: String, _ client: IAMClient) async throws -> IAMItem {
        var item = try IAMItem(noun, try await client.call("Get" + noun, naming(name)).field(noun))
        item.policies = try await attached(to: name, client).texts(of: "PolicyName")
        var inline: [XMLElement] = []
        for policy in try await client.list("PolicyNames", by: "List\(noun)Policies", naming(name))
        {
            inline.append(
                try await client.call("Get\(noun)Policy", naming(name, ["PolicyName": policy.text]))
            )
        }
        item.inlinePolicies = try documents(inline)
        return item
    }

    private static func documents(_ policies: [XMLElement]) throws -> [String: String] {
        try policies.reduce(into: [:]) {
            $0[try $1.field("PolicyName").text] = try $1.field("PolicyDocument").policyText
        }
    }

    static func attached(to name: String, _ client: IAMClient) async throws -> [XMLElement] {
        try await client.list("AttachedPolicies", by: "ListAttached\(noun)Policies", naming(name))
    }

    /// Looks up all names first, so that a misspelt one changes nothing.
    ///
    /// - Returns: The ARNs of the policies.
    static func resolve(_ rights: Rights, _ client: IAMClient) async throws -> [String] {
        for group in rights.group {
            try await client.call("GetGroup", ["GroupName": group, "MaxItems": "1"])
        }
        return try await IAMPolicyCommand.arns(of: rights.policy, client)
    }

    static func create(
        _ name: String, _ parameters: IAMClient.Parameters = [:], rights: Rights,
        _ options: IAMOptions
    ) async throws {
        let client = try options.client()
        let arns = try await resolve(rights, client)
        let created = try await client.call("Create" + noun, naming(name, parameters))
        do { try await attach(arns, groups: rights.group, to: name, client) } catch {
            throw CommandFailure("\(name) was created, but not with all its rights: \(error)")
        }
        try IAMItem(noun, try created.field(noun)).printCreated(json: options.json)
    }

    static func attach(
        _ arns: [String], groups: [String], to name: String, _ client: IAMClient
    ) async throws {
        for arn in arns {
            try await client.call("Attach\(noun)Policy", naming(name, ["PolicyArn": arn]))
        }
        for group in groups {
            try await client.call("AddUserToGroup", naming(name, ["GroupName": group]))
        }
    }

    static func detach(
        _ arns: [String], groups: [String], from name: String, _ client: IAMClient
    ) async throws {
        for arn in arns {
            try await client.call("Detach\(noun)Policy", naming(name, ["PolicyArn": arn]))
        }
        for group in groups {
            try await client.call("RemoveUserFromGroup", naming(name, ["GroupName": group]))
        }
    }

    static func delete(_ name: String, isForced: Bool, _ client: IAMClient) async throws {
        if isForced {
            let item = try await item(name, client)
            // Keys and members go first, so that none outlasts a policy that denies it something.
            for key in item.keys ?? [] {
                try await client.call("DeleteAccessKey", naming(name, ["AccessKeyId": key]))
            }
            for user in item.members ?? [] {
                try await client.call("RemoveUserFromGroup", naming(name, ["UserName": user]))
            }
            let arns = try await attached(to: name, client).texts(of: "PolicyArn")
            try await detach(arns, groups: item.groups ?? [], from: name, client)
            for policy in (item.inlinePolicies ?? [:]).keys {
                try await client.call("Delete\(noun)Policy", naming(name, ["PolicyName": policy]))
            }
        }
        try await client.call("Delete" + noun, naming(name))
    }
}

extension IAMCommand {
    struct Attach<Kind: IAMPolicyOwnerCommand>: AsyncParsableCommand {
        static var configuration: CommandConfiguration {
            CommandConfiguration(
                commandName: "attach",
                abstract: "Add \(Kind.Rights.subject) to a \(Kind.noun.lowercased()).")
        }

        @Argument(help: "Its name.") var name: String
        @OptionGroup var rights: Kind.Rights
        @OptionGroup var options: IAMOptions

        func validate() throws {
            if rights.isEmpty { throw ValidationError("name the \(Kind.Rights.subject) to add") }
        }

        func run() async throws {
            let client = try options.client()
            let arns = try await Kind.resolve(rights, client)
            try await Kind.attach(arns, groups: rights.group, to: name, client)
        }
    }

    struct Detach<Kind: IAMPolicyOwnerCommand>: AsyncParsableCommand {
        static var configuration: CommandConfiguration {
            CommandConfiguration(
                commandName: "detach",
                abstract: "Remove \(Kind.Rights.subject) from a \(Kind.noun.lowercased()).")
        }

        @Argument(help: "Its name.") var name: String
        @OptionGroup var rights: Kind.Rights
        @OptionGroup var options: IAMOptions

        func validate() throws {
            if rights.isEmpty { throw ValidationError("name the \(Kind.Rights.subject) to remove") }
        }

        func run() async throws {
            let client = try options.client()
            let attached = try await Kind.attached(to: name, client)
            let arns = try rights.policy.flatMap { policy in
                let found = attached.filter {
                    $0.text(of: "PolicyName")?.lowercased() == policy.lowercased()
                        || $0.text(of: "PolicyArn") == policy
                }
                if found.isEmpty { throw CommandFailure("\(policy) is not attached to \(name)") }
                return found.texts(of: "PolicyArn")
            }
            try await Kind.detach(arns, groups: rights.group, from: name, client)
        }
    }
}
