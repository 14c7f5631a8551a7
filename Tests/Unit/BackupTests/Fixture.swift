import BackupJobs
import Core
import Foundation
import NIOCore
import Synchronization

@testable import Backup

/// A temporary directory, removed with its last reference.
final class Fixture: Sendable {
    static let key = [UInt8](1...32)

    let path = NSTemporaryDirectory() + "backup-tests-" + UUID().uuidString

    deinit { try? FileManager.default.removeItem(atPath: path) }

    var location: BackupLocation { .directory(path + "/target") }
    var target: DirectoryTarget { DirectoryTarget(path: "\(location)") }
    var names: [String] {
        ((try? FileManager.default.subpathsOfDirectory(atPath: "\(location)")) ?? []).sorted()
    }

    @discardableResult
    func write(_ source: FakeSource, leftovers: [BackupID] = []) async throws -> BackupManifest {
        try await source.job(to: target, leftovers: leftovers).run()
    }

    func open(_ id: BackupID? = nil) async throws -> StoredBackup {
        try await StoredBackup.open(location, id: id, s3: S3TargetSettings())
    }

    func edit(_ name: String, _ change: (inout [UInt8]) -> Void) throws {
        let url = URL(fileURLWithPath: location.path(of: name))
        var bytes = Array(try Data(contentsOf: url))
        change(&bytes)
        try Data(bytes).write(to: url)
    }

    /// The snapshots of the newest backup, as a restore reads them.
    func restore(keys: [[UInt8]] = [key]) async throws -> [[UInt8]] {
        let reader = try await open().authenticate(with: keys)
        var snapshots: [[UInt8]] = []
        for file in reader.manifest.files {
            try await reader.extract(file, to: path + "/restored") { _, _ in }
            snapshots.append(Array(try Data(contentsOf: URL(fileURLWithPath: path + "/restored"))))
        }
        return snapshots
    }
}

/// A cluster with one data range and the system range.
final class FakeSource: BackupSource {
    struct Options {
        var dataBytes = 2 * BackupLimits.blockBytes + 1000
        var cluster: UInt64 = 1
        var featureVersion = FeatureVersion.current
        var appliedIndex: UInt64 = 7
        var createdMilliseconds: Int64 = 1
        var ownsTarget = false
        var failsToComplete = false
        /// Changes the stream on its way.
        var transit: @Sendable ([BackupEvent]) -> [BackupEvent] = { $0 }
    }

    let id: BackupID
    let snapshots: [[UInt8]]
    let outcome = Mutex("")
    private let options: Options

    init(second: Int64 = 0, _ configure: (inout Options) -> Void = { _ in }) {
        var options = Options()
        configure(&options)
        self.options = options
        id = BackupID(
            at: WallTime(milliseconds: 1_700_000_000_000 + second * 1000), random: .system)
        let pattern = Randomness.system.bytes(4099)
        let data = Array(repeating: pattern, count: options.dataBytes / 4099 + 1).flatMap { $0 }
        snapshots = [Array(data.prefix(options.dataBytes)), Array("the system range".utf8)]
    }

    func job(to target: any BackupTarget, leftovers: [BackupID] = []) -> BackupJob {
        BackupJob(
            source: self, target: target, leftovers: leftovers, progress: { _, _, _ in },
            warn: { _, _ in })
    }

    func hasObject(bucket: String, key: String) -> Bool { options.ownsTarget }
    func renewLease() {}
    func fail(reason: String) { outcome.withLock { $0 = "failed" } }

    func complete(bytes: Int) throws {
        if options.failsToComplete { throw BackupError.source("no quorum") }
        outcome.withLock { $0 = "complete" }
    }

    func stream(_ emit: @escaping @Sendable (BackupEvent) async throws -> Void) async throws {
        for event in options.transit(try events()) { try await emit(event) }
    }

    func events() throws -> [BackupEvent] {
        let key = BackupKey(Fixture.key)
        var manifest = BackupManifest(
            id: id, cluster: ClusterID(high: 0, low: options.cluster), clusterName: "test",
            createdMilliseconds: options.createdMilliseconds, isScheduled: false,
            featureVersion: options.featureVersion,
            version: "9.9.9", incarnation: 2, timeline: 3, key: key)
        var events: [BackupEvent] = [.waiting]
        for (range, snapshot) in zip([RangeID(rawValue: 1), .system], snapshots) {
            var encryptor = SnapshotEncryptor(
                key: key, range: range, appliedIndex: options.appliedIndex, bytes: snapshot.count,
                random: .system)
            events.append(.file(range, snapshotBytes: snapshot.count))
            for start in stride(from: 0, to: snapshot.count, by: 100_000) {
                let piece = ByteBuffer(bytes: snapshot[start...].prefix(100_000))
                events += try encryptor.add(piece).map(BackupEvent.data)
            }
            manifest.files.append(try encryptor.finish())
        }
        return events + [.manifest(try ManifestFile.encode(manifest, key: key))]
    }
}

/// The name of the error's case, or `none`.
func cause(_ body: () async throws -> Void) async -> String {
    do {
        try await body()
        return "none"
    } catch {
        return Mirror(reflecting: error).children.first?.label ?? "\(error)"
    }
}
