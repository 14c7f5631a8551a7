import Core

/// The copies that were found corrupt and have not been replaced, removed or read correctly since.
/// It holds at most ``ChunkStoreLimits/corruptCountMax``; the scrub, which periodically verifies
/// every copy, finds any others again.
struct CorruptCopies: Sendable {
    private(set) var all: Set<ChunkID> = []
    /// The corrupt chunks of which no other node has a good copy. The census (the scheduled part of
    /// `dstnode fsck`) reports their objects.
    private(set) var irreparable: Set<ChunkID> = []

    /// When the set is full, evicts an irreparable chunk, or else ignores the new one.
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

    /// A message for the operator about the chunks that await repair; `nil` if there are none.
    var problem: String? {
        let waiting = all.subtracting(irreparable).sorted()
        guard !waiting.isEmpty else { return nil }
        let listed = waiting.prefix(ChunkStoreLimits.corruptNamesMax)
        let rest = waiting.count > listed.count ? " and \(waiting.count - listed.count) more" : ""
        return "corrupt chunks: \(listed.map(\.hex).joined(separator: ", "))\(rest)"
    }
}
