/// The fields of a form upload that precede its file, with `${filename}` replaced.
package struct PostForm: Equatable, Sendable {
    /// By name in lower case. The values of a repeated field are joined by commas.
    private(set) var fields: [String: String] = [:]

    private static let variable = Array("${filename}".utf8)
    private static let unrepeatable: Set<String> = [
        "key", "policy", "redirect", "success_action_redirect",
    ]

    static let tooLarge = S3Error(
        .maxPostPreDataLengthExceeded,
        details: [("MaxPostPreDataLengthBytes", "\(FormLimits.leadingBytesMax)")])

    /// - Parameter filename: As the browser sent it; only its last component is used.
    init(_ sent: [(name: String, value: [UInt8])], filename: String) throws(S3Error) {
        let component =
            filename.utf8.split(omittingEmptySubsequences: false) {
                $0 == UInt8(ascii: "/") || $0 == UInt8(ascii: "\\")
            }.last.map(Array.init) ?? []
        var bytesLeft = FormLimits.leadingBytesMax
        for field in sent {
            let name = field.name.lowercased()
            if name.utf8.starts(with: "x-ignore-".utf8) { continue }
            let expanded = try Self.expand(field.value, with: component, bytesMax: bytesLeft)
            bytesLeft -= expanded.count
            guard let value = String(validating: expanded, as: UTF8.self) else {
                throw Self.invalid(name, "is not UTF-8")
            }
            if fields[name] != nil, Self.unrepeatable.contains(name) {
                throw Self.invalid(name, "is repeated")
            }
            fields[name] = fields[name].map { "\($0),\(value)" } ?? value
        }
    }

    /// `nil` for an empty field too: a browser sends every input of a form.
    ///
    /// - Parameter name: In lower case.
    subscript(name: String) -> String? { fields[name].flatMap { $0.isEmpty ? nil : $0 } }

    /// - Throws: `InvalidArgument`, `UserKeyMustBeSpecified`, `KeyTooLongError`.
    package func key() throws(S3Error) -> [UInt8] {
        guard let key = fields["key"] else { throw Self.missing("key") }
        guard !key.isEmpty else { throw S3Error(.userKeyMustBeSpecified) }
        try KeyRules.check(Array(key.utf8))
        return Array(key.utf8)
    }

    private static func expand(
        _ value: [UInt8], with filename: [UInt8], bytesMax: Int
    ) throws(S3Error) -> [UInt8] {
        var output: [UInt8] = []
        var rest = value[...]
        while let byte = rest.first {
            if byte == variable[0], rest.starts(with: variable) {
                output += filename
                rest.removeFirst(variable.count)
            } else {
                output.append(byte)
                rest.removeFirst()
            }
            guard output.count <= bytesMax else { throw tooLarge }
        }
        return output
    }

    static func missing(_ name: String) -> S3Error {
        .invalidArgument(
            name, "",
            "Bucket POST must contain a field named '\(name)'. If it is specified, please check "
                + "the order of the fields.")
    }

    /// Without the value, which may be a credential.
    static func invalid(_ name: String, _ problem: String) -> S3Error {
        S3Error(
            .invalidArgument, "The form field '\(name)' \(problem).",
            details: [("ArgumentName", name)])
    }
}
