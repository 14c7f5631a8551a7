import S3

/// An archive holds policies that MinIO has accepted. Those of the admin API are checked here.
extension SourcePolicy {
    private static let services = ["s3:", "admin:", "kms:", "sts:"]

    init(validating value: JSONValue, isOfKey: Bool) throws(MinIOError) {
        let bytesMax = isOfKey ? MinIOLimits.keyPolicyBytesMax : MinIOLimits.sourceBytesMax
        let written = JSONText.compact(value)
        guard written.utf8.count <= bytesMax else {
            throw .malformedPolicy("it has more than \(bytesMax) bytes")
        }
        do { try self.init(value) } catch { throw .malformedPolicy(error.description) }
        let version = (try? value["Version"]?.text()) ?? ""
        guard version == "2012-10-17" || isOfKey && version.isEmpty else {
            throw .malformedPolicy("its Version must be 2012-10-17")
        }
        for action in Set(statements.flatMap { $0.actions + $0.notActions }).sorted() {
            if let problem = Self.problem(withAction: action) { throw .malformedPolicy(problem) }
        }
        text = written
    }

    /// A misspelt name would leave a `Deny` without effect. MinIO's names are case-sensitive.
    static func problem(withAction name: String) -> String? {
        let statement = #"{"Effect":"Deny","Action":\#(JSONText.string(name)),"Resource":"*"}"#
        let (exact, folded) = (Pattern(name), Pattern(name.lowercased()))
        let similar = spellings.filter { folded.matches($0.lowercased()) }
        guard name == "*" || services.contains(where: name.hasPrefix),
            similar.isEmpty || similar.contains(where: exact.matches),
            (try? Policy(Array(MinIO.Statement.document([statement]).utf8), kind: .identity)) != nil
        else { return "the action \(name) is unknown" }
        return nil
    }

    private static let spellings: [String] =
        PolicyAction.allCases.map { $0.name.replacing("CORS", with: "Cors") }
        + SelfService.allCases.map { "admin:" + $0.rawValue }
}
