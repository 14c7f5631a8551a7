import Catalogue
import Core
import Logging
import Raft
import RaftLog

/// A Raft group whose store and log have been opened and reconciled, ready to start.
struct OpenedGroup: Sendable {
    let range: RangeID
    let store: any CatalogueStore
    let recovery: RaftRecovery
    /// The term and membership at `applied`.
    let note: StoreNote
    let applied: LogPosition
    let health: ReplicaHealth

    fileprivate init(_ range: RangeID, _ found: GroupRecovery, _ health: ReplicaHealth) {
        self.range = range
        self.health = health
        store = found.store
        recovery = found.recovery
        note = found.note
        applied = found.applied
    }
}

/// Opens one Raft group's store when ``RaftHost`` starts, and decides how the group starts if the
/// file is damaged. All calls block.
///
/// A sole voter first tries to rebuild the file from its log. Otherwise the replica starts
/// *suspended*: the node votes and stores entries, but applies none until another replica replaces
/// the file. A replica is *quarantined* once the background comparison of replicas has ordered that
/// rebuild.
struct GroupOpener: Sendable {
    private let group: RaftHost.Configuration.Group
    private let files: QuarantineFiles
    private let log: RaftLog
    private let logger: Logger
    private let membership: Membership

    private var range: RangeID { group.range }
    private var isOnlyVoter: Bool { membership.voters == [files.me] }

    init(
        _ group: RaftHost.Configuration.Group, of host: RaftHost.Configuration, log: RaftLog,
        logger: Logger
    ) {
        self.group = group
        self.log = log
        self.logger = logger
        files = QuarantineFiles(directory: host.directory, range: group.range, me: host.me)
        membership =
            log.group(group.range).flatMap { log.membership(group.range, at: $0.last.index) }
            ?? .none
    }

    func open() throws -> any CatalogueStore {
        let store: any CatalogueStore = try group.open()
        // Damage found at run time stops a sole voter. This check finds it again at the restart,
        // when it can be repaired.
        if range == .system, isOnlyVoter { try (store as? SQLiteStore)?.check() }
        return store
    }

    /// Reconciles the store with the log, or handles the failure to open it.
    ///
    /// - Parameter opened: The result of ``open()``.
    func recover(
        _ opened: Result<any CatalogueStore, any Error>
    ) throws(RaftHostError) -> OpenedGroup {
        do {
            return try start(opened)
        } catch let error as CatalogueError {
            throw .catalogue(range, error)
        } catch {
            throw error as? RaftHostError ?? .damaged(range, "\(error)")
        }
    }

    private func start(_ opened: Result<any CatalogueStore, any Error>) throws -> OpenedGroup {
        let isQuarantined: Bool = files.hasMarker
        do {
            let store: any CatalogueStore = try opened.get()
            return try isQuarantined ? suspended(store, .quarantined) : running(store)
        } catch {
            if case .success(let store) = opened { store.close() }
            guard let reopen = group.reopen, log.group(range) != nil else { throw error }
            switch error {
            case CatalogueError.unsupportedFeatureVersion: throw error
            case is CatalogueError where isQuarantined:
                return try suspended(reopen(.none), .quarantined)
            case CatalogueError.damaged, RaftHostError.damaged:
                return try start(after: error, reopen)
            default: throw error
            }
        }
    }

    /// Starts a group whose store is damaged.
    ///
    /// - Parameter reopen: With `.none`, returns a store that leaves the file untouched and fails
    ///   every call until it is replaced. With `.unchecked`, opens the file despite its damage.
    private func start(
        after damage: any Error, _ reopen: (StoreOpening) throws -> SQLiteStore
    ) throws -> OpenedGroup {
        let metadata: Logger.Metadata = ["group": "\(range)", "error": "\(damage)"]
        let closed: SQLiteStore = try reopen(.none)
        if isOnlyVoter, try rewind(closed) {
            logger.error(
                "a damaged catalogue file was rebuilt from the Raft log: check the disk",
                metadata: metadata)
            return try running(group.open())
        }
        // Nothing can be served without the system range, and no other replica can replace it.
        if isOnlyVoter, range == .system, membership.learners.isEmpty { throw damage }
        logger.error("the local catalogue replica is damaged: check the disk", metadata: metadata)
        // A sole voter of a data range serves its intact pages if checksums identify them. Errors
        // are ignored here, because `damage` already gives the cause.
        if isOnlyVoter, range != .system, let store = try? reopen(.unchecked), store.hasChecksums,
            let group = try? running(store, ReplicaHealth(damage: "\(damage)"))
        {
            return group
        }
        return try suspended(closed, ReplicaHealth(isSuspended: true, damage: "\(damage)"))
    }

    /// Resets the store to a state from which the log can be replayed: the system range's spare (a
    /// copy written at each checkpoint), or an empty file if the log was never truncated.
    ///
    /// - Returns: `false` if the log does not reach back to either.
    private func rewind(_ store: SQLiteStore) throws -> Bool {
        guard let start = log.group(range)?.mark.position.index.rawValue else { return false }
        let hasSpare: Bool = store.spareIndex.map { $0 >= start } ?? false
        guard hasSpare || start == 0 else { return false }
        try QuarantineFiles.createFolder(in: files.directory)
        try CatalogueFiles.discard(store.path, keepingAt: files.discardedPath)
        if hasSpare { try store.promoteSpare() }
        return true
    }

    private func running(
        _ store: any CatalogueStore, _ health: ReplicaHealth = ReplicaHealth()
    ) throws -> OpenedGroup {
        let first: Membership = group.firstMembership ?? .none
        return OpenedGroup(
            range, try GroupRecovery(range: range, first: first, store: store, log: log), health)
    }

    private func suspended(
        _ store: any CatalogueStore, _ health: ReplicaHealth
    ) throws -> OpenedGroup {
        OpenedGroup(range, try GroupRecovery(suspended: store, range: range, log: log), health)
    }
}
