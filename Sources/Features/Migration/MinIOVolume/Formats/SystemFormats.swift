import Core
import Foundation

/// A `format.json`: the deployment that a drive belongs to, and its place there.
struct DriveFormat: Equatable, Sendable {
    private struct Header: Decodable {
        struct Mode: Decodable { let version: String }

        let version: String
        let format: String
        let id: String?
        let xl, fs: Mode?
    }

    private struct Body: Decodable {
        struct Erasure: Decodable {
            let this: String
            let sets: [[String]]
        }

        let id: String?
        let xl: Erasure
    }

    let deploymentID: String
    let driveID: String
    /// The ids of all drives of its pool, by erasure set.
    let sets: [[String]]
    /// In its erasure set.
    let position: Int
    /// Objects are plain files, as in releases before mid-2022 that had one drive.
    let isFileSystem: Bool

    /// - Throws: ``VolumeRefusal`` for another format, and `VolumeFault` for a damaged file.
    init(_ bytes: ArraySlice<UInt8>, drive: String) throws {
        let damage = VolumeFault.invalid("format.json")
        guard let header = try? JSONDecoder().decode(Header.self, from: Data(bytes)) else {
            throw damage
        }
        let name = String(header.format.trimmingPrefix(VolumeLayout.reclaimedPrefix))
        isFileSystem = name == "fs"
        let mode = (isFileSystem ? header.fs : header.xl)?.version
        let known = ["fs": ["1", "2"], "xl": ["3"], "xl-single": ["3"]]
        guard header.version == "1", let mode, known[name]?.contains(mode) == true else {
            let version = mode.map { " \(header.version).\($0)" } ?? ""
            throw VolumeRefusal.unknownFormat(drive: drive, format: header.format + version)
        }
        if isFileSystem {
            // Releases before mid-2018 wrote no id.
            let id = header.id ?? "file-system"
            (deploymentID, driveID, sets, position) = (id, id, [[id]], 0)
            return
        }
        guard let body = try? JSONDecoder().decode(Body.self, from: Data(bytes)) else {
            throw damage
        }
        let all = Array(body.xl.sets.joined())
        guard let place = body.xl.sets.compactMap({ $0.firstIndex(of: body.xl.this) }).first,
            Set(all).count == all.count,
            body.xl.sets.allSatisfy({ (1...VolumeLimits.setDrives).contains($0.count) })
        else { throw damage }
        (deploymentID, driveID, sets) = (body.id ?? all[0], body.xl.this, body.xl.sets)
        position = place
    }
}

/// A `pool.bin`.
struct PoolList {
    /// The arguments of `minio server`, for each pool that has not been decommissioned.
    let commandLines: [String]

    init(_ bytes: [UInt8]) throws {
        commandLines = try MessagePack.Fields(systemFile: bytes)["pls"].elements().compactMap {
            let pool = try $0.fields()
            return try pool["dec"].fields()["cmp"].isTrue ? nil : try pool["cl"].bytes().text
        }
    }

    var commandLine: String { commandLines.joined(separator: " ") }

    /// With `--config`, MinIO records only a hash of the drives' addresses.
    var namesDrives: Bool { !commandLines.contains { $0.hasPrefix("hash:") } }

    var hasSeveralHosts: Bool {
        let hosts = commandLine.split(separator: " ").compactMap { word -> Substring? in
            guard word.hasPrefix("http://") || word.hasPrefix("https://"),
                let authority = word.split(separator: "/").dropFirst().first
            else { return nil }
            return authority.prefix { $0 != (authority.first == "[" ? "]" : ":") }
        }
        return Set(hosts).count > 1 || hosts.contains { $0.contains("{") }
    }
}

/// A `.healing.bin`: how far MinIO has filled a replaced drive. It stays afterwards since 2024-08.
struct HealingTracker {
    static let name = Array(".healing.bin".utf8)

    /// As in MinIO, a file that cannot be read counts as unfinished.
    private(set) var isFinished: Bool = false
    private(set) var hasFailures: Bool = false

    init(_ bytes: ArraySlice<UInt8>) {
        guard let fields = try? MessagePack(bytes).fields() else { return }
        isFinished = fields["Finished"].isTrue
        hasFailures = (try? fields["ItemsFailed"].integer()) ?? 0 != 0
    }
}

/// A `.metadata.bin`: the settings of a bucket.
struct BucketMetadata {
    /// By S3 subresource.
    static let fieldNames = [
        "policy": "PolicyConfigJSON", "notification": "NotificationConfigXML",
        "lifecycle": "LifecycleConfigXML", "object-lock": "ObjectLockConfigXML",
        "versioning": "VersioningConfigXML", "encryption": "EncryptionConfigXML",
        "tagging": "TaggingConfigXML", "replication": "ReplicationConfigXML",
        "quota": "QuotaConfigJSON",
    ]

    /// Releases before mid-2020 kept each in a file of its own, beside the `.metadata.bin`.
    static let fileNames = [
        "policy": "policy.json", "notification": "notification.xml", "lifecycle": "lifecycle.xml",
        "object-lock": "object-lock.xml", "encryption": "bucket-encryption.xml",
        "tagging": "tagging.xml", "replication": "replication.xml", "quota": "quota.json",
    ]
    /// Of those releases, for a lock without a default retention.
    static let lockFileName = "object-lock-enabled.json"
    static let enabledLock = Array(
        ("<ObjectLockConfiguration><ObjectLockEnabled>Enabled</ObjectLockEnabled>"
            + "</ObjectLockConfiguration>").utf8)

    let created: WallTime
    private(set) var documents: [String: [UInt8]]

    init(_ bytes: [UInt8]) throws {
        let fields = try MessagePack.Fields(systemFile: bytes)
        created = WallTime(milliseconds: Int64(try fields["Created"].time() / 1_000_000))
        documents = try Self.fieldNames.mapValues { Array(try fields[$0].bytes()) }
            .filter { !$0.value.isEmpty }
        if fields["LockEnabled"].isTrue, documents["object-lock"] == nil {
            documents["object-lock"] = Self.enabledLock
        }
        // MinIO keeps this element out of its responses.
        if let rules = documents["lifecycle"],
            let start = rules.firstRange(of: "<ExpiryUpdatedAt>".utf8),
            let end = rules[start.upperBound...].firstRange(of: "</ExpiryUpdatedAt>".utf8)
        {
            documents["lifecycle"]?.removeSubrange(start.lowerBound..<end.upperBound)
        }
    }
}

extension MessagePack.Fields {
    /// A format and a version of 16 bits each precede the map.
    fileprivate init(systemFile bytes: [UInt8]) throws {
        guard bytes.starts(with: [1, 0, 1, 0]) else { throw VolumeFault("unknown format version") }
        self = try MessagePack(bytes.dropFirst(4)).fields()
    }
}
