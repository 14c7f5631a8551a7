import Core
import IAM
import Messages

/// How the import and the admin API store MinIO's users, groups and policies.
extension IAMEntity {
    /// Its name in MinIO's admin API.
    package var minIOName: String {
        if hasMinio { return minio.isRoot ? name : minio.name }
        guard isImported else { return name }
        // Before feature version 5, only the id recorded the name.
        let variant = name.lastIndex(of: ".").map { String(name[$0...]) } ?? ""
        for text in [name, String(name.trimmingPrefix("minio-"))] {
            for variant in ["", variant] {
                let source = String(text.dropLast(variant.count))
                let derived = IAMAccount(name: account).importedID(
                    kind, named: source, variant: variant)
                if derived.id == id { return source }
            }
        }
        return name
    }

    /// Makes it the only version of a policy.
    mutating func setDocument(_ document: String, source: String, now: WallTime) {
        if let old = versions.first(where: { $0.number == defaultVersion }),
            old.document.utf8.elementsEqual(document.utf8), old.minioSource == source
        {
            return
        }
        var version = ProtoPolicyVersion()
        (version.number, version.document) = (lastVersion + 1, document)
        (version.createdMs, version.minioSource) = (now.milliseconds, source)
        versions = [version]
        (defaultVersion, lastVersion) = (version.number, version.number)
    }
}

extension IAMAccount {
    /// A new entity. It gets another name if MinIO's is invalid or taken here.
    ///
    /// - Parameter variant: Tells apart several entities for one name in MinIO.
    func newEntity(
        _ kind: ProtoEntityKind, forMinIO source: String, variant: String, now: WallTime,
        isReserved: (String) -> Bool
    ) -> IAMEntity {
        let (id, digest) = importedID(kind, named: source, variant: variant)
        let plain = String(source.map { $0.isASCII && ($0.isLetter || $0.isNumber) ? $0 : "-" })
        let free = [source + variant, "minio-" + source + variant].first { candidate in
            (try? IAMSyntax.check(name: candidate, of: kind)) != nil
                && entity(kind, named: candidate) == nil
                && (kind != .policy || BuiltInPolicies.named(candidate) == nil)
                && (candidate == source || !isReserved(candidate))
        }
        return .with {
            ($0.id, $0.kind, $0.account, $0.path) = (id, kind, name, "/")
            $0.name = free ?? "minio-\(plain.prefix(32))-\(digest.prefix(10))"
            $0.createdMs = now.milliseconds
        }
    }
}
