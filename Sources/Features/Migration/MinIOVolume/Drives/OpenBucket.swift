import Core
import Migration
import NIOCore

/// A bucket's directory on each drive, for the duration of one request. Blocks.
struct OpenBucket {
    typealias Member = (drive: Drive, directory: Directory)

    let name: String
    let staticKey: StaticKey
    /// Each has a quorum of members that are not healing.
    private(set) var sets: [(quorum: Int, members: [Member])] = []

    /// `nil` unless MinIO ran in file-system mode.
    var files: FileBucket? {
        guard let (drive, root) = sets.first?.members.first, drive.format.isFileSystem else {
            return nil
        }
        return FileBucket(name: name, drive: drive, root: root)
    }

    /// Checks afterwards that the drives are still there, so their loss never reads as absence.
    static func with<Value>(
        _ name: String, on sets: [ErasureSet], staticKey: StaticKey = StaticKey(bytes: nil),
        _ body: (OpenBucket) throws -> Value
    ) throws -> Value {
        var bucket = OpenBucket(name: name, staticKey: staticKey)
        for set in sets { try bucket.open(set) }
        let result = Result { try body(bucket) }
        do {
            for member in bucket.sets.flatMap(\.members) { _ = try bucket.open(member.drive) }
        } catch let fault as VolumeFault {
            throw SourceError.unavailable(fault.description)
        }
        return try result.get()
    }

    private func open(_ drive: Drive) throws -> Directory {
        guard let directory = try drive.open().child(Array(name.utf8)) else {
            throw VolumeFault("\(drive.path.printable)/\(name.printable) is missing")
        }
        return directory
    }

    private mutating func open(_ set: ErasureSet) throws {
        var (members, reason) = ([Member](), "")
        for drive in set.drives {
            do {
                members.append((drive, try open(drive)))
            } catch let fault as VolumeFault {
                reason = fault.description
            }
        }
        guard members.count(where: { !$0.drive.isHealing }) >= set.quorum else {
            throw SourceError.unavailable("too few of MinIO's drives are readable: \(reason)")
        }
        sets.append((set.quorum, members))
    }

    /// Calls `body` for each drive that has the directory.
    ///
    /// - Throws: Unless that succeeds on a quorum of each set.
    func forEachDirectory(at path: KeyDirectory, _ body: (Directory) throws -> Void) throws {
        for set in sets {
            var spare = set.members.count { !$0.drive.isHealing } - set.quorum
            for (drive, directory) in set.members {
                do {
                    try directory.descend(path.names).map(body)
                } catch let fault as VolumeFault {
                    if !drive.isHealing { spare -= 1 }
                    if spare < 0 { throw fault }
                }
            }
        }
    }

    /// From the newest version to the oldest. A key is looked for in every set.
    func history(of key: [UInt8], id: StoredID? = nil) throws -> [VersionQuorum.Decided] {
        if let files {
            guard id ?? .null == .null, let version = try files.version(of: key) else { return [] }
            return [(version, [(files.drive, version.shard)])]
        }
        guard let path = KeyDirectory(key: key) else { return [] }
        let versions = try sets.flatMap { set in
            var quorum = VersionQuorum(quorum: set.quorum)
            for (drive, root) in set.members {
                do {
                    let found = try root.descend(path.names).map {
                        try Self.versions(in: $0, of: drive, id: id)
                    }
                    quorum.add(found ?? [], drive: drive)
                } catch let fault as VolumeFault {
                    quorum.fault = fault
                }
            }
            return try quorum.decide()
        }
        return VersionQuorum.history(versions)
    }

    private static func versions(in directory: Directory, of drive: Drive, id: StoredID?) throws
        -> [StoredVersion]
    {
        guard let file = try directory.file(MetadataFile.name) else {
            guard let old = try directory.file(MetadataFile.legacyName) else { return [] }
            throw VolumeFault("\(old.path.printable) has an early MinIO's unsupported format")
        }
        do {
            guard let id else { return try MetadataFile(file).versions() }
            return try drive.indexes.versions(id: id, in: file)
        } catch let fault as VolumeFault {
            throw VolumeFault("\(file.path.printable) cannot be read: \(fault)")
        }
    }

    /// - Parameter version: `nil`: the current one.
    func object(_ key: [UInt8], version: VersionID?) throws -> LocatedObject {
        let id = version.flatMap { StoredID(text: $0.description) }
        guard version == nil || id != nil,
            let (stored, copies) = try history(of: key, id: id).first
        else { throw SourceError.notFound }
        let object = try VolumeObject(stored, bucket: name, key: key, staticKey: staticKey)
        if let fault = object?.fault ?? stored.fault { throw fault }
        guard let object else {
            throw SourceError.deleteMarker(stored.id.versionID, modified: stored.time)
        }
        return LocatedObject(object: object, bucket: name, key: key, copies: copies)
    }

    /// A small object of `.minio.sys`; `nil` if there is none.
    func contents(of key: String) throws -> [UInt8]? {
        do {
            let located = try object(Array(key.utf8), version: nil)
            let size = located.object.size
            guard size <= VolumeLimits.systemFileBytes else {
                throw VolumeFault("it has more than \(VolumeLimits.systemFileBytes) bytes")
            }
            var reader = ObjectReader(located, range: 0..<size)
            return Array(buffer: try reader.read(upTo: size))
        } catch SourceError.notFound {
            return nil
        }
    }
}
