/// The faults injected into the SQLite files below a directory, until they are lifted.
package struct DiskFaults: Equatable, Sendable {
    /// The bytes that may still be written, overwrites included. The write that exceeds it is cut
    /// short, and it and all later ones fail with `SQLITE_FULL`. `nil`: unlimited.
    package var bytesLeft: Int?
    /// Syncs fail with `SQLITE_IOERR_FSYNC`; what they should have covered stays unsynced.
    package var failsSyncs: Bool
    /// Whether a failed sync marks its pages clean instead. They still read back, but no later sync
    /// writes them, and a power cut loses them.
    package var dropsDirtyPages: Bool
    /// Reads fail with `SQLITE_IOERR_READ`. SQLite still serves what it has cached.
    package var failsReads: Bool

    package init(
        bytesLeft: Int? = nil, failsSyncs: Bool = false, dropsDirtyPages: Bool = false,
        failsReads: Bool = false
    ) {
        precondition(bytesLeft ?? 0 >= 0)
        self.bytesLeft = bytesLeft
        self.failsSyncs = failsSyncs
        self.dropsDirtyPages = dropsDirtyPages
        self.failsReads = failsReads
    }
}

/// What SQLite is about to do to a file.
package struct DiskChange: Equatable, Sendable {
    package enum Kind: Equatable, Sendable { case write, resize, sync, delete }

    package let kind: Kind
    package let path: String
}

/// What SQLite did to files since they were first opened.
package struct DiskCounters: Equatable, Sendable {
    /// Successful syncs only.
    package var syncCount = 0
    package var bytesWritten = 0
    package var bytesRead = 0

    static func += (sum: inout DiskCounters, other: DiskCounters) {
        sum.syncCount += other.syncCount
        sum.bytesWritten += other.bytesWritten
        sum.bytesRead += other.bytesRead
    }
}
