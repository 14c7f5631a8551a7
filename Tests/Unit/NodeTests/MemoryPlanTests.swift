import Core
import Testing

@testable import NodeAssembly

struct MemoryPlanTests {
    private func roles(disks: Int, gatewayBytes: Int? = nil) -> MemoryPlan.Roles {
        MemoryPlan.Roles(
            hasGateway: true, diskCount: disks, replicaCount: disks >= 3 ? 3 : 1, rangeCount: 8,
            hasPeers: false, gatewayBytes: gatewayBytes)
    }

    @Test func `with enough memory, every budget has its default`() {
        let plan = MemoryPlan(limitBytes: 16 << 30, for: roles(disks: 4))
        #expect(plan.process == ProcessMemory())
        #expect(plan.gatewayBytes == 192 << 20 && plan.arenaCount == nil && plan.fits)
    }

    @Test func `the documented limits fit, and lower ones report the minimum that does`() {
        #expect(MemoryPlan(limitBytes: 256 << 20, for: roles(disks: 1)).fits)
        #expect(MemoryPlan(limitBytes: 512 << 20, for: roles(disks: 4)).fits)
        for disks in [0, 1, 4, 16] {
            let least = MemoryPlan.leastLimitBytes(for: roles(disks: disks))
            #expect(!MemoryPlan(limitBytes: least - (16 << 20), for: roles(disks: disks)).fits)
            for limit in stride(from: least, to: 8 << 30, by: 16 << 20) {
                #expect(
                    MemoryPlan(limitBytes: limit, for: roles(disks: disks)).fits,
                    "\(disks) disks in \(limit >> 20) MiB")
            }
        }
    }

    @Test func `an explicit budget is kept, and raises the minimum limit`() {
        let set = roles(disks: 1, gatewayBytes: 400 << 20)
        let plan = MemoryPlan(limitBytes: 512 << 20, for: set)
        #expect(plan.gatewayBytes == 400 << 20 && !plan.fits)
        #expect(MemoryPlan.leastLimitBytes(for: set) > 512 << 20)
    }

    @Test(arguments: [
        // Docker with cgroup v2, a systemd unit below a limited slice, and Docker with cgroup v1.
        ["/proc/self/cgroup": "0::/\n", "/sys/fs/cgroup/memory.max": "268435456\n"],
        [
            "/proc/self/cgroup": "0::/a.slice/b.service\n",
            "/sys/fs/cgroup/a.slice/b.service/memory.max": "max\n",
            "/sys/fs/cgroup/a.slice/memory.high": "268435456\n",
        ],
        [
            "/proc/self/cgroup": "5:cpu:/x\n4:memory:/docker/abc\n0::/\n",
            "/sys/fs/cgroup/memory/memory.limit_in_bytes": "268435456\n",
        ],
    ])
    func `the lowest limit of the cgroup and its parents counts`(files: [String: String]) {
        #expect(MemoryLimit.find(physicalBytes: 8 << 30) { files[$0] }.bytes == 256 << 20)
        #expect(MemoryLimit.find(physicalBytes: 256 << 20) { files[$0] }.source == nil)
    }
}
