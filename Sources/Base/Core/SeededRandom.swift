/// SplitMix64 (Steele, Lea, Flood 2014): a small generator that replays from its seed. For tests,
/// simulation and deterministic decision logic; never for keys.
package struct SeededRandom: RandomNumberGenerator, Sendable, Equatable {
    private var state: UInt64

    package init(seed: UInt64) { state = seed }

    package mutating func next() -> UInt64 {
        state &+= 0x9E37_79B9_7F4A_7C15
        var mixed = state
        mixed = (mixed ^ mixed >> 30) &* 0xBF58_476D_1CE4_E5B9
        mixed = (mixed ^ mixed >> 27) &* 0x94D0_49BB_1331_11EB
        return mixed ^ mixed >> 31
    }

    /// The results of `count` calls of ``next()``.
    package mutating func next(count: Int) -> [UInt64] {
        [UInt64](unsafeUninitializedCapacity: count) { words, initializedCount in
            for index in 0..<count { words.initializeElement(at: index, to: next()) }
            initializedCount = count
        }
    }
}
