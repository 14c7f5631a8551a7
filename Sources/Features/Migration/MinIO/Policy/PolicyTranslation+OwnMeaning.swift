import S3

/// What a statement says in AWS's policy language, where MinIO's reading would lose it.
extension PolicyTranslation {
    /// The object actions that a statement names with a condition on the object's tags, although
    /// MinIO would refuse that and the tags would not decide here.
    func actionsWithoutTags(in source: SourcePolicy.Statement) -> Set<PolicyAction> {
        guard source.readsExistingTags, !isForeign else { return [] }
        var blind: SourcePolicy.Statement = source
        blind.actions.removeAll { ActionTable.meaning(of: $0).takes(ActionTable.existingTag) }
        guard !blind.actions.isEmpty else { return [] }
        return blind.localActions.filter {
            $0.scope == .object && (source.isDeny ? !$0.seesExistingTags : $0.tagSource == .request)
        }
    }

    /// Extends a `Deny` to the buckets and the stored tags that MinIO does not compare with it.
    mutating func addOwnMeaning(
        of source: SourcePolicy.Statement, for actions: Set<PolicyAction>,
        on resources: Set<Pattern>
    ) {
        guard bucket == nil, !isForeign else { return }
        let bucketActions: Set<PolicyAction> = actions.filter { $0.scope == .bucket }
        let missed: Set<Pattern> = resources.filter { !$0.hasSlash && !$0.buckets.contains($0) }
        if source.notResources.isEmpty, !bucketActions.isEmpty, !missed.isEmpty,
            let conditions = conditions(of: source, tags: .request)
        {
            note(
                "a Deny also covers the buckets that match \(missed.sorted().map(\.text).abridged)")
            statements.append(
                Statement(
                    isDeny: true, actions: bucketActions, resources: missed, conditions: conditions)
            )
        }
        let tagged: Set<PolicyAction> = actions.filter {
            $0.seesExistingTags && $0.tagSource == .request
        }
        var stored: SourcePolicy.Statement = source
        stored.conditions.removeAll { $0.key.hasPrefix("s3:RequestObjectTag") }
        guard source.readsExistingTags, !tagged.isEmpty,
            let conditions = conditions(of: stored, tags: .object),
            conditions.contains(where: \.isAboutTags)
        else { return }
        // An upload has no stored tags yet, so MinIO's reading alone decides it.
        let isNoUpload: Condition = Condition("Null", "s3:ObjectCreationOperation", ["true"])
        let ofRequest: [Condition] = source.conditions.filter { !stored.conditions.contains($0) }
        statements += scoped(
            Statement(
                isDeny: true, actions: tagged, resources: resources,
                isNotResource: !source.notResources.isEmpty,
                conditions: conditions + ofRequest + [isNoUpload], hasMinIOMeaning: false)
        ).filter { $0.actions.isSubset(of: tagged) }
    }

    /// For a ``SourcePolicy/isForeign``: each `Deny` also applies as written, and each `Allow` only
    /// as written, to those of its actions that it would grant in a policy of MinIO's.
    mutating func limitToOwnMeaning(of policy: SourcePolicy) {
        statements.removeAll { !$0.isDeny }
        for source in policy.statements {
            let document: String = Statement.document([source.text])
            do { _ = try Policy(Array(document.utf8), kind: .identity) } catch {
                note(
                    unsupported:
                        "a statement that neither MinIO nor IAM accepts (\(error.message))",
                    isDeny: source.isDeny)
                continue
            }
            if source.isDeny {
                statements.append(
                    Statement(isDeny: true, actions: [], resources: [], verbatim: source.text))
                continue
            }
            let (named, local) = (source.namedActions, source.localActions)
            if !source.actions.isEmpty, !named.isSubset(of: local) {
                let lost: [String] = named.subtracting(local).map(\.name).sorted()
                note("only `dstnode iam policy create` can allow \(lost.abridged)")
            }
            let paths: [Pattern] = (source.resources + source.notResources).map {
                Pattern(String($0.trimmingPrefix(Statement.arnPrefix)))
            }
            guard !named.isDisjoint(with: local) else { continue }
            statements.append(
                Statement(
                    isDeny: false, actions: named.intersection(local), resources: Set(paths),
                    isNotResource: !source.notResources.isEmpty, conditions: source.conditions,
                    hasMinIOMeaning: false))
        }
        note("MinIO would refuse it, so it allows only what it allows in `dstnode iam`")
        statements.append(
            Statement(isDeny: true, actions: [], resources: [], verbatim: Statement.foreignMark))
    }
}
