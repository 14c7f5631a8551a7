import RaftLog

/// A `LogDisk` that discards all changes, so that recovery tools can read a Raft log without
/// modifying it. Opening a `RaftLog` would otherwise create a segment and remove others.
struct ReadOnlyLogDisk: LogDisk {
    private struct File: LogFile {
        let name: String
        /// `nil` for a file whose creation was discarded.
        let real: (any LogFile)?

        func size() throws(DiskError) -> Int { try real?.size() ?? 0 }
        func read(_ range: Range<Int>) throws(DiskError) -> [UInt8] { try real?.read(range) ?? [] }
        func write(_ bytes: [UInt8], at offset: Int) {}
        func sync() {}
        func truncate(to bytes: Int) {}
    }

    let real: any LogDisk

    func list() throws(DiskError) -> [String] { try real.list() }
    func create(_ name: String, bytes: Int) -> any LogFile { File(name: name, real: nil) }
    func open(_ name: String) throws(DiskError) -> any LogFile {
        File(name: name, real: try real.open(name))
    }
    func remove(_ name: String) {}
    func syncDirectory() {}
}
