import ChunkStore
import Core

/// Checks that the disk has space for the capacity (`CAPACITY_GB`) that the node advertises.
enum DiskSpaceCheck {
    /// Refuses to start a new node that could store no chunk.
    ///
    /// A node that has chunks starts however full it is, in order to serve them. So does a member
    /// of a cluster, whose disk may be full of inline objects (small ones, stored in the catalogue)
    /// that only this process can delete.
    ///
    /// - Parameter isAutomatic: The capacity is derived from the disk's size. This affects only the
    ///   error's text.
    static func check(
        _ usage: ChunkStoreUsage, path: String, isAutomatic: Bool = false, isMember: Bool = false
    ) throws(InsufficientDiskSpace) {
        guard !isMember, usage.chunkCount == 0, usage.freeBytes < StorageNodeLimits.freeBytesMin
        else {
            return
        }
        throw InsufficientDiskSpace(
            path: path, freeBytes: usage.freeBytes,
            capacityBytes: isAutomatic ? nil : usage.capacityBytes)
    }

    /// Returns a warning if the disk can hold less than 90% of the advertised capacity. The cluster
    /// assigns shares by capacity, so such a node fills up early and the others receive more than
    /// planned.
    static func problem(_ usage: ChunkStoreUsage) -> String? {
        let availableBytes = usage.usedBytes + usage.reservedBytes + usage.freeBytes
        guard availableBytes < usage.capacityBytes / 10 * 9 else { return nil }
        return
            "CAPACITY_GB is \(ByteSize.format(usage.capacityBytes)), but the disk has space for only "
            + "\(ByteSize.format(availableBytes)) of it: free up space, or lower CAPACITY_GB"
    }
}

/// A new storage node lacks the space for even a few chunks. The process refuses to start.
package struct InsufficientDiskSpace: Error, Equatable, CustomStringConvertible {
    package let path: String
    package let freeBytes: Int
    /// `nil` if the capacity is derived from the size of the disk.
    package let capacityBytes: Int?

    package var description: String {
        let problem = "the disk of \(path) has space for \(ByteSize.format(freeBytes)) of chunks"
        guard let capacityBytes else {
            return "\(problem) beside its reserves, too little to start: free up space, or use a "
                + "larger disk"
        }
        return "\(problem), too little to "
            + "start (CAPACITY_GB is \(ByteSize.format(capacityBytes))): free up space, use a "
            + "larger disk, or set a CAPACITY_GB that the disk holds"
    }
}
