import Foundation
import Migration

/// The entries of one folder from ``start`` on, in the order of their keys, as many as fit. Pure.
///
/// A subdirectory `a` gives two entries, between which `a-1` and the key `a/` sort: `a` for its own
/// key, and `a/` with a NUL for the keys below it.
struct FolderWindow: Sendable {
    let start: [UInt8]
    /// The first entry that did not fit.
    private(set) var end: [UInt8]?
    private let bytesMax: Int
    private var storage: [UInt8] = []
    private var entries: [Range<UInt32>] = []

    init(start: [UInt8], bytesMax: Int) { (self.start, self.bytesMax) = (start, bytesMax) }

    var count: Int { entries.count }
    var byteCount: Int { storage.count + entries.count * MemoryLayout<Range<UInt32>>.stride }

    func covers(_ position: [UInt8]) -> Bool {
        !position.precedes(start) && end.map(position.precedes) ?? true
    }

    /// Takes entries in any order, and more than once. Call ``sort()`` after the last.
    mutating func add(_ entry: [UInt8]) {
        guard covers(entry) else { return }
        append(entry[...])
        if byteCount > bytesMax + bytesMax / 2 { sort() }
    }

    mutating func sort() {
        var sorted = FolderWindow(start: start, bytesMax: bytesMax)
        sorted.end = end
        storage.withUnsafeBytes { bytes in
            guard let base = bytes.baseAddress else { return }
            entries.sort {
                let order = memcmp(
                    base + Int($0.lowerBound), base + Int($1.lowerBound), min($0.count, $1.count))
                return order == 0 ? $0.count < $1.count : order < 0
            }
        }
        for index in entries.indices where index == 0 || self[index] != self[index - 1] {
            guard sorted.byteCount < bytesMax else {
                sorted.end = Array(self[index])
                break
            }
            sorted.append(self[index])
        }
        self = sorted
    }

    /// The first entry at or after `position`.
    func first(from position: [UInt8]) -> [UInt8]? {
        var (low, high) = (0, count)
        while low < high {
            let middle = (low + high) / 2
            let isBefore = self[middle].lexicographicallyPrecedes(position)
            (low, high) = isBefore ? (middle + 1, high) : (low, middle)
        }
        return low < count ? Array(self[low]) : nil
    }

    private subscript(index: Int) -> ArraySlice<UInt8> {
        storage[Int(entries[index].lowerBound)..<Int(entries[index].upperBound)]
    }

    /// An entry that extends the last one shares its bytes.
    private mutating func append(_ entry: ArraySlice<UInt8>) {
        let shared = count > 0 && entry.starts(with: self[count - 1]) ? entries[count - 1].count : 0
        storage += entry.dropFirst(shared)
        entries.append(UInt32(storage.count - entry.count)..<UInt32(storage.count))
    }
}
