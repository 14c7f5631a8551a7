import ErasureCoding

/// The stored bytes of one part, from its shard files.
///
/// Each block is cut into equal data shards, the last padded with zeros. A shard file has, for each
/// block, a hash and that shard. Parity is read only for a shard that is missing or damaged.
final class ErasurePart: ByteRanges {
    let count: Int
    private let layout: StoredVersion.Layout
    private let open: (_ slot: Int) throws -> any ByteRanges
    private var files: [Int: Result<any ByteRanges, VolumeFault>] = [:]
    private var block = 0
    /// Of ``block``, by slot.
    private var shards: [Int: Result<ArraySlice<UInt8>, VolumeFault>] = [:]

    init(
        count: Int, layout: StoredVersion.Layout,
        open: @escaping (_ slot: Int) throws -> any ByteRanges
    ) {
        (self.count, self.layout, self.open) = (count, layout, open)
    }

    func prefix(of range: Range<Int>) throws -> ArraySlice<UInt8> {
        let (wanted, offset) = range.lowerBound.quotientAndRemainder(dividingBy: layout.blockSize)
        if wanted != block { (block, shards) = (wanted, [:]) }
        let blockLength = min(layout.blockSize, count - block * layout.blockSize)
        let length = shardLength(ofBlock: blockLength)
        let slot = offset / length
        let bytes =
            switch try shard(slot, length: length) {
            case .success(let bytes): bytes
            case .failure(let fault): try reconstruct(slot, length: length, after: fault)
            }
        return bytes.dropFirst(offset % length).prefix(min(range.count, blockLength - offset))
    }

    private func shardLength(ofBlock length: Int) -> Int {
        (length + layout.dataCount - 1) / layout.dataCount
    }

    private func shard(_ slot: Int, length: Int) throws -> Result<ArraySlice<UInt8>, VolumeFault> {
        if let known = shards[slot] { return known }
        let file = try files[slot] ?? VolumeFault.catching { try open(slot) }
        files[slot] = file
        let result = try VolumeFault.catching {
            let stride = HighwayHash.byteCount + shardLength(ofBlock: layout.blockSize)
            let record = try file.get().read(HighwayHash.byteCount + length, at: block * stride)
            let bytes = record.dropFirst(HighwayHash.byteCount)
            guard record.starts(with: HighwayHash.of(bytes)) else {
                throw VolumeFault("bitrot hash mismatch")
            }
            return bytes
        }
        shards[slot] = result
        return result
    }

    private func reconstruct(_ target: Int, length: Int, after fault: VolumeFault) throws
        -> ArraySlice<UInt8>
    {
        var (sources, input) = ([Int](), [UInt8]())
        for slot in 0..<layout.width where sources.count < layout.dataCount {
            guard case .success(let bytes) = try shard(slot, length: length) else { continue }
            sources.append(slot)
            input += bytes
        }
        guard sources.count == layout.dataCount else {
            throw VolumeFault(
                "its data is damaged: block \(block) has \(sources.count) intact shards and needs "
                    + "\(layout.dataCount) (\(fault))")
        }
        let code = ReedSolomon(vandermondeWidth: layout.width, sources: sources, targets: [target])
        var output = [UInt8](repeating: 0, count: length)
        input.withUnsafeBytes { input in
            let inputs = sources.indices.map {
                UnsafeRawBufferPointer(rebasing: input[$0 * length..<($0 + 1) * length])
            }
            output.withUnsafeMutableBytes { code.compute(from: inputs, into: [$0]) }
        }
        shards[target] = .success(output[...])
        return output[...]
    }
}
