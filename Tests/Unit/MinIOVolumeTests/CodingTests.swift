import Core
import Testing

@testable import MinIOVolume

/// The hashes and shards are those that MinIO stores for the same bytes.
struct CodingTests {
    @Test(
        arguments: [
            1: "824f232288e3a62a106404a8adb9e641d7a606fef3b0c81e8b4e10ab6d4944f6",
            3: "d450ca9626635b83e237be13ac795509fb79a2ea5d62120604fdf32c60e31d2e",
            8: "d5cc592898dafda4be1cbb12e73eb851025ec5e89b2759b6a098a5465596f5e4",
            14: "43fd90852fb517f990f3bb6fe68c1d5c11ee7a18f836c29d47de350dd8e8760e",
            19: "cdcde60d71d62434e67bf93056cf0bbb060fd0669e21ad401d071e68655523d7",
            32: "3c224e72ba74571f41044698f79123ba6481c70051b379b4413d42214f78c513",
            95: "15f22df8d3f630de3e3f0c9734fb5dbad639e31ef2f8b69de126b98108890079",
        ] as [UInt8: String])
    func `the bitrot hash matches for each kind of tail`(length: UInt8, hash: String) {
        #expect(Hex.encode(HighwayHash.of(ArraySlice(0..<length))) == hash)
    }

    @Test func `any three of six shards give the data, and fewer an error`() {
        let shards = ["706172", "697469", "657300", "7c661b", "c6a59b", "dfb080"].map {
            Hex.decode($0) ?? []
        }
        let layout = StoredVersion.Layout(dataCount: 3, parityCount: 3, blockSize: 99, parts: [])
        for intact in 0..<64 {
            let part = ErasurePart(count: 8, layout: layout) { slot in
                HighwayHash.of(shards[slot][...])
                    + (intact >> slot & 1 == 1 ? shards[slot] : [0, 0, 0])
            }
            let text = try? part.read(8, at: 0).text
            #expect(text == (intact.nonzeroBitCount >= 3 ? "parities" : nil))
        }
    }

    @Test func `HChaCha20 matches its test vector`() throws {
        let nonce = try #require(Hex.decode("000000090000004a0000000031415927"))
        #expect(
            Hex.encode(HChaCha20.derive(key: Array(0..<32), nonce: nonce[...]))
                == "82413b4227b27bfed30e42508a877d73a0f9e4d58a74a853c12ec41326d3ecdc")
    }

    @Test func `S2 copies overlap, and repeat the last distance`() throws {
        // A literal, copies of 4, 2 and 2 bytes, and repeats of 4 and 10.
        let block: [UInt8] = [24, 4, 97, 98, 1, 2, 6, 2, 0, 7, 2, 0, 0, 0, 1, 0, 21, 0, 2]
        #expect(try S2Block.decode(block[...]).text == String(repeating: "ab", count: 12))
        for length in block.indices {
            #expect(throws: VolumeFault.self) { try S2Block.decode(block[..<length]) }
        }
        for damaged: [UInt8] in [[5, 0, 97, 1, 2], [5, 0, 97, 1, 0], [2, 0, 97, 1, 1]] {
            #expect(throws: VolumeFault.self) { try S2Block.decode(damaged[...]) }
        }
    }
}
