import Foundation
import HTTPServer
import HTTPTypes
import NIOCore

/// A response in MinIO's format, which this project never parses. Unknown values are left out.
typealias JSONObject = [String: Any]

extension Reply {
    /// - Parameter object: A ``JSONObject``, or an array of them.
    static func json(object: Any) throws -> Reply {
        let data: Data = try JSONSerialization.data(
            withJSONObject: object, options: [.withoutEscapingSlashes])
        return Reply(
            200, fields: [.contentType: "application/json"], body: .bytes(ByteBuffer(bytes: data)))
    }
}
