import Core
import Messages

/// The system range (nodes, the cluster map, buckets, access keys): a deterministic state machine
/// in one SQLite file. See <doc:Catalogue>.
package final class SystemStore: SQLiteStore, @unchecked Sendable {
    /// Opens the range's file, or creates it.
    ///
    /// - Parameter supportedVersions: The feature versions that the binary supports. Simulations
    ///   pass those of another release.
    /// - Throws: ``CatalogueError`` of each kind but `gap`.
    package static func open(
        path: String, supportedVersions: SupportedFeatureVersions = .current,
        opening: StoreOpening = .checked
    ) throws(CatalogueError) -> SystemStore {
        let file = try StoreFile(
            path: path, machine: SystemMachine(supportedVersions: supportedVersions),
            identity: Int64(RangeID.system.rawValue), opening: opening)
        return SystemStore(file: file)
    }

    /// Everything with a revision above `since`; the whole state for 0, or if the deletions since
    /// then are no longer kept. It is the decoded response to `GetChanges`.
    package func changes(since revision: UInt64) throws(CatalogueError) -> ProtoChanges {
        let query = ProtoSystemQuery.with { $0.getChanges.since = revision }
        let bytes = try file.runQuery((try? query.serializedBytes()) ?? [])
        guard let response = try? ProtoSystemResponse(serializedBytes: bytes) else {
            throw .failed(path: file.path, detail: "the changes cannot be decoded")
        }
        return response.changes
    }

}
