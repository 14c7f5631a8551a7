import Core
import Foundation

/// The UUID of a version or data directory. The null version has zeros.
struct StoredID: Hashable, CustomStringConvertible {
    static let null = StoredID(bytes: .init(repeating: 0, count: 16))

    let bytes: [UInt8]

    var uuid: String {
        [0..<4, 4..<6, 6..<8, 8..<10, 10..<16].map { Hex.encode(Array(bytes[$0])) }
            .joined(separator: "-")
    }

    var number: UInt128 { bytes.reduce(0) { $0 << 8 | UInt128($1) } }
    var description: String { self == .null ? "null" : uuid }
    var versionID: VersionID { VersionID(anyText: description) ?? .null }
}

extension StoredID {
    init(_ value: MessagePack) throws {
        bytes = Array(try value.bytes())
        guard bytes.count == 16 else { throw VolumeFault.invalid("UUID") }
    }

    /// - Returns: `nil` for anything but a ``description``.
    init?(text: String) {
        bytes = Hex.decode(text.utf8.filter { $0 != UInt8(ascii: "-") }) ?? Self.null.bytes
        guard bytes.count == 16, description == text else { return nil }
    }
}

/// One entry of an `xl.meta`, or a file with its `fs.json`.
struct StoredVersion {
    struct Part: Hashable {
        let number: Int
        /// After compression and encryption.
        let storedSize: Int
        /// As uploaded. Negative if that was unknown.
        let actualSize: Int
    }

    /// What the drives with shards of the same data agree on.
    struct Layout: Hashable {
        let dataCount: Int
        let parityCount: Int
        let blockSize: Int
        let parts: [Part]

        var width: Int { dataCount + parityCount }
    }

    /// Where one drive has its shard.
    struct Shard {
        /// The slot of each drive of the erasure set, from 1.
        var distribution: [Int] = []
        /// This drive's slot from 1, or its position from 1 after a copy onto the same key.
        var index = 0
        var directory = ""
        var isInline = false

        /// - Parameter position: Of the drive in its erasure set.
        /// - Returns: `nil` if the shard was written for another drive.
        func slot(at position: Int) -> Int? {
            guard position < distribution.count,
                index == distribution[position] || index == position + 1
            else { return nil }
            return distribution[position] - 1
        }
    }

    static let internalPrefix = "x-minio-internal-"

    var id = StoredID.null
    /// Nanoseconds since 1970.
    var modified = 0
    /// `nil` for a delete marker.
    var layout: Layout?
    var shard = Shard()
    /// Headers and MinIO's own entries, by their names in lower case.
    var metadata: [String: [UInt8]] = [:]
    /// Seek tables of compressed parts.
    var partIndexes: [[UInt8]] = []
    /// Why the version cannot be read, although it is listed.
    var fault: VolumeFault?
    /// In file-system mode: identifies the state of the file.
    var fileStamp: [Int]?

    subscript(internal name: String) -> [UInt8]? { metadata[Self.internalPrefix + name] }

    var time: WallTime { WallTime(milliseconds: Int64(modified / 1_000_000)) }

    /// Deleted, and kept only until a tier or a replication target has deleted it too.
    var isPurged: Bool {
        if layout == nil, self[internal: "free-version"] != nil { return true }
        guard let status = (self[internal: "purgestatus"] ?? metadata["purgestatus"])?.text else {
            return false
        }
        return ["PENDING", "FAILED", "COMPLETE"].contains { status.contains($0) }
    }
}

extension StoredVersion {
    init(_ value: MessagePack) throws {
        self.init()
        let entry = try value.fields()
        let type = try entry["Type"].integer(in: 1...3)
        let fields = try entry[["V2Obj", "DelObj", "V1Obj"][type - 1]].fields()
        if type == 3 {
            try readLegacy(fields)
            return
        }
        id = try StoredID(fields["ID"])
        modified = try fields["MTime"].integer(in: 0 ... .max)
        try readMetadata(fields["MetaUsr"])
        try readMetadata(fields["MetaSys"])
        if type == 1 { try readObject(fields) }
    }

    private mutating func readMetadata(_ map: MessagePack) throws {
        for pair in try map.fields().pairs {
            let name = pair.name.map { (0x41...0x5A).contains($0) ? $0 | 0x20 : $0 }
            // A lock can be there in two spellings, of which MinIO reads the one in lower case.
            if name[...] == pair.name || metadata[name.text] == nil {
                metadata[name.text] = Array(try pair.value.bytes())
            }
        }
    }

    private mutating func readObject(_ fields: MessagePack.Fields) throws {
        let numbers = try fields["PartNums"].elements()
        let sizes = try fields["PartSizes"].elements()
        let actual = try fields["PartASizes"].elements()
        guard sizes.count == numbers.count else { throw VolumeFault.invalid("part list") }
        let parts = try numbers.indices.map {
            try Part(numbers[$0], sizes[$0], actual: $0 < actual.count ? actual[$0] : nil)
        }
        try setLayout(
            ["EcM", "EcN", "EcBSize", "EcIndex", "EcDist"].map { fields[$0] }, parts,
            size: fields["Size"])
        shard.directory = try StoredID(fields["DDir"]).uuid
        shard.isInline = self[internal: "inline-data"] != nil
        partIndexes = try fields["PartIdx"].elements().map { Array(try $0.bytes()) }
        if try fields["EcAlgo"].integer() != 1 || fields["CSumAlgo"].integer() != 1 {
            fault = VolumeFault("it has an unknown erasure code or bitrot hash")
        }
    }

    /// A null version that MinIO has converted from an `xl.json`.
    private mutating func readLegacy(_ fields: MessagePack.Fields) throws {
        let (status, erasure) = (try fields["Stat"].fields(), try fields["Erasure"].fields())
        modified = try status["ModTime"].time()
        try readMetadata(fields["Meta"])
        let parts = try fields["Parts"].elements().map {
            let part = try $0.fields()
            return part["n"].isNull
                ? try Part(part["Number"], part["Size"], actual: part["ActualSize"])
                : try Part(part["n"], part["s"], actual: part["as"])
        }
        try setLayout(
            ["DataBlocks", "ParityBlocks", "BlockSize", "Index", "Distribution"]
                .map { erasure[$0] }, parts, size: status["Size"])
        shard.directory = "legacy"
        let streamingHighwayHash = 3
        for checksum in try erasure["Checksums"].elements()
        where try checksum.fields()["Algorithm"].integer() != streamingHighwayHash {
            fault = VolumeFault("it has an early MinIO's whole-file bitrot hash")
        }
    }

    /// - Parameter erasure: Data shards, parity shards, block size, index and distribution.
    private mutating func setLayout(_ erasure: [MessagePack], _ parts: [Part], size: MessagePack)
        throws
    {
        guard parts.count <= Limits.partCountMax else { throw VolumeFault.invalid("part list") }
        let layout = Layout(
            dataCount: try erasure[0].integer(in: 1...VolumeLimits.setDrives),
            parityCount: try erasure[1].integer(in: 0...VolumeLimits.setDrives),
            blockSize: try erasure[2].integer(in: VolumeLimits.blockBytes), parts: parts)
        shard.index = try erasure[3].integer(in: 1...layout.width)
        shard.distribution = try erasure[4].elements().map { try $0.integer() }
        guard shard.distribution.sorted().elementsEqual(1...layout.width) else {
            throw VolumeFault.invalid("shard distribution")
        }
        self.layout = layout
        if try size.integer() != parts.reduce(0, { $0 + $1.storedSize }) {
            fault = VolumeFault("its parts do not add up to its size")
        }
    }
}

extension StoredVersion.Part {
    fileprivate init(_ number: MessagePack, _ size: MessagePack, actual: MessagePack?) throws {
        self.number = try number.integer(in: 0...Int(Int32.max))
        storedSize = try size.integer(in: VolumeLimits.sizes)
        actualSize = try actual?.integer(in: .min...VolumeLimits.sizes.upperBound) ?? -1
    }
}
