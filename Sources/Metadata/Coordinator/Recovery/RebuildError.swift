import Core

/// Why `dstnode restore` or `dstnode recover` refuses to continue.
package enum RebuildError: Error, Equatable, CustomStringConvertible {
    case notEmpty(path: String, found: String)
    case holdsCatalogue(path: String, cluster: ClusterID?)
    case noCatalogue(path: String)
    /// The coordinator joined the cluster, but never received this range.
    case noReplica(RangeID)
    case logUnusable(String)
    case catalogueUnusable(String)
    case otherCluster(found: ClusterID, directory: ClusterID)
    case nameTaken(String)
    case tooLittleSpace(path: String, neededBytes: Int, freeBytes: Int)
    case incarnationOutOfRange(UInt64)

    package var description: String {
        switch self {
        case .notEmpty(let path, let found):
            "the data directory \(path) is not empty: it holds \(found). Give an empty DATA_PATH"
        case .holdsCatalogue(let path, let cluster):
            "the data directory \(path) is not empty: it holds a coordinator's catalogue"
                + (cluster.map { " of cluster \($0)" } ?? "")
                + ", which may be newer than the backup. To go on from that catalogue, run "
                + "`dstnode recover`. To restore the backup, move the directory's content aside"
        case .noCatalogue(let path):
            "the data directory \(path) holds no catalogue: run `dstnode recover` on a coordinator "
                + "that was part of the cluster, or restore a backup with `dstnode restore`"
        case .noReplica(let range):
            "this coordinator never received a copy of \(range): recover another coordinator, or "
                + "restore a backup with `dstnode restore`"
        case .logUnusable(let reason):
            "the Raft log can't be used (\(reason)): recover another coordinator, or pass "
                + "--discard-log to go on from the catalogue files and lose the latest writes"
        case .catalogueUnusable(let reason):
            "the catalogue can't be used: \(reason). Use another coordinator or another backup"
        case .otherCluster(let found, let directory):
            "the catalogue belongs to another cluster, \(found); node.json in the data directory "
                + "names cluster \(directory)"
        case .nameTaken(let name):
            "a storage node or gateway of the cluster is named \(name): set another NODE_ID"
        case .tooLittleSpace(let path, let needed, let free):
            "the disk of \(path) has too little free space: \(ByteSize.format(needed)) is needed "
                + "and \(ByteSize.format(free)) is free"
        case .incarnationOutOfRange(let value):
            "incarnation \(value) is out of range: check the clock and --incarnation"
        }
    }
}
