import Core
import Foundation
import Migration
import ObjectStore

/// The drives of a stopped MinIO, as the source of a migration.
package final class VolumeStore: SourceStore {
    package let layout: VolumeLayout
    let staticKey: StaticKey
    let checksETags: Bool
    let pool = DiskPool()
    let folders = FolderCache()

    /// Does no I/O.
    ///
    /// - Parameter staticKey: The bytes of `MINIO_KMS_SECRET_KEY`.
    /// - Parameter checksETags: `false` if MinIO ran with `--no-compat`, which makes them random.
    package init(_ layout: VolumeLayout, staticKey: [UInt8]?, checksETags: Bool = true) {
        self.checksETags = checksETags
        (self.layout, self.staticKey) = (layout, StaticKey(bytes: staticKey))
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
        return try await withSystem {
            try Self.metadata(of: bucket, in: $0)?.documents[subresource].map { .found($0) }
                ?? .absent
        }
    }

    /// MinIO files open uploads under a hash of their key.
    package func uploads(in bucket: String, prefix: String?) -> SourceDocument { .unsupported }

    package func minIOQuota(of bucket: String) async throws(SourceError) -> SourceDocument {
        try await document("quota", of: bucket)
    }

    /// When a drive's `xl.meta` of the key last changed; 0 if there is none.
    package func changeTime(of key: ObjectKey, in bucket: String) async throws(SourceError)
        -> WallTime
    {
        try await withBucket(bucket) { bucket in
            var newest: Int64 = 0
            if let path = KeyDirectory(key: key.bytes) {
                try bucket.forEachDirectory(at: path) {
                    guard let time = try $0.status(of: MetadataFile.name)?.st_ctim else { return }
                    newest = max(newest, Int64(time.tv_sec &* 1_000 &+ time.tv_nsec / 1_000_000))
                }
            }
            return WallTime(milliseconds: newest)
        }
    }

    /// Deletes the files of all versions of a key, but not those of `KEY/…`. A second call
    /// completes an interrupted one.
    ///
    /// - Returns: The size of the deleted files.
    package func remove(_ key: ObjectKey, from bucket: String) async throws(SourceError) -> Int {
        try await withBucket(bucket) { try KeyDirectory(key: key.bytes).map($0.remove) ?? 0 }
    }

    func withSystem<Value: Sendable>(
        _ body: @escaping @Sendable (OpenBucket) throws -> Value
    ) async throws(SourceError) -> Value {
        try await pool.run { try OpenBucket.with(Drive.systemName, on: self.layout.sets, body) }
    }

    func withBucket<Value: Sendable>(
        _ name: String, _ body: @escaping @Sendable (OpenBucket) throws -> Value
    ) async throws(SourceError) -> Value {
        guard Self.isBucketName(name) else { throw .refused(SourceBucket.absence(of: name)) }
        return try await pool.run { [self] in
            do {
                return try OpenBucket.with(name, on: layout.sets, staticKey: staticKey, body)
            } catch SourceError.unavailable(let reason) {
                // Settings without a directory are what `rm -r DRIVE/*` leaves, but MinIO does not.
                let isAbsent = try OpenBucket.with(Drive.systemName, on: layout.sets) {
                    try !hasDirectory(name) && Self.metadata(of: name, in: $0) == nil
                }
                throw isAbsent
                    ? SourceError.refused(SourceBucket.absence(of: name)) : .unavailable(reason)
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
            var (witnesses, reason) = (0, "")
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
        return names
    }

    /// By the rule for versions: in doubt, the bucket exists.
    private func hasDirectory(_ name: String) throws -> Bool {
        try layout.sets.contains { set in
            var (present, absent) = (0, 0)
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
