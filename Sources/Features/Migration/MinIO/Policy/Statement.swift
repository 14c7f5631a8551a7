import S3

/// A statement of a translated policy. It can name only S3 actions.
struct Statement: Sendable {
    static let arnPrefix = "arn:aws:s3:::"
    static let denyAll = Statement(
        isDeny: true, actions: Set(PolicyAction.allCases), resources: [.everything])

    var isDeny: Bool
    var actions: Set<PolicyAction>
    var resources: Set<Pattern>
    var isNotResource = false
    var conditions: [Condition] = []
    /// In a bucket policy.
    var hasPrincipal = false

    static func document(_ statements: [String]) -> String {
        #"{"Version":"2012-10-17","Statement":[\#(statements.joined(separator: ","))]}"#
    }

    var json: String {
        let names = actions.count == PolicyAction.allCases.count ? ["s3:*"] : actions.map(\.name)
        let arns = resources.sorted().map { Self.arnPrefix + $0.text }
        var fields = [("Effect", JSONValue.quoted(isDeny ? "Deny" : "Allow"))]
        if hasPrincipal { fields.append(("Principal", #"{"AWS":["*"]}"#)) }
        fields.append(("Action", Self.list(names.sorted())))
        fields.append((isNotResource ? "NotResource" : "Resource", Self.list(arns)))
        let tests = Dictionary(grouping: conditions, by: \.test).sorted { $0.key < $1.key }
            .map { ($0.key, Self.object($0.value.map { ($0.key, Self.list($0.values)) })) }
        if !tests.isEmpty { fields.append(("Condition", Self.object(tests))) }
        return Self.object(fields)
    }

    private static func list(_ texts: [String]) -> String {
        "[" + texts.map(JSONValue.quoted).joined(separator: ",") + "]"
    }

    private static func object(_ fields: [(String, String)]) -> String {
        "{" + fields.map { JSONValue.quoted($0) + ":" + $1 }.joined(separator: ",") + "}"
    }

    /// Divides its resources among statements of at most that size; `nil` if that is impossible.
    func split(bytesMax: Int) -> [String]? {
        let json = json
        if json.utf8.count <= bytesMax { return [json] }
        guard !isNotResource, resources.count > 1 else { return nil }
        var piece = self
        piece.resources = []
        // Each resource counts with a comma, which the last one lacks.
        let room = bytesMax - piece.json.utf8.count + 1
        let sorted = resources.sorted()
        let sizes = sorted.map { JSONValue.quoted(Self.arnPrefix + $0.text).utf8.count + 1 }
        func pieces(_ range: Range<Int>) -> [String]? {
            if sizes[range].reduce(0, +) <= room {
                piece.resources = Set(sorted[range])
                return [piece.json]
            }
            let middle = range.lowerBound + range.count / 2
            guard range.count > 1, let start = pieces(range.lowerBound..<middle),
                let end = pieces(middle..<range.upperBound)
            else { return nil }
            return start + end
        }
        return pieces(sorted.indices)
    }
}
