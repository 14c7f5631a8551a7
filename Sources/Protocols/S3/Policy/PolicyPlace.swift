/// A position in a policy's text, for errors.
struct PolicyPlace: Sendable {
    fileprivate static let lineDetail: String = "Line"

    /// `line 3, column 15`
    private let position: String
    /// `(Statement[0].Action)`; empty at the top level.
    private let element: String
    private let line: Int

    init(offset: Int, in document: [UInt8], path: [String]) {
        position = JSONError(offset: offset, reason: "").position(in: document)
        element = path.isEmpty ? "" : "(\(path.joined(separator: ".")))"
        line = 1 + document.prefix(offset).count { $0 == UInt8(ascii: "\n") }
    }

    /// With `Line`, so that an editor need not parse the message.
    func error(_ reason: String, showsPosition: Bool = true) -> S3Error {
        let parts: [String] = [showsPosition ? position : "", element].filter { !$0.isEmpty }
        let text: String = parts.isEmpty ? reason : "\(parts.joined(separator: " ")): \(reason)"
        return S3Error(.malformedPolicy, text, details: [(Self.lineDetail, String(line))])
    }
}

extension S3Error {
    /// Whether the error is about one place in a policy's text, not about the whole policy.
    package var hasPolicyPlace: Bool { details.contains { $0.name == PolicyPlace.lineDetail } }
}
