import Core

/// The backups at a location, as far as their manifests tell without a key.
package struct BackupInventory: Sendable {
    package enum State: Sendable {
        case complete(StoredBackup)
        /// There is no manifest: the backup is in progress or was interrupted.
        case incomplete
        /// The manifest cannot be used.
        case unreadable(BackupError)
    }

    package struct Entry: Sendable {
        /// The ID, or the location if that is one backup's directory with an unreadable manifest.
        package let name: String
        package let state: State
        /// The size of its ``BackupClaim``, if it has one.
        var claimBytes: Int?

        package var backup: StoredBackup? {
            if case .complete(let backup) = state { backup } else { nil }
        }
    }

    package let location: BackupLocation
    /// By date, except that the finished backups of a cluster are in the order of its catalogue.
    package private(set) var entries: [Entry] = []

    /// - Parameters:
    ///   - target: Holds backups, or is the directory of one.
    ///   - id: Reads only this backup.
    ///   - skipped: Does not read these.
    package init(
        of target: any BackupTarget, only id: BackupID? = nil, except skipped: Set<BackupID> = []
    ) async throws {
        location = target.location
        let root = try await target.list("")
        let ids = root.directories.compactMap(BackupID.init).sorted()
        let hasSnapshots = root.files.keys.contains { $0.hasSuffix(BackupManifest.File.suffix) }
        if ids.isEmpty, hasSnapshots || root.files[ManifestFile.name] != nil {
            let state = try await Self.state(of: "", root, in: target)
            var name = "\(location)"
            if case .complete(let backup) = state { name = "\(backup.manifest.id)" }
            if id == nil || name == id?.description { entries = [Entry(name: name, state: state)] }
        }
        for found in ids where (id == nil || found == id) && !skipped.contains(found) {
            let name = "\(found)"
            let listing = try await target.list(name)
            // A versioned bucket may still list a prefix that holds only delete markers.
            if target is S3Target, listing.files.isEmpty { continue }
            let state = try await Self.state(of: name, listing, in: target)
            entries.append(
                Entry(name: name, state: state, claimBytes: listing.files[BackupClaim.name]))
        }
        let finished: [(slot: Int, backup: StoredBackup)] = entries.indices.compactMap { slot in
            entries[slot].backup.map { (slot, $0) }
        }
        let byDate: [Entry] = entries
        for group in Dictionary(grouping: finished, by: \.backup.manifest.cluster).values {
            let ordered = group.sorted {
                BackupOrder.isListedBefore($0.backup.order, $1.backup.order)
            }
            for (place, moved) in zip(group, ordered) { entries[place.slot] = byDate[moved.slot] }
        }
    }

    /// The backups whose directories were given other names, so that they are no entries.
    ///
    /// - Throws: Also if a directory may hold one that cannot be read.
    static func renamed(in target: any BackupTarget) async throws -> [StoredBackup] {
        var backups: [StoredBackup] = []
        for name in try await target.list("").directories
        where BackupID(name) == nil && ![PackStore.root, "lost+found"].contains(name)
            && !DataDirectory.serverFolders.contains(name)
        {
            do {
                let listing: TargetListing = try await target.list(name)
                switch try await state(of: name, listing, in: target) {
                case .complete(let backup): backups.append(backup)
                // Without a claim, it is another program's file, or a backup that shares nothing.
                case .unreadable(let error) where listing.files[BackupClaim.name] != nil:
                    throw error
                case .unreadable, .incomplete: continue
                }
            } catch let error as BackupError {
                if case .unreachable = error { throw error }
                throw BackupError.refused(
                    location: target.location.path(of: name),
                    reason: "it may be a renamed backup that needs data in the target (\(error)); "
                        + "to prune, make it readable or move it out of the target")
            }
        }
        return backups
    }

    private static func state(
        of directory: String, _ listing: TargetListing, in target: any BackupTarget
    ) async throws -> State {
        guard let size = listing.files[ManifestFile.name] else { return .incomplete }
        let prefix: String = directory.isEmpty ? "" : directory + "/"
        let name = prefix + ManifestFile.name
        let path = target.location.path(of: name)
        guard size <= BackupLimits.manifestBytesMax else {
            return .unreadable(.altered(file: path, detail: "is too large for a manifest"))
        }
        let bytes = try await target.read(name, 0..<size)
        var follows: Set<BackupID> = []
        if let size = listing.files[BackupOrder.fileName], size > 0 {
            follows = BackupOrder.follows(
                in: try await target.read(
                    prefix + BackupOrder.fileName, 0..<min(size, BackupLimits.manifestBytesMax)))
        }
        do throws(BackupError) {
            let file = try ManifestFile(bytes, path: path)
            guard BackupID(directory) == nil || directory == "\(file.manifest.id)" else {
                throw .altered(file: path, detail: "belongs to backup \(file.manifest.id)")
            }
            return .complete(
                StoredBackup(
                    target: target, directory: directory, file: file, sizes: listing.files,
                    order: BackupOrder(file.manifest, follows: follows)))
        } catch {
            return .unreadable(error)
        }
    }

    /// The newest backup that has a manifest. Fails where that is not certain, and if a manifest
    /// that may be the newest is damaged, instead of falling back to an older backup.
    package func newest(at now: WallTime) throws(BackupError) -> StoredBackup {
        let backups: [StoredBackup] = entries.compactMap(\.backup)
        if Set(backups.map(\.manifest.cluster)).count > 1 {
            throw .ambiguous(location: "\(location)")
        }
        for entry in entries.reversed() {
            guard case .unreadable(let error) = entry.state else { continue }
            guard let id = BackupID(entry.name), backups.last?.order.isKnownToPostdate(id) == true
            else { throw error }
        }
        guard let newest = backups.last else {
            guard let last = entries.last else {
                throw .notFound("no backup found at \(location); check the location")
            }
            let directory = BackupID(last.name) == nil ? last.name : location.path(of: last.name)
            throw .truncated(file: directory, detail: "is incomplete: its manifest is missing")
        }
        let isFuture: (StoredBackup) -> Bool = {
            $0.manifest.createdMilliseconds > now.milliseconds + BackupOrder.skewMillisecondsMax
        }
        // A date in the future does not show that the backup came after one with a right date.
        let rivals: [StoredBackup] = backups.dropLast().filter {
            !newest.order.isCertainlyAfter($0.order) || isFuture(newest) && !isFuture($0)
        }
        guard rivals.isEmpty else {
            throw .unordered(
                location: "\(location)",
                candidates: (rivals + [newest]).suffix(BackupLimits.candidatesShownMax)
                    .map(\.contentText))
        }
        return newest
    }
}
