import Foundation
import Synchronization

/// Remembers where the versions are in a drive's large `xl.meta` files. Without that, copying a key
/// would read the whole file once for each of its versions. Blocks.
final class MetadataIndexes: Sendable {
    private struct Index {
        let stamp: [Int]
        var versions: [UInt128: Range<Int>] = [:]
        /// Named by a version's id, or by that of its data directory. `nil` if that part is
        /// damaged.
        var shards: [UInt128: Range<Int>]? = [:]

        var count: Int { versions.count + (shards?.count ?? 0) }
    }

    private enum Contents {
        case small(MetadataFile)
        case indexed(Index)
    }

    /// The most recently built is last.
    private let indexes = Mutex<[Index]>([])
    /// The threads that copy one key all need its index at once.
    private let building = NSLock()

    func versions(id: StoredID, in file: RegularFile) throws -> [StoredVersion] {
        switch try contents(of: file) {
        case .small(let metadata): return try metadata.versions(id: id)
        case .indexed(let index):
            guard let range = index.versions[id.number] else { return [] }
            let entry = MessagePack(try file.read(range.count, at: range.lowerBound))
            return [try StoredVersion(entry)]
        }
    }

    func inlineData(named names: [String], in file: RegularFile) throws -> ByteSection? {
        switch try contents(of: file) {
        case .small(let metadata): return try metadata.inlineData(named: names)
        case .indexed(let index):
            guard let shards = index.shards else {
                return try MetadataFile(file).inlineData(named: names)
            }
            return names.compactMap { StoredID(text: $0).flatMap { shards[$0.number] } }.first.map {
                ByteSection(whole: file, start: $0.lowerBound, count: $0.count)
            }
        }
    }

    private func known(_ stamp: [Int]) -> Index? {
        indexes.withLock { $0.last { $0.stamp == stamp } }
    }

    private func contents(of file: RegularFile) throws -> Contents {
        let stamp = file.status.stamp
        if let index = known(stamp) { return .indexed(index) }
        let metadata = try MetadataFile(file)
        guard metadata.byteCount >= VolumeLimits.indexedBytesMin else { return .small(metadata) }
        building.lock()
        defer { building.unlock() }
        if let index = known(stamp) { return .indexed(index) }
        let index = try Self.index(of: metadata, stamp: stamp)
        indexes.withLock { indexes in
            indexes.append(index)
            while indexes.count > VolumeLimits.indexes
                || indexes.reduce(0, { $0 + $1.count }) > VolumeLimits.indexEntries
            {
                indexes.removeFirst()
            }
        }
        return .indexed(index)
    }

    private static func index(of metadata: MetadataFile, stamp: [Int]) throws -> Index {
        var index = Index(stamp: stamp)
        for (id, range) in try metadata.positions().reversed() { index.versions[id.number] = range }
        var shards: [UInt128: Range<Int>] = [:]
        let outcome = try VolumeFault.catching {
            try metadata.inlineData { name, range in
                if let id = StoredID(text: name) { shards[id.number] = range }
                return false
            }
        }
        if case .success = outcome { index.shards = shards } else { index.shards = nil }
        return index
    }
}
