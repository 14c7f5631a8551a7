import Core
import NIOCore

/// The packs of one range of one cluster in a target: `data/CLUSTER/range-N/XX/NAME.KIND`.
struct PackStore: Sendable {
    /// In the order of removal: a pack stays retired until it is gone.
    enum Kind: String, CaseIterable {
        /// Written once the pack is durable.
        case index
        case unfinishedIndex = "index.new"
        case pack
        case unfinishedMark = "retired.new"
        /// Marks a pack that no new backup may use: it is damaged, or about to be deleted.
        case retired
    }

    /// The files with one name.
    struct Files: Sendable {
        let name: Pack.Name
        var bytes = 0
        var indexBytes = 0
        var kinds: [Kind] = []

        var pack: Pack? {
            bytes > 0 && indexBytes > 0
                ? Pack(name: name, bytes: bytes, indexBytes: indexBytes) : nil
        }
    }

    static let root = "data"

    let target: any BackupTarget
    let cluster: ClusterID
    let range: RangeID

    private var directory: String { "\(Self.root)/\(cluster)/\(range)" }

    func file(_ name: Pack.Name, _ kind: Kind) -> String {
        "\(directory)/\(name.directory)/\(name).\(kind.rawValue)"
    }

    func path(_ name: Pack.Name, _ kind: Kind = .pack) -> String {
        target.location.path(of: file(name, kind))
    }

    /// Lists the store, and keeps what `select` returns. Ignores foreign files.
    func list<Value: Sendable>(
        _ select: @escaping @Sendable (Files) -> Value?
    ) async throws -> [Value] {
        try await target.list(directory).directories.concurrentMap(BackupLimits.listingsAtOnce) {
            var found: [Pack.Name: Files] = [:]
            for (file, size) in try await target.list("\(directory)/\($0)").files {
                let parts = file.split(separator: ".", maxSplits: 1)
                guard parts.count == 2, let name = Pack.Name(parts[0]), name.directory == $0,
                    let kind = Kind(rawValue: String(parts[1]))
                else { continue }
                found[name, default: Files(name: name)].kinds.append(kind)
                if kind == .pack { found[name]?.bytes = size }
                if kind == .index { found[name]?.indexBytes = size }
            }
            return found.values.compactMap(select)
        }.flatMap { $0 }
    }

    /// The packs that a backup may reuse once its claim is written.
    ///
    /// A listing is not atomic, so the marks are listed first. A mark that it misses is either
    /// gone after its pack, or new, and then the pruner will see the claim.
    func reusablePacks() async throws -> [Pack] {
        let retired = Set(try await list { $0.kinds.contains(.retired) ? $0.name : nil })
        return try await list { retired.contains($0.name) ? nil : $0.pack }
    }

    /// - Returns: Those of `packs` that lack a file, or have one of another size.
    func missing(of packs: [Pack]) async throws -> Set<Pack> {
        Set(packs).subtracting(try await list { $0.pack })
    }

    /// Throws if the store was deleted, or not copied with the backups.
    func requireAny() async throws {
        guard try await target.list(directory).directories.isEmpty else { return }
        throw BackupError.truncated(file: target.location.path(of: directory), detail: "is missing")
    }

    func missingError(_ pack: Pack) -> BackupError {
        .truncated(file: path(pack.name), detail: "or its index is missing or has the wrong size")
    }

    /// The mark is empty, so that a full target can still be pruned.
    func retire(_ name: Pack.Name) async throws {
        try await target.write(file(name, .retired), [])
    }

    /// - Parameter files: Of a retired pack.
    func remove(_ files: Files) async throws {
        for kind in Kind.allCases where kind == .retired || files.kinds.contains(kind) {
            try await target.remove(file(files.name, kind))
        }
    }

    func writeIndex(_ slots: [Pack.Slot], of name: Pack.Name) async throws -> Pack {
        var rows = ByteBuffer()
        for slot in slots {
            rows.write(slot.id)
            rows.writeMultipleIntegers(UInt32(slot.range.count), slot.crc32c)
        }
        let size = try await target.writeChecked(file(name, .index), label: "\(name)", rows)
        return Pack(name: name, bytes: slots.last?.range.upperBound ?? 0, indexBytes: size)
    }

    func slots(of pack: Pack) async throws -> [Pack.Slot] {
        var rows = try await target.readChecked(
            file(pack.name, .index), label: "\(pack.name)", bytes: pack.indexBytes,
            contentBytesMax: BackupLimits.packChunksMax * Pack.Slot.byteCount)
        var (slots, end) = ([Pack.Slot](), 0)
        while let id = rows.readChunkID(),
            let (size, checksum) = rows.readMultipleIntegers(as: (UInt32, UInt32).self),
            size <= ChunkRecord.bytesMax
        {
            slots.append(Pack.Slot(id: id, range: end..<end + Int(size), crc32c: checksum))
            end += Int(size)
        }
        guard end == pack.bytes, end <= UInt32.max else {
            throw BackupError.altered(file: path(pack.name), detail: "does not match its index")
        }
        return slots
    }

    /// Compares a record's checksum, and decrypts it if there are `secrets`.
    @discardableResult
    func check(
        _ record: ArraySlice<UInt8>, _ slot: Pack.Slot, of pack: Pack, secrets: BackupSecrets?
    ) throws(BackupError) -> ByteBuffer? {
        guard CRC32C.of(record) == slot.crc32c else {
            throw .altered(
                file: path(pack.name), detail: "does not match its checksum in chunk \(slot.id)")
        }
        guard let secrets else { return nil }
        let chunk = record.withUnsafeBytes { ChunkRecord.decrypt($0, of: slot.id, with: secrets) }
        guard let chunk else {
            throw .altered(
                file: path(pack.name), detail: "fails authentication in chunk \(slot.id)")
        }
        return chunk
    }
}
