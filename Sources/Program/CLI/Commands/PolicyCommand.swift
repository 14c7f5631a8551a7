import AdminAPI
import ArgumentParser
import Core
import S3

/// `dstnode policy`: access decisions, through the admin API of a gateway.
struct PolicyCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "policy", abstract: "Explain access decisions.", subcommands: [Explain.self])

    struct Explain: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "explain",
            abstract: "Show why an action is allowed or denied, without performing it.",
            discussion: """
                The request is taken to come over HTTP, with no source address, parameters or \
                optional headers; supply them with --condition. Exits with 0 for either answer.
                """)

        @Argument(help: "Such as s3:GetObject, iam:CreateUser or admin:DrainNode.") var action:
            String
        @Argument(help: "BUCKET, BUCKET/KEY or an ARN; none for s3:ListAllMyBuckets and admin:.")
        var resource: String?
        @Option(help: ArgumentHelp("The caller is this access key.", valueName: "id"))
        var key: String?
        @Option(
            help: ArgumentHelp(
                "The caller is an unrestricted key of this account, or its --iam-user or --role.",
                valueName: "name")
        )
        var account: String?
        @Option(help: ArgumentHelp("The caller is this IAM user.", valueName: "name"))
        var iamUser: String?
        @Option(help: ArgumentHelp("The caller is a session of this role.", valueName: "name"))
        var role: String?
        @Option(help: ArgumentHelp("The name of that session.", valueName: "name"))
        var sessionName: String?
        @Flag(help: "The request is not signed.")
        var anonymous = false
        @Option(help: ArgumentHelp("The policy of temporary credentials.", valueName: "file"))
        var sessionPolicy: String?
        @Option(
            help: ArgumentHelp(
                "The value of a condition key, such as aws:SourceIp=10.1.2.3. Repeatable.",
                valueName: "key=value"))
        var condition: [String] = []
        @OptionGroup var options: ReportOptions

        func validate() throws {
            let isNamed = (account ?? iamUser ?? role) != nil
            guard [key != nil, isNamed, anonymous].count(where: { $0 }) == 1,
                iamUser == nil || role == nil
            else {
                throw ValidationError(
                    "give one of --key, --account, --iam-user, --role and --anonymous")
            }
            _ = try conditions()
        }

        private func conditions() throws -> [String: String] {
            var values: [String: String] = [:]
            for text in condition {
                let parts = text.split(
                    separator: "=", maxSplits: 1, omittingEmptySubsequences: false)
                guard parts.count == 2,
                    values.updateValue(String(parts[1]), forKey: parts[0].lowercased()) == nil
                else { throw ValidationError("--condition takes KEY=VALUE, once for each key") }
            }
            return values
        }

        func run() async throws {
            var query = PolicyExplainRequest(action: action, resource: resource)
            query.user = account
            (query.iamUser, query.role, query.sessionName) = (iamUser, role, sessionName)
            query.accessKey = key
            query.sessionPolicy = try sessionPolicy.map(KeyRestriction.read)
            query.conditions = try conditions()
            let response = try await options.client().call(adminAPI.policy.explain.sending(query))
            if options.json { return try Terminal.printJSON(response) }
            let caller = response.principal ?? response.user ?? "an anonymous client"
            let lines = [
                "\(response.action) on \(response.resource) as \(caller)", response.reason,
            ]
            for line in lines + response.notes { Terminal.print(line.printable) }
            guard !response.statements.isEmpty else { return }
            var table = TextTable(["POLICY", "STATEMENT", "EFFECT", "RESULT"])
            for row in response.statements {
                table.append([row.policy, row.statement, row.effect, row.mismatch ?? "applies"])
            }
            Terminal.print("")
            Terminal.print(table.text)
        }
    }
}
