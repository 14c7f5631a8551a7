import Core

/// Finding replicas on the disks, disposing of removed ones, and taking secrets off retired disks.
extension ReplicaMachine {
    struct FileState: Sendable {
        fileprivate var jobs: Set<Job> = []
        /// By place: when its last search began, and for which start of its storage node.
        fileprivate var searches: [String: (at: UInt64, servingSince: UInt64?)] = [:]
        /// Retired places whose secrets are being taken, or have been.
        fileprivate var vacated: Set<String> = []
        /// Retired places that wait for the copy beside a replica that stays.
        fileprivate var awaitingCopy: Set<String> = []
        /// A job that has failed is not repeated before then.
        fileprivate var retryAt: UInt64 = 0
        /// The places that had a discarded replica at their last search.
        fileprivate var unpurged: Set<String> = []
        /// The latest job that records a lineage round, and when to repeat it.
        fileprivate var round: (job: Job, repeatAt: UInt64)?
        /// By place: the replicas that a recovery did not use.
        fileprivate(set) var setAside: [String: [String]] = [:]

        func isDeletingNodeFiles(in place: String) -> Bool {
            jobs.contains(.deleteNodeFiles(place: place))
        }
    }

    private static let searchPauseMilliseconds: UInt64 = 2_000
    /// An operator may have deleted a replica that was set aside, and a purge may have failed.
    private static let leftoverPauseMilliseconds: UInt64 = 10_000
    private static let retryPauseMilliseconds: UInt64 = 30_000
    /// Rounds repeat, because a copy of a running machine has all rounds up to the time of the
    /// copy.
    private static let roundPauseMilliseconds: UInt64 = 600_000

    private mutating func begin(_ job: Job) {
        if files.jobs.insert(job).inserted { actions.append(.begin(job)) }
    }

    /// A disk is searched whenever its storage node comes into service. That needs a quorum, so
    /// while replicas are missing, every place without one is searched again and again.
    mutating func search() {
        let lacksReplicas: Bool = seen.cluster == nil || lacksRedundancy || runningPlaces.isEmpty
        for place in setup.places where !files.jobs.contains(.search(place: place)) {
            let last = files.searches[place]
            let since: UInt64? = seen.servingSince[place]
            let age: UInt64 = last.map { seen.now - $0.at } ?? .max
            let hasChanged: Bool = last == nil || since != nil && since != last?.servingSince
            // A retired disk that returns may still have the secrets.
            if hasChanged { files.vacated.remove(place) }
            let isDue: Bool =
                hasChanged
                || lacksReplicas && !runningPlaces.contains(place)
                    && age >= Self.searchPauseMilliseconds
                || (files.setAside[place] != nil || files.unpurged.contains(place))
                    && age >= Self.leftoverPauseMilliseconds
            guard isDue else { continue }
            files.searches[place] = (seen.now, since)
            begin(.search(place: place))
        }
    }

    /// Whether the replicas on a disk that serves are known.
    func isSearched(_ place: String) -> Bool {
        guard let since = seen.servingSince[place] else { return false }
        return files.searches[place]?.servingSince == since
            && !files.jobs.contains(.search(place: place))
    }

    /// A removed replica is deleted only while the catalogue is safe without it.
    private var mayDelete: Bool {
        seen.cluster?.isOnHold == false && !lacksRedundancy && seen.now >= files.retryAt
            && slots.values.contains(where: \.isCurrent)
    }

    mutating func dispose(of slot: Slot) {
        guard mayDelete else { return }
        let replica: ReplicaDirectory = slot.identified
        slots[replica.path]?.isDisposing = true
        begin(isSuperseded(slot) ? .setAside(replica) : .readTimeline(replica))
    }

    /// Records a ``ReplicaLineage`` round after each start, whenever the quorum changes, and
    /// periodically.
    mutating func recordRound(in cluster: ClusterFacts) {
        let current: [Slot] = slots.sorted { $0.key < $1.key }.map(\.value).filter(\.isCurrent)
        let nodes: Set<NodeID> = Set(current.compactMap(\.node))
        guard current.count > 1,
            let ranges = current[0].run?.voters,
            ranges.allSatisfy({ 2 * $0.count(where: nodes.contains) > $0.count })
        else { return }
        let job: Job = .recordRound(quorum: current.map(\.identified), timeline: cluster.timeline)
        guard files.round?.job != job || seen.now >= files.round?.repeatAt ?? 0 else { return }
        files.round = (job, seen.now + Self.roundPauseMilliseconds)
        begin(job)
    }

    /// Removes the secrets from retired disks, which may have kept them after their replica was
    /// deleted.
    mutating func vacate(in cluster: ClusterFacts) {
        let retired: Set<String> = Set(setup.places.filter { isRetired($0, in: cluster) })
        files.vacated.formIntersection(retired)
        let survivor: Slot? = slots.sorted { $0.key < $1.key }.map(\.value).first {
            $0.isCurrent && !cluster.leaving.contains($0.directory.place)
        }
        let due: Set<String> = retired.subtracting(files.vacated).filter {
            !files.isDeletingNodeFiles(in: $0)
        }
        guard let survivor, files.awaitingCopy.isEmpty, seen.now >= files.retryAt, !due.isEmpty
        else { return }
        files.awaitingCopy = due
        begin(.copyNodeFiles(beside: survivor.identified))
    }

    private func isRetired(_ place: String, in cluster: ClusterFacts) -> Bool {
        cluster.leaving.contains(place)
            && slots.values.allSatisfy { slot in
                slot.directory.place != place
                    || slot.node.flatMap { cluster.members[$0]?.state } == .removed
            }
    }

    mutating func finish(_ job: Job, _ outcome: Outcome) {
        files.jobs.remove(job)
        if case .failed = outcome { files.retryAt = seen.now + Self.retryPauseMilliseconds }
        switch (job, outcome) {
        case (.search(let place), .found(let contents)): recordSearchResult(contents, of: place)
        case (.readTimeline(let replica), .timeline(let timeline)):
            guard slots[replica.path]?.isDisposing == true else { return }
            guard mayDelete, let cluster = seen.cluster else {
                slots[replica.path]?.isDisposing = false
                return
            }
            // A timeline begins with a recovery, which has not used this replica.
            begin(timeline ?? 0 == cluster.timeline ? .discard(replica) : .setAside(replica))
        case (.readTimeline(let replica), _), (.discard(let replica), _),
            (.setAside(let replica), _):
            if slots[replica.path]?.isDisposing == true { slots[replica.path] = nil }
            // Search again, to find the renamed directory or, after a failure, the replica.
            files.searches[replica.place] = nil
        case (.copyNodeFiles, _):
            let places: Set<String> = exchange(&files.awaitingCopy, with: [])
            guard case .done = outcome, let cluster = seen.cluster else { return }
            for place in places.sorted() where isRetired(place, in: cluster) {
                files.vacated.insert(place)
                begin(.deleteNodeFiles(place: place))
            }
        case (.recordRound, .failed): files.round?.repeatAt = files.retryAt
        case (.search, _), (.purge, _), (.deleteNodeFiles, _), (.recordRound, _): break
        }
    }

    private mutating func recordSearchResult(_ contents: PlaceContents, of place: String) {
        slots = slots.filter { path, slot in
            slot.run != nil || slot.isDisposing || slot.directory.place != place
                || contents.replicas.contains { $0.path == path }
        }
        for replica in contents.replicas
        where seen.clusterID != nil && replica.identity?.cluster == seen.clusterID {
            add(replica)
        }
        files.setAside[place] = contents.setAside.isEmpty ? nil : contents.setAside
        files.unpurged.remove(place)
        if !contents.discarded.isEmpty { files.unpurged.insert(place) }
        for path in contents.discarded where seen.now >= files.retryAt { begin(.purge(path: path)) }
    }
}

extension ReplicaMachine.Slot {
    /// Its directory, with the identity that it is known to have now.
    fileprivate var identified: ReplicaDirectory {
        ReplicaDirectory(
            place: directory.place, path: directory.path,
            identity: node.map { NodeIdentity(node: $0, cluster: nil, role: .coordinator) },
            incarnation: directory.incarnation)
    }
}
