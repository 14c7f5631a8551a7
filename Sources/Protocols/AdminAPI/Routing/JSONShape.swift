import Foundation

/// The JSON form of a type, found by recording what its synthesized `init(from:)` reads. An enum
/// must be `CaseIterable`, and no type may contain itself.
package indirect enum JSONShape {
    package struct Field {
        package let name: String
        package let shape: JSONShape
        package let isOptional: Bool
    }

    case boolean, number, string, base64
    case integer(isSigned: Bool)
    case choice([String])
    case array(JSONShape)
    case map(JSONShape)
    case object(any Decodable.Type, [Field])

    package init(of type: any Decodable.Type) throws { self = try Recorder.sample(of: type).shape }

    package var fields: [Field] { if case .object(_, let fields) = self { fields } else { [] } }

    /// The names of the fields; none unless the body is a JSON object.
    package static func names(in body: [UInt8]) -> Set<String> {
        struct AnyValue: Decodable { init(from decoder: any Decoder) {} }
        let object = try? JSONDecoder().decode([String: AnyValue].self, from: Data(body))
        return Set((object ?? [:]).keys)
    }
}

private typealias Sample = (value: Any, shape: JSONShape)

private protocol JSONCollection {
    static func sample() throws -> Sample
}

extension Array: JSONCollection where Element: Decodable {
    fileprivate static func sample() throws -> Sample {
        (Self(), .array(try JSONShape(of: Element.self)))
    }
}

extension Dictionary: JSONCollection where Key == String, Value: Decodable {
    fileprivate static func sample() throws -> Sample {
        (Self(), .map(try JSONShape(of: Value.self)))
    }
}

private final class Recorder: Decoder {
    struct Unsupported: Error { let type: Any.Type }

    let codingPath: [any CodingKey] = []
    let userInfo: [CodingUserInfoKey: Any] = [:]
    let unsupported: Unsupported
    var fields: [JSONShape.Field] = []
    var optionalNames: Set<String> = []

    init(_ type: Any.Type) { unsupported = Unsupported(type: type) }

    static func sample(of type: any Decodable.Type) throws -> Sample {
        func choice<Choice: CaseIterable & RawRepresentable>(_: Choice.Type) throws -> Sample {
            guard let first = Choice.allCases.first else { throw Unsupported(type: type) }
            return (first, .choice(Choice.allCases.map { "\($0.rawValue)" }))
        }
        switch type {
        case is Bool.Type: return (false, .boolean)
        case is Double.Type: return (0.0, .number)
        case is String.Type: return ("", .string)
        case is Data.Type: return (Data(), .base64)
        case let type as any FixedWidthInteger.Type:
            return (type.max, .integer(isSigned: type.isSigned))
        case let type as any JSONCollection.Type: return try type.sample()
        case let type as any (CaseIterable & RawRepresentable).Type: return try choice(type)
        default:
            let recorder = Recorder(type)
            let value: Any = try type.init(from: recorder)
            return (value, .object(type, recorder.fields))
        }
    }

    func container<Key>(keyedBy: Key.Type) -> KeyedDecodingContainer<Key> {
        KeyedDecodingContainer(Container(recorder: self))
    }
    func unkeyedContainer() throws -> any UnkeyedDecodingContainer { throw unsupported }
    func singleValueContainer() throws -> any SingleValueDecodingContainer { throw unsupported }

    struct Container<Key: CodingKey>: KeyedDecodingContainerProtocol {
        let recorder: Recorder
        let codingPath: [any CodingKey] = []
        let allKeys: [Key] = []

        /// Only `decodeIfPresent` asks.
        func contains(_ key: Key) -> Bool {
            recorder.optionalNames.insert(key.stringValue)
            return true
        }

        func decode<Value: Decodable>(_ type: Value.Type, forKey key: Key) throws -> Value {
            let (sample, name): (Sample, String) = (try Recorder.sample(of: type), key.stringValue)
            let isOptional: Bool = recorder.optionalNames.contains(name)
            recorder.fields.append(.init(name: name, shape: sample.shape, isOptional: isOptional))
            guard let value = sample.value as? Value else { throw recorder.unsupported }
            return value
        }

        func decodeNil(forKey: Key) -> Bool { false }
        func superDecoder() throws -> any Decoder { throw recorder.unsupported }
        func superDecoder(forKey: Key) throws -> any Decoder { throw recorder.unsupported }
        func nestedUnkeyedContainer(forKey: Key) throws -> any UnkeyedDecodingContainer {
            throw recorder.unsupported
        }
        func nestedContainer<Nested>(keyedBy: Nested.Type, forKey: Key) throws
            -> KeyedDecodingContainer<Nested>
        { throw recorder.unsupported }
    }
}
