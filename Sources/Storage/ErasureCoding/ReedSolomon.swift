import CISAL
import Core

/// Computes some slots of a stripe from K others, with a systematic Cauchy matrix over GF(2^8).
/// Encoding, degraded reads and repair are all this operation.
package struct ReedSolomon: Sendable {
    private static let encoders: [ReedSolomon] = ErasureProfile.all.map {
        ReedSolomon($0, sources: Array(0..<$0.dataCount), targets: Array($0.dataCount..<$0.width))
    }

    package let sources: [Int]
    package let targets: [Int]
    /// ISA-L's expansion of the coefficients, 32 bytes for each.
    private let tables: [UInt8]

    /// From the data slots to the parity slots.
    package static func encoder(for profile: ErasureProfile) -> ReedSolomon {
        encoders[Int(profile.code) - 1]
    }

    /// Inverts a K×K matrix, so keep the result for all stripes with the same sources.
    ///
    /// - Parameter sources: Exactly K distinct slots.
    package init(_ profile: ErasureProfile, sources: [Int], targets: [Int]) {
        let count = profile.dataCount
        precondition(sources.count == count)
        var generator = [UInt8](repeating: 0, count: profile.width * count)
        gf_gen_cauchy1_matrix(&generator, Int32(profile.width), Int32(count))
        self.init(generator: generator, sources: sources, targets: targets)
    }

    /// For MinIO's Vandermonde code, in which slot `x` is the value at `x` of the polynomial
    /// through the data slots. The matrix need not be made systematic: that would not change how
    /// one slot is computed from others.
    package init(vandermondeWidth width: Int, sources: [Int], targets: [Int]) {
        let generator = (0..<width).flatMap { slot in
            sequence(first: UInt8(1)) { gf_mul($0, UInt8(slot)) }.prefix(sources.count)
        }
        self.init(generator: generator, sources: sources, targets: targets)
    }

    private init(generator: [UInt8], sources: [Int], targets: [Int]) {
        let count = sources.count
        precondition(Set(sources).count == count && !targets.isEmpty)
        precondition((sources + targets).allSatisfy((0..<generator.count / count).contains))
        var rows = sources.flatMap { generator[$0 * count..<($0 + 1) * count] }
        var inverse = [UInt8](repeating: 0, count: count * count)
        let status = gf_invert_matrix(&rows, &inverse, Int32(count))
        precondition(status == 0, "any K rows of the generator are independent")

        var coefficients = [UInt8](repeating: 0, count: targets.count * count)
        for (row, target) in targets.enumerated() {
            for column in 0..<count {
                for index in 0..<count {
                    coefficients[row * count + column] ^= gf_mul(
                        generator[target * count + index], inverse[index * count + column])
                }
            }
        }
        var tables = [UInt8](repeating: 0, count: coefficients.count * 32)
        ec_init_tables(Int32(count), Int32(targets.count), &coefficients, &tables)
        self.sources = sources
        self.targets = targets
        self.tables = tables
    }

    /// Works on one stripe, or on the same run of stripes of each fragment.
    ///
    /// - Parameters:
    ///   - inputs: One for each source. A shorter one than the outputs counts as padded with zeros.
    ///   - outputs: One for each target, all of one length.
    package func compute(
        from inputs: [UnsafeRawBufferPointer], into outputs: [UnsafeMutableRawBufferPointer]
    ) {
        precondition(inputs.count == sources.count && outputs.count == targets.count)
        let length = outputs[0].count
        precondition(outputs.allSatisfy { $0.count == length })
        let shortest = inputs.reduce(length) { min($0, $1.count) }
        let zeros = [UInt8](repeating: 0, count: length - shortest)
        zeros.withUnsafeBytes { zeros in
            var start = 0
            while start < length {
                // Up to where the next input ends.
                let end = inputs.reduce(length) { $1.count > start ? min($0, $1.count) : $0 }
                multiply(
                    inputs.map {
                        $0.count > start ? $0.baseAddress?.advanced(by: start) : zeros.baseAddress
                    },
                    into: outputs.map { $0.baseAddress?.advanced(by: start) }, count: end - start)
                start = end
            }
        }
    }

    private func multiply(
        _ inputs: [UnsafeRawPointer?], into outputs: [UnsafeMutableRawPointer?], count: Int
    ) {
        // ISA-L only reads the inputs and tables, but does not declare them const.
        var inputs = inputs.map {
            UnsafeMutablePointer(mutating: $0?.assumingMemoryBound(to: UInt8.self))
        }
        var outputs = outputs.map { $0?.assumingMemoryBound(to: UInt8.self) }
        tables.withUnsafeBufferPointer { tables in
            ec_encode_data(
                Int32(count), Int32(sources.count), Int32(targets.count),
                UnsafeMutablePointer(mutating: tables.baseAddress), &inputs, &outputs)
        }
        dst_clear_upper_registers()
    }
}
