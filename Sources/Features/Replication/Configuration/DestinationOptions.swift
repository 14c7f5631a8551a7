import Foundation

/// How a destination stores its replicas. A consumer's `options` hold it as JSON.
struct DestinationOptions: Codable, Equatable, Sendable {
    /// `nil`: objects with SSE-KMS are refused.
    var kmsKeyID: String?
    /// `nil`: the version's own, unless ``isStandard``.
    var storageClass: String?
    /// A rule names `STANDARD`.
    var isStandard: Bool?

    init() {}

    init(stored: Data) throws {
        self = stored.isEmpty ? Self() : try JSONDecoder().decode(Self.self, from: stored)
    }

    /// Equal options give equal bytes.
    func stored() throws -> Data {
        guard self != Self() else { return Data() }
        let encoder = JSONEncoder()
        encoder.outputFormatting = .sortedKeys
        return try encoder.encode(self)
    }
}
