import Cloud
import Core
import Foundation
import HTTPTransport
import S3Base
import S3Client

/// A directory or a prefix in an object store that holds backups, or one backup.
///
/// A prefix is empty, or has no slash at either end.
package enum BackupLocation: Equatable, Sendable, CustomStringConvertible {
    /// An absolute path.
    case directory(String)
    case s3(bucket: String, prefix: String)
    case gcs(bucket: String, prefix: String)
    case azure(host: String, container: String, prefix: String)

    /// The URLs that name a location, for help and error messages.
    package static let urlForms =
        "s3://BUCKET/PREFIX, gs://BUCKET/PREFIX or "
        + "https://ACCOUNT.blob.core.windows.net/CONTAINER/PREFIX"

    /// - Parameter text: One of ``urlForms``, or a path, which may be relative.
    package init(_ text: String) throws(BackupError) {
        guard !text.isEmpty, text.utf8.count <= BackupLimits.locationBytesMax,
            text == text.printable
        else { throw Self.invalid(text, "it is empty, too long or has control characters") }
        let scheme = text.prefix { $0 != ":" }.lowercased()
        guard text.contains("://") || ["s3", "gs"].contains(scheme) && text.contains(":") else {
            let base = text.hasPrefix("/") ? "" : FileManager.default.currentDirectoryPath
            let parts = (base + "/" + text).split(separator: "/").filter { $0 != "." }
            self = .directory("/" + parts.joined(separator: "/"))
            return
        }
        let rest = text.drop { $0 != ":" }
        guard rest.hasPrefix("://"), ["s3", "gs", "https"].contains(scheme) else {
            throw Self.invalid(text, "the scheme is not supported")
        }
        let parts = rest.dropFirst(3).split(separator: "/").map(String.init)
        guard !parts.contains("."), !parts.contains("..") else {
            throw Self.invalid(text, "the prefix contains . or ..")
        }
        if scheme == "https" {
            self = try Self.azure(parts, text)
            return
        }
        let bucket = parts.first ?? ""
        let prefix = parts.dropFirst().joined(separator: "/")
        let isValid =
            scheme == "s3"
            ? BucketName.isValid(bucket) : Self.isName(bucket, length: 3...222, punctuation: "-_.")
        guard isValid else { throw Self.invalid(text, "the bucket name is not valid") }
        self =
            scheme == "s3"
            ? .s3(bucket: bucket, prefix: prefix) : .gcs(bucket: bucket, prefix: prefix)
    }

    /// The token of the VM's identity goes to no other domain.
    private static let blobDomains = [
        ".blob.core.windows.net", ".blob.core.chinacloudapi.cn", ".blob.core.usgovcloudapi.net",
    ]

    private static func azure(_ parts: [String], _ text: String) throws(BackupError) -> Self {
        // Do not repeat the query: it is probably a shared access signature.
        if let query = text.firstIndex(of: "?") {
            throw invalid(String(text[..<query]), "a query, such as a SAS token, is not supported")
        }
        let host = parts.first?.lowercased() ?? ""
        guard let domain = blobDomains.first(where: host.hasSuffix),
            isName(String(host.dropLast(domain.count)), length: 3...24, punctuation: "")
        else { throw invalid(text, "the host is not an Azure storage account") }
        guard parts.count > 1, isName(parts[1], length: 3...63, punctuation: "-") else {
            throw invalid(text, "the container name is not valid")
        }
        return .azure(host: host, container: parts[1], prefix: parts[2...].joined(separator: "/"))
    }

    /// Lower-case letters and digits, with `punctuation` allowed between them.
    private static func isName(_ text: String, length: ClosedRange<Int>, punctuation: String)
        -> Bool
    {
        func isPlain(_ character: Character?) -> Bool {
            character.map { $0.isASCII && ($0.isLowercase || $0.isNumber) } ?? false
        }
        return length.contains(text.count) && isPlain(text.first) && isPlain(text.last)
            && text.allSatisfy { isPlain($0) || punctuation.contains($0) }
    }

    private static func invalid(_ text: String, _ reason: String) -> BackupError {
        .invalid(
            "'\(text.prefix(200).printable)' is not a backup location: \(reason); use a directory, "
                + urlForms)
    }

    package var description: String {
        func url(_ root: String, _ prefix: String) -> String {
            prefix.isEmpty ? root : "\(root)/\(prefix)"
        }
        return switch self {
        case .directory(let path): path
        case .s3(let bucket, let prefix): url("s3://\(bucket)", prefix)
        case .gcs(let bucket, let prefix): url("gs://\(bucket)", prefix)
        case .azure(let host, let container, let prefix):
            url("https://\(host)/\(container)", prefix)
        }
    }

    /// The full name of a file or directory below this location.
    package func path(of name: String) -> String {
        name.isEmpty ? description : description + (description == "/" ? "" : "/") + name
    }

    /// The location that contains this one. A root is its own parent.
    var parent: BackupLocation {
        func up(_ path: String) -> String {
            path.split(separator: "/").dropLast().joined(separator: "/")
        }
        return switch self {
        case .directory(let path): .directory("/" + up(path))
        case .s3(let bucket, let prefix): .s3(bucket: bucket, prefix: up(prefix))
        case .gcs(let bucket, let prefix): .gcs(bucket: bucket, prefix: up(prefix))
        case .azure(let host, let container, let prefix):
            .azure(host: host, container: container, prefix: up(prefix))
        }
    }

    /// Performs no I/O.
    package func target(s3 settings: S3TargetSettings) throws(BackupError) -> any BackupTarget {
        switch self {
        case .directory(let path): DirectoryTarget(path: path)
        case .s3(let bucket, let prefix):
            S3Target(
                location: self, bucket: bucket, prefix: prefix,
                client: try S3Client(
                    self, .s3(settings, for: self), trusting: settings.caCertificates))
        case .gcs(let bucket, let prefix):
            S3Target(
                location: self, bucket: bucket, prefix: prefix,
                client: try S3Client(
                    self, .instance(.gcs, settings.instance), trusting: settings.caCertificates))
        case .azure(let host, let container, let prefix):
            AzureTarget(
                location: self, container: container, prefix: prefix,
                client: try S3Client(
                    self, .instance(.azureBlob(host), settings.instance),
                    trusting: settings.caCertificates))
        }
    }
}

/// The `BACKUP_S3_…` settings. A target never uses the `AWS_…` credentials, which name the cluster.
package struct S3TargetSettings: Equatable, Sendable, CustomReflectable {
    package var endpoint: String?
    /// `nil`: `us-east-1` with an access key, else the instance's region.
    package var region: String?
    package var accessKey: String?
    package var secretKey: String?
    /// PEM; trusted besides the system's.
    package var caCertificates: String?
    /// For targets without an access key.
    package var instance = InstanceIdentitySettings()

    package init(
        endpoint: String? = nil, region: String? = nil, accessKey: String? = nil,
        secretKey: String? = nil
    ) {
        self.endpoint = endpoint
        self.region = region
        self.accessKey = accessKey
        self.secretKey = secretKey
    }

    /// Any one of the three settings rules the role out, so that a forgotten key does not send the
    /// role's session token to another service.
    package var usesInstanceRole: Bool {
        endpoint == nil && accessKey == nil && secretKey == nil
            && (instance.pod.hasAWSRole || !instance.isEC2MetadataDisabled)
    }

    package static func isEndpoint(_ text: String) -> Bool { HTTPEndpoint(text) != nil }

    /// Keeps the secret out of logs and test output.
    package var customMirror: Mirror { Mirror(self, children: ["region": region ?? ""]) }
}

/// How a target reaches its cloud with the identity of this pod or machine.
package struct InstanceIdentitySettings: Equatable, Sendable {
    /// The variables that override the endpoints of clouds.
    let endpoints: [String: String]
    let azureClientID: String?
    let isEC2MetadataDisabled: Bool
    let pod: PodIdentity

    package init(environment: [String: String] = [:], azureClientID: String? = nil) {
        let names = CloudEndpoints.environmentNames + [CloudEndpoints.metadataHostName]
        endpoints = environment.filter { names.contains($0.key) }
        self.azureClientID = azureClientID
        pod = PodIdentity(environment: environment)
        isEC2MetadataDisabled = environment["AWS_EC2_METADATA_DISABLED"]?.lowercased() == "true"
    }
}
