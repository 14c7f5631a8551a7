import ArgumentParser
import MinIO

/// `mc anonymous`: sets what anonymous clients may do in a bucket.
struct MCAnonymousCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "anonymous", abstract: "Allow requests without a key.",
        subcommands: [SetLevel.self], aliases: ["policy"])

    struct SetLevel: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "set", abstract: "Set the anonymous access to a bucket or a prefix.")

        @OptionGroup var options: MCOptions
        @Argument(help: "private (or none), download, upload or public.") var permission: String
        @Argument(help: "ALIAS/BUCKET[/PREFIX]") var target: String

        func run() async throws {
            let name = permission == "none" ? "private" : permission
            guard let level = AnonymousPolicy.Level(rawValue: name) else {
                throw CommandFailure("Invalid permission. Use private, download, upload or public.")
            }
            let place = MCTarget(target)
            let session = try MCSession(place, options)
            let path = try MCSession.path(ofBucket: place.bucket) + "?policy"
            let stored = try await session.send("GET", path, tolerating: ["NoSuchBucketPolicy"])
            var policy = try AnonymousPolicy(
                stored.isSuccess ? stored.body : nil, bucket: place.bucket)
            policy.set(level, prefix: place.prefix)
            let document = policy.document
            try await session.send(document == nil ? "DELETE" : "PUT", path, body: document ?? [])
            guard try !policy.mayExceed(level, prefix: place.prefix) else {
                throw CommandFailure(
                    "The bucket policy still allows more than `\(name)` on `\(target)`, through a "
                        + "shorter prefix or a custom statement. Change or remove that first.")
            }
            let result = policy.level(prefix: place.prefix)
            Terminal.print(
                "Access permission for `\(target)` is set to `\(result?.rawValue ?? "custom")`")
            if result != level {
                Terminal.printError(
                    "mc: other statements of the bucket policy still apply, and may allow more "
                        + "than `\(name)`")
            }
        }
    }
}
