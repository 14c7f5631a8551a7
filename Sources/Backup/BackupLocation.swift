import Cloud
import Core
import Foundation
import S3

/// A directory or an S3 prefix that holds backups, or one backup.
package enum BackupLocation: Equatable, Sendable, CustomStringConvertible {
    /// An absolute path.
    case directory(String)
    /// The prefix is empty, or has no slash at either end.
    case s3(bucket: String, prefix: String)

    /// - Parameter text: `s3://BUCKET/PREFIX`, or a path, which may be relative.
    package init(_ text: String) throws(BackupError) {
        guard !text.isEmpty, text.utf8.count <= BackupLimits.locationBytesMax,
            text == text.printable
        else { throw Self.invalid(text, "it is empty, too long or has control characters") }
        if text.lowercased().hasPrefix("s3://") {
            let parts = text.dropFirst(5).split(separator: "/").map(String.init)
            guard let bucket = parts.first, BucketName.isValid(bucket) else {
                throw Self.invalid(text, "the bucket name is not valid")
            }
            guard !parts.contains("."), !parts.contains("..") else {
                throw Self.invalid(text, "the prefix contains . or ..")
            }
            self = .s3(bucket: bucket, prefix: parts.dropFirst().joined(separator: "/"))
        } else if text.contains("://") || text.lowercased().hasPrefix("s3:") {
            throw Self.invalid(text, "only s3:// is supported")
        } else {
            let base = text.hasPrefix("/") ? "" : FileManager.default.currentDirectoryPath
            let parts = (base + "/" + text).split(separator: "/").filter { $0 != "." }
            self = .directory("/" + parts.joined(separator: "/"))
        }
    }

    private static func invalid(_ text: String, _ reason: String) -> BackupError {
        .invalid(
            "'\(text.prefix(200).printable)' is not a backup location: \(reason); use a directory "
                + "or s3://BUCKET/PREFIX")
    }

    package var description: String {
        switch self {
        case .directory(let path): path
        case .s3(let bucket, let prefix): "s3://\(bucket)" + (prefix.isEmpty ? "" : "/\(prefix)")
        }
    }

    /// The full name of a file or directory below this location.
    package func path(of name: String) -> String {
        name.isEmpty ? description : description + (description == "/" ? "" : "/") + name
    }

    /// Performs no I/O.
    package func target(s3 settings: S3TargetSettings) throws(BackupError) -> any BackupTarget {
        switch self {
        case .directory(let path): DirectoryTarget(path: path)
        case .s3(let bucket, let prefix):
            S3Target(
                bucket: bucket, prefix: prefix, client: try S3TargetClient(settings, for: self))
        }
    }
}

/// The `BACKUP_S3_…` settings. A target never uses the `AWS_…` variables, which name the cluster.
package struct S3TargetSettings: Equatable, Sendable, CustomReflectable {
    package var endpoint: String?
    package var region: String
    package var accessKey: String?
    package var secretKey: String?

    package init(
        endpoint: String? = nil, region: String = "us-east-1", accessKey: String? = nil,
        secretKey: String? = nil
    ) {
        self.endpoint = endpoint
        self.region = region
        self.accessKey = accessKey
        self.secretKey = secretKey
    }

    package static func isEndpoint(_ text: String) -> Bool { CloudEndpoint(text) != nil }

    /// Keeps the secret out of logs and test output.
    package var customMirror: Mirror { Mirror(self, children: ["region": region]) }
}
