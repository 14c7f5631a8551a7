import AdminAPI
import Core
import Foundation
import Messages
import NIOCore
import ObjectStore

/// Compares the versions that are stored in a bucket with the source's.
struct VersionVerifier: Sendable {
    private struct Outcome: Sendable {
        let pair: VersionPair
        let isFirst: Bool
        var isLocalChange = false
        var comparedBytes = 0
        var comparison = VersionComparison()
    }

    private let objects: ObjectService
    private let source: any ObjectSource
    private let bucket: BucketInfo
    private let slice: BucketSlice
    /// As in `BucketImport`.
    var hidden: [ProtoVersionName] = []
    /// Otherwise a folder of which only some keys may have been found is a difference.
    var acceptsHiddenKeys = false

    init(
        _ objects: ObjectService, _ bucket: BucketInfo, source: any ObjectSource, slice: BucketSlice
    ) {
        self.objects = objects
        self.source = source
        self.slice = slice
        // Reading through would compare the source with itself.
        self.bucket = bucket.local
    }

    /// - Returns: The source's versions up to the end of this slice.
    @discardableResult
    func run(from start: SliceCursor, isDeep: Bool, into page: inout MigrationVerifyPage)
        async throws -> UInt64
    {
        let target = BucketImport(bucket: bucket, migration: 0, source: source, hidden: hidden)
        var histories = KeyHistories(objects, target, after: Array(start.after))
        var suspects: [SuspectFolder] = []
        func nextKey() async throws -> KeyHistory? {
            let history = try await histories.next()
            if let suspect = history?.suspect { suspects.append(suspect) }
            return history
        }
        var (outcomes, next) = try await slice.run(
            from: start, keys: nextKey,
            length: { isDeep ? Self.comparableBytes(of: $0) : 0 },
            step: { try await outcome(of: $0, $1) })
        // Once a version differs, its later ranges are neither reported nor read.
        var isSettled = false
        for outcome in outcomes where outcome.isFirst || !isSettled {
            let differences = outcome.comparison.differences
            isSettled = outcome.isLocalChange || !differences.isEmpty
            if outcome.isLocalChange {
                page.localChanges += 1
                continue
            }
            if outcome.isFirst, outcome.pair.isOverridden {
                page.localChanges += 1
            } else if outcome.isFirst {
                page.versions += 1
            }
            page.comparedBytes += UInt64(outcome.comparedBytes)
            page.differences += differences.map { outcome.pair.finding($0, $1, in: bucket.name) }
        }
        for suspect in suspects { add(suspect, to: &page) }
        if isSettled, next?.offset != 0 { next?.offset = Limits.objectBytesMax }
        let listed = outcomes.count { $0.isFirst && $0.pair.source != nil }
        let total = (start.sourceVersions ?? 0) &+ UInt64(listed)
        next?.sourceVersions = total
        page.next = try next?.text()
        return total
    }

    private func add(_ suspect: SuspectFolder, to page: inout MigrationVerifyPage) {
        guard suspect.hasKeys, !acceptsHiddenKeys else {
            return page.omissions.append(suspect.omission(in: bucket.name))
        }
        var finding = MigrationFinding(
            bucket: bucket.name, kind: .notCompared, detail: suspect.reason)
        finding.key = suspect.name
        page.differences.append(finding)
    }

    /// A copy whose tags or locks a client has edited still has the source's bytes.
    private static func comparableBytes(of pair: VersionPair) -> Int {
        guard let local = pair.local, !local.isMarker,
            !pair.isOverridden || local.hasOrigin && pair.source != nil,
            pair.source.map({ $0.etag == local.etag && $0.size == local.size }) ?? true
        else { return 0 }
        return Int(local.size)
    }

    private func outcome(of pair: VersionPair, _ range: Range<Int>) async throws -> Outcome {
        var outcome = Outcome(pair: pair, isFirst: range.lowerBound == 0)
        guard !pair.startsTruncated else {
            outcome.comparison.add(.notCompared, VersionPair.truncation)
            return outcome
        }
        outcome.isLocalChange = pair.isOverridden && range.isEmpty
        if outcome.isLocalChange { return outcome }
        guard let local = pair.local else {
            let noun = pair.source?.isMarker == true ? "the delete marker is " : ""
            let refusal = pair.source.flatMap(ImportBounds.refusal(of:)).map { ": " + $0 } ?? ""
            outcome.comparison.add(.missing, "\(noun)missing here\(refusal)")
            return outcome
        }
        do {
            if outcome.isFirst, !pair.isOverridden {
                outcome.comparison = try await slice.attempt { try await compare(pair, local) }
            }
            if !range.isEmpty, outcome.comparison.differences.isEmpty {
                outcome.comparedBytes = try await slice.attempt {
                    try await equalBytes(of: pair, etag: local.etag, in: range)
                }
                if outcome.comparedBytes < range.count {
                    let offset = range.lowerBound + outcome.comparedBytes
                    outcome.comparison.add(.content, "the content differs at byte \(offset)")
                }
            }
        } catch {
            let reason = try await BucketSlice.reason(for: error, at: source)
            outcome.comparison.add(.notCompared, "cannot be compared: \(reason)")
        }
        guard !outcome.comparison.differences.isEmpty else { return outcome }
        // A client may have changed it since it was listed.
        outcome.isLocalChange = try await hasChanged(pair)
        return outcome
    }

    private func hasChanged(_ pair: VersionPair) async throws -> Bool {
        guard pair.isOverridden else {
            let name = ProtoVersionName.with { ($0.key, $0.version) = (Data(pair.key), pair.id) }
            return try await ImportService(objects).overrides([name], in: bucket.id) == [true]
        }
        let stored = try await ImportService(objects).storedVersions(of: pair.key, in: bucket.id)
            .versions
        return !stored.contains { $0.version == pair.id && $0.hasOrigin }
    }

    func compare(
        _ pair: VersionPair, _ local: ProtoListedVersion
    ) async throws -> VersionComparison {
        var result = VersionComparison()
        let (key, version) = try pair.name()
        if let newer = pair.overtakes {
            let other = VersionPair.text(ofID: newer)
            result.add(.order, "it is older than version \(other) at the source, and newer here")
        }
        if let listed = pair.source {
            result.compare(listed: listed, local)
        } else if try await !sourceHas(key, version, asMarker: local.isMarker) {
            result.add(.extra, "copied earlier, but the source no longer has it")
        }
        guard result.differences.isEmpty, !local.isMarker else { return result }
        let theirs = try await source.head(key, version: version)
        let (ours, parts) = try await stored(
            ObjectAddress(bucket: bucket, key: key, version: version))
        result.compare(head: theirs.head, ours.head)
        if let name = theirs.undecodedHeader {
            result.add(
                .metadata, "its header \(name) is not UTF-8, so the copy lacks some characters")
        }
        var tags = theirs.tags
        if tags == nil { tags = try await source.tags(of: key, version: version) }
        result.compare(tags: tags ?? [], ours.tags ?? [])
        // Clients cannot depend on boundaries that the source does not reveal.
        let revealed = try await source.parts(of: key, theirs)
        if !revealed.isEmpty { result.compare(parts: revealed, parts) }
        return result
    }

    /// A listing may omit versions, so only a HEAD shows that one is gone.
    private func sourceHas(_ key: ObjectKey, _ version: VersionID, asMarker: Bool) async throws
        -> Bool
    {
        do {
            _ = try await source.head(key, version: version)
            return !asMarker
        } catch {
            if case .deleteMarker(let id, _) = error { return asMarker && id == version }
            guard error == .notFound else { throw error }
            return false
        }
    }

    func stored(_ address: ObjectAddress) async throws -> (ObjectInfo, [SourcePart]) {
        var parts: [SourcePart] = []
        while true {
            let page = try await objects.attributes(
                of: address, conditions: ReadConditions(), after: parts.last?.number ?? 0,
                partLimit: ObjectStoreLimits.pageEntriesMax, withTags: true,
                kmsKeys: objects.importKeys)
            parts += page.parts.map { SourcePart(number: $0.number, size: $0.size) }
            if !page.isTruncated || page.parts.isEmpty { return (page.info, parts) }
        }
    }

    /// - Returns: How many bytes at the start of the range are equal.
    func equalBytes(of pair: VersionPair, etag: String, in range: Range<Int>) async throws
        -> Int
    {
        let (key, version) = try pair.name()
        var request = GetRequest(ObjectAddress(bucket: bucket, key: key, version: version))
        request.range = .closed(range.lowerBound, range.upperBound - 1)
        request.kmsKeys = objects.importKeys
        var stored = try await objects.get(request).body.makeAsyncIterator()
        let download = try await source.read(key, version: version, etag: etag, range: range).body
        var ours = ByteBuffer()
        var equal = 0
        while var theirs = try await download.next() {
            while theirs.readableBytes > 0 {
                if ours.readableBytes == 0 {
                    guard let more = try await stored.next() else { return equal }
                    ours = more
                }
                let count = min(ours.readableBytes, theirs.readableBytes)
                guard let left = ours.readSlice(length: count),
                    let right = theirs.readSlice(length: count)
                else { return equal }
                guard left == right else {
                    let pairs = zip(left.readableBytesView, right.readableBytesView)
                    return equal + pairs.prefix(while: ==).count
                }
                equal += count
            }
        }
        return equal
    }
}
