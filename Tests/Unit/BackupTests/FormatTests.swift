import Core
import Foundation
import NIOCore
import Testing

@testable import Backup

struct FormatTests {
    private static let block = BackupLimits.blockBytes
    private let fixture = Fixture()

    private func restoring(keys: [[UInt8]] = [Fixture.key]) async -> String {
        await cause { _ = try await fixture.restore(keys: keys) }
    }

    @Test(arguments: [1, block - 1, block, block + 1, 16 * block, 17 * block + 5])
    func `snapshots of any size are restored byte for byte`(bytes: Int) async throws {
        let source = FakeSource { $0.dataBytes = bytes }
        let manifest = try await fixture.write(source)
        #expect(try await fixture.restore() == source.snapshots)
        #expect(try await fixture.open().manifest == manifest)
        #expect(source.outcome.withLock { $0 } == "complete")
    }

    @Test func `files are encrypted, each time with a different key`() async throws {
        var contents: [[UInt8]] = []
        for second: Int64 in [0, 1] {
            let id = try await fixture.write(FakeSource(second: second)).id
            try fixture.edit("\(id)/system.db.enc") { contents.append($0) }
        }
        #expect(contents[0].prefix(16) != contents[1].prefix(16))
        #expect(!contents[0].starts(with: "the system range".utf8))
    }

    @Test func `any listed key decrypts a backup, and no other`() async throws {
        try await fixture.write(FakeSource())
        let other = [UInt8](2...33)
        #expect(await restoring(keys: [other, Fixture.key]) == "none")
        #expect(await restoring(keys: [other]) == "wrongKey")
    }

    @Test(arguments: ["range-1.db.enc", "system.db.enc", "manifest"])
    func `a truncated file is refused`(name: String) async throws {
        let id = try await fixture.write(FakeSource()).id
        try fixture.edit("\(id)/\(name)") { $0.removeLast() }
        #expect(await restoring() == "truncated")
        try fixture.edit("\(id)/\(name)") { $0 = [] }
        #expect(await restoring() == "truncated")
        try await fixture.target.remove("\(id)/\(name)")
        #expect(await restoring() == "truncated")
    }

    @Test func `a flipped bit is detected with and without the key`() async throws {
        let id = try await fixture.write(FakeSource()).id
        try fixture.edit("\(id)/range-1.db.enc") { $0[Self.block + 99] ^= 1 }
        #expect(await restoring() == "altered")
        #expect(!FileManager.default.fileExists(atPath: fixture.path + "/restored"))
        let backup = try await fixture.open()
        let file = backup.manifest.files[0]
        #expect(await cause { try await backup.verifyChecksum(of: file) { _, _ in } } == "altered")
    }

    @Test func `reordered blocks fail authentication`() async throws {
        let id = try await fixture.write(FakeSource()).id
        let size = BackupLimits.encryptedBlockBytes
        try fixture.edit("\(id)/range-1.db.enc") {
            $0 = Array($0[size..<2 * size] + $0[..<size] + $0[(2 * size)...])
        }
        let error = await #expect(throws: BackupError.self) { try await fixture.restore() }
        #expect(error?.description.contains("fails authentication in block 0") == true)
    }

    @Test func `a file from another backup fails authentication`() async throws {
        let old = try await fixture.write(FakeSource()).id
        let new = try await fixture.write(FakeSource(second: 1)).id
        var stale: [UInt8] = []
        try fixture.edit("\(old)/system.db.enc") { stale = $0 }
        try fixture.edit("\(new)/system.db.enc") { $0 = stale }
        #expect(await restoring() == "altered")
    }

    @Test func `every changed byte of a manifest is detected without the key`() throws {
        guard case .manifest(let bytes) = try FakeSource().events().last else {
            throw BackupError.source("no manifest")
        }
        for index in bytes.indices {
            var changed = bytes
            changed[index] ^= 2
            #expect(throws: BackupError.self) { try ManifestFile(changed, path: "manifest") }
        }
    }

    private func rewriteManifest(of id: BackupID, _ old: String, _ new: String) throws {
        try fixture.edit("\(id)/manifest") { bytes in
            bytes = Array(
                String(decoding: bytes.dropLast(72), as: UTF8.self).replacing(old, with: new).utf8)
            bytes += "sha256 \(Hex.encode(Digest.of(bytes, .sha256)))\n".utf8
        }
    }

    @Test func `an edited manifest with a matching checksum fails authentication`() async throws {
        let id = try await fixture.write(FakeSource()).id
        try rewriteManifest(of: id, "\"test\"", "\"other\"")
        #expect(try await fixture.open().manifest.clusterName == "other")
        #expect(await restoring() == "altered")
    }

    @Test func `newer formats and feature versions are refused`() async throws {
        let id = try await fixture.write(FakeSource { $0.featureVersion += 1 }).id
        #expect(await restoring() == "newerFeatureVersion")
        try rewriteManifest(of: id, "dstorage-backup 1", "dstorage-backup 2")
        #expect(await restoring() == "newerFormat")
    }

    @Test func `frames survive any fragmentation`() throws {
        let events = try FakeSource { $0.dataBytes = 50 }.events() + [.failure("why")]
        var (buffer, decoded) = (ByteBuffer(), [BackupEvent]())
        for byte in events.flatMap(\.frame).flatMap(\.readableBytesView) {
            buffer.writeInteger(byte)
            if let event = try BackupEvent.take(from: &buffer) { decoded.append(event) }
        }
        #expect(decoded == events)
        var page = ByteBuffer(string: "<html>")
        #expect(throws: BackupError.self) { try BackupEvent.take(from: &page) }
    }

    @Test(arguments: ["", "s3://", "s3://UPPER/x", "s3://bucket/../x", "s3:/x", "gs://b", "a\nb"])
    func `bad locations are refused`(text: String) {
        #expect(throws: BackupError.self) { try BackupLocation(text) }
    }

    @Test func `locations are normalized, and IDs sort by time`() throws {
        #expect(try BackupLocation("s3://bucket//a/b/") == .s3(bucket: "bucket", prefix: "a/b"))
        #expect(try BackupLocation("/a/./b/") == .directory("/a/b"))
        let ids = [9, 10, 999, 1000].map {
            BackupID(at: WallTime(milliseconds: $0), random: .system)
        }
        #expect(ids == ids.sorted())
        #expect(ids.allSatisfy { BackupID("\($0)") == $0 })
        #expect(BackupID("../\(ids[0])") == nil)
    }
}
