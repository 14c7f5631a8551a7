import AdminAPI
import ArgumentParser
import S3Base

/// `dstnode iam user`: IAM users and their access keys.
struct IAMUserCommand: IAMPolicyOwnerCommand {
    typealias Rights = PolicyAndGroupFlags

    static let (noun, plural) = ("User", "users")
    static let columns = ["name", "created", "groups", "policies", "inline"]
    static let deletion = "With --force, its keys, policies and memberships are removed first."
    static let configuration = CommandConfiguration(
        commandName: "user", abstract: "IAM users and their keys.",
        subcommands: [Create.self] + commonCommands + [CreateKey.self, DeleteKey.self])

    static func item(_ name: String, _ client: IAMClient) async throws -> IAMItem {
        var item = try await itemWithPolicies(name, client)
        item.groups = try await client.list("Groups", by: "ListGroupsForUser", naming(name))
            .texts(of: "GroupName")
        item.keys = try await client.list("AccessKeyMetadata", by: "ListAccessKeys", naming(name))
            .texts(of: "AccessKeyId")
        return item
    }

    struct Create: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "create", abstract: "Create a user.")

        @Argument(help: "Its name.") var name: String
        @OptionGroup var rights: Rights
        @OptionGroup var options: IAMOptions

        func run() async throws { try await create(name, rights: rights, options) }
    }

    struct CreateKey: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "create-key",
            abstract: "Create an access key; its secret is shown only once.",
            discussion: "For a label or an expiry, an administrator uses `dstnode key create`.")

        @Argument(help: "The user.") var name: String
        @OptionGroup var options: IAMOptions

        func run() async throws {
            let key = try await options.client().call("CreateAccessKey", naming(name))
                .field("AccessKey")
            let created = CreatedAccessKey(
                id: try key.field("AccessKeyId").text, secret: try key.field("SecretAccessKey").text
            )
            try KeyCommand.Create.show(created, json: options.json)
        }
    }

    struct DeleteKey: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "delete-key", abstract: "Delete an access key.")

        @Argument(help: "The user.") var name: String
        @Argument(help: "The access key.") var id: String
        @OptionGroup var options: IAMOptions

        func run() async throws {
            try await options.client().call("DeleteAccessKey", naming(name, ["AccessKeyId": id]))
        }
    }
}

/// `dstnode iam group`: groups of IAM users.
struct IAMGroupCommand: IAMPolicyOwnerCommand {
    typealias Rights = PolicyFlags

    static let (noun, plural) = ("Group", "groups")
    static let columns = ["name", "created", "policies", "inline"]
    static let deletion = "With --force, its members and policies are removed from it first."
    static let configuration = CommandConfiguration(
        commandName: "group", abstract: "Groups of IAM users.",
        discussion: "Add a member with `dstnode iam user attach USER --group GROUP`.",
        subcommands: [Create.self] + commonCommands)

    static func item(_ name: String, _ client: IAMClient) async throws -> IAMItem {
        var item = try await itemWithPolicies(name, client)
        item.members = try await client.list("Users", by: "GetGroup", naming(name))
            .texts(of: "UserName")
        return item
    }

    struct Create: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "create", abstract: "Create a group.")

        @Argument(help: "Its name.") var name: String
        @OptionGroup var rights: Rights
        @OptionGroup var options: IAMOptions

        func run() async throws { try await create(name, rights: rights, options) }
    }
}
