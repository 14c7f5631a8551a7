import Foundation

/// An error of a library, whose own description shows Swift types and source locations. The
/// module that uses the library declares the conformance.
package protocol LibraryError: Error {
    /// What happened, in lower case, for an operator.
    var operatorMessage: String { get }
}

extension DefaultStringInterpolation {
    /// Makes `"\(error)"` fit for logs and messages everywhere, whichever library threw the error.
    /// Use `String(describing:)` for the library's own text.
    package mutating func appendInterpolation(_ error: any Error) {
        appendLiteral(ErrorMessage.text(of: error))
    }
}

private enum ErrorMessage {
    static func text(of error: any Error) -> String {
        switch error {
        case let error as any LibraryError: error.operatorMessage
        case is CancellationError: "the operation was cancelled"
        case let error as DecodingError: text(ofDecoding: error)
        case let error as POSIXError: String(cString: strerror(error.code.rawValue))
        case let error as CocoaError: text(ofFile: error)
        default: text(ofCase: error) ?? String(describing: error)
        }
    }

    /// `slowDown("no leader")` becomes `slow down: no leader`.
    ///
    /// - Returns: `nil` unless the error is an enum's case with values, and has no description.
    private static func text(ofCase error: any Error) -> String? {
        let mirror: Mirror = Mirror(reflecting: error)
        guard !(type(of: error) is any CustomStringConvertible.Type), mirror.displayStyle == .enum,
            let payload = mirror.children.first, let name = payload.label
        else { return nil }
        let inner: Mirror = Mirror(reflecting: payload.value)
        let values: [Any] =
            inner.displayStyle == .tuple ? inner.children.map(\.value) : [payload.value]
        let words: String = name.map { $0.isUppercase ? " " + $0.lowercased() : "\($0)" }.joined()
        let details: [String] = values.map { ($0 as? any Error).map(text(of:)) ?? "\($0)" }
        return "\(words): \(details.joined(separator: ", "))"
    }

    private static func text(ofFile error: CocoaError) -> String {
        let cause: (any Error)? =
            error.underlying ?? error.userInfo[NSUnderlyingErrorKey] as? NSError
        let reason: String =
            (cause as? POSIXError).map { text(of: $0) }
            ?? error.localizedDescription.replacing(
                "The operation could not be completed. ", with: "")
        return (error.filePath ?? error.url?.path).map { "\($0): \(reason)" } ?? reason
    }

    private static func text(ofDecoding error: DecodingError) -> String {
        func field(_ path: [any CodingKey]) -> String {
            path.isEmpty ? "the document" : path.map(\.stringValue).joined(separator: ".")
        }
        return switch error {
        case .keyNotFound(let key, let context): "\(field(context.codingPath + [key])) is missing"
        case .typeMismatch(_, let context), .valueNotFound(_, let context):
            "\(field(context.codingPath)) has the wrong type"
        case .dataCorrupted(let context):
            "\(field(context.codingPath)) is malformed (\(context.debugDescription))"
        @unknown default: "the document is malformed"
        }
    }
}
