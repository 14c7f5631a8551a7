import Core
import Foundation
import Messages
import ObjectStoreModel
import S3
import Synchronization
import Testing

@testable import Migration
@testable import SourceListing
@testable import ObjectStore

@Suite(.timeLimit(.minutes(2))) struct ImportPartsTests {
    private struct Attachments: KMSKeySource, ImportDirectory {
        func generate(_ options: KMSOptions, for _: ObjectAddress) throws(S3Error) -> KMSDataKey {
            try key(options.keyID?.name ?? "")
        }

        func decrypt(_ stored: KMSInfo, of _: ObjectAddress, isWrite _: Bool) throws(S3Error)
            -> KMSDataKey
        {
            try key(stored.key.name)
        }

        private func key(_ name: String) throws(S3Error) -> KMSDataKey {
            guard name == "known", let key = KMSDataKey(pattern(32), name: name, ciphertext: "c")
            else { throw S3Error(.kmsNotFound) }
            return key
        }

        func source(of _: BucketInfo, migration _: UInt64) throws(ObjectStoreError)
            -> any ObjectSource
        {
            throw .noSuchBucket
        }
    }

    private let bytes = pattern(30_000)

    @Test func `parts keep their numbers, boundaries and checksums`() async throws {
        let it = try await ImportFixture()
        let sums = [bytes[..<20_000], bytes[20_000...], []].map { checksum(Array($0), .sha256) }
        let composite = ObjectChecksum(
            algorithm: .sha256, value: checksum(Array(sums.joined()), .sha256), isComposite: true)
        it.source.put("k", bytes, partSizes: [20_000, 10_000, 0]) {
            $0.parts = $0.parts.map { SourcePart(number: 3 * $0.number, size: $0.size) }
            $0.object.head.checksum = composite.proto
        }
        // No part can finish before another has begun.
        it.before { if $0.kind == .read { try await ImportFixture.wait { it.reads.count == 2 } } }
        #expect(try await it.pass().failures.isEmpty)
        it.before(nil)
        try await it.expectEqual()
        let part = try await it.head("k", part: 6)
        #expect(part.range == 20_000..<30_000 && part.partChecksum?.value == sums[1])
        #expect(part.info.checksum == composite && part.info.partCount == 3)
        #expect(try await it.bytes("k") == bytes)
    }

    @Test func `a CRC of the whole that is reported as composite is recognized`() async throws {
        let it = try await ImportFixture()
        let sum = ObjectChecksum(algorithm: .crc32, value: checksum([1, 2], .crc32))
        it.source.put("k", [1, 2], partSizes: [1, 1]) {
            $0.object.head.checksum = sum.proto
            $0.object.head.checksum.isComposite = true
        }
        try await it.pass()
        #expect(try await it.head("k").info.checksum == sum)
    }

    enum FollowUp: CaseIterable { case resumed, replaced, deleted, ended }

    @Test(arguments: FollowUp.allCases)
    func `an interrupted upload is continued or aborted`(_ sequel: FollowUp) async throws {
        let it = try await ImportFixture(versioned: false)
        it.source.put("k", [1, 2, 3], partSizes: [1, 1, 1])
        it.before { if $0.range == 2..<3 { throw SourceError.refused("expired") } }
        await #expect(throws: SourceError.refused("expired")) { try await it.pass(concurrency: 1) }
        #expect(try await it.uploadCount() == 1)
        #expect(try await it.ids("k").isEmpty)
        it.before(nil)
        it.clocks.time.advance(by: 1)
        switch sequel {
        case .resumed:
            try await it.pass()
            #expect(it.reads.map(\.range) == [2..<3])
            #expect(try await it.bytes("k") == [1, 2, 3])
        case .replaced:
            it.source.put("k", [4, 5, 6], partSizes: [1, 1, 1]) { $0.object.isETagDigest = false }
            try await it.importNow("k")
            #expect(try await it.bytes("k") == [4, 5, 6])
        case .deleted:
            it.source.delete("k")
            try await it.pass()
        case .ended:
            try await ImportCleanup(it.objects).endImport(it.target.bucket.id, migration: 7)
        }
        #expect(try await it.uploadCount() == 0)
    }

    @Test func `parts that the source hides are inferred, and the ETag stays`() async throws {
        let it = try await ImportFixture()
        // The first guess is 1 MiB.
        let large = Array(repeatElement(bytes, count: 40).joined())
        it.source.put("even", large, partSizes: [600_000, 600_000]) { $0.parts = [] }
        it.source.put("uneven", bytes, partSizes: [1, 29_999]) { $0.parts = [] }
        #expect(try await it.pass().failures.isEmpty)
        try await it.expectEqual()
        #expect(try await it.head("even", part: 2).range == 600_000..<1_200_000)
        #expect(try await it.bytes("uneven") == bytes)
        #expect(try await it.uploadCount() == 0)
    }

    @Test(arguments: [false, true])
    func `a body above the limit is stored in hidden parts, and verified`(isDamaged: Bool)
        async throws
    {
        let it = try await ImportFixture()
        let sum = ObjectChecksum(algorithm: .sha256, value: checksum(bytes, .sha256))
        it.source.put("k", bytes) {
            if isDamaged { $0.bytes[29_000] ^= 1 } else { $0.object.head.checksum = sum.proto }
        }
        var context = ImportContext(forRequest: it.objects, it.target)
        context.partBytesMax = 12_000
        let request = RequestImport(context: context, key: try ObjectKey("k"), version: nil)
        guard !isDamaged else {
            await #expect(throws: ImportFault.mismatch("ETag")) { try await request.run() }
            return #expect(try await it.uploadCount() == 0)
        }
        try await request.run()
        try await it.expectEqual()
        let info = try await it.head("k").info
        #expect(it.reads.count == 3 && info.partCount == 0 && info.checksum == sum)
        #expect(try await it.bytes("k", part: 1) == bytes)
        await #expect(throws: ObjectStoreError.invalidPartNumber) {
            try await it.head("k", part: 2)
        }
    }

    @Test(arguments: [false, true])
    func `SSE-KMS keeps its key if the cluster has Vault`(hasVault: Bool) async throws {
        let it = try await ImportFixture()
        if hasVault { ImportService(it.objects).attach(imports: Attachments(), kms: Attachments()) }
        let sum = ObjectChecksum(algorithm: .crc32, value: checksum(bytes, .crc32))
        let (id, layouts) = ("arn:aws:kms:known", ["whole": [], "parts": [20_000, 10_000]])
        for (key, sizes) in layouts {
            it.source.put(key, bytes, partSizes: sizes) {
                ($0.object.kmsKey, $0.object.head.checksum) = (id, sum.proto)
            }
        }
        it.source.put("other", [1]) { $0.object.kmsKey = "unknown" }
        #expect(try await it.pass().failedKeys == (hasVault ? ["other"] : []))
        for key in layouts.keys {
            let info = try await it.head(key).info
            #expect(info.kms?.keyID == (hasVault ? id : nil) && info.checksum == sum)
            #expect(try await it.bytes(key) == bytes)
        }
    }
}
