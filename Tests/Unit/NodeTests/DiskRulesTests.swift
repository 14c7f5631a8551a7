import Core
import Testing

@testable import NodeAssembly

struct DiskRulesTests {
    private let rules = DiskRules(requiresMounts: true, systemDevices: [1])
    private let trial = DiskRules(requiresMounts: false, systemDevices: [1])

    private func disk(_ number: UInt64, on device: UInt64, cluster: UInt64? = nil) -> DiskFacts {
        DiskFacts(
            path: "/d\(number)", realPath: "/d\(number)", device: device, inode: number,
            identity: NodeIdentity(
                node: NodeID(high: 0, low: number),
                cluster: cluster.map { ClusterID(high: 0, low: $0) },
                role: .storage))
    }

    @Test func `a MinIO service needs a mount only beside mounted drives`() {
        let rules = DiskRules(requiresMounts: false, systemDevices: [1], followsOtherDisks: true)
        let blank = disk(1, on: 1)
        #expect(rules.mountProblem(of: blank, among: [disk(2, on: 1)]) == nil)
        #expect(rules.mountProblem(of: blank, among: [disk(2, on: 1, cluster: 7)]) == nil)
        #expect(rules.mountProblem(of: blank, among: [disk(2, on: 2, cluster: 7)]) != nil)
    }

    @Test func `an empty mount point is not a blank disk`() {
        #expect(rules.mountProblem(of: disk(1, on: 1), among: []) != nil)
        #expect(trial.mountProblem(of: disk(1, on: 1), among: []) == nil)
        #expect(rules.mountProblem(of: disk(1, on: 1, cluster: 7), among: []) == nil)
        var mounted = disk(2, on: 3)
        mounted.outerDevices = [1, 2]
        #expect(rules.mountProblem(of: disk(1, on: 2), among: [mounted]) != nil)
        #expect(rules.mountProblem(of: disk(1, on: 4), among: [mounted]) == nil)
    }

    @Test func `trial mode allows a shared file system and no other conflict`() {
        let first = disk(1, on: 2, cluster: 7)
        #expect(rules.conflict(first, disk(2, on: 3)) == nil)
        #expect(rules.conflict(first, disk(2, on: 2)) != nil)
        #expect(trial.conflict(first, disk(2, on: 2)) == nil)
        #expect(DiskRules.sharingNotes([first, disk(2, on: 2), disk(3, on: 3)]).count == 1)
        var nested = disk(2, on: 3)
        nested.realPath = "/d1/below"
        for (other, text) in [
            (first, "same directory"), (nested, "inside"), (disk(1, on: 3), "clone"),
            (disk(2, on: 3, cluster: 8), "different clusters"),
        ] {
            #expect(trial.conflict(first, other)?.description.contains(text) == true)
        }
    }
}

struct DiskRetriesTests {
    private let node = NodeID(high: 0, low: 1)

    @Test(arguments: [(60_000, false), (2_000_000, true)] as [(UInt64, Bool)])
    func `a disk that keeps failing stays out`(interval: UInt64, returns: Bool) {
        var retries = DiskRetries()
        for now in [interval, 2 * interval, 3 * interval] {
            #expect(retries.allowsStart(of: node, now: now))
            retries.note(.failedInService, of: node, now: now)
            #expect(!retries.allowsStart(of: node, now: now))
        }
        #expect(retries.allowsStart(of: node, now: .max) == returns)
        #expect(retries.allowsStart(of: nil, now: 3 * interval))
    }

    @Test func `failed starts back off and a removal is final`() {
        var retries = DiskRetries()
        for _ in 1...100 { retries.note(.failedToStart, of: node, now: 0) }
        #expect(!retries.allowsStart(of: node, now: 29_999))
        #expect(retries.allowsStart(of: node, now: 30_000))
        retries.note(.removed, of: node, now: 0)
        #expect(!retries.allowsStart(of: node, now: .max))
        #expect(retries.allowsStart(of: nil, now: 0))
    }
}
