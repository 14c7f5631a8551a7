import Core
import Foundation
import Messages
import NIOCore
import Testing
import Wire

@testable import Coordinator
@testable import RaftGroups

@Suite struct SnapshotReceiverTests {
    /// Term 0 marks a replacement that was not requested, and term 1 is over.
    @Test(arguments: [0, 1] as [UInt64])
    func `interrupted or unwanted snapshots leave no files behind`(
        term: UInt64
    ) async throws {
        try await withCluster(TestCluster(count: 1, founderCount: 1)) { cluster in
            try await cluster.startAll()
            let first = try #require(await cluster.leader())
            await cluster.kill(first.me)
            try await cluster.start(first.me)
            let host = try #require(await cluster.leader())
            let bytes: [UInt8] = [1, 2, 3]
            let header = ProtoRaftSnapshot.with {
                $0.range = testRange.rawValue
                $0.term = term
                $0.size = UInt64(bytes.count)
                $0.checksum = CRC32C.of(bytes)
            }
            func send(_ count: Int) async throws {
                var piece: ByteBuffer? = ByteBuffer(bytes: bytes.prefix(count))
                try await host.receiveSnapshot(
                    ByteBuffer(message: header), from: NodeID(high: 9, low: 9)
                ) { piece.take() }
            }
            await #expect(throws: SnapshotRefusal.damaged) { try await send(1) }
            try await send(bytes.count)
            // The second response comes after the end of the loop turn that handled the snapshot.
            for _ in 0..<2 { _ = await host.state(of: testRange) }
            let folder = cluster.node(host.me).directory + "/snapshots"
            #expect(try FileManager.default.contentsOfDirectory(atPath: folder) == [])
        }
    }
}
