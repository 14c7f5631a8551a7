import Core
import Foundation
import Messages

extension Identifier128 {
    var data: Data { Data(bytes) }
}

// The calls that all operations of `ObjectService` make to the catalogue. They give each command an
// id and a timestamp, set the deadline, and translate failures to `ObjectStoreError`. Calls with
// `bucket` go to that bucket's data range, and calls with `system` to the system range.
extension ObjectService {
    private var deadline: MonotonicTime {
        MonotonicTime(
            milliseconds: clocks.monotonic.milliseconds + ObjectStoreLimits.catalogueTimeout)
    }

    /// Proposes a command to the bucket's range and waits for its result.
    ///
    /// `conditions` are the client's, which `kind` already carries where the catalogue can evaluate
    /// them. Here they select the error to report, and whether a lookup must come first.
    ///
    /// - Throws: ``ObjectStoreError/uncertain(_:)`` if the command may have been applied. Any other
    ///   error means that it was not applied, and never will be.
    package func commit(
        _ kind: ProtoRangeCommand.OneOf_Kind, bucket: BucketID,
        conditions: WriteConditions = WriteConditions()
    ) async throws(ObjectStoreError) -> ProtoRangeResult {
        if conditions.needsLookup {
            return try await commitAfterLookup(kind, bucket: bucket, conditions: conditions)
        }
        var command = ProtoRangeCommand()
        command.id = random.identifier(CommandID.self).data
        command.timeMs = clocks.wall.milliseconds
        if Mutation.isOnForTest(.reuseCommandID) {
            command.id = Data(count: 16)
            command.timeMs = command.timeMs / 1_000 * 1_000
        }
        command.kind = kind
        if let requester = caller.requester { command.requester = requester }
        let result: ProtoRangeResult
        do {
            result = try await catalogue.propose(command, bucket: bucket, deadline: deadline)
        } catch .uncertain where Mutation.isOnForTest(.unknownIsDone) {
            return ProtoRangeResult()
        } catch .uncertain where Mutation.isOnForTest(.retryWithNewID) {
            return try await commit(kind, bucket: bucket, conditions: conditions)
        } catch {
            throw ObjectStoreError(error)
        }
        // The range rejected the chunks as older than its sweep fence (the cut-off time before
        // which unreferenced chunks may be deleted), which lies in the future. Date new chunks at
        // the fence, so that the client's retry succeeds (see `ChunkClock`).
        if result.futureFenceS > 0 {
            writer.writing.chunkClock.advance(toFence: result.futureFenceS)
            throw .slowDown(.fenceAdopted)
        }
        if result.failure == .preconditionFailed { throw conditions.failure }
        if let error = ObjectStoreError(result) { throw error }
        return result
    }

    /// Queries the bucket's range, and throws if the response reports a failure.
    package func checkedQuery(
        _ kind: ProtoRangeQuery.OneOf_Kind, bucket: BucketID
    ) async throws(ObjectStoreError) -> ProtoRangeResponse {
        let response = try await query(kind, bucket: bucket)
        if let error = ObjectStoreError(response.failure, detail: response.detail) { throw error }
        return response
    }

    /// Queries the bucket's range. A failure in the response is not thrown: the caller checks
    /// `failure`.
    package func query(
        _ kind: ProtoRangeQuery.OneOf_Kind, bucket: BucketID
    ) async throws(ObjectStoreError) -> ProtoRangeResponse {
        var query = ProtoRangeQuery()
        query.kind = kind
        let response: ProtoRangeResponse
        do {
            response = try await catalogue.query(query, bucket: bucket, deadline: deadline)
        } catch {
            throw ObjectStoreError(error)
        }
        if case .getObject(let wanted) = kind, case .object(let found) = response.kind,
            !found.key.isEmpty, found.key != wanted.key
        {
            throw .damaged("the catalogue returned the row of another key")
        }
        return response
    }

    /// Proposes a command to the system range. A rejection is not thrown: the caller checks
    /// `failure`.
    func commit(
        system kind: ProtoSystemCommand.OneOf_Kind
    ) async throws(ObjectStoreError) -> ProtoSystemResult {
        var command = ProtoSystemCommand()
        command.id = random.identifier(CommandID.self).data
        command.timeMs = clocks.wall.milliseconds
        command.kind = kind
        do {
            return try await catalogue.propose(system: command, deadline: deadline)
        } catch {
            throw ObjectStoreError(error)
        }
    }

    func checkedQuery(
        system kind: ProtoSystemQuery.OneOf_Kind
    ) async throws(ObjectStoreError) -> ProtoSystemResponse {
        var query = ProtoSystemQuery()
        query.kind = kind
        let response: ProtoSystemResponse
        do {
            response = try await catalogue.query(system: query, deadline: deadline)
        } catch {
            throw ObjectStoreError(error)
        }
        if let error = ObjectStoreError(response.failure, detail: response.detail) { throw error }
        return response
    }

    // MARK: Buckets by name

    /// Returns the bucket from this gateway's cache, or else from the catalogue. The result may be
    /// stale; the bucket's range rejects operations on a deleted bucket.
    func resolve(_ reference: BucketReference) async throws(ObjectStoreError) -> BucketInfo {
        if case .pinned(let bucket) = reference { return bucket }
        if let bucket = cluster.bucket(named: reference.name) { return bucket }
        return try await lookUp(reference)
    }

    /// Reads the bucket from the catalogue, bypassing the cache.
    func lookUp(_ reference: BucketReference) async throws(ObjectStoreError) -> BucketInfo {
        var query = ProtoGetBucket()
        query.name = reference.name
        let bucket = BucketInfo(try await checkedQuery(system: .getBucket(query)).bucket)
        guard reference.matches(.pinned(bucket)) else { throw .noSuchBucket }
        return bucket
    }

    /// Runs `body` with the resolved bucket. If that bucket turns out to be deleted and the
    /// reference is not pinned, runs it once more with the new bucket of that name, if any.
    ///
    /// During a migration, `body` is also retried if the source store replaces an object between
    /// its lookup and its download.
    @inline(never)  // Each caller would get three copies of `body`.
    func withBucket<Value>(
        _ reference: BucketReference,
        _ body: (BucketInfo) async throws(ObjectStoreError) -> Value
    ) async throws(ObjectStoreError) -> Value {
        let bucket =
            if case .pinned(let bucket) = reference { bucket } else { try await resolve(reference) }
        do throws(ObjectStoreError) {
            for _ in 0..<(bucket.readsThrough ? ObjectStoreLimits.readRestartsMax : 0) {
                do { return try await body(bucket) } catch {
                    guard error == .changedAtSource else { throw error }
                }
            }
            return try await body(bucket)
        } catch .noSuchBucket {
            guard case .named = reference else { throw .noSuchBucket }
            let fresh = try await lookUp(reference)
            guard fresh.id != bucket.id else { throw .noSuchBucket }
            return try await body(fresh)
        }
    }
}

extension ObjectStoreError {
    package init(_ error: CatalogueClientError) {
        switch error {
        case .unavailable(let cause): self = .slowDown(cause)
        case .uncertain(let why): self = .uncertain(why)
        }
    }

    /// - Returns: `nil` if the command has succeeded.
    init?(_ result: ProtoRangeResult) {
        switch result.failure {
        case .invalidPart where result.hasPartNumber:
            self = .invalidPart(number: Int(result.partNumber))
        case .entityTooSmall where result.hasPartNumber:
            self = .entityTooSmall(part: Int(result.partNumber), size: 0)
        case .invalidBucketState
        where result.isNeverVersioned || result.detail == CatalogueDetail.neverVersioned:
            self = .neverVersioned
        default: self.init(result.failure, detail: result.detail)
        }
    }

    /// - Returns: `nil` if `failure` is `.none`.
    package init?(_ failure: ProtoCatalogueFailure, detail: String) {
        switch failure {
        case .none: return nil
        case .noSuchBucket, .noSuchConsumer: self = .noSuchBucket
        case .noSuchKey: self = .noSuchKey
        case .isDeleteMarker, .versionChanged, .needsNewVersion, .overridden: self = .versionChanged
        case .noSuchVersion: self = .noSuchVersion
        case .objectLocked: self = .objectLocked(detail)
        case .replicaRefused: self = .invalidRequest(detail)
        case .lockNotEnabled: self = .objectLockNotEnabled
        case .invalidBucketState: self = .invalidBucketState(detail)
        case .clockAhead: self = .slowDown(.clockAhead)
        case .noSuchUpload: self = .noSuchUpload
        case .preconditionFailed: self = .preconditionFailed(condition: detail)
        case .invalidPart: self = .invalidPart(number: CatalogueDetail.partNumber(in: detail))
        case .invalidPartOrder: self = .invalidPartOrder
        case .entityTooSmall:
            self = .entityTooSmall(part: CatalogueDetail.partNumber(in: detail), size: 0)
        case .bucketNotEmpty: self = .bucketNotEmpty
        case .bucketAlreadyExists: self = .bucketAlreadyExists
        case .noSuchUser: self = .accessDenied
        case .quotaExceeded: self = .quotaExceeded(detail)
        case .tooMany: self = .slowDown("catalogue limit reached: \(detail)")
        case .chunkTooOld: self = .slowDown(.chunkTooOld(detail: detail))
        case .noSuchAccessKey, .staleEpoch, .noSuchNode, .duplicateNodeLabel, .noSuchJoinToken:
            self = .damaged("unexpected catalogue error \(failure.rawValue) for an object request")
        case .commandTooOld:
            self = .uncertain(
                "the outcome of a retried command is unknown: the retry came too late, "
                    + "or this gateway's clock is behind: \(detail)")
        case .invalidCommand:
            self = .damaged("the catalogue rejected a command: \(detail)")
        case .UNRECOGNIZED(let code):
            self = .uncertain("the catalogue returned the unknown error \(code)")
        }
    }
}
