import Foundation

/// A Reed-Solomon geometry, written K+M: a chunk is stored as K data and M parity fragments, and
/// any K of them restore it. Where a profile is optional, `nil` means full copies.
package struct ErasureProfile: Hashable, Sendable, Comparable, CustomStringConvertible {
    /// In the order of their codes. Chunk ids store the code in four bits, so this list can only be
    /// appended to, behind a feature version, up to 15 entries.
    package static let all: [ErasureProfile] = [
        (2, 1), (3, 2), (4, 2), (6, 3), (8, 4), (2, 2), (3, 1), (4, 4), (6, 2), (8, 3), (10, 4),
        (12, 4),
    ].enumerated().map { Self(code: UInt8($0 + 1), data: $1.0, parity: $1.1) }

    package static let widthMax = 16

    /// Plaintext bytes below which a chunk is stored as copies, unless it is one of
    /// ``StripeLayout/smallChunkBytes``.
    package static var codedBytesMin: Int { ProcessOverrides.limit(usualBytesMin, tight: 1) }

    /// The variable by which tests lower that size, since the release fixtures hold only small
    /// chunks. It also changes the stripe layout, so a node refuses it outside tests.
    package static let testVariable: String = "DST_TEST_CODED_BYTES_MIN"

    static let usualBytesMin: Int =
        ProcessInfo.processInfo.environment[testVariable].flatMap { Int($0) } ?? 1 << 20

    /// 1...15. Ids and messages use 0 for copies.
    package let code: UInt8
    private let data: UInt8
    private let parity: UInt8

    package var dataCount: Int { Int(data) }
    package var parityCount: Int { Int(parity) }
    package var width: Int { dataCount + parityCount }

    /// Fragments that must be durable before a write is acknowledged.
    package var writeQuorum: Int { max(width - 1, dataCount + 1) }

    /// The lowest replication factor to use it with, since the smallest chunks stay replicated.
    package var copiesNeeded: Int { min(3, parityCount + 1) }

    package var description: String { "\(data)+\(parity)" }

    /// Whether a chunk is large enough for this profile. No fragment is ever empty.
    package func applies(toPlainBytes bytes: Int) -> Bool {
        if StripeLayout.smallChunkBytes.contains(bytes) { return true }
        return bytes >= Self.codedBytesMin && bytes > (dataCount - 1) * Limits.blockBytes
    }

    package static func < (left: Self, right: Self) -> Bool {
        (left.width, left.data) < (right.width, right.data)
    }
}

extension ErasureProfile {
    /// - Returns: `nil` for 0, and for a code that is not assigned.
    package init?(code: UInt32) {
        guard code >= 1, code <= Self.all.count else { return nil }
        self = Self.all[Int(code) - 1]
    }

    /// - Returns: `nil` unless `text` is the K+M of a supported profile.
    package init?(_ text: String) {
        guard let found = Self.all.first(where: { $0.description == text }) else { return nil }
        self = found
    }
}

/// A value of `ERASURE_CODING`.
package enum ErasureSetting: Hashable, Sendable, CustomStringConvertible {
    case off
    case auto
    case profile(ErasureProfile)

    /// The accepted values, for messages.
    package static var choices: String {
        (["off", "auto"] + ErasureProfile.all.sorted().map(\.description)).joined(separator: ", ")
    }

    /// Ignores case, and white space around each part.
    package init?(_ text: String) {
        let parts = text.lowercased().split(separator: "+", omittingEmptySubsequences: false)
            .map { $0.split(whereSeparator: \.isWhitespace).joined(separator: " ") }
        switch parts {
        case ["off"]: self = .off
        case ["auto"]: self = .auto
        default:
            guard let profile = ErasureProfile(parts.joined(separator: "+")) else { return nil }
            self = .profile(profile)
        }
    }

    package var description: String {
        switch self {
        case .off: "off"
        case .auto: "auto"
        case .profile(let profile): profile.description
        }
    }
}
