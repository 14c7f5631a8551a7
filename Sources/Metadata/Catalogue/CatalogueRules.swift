import Core
import SQLite

/// The rules by which commands change a store, counted by versions: an entry must do the same on
/// every replica, also while their programs differ.
///
/// Which version is in force is content of the store (``CatalogueStore/rules``), so all replicas go
/// over to the next one at the same entry. How to add one: <doc:Catalogue>.
///
/// - 2: a node that is given up while it drains goes on with that when it is back.
/// - 3: the hold, timelines, backup records, garbage pins, users, documents, versions, locks, tags.
package struct CatalogueRules: Equatable, Sendable {
    /// Those of this program.
    package static let current = CatalogueRules(newest: FeatureVersion.current)
    /// Those of the release after it, for simulations that run both side by side: it does the same,
    /// and counts the entries since its version is in force.
    package static let simulatedNext = CatalogueRules(newest: current.newest + 1)

    /// The newest version that a program knows. It knows all before it, too.
    package let newest: Int
}

extension StoreWriter {
    /// The version in force: asked by each change that does something else since a version.
    var rules: Int { max(1, Int(registers[.rules])) }

    /// Raises the version and runs the schema changes of each version that it passes.
    ///
    /// - Parameter additions: Statements by the version that introduces them. They take constant
    ///   time: `user_version` stays, so that older binaries still read snapshots until now.
    func raiseRules(to version: UInt32, adding additions: [Int: [String]]) throws(SQLiteError) {
        guard version > rules else { return }
        for step in additions.keys.sorted() where step > rules && step <= version {
            for statement in additions[step] ?? [] { try connection.execute(statement) }
        }
        registers[.rules] = Int64(version)
    }

    /// After each entry; outside of simulations no program knows a version above its own.
    func countIfSimulated() {
        if rules > CatalogueRules.current.newest { registers[.simulatedCount] += 1 }
    }
}
