/// The policies that MinIO has without storing them. A stored one of the same name replaces them.
enum CannedPolicies {
    static let all: [String: SourcePolicy] = [
        "readonly": [allow("s3:GetBucketLocation", "s3:GetObject")],
        "readwrite": [allow("s3:*")],
        "writeonly": [allow("s3:PutObject")],
        "consoleAdmin": [.init(actions: ["admin:*"]), .init(actions: ["kms:*"]), allow("s3:*")],
        "diagnostics": [
            allow(
                "admin:BandwidthMonitor", "admin:ConsoleLog", "admin:OBDInfo", "admin:Profiling",
                "admin:Prometheus", "admin:ServerInfo", "admin:ServerTrace", "admin:TopLocksInfo")
        ],
    ].mapValues { SourcePolicy(statements: $0, text: Statement.document($0.map(json))) }

    private static func json(_ statement: SourcePolicy.Statement) -> String {
        JSONText.object([
            ("Effect", JSONText.string("Allow")), ("Action", JSONText.list(statement.actions)),
            ("Resource", statement.resources.isEmpty ? nil : JSONText.list(statement.resources)),
        ])
    }

    private static func allow(_ actions: String...) -> SourcePolicy.Statement {
        .init(actions: actions, resources: ["arn:aws:s3:::*"])
    }
}
