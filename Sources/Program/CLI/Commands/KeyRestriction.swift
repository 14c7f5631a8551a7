import ArgumentParser
import Core
import Foundation
import S3

/// The flags of `dstnode key create` that narrow a key.
struct KeyRestriction: ParsableArguments {
    @Option(help: ArgumentHelp("Allow only what this AWS-style policy allows.", valueName: "file"))
    var policy: String?
    /// An array, because the parser would otherwise silently drop all but the last.
    @Option(
        name: .customLong("bucket"),
        help: ArgumentHelp("Allow only the objects of this bucket.", valueName: "name"))
    var buckets: [String] = []
    @Option(help: "With --bucket: only keys that begin with this text, such as logs/.")
    var prefix: String?
    @Flag(help: "With --bucket: only reading and listing.")
    var readOnly = false
    @Flag(help: "With --bucket: also setting and extending object lock retention, for backups.")
    var allowRetention = false

    var bucket: String? { buckets.first }

    func validate() throws {
        if buckets.count > 1 {
            throw ValidationError("--bucket takes one bucket; for several, write a --policy")
        }
        if policy != nil, bucket != nil {
            throw ValidationError("give either --policy or --bucket")
        }
        if bucket == nil, prefix != nil || readOnly {
            throw ValidationError("--prefix and --read-only need --bucket")
        }
        if allowRetention, bucket == nil || readOnly {
            throw ValidationError("--allow-retention needs --bucket, without --read-only")
        }
    }

    /// The policy's JSON text; `nil` without a restriction. The gateway checks what it says.
    func document() throws -> String? {
        if let policy { return try Self.read(policy) }
        guard let bucket else { return nil }
        do {
            let bytes = try Policy.keyDocument(
                bucket: bucket, prefix: prefix, readOnly: readOnly, setsRetention: allowRetention)
            return String(decoding: bytes, as: UTF8.self)
        } catch {
            throw ValidationError("--bucket \(bucket.printable): \(error.message)")
        }
    }

    /// One byte more than a policy may have is enough to refuse it.
    static func read(_ path: String) throws -> String {
        let bytes: Data
        do {
            let file: FileHandle =
                path == "-" ? .standardInput : try FileHandle(forReadingFrom: URL(filePath: path))
            bytes = try file.read(upToCount: PolicyLimits.keyBytesMax + 1) ?? Data()
        } catch {
            throw CommandFailure("cannot read the policy: \(error)")
        }
        if bytes.count <= PolicyLimits.keyBytesMax,
            let text = String(validating: bytes, as: UTF8.self)
        {
            return text
        }
        // It cannot be sent. The parser says where and why.
        do { _ = try Policy(Array(bytes), kind: .key) } catch {
            throw CommandFailure("\(path.printable): MalformedPolicy: \(error.message.printable)")
        }
        throw CommandFailure("\(path.printable): MalformedPolicy: the file is not UTF-8")
    }
}
