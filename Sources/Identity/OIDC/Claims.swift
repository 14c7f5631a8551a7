import FoundationEssentials

/// A JSON object as lists of text. A nested claim is named by its path: `realm_access.roles`.
struct Claims: Decodable {
    private struct Name: CodingKey {
        let stringValue: String
        var intValue: Int? { nil }

        init(stringValue: String) { self.stringValue = stringValue }
        init?(intValue: Int) { nil }
    }

    private struct Scalar: Decodable {
        /// `nil` for an object, an array or null.
        let text: String?

        init(from decoder: any Decoder) throws {
            let value = try decoder.singleValueContainer()
            if let string = try? value.decode(String.self) {
                text = string
            } else if let number = try? value.decode(Int64.self) {
                text = String(number)
            } else if let flag = try? value.decode(Bool.self) {
                text = String(flag)
            } else {
                text = (try? value.decode(Double.self))?.description
            }
        }
    }

    private(set) var values: [String: [String]] = [:]

    /// Level by level, so that a nested claim never replaces one with a dot in its own name.
    init(from decoder: any Decoder) throws {
        var level = [(prefix: "", object: try decoder.container(keyedBy: Name.self))]
        for _ in 0..<OIDCLimits.claimDepthMax {
            let objects = level.sorted { $0.prefix < $1.prefix }
            level = []
            for (prefix, object) in objects {
                for key in object.allKeys {
                    let name = prefix + key.stringValue
                    guard name.utf8.count <= OIDCLimits.claimNameBytesMax, values[name] == nil
                    else { continue }
                    if let text = try object.decode(Scalar.self, forKey: key).text {
                        values[name] = [text]
                    } else if let list = try? object.decode([Scalar].self, forKey: key) {
                        values[name] = list.compactMap(\.text)
                    } else if let inner = try? object.nestedContainer(
                        keyedBy: Name.self, forKey: key)
                    {
                        level.append((name + ".", inner))
                    }
                }
            }
        }
    }
}

extension Decodable {
    /// `nil` if the bytes are not JSON of this type.
    static func decoded(json: [UInt8]) -> Self? {
        try? JSONDecoder().decode(Self.self, from: Data(json))
    }
}
