import Core
import Foundation
import S3

/// JSON bodies in which a misspelt field must not pass: ignoring a restriction would grant more
/// than was asked for.
package enum AdminBody {
    private struct AnyValue: Decodable {
        init(from decoder: any Decoder) {}
    }

    /// - Parameter fields: All that the body may have.
    package static func decode<Value: Decodable>(
        _ type: Value.Type, from body: [UInt8], fields: [String]
    ) throws(S3Error) -> Value {
        let shape = "The body must be JSON with the fields \(fields.joined(separator: ", "))"
        if let unknown = names(in: body).subtracting(fields).min() {
            throw S3Error(.invalidRequest, "\(shape); \(unknown.prefix(64).printable) is not one.")
        }
        guard let value = try? JSONDecoder().decode(type, from: Data(body)) else {
            throw S3Error(.invalidRequest, "\(shape); one is missing or has the wrong type.")
        }
        return value
    }

    /// The names of the fields; none unless the body is a JSON object.
    static func names(in body: [UInt8]) -> Set<String> {
        Set(((try? JSONDecoder().decode([String: AnyValue].self, from: Data(body))) ?? [:]).keys)
    }
}
