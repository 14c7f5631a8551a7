import BackupJobs
import Core
import Foundation
import NIOCore
import Testing

@testable import Backup

/// A scheduled backup whose one data range is stored as layers.
private struct LayeredSource: BackupSource {
    let id: BackupID
    let snapshot: [UInt8]
    let policy: IncrementalPlan.Policy
    var key = Fixture.key
    /// Runs when the base has been chosen, and again when the layer is written.
    var meanwhile: @Sendable (_ isWritten: Bool) async throws -> Void = { _ in }

    func hasObject(bucket: String, key: String) -> Bool { false }
    func renewLease() {}
    func fail(reason: String) {}
    func complete(bytes: Int) {}

    func stream(_ emit: @escaping @Sendable (BackupEvent) async throws -> Void) async throws {
        let (key, range) = (BackupKey(key), RangeID(rawValue: 1))
        var manifest = BackupManifest(
            id: id, cluster: ClusterID(high: 0, low: 1), clusterName: "test",
            createdMilliseconds: 1,
            isScheduled: true, featureVersion: FeatureVersion.current, version: "9", incarnation: 2,
            timeline: 3, key: key)
        let plan = try await IncrementalPlan(policy, for: manifest, key: key)
        try await meanwhile(false)
        try await emit(.layer(range, bytes: 0))
        let writer = try await plan.writer(
            of: range, appliedIndex: 1, bytes: snapshot.count, source: "c1")
        for start in stride(from: 0, to: snapshot.count, by: 100_000) {
            _ = try await writer.add(ByteBuffer(bytes: snapshot[start...].prefix(100_000)))
        }
        manifest.files.append(try await writer.finish())
        try await meanwhile(true)
        var encryptor = SnapshotEncryptor(
            key: key, range: .system, appliedIndex: 1, bytes: 1, random: .system)
        try await emit(.file(.system, snapshotBytes: 1))
        for block in try encryptor.add(ByteBuffer(bytes: [7])) { try await emit(.data(block)) }
        manifest.files.append(try encryptor.finish())
        try await emit(.manifest(try ManifestFile.encode(manifest, key: key)))
    }
}

@Suite final class LayerTests {
    private let fixture = Fixture()
    private var snapshot = Randomness.system.bytes(300 * 4096)
    private var ids: [BackupID] = []

    private var layers: [String] { fixture.names.filter { $0.hasSuffix(".layer") } }

    /// - Returns: The pages in each layer of the new backup, which it has restored.
    @discardableResult
    private func backUp(
        changing pages: some Sequence<Int> = [0], keep: Int = 7,
        _ configure: (inout LayeredSource) -> Void = { _ in }
    ) async throws -> [Int] {
        for page in pages { snapshot[page * 4096 + 99] &+= 1 }
        var source = LayeredSource(
            id: BackupID(
                at: WallTime(milliseconds: Int64(1_700_000_000 + ids.count) * 1000), random: .system
            ),
            snapshot: snapshot,
            policy: try #require(.init(target: fixture.target, snapshotBytesMin: 1, keep: keep)))
        configure(&source)
        ids.append(source.id)
        let manifest = try await BackupJob(source: source, target: fixture.target) { _, _ in }.run()
        #expect(try await fixture.restore(keys: [source.key]) == [snapshot, [7]])
        let chain = try #require(manifest.files[0].layers?.chain)
        return [chain[0].bytes / 4096]
            + chain.dropFirst().map { $0.bytes / LayerPatcher.recordBytes }
    }

    @Test func `only changed pages are written, as the file grows and shrinks`() async throws {
        #expect(try await backUp() == [300])
        #expect(try await backUp(changing: 100..<170) == [300, 70])
        #expect(try await backUp(changing: []) == [300, 70])
        snapshot.removeLast(150 * 4096)
        #expect(try await backUp(changing: [149]) == [300, 70, 1])
        snapshot += [UInt8](repeating: 0, count: 200 * 4096)
        #expect(try await backUp(changing: []) == [300, 70, 1, 200])
    }

    @Test func `a chain ends before all kept backups share it, and when it has doubled`()
        async throws
    {
        for chain in [[300], [300, 1], [300]] { #expect(try await backUp(keep: 3) == chain) }
        #expect(try await backUp(changing: 0..<300) == [300, 300])
        #expect(try await backUp() == [300])
        #expect(IncrementalPlan.Policy(target: fixture.target, snapshotBytesMin: 1, keep: 2) == nil)
    }

    @Test func `a layer stays while any backup needs it`() async throws {
        for _ in 0..<3 { try await backUp() }
        for id in ids[..<2] { try await fixture.target.removeBackup(id) }
        #expect(try await PackPruner(fixture.target).run() == 0)
        #expect(try await backUp(keep: 4) == [300])
        try await fixture.target.removeBackup(ids[2])
        #expect(try await PackPruner(fixture.target).run() > 302 * 4096)
        #expect(layers.count == 1)
        let own = BackupLocation.directory(fixture.location.path(of: "\(ids[3])"))
        let backup = try await StoredBackup.open(own, s3: S3TargetSettings())
        try await backup.verifyChecksum(of: backup.manifest.files[0]) { _, _ in }
    }

    @Test(arguments: [false, true])
    func `a base that is deleted and pruned during a backup costs no data`(isWritten: Bool)
        async throws
    {
        try await backUp()
        let (target, base) = (fixture.target, ids[0])
        let chain = try await backUp { source in
            source.meanwhile = {
                guard $0 == isWritten else { return }
                try await target.removeBackup(base)
                #expect(
                    await cause { _ = try await PackPruner(target).run() }
                        == (isWritten ? "dataInUse" : "none"))
            }
        }
        #expect(chain == (isWritten ? [300, 1] : [300]))
    }

    @Test func `a damaged layer fails verification, and no backup builds on it afterwards`()
        async throws
    {
        for _ in 0..<2 { try await backUp() }
        try fixture.edit(layers[1]) { $0[50] ^= 1 }
        #expect(await cause { _ = try await fixture.restore() } == "altered")
        let backup = try await fixture.open()
        #expect(
            await cause {
                try await backup.verifyChecksum(of: backup.manifest.files[0]) { _, _ in }
            } == "altered")
        #expect(try await backUp() == [300])
    }

    @Test func `a backup to a directory finds a damaged layer by itself`() async throws {
        try await backUp()
        try fixture.edit(layers[0]) { $0[50] ^= 1 }
        #expect(try await backUp() == [300])
    }

    @Test func `a renamed backup keeps its layers, and opens through a link`() async throws {
        try await backUp()
        let (kept, link) = (fixture.location.path(of: "kept"), fixture.location.path(of: "a/link"))
        try FileManager.default.moveItem(
            atPath: fixture.location.path(of: "\(ids[0])"), toPath: kept)
        #expect(try await PackPruner(fixture.target).run() == 0)
        try await fixture.target.write("a/manifest", [1])
        try FileManager.default.createSymbolicLink(atPath: link, withDestinationPath: kept)
        let backup = try await StoredBackup.open(.directory(link), s3: S3TargetSettings())
        try await backup.verifyChecksum(of: backup.manifest.files[0]) { _, _ in }
        try await fixture.target.remove("kept/manifest")
        #expect(try await PackPruner(fixture.target).run() > 300 * 4096)
    }

    @Test func `nothing is pruned while a renamed backup has a damaged manifest`() async throws {
        try await backUp()
        try FileManager.default.moveItem(
            atPath: fixture.location.path(of: "\(ids[0])"),
            toPath: fixture.location.path(of: "kept"))
        try fixture.edit("kept/manifest") { $0[40] ^= 1 }
        #expect(await cause { _ = try await PackPruner(fixture.target).run() } == "refused")
        try fixture.edit("kept/manifest") { $0[40] ^= 1 }
        let kept = BackupLocation.directory(fixture.location.path(of: "kept"))
        let backup = try await StoredBackup.open(kept, s3: S3TargetSettings())
        try await backup.verifyChecksum(of: backup.manifest.files[0]) { _, _ in }
    }

    @Test func `missing layers, damaged digests and a new key lead to a whole copy`() async throws {
        try await backUp()
        try await fixture.target.remove(layers[0])
        #expect(await cause { _ = try await fixture.open() } == "truncated")
        #expect(try await backUp() == [300])
        try fixture.edit("\(ids[1])/\(LayerWriter.digestsName(of: 1))") { $0[0] ^= 1 }
        #expect(try await backUp() == [300, 300])
        #expect(try await backUp() == [300])
        #expect(try await backUp { $0.key = [UInt8](2...33) } == [300])
    }

    @Test func `a layer that vanishes during a backup fails it`() async throws {
        try await backUp()
        let (target, first) = (fixture.target, layers[0])
        let outcome = await cause {
            try await backUp { $0.meanwhile = { if $0 { try await target.remove(first) } } }
        }
        #expect(outcome == "truncated")
        #expect(!fixture.names.contains("\(ids[1])"))
    }
}
