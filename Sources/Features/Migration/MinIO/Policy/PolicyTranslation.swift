import S3

/// Statements that decide here as a policy does in MinIO. Where that is impossible, an `Allow`
/// applies to fewer requests and a `Deny` to more, and ``losses`` has the reason.
struct PolicyTranslation: Sendable {
    private let caller: Caller
    /// Of a bucket policy.
    let bucket: String?
    let isForeign: Bool
    var statements: [Statement] = []
    private(set) var losses: [String] = []
    /// The first element that has no equivalent.
    private(set) var unsupported: String?

    init(_ policy: SourcePolicy, for caller: Caller, bucket: String? = nil) {
        self.caller = caller
        self.bucket = bucket
        isForeign = policy.isForeign
        for statement in policy.statements { add(statement) }
        if isForeign { limitToOwnMeaning(of: policy) }
    }

    mutating func note(_ loss: String) {
        guard losses.count <= MinIOLimits.lossesMax, !losses.contains(loss) else { return }
        losses.append(losses.count < MinIOLimits.lossesMax ? loss : "there are more differences")
    }

    mutating func note(unsupported element: String, isDeny: Bool) {
        unsupported = unsupported ?? element
        note("\(isDeny ? "a Deny is widened" : "an Allow is dropped"): \(element) is not supported")
    }

    private mutating func add(_ source: SourcePolicy.Statement) {
        var source = source
        let others = source.actions.filter {
            !$0.hasPrefix("s3:") && $0 != AdminAction.prometheus.name
        }
        if !source.isDeny, bucket == nil, !others.isEmpty {
            note("actions outside S3 are dropped: \(others.abridged)")
        }
        var actions = source.localActions
        // MinIO checks other names for these, or has no such requests.
        var named =
            source.isDeny && !source.actions.isEmpty ? source.namedActions.subtracting(actions) : []
        if bucket != nil {
            actions.subtract([.listAllMyBuckets, .createBucket])
            named.subtract([.listAllMyBuckets, .createBucket])
        }
        guard !actions.isEmpty || !named.isEmpty else { return }
        let lacksResources = source.resources.isEmpty && source.notResources.isEmpty
        if source.unknownElement != nil || lacksResources {
            let element = source.unknownElement.map { "the element \($0)" }
            note(unsupported: element ?? "a statement without resources", isDeny: source.isDeny)
            guard source.isDeny else { return }
            (source.resources, source.notResources) = (["*"], [])
        }
        if source.isDeny, actions.contains(.listBucketVersions), !actions.contains(.listBucket) {
            note("a Deny of s3:ListBucketVersions applies even where s3:ListBucket is allowed")
        }
        let resources = resources(of: source)
        let blind = actionsWithoutTags(in: source).intersection(actions.union(named))
        if !blind.isEmpty {
            note(
                unsupported:
                    "\(ActionTable.existingTag) with \(blind.map(\.name).sorted().abridged)",
                isDeny: source.isDeny)
        }
        add(source, for: source.isDeny ? actions : actions.subtracting(blind), on: resources)
        guard source.isDeny else { return }
        add(source, for: named, on: resources)
        addOwnMeaning(of: source, for: actions.union(named), on: resources)
        var untagged = source
        untagged.conditions.removeAll { $0.key.hasPrefix(ActionTable.existingTag) }
        add(untagged, for: blind, on: resources)
        // MinIO takes `*` for an action of STS, whose statements have no resources.
        if source.actions == ["*"], source.conditions.isEmpty, bucket == nil,
            source.resources != [Statement.arnPrefix + "*"], source.resources != ["*"]
        {
            note(
                unsupported: "the action * with resources, which MinIO ignores (write s3:*),",
                isDeny: true)
            statements.append(.denyAll)
        }
    }

    private mutating func add(
        _ source: SourcePolicy.Statement, for actions: Set<PolicyAction>, on resources: Set<Pattern>
    ) {
        let usesTags = source.conditions.contains(where: \.isAboutTags)
        for tags in usesTags ? Condition.TagSource.allCases : [.request] {
            let actions = usesTags ? actions.filter { $0.tagSource == tags } : actions
            guard !actions.isEmpty, let conditions = conditions(of: source, tags: tags) else {
                continue
            }
            let statement = Statement(
                isDeny: source.isDeny, actions: actions, resources: resources,
                isNotResource: !source.notResources.isEmpty, conditions: conditions)
            statements += scoped(statement) + scoped(Self.uploadTagging(of: statement))
        }
    }

    /// MinIO needs no tagging action to upload an object with tags, or to copy one.
    private static func uploadTagging(of statement: Statement) -> Statement {
        let implied: [PolicyAction: PolicyAction] = [
            .putObject: .putObjectTagging, .getObject: .getObjectTagging,
            .getObjectVersion: .getObjectVersionTagging,
        ]
        var tagging = statement
        tagging.actions = Set(statement.isDeny ? [] : statement.actions.compactMap { implied[$0] })
        tagging.actions.subtract(statement.actions)
        tagging.conditions.append(Condition("Null", "s3:ObjectCreationOperation", ["false"]))
        return tagging
    }

    /// - Returns: `nil` if the statement is to be left out.
    mutating func conditions(
        of source: SourcePolicy.Statement, tags: Condition.TagSource
    ) -> [Condition]? {
        var result: [Condition] = []
        for condition in source.conditions {
            switch condition.translated(for: caller, tags: tags) {
            case .constant(false) where source.isDeny && bucket == nil && condition.asksForAbsence:
                note("a Deny applies to requests without \(condition.key), unlike in MinIO")
                result.append(Condition("Null", condition.key, ["true"]))
            case .constant(let holds): if !holds { return nil }
            case .condition(let new)
            where !result.contains(where: { $0.test == new.test && $0.key == new.key }):
                result.append(new)
            case .condition, .unsupported:
                note(
                    unsupported: "its condition \(condition.test) on \(condition.key)",
                    isDeny: source.isDeny)
                guard source.isDeny else { return nil }
            }
        }
        return result
    }

    private mutating func resources(of source: SourcePolicy.Statement) -> Set<Pattern> {
        let restricts = source.isDeny == source.notResources.isEmpty
        var patterns: Set<Pattern> = []
        for arn in source.resources + source.notResources {
            var (text, isExact) = ("*", !arn.isEmpty && arn.allSatisfy { $0 == "*" })
            if arn.utf8.starts(with: Statement.arnPrefix.utf8) {
                let path = arn.utf8.dropFirst(Statement.arnPrefix.utf8.count)
                (text, isExact) = caller.rewrite(String(decoding: path, as: UTF8.self))
            }
            if !isExact { note(unsupported: "the resource \(arn)", isDeny: source.isDeny) }
            guard isExact || restricts else { continue }
            let pattern = Pattern(text)
            patterns.insert(pattern)
            // In MinIO, `bucket/folder` also matches the key `folder/`.
            if pattern.hasSlash, !pattern.hasWildcards, !text.hasSuffix("/") {
                patterns.insert(Pattern(text + "/"))
            }
        }
        return patterns
    }

    /// Gives each kind of action the resources that MinIO matches for it, in few statements.
    func scoped(_ statement: Statement) -> [Statement] {
        guard !statement.actions.isEmpty else { return [] }
        var (buckets, objects, acls) = (statement, statement, statement)
        buckets.actions = statement.actions.filter { $0.scope != .object }
        objects.actions.subtract(buckets.actions)
        acls.actions.formIntersection(PolicyAction.objectACLs)
        if let bucket {
            let isNamed = statement.resources.contains { $0.matches(bucket) }
            buckets.resources = isNamed ? [Pattern(bucket)] : []
            objects.resources = statement.resources.filter { $0.reachesObjects(of: bucket) }
        } else {
            buckets.resources = Set(statement.resources.flatMap(\.buckets))
            objects.resources = statement.resources.filter { $0.hasSlash || $0.hasWildcards }
        }
        let restricts = statement.isDeny != statement.isNotResource
        acls.resources = Set(
            buckets.resources.map(\.contents).filter { $0.isExact || restricts }.map(\.pattern))
        if acls.resources == objects.resources {
            acls.actions = []
        } else if !statement.isDeny {
            objects.actions.subtract(acls.actions)
        }
        // One statement serves for both if no pattern would come to match the other kind.
        if [buckets, objects].allSatisfy({ !$0.actions.isEmpty && !$0.resources.isEmpty }),
            !buckets.resources.subtracting(objects.resources).contains(where: \.hasWildcards),
            objects.resources.subtracting(buckets.resources).allSatisfy(\.hasSlash)
        {
            objects.actions.formUnion(buckets.actions)
            objects.resources.formUnion(buckets.resources)
            buckets.actions = []
        }
        return [buckets, objects, acls].compactMap { part in
            var part = part
            if part.isNotResource, part.resources.isEmpty {
                (part.isNotResource, part.resources) = (false, [.everything])
            }
            return part.actions.isEmpty || part.resources.isEmpty ? nil : part
        }
    }
}
