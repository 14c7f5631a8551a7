import Foundation
import NodeSettings

/// Removes what editors and environment files add around names and values.
package enum SettingText {
    /// The environment of this process, normalized.
    package static var environment: [String: String] {
        normalized(ProcessInfo.processInfo.environment)
    }

    /// Quotation marks are legal characters of these secrets.
    private static let quotesAreLiteral = [
        Setting.keys.rootSecretKey.name, "AWS_SECRET_ACCESS_KEY", "MINIO_ROOT_PASSWORD",
        "MINIO_SECRET_KEY", "SOURCE_SECRET_KEY",
    ]

    /// The environment with names and values trimmed, and without empty variables: compose passes
    /// unset variables as empty ones. `docker run --env-file` keeps the quotation marks around a
    /// value; they are removed here.
    static func normalized(_ environment: [String: String]) -> [String: String] {
        var variables: [String: String] = [:]
        for (written, value) in environment.sorted(by: { $0.key < $1.key }) {
            let name = written.trimmed
            var text = value.trimmed
            if isQuoted(text), !quotesAreLiteral.contains(name) {
                text = text.dropFirst().dropLast().trimmed
            }
            // The exact name wins over a padded one.
            if !text.isEmpty, name == written || variables[name] == nil { variables[name] = text }
        }
        return variables
    }

    static func isQuoted(_ text: String) -> Bool {
        text.count >= 2 && text.first == text.last && (text.first == "\"" || text.first == "'")
    }
}

extension StringProtocol {
    /// Without white space, line ends, byte order marks and zero-width characters at both ends.
    package var trimmed: String {
        func isPadding(_ scalar: Unicode.Scalar) -> Bool {
            scalar.properties.isWhitespace || scalar.properties.generalCategory == .format
        }
        var scalars = String(self).unicodeScalars.drop(while: isPadding)
        while let last = scalars.last, isPadding(last) { scalars.removeLast() }
        return String(scalars)
    }

    /// The items of a list that is separated by commas or white space.
    package var listItems: [String] {
        split { $0 == "," || $0.isWhitespace }.map(\.trimmed).filter { !$0.isEmpty }
    }
}
