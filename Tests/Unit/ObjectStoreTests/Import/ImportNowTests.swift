import Core
import Foundation
import Messages
import ObjectStoreModel
import Synchronization
import Testing

@testable import Migration
@testable import ObjectStore

@Suite(.timeLimit(.minutes(2))) struct ImportNowTests {
    @Test func `a request imports only its version, and the pass fills in the rest`() async throws {
        let it = try await ImportFixture()
        let ids = (UInt8(0)..<4).map { it.source.put("k", [$0]) }
        try await it.importNow("k")
        try await it.importNow("k", ids[1])
        try await it.importNow("absent")
        #expect(try await it.ids("k") == [ids[3], ids[1]])
        let counts = try await it.pass().counts
        #expect(counts.copiedVersions == 2 && counts.updatedVersions == 0)
        try await it.expectEqual()
    }

    @Test func `the current version follows deletions on both sides`() async throws {
        let it = try await ImportFixture()
        it.source.state.withLock { $0.hasFingerprints = false }
        let ids = (UInt8(0)..<2).map { it.source.put("k", [$0]) }
        let marker = it.source.delete("k")
        try await it.importNow("k")
        #expect(try await it.ids("k") == [marker])
        it.source.delete("k", version: marker)
        _ = try await it.objects.delete(it.address("k", ids[1]))
        try await it.importNow("k")
        #expect(try await it.ids("k") == [ids[0]])
        it.source.update("k", version: ids[0]) { $0.object.tags = [.with { $0.key = "new" }] }
        try await it.importNow("k")
        #expect(try await it.head("k").info.tagCount == 1)
    }

    @Test func `only a client's own write is decided without the source`() async throws {
        let it = try await ImportFixture()
        it.source.state.withLock { $0.outage = .unavailable("down") }
        let expected = ObjectStoreError.source("down")
        await #expect(throws: expected) { try await it.importNow("k") }
        _ = try await it.objects.put(PutRequest(it.address("k"), length: 1), body: PieceSource([9]))
        try await it.importNow("k")
    }

    @Test func `a large copy outlives its requests, and runs once`() async throws {
        let it = try await ImportFixture()
        it.source.put("k", [UInt8](repeating: 1, count: ImportBounds.backgroundBytesMin))
        it.before {
            guard $0.kind == .read else { return }
            try await ImportFixture.wait { it.source.state.withLock { $0.before == nil } }
        }
        let requests = (0..<3).map { _ in Task { try await it.importNow("k") } }
        try await ImportFixture.wait { it.source.state.withLock { $0.requests.count } >= 4 }
        it.clocks.timeoutsExpire.store(true, ordering: .relaxed)
        for request in requests {
            await #expect(throws: ObjectStoreError.source("the object is still being migrated")) {
                try await request.value
            }
        }
        it.before(nil)
        try await ImportFixture.wait { ImportService(it.objects).importState.background.count == 0 }
        try await it.expectEqual()
        #expect(it.reads.count == 1)
    }
}
