import Core
import Foundation
import Messages
import ObjectStore

/// Rewinds, restores and deleted buckets.
extension UndoClient {
    /// Goes back to a random instant, in place or into another bucket, and compares every key.
    func undo(isRewind: Bool, mayExport: Bool = true) async throws {
        let index: Int = max(0, past.count - draw(1...any(of: [4, 16, 64])))
        let (instant, wanted) = past[index]
        let prefix: String = any(of: ["", "", "a/"])
        var query = ProtoPlanUndo()
        (query.bucket, query.prefix) = (bucket.id.rawValue, Data(prefix.utf8))
        (query.isRewind, query.timeUs) = (isRewind, isRewind ? instant : instant + 1)
        query.exports = mayExport && draw(0...3) == 0
        if query.exports, export == nil { export = (try await createBucket(), [:]) }
        let (target, before) = (query.exports ? export : nil) ?? (bucket, objects)
        let isComplete: Bool = try await run(query, into: target)
        var after: Objects = [:]
        for key in Self.keys {
            let found: Object? = try await read(key, in: target)
            let lost: Object? = past[index...].last { $0.objects[key] != nil }?.objects[key]
            let isRight: Bool =
                if !key.hasPrefix(prefix) || !isRewind && (before[key] ?? objects[key]) != nil {
                    found == before[key]
                } else if isRewind {
                    found == wanted[key] || !isComplete && found == before[key]
                } else if kind == .unversioned {
                    found == lost || !isComplete && found == nil
                } else {
                    // The newest version, which need not be the last one that was current.
                    found == nil ? !isComplete || wanted[key] == nil : hasHad(found, at: key)
                }
            guard isRight else {
                throw Failure(
                    text: "\(target.name)/\(key) is \(Self.describe(found)) after a "
                        + "\(isRewind ? "rewind" : "restore") of '\(prefix)' to \(instant); it was "
                        + "\(Self.describe(wanted[key])) then, \(Self.describe(before[key])) before"
                )
            }
            after[key] = found
        }
        if query.exports { export?.objects = after } else { objects = after }
        guard isComplete, after != before else { return }
        count(query.exports ? "exports" : isRewind ? "rewinds" : "restores")
    }

    /// Repeats each page until it succeeds.
    ///
    /// - Returns: `false` if the instant has left the window, before the run or during it.
    private func run(_ query: ProtoPlanUndo, into target: BucketInfo) async throws -> Bool {
        var next: Data? = Data()
        var failure: String?
        do {
            while let key = next {
                var attempts: Int = 0
                let page: UndoOperation.Page = try await retry {
                    attempts += 1
                    return try await UndoOperation($0, query, into: target).run(from: key)
                }
                if attempts > 1 { count("repeated pages") }
                failure = failure ?? page.changes.compactMap(\.failure).first
                next = page.next
            }
        } catch is UndoOperation.Incomplete {
            failure = "the history is incomplete"
        }
        let history: ProtoHistory = try await retry { try await $0.history(of: bucket.id) }
        if failure == nil, query.isRewind || history.completeUs < query.timeUs { return true }
        guard history.completeUs >= query.timeUs, hasExpired(history.completeUs) else {
            throw Failure(
                text: "undo to \(query.timeUs) in a history that is complete since "
                    + "\(history.completeUs): \(failure ?? "rows have expired early")")
        }
        count("expired instants")
        return false
    }

    static func describe(_ object: Object?) -> String {
        object.map { "\($0.etag) of \($0.modified.milliseconds)" } ?? "missing"
    }

    /// Allows a second for the drift of the nodes' clocks.
    private func hasExpired(_ microseconds: Int64) -> Bool {
        microseconds / 1_000 + workload.windowMilliseconds - 1_000
            < SimulatedClocks.trueWall(at: workload.time).milliseconds
    }

    func deleteAndBringBack() async throws {
        while try await !deleteVersions(of: "", where: { _ in true }) {}
        objects = [:]
        try await remember()
        do {
            try await retry { try await $0.deleteBucket(bucket) }
        } catch ObjectStoreError.noSuchBucket {}
        await workload.sleep(0...2_000)
        let id = BucketID(rawValue: try await retry { try await $0.history(of: bucket.id) }.id)
        do {
            bucket = try await retry { try await $0.bringBack(try await $0.history(of: id)) }
            try await retry { try await $0.changeHistory(of: bucket.id, .beginRun(.init())) }
            guard try await retry({ try await $0.history(of: bucket.id) }).id == id.rawValue else {
                throw ObjectStoreError.noSuchBucket
            }
        } catch ObjectStoreError.noSuchBucket where hasExpired(past[past.count - 1].microseconds) {
            return try await startBucket()
        }
        count("returned buckets")
        try await undo(isRewind: draw(0...2) > 0, mayExport: false)
    }

    /// - Parameter milliseconds: `nil`: the cluster's window.
    func setWindow(_ milliseconds: Int64?) async throws {
        let window = ProtoChangeHistory.BucketWindow.with {
            if let milliseconds { $0.windowMs = milliseconds }
        }
        try await retry { try await $0.changeHistory(of: bucket.id, .bucketWindow(window)) }
    }
}
