import Core
import Foundation
import Messages
import Migration
import MinIO
import ObjectStore

/// The drives of a stopped MinIO, as the source of a migration.
package final class VolumeStore: SourceStore {
    package let layout: VolumeLayout
    let staticKey: StaticKey
    let checksETags: Bool
    private let rootCredentials: String?
    let pool = DiskPool()
    let folders = FolderCache()

    /// Does no I/O.
    ///
    /// - Parameter staticKey: The bytes of `MINIO_KMS_SECRET_KEY`.
    /// - Parameter checksETags: `false` if MinIO ran with `--no-compat`, which makes them random.
    /// - Parameter rootCredentials: `USER:PASSWORD`.
    package init(
        _ layout: VolumeLayout, staticKey: [UInt8]?, rootCredentials: String? = nil,
        checksETags: Bool = true
    ) {
        self.checksETags = checksETags
        self.rootCredentials = rootCredentials
        self.layout = layout
        self.staticKey = StaticKey(bytes: staticKey)
    }

    package var url: String { "minio-volume://\(layout.deploymentID)" }
    package var isMinIO: Bool { true }

    package func bucket(_ name: String) -> any ObjectSource {
        VolumeBucket(store: self, name: name)
    }

    package func buckets() async throws(SourceError) -> [SourceBucket] {
        try await withSystem { [self] system in
            try bucketNames().filter(hasDirectory).sorted().map { name in
                // Reading the bucket's settings reports the fault.
                let metadata = try VolumeFault.catching { try Self.metadata(of: name, in: system) }
                let created = (try? metadata.get())?.created
                return SourceBucket(name: name, created: created ?? WallTime(milliseconds: 0))
            }
        }
    }

    package func check(bucket: String) async throws(SourceError) {
        try await withBucket(bucket) { _ in }
    }

    package func document(
        _ subresource: String, of bucket: String, key: ObjectKey?, version: VersionID?
    ) async throws(SourceError) -> SourceDocument {
        guard key == nil, BucketMetadata.fieldNames[subresource] != nil else { return .unsupported }
        try await check(bucket: bucket)
        return try await withSystem { [layout] in
            let metadata = try Self.metadata(of: bucket, in: $0)
            // Since February 2024, MinIO ignores an early release's files beside a `.metadata.bin`
            // that has a date. Before, and so in file-system mode, those files override it.
            let isEarly = layout.isFileSystem || (metadata?.created.milliseconds ?? 0) == 0
            let early = isEarly ? try Self.ownFile(of: subresource, of: bucket, in: $0) : nil
            return (early ?? metadata?.documents[subresource]).map { .found($0) } ?? .absent
        }
    }

    private static func ownFile(of subresource: String, of bucket: String, in system: OpenBucket)
        throws -> [UInt8]?
    {
        guard let name = BucketMetadata.fileNames[subresource] else { return nil }
        if let document = try system.contents(of: "buckets/\(bucket)/\(name)"), !document.isEmpty {
            return document
        }
        guard subresource == "object-lock" else { return nil }
        let flag = try system.contents(of: "buckets/\(bucket)/\(BucketMetadata.lockFileName)")
        return flag?.text.contains("true") == true ? BucketMetadata.enabledLock : nil
    }

    /// The plaintext of a file under `.minio.sys/config`. Blocks.
    ///
    /// Releases from late 2019 to April 2021 encrypted it with the root credentials.
    func plaintext(of file: [UInt8], path: String) throws -> [UInt8] {
        do {
            return try staticKey.plaintext(of: file, path: path)
        } catch let fault as VolumeFault where fault == StaticKey.unknownFormat {
            guard let rootCredentials, let body = try? EncryptedBody(file) else { throw fault }
            let key: BodyKey
            do {
                key = try BodyKey(
                    body.scheme, salt: body.salt, secret: rootCredentials, argon2: Argon2.key)
            } catch {
                throw VolumeFault("decrypting it needs the package libargon2-1, and 64 MiB")
            }
            guard let plain = try? body.decrypted(with: key) else {
                throw VolumeFault("it is damaged, or encrypted with another root user and password")
            }
            return plain
        }
    }

    /// What MinIO has stored about a version and sends to clients as headers, unconverted.
    package func storedHeaders(of key: ObjectKey, version: VersionID, in bucket: String)
        async throws(SourceError) -> [String: [UInt8]]
    {
        try await withBucket(bucket) {
            try $0.object(key.bytes, version: version).object.version.metadata.filter {
                !$0.key.hasPrefix(StoredVersion.internalPrefix)
            }
        }
    }

    /// MinIO files open uploads under a hash of their key.
    package func uploads(in bucket: String, prefix: String?) -> SourceDocument { .unsupported }

    package func minIOQuota(of bucket: String) async throws(SourceError) -> SourceDocument {
        try await document("quota", of: bucket)
    }

    /// When the key's file, or a drive's `xl.meta` of it, last changed; 0 if there is none.
    package func changeTime(of key: ObjectKey, in bucket: String) async throws(SourceError)
        -> WallTime
    {
        try await withBucket(bucket) { bucket in
            var newest = try bucket.files?.changeTime(of: key.bytes) ?? 0
            if bucket.files == nil, let path = KeyDirectory(key: key.bytes) {
                try bucket.forEachDirectory(at: path) {
                    let time = try $0.status(of: MetadataFile.name)?.st_ctim.nanoseconds
                    newest = max(newest, time ?? 0)
                }
            }
            return WallTime(milliseconds: Int64(newest / 1_000_000))
        }
    }

    /// Deletes the files of all versions of a key, but not those of `KEY/…`. A second call
    /// completes an interrupted one. Not for file-system mode.
    ///
    /// - Returns: The size of the deleted files.
    package func remove(_ key: ObjectKey, from bucket: String) async throws(SourceError) -> Int {
        try await withBucket(bucket) {
            guard $0.files == nil else { throw SourceError.changed }
            return try KeyDirectory(key: key.bytes).map($0.remove) ?? 0
        }
    }

    /// Changes when the key's plain file is written or replaced. Empty if there is none.
    package func stamp(of key: ObjectKey, in bucket: String) async throws(SourceError) -> [Int] {
        guard layout.isFileSystem else { return [] }
        return try await withBucket(bucket) { try $0.files?.status(of: key.bytes)?.stamp ?? [] }
    }

    /// Deletes an object in file-system mode.
    ///
    /// - Parameters:
    ///   - listed: The object that has been verified.
    ///   - stamp: From before that verification.
    ///   - firstStart: When the take-over began.
    /// - Throws: `changed` if another program has written the file since.
    package func removeFile(
        _ key: ObjectKey, from bucket: String, listed: ProtoListedVersion, stamp: [Int],
        firstStart: WallTime
    ) async throws(SourceError) {
        try await withBucket(bucket) {
            guard let files = $0.files, let now = try? $0.object(key.bytes, version: nil).object,
                now.version.time.milliseconds == listed.modifiedMs, now.size == listed.size
            else { throw SourceError.changed }
            try files.markDirectories(
                above: key.bytes, unchangedSince: Int(firstStart.milliseconds) * 1_000_000)
            try files.remove(key.bytes, stamp: stamp)
        }
    }

    func withSystem<Value: Sendable>(
        _ body: @escaping @Sendable (OpenBucket) throws -> Value
    ) async throws(SourceError) -> Value {
        try await pool.run { try OpenBucket.with(Drive.systemName, on: self.layout.sets, body) }
    }

    func withBucket<Value: Sendable>(
        _ name: String, _ body: @escaping @Sendable (OpenBucket) throws -> Value
    ) async throws(SourceError) -> Value {
        guard Self.isBucketName(name) else { throw .missingBucket(name) }
        return try await pool.run { [self] in
            do {
                return try OpenBucket.with(name, on: layout.sets, staticKey: staticKey, body)
            } catch SourceError.unavailable(let reason) {
                // Settings without a directory are what `rm -r DRIVE/*` leaves, but MinIO does not.
                let isAbsent = try OpenBucket.with(Drive.systemName, on: layout.sets) {
                    try !hasDirectory(name) && Self.metadata(of: name, in: $0) == nil
                }
                throw isAbsent
                    ? SourceError.missingBucket(name) : .unavailable(reason)
            }
        }
    }

    /// MinIO serves directories with more names than S3 allows, but none that starts with a dot.
    private static func isBucketName(_ name: String) -> Bool {
        func isAlphanumeric(_ character: Character) -> Bool {
            character.isASCII && (character.isLetter || character.isNumber)
        }
        return (3...63).contains(name.utf8.count) && name.prefix(1).allSatisfy(isAlphanumeric)
            && name.allSatisfy { isAlphanumeric($0) || ".-_:".contains($0) }
    }

    private static func metadata(of bucket: String, in system: OpenBucket) throws -> BucketMetadata?
    {
        let path = "buckets/\(bucket)/.metadata.bin"
        do {
            return try system.contents(of: path).map(BucketMetadata.init)
        } catch let fault as VolumeFault {
            throw VolumeFault("\(Drive.systemName)/\(path): \(fault)")
        }
    }

    /// Those on any drive.
    private func bucketNames() throws -> Set<String> {
        var names: Set<String> = []
        for set in layout.sets {
            var witnesses = 0
            var reason = ""
            for drive in set.drives {
                do {
                    try drive.open().forEachEntry { name, type in
                        if type != S_IFREG, Self.isBucketName(name.text) { names.insert(name.text) }
                        guard names.count > VolumeLimits.buckets else { return }
                        throw SourceError.refused("MinIO has over \(VolumeLimits.buckets) buckets")
                    }
                    if !drive.isHealing { witnesses += 1 }
                } catch let fault as VolumeFault {
                    reason = fault.description
                }
            }
            guard witnesses >= set.quorum else { throw SourceError.unavailable(reason) }
        }
        // MinIO has never served a directory of that name.
        return layout.isFileSystem ? names.subtracting(["minio"]) : names
    }

    /// By the rule for versions: in doubt, the bucket exists.
    private func hasDirectory(_ name: String) throws -> Bool {
        try layout.sets.contains { set in
            var present = 0
            var absent = 0
            for drive in set.drives {
                switch try VolumeFault.catching({ try drive.open().child(Array(name.utf8)) }) {
                case .success(.some): present += 1
                case .success(nil) where !drive.isHealing: absent += 1
                default: continue
                }
            }
            return present >= set.quorum || absent < set.quorum
        }
    }
}
