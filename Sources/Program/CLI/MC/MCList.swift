import ArgumentParser
import Core
import Foundation
import S3Base

/// `mc ls`: lists buckets or objects in the output format of MinIO's client.
struct MCList: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "ls", abstract: "List buckets or objects.")

    private static let pagesMax = 1_000_000

    @OptionGroup var options: MCOptions
    @Flag(name: .shortAndLong, help: "List the objects in all folders.")
    var recursive = false
    @Argument(help: "ALIAS[/BUCKET[/PREFIX]]") var targets: [String]

    func run() async throws {
        try await MCCommand.forEach(targets, failure: "Unable to list") { text in
            let target = MCTarget(text)
            let session = try MCSession(target, options)
            guard !target.bucket.isEmpty else { return try await listBuckets(session) }
            var prefix = target.prefix
            if !prefix.isEmpty, !prefix.hasSuffix("/") {
                let query = try Self.query(target.bucket, prefix + "/") + "&max-keys=1"
                if try await session.document(query).child("Contents") != nil { prefix += "/" }
            }
            try await listObjects(target.bucket, prefix, session)
        }
    }

    private func listBuckets(_ session: MCSession) async throws {
        for bucket in try await session.document("/").child("Buckets")?.children ?? [] {
            let name = bucket.text(of: "Name") ?? ""
            if recursive {
                try await listObjects(name, "", session, shownIn: name + "/")
            } else {
                Self.show(bucket, as: name + "/")
            }
        }
    }

    private func listObjects(
        _ bucket: String, _ prefix: String, _ session: MCSession, shownIn parent: String = ""
    ) async throws {
        let query = try Self.query(bucket, prefix) + (recursive ? "" : "&delimiter=%2F")
        let folderBytes = prefix.utf8.reversed().drop { $0 != UInt8(ascii: "/") }.count
        var continuation = ""
        for _ in 0..<Self.pagesMax {
            let page = try await session.document(query + continuation)
            for entry in page.children {
                guard let text = entry.text(of: "Key") ?? entry.text(of: "Prefix") else { continue }
                let key = PercentCoding.decode(text.utf8, plusIsSpace: true) ?? Array(text.utf8)
                let name = String(decoding: key.dropFirst(folderBytes), as: UTF8.self)
                Self.show(entry, as: parent + (name.isEmpty ? "/" : name))
            }
            guard let token = page.text(of: "NextContinuationToken") else { return }
            continuation = "&continuation-token=\(PercentCoding.encoded(token))"
        }
        throw CommandFailure("The listing has over \(Self.pagesMax) pages.")
    }

    private static func query(_ bucket: String, _ prefix: String) throws -> String {
        try MCSession.path(ofBucket: bucket)
            + "?list-type=2&encoding-type=url&prefix=\(PercentCoding.encoded(prefix))"
    }

    /// Scripts cut these lines into fields.
    private static func show(_ entry: XMLElement, as name: String) {
        let time =
            entry.text(of: "LastModified") ?? entry.text(of: "CreationDate")
            ?? ISODate.format(SystemClocks().wall)
        let size = size(Int(entry.text(of: "Size") ?? "") ?? 0)
        let padding = String(repeating: " ", count: max(0, 7 - size.count))
        let storageClass = entry.text(of: "StorageClass").map { " " + $0 } ?? ""
        let shownTime = time.prefix(19).replacing("T", with: " ")
        Terminal.print("[\(shownTime) UTC]\(padding)\(size)\(storageClass) \(name.printable)")
    }

    private static func size(_ bytes: Int) -> String {
        guard bytes >= 1024 else { return "\(bytes)B" }
        let exponent = (Int.bitWidth - 1 - bytes.leadingZeroBitCount) / 10
        let value = (Double(bytes) / Double(1 << (10 * exponent)) * 10).rounded() / 10
        let units = ["KiB", "MiB", "GiB", "TiB", "PiB", "EiB"]
        return String(format: value < 10 ? "%.1f" : "%.0f", value) + units[exponent - 1]
    }
}
