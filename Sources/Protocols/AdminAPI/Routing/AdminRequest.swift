import S3

/// A request's head, matched against the route table. Dispatch, authorization and audit all read
/// this, so they cannot disagree about what it asks for.
package struct AdminRequest: Sendable {
    private static let placeholder: String = "{id}"
    /// Gateways of release 0.5.0 send only this text, and its clients match it.
    private static let noSuchRoutePrefix: String = "The admin API has no"
    private static let segmentsMax: Int = 8
    private static let table: [String: AdminOperation] = Dictionary(
        uniqueKeysWithValues: adminAPI.operations.flatMap { _, _, operation in
            operation.paths(with: placeholder).map { ("\(operation.method) \($0)", operation) }
        })

    package let head: S3RequestHead
    /// `nil` if there is no such route.
    package private(set) var operation: AdminOperation?
    /// The decoded path parameter.
    package private(set) var resource: String?
    /// Such as `POST /keys/{id}/disable`; `nil` unless the path has the form of a route.
    package private(set) var auditName: String?
    /// ASCII, without an empty segment.
    private var isCanonical: Bool = false
    package private(set) var isMinIO: Bool = false

    /// A request to MinIO's admin API, whose paths have no parameters.
    package init(minIO head: S3RequestHead, query: S3Query, operation: AdminOperation?) {
        self.head = head
        self.operation = operation
        isCanonical = true
        isMinIO = true
        resource = operation?.resourceParameter.flatMap { query[$0] }
        let known = head.path.split(separator: "/").prefix(4).map { $0.prefix(32) }
        auditName = operation?.name ?? "\(head.method.prefix(16)) /\(known.joined(separator: "/"))"
    }

    package init(_ head: S3RequestHead) {
        self.head = head
        let prefix: String.UTF8View = (AdminRoutes.root + "/").utf8
        guard head.path.utf8.starts(with: prefix) else { return }
        let segments: [String] = head.path.utf8.dropFirst(prefix.count).split(
            separator: UInt8(ascii: "/"), maxSplits: Self.segmentsMax,
            omittingEmptySubsequences: false
        ).map { String(decoding: $0, as: UTF8.self) }
        isCanonical = !segments.contains("") && head.path.utf8.allSatisfy { $0 < 0x80 }
        // A literal segment takes precedence over a parameter.
        if !segments.contains(Self.placeholder), match(segments, parameter: nil) { return }
        for index in segments.indices where match(segments, parameter: index) { return }
        describeUnknown(segments.filter { !$0.isEmpty })
    }

    package var isForced: Bool { has(flag: "force") }

    /// Clients that are generated from the OpenAPI file send `name=true`.
    package func has(flag name: String) -> Bool {
        head.query.split(separator: "&").contains { $0 == name || $0 == name + "=true" }
    }

    package func has(_ trait: AdminOperation.Trait) -> Bool {
        operation?.traits.contains(trait) == true
    }

    package func matches(_ route: AdminRoute<some Any, some Any>) -> Bool {
        operation?.name == route.operation.name
    }

    package var bodyBytesMax: Int { operation?.bodyBytesMax ?? AdminOperation.defaultBodyBytesMax }

    package var noSuchRoute: S3Error {
        S3Error(
            .methodNotAllowed, "\(Self.noSuchRoutePrefix) \(head.path) with this method.",
            details: [("Reason", "NoSuchRoute")])
    }

    /// Whether a response is ``noSuchRoute``, which means that the gateway runs an older release.
    package static func isNoSuchRoute(status: Int, body: String) -> Bool {
        status == 405
            && body.contains(
                body.contains("<Reason>") ? "<Reason>NoSuchRoute</Reason>" : noSuchRoutePrefix)
    }

    /// - Parameter body: `nil` before it is read. It can only raise the result to `administer`.
    package func right(body: [UInt8]?) -> AdminAction {
        // `force` skips the checks that protect data.
        guard let operation, let right = operation.right, isCanonical,
            head.method == "GET" || !isForced, body.map(operation.rightCovers) != false
        else { return .administer }
        return right
    }

    private mutating func match(_ segments: [String], parameter: Int?) -> Bool {
        var pattern: [String] = segments
        var argument: String?
        if let parameter {
            guard let bytes = PercentCoding.decode(segments[parameter].utf8) else { return false }
            argument = String(decoding: bytes, as: UTF8.self)
            pattern[parameter] = Self.placeholder
            // Such routes accept a trailing slash.
            if pattern.last == "" { pattern.removeLast() }
        }
        let name: String = "\(head.method) /\(pattern.joined(separator: "/"))"
        guard let found = Self.table[name] else { return false }
        operation = found
        resource = argument
        auditName = name
        return true
    }

    /// The audit log also shows what a client of a later release has asked for.
    private mutating func describeUnknown(_ segments: [String]) {
        guard (1...3).contains(segments.count), Self.isWord(segments[0]),
            segments.count < 3 || Self.isWord(segments[2])
        else { return }
        var pattern: [String] = segments
        if segments.count == 3 || segments.count == 2 && !Self.isWord(segments[1]) {
            let bytes: [UInt8] = PercentCoding.decode(segments[1].utf8) ?? Array(segments[1].utf8)
            resource = String(decoding: bytes, as: UTF8.self)
            pattern[1] = Self.placeholder
        }
        auditName = "\(head.method.prefix(16)) /\(pattern.joined(separator: "/"))"
    }

    /// Lower-case letters and hyphens, and not an id in hex digits.
    private static func isWord(_ segment: String) -> Bool {
        let bytes = segment.utf8
        let letters = UInt8(ascii: "a")...UInt8(ascii: "z")
        return bytes.count <= 24
            && bytes.allSatisfy { letters.contains($0) || $0 == UInt8(ascii: "-") }
            && (bytes.count < 16 || bytes.contains { $0 > UInt8(ascii: "f") })
    }
}
