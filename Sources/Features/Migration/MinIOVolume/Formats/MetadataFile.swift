import Core

/// An `xl.meta`: what one drive knows about the versions of one key.
///
/// ```
/// 1.0   "XL2 " "1   "       {Versions: [version]}
/// 1.1   "XL2 " major minor  bin({Versions: [version]})                   inline data
/// 1.2   "XL2 " major minor  bin({Versions: [version]})             hash  inline data
/// 1.3   "XL2 " major minor  bin(3 3 n (bin(header) bin(version))…) hash  inline data
/// ```
struct MetadataFile {
    static let name = Array("xl.meta".utf8)
    /// What MinIO wrote until 2020.
    static let legacyName = Array("xl.json".utf8)

    private let file: any ByteRanges
    private let minor: Int
    private let content: ArraySlice<UInt8>
    private let contentStart: Int
    private let inlineStart: Int

    /// Without inline data.
    var byteCount: Int { content.count }

    init(_ file: any ByteRanges) throws {
        self.file = file
        var cursor = try file.cursor(at: 0, upTo: VolumeLimits.metadataPrefixBytes)
        let origin = cursor.offset
        guard try cursor.take(4).elementsEqual("XL2 ".utf8) else {
            throw VolumeFault.invalid("signature")
        }
        let isFirst = cursor.rest.starts(with: "1   ".utf8)
        let version = (major: try cursor.littleEndian(2), minor: try cursor.littleEndian(2))
        guard isFirst || version.major == 1 && version.minor <= 3 else {
            throw VolumeFault("unknown format version \(version.major).\(version.minor)")
        }
        minor = isFirst ? 0 : version.minor
        let length = minor == 0 ? file.count - 8 : try cursor.byteCount()
        guard length <= VolumeLimits.metadataBytes else {
            throw VolumeFault("more than \(VolumeLimits.metadataBytes) bytes of metadata")
        }
        let start = cursor.offset - origin
        let wanted = min(length + 5, file.count - start)
        if cursor.rest.count < wanted { cursor = try file.cursor(at: start, upTo: wanted) }
        content = try cursor.take(length)
        if minor >= 2, try cursor.value().integer() != Self.hash(content) & 0xFFFF_FFFF {
            throw VolumeFault("checksum mismatch")
        }
        contentStart = start
        inlineStart = start + cursor.offset - content.startIndex
    }

    static func hash(_ bytes: ArraySlice<UInt8>) -> UInt64 {
        var hash = XXHash(.xxh64)
        bytes.withUnsafeBytes { hash.update($0) }
        return hash.digest().reduce(0) { $0 << 8 | UInt64($1) }
    }

    /// - Parameter id: Only this version, which spares decoding the others.
    func versions(id: StoredID? = nil) throws -> [StoredVersion] {
        try entries(id: id).map(StoredVersion.init).filter { id == nil || $0.id == id }
    }

    /// Where each version's entry is in the file.
    func positions() throws -> [(id: StoredID, range: Range<Int>)] {
        try entries(id: nil).map {
            let start = contentStart + $0.encoded.startIndex - content.startIndex
            return (try StoredVersion($0).id, start..<start + $0.encoded.count)
        }
    }

    private func entries(id: StoredID?) throws -> [MessagePack] {
        guard minor >= 3 else {
            let list = try MessagePack(content).fields()["Versions"]
            guard !list.isNull else { throw VolumeFault.invalid("version list") }
            return try list.elements().reversed()
        }
        var cursor = ByteCursor(content)
        for _ in 0..<2 where try cursor.value().integer() > 3 {
            throw VolumeFault("unknown format of the version list")
        }
        return try (0..<cursor.value().integer(in: 0...VolumeLimits.elements)).compactMap { _ in
            let (header, body) = (try cursor.value().bytes(), try cursor.value().bytes())
            if let id, try MessagePack(header).elements().first.map(StoredID.init) != id {
                return nil
            }
            return MessagePack(body)
        }
    }

    /// The shard of a small version.
    func inlineData(named names: [String]) throws -> ByteSection? {
        try inlineData { name, _ in names.contains(name) }
    }

    /// The first shard that matches. The section is the byte 1, and a map from names to shards.
    func inlineData(where matches: (String, Range<Int>) -> Bool) throws -> ByteSection? {
        guard inlineStart < file.count else { return nil }
        var offset = inlineStart
        func header<Value>(_ parse: (inout ByteCursor) throws -> Value) throws -> Value {
            var cursor = try file.cursor(at: offset, upTo: 64)
            let origin = cursor.offset
            defer { offset += cursor.offset - origin }
            return try parse(&cursor)
        }
        let (format, count) = try header { (try $0.byte(), try $0.pairCount()) }
        guard format == 1 else { throw VolumeFault("unknown format of inline data") }
        for _ in 0..<count {
            let (name, length) = try header { (try $0.value().bytes().text, try $0.byteCount()) }
            if matches(name, offset..<offset + length) {
                return ByteSection(whole: file, start: offset, count: length)
            }
            offset += length
        }
        return nil
    }
}
