import Core
import ErasureCoding
import Foundation
import Migration
import NIOCore
import ObjectStore
import Testing

@testable import MinIOVolume

/// MessagePack, in its widest encodings. Bytes are `Data`.
func packed(_ value: Any) -> [UInt8] {
    func number(_ tag: UInt8, _ value: Int, width: Int = 4) -> [UInt8] {
        [tag] + withUnsafeBytes(of: value.bigEndian, Array.init).suffix(width)
    }
    switch value {
    case let value as Int: return number(0xD3, value, width: 8)
    case let value as Data: return number(0xC6, value.count) + value
    case let value as String: return packed(Data(value.utf8))
    case let value as [Any]: return number(0xDD, value.count) + value.flatMap(packed)
    case let value as [String: Any]:
        return number(0xDF, value.count) + value.flatMap { packed($0.key) + packed($0.value) }
    case let value as WallTime:
        return [0xC7, 12] + number(5, Int(value.milliseconds / 1_000), width: 8) + [0, 0, 0, 0]
    default: return [0xC0]
    }
}

struct TestVersion {
    static let blockSize = 100

    /// 0: the null version.
    var number: UInt8 = 0
    var seconds = 1
    /// `nil`: a delete marker.
    var body: [UInt8]? = [1, 2, 3]
    var metadata: [String: String] = [:]
    var isInline = true
    var isLegacy = false
    /// The slot of the first drive.
    var rotation = 0
    /// The index that each drive records, if it is not that of its slot.
    var indexes: [Int]?

    var id: StoredID { StoredID(bytes: .init(repeating: number, count: 16)) }
    var directory: String { isLegacy ? "legacy" : id.uuid }

    func entry(drive: Int, of width: Int) -> [String: Any] {
        let (data, parity) = (width - width / 2, width / 2)
        let distribution = (0..<width).map { ($0 + rotation) % width + 1 }
        let index = (indexes ?? distribution)[drive]
        var fields: [String: Any] = [
            "ID": Data(id.bytes), "MTime": seconds * 1_000_000_000, "MetaSys": metadata,
        ]
        guard let size = body?.count else { return ["Type": 2, "DelObj": fields] }
        if isLegacy {
            fields = [
                "Meta": ["etag": "e"], "Parts": [["Number": 1, "Size": size, "ActualSize": 0]],
            ]
            fields["Stat"] =
                ["Size": size, "ModTime": WallTime(milliseconds: 1_000)] as [String: Any]
            let erasure: [String: Any] = [
                "DataBlocks": data, "ParityBlocks": parity, "BlockSize": Self.blockSize,
                "Index": index, "Distribution": distribution,
            ]
            fields["Erasure"] = erasure
            return ["Type": 3, "V1Obj": fields]
        }
        let rest: [String: Any] = [
            "DDir": Data(id.bytes), "EcAlgo": 1, "CSumAlgo": 1, "EcM": data, "EcN": parity,
            "EcBSize": Self.blockSize, "EcIndex": index, "PartNums": [1], "PartSizes": [size],
            "Size": size, "MetaUsr": ["etag": "e"], "EcDist": distribution,
        ]
        return ["Type": 1, "V2Obj": fields.merging(rest) { $1 }]
    }

    func shardFile(slot: Int, of width: Int) -> [UInt8] {
        let (body, sources) = (body ?? [], Array(0..<width - width / 2))
        let code = ReedSolomon(vandermondeWidth: width, sources: sources, targets: [slot])
        return stride(from: 0, to: body.count, by: Self.blockSize).flatMap { start in
            let block = body[start...].prefix(Self.blockSize)
            let length = (block.count + sources.count - 1) / sources.count
            var shard = [UInt8](repeating: 0, count: length)
            block.withUnsafeBytes { block in
                let inputs = sources.map {
                    UnsafeRawBufferPointer(rebasing: block.dropFirst($0 * length).prefix(length))
                }
                shard.withUnsafeMutableBytes { code.compute(from: inputs, into: [$0]) }
            }
            return HighwayHash.of(shard[...]) + shard
        }
    }
}

/// Drives with the bucket `bucket`, in states that a real MinIO is hard to bring into.
final class TestVolume {
    let root = NSTemporaryDirectory() + "/dst-volume-\(UUID().uuidString)"
    let width: Int

    var paths: [String] { (0..<width).map { "\(root)/\($0)" } }

    init(width: Int = 1, deployment: String = "d", format: String = "xl") throws {
        self.width = width
        for (drive, path) in paths.enumerated() {
            let json = """
                {"version": "1", "format": "\(format)", "id": "\(deployment)",
                 "xl": {"version": "3", "this": "\(path)", "sets": [\(paths)]}}
                """
            try write("\(drive)/.minio.sys/format.json", Array(json.utf8))
            try write("\(drive)/bucket/not-an-object", [])
        }
    }

    deinit { try? FileManager.default.removeItem(atPath: root) }

    func write(_ path: String, _ bytes: [UInt8]) throws {
        let url = URL(fileURLWithPath: "\(root)/\(path)")
        try FileManager.default.createDirectory(
            at: url.deletingLastPathComponent(), withIntermediateDirectories: true)
        try Data(bytes).write(to: url)
    }

    func delete(_ path: String) throws {
        try FileManager.default.removeItem(atPath: "\(root)/\(path)")
    }

    func flip(_ path: String, at offset: Int) throws {
        var bytes = Array(try Data(contentsOf: URL(fileURLWithPath: "\(root)/\(path)")))
        bytes[offset] ^= 1
        try write(path, bytes)
    }

    func put(
        _ key: String, _ versions: [TestVersion] = [TestVersion()], on drives: [Int]? = nil,
        minor: UInt8 = 3, bucket: String = "bucket"
    ) throws {
        for drive in drives ?? Array(0..<width) {
            let name = key.hasSuffix("/") ? "\(key.dropLast())__XLDIR__" : key
            let directory = "\(drive)/\(bucket)/\(name)"
            var inline: [String: Data] = [:]
            var content: [UInt8] = [3, 3] + packed(versions.count)
            for version in versions {
                content += packed(Data(packed([Data(version.id.bytes)])))
                content += packed(Data(packed(version.entry(drive: drive, of: width))))
                let shard = version.shardFile(slot: (drive + version.rotation) % width, of: width)
                if version.isInline {
                    inline[version.id.description] = Data(shard)
                } else {
                    try write("\(directory)/\(version.directory)/part.1", shard)
                }
            }
            if minor < 3 {
                content = packed(["Versions": versions.map { $0.entry(drive: drive, of: width) }])
            }
            var file = Array("XL2 ".utf8) + [1, 0, minor, 0] + packed(Data(content))
            if minor >= 2 {
                file +=
                    [0xCE] + packed(Int(MetadataFile.hash(content[...]) & 0xFFFF_FFFF)).suffix(4)
            }
            file += [1] + packed(inline)
            try write("\(directory)/xl.meta", minor == 0 ? Array("XL2 1   ".utf8) + content : file)
        }
    }

    /// A file of `.minio.sys` in MessagePack.
    func putSystem(_ key: String, _ fields: [String: Any]) throws {
        try put(key, [TestVersion(body: [1, 0, 1, 0] + packed(fields))], bucket: ".minio.sys")
    }

    func store() throws -> VolumeStore {
        VolumeStore(try #require(try VolumeLayout.inspect(paths.reversed())), staticKey: nil)
    }
}

extension VolumeStore {
    func keys() async throws -> [String] {
        try await bucket("bucket").list(SourceListRequest()).versions.map(\.key.text)
    }

    func get(_ key: String, range: Range<Int>? = nil) async throws -> [UInt8] {
        let (source, key) = (bucket("bucket"), try ObjectKey(key))
        let head = try await source.head(key, version: nil).head
        let version = try #require(VersionID(bytes: head.version))
        let body = try await source.read(key, version: version, etag: head.etag, range: range).body
        var bytes: [UInt8] = []
        while let piece = try await body.next() { bytes += piece.readableBytesView }
        return bytes
    }
}

/// The name of the `SourceError` that `body` throws.
func failure(_ body: () async throws -> some Any) async -> String {
    do {
        _ = try await body()
        return "none"
    } catch {
        return String(String(describing: error).prefix { $0 != "(" })
    }
}
