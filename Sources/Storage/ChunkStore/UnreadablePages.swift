import Core

/// Lets recovery read past bad sectors. An unreadable page is returned as zeros, which never pass
/// as a valid header or record. A bad sector then loses only its own content, which other nodes
/// have, instead of the whole store. Beyond ``ChunkStoreLimits/unreadablePagesMax`` pages, the disk
/// counts as failed.
final class UnreadablePages {
    private struct Page: Hashable {
        let file: String
        let number: Int
    }

    private var pages: Set<Page> = []
    /// The number of failed page reads. A scan may read the same page several times.
    private(set) var failureCount = 0

    var count: Int { pages.count }

    /// - Parameter name: Identifies the file, even if it is opened more than once.
    /// - Returns: The bytes of the range, cut short at the end of the file.
    /// - Throws: The disk's error, if too many pages are unreadable.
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
                guard count <= ChunkStoreLimits.unreadablePagesMax else {
                    throw limitExceeded(error)
                }
                bytes += [UInt8](repeating: 0, count: next - start)
            }
        }
        return bytes
    }

    private func limitExceeded(_ error: DiskError) -> DiskError {
        guard case .failed(let cause) = error else { return error }
        return .failed("the disk failed to read \(count) pages, the last with \(cause)")
    }
}
