import AdminAPI
import ArgumentParser
import Core
import Messages
import Provisioning

extension UserCommand {
    struct Limit: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "limit",
            abstract: "Show or change an account's limits on stored bytes, requests and bandwidth.",
            discussion: """
                The limits hold for the whole cluster, and all keys, IAM users and sessions of \
                the account share them. A limit that is not given stays as it is.
                """)

        @Argument(help: "The account; \(UserName.builtIn) is the built-in one.") var name: String
        @Option(help: "The most that all its buckets may hold (500GiB), or none.")
        var size: String?
        @Option(help: "Requests per second, or none.")
        var requests: String?
        @Option(help: "Bytes per second of uploads, downloads and copies (50MiB), or none.")
        var bandwidth: String?
        @OptionGroup var options: ReportOptions

        func validate() throws {
            try UserCommand.check(name)
            if let problem = try change().applied(to: AccountLimits()).stored.problem {
                throw ValidationError(problem)
            }
        }

        func run() async throws {
            let client = try options.client()
            let change = try change()
            var user = try await client.call(adminAPI.limits.show[name])
            if change != AccountLimitsChange() {
                user = try await client.call(
                    adminAPI.limits.set[name].sending(
                        change.applied(to: user.limits ?? AccountLimits())))
            }
            if options.json { return try Terminal.printJSON(user) }
            var table = TextTable(["USER", "STORED", "LIMITS"])
            table.append([user.name, user.storedText, user.limitsText])
            Terminal.print(table.text)
        }

        private func change() throws -> AccountLimitsChange {
            let limit = BucketCommand.Quota.limit
            var change = AccountLimitsChange()
            if let size {
                let rule = "--size must be a size such as 500GiB"
                change.bytes = .some(try limit(size, ByteSize.parse(size), rule))
            }
            if let requests {
                let rule = "--requests must be a whole number from 1"
                change.requestsPerSecond = .some(try limit(requests, Int(requests), rule))
            }
            if let bandwidth {
                let rule = "--bandwidth must be a size such as 50MiB"
                change.bytesPerSecond = .some(try limit(bandwidth, ByteSize.parse(bandwidth), rule))
            }
            return change
        }
    }
}

extension UserReport {
    var storedText: String { storedBytes.map(BucketText.size) ?? "unknown" }

    var limitsText: String {
        var parts: [String] = []
        if let bytes = limits?.bytes {
            parts.append(BucketText.size(bytes) + (storedBytes ?? 0 > bytes ? " (exceeded)" : ""))
        }
        if let rate = limits?.requestsPerSecond { parts.append("\(rate) requests/s") }
        if let rate = limits?.bytesPerSecond { parts.append(BucketText.size(rate) + "/s") }
        return parts.isEmpty ? "none" : parts.joined(separator: ", ")
    }
}
