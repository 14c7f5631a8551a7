import CAllocator
import Core
import Logging
import NodeConfiguration
import NodeSettings

/// Fits a node's budgets to its memory limit, before any role starts.
package enum MemoryAssembly {
    /// For a command that moves data. In a container, it shares the node's limit.
    ///
    /// - Returns: Whether the limit is so low that it should keep one transfer in flight.
    package static func fitCommand() -> Bool {
        guard MemoryLimit.current().bytes < 1 << 30 else { return false }
        dst_allocator_map_buffers()
        return true
    }

    /// - Returns: The configuration with the derived `GATEWAY_MEMORY`.
    static func apply(to loaded: LoadedConfiguration, logger: Logger) -> NodeConfiguration {
        var node: NodeConfiguration = loaded.configuration
        let limit: MemoryLimit = MemoryLimit.current()
        let roles: MemoryPlan.Roles = roles(of: loaded)
        let plan: MemoryPlan = MemoryPlan(limitBytes: limit.bytes, for: roles)
        ProcessMemory.current = plan.process
        if let count = plan.arenaCount { dst_allocator_limit(Int32(count)) }
        if plan.process.hasSmallBuffers { dst_allocator_map_buffers() }
        var metadata: Logger.Metadata = [
            "limit": "\(ByteSize.format(limit.bytes))",
            "source": "\(limit.source ?? "the machine")",
            "caches": "\(ByteSize.format(plan.cacheBytes))",
        ]
        if roles.hasGateway {
            node.settings[.s3.gatewayMemory] = plan.gatewayBytes
            metadata["gateway"] = "\(ByteSize.format(plan.gatewayBytes))"
        }
        if roles.diskCount > 0 { metadata["writes.per.disk"] = "\(plan.writesPerDisk)" }
        logger.info("memory budgets", metadata: metadata)
        guard !plan.fits else { return node }
        logger.warning(
            """
            the memory limit is below the least that this node needs, so it may be killed under \
            load: raise the limit, or unset GATEWAY_MEMORY
            """,
            metadata: [
                "limit": "\(ByteSize.format(limit.bytes))",
                "needed": "\(ByteSize.format(MemoryPlan.leastLimitBytes(for: roles)))",
            ])
        return node
    }

    private static func roles(of loaded: LoadedConfiguration) -> MemoryPlan.Roles {
        let node: NodeConfiguration = loaded.configuration
        func runs(_ role: NodeRole) -> Bool { node.isAllInOne || node.role == role }
        let disks: Int = runs(.storage) ? max(1, node.disks.paths.count) : 0
        let places: Int = disks + (node.disks.cataloguePath == nil ? 0 : 1)
        let isReplicated: Bool =
            node.isStandalone && places >= ReplicaPlan.replicaCount
            && node.settings[.node.replicateCatalogue]
        let isSet: Bool = loaded.values.contains {
            $0.setting == .s3.gatewayMemory && $0.origin != .standard
        }
        return MemoryPlan.Roles(
            hasGateway: runs(.gateway), diskCount: disks,
            replicaCount: isReplicated ? ReplicaPlan.replicaCount : runs(.coordinator) ? 1 : 0,
            rangeCount: node.settings[.data.metadataRanges], hasPeers: !node.isStandalone,
            gatewayBytes: isSet ? node.settings[.s3.gatewayMemory] : nil)
    }
}
