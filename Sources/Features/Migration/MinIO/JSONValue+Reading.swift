import S3

/// Input that MinIO would not have written. The text quotes none of it, since it holds secrets.
package struct FormatError: Error, Equatable, CustomStringConvertible {
    package let description: String

    init(_ description: String) { self.description = description }
}

/// Go writes an empty map or list as `null`.
extension JSONValue {
    static func read(_ bytes: [UInt8]) throws(FormatError) -> JSONValue {
        do {
            return try JSONValue(parsing: bytes, depthMax: MinIOLimits.jsonDepthMax)
        } catch {
            throw FormatError("invalid JSON at byte \(error.offset)")
        }
    }

    func unexpected(_ expected: String) -> FormatError {
        FormatError("expected \(expected) at byte \(offset)")
    }

    var isNull: Bool { if case .null = content { true } else { false } }

    subscript(name: String) -> JSONValue? {
        (try? required(name)).flatMap { $0.isNull ? nil : $0 }
    }

    func required(_ name: String) throws(FormatError) -> JSONValue {
        guard let member = try members().first(where: { $0.name == name }) else {
            throw unexpected("an object with \(name)")
        }
        return member.value
    }

    func members() throws(FormatError) -> [Member] {
        if case .object(let members) = content { return members }
        guard isNull else { throw unexpected("an object") }
        return []
    }

    /// A single value counts as a list of one.
    var elements: [JSONValue] {
        if case .array(let elements) = content { elements } else { isNull ? [] : [self] }
    }

    func text() throws(FormatError) -> String {
        switch content {
        case .string(let text), .number(let text): return text
        case .bool(let flag): return String(flag)
        default: throw unexpected("a string")
        }
    }

    /// Sorted.
    func texts() throws(FormatError) -> [String] {
        try elements.map { value throws(FormatError) in Pattern(try value.text()) }
            .sorted().map(\.text)
    }

    func choice<Value>(_ values: [String: Value]) throws(FormatError) -> Value {
        guard let value = values[try text()] else {
            throw unexpected(values.keys.filter { !$0.isEmpty }.sorted().joined(separator: " or "))
        }
        return value
    }
}
