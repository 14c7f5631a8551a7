import S3

/// A value of a YAML or JSON document.
package struct DocumentValue: Sendable, Equatable {
    package enum Content: Sendable, Equatable {
        case null
        case text(String)
        /// A JSON number or Boolean, as written.
        case literal(String)
        case list([DocumentValue])
        case mapping([String: DocumentValue])
    }

    package static let depthMax = 16

    package var content: Content
    /// From 1; 0 if unknown.
    package var line: Int

    package init(_ content: Content, line: Int = 0) {
        self.content = content
        self.line = line
    }

    package init(json: [UInt8]) throws(ProvisionProblem) {
        let value: JSONValue
        do { value = try JSONValue(parsing: json, depthMax: Self.depthMax) } catch {
            throw ProvisionProblem("is not JSON", "check \(error.position(in: json))")
        }
        self.init(parsed: value)
    }

    private init(parsed value: JSONValue) {
        line = 0
        switch value.content {
        case .null: content = .null
        case .bool(let flag): content = .literal(String(flag))
        case .number(let text): content = .literal(text)
        case .string(let text): content = .text(text)
        case .array(let items): content = .list(items.map(Self.init(parsed:)))
        case .object(let members):
            let pairs = members.map { ($0.name, Self(parsed: $0.value)) }
            content = .mapping(Dictionary(pairs) { first, _ in first })
        }
    }

    package var text: String? {
        switch content {
        case .text(let text), .literal(let text): text
        case .null, .list, .mapping: nil
        }
    }

    package var items: [DocumentValue]? {
        if case .list(let items) = content { items } else { nil }
    }

    /// A field of a mapping. Setting one has no effect on other values.
    package subscript(name: String) -> DocumentValue? {
        get { if case .mapping(let fields) = content { fields[name] } else { nil } }
        set {
            guard case .mapping(var fields) = content else { return }
            fields[name] = newValue
            content = .mapping(fields)
        }
    }

    /// Compact and with sorted names, so that equal values have equal text.
    package var json: String {
        switch content {
        case .null: return "null"
        case .text(let text): return JSONValue.quoted(text)
        case .literal(let text): return text
        case .list(let items): return "[\(items.map(\.json).joined(separator: ","))]"
        case .mapping(let fields):
            let members = fields.map { "\(JSONValue.quoted($0.key)):\($0.value.json)" }
            return "{\(members.sorted().joined(separator: ","))}"
        }
    }
}
