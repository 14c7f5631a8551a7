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
        default: String(describing: error)
        }
    }

    private static func text(ofFile error: CocoaError) -> String {
        let cause: (any Error)? =
            error.underlying ?? error.userInfo[NSUnderlyingErrorKey] as? NSError
        let reason: String =
            (cause as? POSIXError).map { text(of: $0) } ?? error.localizedDescription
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
