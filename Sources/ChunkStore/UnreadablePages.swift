import Core

/// Reads for recovery: a page that the disk can't give counts as zeros, which no checksum takes for
/// anything. So a bad sector costs what was in it, which other nodes have, and not all that the
/// store holds. More than a few, and it is the disk that fails.
final class UnreadablePages {
    private(set) var count = 0

    /// - Returns: What is there of the range.
    /// - Throws: What the disk says, where too much can't be read.
    func read(_ range: Range<Int>, of file: any ChunkFile) throws(DiskError) -> [UInt8] {
        do throws(DiskError) {
            return try file.read(range)
        } catch {
            return try salvage(range, of: file)
        }
    }

    private func salvage(_ range: Range<Int>, of file: any ChunkFile) throws(DiskError) -> [UInt8] {
        let end = min(range.upperBound, try file.size())
        let page = ChunkStoreLimits.alignment
        var bytes: [UInt8] = []
        while range.lowerBound + bytes.count < end {
            let start = range.lowerBound + bytes.count
            let next = min(end, (start / page + 1) * page)
            do throws(DiskError) {
                let part = try file.read(start..<next)
                guard part.count == next - start else { return bytes + part }
                bytes += part
            } catch {
                count += 1
                guard count <= ChunkStoreLimits.unreadablePagesMax else { throw giveUp(error) }
                bytes += [UInt8](repeating: 0, count: next - start)
            }
        }
        return bytes
    }

    private func giveUp(_ error: DiskError) -> DiskError {
        guard case .failed(let cause) = error else { return error }
        return .failed("the disk has refused to give a page \(count) times, last with \(cause)")
    }
}
