/// The key derivation of XChaCha20.
enum HChaCha20 {
    /// From 32 and 16 bytes.
    static func derive(key: [UInt8], nonce: ArraySlice<UInt8>) -> [UInt8] {
        let input: [UInt8] = Array("expand 32-byte k".utf8) + key + nonce
        var words = (0..<16).map { index in
            input.dropFirst(4 * index).prefix(4).reversed().reduce(UInt32(0)) {
                $0 << 8 | UInt32($1)
            }
        }
        func mix(_ sum: Int, _ addend: Int, _ target: Int, _ bits: UInt32) {
            words[sum] &+= words[addend]
            let word = words[target] ^ words[sum]
            words[target] = word << bits | word >> (32 - bits)
        }
        for round in 0..<20 {
            for column in 0..<4 {
                // Odd rounds work on diagonals.
                func cell(_ row: Int) -> Int { 4 * row + (column + row * (round % 2)) % 4 }
                mix(cell(0), cell(1), cell(3), 16)
                mix(cell(2), cell(3), cell(1), 12)
                mix(cell(0), cell(1), cell(3), 8)
                mix(cell(2), cell(3), cell(1), 7)
            }
        }
        words.removeSubrange(4..<12)
        return words.flatMap { withUnsafeBytes(of: $0.littleEndian, Array.init) }
    }
}
