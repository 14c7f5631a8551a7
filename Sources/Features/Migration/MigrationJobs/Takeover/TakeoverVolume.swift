import AdminAPI
import Core
import Foundation
import Messages
import Migration
import MinIOVolume
import ObjectStore
import Synchronization

/// A volume cannot be used, until an operator acts or MinIO stops.
package struct TakeoverRefusal: Error, CustomStringConvertible {
    package let description: String
    package let isInUse: Bool

    private static let remedy =
        "migrate over the network: keep MinIO running, start dstorage on a new, empty volume, and "
        + "run `dstnode migrate start`. See \"Migrate over the network\" in the manual"

    package init(_ cause: String) {
        description =
            "cannot take over MinIO's volume: \(cause.printable). Nothing was changed. Instead, "
            + Self.remedy
        isInUse = false
    }

    package init(inUse evidence: String) {
        description =
            "MinIO is still using this volume: \(evidence). Its files were not changed. Stop MinIO "
            + "and start again, or " + Self.remedy
        isInUse = true
    }
}

/// The MinIO volume that this process was started on, and the state of its take-over.
package final class TakeoverVolume: Sendable {
    private struct State {
        var record: TakeoverRecord
        /// As MinIO's drives have it.
        var reclaims: Int
        var preparedTimeline: UInt64?
        var isRemoved = false
        var admittedBytes = 0
    }

    let store: VolumeStore
    /// MinIO's last writes when this process started.
    let activity: Set<Int64>
    private let drives: TakeoverDrives
    private let thread = DiskThread(name: "takeover", jobCountMax: TakeoverLimits.diskJobsMax)
    private let state: Mutex<State>

    /// Blocks.
    package init(_ store: VolumeStore, drives: TakeoverDrives, activity: Set<Int64>) {
        (self.store, self.drives, self.activity) = (store, drives, activity)
        var record = TakeoverRecord(source: store.url)
        if let stored = drives.record() {
            if stored.source == record.source { record = stored }
            record.serial = stored.serial
        }
        state = Mutex(State(record: record, reclaims: drives.reclaims()))
    }

    var layout: VolumeLayout { store.layout }
    var record: TakeoverRecord { state.withLock { $0.record } }
    var reclaims: Int { state.withLock { $0.reclaims } }
    var isRemoved: Bool { state.withLock { $0.isRemoved } }

    /// The catalogue's timeline that ``record`` has been reconciled with.
    var preparedTimeline: UInt64? {
        get { state.withLock { $0.preparedTimeline } }
        set { state.withLock { $0.preparedTimeline = newValue } }
    }

    /// Only MinIO's own deletions, during a rollback, are copied.
    var keepsCopies: Bool { state.withLock { $0.record.seenUntilMs == nil || $0.reclaims > 0 } }

    func onDrives<Value: Sendable>(
        _ body: @escaping @Sendable (TakeoverDrives) throws -> Value
    ) async throws -> Value {
        try await thread.run { [drives] in try body(drives) }
    }

    /// The change is durable before it is visible.
    func change(_ edit: @escaping @Sendable (inout TakeoverRecord) -> Void) async throws {
        try await onDrives { [self] drives in
            var changed = record
            edit(&changed)
            guard changed != record, !isRemoved else { return }
            changed.serial += 1
            try drives.save(changed)
            state.withLock { [changed] in $0.record = changed }
        }
    }

    /// - Throws: ``TakeoverRefusal``.
    func requireStoppedMinIO() async throws {
        if try await onDrives({ $0.activity() }).times.isSubset(of: activity) { return }
        throw TakeoverRefusal(inUse: "it has written there since this node started")
    }

    func lockOutMinIO() async throws {
        try await onDrives { [self] in
            try $0.lockOutMinIO(of: layout.drives, reclaims: record.reclaims)
            state.withLock { $0.reclaims = $0.record.reclaims }
        }
    }

    /// A key has several files, so the intent is recorded for ``finishRemovals()``. A plain file is
    /// gone at once, and what is there after a crash may be another program's.
    func remove(_ key: ObjectKey, from bucket: String, listed: ProtoListedVersion?, stamp: [Int])
        async throws
    {
        guard !layout.isFileSystem else {
            let firstStart = WallTime(milliseconds: record.firstStartMs)
            guard let listed else { return }
            return try await store.removeFile(
                key, from: bucket, listed: listed, stamp: stamp, firstStart: firstStart)
        }
        let intent = try await onDrives { try $0.writeIntent(bucket: bucket, key: key.bytes) }
        _ = try await store.remove(key, from: bucket)
        try await onDrives { _ in try FileManager.default.removeItem(atPath: intent) }
    }

    /// Completes the removals that a crash or an error has interrupted. The intents stay.
    func finishRemovals() async throws {
        for intent in try await onDrives({ try $0.intents() }) {
            _ = try await store.remove(ObjectKey(intent.key), from: intent.bucket)
        }
    }

    func removeMetadata(buckets: [String]) async throws {
        try await onDrives { [self] in
            try $0.removeMetadata(buckets: buckets)
            state.withLock { $0.isRemoved = true }
        }
    }

    /// How much the drives would lack for the remaining copies even without MinIO's objects.
    func shortage(for remaining: RemainingCopies, buckets: [String]) async throws -> Int {
        let spare = Double(try await onDrives { $0.spareBytes() }) * Double(drives.paths.count)
        guard remaining.bytes > max(0, spare) else { return 0 }
        // The walk is long, and must not hold up the watch for MinIO.
        let walker = DiskThread(name: "takeover-usage", jobCountMax: 1)
        defer { walker.stop() }
        let folders = layout.drives.flatMap { drive in buckets.map { "\(drive)/\($0)" } }
        let freed = try await walker.run { folders.map(TakeoverDrives.allocatedBytes).reduce(0, +) }
        let lack = remaining.bytes + remaining.largestKeyBytes - spare - Double(freed)
        return Int(min(max(0, lack), 0x1p62))
    }

    /// Runs `copy` once it fits beside those in flight. Throws if it does not fit alone.
    func admit(
        bytes: Int, copies: Int, clocks: any Clocks, _ copy: () async throws -> Void
    ) async throws {
        guard bytes > 0 else { return try await copy() }
        let count = drives.paths.count
        let needed = (bytes / count + 1) * min(max(1, copies), count)
        while true {
            let (fits, isAlone) = try await onDrives { [self] drives in
                // Read first: a copy that ends in between then counts twice, not never.
                let inFlight = state.withLock { $0.admittedBytes }
                let fits = inFlight + needed <= drives.spareBytes()
                if fits { state.withLock { $0.admittedBytes += needed } }
                return (fits, inFlight == 0)
            }
            if fits { break }
            if isAlone {
                throw MigrationFault(.cluster, MigrationStatus.lacksSpace, obstacle: .lacksSpace)
            }
            try await clocks.sleep(for: TakeoverLimits.activityPoll)
        }
        defer { state.withLock { $0.admittedBytes -= needed } }
        try await copy()
    }
}
