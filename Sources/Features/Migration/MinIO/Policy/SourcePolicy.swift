import S3

/// A policy as MinIO serializes it.
struct SourcePolicy: Sendable {
    struct Statement: Sendable {
        var isDeny = false
        var actions: [String] = []
        var notActions: [String] = []
        var resources: [String] = []
        var notResources: [String] = []
        var conditions: [Condition] = []
        var principals: [String] = []
        /// An element whose meaning is not known.
        var unknownElement: String?
        /// As written, without its `Sid`.
        var text: String = ""
    }

    var statements: [Statement]
    /// What the admin API returns for it. If empty, that is its translation.
    var text = ""
    /// It came through the admin API, and MinIO would have refused it. It has no meaning there, so
    /// it allows no more than it would through `dstnode iam`.
    var isForeign: Bool = false

    static let fullAccess = SourcePolicy(statements: [.init(actions: ["s3:*"], resources: ["*"])])
    /// What the root user's service accounts may do here.
    static let rootAccess = SourcePolicy(
        statements: fullAccess.statements + [.init(actions: [AdminAction.prometheus.name])])

    /// Its statements, resources, condition values and wildcard actions, which decide how long a
    /// translation takes. A text counts once more for every 100 bytes.
    var weight: Int {
        statements.reduce(0) { total, statement in
            let actions = (statement.actions + statement.notActions)
                .filter { Pattern($0).hasWildcards }
            let texts =
                actions + statement.resources + statement.notResources
                + statement.conditions.flatMap(\.values)
            return texts.reduce(total + 1) { $0 + 1 + $1.utf8.count / 100 }
        }
    }

    var dependsOnUserName: Bool {
        statements.contains { statement in
            let conditions = statement.conditions.flatMap { $0.values + [$0.key] }
            return (statement.resources + statement.notResources + conditions).contains { text in
                Caller.nameKeys.contains { text.contains($0) }
            }
        }
    }
}

extension SourcePolicy {
    init(_ value: JSONValue) throws(FormatError) {
        statements = []
        for element in try value.required("Statement").elements {
            statements.append(try Statement(element))
        }
        guard weight <= MinIOLimits.sourceWeightMax else { return }
        let compact = JSONText.compact(value, sortsLists: true)
        if compact.utf8.count <= MinIOLimits.sourceBytesMax { text = compact }
    }
}

extension SourcePolicy.Statement {
    fileprivate init(_ value: JSONValue) throws(FormatError) {
        self.init()
        isDeny = try value.required("Effect").choice(["Allow": false, "Deny": true])
        for member in try value.members() {
            switch member.name {
            case "Sid", "Effect": break
            case "Action": actions = try member.value.texts()
            case "NotAction": notActions = try member.value.texts()
            case "Resource": resources = try member.value.texts()
            case "NotResource": notResources = try member.value.texts()
            case "Principal": principals = try (member.value["AWS"] ?? member.value).texts()
            case "Condition":
                for test in try member.value.members() {
                    for key in try test.value.members() {
                        conditions.append(Condition(test.name, key.name, try key.value.texts()))
                    }
                }
            default: unknownElement = member.name
            }
        }
        text = JSONText.object(
            try value.members().filter { $0.name != "Sid" }.map {
                ($0.name, JSONText.compact($0.value))
            })
        if actions.isEmpty, notActions.isEmpty { throw value.unexpected("an Action") }
        if !resources.isEmpty, !notResources.isEmpty { unknownElement = "NotResource" }
        // MinIO writes sets in random order, and a translation must be repeatable.
        conditions.sort { ($0.test, $0.key) < ($1.test, $1.key) }
    }
}
