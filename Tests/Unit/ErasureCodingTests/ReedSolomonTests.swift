@_spi(ChunkPartition) import Core
import ErasureCoding
import NIOCore
import Testing

@Suite struct ReedSolomonTests {
    private func random(_ count: Int, seed: Int) -> ByteBuffer {
        var random = SeededRandom(seed: UInt64(seed))
        var buffer = ByteBuffer()
        for _ in 0...count / 8 { buffer.writeInteger(random.next()) }
        buffer.moveWriterIndex(to: count)
        return buffer
    }

    private func multiply(_ left: UInt8, _ right: UInt8) -> UInt8 {
        var (product, left) = (UInt8(0), left)
        for bit in 0..<8 {
            if right >> bit & 1 == 1 { product ^= left }
            left = left << 1 ^ (left >= 0x80 ? 0x1D : 0)
        }
        return product
    }

    @Test func `the codes of the profiles are a stored format`() {
        let names = (0..<16).map { ErasureProfile(code: $0)?.description ?? "-" }
        #expect(
            names.joined(separator: " ")
                == "- 2+1 3+2 4+2 6+3 8+4 2+2 3+1 4+4 6+2 8+3 10+4 12+4 - - -")
    }

    @Test(arguments: ErasureProfile.all)
    func `parity follows the Cauchy matrix`(profile: ErasureProfile) throws {
        // Both the vector code and its scalar tail, and inputs that need padding.
        let inputs = (0..<profile.dataCount).map { random(max(0, 150 - 15 * $0), seed: $0) }
        let parity = ReedSolomon.encoder(for: profile).computed(count: 150, from: inputs)
        for (row, found) in zip(profile.dataCount..., parity) {
            var expected = [UInt8](repeating: 0, count: 150)
            for (column, input) in inputs.enumerated() {
                let factor = try #require(
                    (1...255).first { multiply($0, UInt8(row ^ column)) == 1 })
                for (index, byte) in input.readableBytesView.enumerated() {
                    expected[index] ^= multiply(factor, byte)
                }
            }
            #expect(Array(found.readableBytesView) == expected)
        }
    }

    @Test(arguments: ErasureProfile.all)
    func `any K slots reconstruct all the others`(profile: ErasureProfile) {
        let data = (0..<profile.dataCount).map { random(70, seed: $0) }
        let all = data + ReedSolomon.encoder(for: profile).computed(count: 70, from: data)
        for mask in 0..<1 << profile.width where mask.nonzeroBitCount == profile.dataCount {
            let sources = Array(all.indices.filter { mask >> $0 & 1 == 1 }.reversed())
            let targets = all.indices.filter { mask >> $0 & 1 == 0 }
            let found = ReedSolomon(profile, sources: sources, targets: targets)
                .computed(count: 70, from: sources.map { all[$0] })
            #expect(found == targets.map { all[$0] })
        }
    }

    @Test(arguments: [(17, 17), (18, 0), (18, 17), (16, 999), (17, 0), (3, 0)])
    func `fragments are columns of blocks`(blocks: Int, rest: Int) throws {
        let (profile, size) = (try #require(ErasureProfile("3+2")), Limits.encryptedBlockBytes)
        let chunk = random(blocks * size + rest, seed: blocks)
        let layout = try #require(StripeLayout(profile, chunkBytes: chunk.readableBytes))
        let fragments = StripeEncoder.fragments(of: chunk, layout)
        #expect(fragments.map(\.readableBytes) == layout.slots.map(layout.fragmentBytes))
        for block in 0..<blocks {
            #expect(
                fragments[block % 3].getSlice(at: block / 3 * size, length: size)
                    == chunk.getSlice(at: block * size, length: size))
        }
        let first = ReedSolomon(profile, sources: [2, 3, 4], targets: [0])
            .computed(count: layout.fragmentBytes(of: 0), from: Array(fragments[2...]))
        #expect(first == [fragments[0]])
        #expect(StripeLayout(profile, chunkBytes: 2 * size - 1) == nil)
    }

    @Test(arguments: [
        ("3+2", 128 << 10, [43_702, 43_702, 43_700]),
        ("3+2", 300 << 10, [102_427, 102_427, 102_426]),
        ("3+2", 196_609, [65_558, 65_558, 65_557]), ("2+1", 1 << 20 - 1, [524_416, 524_415]),
        (
            "12+4", 786_433,
            [65_554, 65_554, 65_554, 65_554, 65_554, 65_554, 65_554, 65_554, 65_553]
        ),
    ])
    func `the last stripe of a small chunk is split evenly`(
        name: String, plainBytes: Int, lengths: [Int]
    ) throws {
        let (profile, size) = (try #require(ErasureProfile(name)), Limits.encryptedBlockBytes)
        let chunk = random(Limits.encryptedBytes(ofPlain: plainBytes), seed: 1)
        let layout = try #require(StripeLayout(profile, chunkBytes: chunk.readableBytes))
        let fragments = StripeEncoder.fragments(of: chunk, layout)
        #expect(fragments.map(\.readableBytes) == layout.slots.map(layout.fragmentBytes))
        #expect(fragments.map(\.readableBytes).starts(with: lengths))
        let stripe = try #require(layout.splitStripe)
        let tail = fragments.prefix(profile.dataCount).flatMap {
            $0.readableBytesView.dropFirst(stripe * size)
        }
        #expect(tail.elementsEqual(chunk.readableBytesView.dropFirst(stripe * layout.stripeBytes)))
        var (encoder, rest) = (StripeEncoder(layout), chunk)
        var blockwise = fragments.map { _ in ByteBuffer() }
        while rest.readableBytes > 0 {
            let block = rest.readSlice(length: min(size, rest.readableBytes)) ?? ByteBuffer()
            for (slot, pieces) in encoder.encode(block).enumerated() {
                for piece in pieces { blockwise[slot].writeImmutableBuffer(piece) }
            }
        }
        #expect(blockwise == fragments)
    }

    @Test func `a chunk id carries its partition and profile`() throws {
        var random = SeededRandom(seed: 1)
        let partition = try #require(PartitionID(number: 0x3AB, profile: ErasureProfile("3+2")))
        let chunk = ChunkID(
            partition: partition, createdAt: WallTime(milliseconds: 7000), using: &random)
        #expect(chunk.hex.hasPrefix("3ab200000007") && partition.rawValue == 0x23AB)
        #expect(chunk.partition == partition && chunk.profile == ErasureProfile("3+2"))
        #expect(PartitionID(rawValue: 0x2400) == nil && PartitionID(rawValue: 0xF000) == nil)
    }
}
