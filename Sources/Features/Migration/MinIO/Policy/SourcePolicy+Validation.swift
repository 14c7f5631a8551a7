import S3

/// An archive holds policies that MinIO has accepted. Those of the admin API are checked here.
extension SourcePolicy {
    init(validating value: JSONValue, isOfKey: Bool) throws(MinIOError) {
        let bytesMax = isOfKey ? MinIOLimits.keyPolicyBytesMax : MinIOLimits.sourceBytesMax
        let written = JSONText.compact(value)
        guard written.utf8.count <= bytesMax else {
            throw .malformedPolicy("it has more than \(bytesMax) bytes")
        }
        do { try self.init(value) } catch { throw .malformedPolicy(error.description) }
        // MinIO would read `statement` in place of `Statement`.
        let members: [String] = ((try? value.members()) ?? []).map(\.name)
        if let other = members.first(where: { $0.lowercased() == "statement" && $0 != "Statement" })
        {
            throw .malformedPolicy("the element \(other) is not supported")
        }
        let version = (try? value["Version"]?.text()) ?? ""
        guard version == "2012-10-17" || isOfKey && version.isEmpty else {
            throw .malformedPolicy("its Version must be 2012-10-17")
        }
        if let problem = statements.lazy.compactMap(\.problem).first {
            throw .malformedPolicy(problem)
        }
        text = written
        // MinIO cannot store a NotAction in a service account.
        isForeign = statements.contains { $0.isRefusedByMinIO || isOfKey && !$0.notActions.isEmpty }
    }

    /// As an earlier release has read it; `nil` if the admin API would refuse it now.
    init?(acceptedAsMinIOs value: JSONValue, isOfKey: Bool) {
        guard var policy = try? SourcePolicy(validating: value, isOfKey: isOfKey) else {
            return nil
        }
        policy.isForeign = false
        guard PolicyTranslation(policy, in: "", protecting: []).unsupported == nil else {
            return nil
        }
        self = policy
    }

    /// Whether both have the same statements. Clients reorder elements and lists, write a single
    /// value as a list, and add or drop empty elements.
    static func isSame(_ value: JSONValue, as stored: String) -> Bool {
        func normal(_ value: JSONValue) -> String {
            if case .object(let members) = value.content {
                let fields: [(String, String?)] = members.filter {
                    !$0.value.isNull && !["{}", #"[""]"#].contains(normal($0.value))
                        || $0.name.contains(":")
                }.map { ($0.name, normal($0.value)) }
                return JSONText.object(fields.sorted { $0.0 < $1.0 })
            }
            let items: [String] = value.elements.map { item in
                (try? item.text()).map(JSONText.string) ?? normal(item)
            }
            return JSONText.array(Set(items).sorted())
        }
        func statements(_ document: JSONValue?) -> [[UInt8]]? {
            guard let members = try? document?.members(),
                members.allSatisfy({ ["Version", "Id", "ID", "Statement"].contains($0.name) })
            else { return nil }
            return document?["Statement"]?.elements.map(normal).sorted().map { Array($0.utf8) }
        }
        guard let written = statements(value) else { return false }
        return written == statements(try? JSONValue.read(Array(stored.utf8)))
    }
}

extension SourcePolicy.Statement {
    var readsExistingTags: Bool {
        conditions.contains { $0.key.hasPrefix(ActionTable.existingTag) }
    }

    /// Why the admin API refuses it, whatever its translation.
    fileprivate var problem: String? {
        for entry in actions + notActions {
            let meaning: ActionTable.Meaning = ActionTable.meaning(of: entry)
            if let problem = meaning.problem { return problem }
            if isDeny, notActions.isEmpty, let problem = meaning.denyProblem { return problem }
        }
        if isDeny, actions.contains(where: { $0.hasPrefix("s3:H") }),
            !localActions.contains(.listBucket)
        {
            return "a Deny of s3:HeadBucket would have no effect: deny s3:ListBucket"
        }
        guard isDeny, readsExistingTags else { return nil }
        let blind: [String] = localActions.filter { $0.scope == .object && !$0.seesExistingTags }
            .map(\.name)
        return blind.min { ($0.count, $0) < ($1.count, $1) }.map {
            "\($0) is decided without \(ActionTable.existingTag), so the Deny would not cover it. "
                + "Name only actions that read objects or change their tags"
        }
    }

    /// It has an action that MinIO does not know, or does not take with one of its conditions or
    /// other actions.
    fileprivate var isRefusedByMinIO: Bool {
        let services: Set<Substring> = Set(actions.map { $0.prefix { $0 != ":" } })
        return services.count > 1 || !actions.isEmpty && !notActions.isEmpty
            || actions == ["*"] && !conditions.isEmpty
            || actions.map(ActionTable.meaning).contains { meaning in
                meaning.names.isEmpty || !conditions.allSatisfy { meaning.takes($0.key) }
            }
    }
}
