import Foundation
import S3

extension ProviderSettings {
    /// The known fields of each JSON object, by the field that holds the object.
    private static let fields = [
        "Settings": ["policyClaim", "mappings", "console", "caCertificates", "jwksUrl"],
        "mappings": ["claim", "value", "policies", "groups"],
        "console": ["clientId", "clientSecret", "hasClientSecret", "displayName", "scopes"],
    ]

    /// Errors name fields but quote no value, which may be a secret.
    package init(json: String) throws(S3Error) {
        let bytes = Array(json.utf8)
        try IAMSyntax.check(
            count: bytes.count, of: "bytes of settings", atMost: IAMLimits.settingsBytesMax)
        let root: JSONValue
        do {
            root = try JSONValue(parsing: bytes, depthMax: PolicyLimits.depthMax)
        } catch {
            throw S3Error(.invalidInput, "Settings, \(error.position(in: bytes)): \(error.reason).")
        }
        try Self.checkFields(of: root, in: "Settings")
        do {
            self = try JSONDecoder().decode(Self.self, from: Data(bytes))
        } catch {
            let path: [any CodingKey] =
                switch error as? DecodingError {
                case .keyNotFound(let key, let context): context.codingPath + [key]
                case .typeMismatch(_, let context), .valueNotFound(_, let context):
                    context.codingPath
                default: []
                }
            let place = path.map { key in key.intValue.map { "[\($0)]" } ?? ".\(key.stringValue)" }
            throw S3Error(
                .invalidInput, "Settings\(place.joined()) is missing or has the wrong type.")
        }
    }

    package func json() throws(S3Error) -> String {
        let encoder = JSONEncoder()
        encoder.outputFormatting = [.sortedKeys, .withoutEscapingSlashes]
        guard let data = try? encoder.encode(self) else {
            throw S3Error(.internalError, "The provider's settings cannot be encoded.")
        }
        return String(decoding: data, as: UTF8.self)
    }

    /// The decoder would ignore a misspelled field.
    private static func checkFields(of value: JSONValue, in parent: String) throws(S3Error) {
        guard let known = fields[parent] else { return }
        if case .array(let elements) = value.content {
            for element in elements { try checkFields(of: element, in: parent) }
        }
        guard case .object(let members) = value.content else { return }
        for member in members {
            guard known.contains(member.name) else {
                throw S3Error(
                    .invalidInput,
                    "Unknown field \(IAMSyntax.quoted(member.name)) in \(parent). The fields are "
                        + "\(known.joined(separator: ", ")).")
            }
            try checkFields(of: member.value, in: member.name)
        }
    }
}
