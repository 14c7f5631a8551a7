import Core

/// The copies that were found corrupt and have not been replaced, removed or read correctly since.
/// At most ``ChunkStoreLimits/corruptCountMax``; the scrub finds the others again. Pure.
struct CorruptCopies: Sendable {
    private(set) var all: Set<ChunkID> = []
    /// Those of which no other node has a good copy. The census reports their objects.
    private(set) var irreparable: Set<ChunkID> = []

    mutating func insert(_ chunk: ChunkID) {
        guard !all.contains(chunk) else { return }
        if all.count >= ChunkStoreLimits.corruptCountMax {
            guard let known = irreparable.min() else { return }
            remove(known)
        }
        all.insert(chunk)
    }

    mutating func remove(_ chunk: ChunkID) {
        if all.remove(chunk) != nil { irreparable.remove(chunk) }
    }

    mutating func markIrreparable(_ chunk: ChunkID) {
        if all.contains(chunk) { irreparable.insert(chunk) }
    }

    var problem: String? {
        let waiting = all.subtracting(irreparable).sorted()
        guard !waiting.isEmpty else { return nil }
        let named = waiting.prefix(ChunkStoreLimits.corruptNamesMax)
        let rest = waiting.count > named.count ? " and \(waiting.count - named.count) more" : ""
        return "corrupt chunks: \(named.map(\.hex).joined(separator: ", "))\(rest)"
    }
}
