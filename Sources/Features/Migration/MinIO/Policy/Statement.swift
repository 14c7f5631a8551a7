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
    /// `false`: its resources and conditions are those of `dstnode iam`.
    var hasMinIOMeaning: Bool = true
    /// In a bucket policy.
    var hasPrincipal = false
    /// Of a statement that has no S3 actions.
    var otherActions: [String] = []
    /// What those actions are performed on.
    var otherResources: [String] = ["*"]
    /// It stands for this JSON, which is not translated.
    var verbatim: String?

    /// A policy needs a statement. No request has this action.
    static let emptyPolicy: String = document([
        #"{"Effect":"Allow","Action":"minio:Nothing","Resource":"*"}"#
    ])

    /// Shows that the document is that of a ``SourcePolicy/isForeign``, and grants nothing.
    static let foreignMark: String =
        #"{"Sid":"NotAMinIOPolicy","Effect":"Allow","Action":"minio:Nothing","Resource":"*"}"#
    /// A document numbers its statements, because each `Sid` must be unique.
    private static let unnumberedStart: String = #"{"Sid":"\#(MinIOReading.sidPrefix)0000"#

    static func document(_ statements: [String]) -> String {
        let numbered: [String] = statements.enumerated().map { index, text in
            guard text.hasPrefix(unnumberedStart) else { return text }
            let number: String = String(index)
            return String(unnumberedStart.dropLast(number.count)) + number
                + text.dropFirst(unnumberedStart.count)
        }
        return #"{"Version":"2012-10-17","Statement":[\#(numbered.joined(separator: ","))]}"#
    }

    var needsMinIOReading: Bool {
        conditions.contains(where: \.needsMinIOReading) || otherActions.contains(ActionTable.signIn)
            || resources.contains { $0.text.contains("?") }
    }

    var json: String {
        if let verbatim { return verbatim }
        let names = actions.count == PolicyAction.allCases.count ? ["s3:*"] : actions.map(\.name)
        let arns =
            otherActions.isEmpty
            ? resources.sorted().map { Self.arnPrefix + $0.text } : otherResources
        var fields = [("Effect", JSONValue.quoted(isDeny ? "Deny" : "Allow"))]
        if needsMinIOReading, hasMinIOMeaning {
            fields.insert(("Sid", JSONValue.quoted(MinIOReading.sidPrefix + "0000")), at: 0)
        }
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
        guard verbatim == nil, !isNotResource, resources.count > 1 else { return nil }
        var piece = self
        piece.resources = []
        // Each resource counts with a comma, which the last one lacks.
        let availableBytes = bytesMax - piece.json.utf8.count + 1
        let sorted = resources.sorted()
        let sizes = sorted.map { JSONValue.quoted(Self.arnPrefix + $0.text).utf8.count + 1 }
        func pieces(_ range: Range<Int>) -> [String]? {
            if sizes[range].reduce(0, +) <= availableBytes {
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
