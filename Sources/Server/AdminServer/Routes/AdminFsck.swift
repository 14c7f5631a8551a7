import AdminAPI
import ClusterView
import Core
import Foundation
import Logging
import Messages
import NIOCore
import ObjectStore
import S3
import SwiftProtobuf

/// The steps of `dstnode fsck`. It keeps no state, so each request may reach another gateway.
struct AdminFsck: AdminHandlers {
    /// One page of a deep check must take less time than the client waits.
    private static let deepChunksPerPage: UInt32 = 250
    private static let deepBytesPerPage: UInt64 = 32 << 20

    let context: AdminContext

    func register(in router: inout AdminRouter) {
        router.on(adminAPI.fsck.start) { _ in try await start() }
        router.on(adminAPI.fsck.show) { _ in try await progress() }
        router.on(adminAPI.fsck.deep) { try await deep($0.body(), for: $0.caller) }
        router.on(adminAPI.fsck.damaged) { try await damaged($0.body()) }
    }

    private func progress() async throws -> FsckProgress {
        return CensusSummary.progress(try await context.surveyWithLeader())
    }

    private func start() async throws -> FsckProgress {
        var progress = try await progress()
        let request = ProtoRequestCensus.with { $0.isByOperator = true }
        progress.request = try await context.system.propose(.requestCensus(request))
        context.logger.notice("census requested by an operator")
        return progress
    }

    private func damaged(_ request: FsckCursor) async throws -> DamagedPage {
        let (range, after): (RangeID, ProtoBodyAddress) = try await position(request)
        let list = try await query(.listDamaged(.with { $0.after = after }), of: range).damaged
        let names = try await bucketNames(for: list.objects.map(\.address))
        var page = DamagedPage()
        page.objects = list.objects.map {
            var object = Self.object(at: $0.address, "\($0.damage)", names)
            object.foundMilliseconds = $0.foundMs
            return object
        }
        page.next = try cursor(range, list.hasNext ? list.next : nil)
        return page
    }

    private func deep(_ request: FsckCursor, for caller: AdminCaller) async throws -> DeepCheckPage
    {
        let (range, from): (RangeID, ProtoWalkCursor) = try await position(request)
        var walk = ProtoWalkObjects()
        (walk.from, walk.withBodies, walk.withRemoved) = (from, true, true)
        (walk.limit, walk.bytesMax) = (Self.deepChunksPerPage, Self.deepBytesPerPage)
        let found = try await query(.walk(walk), of: range).page
        let former = context.follower.state.nodes(of: .storage).filter { !$0.isMember }.map(\.id)
        let checks: [CopyCheck]
        do throws(ObjectStoreError) {
            checks = try await context.objects(for: caller).check(
                found.entries, formerMembers: Set(former))
        } catch {
            throw S3Error(.slowDown, "The gateway cannot read the copies now: \(error).")
        }
        var page = DeepCheckPage()
        page.objects = UInt64(found.objectCount)
        let recorded = checks.filter { $0.finding != nil }
        var outdated: Set<UInt32> = []
        if !recorded.isEmpty {
            let result = try await record(recorded.compactMap(\.finding), in: range)
            (outdated, page.unlistedChunks) = (Set(result.outdated), UInt64(result.unrecorded))
        }
        for (position, check) in recorded.enumerated() where !outdated.contains(UInt32(position)) {
            page.corruptCopies += UInt64(check.corruptCopies)
        }
        for check in checks {
            if check.hasCustomerKey {
                page.customerKeyBytes += UInt64(check.verifiedBytes)
            } else {
                page.bytes += UInt64(check.verifiedBytes)
            }
        }
        page.unknownCopies = UInt64(checks.reduce(0) { $0 + $1.unknownCopies })
        let names = try await bucketNames(for: checks.compactMap(\.lacksKey))
        page.missingKey = checks.compactMap(\.lacksKey).map {
            Self.object(at: $0, "missingKey", names)
        }
        page.next = try cursor(range, found.hasNext ? found.next : nil)
        return page
    }

    /// The undo history also knows the buckets that are deleted, or have returned under a new id.
    private func bucketNames(for addresses: [ProtoBodyAddress]) async throws -> [UInt64: String] {
        var names = Dictionary(context.follower.state.bucketsByName.map { ($1.id, $0) }) { $1 }
        for address in addresses where address.removed != 0 && names[address.bucket] == nil {
            let history = try await context.objects.history(of: BucketID(rawValue: address.bucket))
            names[address.bucket] = names[history.bucket] ?? history.deleted.name
        }
        return names
    }

    private static func object(
        at address: ProtoBodyAddress, _ damage: String, _ names: [UInt64: String]
    ) -> DamagedObject {
        var object = DamagedObject(
            bucket: names[address.bucket] ?? "(bucket \(address.bucket))",
            key: String(decoding: address.key, as: UTF8.self), damage: damage)
        object.versionId = VersionID(bytes: address.version).flatMap { $0.isNull ? nil : "\($0)" }
        object.uploadId = UploadID(bytes: address.upload)?.hex
        object.isRemoved = address.removed != 0 ? true : nil
        object.part = address.part > 0 ? address.part : nil
        return object
    }

    // MARK: Cursors: a range's number, a colon, and a position in Base64

    private var ranges: [RangeID] { Set(context.follower.state.ranges.map(\.range)).sorted() }

    private func position<Position: Message>(_ request: FsckCursor) async throws -> (
        RangeID, Position
    ) {
        guard let first = ranges.first else { throw S3Error.noContact }
        guard let cursor = request.cursor else { return (first, Position()) }
        let fields = cursor.split(separator: ":", omittingEmptySubsequences: false)
        guard fields.count == 2, let range = UInt32(fields[0]).map(RangeID.init(rawValue:)),
            ranges.contains(range), let bytes = Data(base64Encoded: String(fields[1])),
            let position = try? Position(serializedBytes: bytes)
        else { throw S3Error(.invalidRequest, FsckCursor.rule) }
        return (range, position)
    }

    /// - Parameter position: `nil` at the end of the range.
    private func cursor(_ range: RangeID, _ position: (some Message)?) throws -> String? {
        guard let position else { return ranges.first { $0 > range }.map { "\($0.rawValue):" } }
        return "\(range.rawValue):\(try position.serializedData().base64EncodedString())"
    }

    // MARK: The catalogue

    private var deadline: NIODeadline {
        context.pool.now + .milliseconds(Int64(ObjectStoreLimits.catalogueTimeout))
    }

    private func query(
        _ kind: ProtoRangeQuery.OneOf_Kind, of range: RangeID
    ) async throws -> ProtoRangeResponse {
        let response: ProtoRangeResponse
        do {
            response = try await context.follower.client().query(
                ProtoRangeQuery.with { $0.kind = kind }, of: range, deadline: deadline)
        } catch {
            throw S3Error(.serviceUnavailable, "No response from \(range): \(error).")
        }
        guard response.failure == .none else {
            throw S3Error(.internalError, response.failure.summary(response.detail))
        }
        return response
    }

    private func record(
        _ findings: [ProtoFinding], in range: RangeID
    ) async throws -> ProtoFindingsResult {
        var random = Randomness.system
        var command = ProtoRangeCommand()
        command.id = Data(CommandID.random(using: &random).bytes)
        command.timeMs = context.clocks.wall.milliseconds
        command.recordFindings.findings = findings
        let result: ProtoRangeResult
        do {
            result = try await context.follower.client().propose(
                command, to: range, deadline: deadline)
        } catch {
            throw S3Error(.serviceUnavailable, "No response from \(range): \(error).")
        }
        guard result.failure == .none else {
            throw S3Error(.internalError, result.failure.summary(result.detail))
        }
        return result.findings
    }
}
