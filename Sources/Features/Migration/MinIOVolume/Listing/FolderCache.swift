import Foundation
import Migration
import Synchronization

/// Keeps the sorted entries of large folders, which each page would otherwise read again.
final class FolderCache: Sendable {
    private struct Item {
        /// With the bucket first.
        let path: [[UInt8]]
        let window: FolderWindow
        let stamp: [Int]
        /// Until then it serves although the folder has changed, or deleting a folder's keys one
        /// by one would take quadratic time. A deleted key's entry does no harm.
        let trustedUntil: ContinuousClock.Instant
    }

    private let windowBytes: Int
    /// The most recently used is last.
    private let items = Mutex<[Item]>([])

    init(windowBytes: Int = VolumeLimits.windowBytes) { self.windowBytes = windowBytes }

    /// A window that covers `position`, with the entries of all drives. Blocks.
    func window(of folder: KeyDirectory, in bucket: OpenBucket, at position: [UInt8]) throws
        -> FolderWindow
    {
        let path = [Array(bucket.name.utf8)] + folder.names
        let known = items.withLock { $0.filter { $0.path == path } }
        if let item = known.last(where: { $0.window.covers(position) }) {
            var stamp: [Int] = []
            try bucket.forEachDirectory(at: folder) { stamp += try $0.status().stamp }
            if stamp == item.stamp || .now < item.trustedUntil {
                keep(item)
                return item.window
            }
        }
        // A window from the start serves every position, if the folder fits into it.
        if known.allSatisfy({ $0.window.start.isEmpty && $0.window.end == nil }) {
            let whole = try read(folder, in: bucket, path: path, from: [])
            if whole.covers(position) { return whole }
        }
        return try read(folder, in: bucket, path: path, from: position)
    }

    private func read(
        _ folder: KeyDirectory, in bucket: OpenBucket, path: [[UInt8]], from start: [UInt8]
    ) throws -> FolderWindow {
        let began = ContinuousClock.now
        var (window, stamp) = (FolderWindow(start: start, bytesMax: windowBytes), [Int]())
        try bucket.forEachDirectory(at: folder) { directory in
            stamp += try directory.status().stamp
            try directory.forEachEntry { name, type in
                // A link may stand for objects, so it is listed as an unreadable key.
                if bucket.files != nil {
                    if type == S_IFREG || type == S_IFLNK { window.add(name) }
                    if type == S_IFDIR { window.add(name + [.slash]) }
                } else if type == S_IFDIR || type == S_IFLNK {
                    window.add(KeyDirectory.key(of: name))
                }
                if type == S_IFDIR { window.add(name + [.slash, 0]) }
            }
        }
        window.sort()
        if window.count >= VolumeLimits.cachedEntriesMin {
            let until = began + began.duration(to: .now) * VolumeLimits.rereadFactor
            keep(Item(path: path, window: window, stamp: stamp, trustedUntil: until))
        }
        return window
    }

    private func keep(_ item: Item) {
        items.withLock { items in
            items.removeAll { $0.path == item.path && $0.window.start == item.window.start }
            items.append(item)
            var size = items.reduce(0) { $0 + $1.window.byteCount }
            while size > VolumeLimits.cacheBytes || items.count > VolumeLimits.cachedWindows {
                size -= items.removeFirst().window.byteCount
            }
        }
    }
}
