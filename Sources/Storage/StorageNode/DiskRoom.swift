import ChunkStore
import Core

/// Whether the disk holds what `CAPACITY_GB` promises to the cluster.
enum DiskRoom {
    /// - Throws: ``TooLittleRoom`` for a new node that could take no chunk. One that has chunks
    ///   goes on, however full: it serves them. So does a member of a cluster, whose disk may be
    ///   full of inline objects that only this process can delete.
    static func check(
        _ usage: ChunkStoreUsage, path: String, isAutomatic: Bool = false, isMember: Bool = false
    ) throws(TooLittleRoom) {
        guard !isMember, usage.chunkCount == 0, usage.freeBytes < StorageNodeLimits.freeBytesMin
        else {
            return
        }
        throw TooLittleRoom(
            path: path, freeBytes: usage.freeBytes,
            capacityBytes: isAutomatic ? nil : usage.capacityBytes)
    }

    /// What an operator should know. The cluster gives a node its share by its capacity: one whose
    /// disk is smaller is full early, and the others take more than was planned.
    static func problem(_ usage: ChunkStoreUsage) -> String? {
        let room = usage.usedBytes + usage.promisedBytes + usage.freeBytes
        guard room < usage.capacityBytes / 10 * 9 else { return nil }
        return
            "CAPACITY_GB is \(ByteSize.format(usage.capacityBytes)), but the disk has space for only "
            + "\(ByteSize.format(room)) of it: free up space, or lower CAPACITY_GB"
    }
}

/// A new storage node has no room for even a few chunks. The process refuses to start.
package struct TooLittleRoom: Error, Equatable, CustomStringConvertible {
    package let path: String
    package let freeBytes: Int
    /// `nil`: it follows the disk.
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
