import AdminAPI
import ArgumentParser
import Core
import Foundation
import HTTPTransport
import S3Base

extension BucketCommand {
    struct Create: AsyncParsableCommand {
        static let configuration: CommandConfiguration = CommandConfiguration(
            commandName: "create", abstract: "Create a bucket.",
            discussion: "Exits with code 1, and changes nothing, if the bucket exists.")

        @Argument(help: "The bucket's name.") var bucket: String
        @Option(
            help: ArgumentHelp(
                "The account that owns it; needs an administrator. Default: the key's.",
                valueName: "name"))
        var account: String?
        @Flag(help: "Keep every version of its objects.")
        var versioning: Bool = false
        @Flag(help: "Allow retention and legal holds. Enables versioning, and cannot be undone.")
        var objectLock: Bool = false
        @OptionGroup var options: ClientOptions

        func validate() throws {
            try BucketCommand.check(bucket)
            try account.map(UserCommand.check)
        }

        func run() async throws {
            let client: SignedClient = try options.client()
            // In us-east-1 a repeated CreateBucket succeeds, and provisioning would change it.
            if try await client.send("GET", "/\(bucket)?location").isSuccess { throw exists }
            if let account {
                try await provision(for: account, by: client)
            } else {
                try await create(by: client)
            }
            Terminal.print("created bucket \(bucket)")
        }

        private var exists: CommandFailure { CommandFailure("bucket \(bucket) exists already") }

        private func create(by client: SignedClient) async throws {
            let headers: [(String, String)] =
                objectLock ? [("x-amz-bucket-object-lock-enabled", "true")] : []
            try BucketCommand.check(
                try await client.s3.response("PUT", "/" + bucket, headers: headers),
                else: "cannot create bucket \(bucket)")
            guard versioning, !objectLock else { return }
            var xml: XMLWriter = XMLWriter()
            xml.openRoot("VersioningConfiguration")
            xml.element("Status", "Enabled")
            xml.close("VersioningConfiguration")
            try BucketCommand.check(
                try await client.send("PUT", "/\(bucket)?versioning", body: xml.bytes),
                else: "bucket \(bucket) was created, but without versioning")
        }

        /// S3 creates buckets only in the caller's own account.
        private func provision(for account: String, by client: SignedClient) async throws {
            // This also fails for an unknown account, which provisioning would create.
            _ = try await client.call(adminAPI.buckets.list.with("owner", account))
            if try await client.send(adminAPI.buckets.show[bucket]).isSuccess { throw exists }
            var entry: [String: Any] = ["name": bucket, "owner": account]
            if versioning { entry["versioning"] = true }
            if objectLock { entry["lock"] = true }
            let users: [[String: String]] = account == UserName.builtIn ? [] : [["name": account]]
            let file: [String: Any] = ["buckets": [entry], "users": users]
            let report: ProvisionReport = try await client.call(
                adminAPI.provision.apply.sending(
                    bytes: Array(try JSONSerialization.data(withJSONObject: file))))
            for warning in report.warnings { Terminal.printError("warning: \(warning.printable)") }
            guard report.conflicts.isEmpty else {
                throw CommandFailure(report.conflicts.joined(separator: "; "))
            }
            guard report.changes.contains(where: { $0.kind == .bucket && $0.action == .create })
            else { throw exists }
        }
    }

    struct Delete: AsyncParsableCommand {
        static let configuration: CommandConfiguration = CommandConfiguration(
            commandName: "delete", abstract: "Delete an empty bucket.",
            discussion: """
                Needs a key of the account that owns it. To delete its objects first, use an S3 \
                client or the console.
                """)

        @Argument(help: "The bucket's name.") var bucket: String
        @OptionGroup var options: ClientOptions

        func validate() throws { try BucketCommand.check(bucket) }

        func run() async throws {
            let response: OutboundResponse = try await options.client().send("DELETE", "/" + bucket)
            let hint: String =
                response.text.contains("<Code>AccessDenied<") ? " (use a key of its account)" : ""
            try BucketCommand.check(response, else: "cannot delete bucket \(bucket)\(hint)")
            Terminal.print("deleted bucket \(bucket)")
        }
    }

    private static func check(_ name: String) throws {
        guard BucketName.isValid(name) else {
            throw ValidationError(
                "'\(name.printable)' is not a bucket name; use 3 to 63 lower-case letters, digits, "
                    + "dots and hyphens")
        }
    }

    private static func check(_ response: OutboundResponse, else failure: String) throws {
        guard response.isSuccess else {
            throw CommandFailure("\(failure): \(SignedClient.errorText(response.text))")
        }
    }
}
