import Core
import SQLite

/// The feature versions that a binary supports. A feature version fixes how commands change a
/// store: an entry must have the same effect on every replica, even while they run different
/// releases.
///
/// The active version is part of the store's content (``CatalogueStore/featureVersion``), so all
/// replicas switch to the next one at the same entry. To add one, see <doc:ChangingCommands>.
///
/// - 2: a node that is marked lost while draining resumes the drain when it rejoins.
/// - 3: the hold, timelines, backup records, garbage pins, users, documents, versions, locks, tags.
package struct SupportedFeatureVersions: Equatable, Sendable {
    /// The versions that this binary supports.
    package static let current = SupportedFeatureVersions(newest: FeatureVersion.current)
    /// The oldest release beside which this binary runs, for simulations of an upgrade.
    package static let floor = SupportedFeatureVersions(newest: FeatureVersion.floor)
    /// A stand-in for the next release, for simulations of mixed versions. It behaves the same, and
    /// also counts the entries applied since its version became active.
    package static let simulatedNext = SupportedFeatureVersions(newest: current.newest + 1)

    /// The newest version that the binary supports. It also supports all earlier ones.
    package let newest: Int
}

extension StoreWriter {
    /// The active feature version. Commands whose behaviour depends on the version branch on it.
    var featureVersion: Int { max(1, Int(registers[.featureVersion])) }

    /// Raises the version and runs the schema changes of each version that it passes.
    ///
    /// - Parameter additions: Statements by the version that introduces them. They take constant
    ///   time: `user_version` stays, so that older binaries still read snapshots until now.
    func raiseFeatureVersion(to version: UInt32, adding additions: [Int: [String]])
        throws(SQLiteError)
    {
        guard version > featureVersion else { return }
        for step in additions.keys.sorted() where step > featureVersion && step <= version {
            for statement in additions[step] ?? [] { try connection.execute(statement) }
        }
        registers[.featureVersion] = Int64(version)
    }

    /// Called after each entry. Only a simulation can activate a version above the binary's own.
    func countIfSimulated() {
        if featureVersion > SupportedFeatureVersions.current.newest {
            registers[.simulatedCount] += 1
        }
    }
}
