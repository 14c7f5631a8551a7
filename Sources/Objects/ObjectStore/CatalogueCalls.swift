import Core
import Foundation
import Messages

extension Identifier128 {
    var data: Data { Data(bytes) }
}

// Commands and questions, with the catalogue's refusals translated.
extension ObjectService {
    private var deadline: MonotonicTime {
        MonotonicTime(
            milliseconds: clocks.monotonic.milliseconds + ObjectStoreLimits.catalogue)
    }

    /// - Throws: ``ObjectStoreError/uncertain(_:)`` where the command may have been applied; any
    ///   other error says that it was not, and will not be.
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
        if Mutation.isOn(.reuseCommandID) {
            command.id = Data(count: 16)
            command.timeMs = command.timeMs / 1_000 * 1_000
        }
        command.kind = kind
        if let requester = ChangeOrigin.requester { command.requester = requester }
        let result: ProtoRangeResult
        do {
            result = try await catalogue.propose(command, bucket: bucket, deadline: deadline)
        } catch .uncertain where Mutation.isOn(.unknownIsDone) {
            return ProtoRangeResult()
        } catch .uncertain where Mutation.isOn(.retryWithNewID) {
            return try await commit(kind, bucket: bucket, conditions: conditions)
        } catch {
            throw ObjectStoreError(error)
        }
        if result.futureFenceS > 0 {
            writer.writing.chunkClock.advance(toFence: result.futureFenceS)
            throw .slowDown(ObjectStoreError.fenceAdopted)
        }
        if result.failure == .preconditionFailed { throw conditions.failure }
        if let error = ObjectStoreError(result.failure, detail: result.detail) { throw error }
        return result
    }

    package func ask(
        _ kind: ProtoRangeQuery.OneOf_Kind, bucket: BucketID
    ) async throws(ObjectStoreError) -> ProtoRangeAnswer {
        let answer = try await query(kind, bucket: bucket)
        if let error = ObjectStoreError(answer.failure, detail: answer.detail) { throw error }
        return answer
    }

    /// The response also where the query failed: the caller looks at `failure`.
    package func query(
        _ kind: ProtoRangeQuery.OneOf_Kind, bucket: BucketID
    ) async throws(ObjectStoreError) -> ProtoRangeAnswer {
        var query = ProtoRangeQuery()
        query.kind = kind
        let answer: ProtoRangeAnswer
        do {
            answer = try await catalogue.query(query, bucket: bucket, deadline: deadline)
        } catch {
            throw ObjectStoreError(error)
        }
        // Coordinators before release 0.4.0 do not send the key.
        if case .getObject(let wanted) = kind, case .object(let found) = answer.kind,
            !found.key.isEmpty, found.key != wanted.key
        {
            throw .damaged("the catalogue returned the row of another key")
        }
        return answer
    }

    /// A query that release 0.1.0 lacks. It is sent whatever the watch says, which may lag behind
    /// a gateway that has enabled versioning.
    ///
    /// - Returns: `nil` from a range that does not know it yet.
    package func askIfKnown(
        _ kind: ProtoRangeQuery.OneOf_Kind, bucket: BucketID
    ) async throws(ObjectStoreError) -> ProtoRangeAnswer? {
        let mayBeUnknown = !cluster.snapshot.hasVersions
        let answer = try await query(kind, bucket: bucket)
        if answer.failure == .invalidCommand, mayBeUnknown { return nil }
        if let error = ObjectStoreError(answer.failure, detail: answer.detail) { throw error }
        return answer
    }

    func requireVersions() throws(ObjectStoreError) {
        guard cluster.snapshot.hasVersions else { throw .upgradeNotFinished }
    }

    /// The result also where the command was refused: the caller looks at `failure`.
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

    func ask(
        system kind: ProtoSystemQuery.OneOf_Kind
    ) async throws(ObjectStoreError) -> ProtoSystemAnswer {
        var query = ProtoSystemQuery()
        query.kind = kind
        let answer: ProtoSystemAnswer
        do {
            answer = try await catalogue.query(system: query, deadline: deadline)
        } catch {
            throw ObjectStoreError(error)
        }
        if let error = ObjectStoreError(answer.failure, detail: answer.detail) { throw error }
        return answer
    }

    // MARK: Buckets by name

    /// The bucket as the watch last told; asked for where it has not. The range has the last word.
    func resolve(_ reference: BucketReference) async throws(ObjectStoreError) -> BucketInfo {
        if case .pinned(let bucket) = reference { return bucket }
        if let bucket = cluster.bucket(named: reference.name) { return bucket }
        return try await lookUp(reference)
    }

    /// The bucket as the catalogue has it now.
    func lookUp(_ reference: BucketReference) async throws(ObjectStoreError) -> BucketInfo {
        var question = ProtoGetBucket()
        question.name = reference.name
        let bucket = BucketInfo(try await ask(system: .getBucket(question)).bucket)
        guard reference.matches(.pinned(bucket)) else { throw .noSuchBucket }
        return bucket
    }

    /// Runs `body` with the bucket; once more if it is not pinned and its name now means another.
    /// During a migration, also again if the source replaces an object before it is opened.
    @inline(never)  // Each caller would get three copies of `body`.
    func withBucket<Value>(
        _ reference: BucketReference,
        _ body: (BucketInfo) async throws(ObjectStoreError) -> Value
    ) async throws(ObjectStoreError) -> Value {
        let bucket =
            if case .pinned(let bucket) = reference { bucket } else { try await resolve(reference) }
        do throws(ObjectStoreError) {
            for _ in 0..<(bucket.readsThrough ? ObjectStoreLimits.reopeningsMax : 0) {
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
    package init(_ error: CatalogueDoorError) {
        switch error {
        case .unavailable(let why): self = .slowDown(why)
        case .uncertain(let why): self = .uncertain(why)
        }
    }

    /// - Returns: `nil` for no failure.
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
        case .clockAhead: self = .slowDown(Self.clockAhead)
        case .noSuchUpload: self = .noSuchUpload
        case .preconditionFailed: self = .preconditionFailed(condition: detail)
        case .invalidPart: self = .invalidPart(number: Self.partNumber(in: detail))
        case .invalidPartOrder: self = .invalidPartOrder
        case .entityTooSmall:
            self = .entityTooSmall(part: Self.partNumber(in: detail), size: 0)
        case .bucketNotEmpty: self = .bucketNotEmpty
        case .bucketAlreadyExists: self = .bucketAlreadyExists
        case .noSuchUser: self = .accessDenied
        case .quotaExceeded: self = .quotaExceeded(detail)
        case .tooMany: self = .slowDown("catalogue limit reached: \(detail)")
        case .chunkTooOld:
            self = .slowDown("\(Self.chunkTooOld): \(detail)")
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

    /// The catalogue's details name a part as `part 7`.
    private static func partNumber(in detail: String) -> Int {
        Int(detail.drop { !$0.isNumber }) ?? 0
    }
}
