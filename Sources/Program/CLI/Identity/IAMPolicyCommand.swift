import ArgumentParser
import Core
import IAM
import S3
import S3Base

/// `dstnode iam policy`: managed policies.
struct IAMPolicyCommand: IAMKindCommand {
    static let (noun, plural) = ("Policy", "policies")
    static let columns = ["name", "arn"]
    static let deletion = "With --force, it is first detached from users, groups and roles."
    static let configuration = CommandConfiguration(
        commandName: "policy", abstract: "Managed policies: the account's and the built-in ones.",
        subcommands: [
            Create.self, Update.self, IAMCommand.List<Self>.self, IAMCommand.Show<Self>.self,
            IAMCommand.Delete<Self>.self,
        ])

    private static let builtInPrefix = "arn:aws:iam::aws:"

    static func all(_ client: IAMClient) async throws -> [IAMItem] {
        try await client.list("Policies", by: "ListPolicies").map { try IAMItem(noun, $0) }
    }

    /// The account's own policy hides a built-in one of its name. An ARN stays as it is.
    static func arns(of names: [String], _ client: IAMClient) async throws -> [String] {
        let known = names.allSatisfy { $0.hasPrefix("arn:") } ? [] : try await all(client)
        return try names.map { name in
            if name.hasPrefix("arn:") { return name }
            let found = known.filter { $0.name.lowercased() == name.lowercased() }.map(\.arn)
            if let arn = found.first(where: { !$0.hasPrefix(builtInPrefix) }) ?? found.first {
                return arn
            }
            let meant = Suggestion.nearest(to: name, among: known.map(\.name))
            throw CommandFailure(
                "there is no policy \(name); "
                    + (meant.map { "did you mean \($0)?" } ?? "see `dstnode iam policy list`"))
        }
    }

    static func item(_ name: String, _ client: IAMClient) async throws -> IAMItem {
        let arn = try await arns(of: [name], client)[0]
        let policy = try await client.call("GetPolicy", ["PolicyArn": arn]).field(noun)
        let version = ["PolicyArn": arn, "VersionId": try policy.field("DefaultVersionId").text]
        var item = try IAMItem(noun, policy)
        item.document = try await client.call("GetPolicyVersion", version).field("PolicyVersion")
            .field("Document").policyText
        return item
    }

    static func delete(_ name: String, isForced: Bool, _ client: IAMClient) async throws {
        let arn = try await ownARN(of: name, client)
        for kind in ["User", "Group", "Role"] {
            let entities = try await client.list(
                "Policy\(kind)s", by: "ListEntitiesForPolicy",
                ["PolicyArn": arn, "EntityFilter": kind])
            for entity in entities.texts(of: kind + "Name") {
                guard isForced else {
                    throw CommandFailure(
                        "\(name) is attached to the \(kind.lowercased()) \(entity); detach it, or "
                            + "add --force")
                }
                try await client.call(
                    "Detach\(kind)Policy", ["PolicyArn": arn, kind + "Name": entity])
            }
        }
        try await pruneVersions(of: arn, keeping: 0, client)
        try await client.call("DeletePolicy", ["PolicyArn": arn])
    }

    private static func ownARN(of name: String, _ client: IAMClient) async throws -> String {
        let arn = try await arns(of: [name], client)[0]
        guard !arn.hasPrefix(builtInPrefix) else {
            throw CommandFailure("\(name) is built in, and cannot be changed or deleted")
        }
        return arn
    }

    /// - Parameter count: Of the newest versions other than the default.
    private static func pruneVersions(
        of arn: String, keeping count: Int, _ client: IAMClient
    ) async throws {
        let ids = try await client.list("Versions", by: "ListPolicyVersions", ["PolicyArn": arn])
            .filter { $0.text(of: "IsDefaultVersion") != "true" }.texts(of: "VersionId")
        for id in ids.sorted(by: { ($0.count, $0) < ($1.count, $1) }).dropLast(count) {
            try await client.call("DeletePolicyVersion", ["PolicyArn": arn, "VersionId": id])
        }
    }

    struct Create: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "create", abstract: "Create a policy.")

        @Argument(help: "Its name.") var name: String
        @Argument(help: "The JSON document, or - for standard input.") var file: String
        @Option(help: ArgumentHelp("What it is for.", valueName: "text")) var description: String?
        @OptionGroup var options: IAMOptions

        func run() async throws {
            var parameters = ["PolicyName": name, "PolicyDocument": try IAMCommand.read(file)]
            parameters["Description"] = description
            let created = try await options.client().call("CreatePolicy", parameters)
            try IAMItem(noun, try created.field(noun)).printCreated(json: options.json)
        }
    }

    struct Update: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "update",
            abstract: "Replace a policy's document.",
            discussion: "It adds a default version, and deletes the oldest one at the limit.")

        @Argument(help: "Its name.") var name: String
        @Argument(help: "The JSON document, or - for standard input.") var file: String
        @OptionGroup var options: IAMOptions

        func run() async throws {
            let document = try IAMCommand.read(file)
            let client = try options.client()
            // A mistake in the file must not cost an old version.
            do { _ = try Policy(Array(document.utf8), kind: .identity) } catch {
                throw CommandFailure("\(file): \(error.message)")
            }
            let arn = try await ownARN(of: name, client)
            try await pruneVersions(of: arn, keeping: IAMLimits.versionsMax - 2, client)
            try await client.call(
                "CreatePolicyVersion",
                ["PolicyArn": arn, "PolicyDocument": document, "SetAsDefault": "true"])
        }
    }
}
