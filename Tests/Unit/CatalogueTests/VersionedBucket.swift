import Core
import Foundation
import Messages
import Testing

@testable import Catalogue

/// Bucket 1 of a range of its own, with a leader whose clock can be set apart.
final class VersionedBucket {
    private let scratch: ScratchDirectory
    let store: RangeStore
    var make = CommandMaker()
    /// Added to the proposer's time; `nil`: the leader adds no time.
    var leaderOffset: Int64? = 0

    init(isFinalized: Bool = true) throws {
        scratch = try ScratchDirectory(isInMemory: true)
        store = try RangeStore.open(path: scratch.file("range"), range: RangeID(rawValue: 1))
        if isFinalized { try finalize() }
    }

    func finalize() throws {
        _ = try store.apply(make.raiseFeatureVersion(to: FeatureVersion.recovery))
    }

    @discardableResult
    func apply(_ command: ProtoRangeCommand) throws -> ProtoRangeResult {
        var command = command
        if let leaderOffset { command.leaderTimeMs = command.timeMs + leaderOffset }
        return try store.apply(command)
    }

    @discardableResult
    func send(_ fill: (inout ProtoRangeCommand) -> Void) throws -> ProtoRangeResult {
        try apply(make.range(fill))
    }

    @discardableResult
    func set(_ versioning: ProtoVersioning) throws -> ProtoCatalogueFailure {
        try send { ($0.setVersioning.bucket, $0.setVersioning.versioning) = (1, versioning) }
            .failure
    }

    @discardableResult
    func lock(default rule: ProtoDefaultRetention? = nil) throws -> ProtoCatalogueFailure {
        try send {
            ($0.setObjectLock.bucket, $0.setObjectLock.enablesVersioning) = (1, true)
            if let rule { $0.setObjectLock.defaultRetention = rule }
        }.failure
    }

    @discardableResult
    func put(
        _ key: String = "k", size: Int = 100, etag: String = "e",
        _ fill: (inout ProtoPutObject) -> Void = { _ in }
    ) throws -> ProtoRangeResult {
        var command = make.put(key, size: size, etag: etag)
        fill(&command.putObject)
        return try apply(command)
    }

    @discardableResult
    func delete(
        _ key: String = "k", version: Data? = nil,
        _ fill: (inout ProtoDeleteTarget) -> Void = { _ in }
    ) throws -> ProtoDeleteOutcome {
        var target = ProtoDeleteTarget.with(fill)
        target.key = Data(key.utf8)
        if let version { target.version = version }
        let result = try send {
            ($0.deleteVersions.bucket, $0.deleteVersions.targets) = (1, [target])
        }
        return result.outcomes.first ?? .with { $0.failure = result.failure }
    }

    @discardableResult
    func update(
        version: Data? = nil, _ fill: (inout ProtoUpdateVersion) -> Void
    ) throws -> ProtoCatalogueFailure {
        try send {
            ($0.updateVersion.bucket, $0.updateVersion.key) = (1, Data("k".utf8))
            if let version { $0.updateVersion.version = version }
            fill(&$0.updateVersion)
        }.failure
    }

    func get(_ key: String = "k", version: Data? = nil) throws -> ProtoRangeResponse {
        try store.runQuery {
            ($0.getObject.bucket, $0.getObject.key) = (1, Data(key.utf8))
            ($0.getObject.withBody, $0.getObject.withTags) = (true, true)
            if let version { $0.getObject.version = version }
        }
    }

    func page(
        after previous: ProtoVersionList? = nil, limit: UInt32 = 1000, prefix: String = "",
        delimiter: String = ""
    ) throws -> ProtoVersionList {
        var query = ProtoListVersions()
        (query.bucket, query.limit) = (1, limit)
        (query.prefix, query.delimiter) = (Data(prefix.utf8), Data(delimiter.utf8))
        if let previous {
            query.afterKey = previous.nextKey
            if previous.hasNextVersion { query.afterVersion = previous.nextVersion }
        }
        return try store.runQuery { $0.listVersions = query }.versions
    }

    func usage() throws -> ProtoBucketUsage {
        try #require(store.runQuery { $0.getBucketUsage.buckets = [1] }.bucketUsage.buckets.first)
    }

    static func tags(_ keys: String...) -> ProtoTagSet {
        .with { $0.tags = keys.map { key in .with { ($0.key, $0.value) = (key, "v") } } }
    }

    static func expected(_ head: ProtoObjectHead) -> ProtoExpectedVersion {
        .with { ($0.version, $0.etag, $0.modifiedMs) = (head.version, head.etag, head.modifiedMs) }
    }
}
