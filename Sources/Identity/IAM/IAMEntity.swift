import Core
import Messages
import S3

package typealias IAMEntity = ProtoIAMEntity

extension IAMEntity {
    /// A new entity, with an id in AWS's form.
    package init(
        _ kind: ProtoEntityKind, named name: String, path: String = "/", account: String,
        now: WallTime, random: Randomness = .system
    ) {
        self.init()
        let digits = Array("ABCDEFGHIJKLMNOPQRSTUVWXYZ234567".utf8)
        let suffix = random.bytes(17).map { digits[Int($0 & 31)] }
        id = kind.idPrefix + String(decoding: suffix, as: UTF8.self)
        self.kind = kind
        self.name = name
        self.path = path
        self.account = account
        createdMs = now.milliseconds
    }

    /// Whether it is one of ``BuiltInPolicies``, which belong to no account.
    package var isBuiltIn: Bool { account.isEmpty }

    /// Whether an import or MinIO's admin API created it.
    package var isImported: Bool { IAMPrincipal.isImported(id: id) }

    /// Whether an import created it, so that the next one may replace or remove it.
    package var isFromArchive: Bool { isImported && minio.origin == .archive }

    package var arn: String {
        "arn:aws:iam::\(isBuiltIn ? "aws" : AccountID.of(account)):\(kind.arnType)\(path)\(name)"
    }

    /// The document of a managed policy's default version.
    package var defaultDocument: String? {
        versions.first { $0.number == defaultVersion }?.document
    }

    /// The MinIO policy that this document was translated from. Empty if there is none, and in all
    /// parts of a split policy but the first.
    package var minIOSource: String {
        versions.first { $0.number == defaultVersion }?.minioSource ?? ""
    }
}

extension ProtoEntityKind {
    package var arnType: String {
        switch self {
        case .user: "user"
        case .group: "group"
        case .role: "role"
        case .policy: "policy"
        case .provider: "oidc-provider"
        case .unknown, .UNRECOGNIZED: "unknown"
        }
    }

    package var idPrefix: String {
        switch self {
        case .user: "AIDA"
        case .group: "AGPA"
        case .role: "AROA"
        case .policy: "ANPA"
        case .provider, .unknown, .UNRECOGNIZED: "AOPA"
        }
    }
}
