/// A position in a policy's text, for errors.
struct PolicyPlace: Sendable {
    /// `line 3, column 15 (Statement[0].Action)`
    private let text: String
    private let line: Int

    init(offset: Int, in document: [UInt8], path: [String]) {
        let position = JSONError(offset: offset, reason: "").position(in: document)
        text = path.isEmpty ? position : "\(position) (\(path.joined(separator: ".")))"
        line = 1 + document.prefix(offset).count { $0 == UInt8(ascii: "\n") }
    }

    /// With `Line`, so that an editor need not parse the message.
    func error(_ reason: String) -> S3Error {
        S3Error(.malformedPolicy, "\(text): \(reason)", details: [("Line", String(line))])
    }
}
