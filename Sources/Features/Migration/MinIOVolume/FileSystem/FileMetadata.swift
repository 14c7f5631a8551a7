import Core
import Foundation

/// An `fs.json`: the headers and parts of one object in file-system mode. Pure.
///
/// It records neither the size nor the time of the file, which another program may have replaced.
struct FileMetadata {
    private struct Document: Decodable {
        struct Part: Decodable {
            let number, size: Int
            let actualSize: Int?
        }

        let version: String
        let meta: [String: String]?
        let parts: [Part]?
    }

    static let name = Array("fs.json".utf8)
    /// What MinIO reports for a file that it has not written.
    private static let absentETag = String(repeating: "0", count: 32) + "-1"
    private static let emptyETag = Hex.encode(Digest.of([], .md5))

    private var metadata: [String: [UInt8]] = [:]
    private var parts: [StoredVersion.Part] = []

    /// - Parameter bytes: Empty if there is no such file. MinIO creates it before it fills it.
    init(_ bytes: ArraySlice<UInt8>) throws {
        guard !bytes.isEmpty else { return }
        guard let document = try? JSONDecoder().decode(Document.self, from: Data(bytes)),
            document.parts?.count ?? 0 <= Limits.partCountMax
        else { throw VolumeFault.invalid("JSON") }
        guard ["1.0.0", "1.0.1", "1.0.2"].contains(document.version) else {
            throw VolumeFault("unknown format version \(document.version.prefix(20).printable)")
        }
        // Of two spellings, the one in lower case is last.
        for (name, value) in (document.meta ?? [:]).sorted(by: { $0.key < $1.key }) {
            metadata[name.lowercased()] = Array(value.utf8)
        }
        parts = try (document.parts ?? []).map {
            guard (1...Limits.partCountMax).contains($0.number),
                VolumeLimits.sizes.contains($0.size),
                $0.actualSize ?? 0 <= VolumeLimits.sizes.upperBound
            else { throw VolumeFault.invalid("part list") }
            return .init(number: $0.number, storedSize: $0.size, actualSize: $0.actualSize ?? -1)
        }
    }

    /// The object as MinIO serves it.
    ///
    /// - Parameter modified: In nanoseconds since 1970.
    func version(key: [UInt8], size: Int, modified: Int, stamp: [Int]) throws -> StoredVersion {
        guard VolumeLimits.sizes.contains(size) else { throw VolumeFault.invalid("file size") }
        var version = StoredVersion(modified: modified, metadata: metadata, fileStamp: stamp)
        let fits = !parts.isEmpty && parts.reduce(0) { $0 + $1.storedSize } == size
        version.layout = .init(
            dataCount: 1, parityCount: 0, blockSize: 1,
            parts: fits ? parts : [.init(number: 1, storedSize: size, actualSize: -1)])
        let stored = [metadata["etag"], metadata["md5sum"]].compactMap { $0 }.first { !$0.isEmpty }
        let isFolder = key.last == UInt8(ascii: "/")
        version.metadata["etag"] =
            stored ?? Array((isFolder ? Self.emptyETag : Self.absentETag).utf8)
        if metadata["content-type"]?.isEmpty != false {
            version.metadata["content-type"] = Array(MediaType.of(key: key).utf8)
        }
        return version
    }
}
