import Core

/// Divides a memory limit among the roles of a process. Pure. No budget exceeds its default.
///
/// The costs below are resident memory, with the allocator's overhead. They were measured under 128
/// parallel uploads; `Tests/System/cluster/test_memory_limit.py` checks their sum.
struct MemoryPlan: Equatable, Sendable {
    /// What runs in the process.
    struct Roles: Sendable {
        var hasGateway: Bool
        var diskCount: Int
        var replicaCount: Int
        var rangeCount: Int
        /// Whether other machines' gateways write to its disks.
        var hasPeers: Bool
        /// `GATEWAY_MEMORY`, if it is set.
        var gatewayBytes: Int?
    }

    private static let mib: Int = 1 << 20
    /// The defaults of `GATEWAY_MEMORY`, and of a chunk store's large writes.
    private static let usualGatewayBytes: Int = 192 * mib
    private static let usualWrites: Int = 256
    /// Holds a copy of an object with the widest erasure profile.
    private static let gatewayBytesMin: Int = 36 * mib
    /// Argon2 for one request to MinIO's admin API. With small buffers, it is not set aside.
    private static let keyDerivationBytes: Int = 64 * mib
    private static let writesMin: Int = 8
    private static let cacheDivisorMax: Int = 64
    /// With fewer large transfers at once than this, smaller buffers admit more.
    private static let comfortableStreams: Int = 32

    private(set) var process: ProcessMemory = ProcessMemory()
    private(set) var gatewayBytes: Int = 0
    /// Large writes at once on each disk.
    private(set) var writesPerDisk: Int = 0
    private(set) var cacheBytes: Int = 0
    /// `nil`: the allocator's default.
    private(set) var arenaCount: Int?
    /// Whether the budgets stay within the limit.
    private(set) var fits: Bool = true

    init(limitBytes: Int, for roles: Roles) {
        let mib: Int = Self.mib
        // A quarter is for the kernel: sockets, and the cached pages of the binary and the files.
        let available: Int =
            limitBytes / 4 * 3 - (20 + 4 * (roles.diskCount + roles.replicaCount)) * mib
        let usualCaches: Int = Self.usualCacheBytes(of: roles)
        let movesData: Bool = roles.hasGateway || roles.diskCount > 0
        let share: Int = movesData ? max(0, available) / 5 * 4 : 0
        let derivation: Int = roles.hasGateway ? Self.keyDerivationBytes : 0
        var used: Int = derivation + planTransfers(in: max(0, share - derivation), for: roles)
        if streamCount(for: roles) < Self.comfortableStreams, movesData {
            process.hasSmallBuffers = true
            used = planTransfers(in: share, for: roles)
        }
        let left: Int = max(available - used, 1)
        process.cacheDivisor = min(Self.cacheDivisorMax, max(1, (usualCaches + left - 1) / left))
        cacheBytes = usualCaches / process.cacheDivisor
        fits = used + cacheBytes <= available
        if limitBytes < 1024 * mib { process.socketBytes = max(64 << 10, limitBytes / 2048) }
        if limitBytes < 4096 * mib { arenaCount = max(2, limitBytes / (256 * mib)) }
    }

    /// The lowest limit that fits, in steps of 16 MiB.
    static func leastLimitBytes(for roles: Roles) -> Int {
        let step: Int = 16 * mib
        return stride(from: step, to: 1 << 40, by: step)
            .first { MemoryPlan(limitBytes: $0, for: roles).fits } ?? 1 << 40
    }

    /// The gateway's policies; each range's SQLite pages and log tail; each disk's index.
    private static func usualCacheBytes(of roles: Roles) -> Int {
        ((roles.hasGateway ? 120 : 0) + roles.replicaCount * (roles.rangeCount + 1) * 52
            + roles.diskCount * 28) * mib
    }

    /// The copies or fragments that one upload may put on this machine, if all machines are alike.
    private static func width(for roles: Roles) -> Int {
        roles.diskCount == 0 ? 0 : min(16, max(roles.diskCount, roles.hasPeers ? 3 : 1))
    }

    /// What the gateway counts for a large upload, with erasure coding where the disks allow it.
    private static func countedBytes(for roles: Roles) -> Int {
        3 * mib + (width(for: roles) >= 3 ? width(for: roles) * mib / 2 : 0)
    }

    private func streamCount(for roles: Roles) -> Int {
        roles.hasGateway ? gatewayBytes / 8 * 7 / Self.countedBytes(for: roles) : writesPerDisk
    }

    /// Sets the budgets of the gateway and the chunk stores.
    ///
    /// - Returns: What they cost, which exceeds `share` if that is too small for their minimum.
    private mutating func planTransfers(in share: Int, for roles: Roles) -> Int {
        let writeBytes: Int = process.hasSmallBuffers ? 5 * Self.mib / 4 : 3 * Self.mib
        let waiterBytes: Int = process.hasSmallBuffers ? 384 << 10 : 896 << 10
        let disks: Int = max(1, roles.diskCount)
        var writes: Int = share / disks / writeBytes
        var used: Int = 0
        if roles.hasGateway {
            process.waitingRequestsMax = min(128, max(16, share / 4 / waiterBytes))
            used = process.waitingRequestsMax * waiterBytes
            let counted: Int = Self.countedBytes(for: roles)
            // Counts 1.5 writes for each copy, because some are still finishing after their upload
            // has reached its write quorum.
            let streamBytes: Int = counted * 3 / 2 + Self.width(for: roles) * writeBytes * 3 / 2
            let besideLeastWrites: Int =
                share - used - roles.diskCount * Self.writesMin * writeBytes
            let streams: Int = min(
                (share - used) / streamBytes, besideLeastWrites / (counted * 3 / 2))
            let derived: Int = streams * counted / 7 * 8 / Self.mib * Self.mib
            gatewayBytes =
                roles.gatewayBytes
                ?? min(Self.usualGatewayBytes, max(Self.gatewayBytesMin, derived))
            used += gatewayBytes / 8 * 7 * 3 / 2
            let needed: Int = streamCount(for: roles) * Self.width(for: roles) * 3 / 2 / disks
            writes = max(needed, (share - used) / disks / writeBytes)
        }
        guard roles.diskCount > 0 else { return used }
        let wanted: Int = min(Self.usualWrites, max(Self.writesMin, writes))
        process.storageDivisor = (Self.usualWrites + wanted - 1) / wanted
        writesPerDisk = Self.usualWrites / process.storageDivisor
        return used + roles.diskCount * writesPerDisk * writeBytes
    }
}
