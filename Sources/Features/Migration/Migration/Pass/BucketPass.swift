import Core
import Foundation
import ObjectStore
import Synchronization

/// One pass over a bucket: copies what differs between the source and the imported versions.
package struct BucketPass: Sendable {
    package struct Options: Sendable {
        /// Versions and parts in flight.
        package var concurrency: Int
        /// Read the metadata of each version whose listing has no fingerprint.
        package var isThorough: Bool
        /// Count each folder whose keys the source may hide as a failure.
        package var failsSuspects = false
        /// By key, the ids of stored versions that have lost their data.
        package var unreadable: [[UInt8]: Set<Data>] = [:]
        package var takeover: TakeoverPass?

        package init(concurrency: Int = 32, isThorough: Bool = false) {
            self.concurrency = concurrency
            self.isThorough = isThorough
        }
    }

    private typealias Finished = (key: [UInt8], counts: PassCounts)

    private final class Shared<Value: Sendable>: Sendable {
        let value: Mutex<Value>
        init(_ value: Value) { self.value = Mutex(value) }
    }

    private let objects: ObjectService
    private let target: BucketImport
    private let options: Options
    private let observer: any PassObserver

    package init(
        objects: ObjectService, _ target: BucketImport, options: Options, observer: any PassObserver
    ) {
        self.objects = objects
        self.target = target
        self.options = options
        self.observer = observer
    }

    /// When it returns, each key after the cursor is up to date or has been reported as failed.
    ///
    /// - Throws: `SourceError` if the source is down or refuses, `ObjectStoreError` if the cluster
    ///   is full or unavailable or a quota is reached, `CancellationError`, or the observer's.
    package func run(after cursor: [UInt8]) async throws {
        let began = objects.clocks.wall
        do {
            try await copyKeys(after: cursor)
            try await ImportCleanup(objects).abortImportUploads(
                in: target.bucket.id, begunBefore: began)
        } catch {
            try Task.checkCancellation()
            throw error
        }
    }

    private func copyKeys(after cursor: [UInt8]) async throws {
        let lanes = TransferLanes(idle: max(1, options.concurrency))
        let context = ImportContext(objects, target, lanes: lanes) { [observer] in
            try await observer.charge(bytes: $0)
        }
        // A task group cannot be polled, so its tasks count themselves as they end.
        let ended = Shared(0)
        try await withThrowingTaskGroup(of: Finished.self) { group in
            var histories = KeyHistories(objects, target, after: cursor)
            var ledger = PassLedger()
            var collected = 0
            while let history = try await histories.next() {
                try await observer.charge(bytes: 0)
                let isUpToDate =
                    options.unreadable[history.key] == nil
                    && options.takeover?.verifies(history.key) != true
                    && KeyCopy.isUpToDate(history, isThorough: options.isThorough)
                if !isUpToDate { await lanes.acquire() }
                while collected < ended.value.withLock({ $0 })
                    || ledger.versions > 2 * ImportBounds.versionsPerKeyMax,
                    let finished = try await group.next()
                {
                    collected += 1
                    try await record(finished, in: &ledger)
                }
                try Task.checkCancellation()
                ledger.begin(history.key, versions: history.source.count + history.local.count)
                let suspects = try await report(history.suspect)
                if isUpToDate {
                    try await record((history.key, countListed(history) + suspects), in: &ledger)
                    continue
                }
                group.addTask {
                    defer {
                        ended.value.withLock { $0 += 1 }
                        lanes.release()
                    }
                    return (history.key, try await copy(history, context) + suspects)
                }
            }
            for try await finished in group { try await record(finished, in: &ledger) }
        }
    }

    private func record(_ finished: Finished, in ledger: inout PassLedger) async throws {
        guard ledger.finish(finished.key, finished.counts) else { return }
        try await observer.reached(cursor: ledger.cursor, counts: ledger.counts)
    }

    private func report(_ suspect: SuspectFolder?) async throws -> PassCounts {
        guard let suspect, options.failsSuspects else { return PassCounts() }
        try await observer.failed(
            ObjectFailure(key: suspect.prefix, version: nil, reason: suspect.reason))
        let counts = PassCounts(.failed(version: nil, reason: suspect.reason))
        observer.count(counts)
        return counts
    }

    private func countListed(_ history: KeyHistory) -> PassCounts {
        let counts = PassCounts(listed: history)
        observer.count(counts)
        return counts
    }

    private func copy(_ history: KeyHistory, _ context: ImportContext) async throws -> PassCounts {
        let sum = Shared(PassCounts())
        @Sendable func report(_ outcome: ImportOutcome) async throws {
            if case .failed(let version, let reason) = outcome {
                try await observer.failed(
                    ObjectFailure(key: history.key, version: version, reason: reason))
            }
            let counts = PassCounts(outcome)
            sum.value.withLock { $0 += counts }
            observer.count(counts)
        }
        func copy(_ history: KeyHistory) async throws -> Bool {
            try await KeyCopy(context, isThorough: options.isThorough, report: report)
                .run(history, unreadable: options.unreadable[history.key] ?? [])
            return sum.value.withLock { $0.failedVersions == 0 }
        }
        if options.takeover == nil {
            _ = try await copy(history)
        } else if let failure = try await options.takeover?.run(history, context, copy: copy) {
            try await report(.failed(version: failure.version, reason: failure.reason))
        }
        return sum.value.withLock { $0 } + countListed(history)
    }
}
