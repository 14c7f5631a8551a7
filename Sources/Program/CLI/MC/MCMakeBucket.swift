import ArgumentParser
import Foundation
import NodeConfiguration
import S3Base

/// `mc mb`: creates buckets.
struct MCMakeBucket: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "mb", abstract: "Create buckets, or folders in them.")

    @OptionGroup var options: MCOptions
    @Flag(name: [.long, .customShort("p"), .customLong("p")], help: "Accept an existing bucket.")
    var ignoreExisting = false
    @Flag(name: [.long, .customShort("l")], help: "Enable Object Lock.")
    var withLock = false
    @Flag(help: "Enable versioning.")
    var withVersioning = false
    @Option(help: "The bucket's region. Default: the server's.")
    var region = ""
    @Argument(help: "ALIAS/BUCKET[/FOLDER], or a directory on a drive") var targets: [String]

    func run() async throws {
        try await MCCommand.forEach(targets, failure: "Unable to make bucket") { text in
            if try isDirectory(text) {
                try makeDirectory(text)
            } else {
                try await make(MCTarget(text))
            }
            Terminal.print("Bucket created successfully `\(text)`.")
        }
    }

    /// MinIO's client takes any unknown alias for a directory, which hides a misspelt one. Here a
    /// relative name must be that of a bucket on a node's drive.
    private func isDirectory(_ text: String) throws -> Bool {
        if text.hasPrefix("/") || text.hasPrefix("./") { return true }
        let target = MCTarget(text)
        let places = [".", MinIOService.ownDirectoryName]
        return try target.bucket.isEmpty && places.contains { AllInOneLayout(path: $0).exists }
            && MCAliases.find(target.alias, in: options.directory) == nil
    }

    private func makeDirectory(_ path: String) throws {
        guard !withLock, !withVersioning else {
            throw CommandFailure("A directory cannot have these settings. Use ALIAS/BUCKET.")
        }
        guard BucketName.isValid(URL(filePath: path).lastPathComponent) else {
            throw CommandFailure("The directory's name is not a valid bucket name.")
        }
        try FileManager.default.createDirectory(atPath: path, withIntermediateDirectories: true)
    }

    private func make(_ target: MCTarget) async throws {
        let session = try MCSession(target, options)
        let path = try MCSession.path(ofBucket: target.bucket)
        if try await !create(path, session) {
            guard ignoreExisting || !target.prefix.isEmpty else {
                throw CommandFailure(
                    "Your previous request to create the named bucket succeeded and you already "
                        + "own it.")
            }
            // Fails if the existing bucket would not protect its objects.
            if withLock { try await session.send("GET", path + "?object-lock") }
        }
        if withVersioning {
            let body = Self.document("VersioningConfiguration", "Status", "Enabled")
            try await session.send("PUT", path + "?versioning", body: body)
        }
        if !target.prefix.isEmpty {
            let key = target.prefix + (target.prefix.hasSuffix("/") ? "" : "/")
            try await session.send("PUT", "\(path)/\(PercentCoding.encoded(key, keepsSlash: true))")
        }
    }

    /// - Returns: `false` if the bucket exists.
    private func create(_ path: String, _ session: MCSession) async throws -> Bool {
        // In us-east-1, a repeated CreateBucket succeeds.
        let existing = try await session.send(
            "GET", path + "?location", tolerating: ["NoSuchBucket", "AccessDenied"])
        if existing.isSuccess { return false }
        let body =
            ["", "us-east-1"].contains(region)
            ? [] : Self.document("CreateBucketConfiguration", "LocationConstraint", region)
        return try await session.send(
            "PUT", path, headers: withLock ? [("x-amz-bucket-object-lock-enabled", "true")] : [],
            body: body, tolerating: ["BucketAlreadyOwnedByYou"]
        ).isSuccess
    }

    private static func document(_ root: String, _ name: String, _ value: String) -> [UInt8] {
        var xml = XMLWriter()
        xml.openRoot(root)
        xml.element(name, value)
        xml.close(root)
        return xml.bytes
    }
}
