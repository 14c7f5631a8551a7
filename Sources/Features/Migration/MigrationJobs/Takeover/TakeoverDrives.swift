import Core
import Foundation
import MinIOVolume

/// The files that a take-over reads and writes on MinIO's drives, other than objects. Blocking.
package struct TakeoverDrives: Sendable {
    /// MinIO holds no lock and keeps no file open. But each start, write and periodic probe changes
    /// its temporary directory.
    package struct Activity: Sendable {
        /// The last change on each drive, in milliseconds.
        package var times: Set<Int64> = []
        /// A MinIO that is idle or writing causes another change before this time.
        package var quietAtMs: Int64 = 0
    }

    package static let quietMillisecondsMax = TakeoverLimits.quietAfterWriteMs
    private static let formatPrefix = VolumeLayout.reclaimedPrefix
    private static let formatFile = "/.minio.sys/format.json"
    private static let reclaimsFile = "/.minio.sys/dstorage-reclaims"

    let paths: [String]
    private let recordFile: String
    private let trash: String

    package init(_ paths: [String], ownDirectory: String) {
        self.paths = paths
        (recordFile, trash) = ("/\(ownDirectory)/.takeover", "/\(ownDirectory)/.minio-removed")
    }

    private var files: FileManager { .default }

    private func text(_ path: String) -> String? {
        files.contents(atPath: path).map { String(decoding: $0, as: UTF8.self) }
    }

    // MARK: MinIO's activity

    package func activity() -> Activity {
        var activity = Activity()
        // MinIO renews that directory even on a drive that it then refuses.
        for drive in paths where text(drive + Self.formatFile)?.contains(Self.formatPrefix) == false
        {
            let directory = drive + "/.minio.sys/tmp/"
            let names = ((try? DataDirectory.files(in: directory)) ?? [])
            var times: [Int64] = []
            for name in ["."] + names.prefix(TakeoverLimits.temporaryFilesMax) {
                var status = stat()
                guard stat(directory + name, &status) == 0 else { continue }
                let time = Int64(
                    status.st_mtim.tv_sec &* 1_000 &+ status.st_mtim.tv_nsec / 1_000_000)
                let quiet =
                    status.st_mode & S_IFMT == S_IFREG
                    ? TakeoverLimits.quietAfterProbeMs : TakeoverLimits.quietAfterWriteMs
                activity.quietAtMs = max(activity.quietAtMs, time &+ quiet)
                times.append(time)
            }
            if let last = times.max() { activity.times.insert(last) }
        }
        return activity
    }

    /// Whether a MinIO in file-system mode holds its shared lock; `nil` if that cannot be tested.
    package func isLocked() -> Bool? {
        for drive in paths {
            let descriptor = open(drive + Self.formatFile, O_RDONLY | O_CLOEXEC)
            guard descriptor >= 0 else { continue }
            defer { close(descriptor) }
            if flock(descriptor, LOCK_EX | LOCK_NB) == 0 { return false }
            return errno == EWOULDBLOCK ? true : nil
        }
        return nil
    }

    /// Whether this node has served the volume, and MinIO has not run since.
    package func isKnown(_ activity: Activity) -> Bool {
        record().map { !$0.needsStart && $0.accounts(for: activity.times) } ?? false
    }

    // MARK: The record

    func record() -> TakeoverRecord? {
        paths.compactMap { files.contents(atPath: $0 + recordFile) }
            .compactMap { TakeoverRecord(encoded: Array($0)) }.max { $0.serial < $1.serial }
    }

    /// One drive is enough, so that the node outlasts a failed disk.
    func save(_ record: TakeoverRecord) throws {
        let bytes = try record.encoded()
        let results = paths.map { drive in
            Result { try DurableFile.replace(drive + recordFile, with: bytes) }
        }
        if results.allSatisfy({ (try? $0.get()) == nil }) { try results.first?.get() }
    }

    // MARK: Reclaiming

    /// 0 while MinIO's files are unchanged.
    func reclaims() -> Int {
        paths.compactMap { text($0 + Self.reclaimsFile) }.map { Int(UInt32($0) ?? 1) }.max() ?? 0
    }

    /// Keeps MinIO from serving the volume without the objects that are about to be deleted.
    func lockOutMinIO(of paths: [String], reclaims: Int) throws {
        for drive in paths {
            let path = drive + Self.formatFile
            guard let data = files.contents(atPath: path),
                var fields = try JSONSerialization.jsonObject(with: data) as? [String: Any],
                let format = fields["format"] as? String
            else { throw MigrationFault(.permanent, "cannot read \(path): mount that drive") }
            if format.hasPrefix(Self.formatPrefix) { continue }
            fields["format"] = Self.formatPrefix + format
            let bytes = Array(try JSONSerialization.data(withJSONObject: fields))
            try DurableFile.replace(path, with: bytes, mode: 0o644)
        }
        for drive in paths {
            try DurableFile.replace(
                drive + Self.reclaimsFile, with: Array("\(reclaims)".utf8), mode: 0o644)
        }
    }

    struct Intent: Codable {
        let bucket: String
        let key: [UInt8]
    }

    private var intentDirectory: String {
        (paths.first { areMounted([$0]) } ?? paths.first ?? "") + "/.minio.sys/dstorage-removing"
    }

    /// Not synced: if a power loss takes it, a later reclaim only reports the key's remains.
    ///
    /// - Returns: Its path.
    func writeIntent(bucket: String, key: [UInt8]) throws -> String {
        try files.createDirectory(atPath: intentDirectory, withIntermediateDirectories: true)
        let path = "\(intentDirectory)/\(UUID())"
        try JSONEncoder().encode(Intent(bucket: bucket, key: key)).write(to: URL(filePath: path))
        return path
    }

    /// Without those that are incomplete, whose removal has not begun.
    func intents() throws -> [Intent] {
        guard files.fileExists(atPath: intentDirectory) else { return [] }
        return try DataDirectory.files(in: intentDirectory)
            .compactMap { files.contents(atPath: "\(intentDirectory)/\($0)") }
            .compactMap { try? JSONDecoder().decode(Intent.self, from: $0) }
    }

    func dropIntents() throws {
        if files.fileExists(atPath: intentDirectory) {
            try files.removeItem(atPath: intentDirectory)
        }
    }

    func areMounted(_ paths: [String]) -> Bool {
        paths.allSatisfy { text($0 + Self.formatFile) != nil }
    }

    /// Removes the empty directories in a bucket's.
    ///
    /// - Returns: A file that remains.
    func removeDirectories(of bucket: String) throws -> String? {
        // The length of a path limits the depth.
        func prune(_ path: String) throws -> String? {
            if rmdir(path) == 0 || errno == ENOENT { return nil }
            guard errno == ENOTEMPTY else { return path }
            for name in try DataDirectory.files(in: path) {
                if let file = try prune("\(path)/\(name)") { return file }
            }
            return rmdir(path) == 0 ? nil : path
        }
        let roots = paths.map { "\($0)/\(bucket)" }.filter { files.fileExists(atPath: $0) }
        return try roots.flatMap { root in
            try DataDirectory.files(in: root).compactMap { try prune("\(root)/\($0)") }
        }.first
    }

    /// The first trash directory commits it, and ``finishRemoval()`` completes it after a crash.
    func removeMetadata(buckets: [String] = []) throws {
        for drive in paths where files.fileExists(atPath: drive + Self.reclaimsFile) {
            try files.createDirectory(atPath: drive + trash, withIntermediateDirectories: true)
            // An empty directory that MinIO's metadata does not name would become a bucket.
            let named = (try? DataDirectory.files(in: drive + "/.minio.sys/buckets")) ?? []
            for name in buckets + named { rmdir("\(drive)/\(name)") }
            try files.moveItem(atPath: drive + "/.minio.sys", toPath: drive + trash + "/metadata")
            try DurableFile.syncDirectory(drive)
        }
        for path in paths.map({ $0 + recordFile }) + paths.map({ $0 + trash })
        where files.fileExists(atPath: path) {
            try files.removeItem(atPath: path)
        }
    }

    package func finishRemoval() throws {
        if paths.contains(where: { files.fileExists(atPath: $0 + trash) }) { try removeMetadata() }
    }

    // MARK: Space

    /// Of a file, or of a directory with all below it. What cannot be read counts as empty.
    static func allocatedBytes(_ path: String) -> Int {
        var status = stat()
        guard lstat(path, &status) == 0 else { return 0 }
        let names = status.st_mode & S_IFMT == S_IFDIR ? try? DataDirectory.files(in: path) : nil
        return (names ?? []).reduce(Int(status.st_blocks) * 512) {
            $0 + allocatedBytes("\(path)/\($1)")
        }
    }

    /// What each drive can take before one reaches its reserve.
    func spareBytes() -> Int {
        let systems = paths.compactMap { path -> statvfs? in
            var status = statvfs()
            return statvfs(path, &status) == 0 && status.f_blocks > 0 ? status : nil
        }
        return systems.map { status in
            let capacity = Int(clamping: status.f_blocks &* status.f_frsize)
            let free = Int(clamping: status.f_bavail &* status.f_frsize)
            let sharers = systems.count { $0.f_fsid == status.f_fsid }
            return (free - TakeoverLimits.reserveBytes(capacity: capacity)) / sharers
        }.min() ?? .max
    }
}
