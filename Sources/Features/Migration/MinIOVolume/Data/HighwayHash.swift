/// HighwayHash-256 with the fixed key of MinIO's bitrot protection.
enum HighwayHash {
    static let byteCount = 32

    /// One of the four 64-bit columns of the state.
    private struct Lane {
        var v0, v1, mul0, mul1: UInt64

        init(key: UInt64, _ first: UInt64, _ second: UInt64) {
            (v0, v1, mul0, mul1) = (first ^ key, second ^ swapped(key), first, second)
        }

        @inline(__always) mutating func multiply(_ word: UInt64) {
            v1 &+= mul0 &+ word
            mul0 ^= (v1 & 0xFFFF_FFFF) &* (v0 >> 32)
            v0 &+= mul1
            mul1 ^= (v0 & 0xFFFF_FFFF) &* (v1 >> 32)
        }

        mutating func mix(length: UInt64) {
            func rotated(_ half: UInt64) -> UInt64 { ((half << 32 | half) << length) >> 32 }
            v0 &+= length << 32 | length
            v1 = rotated(v1 >> 32) << 32 | rotated(v1 & 0xFFFF_FFFF)
        }
    }

    /// Two lanes, which take 16 of every 32 bytes. The halves meet only in the final rounds, so
    /// each passes over the input alone, with its state in registers.
    private struct Half {
        var low, high: Lane

        @inline(__always) mutating func update(_ first: UInt64, _ second: UInt64) {
            low.multiply(first)
            high.multiply(second)
            let forward = shuffled(low.v1, high.v1)
            (low.v0, high.v0) = (low.v0 &+ forward.0, high.v0 &+ forward.1)
            let back = shuffled(low.v0, high.v0)
            (low.v1, high.v1) = (low.v1 &+ back.0, high.v1 &+ back.1)
        }

        mutating func absorb(_ bytes: UnsafeRawBufferPointer, column: Int) {
            guard var next = bytes.baseAddress?.advanced(by: column) else { return }
            var state = self
            for _ in 0..<bytes.count / 32 {
                state.update(
                    next.loadUnaligned(as: UInt64.self).littleEndian,
                    (next + 8).loadUnaligned(as: UInt64.self).littleEndian)
                next += 32
            }
            self = state
        }

        mutating func absorb(tail: [UInt8], length: Int, column: Int) {
            low.mix(length: UInt64(length))
            high.mix(length: UInt64(length))
            tail.withUnsafeBytes { absorb($0, column: column) }
        }

        /// Its 254 bits, modulo x^128 + x^2 + x.
        var digest: [UInt8] {
            let lower = UInt128(high.v0 &+ high.mul0) << 64 | UInt128(low.v0 &+ low.mul0)
            let upper = UInt128(high.v1 &+ high.mul1) << 64 | UInt128(low.v1 &+ low.mul1)
            let sum = lower ^ (upper << 2) ^ ((upper << 2) >> 1)
            return withUnsafeBytes(of: sum.littleEndian, Array.init)
        }
    }

    static func of(_ bytes: ArraySlice<UInt8>) -> [UInt8] {
        var left = Half(
            low: Lane(key: 0xCD8A_238E_FA34_E74B, 0xDBE6_D5D5_FE4C_CE2F, 0x3BD3_9E10_CB0E_F593),
            high: Lane(key: 0x5285_96BB_E683_3E26, 0xA409_3822_299F_31D0, 0xC0AC_F169_B5F1_8A8C))
        var right = Half(
            low: Lane(key: 0x1444_9FA3_5D93_0F04, 0x1319_8A2E_0370_7344, 0xBE54_66CF_34E9_0C6C),
            high: Lane(key: 0xA036_DE22_139D_E097, 0x243F_6A88_85A3_08D3, 0x4528_21E6_38D0_1377))
        bytes.withUnsafeBytes {
            left.absorb($0, column: 0)
            right.absorb($0, column: 16)
        }
        let length = bytes.count % 32
        if length > 0 {
            let tail = padded(Array(bytes.suffix(length)))
            left.absorb(tail: tail, length: length, column: 0)
            right.absorb(tail: tail, length: length, column: 16)
        }
        for _ in 0..<10 {
            let before = left
            left.update(swapped(right.low.v0), swapped(right.high.v0))
            right.update(swapped(before.low.v0), swapped(before.high.v0))
        }
        return left.digest + right.digest
    }

    private static func padded(_ tail: [UInt8]) -> [UInt8] {
        let whole = tail.count & ~3
        var packet = Array(tail[..<whole]) + [UInt8](repeating: 0, count: 32 - whole)
        if tail.count >= 16 {
            packet[28...] = tail.suffix(4)
        } else if whole < tail.count {
            packet[16..<19] = [tail[whole], tail[(whole + tail.count) / 2], tail[tail.count - 1]]
        }
        return packet
    }

    private static func swapped(_ word: UInt64) -> UInt64 { word << 32 | word >> 32 }

    /// The algorithm's "zipper merge", a permutation of 16 bytes.
    @inline(__always)
    private static func shuffled(_ low: UInt64, _ high: UInt64) -> (UInt64, UInt64) {
        @inline(__always) func byte(_ index: UInt64) -> UInt64 {
            (index < 8 ? low : high) &>> (index % 8 * 8) & 0xFF
        }
        @inline(__always) func four(_ a: UInt64, _ b: UInt64, _ c: UInt64, _ d: UInt64) -> UInt64 {
            let (first, second) = (byte(a) | byte(b) << 8, byte(c) | byte(d) << 8)
            return first | second << 16
        }
        return (
            four(3, 12, 2, 5) | four(14, 1, 15, 0) << 32,
            four(11, 4, 10, 13) | four(9, 6, 8, 7) << 32
        )
    }
}
