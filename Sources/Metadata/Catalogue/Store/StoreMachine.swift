import Core
import Messages
import SQLite

/// The logic of one kind of store: how it applies commands and serves queries. Stateless; all state
/// is in the file.
protocol StoreMachine: Sendable {
    /// Stored in the file's header, to identify the kind of store.
    var applicationID: Int64 { get }
    /// Of the tables below. Another version in a file is refused.
    var schemaVersion: Int64 { get }
    var schema: [String] { get }
    /// The feature versions that the binary supports. A store, a snapshot or an entry with a newer
    /// one is refused.
    var supportedVersions: SupportedFeatureVersions { get }
    /// Tables that grow with the content; not read through at open in large files.
    var largeTables: Set<String> { get }

    /// Applies one command and returns its result.
    ///
    /// The rule that makes a command atomic: everything is checked before anything is written. An
    /// error thrown stops the store.
    func execute(_ payload: [UInt8], in writer: StoreWriter) throws(SQLiteError) -> [UInt8]

    func runQuery(_ query: [UInt8], on connection: SQLiteConnection) throws(SQLiteError) -> [UInt8]
}

/// The one connection that writes, and what it keeps in memory.
///
/// Unchecked: it lies in `StoreFile.writer` and is used under that lock only.
final class StoreWriter: @unchecked Sendable {
    let connection: SQLiteConnection
    var registers: Registers
    var consumers = ConsumerCache()
    /// Set by an error: memory and file may differ, so nothing more is applied.
    var hasFailed = false
    /// Gets every batch that is applied.
    var conversion: ChecksumConversion?
    /// Taken in the current batch; published when it commits.
    var digests: [(token: UInt64, digest: ProtoSpanDigest)] = []
    /// The read errors of the current batch's digests, by token.
    var unreadableSpans: [UInt64: String] = [:]

    var changeRevision: UInt64 { UInt64(clamping: registers[.changeRevision]) }

    init(connection: SQLiteConnection) throws(SQLiteError) {
        self.connection = connection
        registers = try Registers(from: connection)
        if Mutation.isOnForTest(.versionNotKept), registers[.featureVersion] != 0 {
            registers[.featureVersion] = 0
        }
    }
}
