import S3

enum AnonymousAccess: Sendable { case denied, objects, objectsAndListing }

/// What a declaration says about one bucket's policy.
///
/// A generated statement has the Sid `Provisioned:GRANTEE:NUMBER`. So the statements of one grantee
/// can be replaced while those of other grantees, and those that were put through S3, stay.
struct BucketPolicySpec: Sendable, Equatable {
    struct Grant: Sendable, Equatable {
        enum Level { case revoked, read, readWrite }

        let user: String
        let level: Level
        let prefix: String?
    }

    struct Merged {
        /// `nil`: no statement is left.
        var document: [UInt8]?
        var policy: Policy?
        var isChanged: Bool
        /// Grantees with generated statements that the declaration does not mention.
        var undeclared: [String]
    }

    /// No user can have this name.
    static let everyone = "anonymous"
    private static let mark = "Provisioned"
    private static let version = "2012-10-17"

    /// Replaces all statements that are not generated.
    var policy: [UInt8]?
    var anonymous: AnonymousAccess?
    var grants: [Grant] = []

    /// - Throws: If the result is not a valid policy, for example because of its size.
    func merged(into stored: [UInt8]?, bucket: String) throws -> Merged {
        let old = try stored.map { try DocumentValue(json: $0) }
        let declared = try policy.map { try DocumentValue(json: $0) }
        guard Self.statements(of: declared).allSatisfy({ Self.grantee(of: $0) == nil }) else {
            throw S3Error(.malformedPolicy, "a Sid that begins with \(Self.mark): is reserved")
        }
        let named = Set(grants.map(\.user) + (anonymous == nil ? [] : [Self.everyone]))
        let kept = Self.statements(of: old).filter { statement in
            Self.grantee(of: statement).map { !named.contains($0) } ?? (declared == nil)
        }
        let generated = try generatedStatements(bucket: bucket)
        let all = Self.statements(of: declared) + kept + generated
        var root =
            declared ?? old ?? DocumentValue(.mapping(["Version": .init(.text(Self.version))]))
        if root["Version"]?.text != Self.version,
            generated.contains(where: { $0.json.contains("${") })
        {
            throw S3Error(
                .malformedPolicy, "a prefix with * ? or $ needs a policy of Version \(Self.version)"
            )
        }
        root["Statement"] = DocumentValue(.list(all))
        var merged = Merged(
            isChanged: all.map(\.json).sorted() != Self.statements(of: old).map(\.json).sorted()
                || old != nil && ["Version", "Id"].contains { old?[$0] != root[$0] },
            undeclared: Set(kept.compactMap(Self.grantee)).sorted())
        merged.document = !merged.isChanged ? stored : all.isEmpty ? nil : Array(root.json.utf8)
        merged.policy = try merged.document.map { try Policy($0, kind: .bucket(bucket)) }
        return merged
    }

    private func generatedStatements(bucket: String) throws -> [DocumentValue] {
        var byGrantee = [Self.everyone: anonymousStatements(bucket: bucket)]
        for grant in grants where grant.level != .revoked {
            let document = try Policy.keyDocument(
                bucket: bucket, prefix: grant.prefix, readOnly: grant.level == .read)
            byGrantee[grant.user, default: []] += Self.statements(
                of: try DocumentValue(json: document))
        }
        var all: [DocumentValue] = []
        for (grantee, statements) in byGrantee.sorted(by: { $0.key < $1.key }) {
            let principal = grantee == Self.everyone ? "*" : "arn:aws:iam::\(grantee):root"
            for (number, var statement) in zip(1..., statements) {
                statement["Sid"] = DocumentValue(.text("\(Self.mark):\(grantee):\(number)"))
                statement["Principal"] = DocumentValue(.mapping(["AWS": .init(.text(principal))]))
                all.append(statement)
            }
        }
        return all
    }

    private func anonymousStatements(bucket: String) -> [DocumentValue] {
        func allow(_ actions: [String], on resource: String) -> DocumentValue {
            DocumentValue(
                .mapping([
                    "Effect": DocumentValue(.text("Allow")),
                    "Action": DocumentValue(.list(actions.map { DocumentValue(.text($0)) })),
                    "Resource": DocumentValue(.text("arn:aws:s3:::\(resource)")),
                ]))
        }
        let objects = allow(["s3:GetObject"], on: "\(bucket)/*")
        switch anonymous {
        case nil, .denied: return []
        case .objects: return [objects]
        case .objectsAndListing:
            return [allow(["s3:GetBucketLocation", "s3:ListBucket"], on: bucket), objects]
        }
    }

    private static func statements(of policy: DocumentValue?) -> [DocumentValue] {
        guard let list = policy?["Statement"] else { return [] }
        return list.items ?? [list]
    }

    private static func grantee(of statement: DocumentValue) -> String? {
        let parts = (statement["Sid"]?.text ?? "").split(separator: ":")
        return parts.count == 3 && parts[0] == mark ? String(parts[1]) : nil
    }
}
