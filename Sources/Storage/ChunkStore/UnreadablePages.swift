import Core

/// Reads for recovery: a page that the disk can't give counts as zeros, which no checksum takes for
/// anything. So a bad sector costs what was in it, which other nodes have, and not all that the
/// store holds. More than a few, and it is the disk that fails.
final class UnreadablePages {
    private struct Page: Hashable {
        let file: String
        let number: Int
    }

    private var pages: Set<Page> = []
    /// How often one was met: a scan comes by the same page several times.
    private(set) var failureCount = 0

    var count: Int { pages.count }

    /// - Parameter name: Tells the file from others, however often it is opened.
    /// - Returns: What is there of the range.
    /// - Throws: What the disk says, where too much can't be read.
    func read(
        _ range: Range<Int>, of file: any ChunkFile, named name: String
    ) throws(DiskError) -> [UInt8] {
        do throws(DiskError) {
            return try file.read(range)
        } catch {
            return try salvage(range, of: file, named: name)
        }
    }

    private func salvage(
        _ range: Range<Int>, of file: any ChunkFile, named name: String
    ) throws(DiskError) -> [UInt8] {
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
                failureCount += 1
                pages.insert(Page(file: name, number: start / page))
                guard count <= ChunkStoreLimits.unreadablePagesMax else { throw giveUp(error) }
                bytes += [UInt8](repeating: 0, count: next - start)
            }
        }
        return bytes
    }

    private func giveUp(_ error: DiskError) -> DiskError {
        guard case .failed(let cause) = error else { return error }
        return .failed("the disk failed to read \(count) pages, the last with \(cause)")
    }
}
