import Core
import S3

/// Writes JSON that embeds policy documents, which `Encodable` cannot.
enum JSONText {
    static func string(_ text: String) -> String { JSONValue.quoted(text) }

    static func array(_ values: [String]) -> String { "[" + values.joined(separator: ",") + "]" }

    static func list(_ texts: [String]) -> String { array(texts.map(string)) }

    static func time(_ milliseconds: Int64) -> String {
        string(ISODate.formatPrecise(WallTime(milliseconds: milliseconds)))
    }

    /// Leaves out the fields that are `nil`.
    static func object(_ fields: [(String, String?)]) -> String {
        let members = fields.compactMap { name, value in value.map { string(name) + ":" + $0 } }
        return "{" + members.joined(separator: ",") + "}"
    }

    /// - Parameter sortsLists: Those of strings, which MinIO writes in random order.
    static func compact(_ value: JSONValue, sortsLists: Bool = false) -> String {
        switch value.content {
        case .null: return "null"
        case .bool(let flag): return String(flag)
        case .number(let text): return text
        case .string(let text): return string(text)
        case .object(let members):
            return object(members.map { ($0.name, compact($0.value, sortsLists: sortsLists)) })
        case .array(let elements):
            let texts = elements.map { compact($0, sortsLists: sortsLists) }
            return array(
                sortsLists && texts.first?.hasPrefix("{") == false ? texts.sorted() : texts)
        }
    }
}
