/// Which keys a store keeps apart. Most stores map keys to paths. Pure.
enum KeySpace: Sendable {
    case exact, minIO, seaweedFS
    /// It gets the restrictions of all known stores.
    case unknown

    private static let slash = UInt8(ascii: "/")

    /// - Parameter server: The `Server` header. A store that is known to merge keys cannot be
    ///   declared exact.
    init(server: String, isDeclaredExact: Bool) {
        if server.hasPrefix("MinIO") {
            self = .minIO
        } else if server.hasPrefix("SeaweedFS") {
            self = .seaweedFS
        } else {
            self = isDeclaredExact || server == "AmazonS3" ? .exact : .unknown
        }
    }

    /// Whether a version or delete marker of `a` takes `a/b` out of the listings.
    var hidesNestedKeys: Bool { self == .minIO || self == .unknown }

    /// - Returns: Why the store would not keep this key apart from others.
    func refusalReason(for key: [UInt8], size: UInt64) -> String? {
        guard self != .exact else { return nil }
        let isFolder = key.last == Self.slash
        let segments = key.dropLast(isFolder ? 1 : 0)
            .split(separator: Self.slash, omittingEmptySubsequences: false)
        func ends(_ segment: ArraySlice<UInt8>, with text: String) -> Bool {
            segment.suffix(text.utf8.count).elementsEqual(text.utf8)
        }
        if segments.contains(where: { $0.count <= 2 && $0.allSatisfy { $0 == UInt8(ascii: ".") } })
        {
            return "a leading slash, //, or a segment . or .."
        }
        if self != .seaweedFS, segments.contains(where: { ends($0, with: "__XLDIR__") }) {
            return "a segment that ends in __XLDIR__"
        }
        guard self != .minIO else { return nil }
        if key.contains(UInt8(ascii: "\\")) { return "a backslash" }
        let folders = segments.dropLast(isFolder ? 0 : 1)
        if folders.contains(where: { ends($0, with: ".versions") })
            || folders.contains(where: { $0.elementsEqual(".uploads".utf8) })
        {
            return "a folder .uploads or *.versions"
        }
        return isFolder && size > 0 ? "a final slash, although the object has data" : nil
    }

    func refusal(_ problem: String) -> ReplicationError {
        let option = self == .unknown ? "; if the store is safe, set the option keys=exact" : ""
        return .refused(
            "\(problem). Copy it to another key and delete this version, or exclude it by a filter"
                + option)
    }

    /// The keys that would hide this one: `a` and `a/b` for `a/b/c`. A folder object `a/` is kept
    /// beside `a`.
    static func ancestors(of key: [UInt8]) -> [[UInt8]] {
        key.indices.dropLast().filter { key[$0] == slash }.map { Array(key[..<$0]) }
    }
}
