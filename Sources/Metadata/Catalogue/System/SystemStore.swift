import Core
import Messages

/// The system range (nodes, the cluster map, buckets, access keys): a deterministic state machine
/// in one SQLite file. See <doc:Catalogue>.
package final class SystemStore: SQLiteStore, @unchecked Sendable {
    /// Opens the range's file, or makes a new one where there is none.
    ///
    /// - Parameter rules: What the program knows: another's, in simulations.
    /// - Throws: ``CatalogueError`` of each kind but `gap`.
    package static func open(
        path: String, rules: CatalogueRules = .current, opening: StoreOpening = .checked
    ) throws(CatalogueError) -> SystemStore {
        let file = try StoreFile(
            path: path, machine: SystemMachine(rules: rules),
            identity: Int64(RangeID.system.rawValue), opening: opening)
        return SystemStore(file: file)
    }

    /// Everything with a revision above `since`; all there is for 0, or where the deletions since
    /// then are forgotten. What `answer` says to `GetChanges`, without the wire.
    package func changes(since revision: UInt64) throws(CatalogueError) -> ProtoChanges {
        let query = ProtoSystemQuery.with { $0.getChanges.since = revision }
        let bytes = try file.answer((try? query.serializedBytes()) ?? [])
        guard let answer = try? ProtoSystemAnswer(serializedBytes: bytes) else {
            throw .failed(path: file.path, detail: "the changes cannot be decoded")
        }
        return answer.changes
    }

}
