import Core
import ObjectStore

/// The model of one object of a ``SoleClient``. Its bytes are unique, and regenerated from seeds.
struct SoleContent: Hashable {
    /// One piece, or the parts of an upload in order.
    var pieces: [Piece]
    /// The value of its one item of user metadata.
    var note: String?
    /// The ETag returned by the write or copy; `nil` if none was recorded.
    var etag: String?
    /// The ETag of the object that it replaced.
    var formerETag: String?
    /// The checksum that it was stored with; `nil` if the client requested none.
    var checksum: ObjectChecksum?
    /// For a multipart object, the byte range of each part by number.
    var parts: [Int: Range<Int>] = [:]

    struct Piece: Hashable {
        var seed: UInt64
        /// The offset in the seed's byte stream. A part may be copied from the middle of another.
        var start = 0
        var size: Int

        var bytes: [UInt8] {
            var random = SeededRandom(seed: seed)
            let words = random.next(count: (start + size + 7) / 8)
            return words.withUnsafeBytes { Array($0[start..<start + size]) }
        }
    }

    /// The pieces that make up a byte range.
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

/// A ``SoleClient``'s model of its bucket.
struct SoleBucket {
    let name: String
    /// The objects that certainly exist.
    var objects: [String: SoleContent] = [:]
    /// Keys whose last request has an unknown outcome. They are not used again.
    var uncertainKeys: Set<String> = []
    /// Uploads that were begun and neither completed nor aborted, and their keys.
    var uploads: [UploadID: String] = [:]
    /// Whether the bucket may have an upload that the client does not know of.
    var hasUncertainUploads = false

    /// The entries that a listing must show, and those that it may.
    struct Expectation {
        var keys: [String] = []
        var prefixes: [String] = []
        var maybeKeys: Set<String> = []
        var maybePrefixes: Set<String> = []
    }

    /// Models ListObjects: the keys that begin with `prefix`, with those that have `delimiter`
    /// after it rolled up into common prefixes.
    ///
    /// - Parameter after: A start key. It is compared with keys only, not with common prefixes.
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
        for key in uncertainKeys { sort(key, isCertain: false) }
        expected.keys.sort()
        expected.prefixes = prefixes.sorted()
        return expected
    }
}
