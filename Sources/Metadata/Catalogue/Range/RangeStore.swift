import Core

/// One range of the object index: a deterministic state machine in one SQLite file. See
/// <doc:Catalogue>.
package final class RangeStore: SQLiteStore, @unchecked Sendable {
    package let range: RangeID

    private init(file: StoreFile, range: RangeID) {
        self.range = range
        super.init(file: file)
    }

    /// Opens the range's file, or creates it.
    ///
    /// - Parameter supportedVersions: The feature versions that the binary supports. Simulations
    ///   pass those of another release.
    /// - Throws: ``CatalogueError`` of each kind but `gap`.
    package static func open(
        path: String, range: RangeID, supportedVersions: SupportedFeatureVersions = .current,
        space: FileSpace = .kept,
        opening: StoreOpening = .checked
    ) throws(CatalogueError) -> RangeStore {
        precondition(range != .system, "the system range has a store of its own")
        let file = try StoreFile(
            path: path, machine: RangeMachine(supportedVersions: supportedVersions),
            identity: Int64(range.rawValue),
            space: space, opening: opening)
        return RangeStore(file: file, range: range)
    }

}
