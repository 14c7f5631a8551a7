import Core
import Foundation
import NodeConfiguration

/// A server and a key for it. Without a key, requests are anonymous.
struct MCAlias: Codable {
    var url: String
    var accessKey = ""
    var secretKey = ""
    var sessionToken: String?
    var api: String? = "s3v4"
    var path: String? = "auto"
}

extension MCAlias {
    /// `scheme://[KEY:SECRET[:TOKEN]@]host`, in which nothing is percent-encoded.
    init(variable text: String) {
        self.init(url: text)
        guard let start = text.firstRange(of: "://")?.upperBound,
            let end = text[start...].lastIndex(of: "@")
        else { return }
        let parts = text[start..<end].split(separator: ":", maxSplits: 2).map(String.init)
        url = String(text[..<start] + text[end...].dropFirst())
        accessKey = parts.first ?? ""
        secretKey = parts.dropFirst().first ?? ""
        sessionToken = parts.dropFirst(2).first
    }
}

/// `config.json`, in the format of MinIO's client.
struct MCAliases: Codable {
    private static let bytesMax = 1 << 20

    private var version = "10"
    var aliases: [String: MCAlias] = [:]

    init(directory: String) throws {
        let path = directory + "/config.json"
        guard FileManager.default.fileExists(atPath: path) else { return }
        do {
            let text = try TextFile.read(path, bytesMax: Self.bytesMax)
            self = try JSONDecoder().decode(Self.self, from: Data(text.utf8))
        } catch let error as TextFile.Failure {
            throw CommandFailure("\(path) \(error)")
        } catch {
            throw CommandFailure("\(path) is not an mc configuration of version 10; remove it")
        }
    }

    /// Holds a lock, since a health check and an entry point may set aliases at the same time.
    static func update(in directory: String, _ change: (inout MCAliases) throws -> Void) throws {
        // A failure shows when the directory is opened.
        try? FileManager.default.createDirectory(
            atPath: directory, withIntermediateDirectories: true)
        let lock = open(directory, O_RDONLY | O_DIRECTORY | O_CLOEXEC)
        defer { if lock >= 0 { close(lock) } }
        guard lock >= 0, flock(lock, LOCK_EX) == 0 else {
            throw CommandFailure(
                "cannot write to \(directory); set MC_CONFIG_DIR to a writable directory")
        }
        var file = try MCAliases(directory: directory)
        try change(&file)
        try DurableFile.replace(directory + "/config.json", with: Array(JSONEncoder().encode(file)))
    }

    /// Unless it is set, `local` is the node in this container, without a key.
    static func find(_ name: String, in directory: String) throws -> MCAlias? {
        if let text = ProcessInfo.processInfo.environment["MC_HOST_\(name)"] {
            return MCAlias(variable: text)
        }
        if let alias = try MCAliases(directory: directory).aliases[name] { return alias }
        return name == "local" ? MCAlias(url: "http://\(LocalNode.address())") : nil
    }

    static func resolve(_ name: String, in directory: String) throws -> MCAlias {
        guard let alias = try find(name, in: directory) else {
            throw CommandFailure(
                "No such alias, and local paths are not supported. Run 'mc alias set' first.")
        }
        return alias
    }
}

/// `ALIAS[/BUCKET[/PREFIX]]`.
struct MCTarget {
    let alias: String
    let bucket: String
    let prefix: String

    init(_ text: String) {
        let parts = text.split(separator: "/", maxSplits: 2, omittingEmptySubsequences: false)
        let names = parts.map(String.init) + ["", ""]
        (alias, bucket, prefix) = (names[0], names[1], names[2])
    }
}
