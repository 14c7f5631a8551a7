import Core
import Foundation
import Messages
import SQLite
import SwiftProtobuf

@testable import Catalogue

let catalogueTargets = [
    FuzzTarget(
        name: "catalogue-range", runCount: 5_000, seeds: CatalogueSeeds.range,
        run: { feed($0, to: ranges) }),
    FuzzTarget(
        name: "catalogue-system", runCount: 5_000, seeds: CatalogueSeeds.system,
        run: { feed($0, to: systems) }),
]

/// A store in memory, empty before each input.
private struct MemoryStore {
    let machine: any StoreMachine
    let connection: SQLiteConnection
    private let firstTables: [String]
    /// Gives a command an id and a time where it has none.
    let complete: ([UInt8], _ number: UInt64) -> [UInt8]?

    init(
        _ machine: any StoreMachine, complete: @escaping ([UInt8], _ number: UInt64) -> [UInt8]?
    ) {
        self.machine = machine
        self.complete = complete
        do {
            connection = try SQLiteConnection(path: ":memory:", mode: .readWrite, cacheKiB: 4096)
            try StoreSchema.create(on: connection, machine: machine, identity: 1)
            firstTables = try Self.tables(of: connection)
        } catch {
            preconditionFailure("no store in memory: \(error)")
        }
    }

    /// Rows are fewer than an input has bytes: to delete them is faster than a new store.
    /// Tables that a feature version added go with it.
    func empty() throws(SQLiteError) {
        connection.knownFeatureVersion = 0
        for name in try Self.tables(of: connection) {
            try connection.execute(
                firstTables.contains(name) ? "DELETE FROM \(name)" : "DROP TABLE \(name)")
        }
    }

    private static func tables(of connection: SQLiteConnection) throws(SQLiteError) -> [String] {
        var names: [String] = []
        let rows = try connection.prepare("SELECT name FROM sqlite_schema WHERE type = 'table'")
        while try rows.step() { names.append(rows.text(0)) }
        return names
    }
}

private let idBytes = CommandID.byteCount

nonisolated(unsafe) private let ranges = MemoryStore(RangeMachine()) { bytes, number in
    guard var command = try? ProtoRangeCommand(serializedBytes: bytes) else { return nil }
    if command.id.count != idBytes { command.id = Data(CommandID(high: 1, low: number).bytes) }
    return try? command.serializedBytes()
}

nonisolated(unsafe) private let systems = MemoryStore(SystemMachine()) { bytes, number in
    guard var command = try? ProtoSystemCommand(serializedBytes: bytes) else { return nil }
    if command.id.count != idBytes { command.id = Data(CommandID(high: 1, low: number).bytes) }
    return try? command.serializedBytes()
}

/// Commands and questions, one after another. What anybody proposes is applied by every replica,
/// and again after each restart: none may stop one, but for rules that its program doesn't know.
private func feed(_ input: [UInt8], to store: MemoryStore) {
    var script = Script(input)
    do throws(SQLiteError) {
        try store.empty()
        try store.connection.execute("BEGIN")
        let writer = try StoreWriter(connection: store.connection)
        var number: UInt64 = 0
        while !script.isEmpty, number < 32 {
            number += 1
            let isQuery = script.byte() % 4 == 3
            let bytes = script.bytes(Int(script.number(UInt16.self)))
            if isQuery {
                // As readers see it: after the batch.
                try writer.registers.write(to: store.connection)
                try store.connection.execute("COMMIT")
                let response = try store.machine.runQuery(bytes, on: store.connection)
                try store.connection.execute("BEGIN")
                check(isReadable(response, by: store.machine, isResponse: true), "an odd answer")
            } else if let command = store.complete(bytes, number) {
                let result = try store.machine.execute(command, in: writer)
                check(isReadable(result, by: store.machine, isResponse: false), "an odd result")
                let again = try store.machine.execute(command, in: writer)
                check(again == result, "a command that comes again answers something else")
            }
        }
        try writer.registers.write(to: store.connection)
        try store.connection.execute("COMMIT")
    } catch {
        preconditionFailure("a command stops every replica: \(error)")
    }
}

private func isReadable(
    _ bytes: [UInt8], by machine: any StoreMachine, isResponse: Bool
) -> Bool {
    if machine is RangeMachine {
        return isResponse
            ? (try? ProtoRangeResponse(serializedBytes: bytes)) != nil
            : (try? ProtoRangeResult(serializedBytes: bytes)) != nil
    }
    return isResponse
        ? (try? ProtoSystemResponse(serializedBytes: bytes)) != nil
        : (try? ProtoSystemResult(serializedBytes: bytes)) != nil
}

private enum CatalogueSeeds {
    private static func step(_ kind: UInt8, _ message: some SwiftProtobuf.Message) -> [UInt8] {
        let bytes: [UInt8] = (try? message.serializedBytes()) ?? []
        return [kind, UInt8(bytes.count & 0xFF), UInt8(bytes.count >> 8)] + bytes
    }

    private static func command(_ fill: (inout ProtoRangeCommand) -> Void) -> [UInt8] {
        step(0, ProtoRangeCommand.with { fill(&$0) })
    }

    private static func query(_ fill: (inout ProtoRangeQuery) -> Void) -> [UInt8] {
        step(3, ProtoRangeQuery.with { fill(&$0) })
    }

    private static let key = Data("key".utf8)
    private static let upload = Data(repeating: 5, count: 16)

    private static let put = command {
        $0.putObject.bucket = 1
        $0.putObject.key = key
        $0.putObject.head.size = 3
        $0.putObject.head.etag = "e"
        $0.putObject.body.inline.ciphertext = Data(repeating: 1, count: 3 + 16)
    }

    private static let putChunked = command {
        $0.putObject.bucket = 1
        $0.putObject.key = Data("key/2".utf8)
        $0.putObject.head.size = 9000
        $0.putObject.head.etag = "e"
        $0.putObject.body.chunked.key.kek = 1
        $0.putObject.body.chunked.chunks = [
            .with {
                $0.id = Data(repeating: 9, count: 16)
                $0.bytes = 9000
            }
        ]
    }

    private static let startUpload = command {
        $0.createUpload.bucket = 1
        $0.createUpload.upload.id = upload
        $0.createUpload.upload.key = key
    }

    private static let putPart = command {
        $0.putPart.bucket = 1
        $0.putPart.key = key
        $0.putPart.upload = upload
        $0.putPart.part.number = 1
        $0.putPart.part.size = 9000
        $0.putPart.part.etag = "p"
        $0.putPart.part.body.chunked.chunks = [
            .with {
                $0.id = Data(repeating: 8, count: 16)
                $0.bytes = 9000
            }
        ]
    }

    private static let completeUpload = command {
        $0.completeUpload.bucket = 1
        $0.completeUpload.key = key
        $0.completeUpload.upload = upload
        $0.completeUpload.parts = [
            .with {
                $0.number = 1
                $0.etag = "p"
            }
        ]
        $0.completeUpload.head.size = 9000
        $0.completeUpload.head.etag = "m-1"
        $0.completeUpload.head.partCount = 1
    }

    static func range() -> [[UInt8]] {
        let get = query {
            $0.getObject.bucket = 1
            $0.getObject.key = key
            $0.getObject.withBody = true
        }
        let list = query {
            $0.listObjects.bucket = 1
            $0.listObjects.delimiter = Data("/".utf8)
            $0.listObjects.limit = 10
        }
        let parts = query {
            $0.listParts.bucket = 1
            $0.listParts.key = key
            $0.listParts.upload = upload
            $0.listParts.limit = 10
            $0.listParts.withBodies = true
        }
        let read = query {
            $0.readParts.bucket = 1
            $0.readParts.upload = upload
            $0.readParts.offset = 5
            $0.readParts.limit = 10
        }
        let uploads = query {
            $0.listUploads.bucket = 1
            $0.listUploads.limit = 10
        }
        let garbage = query {
            $0.listGarbage.limit = 10
            $0.listGarbage.knownRow = 100
        }
        let delete = command {
            $0.deleteObjects.bucket = 1
            $0.deleteObjects.keys = [key]
        }
        let done = command { $0.garbageDone.rows = [1, 2] }
        let partsDone = command {
            $0.garbagePartsDone.row = 1
            $0.garbagePartsDone.upToPart = 1
        }
        let fence = command { $0.fenceBucket.bucket = 1 }
        let confirm = command { $0.confirmFence.bucket = 1 }
        let sweep = command { $0.raiseSweepFence.beforeS = 7 }
        let rules = command { $0.raiseFeatureVersion.version = 1 }
        let head = command {
            $0.replaceHead.bucket = 1
            $0.replaceHead.key = key
            $0.replaceHead.ifEtag = "e"
        }
        return [
            put + get + list + delete + garbage + done, putChunked + putChunked + garbage + done,
            startUpload + putPart + parts + uploads + completeUpload + read + delete + garbage
                + partsDone + done,
            fence + confirm + sweep + rules + put, put + head + get,
            pinning(putChunked + putChunked + garbage),
            pinning(putChunked + startUpload + putPart + census(of: key) + completeUpload + delete),
            put + startUpload + putPart + pinning(usage() + putChunked + completeUpload + delete),
            put + pinning(versions() + startUpload + putPart + completeUpload + delete + get),
            put + pinning(locks() + delete + get + garbage),
        ]
    }

    private static func versions() -> [UInt8] {
        func set(_ state: ProtoVersioning) -> [UInt8] {
            command { ($0.setVersioning.bucket, $0.setVersioning.versioning) = (1, state) }
        }
        let delete = command {
            $0.deleteVersions.bucket = 1
            $0.deleteVersions.targets = [
                .with { ($0.key, $0.ifMatch, $0.ifSize) = (key, "e", 3) },
                .with { ($0.key, $0.version) = (key, Data()) },
            ]
        }
        let expire = command {
            $0.expireVersions.bucket = 1
            $0.expireVersions.expiries = [ProtoExpiryAction.noncurrent, .current, .marker].map {
                action in .with { ($0.action, $0.key, $0.expected.etag) = (action, key, "e") }
            }
        }
        let list = query {
            ($0.listVersions.bucket, $0.listVersions.limit) = (1, 2)
            ($0.listVersions.afterKey, $0.listVersions.afterVersion) = (key, Data())
        }
        return [set(.enabled), put, list, set(.suspended), put, expire, put, delete].flatMap { $0 }
    }

    private static func locks() -> [UInt8] {
        let lock = command {
            ($0.setObjectLock.bucket, $0.setObjectLock.enablesVersioning) = (1, true)
            $0.setObjectLock.defaultRetention = .with { ($0.mode, $0.days) = (.governance, 1) }
        }
        let changes: [ProtoUpdateVersion.OneOf_Change] = [
            .tags(.with { $0.tags = [.with { $0.key = "t" }] }), .legalHold(.on),
            .retention(.with { ($0.mode, $0.untilMs) = (.compliance, 9) }),
        ]
        let updates = changes.flatMap { change in
            command {
                $0.leaderTimeMs = 5
                $0.updateVersion = .with { ($0.bucket, $0.key, $0.change) = (1, key, change) }
            }
        }
        let get = query {
            ($0.getObject.bucket, $0.getObject.key) = (1, key)
            ($0.getObject.version, $0.getObject.withTags) = (Data(), true)
        }
        return [lock, updates, put, get, query { $0.getBucketSettings.bucket = 1 }].flatMap {
            $0
        }
    }

    private static func usage() -> [UInt8] {
        let access = command {
            ($0.setObjectAccess.bucket, $0.setObjectAccess.key) = (1, key)
            ($0.setObjectAccess.ifEtag, $0.setObjectAccess.access.owner) = ("e", "alice")
            $0.setObjectAccess.access.grants = [.with { $0.permission = .read }]
        }
        let steps = [
            command { $0.countUsage.limit = 1 },
            command { ($0.setQuota.bucket, $0.setQuota.quota.bytes) = (1, 10_000) },
            query { $0.getBucketUsage.buckets = [1, 2] },
            query { ($0.checkQuota.bucket, $0.checkQuota.size) = (1, 9_000) }, access,
            query {
                ($0.listObjects.bucket, $0.listObjects.limit) = (1, 10)
                $0.listObjects.withOwners = true
            },
        ]
        return steps.flatMap { $0 }
    }

    private static func census(of key: Data) -> [UInt8] {
        let walk = query { ($0.walk.limit, $0.walk.withBodies) = (1, true) }
        let findings = [ProtoDamage.none, .noCopy].map { damage in
            ProtoFinding.with {
                ($0.address.bucket, $0.address.key, $0.damage) = (1, key, damage)
                ($0.witness, $0.lacking) = (Data(repeating: 9, count: 16), [Data(count: 16)])
            }
        }
        let reads = [
            query { $0.listDamaged.limit = 1 }, query { $0.listRepairs.limit = 1 },
            query { $0.findQueued.chunks = [Data(count: 16)] },
            query { $0.getCensus = ProtoGetCensus() },
        ]
        let record = command { $0.recordFindings.findings = findings }
        return walk + record + command { $0.finishCensus.request = 1 } + reads.flatMap { $0 }
    }

    private static func pinning(_ steps: [UInt8]) -> [UInt8] {
        let raise = command { $0.raiseFeatureVersion.version = UInt32(FeatureVersion.recovery) }
        let pin = command { $0.pinGarbage.backup = "b" }
        let list = query { $0.listPins = ProtoListPins() }
        return raise + pin + steps + list + command { $0.unpinGarbage.backup = "b" }
    }

    private static var recovery: [UInt8] {
        let raise = change { $0.raiseFeatureVersion.version = UInt32(FeatureVersion.recovery) }
        let hold = change { $0.setHold.reason = "why" }
        let backup = change { $0.beginBackup.record.id = "b" }
        let timeline = change { $0.beginTimeline.timeline = 9 }
        let verification = [
            change { $0.requestCensus.isByOperator = true },
            change { ($0.putKeyRing.generation, $0.putKeyRing.current.slots) = (1, [.init()]) },
            change { $0.setAccessKeyExpiry.expiresMs = 1 },
            change { $0.recordAccessKeyUses.uses = [.with { $0.timeMs = 1 }] },
            change { $0.raiseDiskMarks.marks = [.with { $0.node = Data(count: 16) }] },
            change { $0.setRepairDelay.delayMs = 60_000 },
        ]
        return raise + hold + backup + timeline + change { $0.releaseHold.timeline = 9 }
            + verification.flatMap { $0 }
    }

    private static func change(_ fill: (inout ProtoSystemCommand) -> Void) -> [UInt8] {
        step(0, ProtoSystemCommand.with { fill(&$0) })
    }

    static func system() -> [[UInt8]] {
        let node = ProtoNode.with {
            $0.id = Data(repeating: 1, count: 16)
            $0.name = "c1"
            $0.role = .storage
            $0.address = "c1:9000"
        }
        let start = change {
            $0.initialize.cluster = Data(repeating: 2, count: 16)
            $0.initialize.settings.replicationFactor = 1
            $0.initialize.settings.partitionCount = UInt32(PartitionID.count)
            $0.initialize.ranges = [.with { $0.range = 1 }]
        }
        let putNode = change { $0.putNode.node = node }
        let bucket = change {
            $0.createBucket.name = "bucket"
            $0.createBucket.id = 7
        }
        let key = change {
            $0.putAccessKey.key.id = "AK"
            $0.putAccessKey.key.encryptedSecret = Data(repeating: 3, count: 40)
        }
        let token = change {
            $0.putJoinToken.token.id = Data(repeating: 4, count: 8)
            $0.putJoinToken.token.secretHash = Data(repeating: 5, count: 32)
            $0.putJoinToken.token.role = .storage
            $0.putJoinToken.token.expiresMs = 1
        }
        let assign = change {
            $0.changePartitions.assign = [
                .with {
                    $0.partition = 1
                    $0.nodes = [node.id]
                }
            ]
        }
        let leave = change {
            $0.setMembership.node = node.id
            $0.setMembership.membership = .left
        }
        let changes = step(3, ProtoSystemQuery.with { $0.getChanges.since = 0 })
        let drop = change { $0.deleteBucket.id = 7 }
        return [
            start + putNode + assign + changes, bucket + drop + changes,
            key + token + changes + putNode + leave + changes, start + recovery + changes,
        ]
    }
}
