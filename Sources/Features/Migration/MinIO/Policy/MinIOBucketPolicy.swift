import S3

/// MinIO applies a bucket policy to anonymous requests only.
package enum MinIOBucketPolicy {
    /// A policy that only allows, and allows no more here than in MinIO, keeps its statements, so
    /// that `mc anonymous` can still read and revoke it. Any other is rewritten.
    ///
    /// - Returns: A valid policy for the bucket, or `nil` for none; and what was not carried over.
    package static func translate(
        _ document: [UInt8], bucket: String, isVersioned: Bool = false
    ) -> (document: [UInt8]?, omissions: [String]) {
        let source: SourcePolicy
        do { source = try SourcePolicy(try .read(document)) } catch {
            return (nil, ["the policy is unreadable, so the bucket is private: \(error)"])
        }
        let anonymous = source.statements.filter { $0.selectsAnonymous || $0.unknownElement != nil }
        var translation = PolicyTranslation(
            SourcePolicy(statements: anonymous), for: .anonymous, bucket: bucket)
        if anonymous.count < source.statements.count {
            translation.note("statements for named principals are dropped: MinIO ignores them")
        }
        if translation.losses.isEmpty, anonymous.allSatisfy(\.isPortable),
            let document = sorted(document),
            let policy = try? Policy(document, kind: .bucket(bucket))
        {
            let lost = [PolicyAction.getObjectVersion, .deleteObjectVersion, .listBucketVersions]
                .filter { action in
                    isVersioned && !policy.mayAllow(action, to: .anonymous)
                        && translation.statements.contains { $0.actions.contains(action) }
                }
            let note =
                "anonymous clients lose access to older versions, which MinIO implies; to keep "
                + "it, allow \(lost.map(\.name).abridged)"
            return (document, lost.isEmpty ? [] : [note])
        }
        guard !translation.statements.isEmpty else { return (nil, translation.losses) }
        let statements = translation.statements.map { statement in
            var statement = statement
            statement.hasPrincipal = true
            statement.conditions.append(
                Condition("StringEquals", "aws:PrincipalType", ["Anonymous"]))
            return statement.json
        }
        let rewritten = Array(Statement.document(statements).utf8)
        do { _ = try Policy(rewritten, kind: .bucket(bucket)) } catch {
            return (
                nil, ["the policy cannot be stored, so the bucket is private: \(error.message)"]
            )
        }
        return (rewritten, translation.losses)
    }

    /// MinIO returns each list of strings in random order.
    private static func sorted(_ document: [UInt8]) -> [UInt8]? {
        (try? JSONValue.read(document)).map { Array(json($0).utf8) }
    }

    static func json(_ value: JSONValue, keepsOrder: Bool = false) -> String {
        switch value.content {
        case .null: return "null"
        case .bool(let flag): return String(flag)
        case .number(let text): return text
        case .string(let text): return JSONValue.quoted(text)
        case .array(let elements):
            let texts = elements.map { json($0) }
            return "[" + (keepsOrder ? texts : texts.sorted()).joined(separator: ",") + "]"
        case .object(let members):
            let fields = members.map {
                JSONValue.quoted($0.name) + ":"
                    + json($0.value, keepsOrder: $0.name == "Statement")
            }
            return "{" + fields.joined(separator: ",") + "}"
        }
    }
}

extension SourcePolicy.Statement {
    /// MinIO matches principals with an empty name, which also satisfies a `?`.
    fileprivate var selectsAnonymous: Bool {
        principals.contains { $0.first { $0 != "*" } ?? "?" == "?" }
    }

    /// Whether it allows here only what any caller could do in MinIO by not signing.
    fileprivate var isPortable: Bool {
        let allowed = localActions
        return !isDeny && principals == ["*"] && notActions.isEmpty && notResources.isEmpty
            && actions.allSatisfy { PolicyAction(name: $0).map(allowed.contains) == true }
            && !resources.contains { $0.contains("?") }
            && conditions.allSatisfy { condition in
                !Caller.claimKeys.contains(condition.key) && !condition.needsMinIOReading
                    && Set(allowed.map(\.tagSource)).allSatisfy {
                        condition.translated(for: .anonymous, tags: $0) == .condition(condition)
                    }
            }
    }
}
