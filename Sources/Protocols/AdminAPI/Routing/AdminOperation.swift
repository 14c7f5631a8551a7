import S3

/// One row of the route table, without static types.
package struct AdminOperation: Sendable {
    package enum Trait: Sendable {
        /// Served without a current view of the cluster, since it helps to end an outage.
        case duringOutage
        /// Served by a gateway whose `ENCRYPTION_KEY` is wrong. `duringOutage` implies it.
        case withWrongKey
        /// An empty body means `{}`.
        case optionalBody
        /// The status is 202.
        case accepted
    }

    package enum Parameter: Equatable, Sendable {
        case flag(String)
        case text(String)
    }

    /// Fits the largest policy, with each byte escaped in six.
    package static let defaultBodyBytesMax: Int = 128 << 10

    package let method: String
    /// Below ``AdminRoutes/root``. One segment may be a parameter: `{name}`, or `{name?}` if it
    /// can be left out.
    package let template: String
    /// `nil`: any key may call it.
    package let right: AdminAction?
    package let summary: String
    package let traits: Set<Trait>
    package let query: [Parameter]
    package let bodyBytesMax: Int
    package let request: any Sendable.Type
    package let response: any Sendable.Type
    /// In MinIO's admin API, the query parameter that names what the request is about.
    package var resourceParameter: String?
    let rightCovers: @Sendable ([UInt8]) -> Bool

    package var name: String { "\(method) \(template)" }

    package var status: Int {
        response == NoBody.self ? 204 : traits.contains(.accepted) ? 202 : 200
    }

    package var pathParameter: String? {
        template.split(separator: "/").first { $0.hasPrefix("{") }?.filter(\.isLetter)
    }

    /// The one or two paths that it serves.
    package func paths(with argument: String) -> [String] {
        (template.contains("?") ? [path(with: nil)] : []) + [path(with: argument)]
    }

    func path(with argument: String?) -> String {
        template.split(separator: "/", omittingEmptySubsequences: false).compactMap { segment in
            guard segment.hasPrefix("{") else { return String(segment) }
            return segment.hasSuffix("?}") ? argument : argument ?? ""
        }.joined(separator: "/")
    }
}

/// The type of an empty request or response.
package enum NoBody: Sendable {}

/// A body that is passed on as bytes.
package protocol RawBody: Sendable {
    static var mediaType: String { get }
}

package enum BinaryBody: RawBody {
    package static let mediaType: String = "application/octet-stream"
}

package enum ProtobufBody: RawBody {
    package static let mediaType: String = "application/x-protobuf"
}

package enum DocumentBody: RawBody {
    package static let mediaType: String = "application/json"
}
