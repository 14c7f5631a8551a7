import CCore

/// A part of the chunk space: the unit of placement. Replicated chunks have 4,096 partitions, and
/// each erasure profile has a pool of 1,024 more.
package struct PartitionID: Hashable, Sendable, Comparable, CustomStringConvertible {
    /// Of replicated chunks. Simulations use fewer, or they would spend most of their time on empty
    /// partitions.
    package static var count: Int { Int(dst_partitions()) }

    package static func count(of profile: ErasureProfile?) -> Int {
        profile == nil ? count : min(count, 1_024)
    }

    /// `profile code << 12 | number`, as in messages and in the catalogue.
    package let rawValue: UInt16

    /// - Returns: `nil` for an unknown profile, or a number beyond its pool.
    package init?(rawValue: UInt16) {
        self.rawValue = rawValue
        guard profile != nil || rawValue == number, number < Self.count(of: profile) else {
            return nil
        }
    }

    /// - Returns: `nil` for a number beyond the pool.
    package init?(number: Int, profile: ErasureProfile?) {
        guard (0..<Self.count(of: profile)).contains(number) else { return nil }
        rawValue = UInt16(profile?.code ?? 0) << 12 | UInt16(number)
    }

    /// Any prefix gives a partition; one that no writer would choose is in no map.
    package init(idPrefix: UInt16) { rawValue = idPrefix << 12 | idPrefix >> 4 }

    /// The first sixteen bits of its chunks' ids.
    package var idPrefix: UInt16 { rawValue << 4 | rawValue >> 12 }

    /// Within its pool.
    package var number: Int { Int(rawValue & 0xFFF) }

    /// `nil` for a partition of replicated chunks.
    package var profile: ErasureProfile? { ErasureProfile(code: UInt32(rawValue >> 12)) }

    /// Those of replicated chunks only. A `PartitionMap` knows which other pools exist.
    package static var all: some Sequence<PartitionID> { all(of: nil) }

    package static func all(of profile: ErasureProfile?) -> some Sequence<PartitionID> {
        (0..<count(of: profile)).lazy.compactMap { PartitionID(number: $0, profile: profile) }
    }

    package var description: String { profile.map { "p\(number)/\($0)" } ?? "p\(rawValue)" }

    /// In the order of their chunks' ids.
    package static func < (left: Self, right: Self) -> Bool { left.idPrefix < right.idPrefix }
}
