import MinIO
import S3

/// Keeps the statements of a bucket policy that mean the same here as at the source.
struct PolicyTranslator {
    /// Their values are names of the source, or no request has them here.
    private static let sourceKeys: Set<ConditionKey> = [
        .principalAccount, .principalARN, .userID, .userName, .resourceAccount, .s3ResourceAccount,
        .foreign,
    ]

    let bucket: String
    let isMinIO: Bool
    let isVersioned: Bool
    let blocksPublicAccess: Bool
    /// A public policy may have had no effect at the source.
    let isSourceBlockUnknown: Bool

    func translate(_ source: [UInt8]) throws(S3Error) -> Translation {
        var result = Translation(document: source)
        if isMinIO {
            let translated = MinIOBucketPolicy.translate(
                source, bucket: bucket, isVersioned: isVersioned)
            result = Translation(document: translated.document, omissions: translated.omissions)
        }
        guard let document = result.document else { return result }
        guard let root = try? JSONValue(parsing: document, depthMax: PolicyLimits.depthMax),
            let statements = root.member("Statement")?.items
        else { throw S3Error(.malformedPolicy, "The policy is not JSON with a Statement.") }
        var kept: [JSONValue] = []
        var lacksDeny = false
        for (index, statement) in statements.enumerated() {
            guard let fault = fault(of: statement, in: root) else {
                kept.append(statement)
                continue
            }
            lacksDeny = lacksDeny || !statement.isAllow
            result.omissions.append("Statement[\(index)] is left out. \(fault)")
        }
        if lacksDeny, kept.contains(where: \.isAllow) {
            kept.removeAll(where: \.isAllow)
            result.omissions.insert(
                "Every Allow is left out, because a Deny that limits it is. Put a new policy here.",
                at: 0)
        }
        guard !kept.isEmpty else { return Translation(omissions: result.omissions) }
        let isIntact =
            kept.count == statements.count && document.count <= PolicyLimits.bucketBytesMax
        let stored = isIntact ? document : Self.document(kept, in: root)
        _ = try Policy(stored, kind: .bucket(bucket))
        result.document = stored
        return result
    }

    private func fault(of statement: JSONValue, in root: JSONValue) -> String? {
        let foreign =
            "It names principals, accounts or networks of the source. Write it again with the "
            + "names that they have here."
        guard isMinIO || statement.isForEveryone else { return foreign }
        let policy: Policy
        do {
            policy = try Policy(Self.document([statement], in: root), kind: .bucket(bucket))
        } catch {
            return "It is not accepted (\(error.message)). Write it again here."
        }
        if !isMinIO {
            let text = statement.compactText.lowercased()
            let variables = ["aws:user", "aws:principal", "aws:resource", "s3:resource", "jwt:"]
            guard policy.conditionKeys.isDisjoint(with: Self.sourceKeys),
                !variables.contains(where: { text.contains("${" + $0) })
            else { return foreign }
        }
        guard policy.isPublic else { return nil }
        if blocksPublicAccess {
            return "It is public, which this cluster forbids. To allow it, run "
                + "`dstnode settings set BLOCK_PUBLIC_ACCESS false`."
        }
        guard isSourceBlockUnknown, !isMinIO else { return nil }
        return "It is public, and the source's public access block is unknown. Allow the source's "
            + "key to read that."
    }

    private static func document(_ statements: [JSONValue], in root: JSONValue) -> [UInt8] {
        let head = ["Version", "Id"].compactMap { name in
            root.member(name).map { "\"\(name)\":\($0.compactText)," }
        }
        let list = statements.map(\.compactText).joined(separator: ",")
        return Array("{\(head.joined())\"Statement\":[\(list)]}".utf8)
    }
}

extension JSONValue {
    fileprivate func member(_ name: String) -> JSONValue? {
        guard case .object(let members) = content else { return nil }
        return members.first { $0.name == name }?.value
    }

    fileprivate var items: [JSONValue] {
        if case .array(let items) = content { items } else { [self] }
    }

    fileprivate var isAllow: Bool { member("Effect")?.compactText == #""Allow""# }

    fileprivate var isForEveryone: Bool {
        [#""*""#, #"{"AWS":"*"}"#, #"{"AWS":["*"]}"#].contains(member("Principal")?.compactText)
    }

    fileprivate var compactText: String {
        switch content {
        case .null: return "null"
        case .bool(let value): return "\(value)"
        case .number(let text): return text
        case .string(let text): return Self.quoted(text)
        case .array(let items): return "[\(items.map(\.compactText).joined(separator: ","))]"
        case .object(let members):
            let fields = members.map { "\(Self.quoted($0.name)):\($0.value.compactText)" }
            return "{\(fields.joined(separator: ","))}"
        }
    }
}
