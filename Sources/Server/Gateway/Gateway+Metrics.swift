import ClusterClient
import Migration
import ObjectStore

extension Gateway {
    package var memoryUsage: MemoryUsage { objects.memoryUsage }

    package var readThroughCounts: ReadThroughCounts { ImportService(objects).readThroughCounts }

    package var erasureCounts: ErasureCounters.Values { objects.erasureCounters.values }

    package var directReadBytes: UInt64 { chunks.directByteCount }

    package var hedgedReadCount: UInt64 { objects.hedgedReadCount }

    /// Open HTTP connections, idle ones included.
    package var connectionCount: Int { service.connectionCount }
}
