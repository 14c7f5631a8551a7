import Catalogue
import ClusterView
import Core
import Foundation
import Messages
import Testing
import Wire

/// A node that starts, or is far behind, gets the whole state of the system range in one message.
struct WholeStateTests {
    private let now: Int64 = 1 << 41
    private let user = String(repeating: "u", count: UserName.bytesMax)

    private func id(_ number: Int) -> Data { NodeID(high: .max, low: UInt64(number)).data }

    private func nodes() -> [ProtoNode] {
        (0..<CatalogueLimits.nodeRowsMax).map { number in
            .with {
                $0.id = id(number)
                $0.name = "storage-\(100_000 + number).europe-west1-b"
                $0.role = .storage
                $0.address = "10.100.100.100:9000"
                $0.zone = "europe-west1-b"
                $0.capacityBytes = 1 << 43
                $0.membership = .member
                $0.joinedMs = now
                $0.version = "10.10.10"
                ($0.machine, $0.disk) = ($0.name, "/mnt/disks/data-12")
            }
        }
    }

    private func partitions() -> [ProtoPartitionNodes] {
        (0..<PartitionID.count).map { number in
            .with {
                $0.partition = UInt32(number)
                $0.nodes = (0..<3).map(id)
                $0.next = (3..<6).map(id)
            }
        }
    }

    /// Pools are fenced one at a time.
    private func pool(of profile: ErasureProfile) -> [ProtoPartitionNodes] {
        let partition = ProtoPartitionNodes.with {
            $0.partition = UInt32(UInt16.max)
            $0.nodes = (0..<profile.width).map(id)
            if profile.width == ErasureProfile.widthMax { $0.next = $0.nodes }
        }
        return Array(repeating: partition, count: PartitionID.count(of: profile))
    }

    private func buckets() -> [ProtoBucket] {
        let name = String(repeating: "n", count: CatalogueLimits.bucketNameBytesMax)
        return (0..<CatalogueLimits.bucketsMax).map { number in
            .with {
                $0.id = UInt64(number)
                $0.name = name
                $0.createdMs = now
                $0.owner = user
                $0.documentsRevision = CatalogueLimits.timelineMax
                $0.isConfigured = true
                $0.hasLifecycle_p = true
                $0.omitsDefaultOwnership = true
                $0.omitsDefaultBlock = true
                $0.erasureProfile = 1
            }
        }
    }

    private func accessKeys() -> [ProtoAccessKey] {
        // The nonce, forty characters, the tag.
        let secret = Data(count: 12 + 40 + 16)
        return (0..<CatalogueLimits.accessKeysMax).map { _ in
            .with {
                $0.id = String(repeating: "K", count: 20)
                $0.encryptedSecret = secret
                $0.isEnabled = true
                $0.label = String(repeating: "l", count: 128)
                $0.user = user
                $0.policyRevision = CatalogueLimits.timelineMax
                $0.expiresMs = now
                $0.createdMs = now
                $0.sessionGeneration = .max
            }
        }
    }

    private func users() -> [ProtoUser] {
        let largest = ProtoUser.with {
            $0.name = user
            $0.email = String(repeating: "e", count: EmailAddress.bytesMax)
            $0.isEnabled = true
            $0.createdMs = now
            $0.sessionGeneration = .max
        }
        return Array(repeating: largest, count: CatalogueLimits.usersMax)
    }

    private func liveness() -> [ProtoNodeLiveness] {
        (0..<CatalogueLimits.nodeRowsMax).map { number in
            .with {
                $0.node = id(number)
                $0.state = .up
                $0.usedBytes = 1 << 42
                $0.freeBytes = 1 << 42
                $0.refusesWrites = true
                $0.isReported = true
            }
        }
    }

    @Test func `the whole state fits a message when every limit is reached`() throws {
        var reply = ProtoWatchReply()
        reply.changes.nodes = nodes()
        reply.changes.partitions = partitions() + ErasureProfile.all.flatMap(pool)
        reply.changes.buckets = buckets()
        reply.changes.accessKeys = accessKeys()
        reply.changes.users = users()
        reply.changes.ranges = (0..<CatalogueLimits.rangesMax).map { number in
            .with {
                $0.range = UInt32(number + 1)
                $0.startBucket = .max
            }
        }
        reply.changes.keyRing.current.encryptedKeys = Data(count: CatalogueLimits.keyRingBytesMax)
        reply.liveness = liveness()
        #expect(try reply.serializedData().count <= WireLimits.messageBytesMax)
    }
}
