import S3

/// A statement of a translated policy.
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
    /// Of a statement that has no S3 actions.
    var otherActions: [String] = []

    /// A policy needs a statement. No request has this action.
    static let emptyPolicy: String = document([
        #"{"Effect":"Allow","Action":"minio:Nothing","Resource":"*"}"#
    ])

    static func document(_ statements: [String]) -> String {
        #"{"Version":"2012-10-17","Statement":[\#(statements.joined(separator: ","))]}"#
    }

    var json: String {
        let names = actions.count == PolicyAction.allCases.count ? ["s3:*"] : actions.map(\.name)
        let arns =
            otherActions.isEmpty ? resources.sorted().map { Self.arnPrefix + $0.text } : ["*"]
        var fields = [("Effect", JSONValue.quoted(isDeny ? "Deny" : "Allow"))]
        if hasPrincipal { fields.append(("Principal", #"{"AWS":["*"]}"#)) }
        fields.append(("Action", JSONText.list(names.sorted() + otherActions)))
        fields.append((isNotResource ? "NotResource" : "Resource", JSONText.list(arns)))
        let tests = Dictionary(grouping: conditions, by: \.test).sorted { $0.key < $1.key }
            .map { ($0.key, JSONText.object($0.value.map { ($0.key, JSONText.list($0.values)) })) }
        if !tests.isEmpty { fields.append(("Condition", JSONText.object(tests))) }
        return JSONText.object(fields)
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
