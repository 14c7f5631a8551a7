import Core
import S3

/// Builds an ``IAMArchive`` from the files under `.minio.sys/config/iam` of a volume.
///
/// An unreadable file could hold a Deny, so the users whose rights depend on it are left out.
package struct IAMFiles {
    package enum Kind: String, CaseIterable, Sendable {
        case policies, users, groups
        case serviceAccounts = "service-accounts"
        case userPolicies = "policydb/users"
        case groupPolicies = "policydb/groups"
        case externalPolicies = "policydb/sts-users"

        package var folder: String { "config/iam/\(rawValue)/" }

        /// - Returns: `nil` for a file that MinIO does not read.
        fileprivate func name(at path: String) -> String? {
            let suffix =
                switch self {
                case .policies: "/policy.json"
                case .users, .serviceAccounts: "/identity.json"
                case .groups: "/members.json"
                default: ".json"
                }
            let rest = path.utf8.dropFirst(folder.utf8.count)
            guard rest.reversed().starts(with: suffix.utf8.reversed()) else { return nil }
            return String(decoding: rest.dropLast(suffix.utf8.count), as: UTF8.self)
        }
    }

    private var archive = IAMArchive(policies: CannedPolicies.all)
    private var unreadable: [Kind: Set<String>] = [:]
    private var problems: [String] = []

    private let isEarlyLayout: Bool
    /// From `users/NAME/policy.json`. As in MinIO, they override `policydb`.
    private var earlyPolicies: [String: [String]] = [:]

    /// - Parameter isEarlyLayout: There is no `format.json`, as in releases before August 2019.
    package init(isEarlyLayout: Bool = false) { self.isEarlyLayout = isEarlyLayout }

    /// It has the name of one policy, as a JSON string.
    private mutating func addEarlyPolicy(at path: String, _ content: [UInt8]) {
        let user = String(path.dropFirst(Kind.users.folder.count).dropLast("/policy.json".count))
        do {
            try ArchiveReader.check(content.count, "bytes", MinIOLimits.entryBytesMax)
            let name = try JSONValue.read(content).text()
            earlyPolicies[user] = name.isEmpty ? [] : [name]
            archive.userPolicies[user] = earlyPolicies[user]
        } catch {
            addUnreadable(.users, at: path, reason: "\(error)")
        }
    }

    package mutating func add(_ kind: Kind, at path: String, _ content: [UInt8]) {
        if isEarlyLayout, kind == .users, path.hasSuffix("/policy.json") {
            return addEarlyPolicy(at: path, content)
        }
        guard let name = kind.name(at: path) else { return }
        do {
            try ArchiveReader.check(content.count, "bytes", MinIOLimits.entryBytesMax)
            let value = try JSONValue.read(content)
            switch kind {
            case .policies: archive.policies[name] = try SourcePolicy(value["Policy"] ?? value)
            case .users:
                archive.users[name] = try IAMArchive.credential(
                    isEarlyLayout ? value["credentials"] ?? value : value.required("credentials"))
            case .groups: archive.groups[name] = try IAMArchive.group(value)
            case .serviceAccounts:
                archive.serviceAccounts[name] = try Self.serviceAccount(
                    value.required("credentials"))
            case .userPolicies:
                archive.userPolicies[name] =
                    try earlyPolicies[name] ?? ArchiveReader.policyNames(value)
            case .groupPolicies: archive.groupPolicies[name] = try ArchiveReader.policyNames(value)
            case .externalPolicies:
                archive.externalPolicies[name] = try ArchiveReader.policyNames(value)
            }
        } catch {
            addUnreadable(kind, at: path, reason: "\(error)")
        }
    }

    package mutating func addUnreadable(_ kind: Kind, at path: String, reason: String) {
        problems.append("\(path.printable) cannot be read: \(reason)")
        // A link in place of an entity's directory is reported without the file's name.
        let rest = String(path.dropFirst(kind.folder.count))
        let name =
            kind.name(at: path)
            ?? (kind == .users ? rest.replacing("/policy.json", with: "") : rest)
        unreadable[kind, default: []].insert(name)
        if kind == .policies { archive.policies[name] = nil }
    }

    package func finish() -> (archive: IAMArchive, problems: [String]) {
        var (archive, problems) = (archive, problems)
        let doubtful = doubtfulUsers
        for name in doubtful.sorted() where archive.users.removeValue(forKey: name) != nil {
            problems.append(
                "user \(name.printable) and its service accounts are left out: its rights may "
                    + "depend on a file that cannot be read")
        }
        archive.serviceAccounts = archive.serviceAccounts.filter {
            !doubtful.contains($0.value.parent ?? "")
        }
        for name in archive.users.keys.sorted()
        where archive.serviceAccounts.removeValue(forKey: name) != nil {
            archive.users[name] = nil
            problems.append("\(name.printable) is left out: it is a user and a service account")
        }
        return (archive, problems)
    }

    private var doubtfulUsers: Set<String> {
        func doubtful(_ kind: Kind, _ mappings: [String: [String]]) -> Set<String> {
            let lost = unreadable[.policies] ?? []
            return Set(mappings.filter { !lost.isDisjoint(with: $0.value) }.keys)
                .union(unreadable[kind] ?? [])
        }
        // Only a group's own file names its members.
        let members =
            unreadable[.groups] != nil
            ? Array(archive.users.keys)
            : doubtful(.groupPolicies, archive.groupPolicies).flatMap {
                archive.groups[$0]?.members ?? []
            }
        return doubtful(.userPolicies, archive.userPolicies)
            .union(doubtful(.externalPolicies, archive.externalPolicies))
            .union(members).union(unreadable[.users] ?? [])
    }

    /// Its claims are the payload of a JSON web token.
    private static func serviceAccount(_ value: JSONValue) throws -> IAMArchive.Credential {
        let token = try value.required("sessionToken").text().split(separator: ".")
        guard token.count == 3 else { throw value.unexpected("a session token") }
        let claims = try decoded(String(token[1]))
        let parent = try value.required("parentUser")
        guard try claims["parent"]?.text() == parent.text() else {
            throw FormatError("its token names another parent")
        }
        let isInherited = try claims.required("sa-policy").text() == "inherited-policy"
        var policy = isInherited ? nil : try claims["sessionPolicy"].map { try decoded($0.text()) }
        // MinIO's console has stored `null` and `{}` for no policy.
        if try policy?.members().isEmpty == true {
            policy = try JSONValue.read(Array(#"{"Statement":null}"#.utf8))
        }
        return try IAMArchive.serviceAccount(value, parent: parent, claims: claims, policy: policy)
    }

    /// JSON in either alphabet of base64, with or without padding.
    private static func decoded(_ text: String) throws -> JSONValue {
        let standard = String(text.map { $0 == "-" ? "+" : $0 == "_" ? "/" : $0 })
        let padding = String(repeating: "=", count: -text.utf8.count & 3)
        guard let bytes = Base64.decode(standard + padding) else {
            throw FormatError("its token is not valid base64")
        }
        return try JSONValue.read(bytes)
    }
}
