import Core
import ObjectStore

/// Bytes that no other write has, made anew from what they are called.
struct SoleContent: Hashable {
    /// What is behind one another: one piece, or the parts of an upload.
    var pieces: [Piece]
    /// Metadata that it was given since it was written.
    var note: String?
    /// What the store said when it was written, or copied; `nil`: nobody listened.
    var etag: String?
    /// Of what was there before, under the same key.
    var formerETag: String?
    /// That it was stored with; `nil`: none that the client asked for.
    var checksum: ObjectChecksum?
    /// Where the bytes of each part are, by its number, where it was uploaded in parts.
    var parts: [Int: Range<Int>] = [:]

    struct Piece: Hashable {
        var seed: UInt64
        /// Where it begins in what the seed makes: a part may be copied from the middle of another.
        var start = 0
        var size: Int

        var bytes: [UInt8] {
            var random = SeededRandom(seed: seed)
            let words = random.next(count: (start + size + 7) / 8)
            return words.withUnsafeBytes { Array($0[start..<start + size]) }
        }
    }

    /// The pieces of a part of it.
    func pieces(in range: Range<Int>) -> [Piece] {
        var found: [Piece] = []
        var offset = 0
        for piece in pieces {
            let common = range.clamped(to: offset..<offset + piece.size)
            if !common.isEmpty {
                found.append(
                    Piece(
                        seed: piece.seed, start: piece.start + common.lowerBound - offset,
                        size: common.count))
            }
            offset += piece.size
        }
        return found
    }

    var size: Int { pieces.reduce(0) { $0 + $1.size } }

    var bytes: [UInt8] { pieces.reduce(into: []) { $0 += $1.bytes } }
}

/// What a client that alone has a bucket knows of it.
struct SoleBucket {
    let name: String
    /// That are there for certain.
    var objects: [String: SoleContent] = [:]
    /// That may be there: an answer did not come. They are not used again.
    var doubtful: Set<String> = []
    /// Uploads that were begun and neither completed nor aborted, and their keys.
    var uploads: [UploadID: String] = [:]
    /// Whether an upload may be under way of which nobody told the client.
    var hasDoubtfulUploads = false

    /// What a list must show, and what it may.
    struct Expectation {
        var keys: [String] = []
        var prefixes: [String] = []
        var maybeKeys: Set<String> = []
        var maybePrefixes: Set<String> = []
    }

    /// As S3 describes ListObjects: keys that begin with `prefix`, and those that have `delimiter`
    /// behind it rolled up to there.
    ///
    /// - Parameter after: Of keys alone.
    func list(prefix: String, delimiter: String, after: String = "") -> Expectation {
        var expected = Expectation()
        var prefixes: Set<String> = []
        func sort(_ key: String, isCertain: Bool) {
            guard key.utf8.starts(with: prefix.utf8), key > after || after.isEmpty else { return }
            let rest = key.utf8.dropFirst(prefix.utf8.count)
            if let mark = delimiter.utf8.first, let end = rest.firstIndex(of: mark) {
                let rolled = prefix + String(decoding: rest[...end], as: UTF8.self)
                if isCertain {
                    prefixes.insert(rolled)
                } else {
                    expected.maybePrefixes.insert(rolled)
                }
            } else if isCertain {
                expected.keys.append(key)
            } else {
                expected.maybeKeys.insert(key)
            }
        }
        for key in objects.keys { sort(key, isCertain: true) }
        for key in doubtful { sort(key, isCertain: false) }
        expected.keys.sort()
        expected.prefixes = prefixes.sorted()
        return expected
    }
}
