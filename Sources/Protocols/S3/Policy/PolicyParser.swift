import Core

/// Compiles a policy document (IAM User Guide, "Grammar of the IAM JSON policy language"). It
/// rejects every element that evaluation would not honour. ``ForeignNames`` match no request.
struct PolicyParser {
    typealias Scalar = (text: String, offset: Int)

    private let document: [UInt8]
    let kind: Policy.Kind
    private var hasVariables = false
    /// The element being read, for errors: `Statement[0]`, `Action`.
    private var path: [String] = []
    private(set) var valueCount = 0
    var deniedCallers: [(caller: DeniedCaller, place: PolicyPlace)] = []

    init(document: [UInt8], kind: Policy.Kind) {
        self.document = document
        self.kind = kind
    }

    func place(of offset: Int) -> PolicyPlace {
        PolicyPlace(offset: offset, in: document, path: path)
    }

    private var bucket: String? {
        if case .bucket(let name) = kind { name } else { nil }
    }

    mutating func statements() throws(JSONError) -> [PolicyStatement] {
        let root = try JSONValue(parsing: document, depthMax: PolicyLimits.depthMax)
        let fields = try fields(of: root, allowed: ["Version", "Id", "Statement"])
        _ = try string("Id", in: fields)
        if let version = try string("Version", in: fields) {
            hasVariables = version.text == "2012-10-17"
            guard hasVariables || version.text == "2008-10-17" else {
                throw JSONError(
                    offset: version.offset, reason: "Version must be 2012-10-17 or 2008-10-17")
            }
        }
        guard let list = fields["Statement"]?.value else {
            throw JSONError(offset: root.offset, reason: "Statement is missing")
        }
        path = ["Statement"]
        var statements: [PolicyStatement] = []
        for (index, value) in try elements(of: list).enumerated() {
            path = ["Statement[\(index)]"]
            let statement = try statement(value, index: index)
            if kind == .identity, let sid = statement.label.sid,
                statements.contains(where: { $0.label.sid == sid })
            {
                path = [path[0]]
                throw JSONError(offset: value.offset, reason: "the Sid \(sid.excerpt) is repeated")
            }
            statements.append(statement)
        }
        return statements
    }

    private static let statementFields = [
        "Sid", "Effect", "Principal", "NotPrincipal", "Action", "NotAction", "Resource",
        "NotResource", "Condition",
    ]

    private mutating func statement(_ value: JSONValue, index: Int) throws(JSONError)
        -> PolicyStatement
    {
        let fields = try fields(of: value, allowed: Self.statementFields)
        let effect = try string("Effect", in: fields)
        guard let effect, effect.text == "Allow" || effect.text == "Deny" else {
            throw JSONError(
                offset: effect?.offset ?? value.offset, reason: "Effect must be Allow or Deny")
        }
        let sid = try string("Sid", in: fields)?.text
        var statement = PolicyStatement(
            label: StatementLabel(index: index, sid: sid == "" ? nil : sid),
            isDeny: effect.text == "Deny")
        statement.hasMinIOReading = sid?.hasPrefix(MinIOReading.sidPrefix) == true
        if kind.hasPrincipals {
            try readPrincipals(try enter("Principal", in: fields, of: value), into: &statement)
        } else if let principal = fields["Principal"] ?? fields["NotPrincipal"] {
            throw JSONError(
                offset: principal.offset,
                reason: "only a bucket policy or a trust policy may have \(principal.name)")
        }
        var scopes: Set<PolicyAction.Scope> = []
        if kind == .trust {
            if let field = fields["Resource"] ?? fields["NotResource"] {
                path = [path[0]]
                throw JSONError(offset: field.offset, reason: "a trust policy has no \(field.name)")
            }
        } else if !omitsResources(fields) {
            scopes = try readResources(
                try enter("Resource", in: fields, of: value), into: &statement)
        }
        let actions = try enter("Action", in: fields, of: value)
        try readActions(actions, scopes: scopes, into: &statement)
        if bucket == nil { try readServiceActions(actions, into: &statement) }
        if let block = fields["Condition"] { try readConditions(block.value, into: &statement) }
        return statement
    }

    // MARK: Elements of a statement

    /// MinIO's `admin:` and `kms:` statements have no resources.
    private func omitsResources(_ fields: [String: JSONValue.Member]) -> Bool {
        if let resource = fields["NotResource"] ?? fields["Resource"] {
            guard case .array(let list) = resource.value.content, list.isEmpty else { return false }
        }
        guard let value = fields["Action"]?.value, let actions = try? elements(of: value) else {
            return false
        }
        return actions.allSatisfy {
            guard case .string(let name) = $0.content else { return false }
            return ForeignNames.isOfAnotherService(name)
                && !(kind == .identity && name.lowercased().hasPrefix("iam:"))
        }
    }

    /// - Returns: The kinds of resource that the statement can match.
    private mutating func readResources(
        _ field: JSONValue.Member, into statement: inout PolicyStatement
    ) throws(JSONError) -> Set<PolicyAction.Scope> {
        statement.isNotResource = field.name == "NotResource"
        var scopes: Set<PolicyAction.Scope> = statement.isNotResource ? [.bucket, .object] : []
        let syntax = PolicyPattern.Syntax(
            wildcards: true, variables: hasVariables, isInResourcePolicy: kind.hasPrincipals,
            favorsMatch: statement.isDeny == statement.isNotResource)
        statement.services.resources = []
        for (text, offset) in try scalars(of: field.value) {
            if bucket == nil, !text.hasPrefix("arn:aws:s3:") {
                statement.services.resources?.append(
                    try PolicyPattern(text, syntax: syntax, offset: offset))
            }
            guard let path = resourcePath(text) else {
                if ForeignNames.isResource(text) { continue }
                throw JSONError(
                    offset: offset,
                    reason: "invalid resource \(text.excerpt): expected arn:aws:s3:::BUCKET or "
                        + "arn:aws:s3:::BUCKET/KEY")
            }
            let pattern = try PolicyPattern(path, syntax: syntax, offset: offset)
            statement.resources.append(pattern)
            guard let bucket else { continue }
            var budget = MatchBudget()
            let isBucket = pattern.widest.matches(Array(bucket.utf8), budget: &budget)
            let isObject = pattern.widest.canMatch(startingWith: Array("\(bucket)/".utf8))
            guard isBucket || isObject else {
                throw JSONError(
                    offset: offset,
                    reason: "invalid resource \(text.excerpt): it is outside the bucket \(bucket)")
            }
            if isBucket { scopes.insert(.bucket) }
            if isObject { scopes.insert(.object) }
        }
        return scopes
    }

    /// The part of an ARN after `arn:aws:s3:::`. The parts before it may be `*`.
    private func resourcePath(_ arn: String) -> String? {
        if arn == "*" { return arn }
        var parts = ServiceRequest.fields(of: arn)
        if parts.count == 6, parts[1] == "aws-cn" || parts[1] == "aws-us-gov" { parts[1] = "aws" }
        guard parts.count == 6, !parts[5].isEmpty,
            zip(parts, ["arn", "aws", "s3", "", ""]).allSatisfy({ $0 == $1 || $0 == "*" })
        else { return nil }
        return parts[5]
    }

    private mutating func readActions(
        _ field: JSONValue.Member, scopes: Set<PolicyAction.Scope>,
        into statement: inout PolicyStatement
    ) throws(JSONError) {
        for (text, offset) in try scalars(of: field.value) {
            let isS3 = text == "*" || text.lowercased().hasPrefix("s3:")
            let actions = isS3 ? PolicyAction.matching(text) : []
            guard
                !actions.isEmpty || isS3 && ForeignNames.matchesAction(text)
                    || ForeignNames.isOfAnotherService(text)
            else {
                throw JSONError(
                    offset: offset,
                    reason: "the action \(text.excerpt) is unknown or not supported"
                        + ForeignNames.suggestion(forAction: text))
            }
            for action in actions { statement.actions.insert(action) }
            // Stored policies may name a forced delete with any resource.
            if let bucket, field.name == "Action", !actions.isEmpty, actions != [.forceDeleteBucket]
            {
                _ = try Self.applicable(actions, of: (text, offset), to: scopes, in: bucket)
            }
            // MinIO's name for an operation that exists here, so denying it must have an effect.
            if statement.isDeny, field.name == "Action", text.lowercased() == "s3:deletebucketcors"
            {
                statement.actions.insert(.putBucketCORS)
            }
        }
        if field.name == "NotAction" { statement.actions.invert() }
    }

    /// Those of the actions that a statement of a bucket policy can apply to: at least one.
    private static func applicable(
        _ actions: [PolicyAction], of value: Scalar, to scopes: Set<PolicyAction.Scope>,
        in bucket: String
    ) throws(JSONError) -> [PolicyAction] {
        let usable = actions.filter { $0 != .listAllMyBuckets && $0 != .createBucket }
        guard let first = usable.first else {
            throw JSONError(
                offset: value.offset,
                reason: "the action \(value.text.excerpt) has no effect in a bucket policy")
        }
        let applicable = usable.filter { scopes.contains($0.scope) }
        guard applicable.isEmpty else { return applicable }
        let example = "arn:aws:s3:::\(bucket)\(first.scope == .object ? "/*" : "")"
        throw JSONError(
            offset: value.offset,
            reason: "the action \(value.text.excerpt) does not apply to any resource in the "
                + "statement; it needs one such as \(example)")
    }

    private mutating func readConditions(_ block: JSONValue, into statement: inout PolicyStatement)
        throws(JSONError)
    {
        path = [path[0], "Condition"]
        for entry in try members(of: block) {
            path = [path[0], "Condition"]
            guard let test = ConditionOperator(entry.name) else {
                throw JSONError(
                    offset: entry.offset,
                    reason: "the condition operator \(entry.name.excerpt) is not supported"
                        + ForeignNames.suggestion(for: entry.name, among: ConditionOperator.names))
            }
            path.append(test.name)
            let keys = try members(of: entry.value)
            guard !keys.isEmpty else {
                throw JSONError(offset: entry.value.offset, reason: "expected a condition key")
            }
            for field in keys { try readCondition(test, field, into: &statement) }
        }
    }

    private mutating func readCondition(
        _ test: ConditionOperator, _ field: JSONValue.Member, into statement: inout PolicyStatement
    ) throws(JSONError) {
        let known = ConditionKey.parse(field.name)
        guard known != nil || ForeignNames.isConditionKey(field.name) else {
            throw JSONError(
                offset: field.offset,
                reason: "the condition key \(field.name.excerpt) is not supported"
                    + ForeignNames.suggestion(forConditionKey: field.name))
        }
        let key = known?.key ?? .foreign
        guard key == .foreign || key.suits(test.family) else {
            throw JSONError(
                offset: field.offset,
                reason: "\(test.name) cannot compare values of \(key.rawValue)")
        }
        if key == .existingObjectTag, statement.ignoresExistingTags {
            throw JSONError(
                offset: field.offset,
                reason: "\(key.rawValue) does not apply to any action in the statement")
        }
        let selectsCallers =
            statement.isDeny && kind != .identity && (key.namesCaller || key == .principalType)
        let empty = PolicyCondition(
            test, key, tag: key == .foreign ? field.name : known?.tag, isDeny: statement.isDeny,
            kind: kind)
        var condition = empty
        for (text, offset) in try scalars(of: field.value, stringsOnly: false) {
            try condition.add(text, offset: offset, hasVariables: hasVariables)
            guard selectsCallers, test.family != .null, test.family != .binary,
                !(hasVariables && text.contains("${"))
            else { continue }
            var single = empty
            try single.add(text, offset: offset, hasVariables: false)
            deniedCallers.append((.condition(single, text), place(of: offset)))
        }
        statement.conditions.append(condition)
    }

    // MARK: Shapes of JSON

    /// The one of `name` and its `Not` form that the statement has. It becomes the current path.
    private mutating func enter(
        _ name: String, in fields: [String: JSONValue.Member], of statement: JSONValue
    ) throws(JSONError) -> JSONValue.Member {
        path = [path[0]]
        guard let field = fields["Not" + name] ?? fields[name] else {
            throw JSONError(offset: statement.offset, reason: "\(name) is missing")
        }
        guard field.name == name || fields[name] == nil else {
            throw JSONError(
                offset: field.offset, reason: "\(name) and Not\(name) exclude each other")
        }
        path.append(field.name)
        return field
    }

    private func members(of value: JSONValue) throws(JSONError) -> [JSONValue.Member] {
        guard case .object(let members) = value.content else {
            throw JSONError(offset: value.offset, reason: "expected a JSON object")
        }
        return members
    }

    private func fields(of value: JSONValue, allowed: [String]) throws(JSONError)
        -> [String: JSONValue.Member]
    {
        var fields: [String: JSONValue.Member] = [:]
        for member in try members(of: value) {
            guard allowed.contains(member.name) else {
                throw JSONError(
                    offset: member.offset,
                    reason: "unknown element \(member.name.excerpt): expected one of "
                        + allowed.joined(separator: ", "))
            }
            fields[member.name] = member
        }
        return fields
    }

    private func string(_ name: String, in fields: [String: JSONValue.Member]) throws(JSONError)
        -> Scalar?
    {
        guard let value = fields[name]?.value else { return nil }
        guard case .string(let text) = value.content else {
            throw JSONError(offset: value.offset, reason: "\(name) must be a string")
        }
        return (text, value.offset)
    }

    /// A list of one element may be written without its brackets.
    private func elements(of value: JSONValue) throws(JSONError) -> [JSONValue] {
        guard case .array(let elements) = value.content else { return [value] }
        guard !elements.isEmpty else {
            throw JSONError(offset: value.offset, reason: "the list is empty")
        }
        return elements
    }

    mutating func scalars(of value: JSONValue, stringsOnly: Bool = true) throws(JSONError)
        -> [Scalar]
    {
        var scalars: [Scalar] = []
        for element in try elements(of: value) {
            switch element.content {
            case .string(let text): scalars.append((text, element.offset))
            case .number(let text) where !stringsOnly: scalars.append((text, element.offset))
            case .bool(let flag) where !stringsOnly: scalars.append((String(flag), element.offset))
            default: throw JSONError(offset: element.offset, reason: "expected a string")
            }
        }
        valueCount += scalars.count
        return scalars
    }
}
