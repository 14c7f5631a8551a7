import S3

extension PolicyTranslation {
    private static let contentBytesMax =
        PolicyLimits.identityBytesMax - Statement.document([]).utf8.count

    /// Of a managed policy.
    init(_ policy: SourcePolicy, in account: String, protecting buckets: [String]) {
        self.init(policy, for: .user)
        confine(to: account, protecting: buckets)
        addOtherActions(of: policy, in: account)
    }

    /// Keeps it from other accounts' buckets, and its wildcards from these buckets of the account.
    mutating func confine(to account: String, protecting buckets: [String]) {
        var denied: [String: Set<PolicyAction>] = [:]
        for (index, statement) in statements.enumerated() where !statement.isDeny {
            statements[index].conditions.append(
                Condition("StringEquals", "aws:ResourceAccount", [account]))
            guard statement.actions != [.listAllMyBuckets] else { continue }
            for bucket in buckets
            where statement.isNotResource
                || statement.resources.contains(where: { $0.reachesByWildcard(bucket) })
            {
                denied[bucket, default: []].formUnion(statement.actions)
            }
        }
        guard !denied.isEmpty else { return }
        let names = denied.keys.sorted()
        let groups = Dictionary(grouping: names) { denied[$0] ?? [] }
        for (actions, names) in groups.sorted(by: { $0.value[0] < $1.value[0] }) {
            let resources = Set(names.flatMap { [Pattern($0), Pattern($0 + "/*")] })
            statements.append(Statement(isDeny: true, actions: actions, resources: resources))
        }
        note("its wildcards exclude buckets that did not come from MinIO: \(names.abridged)")
    }

    /// The policy of an access key, whose `Id` is the source if that fits.
    ///
    /// - Returns: `nil` if it is too large.
    mutating func keyDocument(source: String) -> [UInt8]? {
        let documents = documents()
        guard documents.count <= 1 else { return nil }
        let plain = documents.first ?? Statement.document([Statement.denyAll.json])
        let full = #"{"Id":\#(JSONText.string(source)),\#(plain.dropFirst())"#
        return Array(
            (source.isEmpty || full.utf8.count > PolicyLimits.keyBytesMax ? plain : full).utf8)
    }

    /// Those of the buckets that an `Allow` spells out.
    func named(among buckets: Set<String>) -> Set<String> {
        let patterns = statements.filter { !$0.isDeny && !$0.isNotResource }.flatMap(\.resources)
        return buckets.intersection(patterns.map { String($0.text.prefix { $0 != "/" }) })
    }

    /// As many policies as its size needs. They must be attached together.
    mutating func documents() -> [String] {
        var pages: [[String]] = []
        var free = 0
        for statement in statements {
            var pieces = statement.split(bytesMax: Self.contentBytesMax)
            if pieces == nil {
                note(
                    unsupported: "a statement of more than \(Self.contentBytesMax) bytes",
                    isDeny: statement.isDeny)
                var widened = Statement.denyAll
                (widened.actions, widened.otherActions) = (
                    statement.actions, statement.otherActions
                )
                if statement.isDeny { pieces = [widened.json] }
            }
            for piece in pieces ?? [] {
                if piece.utf8.count > free {
                    pages.append([])
                    free = Self.contentBytesMax
                }
                pages[pages.count - 1].append(piece)
                free -= piece.utf8.count + 1
            }
        }
        return pages.map(Statement.document)
    }
}
