import Core
import IAM
import Messages
import S3

/// Translates the source of a stored policy again, because a release before 0.5.0 may have lost a
/// part of it. Gateways enforce the result in place of the stored document.
package enum StoredTranslation {
    /// - Parameter parts: All parts of one managed policy.
    /// - Returns: `nil` if the stored documents are right.
    package static func corrected(_ parts: [IAMEntity]) -> [String]? {
        let stored: [String] = parts.compactMap(\.defaultDocument)
        guard let first = parts.first, let source = source(first.minIOSource, of: stored),
            let protected = try? protectedBuckets(of: parts)
        else { return nil }
        var translation = PolicyTranslation(source, in: first.account, protecting: protected)
        let documents: [String] = translation.documents()
        if isSame(documents, stored) { return nil }
        return documents.isEmpty ? [Statement.emptyPolicy] : documents
    }

    /// - Parameter user: The IAM user that has the key. Other keys count as the root user's.
    /// - Returns: `nil` if the stored document is right.
    package static func corrected(keyPolicy: [UInt8], of user: IAMEntity?, rootName: String)
        -> [UInt8]?
    {
        let stored: String = String(decoding: keyPolicy, as: UTF8.self)
        guard let value = try? JSONValue.read(keyPolicy), let text = try? value["Id"]?.text(),
            let source = source(text, of: [stored])
        else { return nil }
        // The name of a root user, or of one that has another name here, was written out.
        let isRenamed: Bool =
            source.dependsOnUserName
            && value["Statement"].map { JSONText.compact($0).contains("aws:username") } != true
        let name: String? = user.map { $0.minio.isRoot ? $0.rootKeyID : $0.minIOName } ?? rootName
        // An import does not record the name of another root user, so only another import helps.
        guard let caller: Caller = isRenamed ? name.map(Caller.renamed) : .user else { return nil }
        var translation = PolicyTranslation(source, for: caller)
        translation.addOtherActions(of: source, in: user?.account ?? UserName.builtIn)
        let denyAll: [UInt8] = Array(Statement.document([Statement.denyAll.json]).utf8)
        let document: [UInt8] = translation.keyDocument(source: text) ?? denyAll
        return isSame([String(decoding: document, as: UTF8.self)], [stored]) ? nil : document
    }

    /// Each correction concerns one of these words, so most policies need no translation.
    private static func source(_ text: String, of stored: [String]) -> SourcePolicy? {
        guard ["Deny", "NotAction", "Condition", "?"].contains(where: { text.contains($0) }),
            !isForeign(stored)
        else { return nil }
        return try? SourcePolicy(JSONValue.read(Array(text.utf8)))
    }

    /// Whether they are the translation of a ``SourcePolicy/isForeign``.
    static func isForeign(_ documents: [String]) -> Bool {
        documents.contains { $0.contains(Statement.foreignMark) }
    }

    private static func isSame(_ new: [String], _ stored: [String]) -> Bool {
        func statements(_ documents: [String]) -> Set<String> {
            let all = documents.filter { $0 != Statement.emptyPolicy }.flatMap {
                (try? JSONValue.read(Array($0.utf8)))?["Statement"]?.elements ?? []
            }
            return Set(all.map { JSONText.compact($0) })
        }
        return statements(new) == statements(stored)
    }

    /// The buckets that an import has kept from a policy's wildcards. Its document denies them in
    /// statements that the translation of its source lacks.
    static func protectedBuckets(of parts: [IAMEntity]) throws -> [String] {
        func denials(_ documents: [String]) throws -> Set<[String]> {
            let policies = try documents.map { try SourcePolicy(JSONValue.read(Array($0.utf8))) }
            let statements = policies.flatMap(\.statements).filter(\.isDeny)
            return Set(statements.map { $0.resources + $0.actions })
        }
        // Without a source, the API shows those statements as part of the policy.
        guard let first = parts.first, first.isFromArchive, !first.minIOSource.isEmpty else {
            return []
        }
        let stored: [String] = parts.compactMap(\.defaultDocument)
        var source: SourcePolicy = try SourcePolicy(JSONValue.read(Array(first.minIOSource.utf8)))
        source.isForeign = isForeign(stored)
        var plain = PolicyTranslation(source, in: first.account, protecting: [])
        let added = try denials(stored).subtracting(denials(plain.documents()))
        let arns = added.joined().filter { $0.hasPrefix(Statement.arnPrefix) }
        return Set(arns.map { String($0.trimmingPrefix(Statement.arnPrefix)) })
            .filter(BucketName.isValid).sorted()
    }

    /// The `Deny` statements of a document.
    package static func denials(in document: String) -> String {
        let statements: [JSONValue] =
            (try? JSONValue.read(Array(document.utf8)))?["Statement"]?.elements ?? []
        let denials: [String] = statements.filter { (try? $0["Effect"]?.text()) != "Allow" }
            .map { JSONText.compact($0) }
        return denials.isEmpty ? Statement.emptyPolicy : Statement.document(denials)
    }
}
