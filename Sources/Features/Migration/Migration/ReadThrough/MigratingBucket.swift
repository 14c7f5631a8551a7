import Core
import Foundation
import Messages
import ObjectStore
import Synchronization

/// One request's access to both sides of a bucket that is being migrated.
///
/// The end of a migration drops the overrides, and the source may be emptied next. So a response of
/// the source counts only if a later query finds the migration still running.
struct MigratingBucket: Sendable {
    let service: ObjectService
    let bucket: BucketInfo
    let migration: UInt64
    /// Of the calls through ``require(_:)``.
    var need = SourceCircuit.Need.required

    /// - Returns: `nil` if the migration has ended, so that only local data counts.
    func unlessEnded<Value>(
        _ body: () async throws(ObjectStoreError) -> Value
    ) async throws(ObjectStoreError) -> Value? {
        guard migration != 0 else { return nil }
        do {
            return try await body()
        } catch {
            guard try await ImportService(service).migrating(bucket).migration != migration else {
                throw error
            }
            return nil
        }
    }

    // MARK: The range

    func changedKeys(
        in span: ListingSpan
    ) async throws(ObjectStoreError) -> (list: ProtoChangedKeyList, isVersioned: Bool) {
        var query = ProtoListChangedKeys()
        (query.bucket, query.limit) = (bucket.id.rawValue, UInt32(span.limit))
        (query.prefix, query.delimiter, query.after) = (span.prefix, span.delimiter, span.after)
        let response = try await runQuery(.listChangedKeys(query))
        return (response.changedKeys, response.versioning != .never)
    }

    func overridden(
        among names: [ProtoVersionName]
    ) async throws(ObjectStoreError) -> Set<ProtoVersionName> {
        var found: Set<ProtoVersionName> = []
        let step = ImportBounds.overridesPerQueryMax
        for start in stride(from: 0, to: names.count, by: step) {
            var query = ProtoFindOverrides()
            query.bucket = bucket.id.rawValue
            query.versions = Array(names[start...].prefix(step))
            let flags = try await runQuery(.findOverrides(query)).overrides.isOverridden
            found.formUnion(zip(query.versions, flags).filter(\.1).map(\.0))
        }
        return found
    }

    func isOverridden(_ key: Data, version: Data) async throws(ObjectStoreError) -> Bool {
        try await !overridden(among: [.with { ($0.key, $0.version) = (key, version) }]).isEmpty
    }

    private func runQuery(
        _ kind: ProtoRangeQuery.OneOf_Kind
    ) async throws(ObjectStoreError) -> ProtoRangeResponse {
        let response = try await service.checkedQuery(kind, bucket: bucket.id)
        guard response.migration == migration else { throw .migrationEnded }
        return response
    }

    // MARK: The source

    func source() async throws(ObjectStoreError) -> any ObjectSource {
        guard let directory = ImportService(service).importDirectory else {
            throw .migrationNotLoaded
        }
        return try await directory.source(of: bucket, migration: migration)
    }

    typealias Call<Value> = @Sendable (any ObjectSource) async throws(SourceError) -> Value

    func require<Value: Sendable>(
        _ body: @escaping Call<Value>
    ) async throws(ObjectStoreError) -> Value {
        try await call(need, body).mapError(ObjectStoreError.init(readingThrough:)).get()
    }

    /// Calls the source through its circuit breaker, with a time limit.
    func call<Value: Sendable>(
        _ need: SourceCircuit.Need, _ body: @escaping Call<Value>
    ) async -> Result<Value, SourceError> {
        let id = bucket.id
        let started = service.clocks.monotonic
        guard
            ImportService(service).importState.reads.withLock({
                $0.circuits[id]?.admit(need, now: started) ?? true
            })
        else { return .failure(.unavailable("recent requests to the source have failed")) }
        let result = await race(body, timeout: need.timeout)
        let now = service.clocks.monotonic
        ImportService(service).importState.reads.withLock { state in
            state.counts.calls += 1
            switch result {
            case .failure where Task.isCancelled: state.circuits[id]?.cancel(need)
            case .failure(.unavailable), .failure(.refused):
                state.counts.failedCalls += 1
                if state.circuits.count > ReadThroughLimits.circuitsMax { state.circuits = [:] }
                state.circuits[id, default: SourceCircuit()].fail(need, started: started, now: now)
            case .failure(.unreadable):
                state.counts.failedCalls += 1
                state.circuits[id] = nil
            default: state.circuits[id] = nil
            }
        }
        return result
    }

    private func race<Value: Sendable>(
        _ body: @escaping Call<Value>, timeout: UInt64
    ) async -> Result<Value, SourceError> {
        let late = SourceError.unavailable("no response within \(timeout / 1_000) s")
        return await withTaskGroup(of: Result<Value, SourceError>.self) { group in
            group.addTask {
                do {
                    return .success(try await body(source()))
                } catch {
                    return .failure(error as? SourceError ?? .unavailable("\(error)"))
                }
            }
            group.addTask {
                try? await service.clocks.sleep(for: .milliseconds(timeout))
                return .failure(late)
            }
            defer { group.cancelAll() }
            return await group.next() ?? .failure(late)
        }
    }
}

extension ImportService {
    func migrating(_ bucket: BucketInfo) async throws(ObjectStoreError) -> MigratingBucket {
        let query = ProtoGetBucketSettings.with { $0.bucket = bucket.id.rawValue }
        let settings = try await objects.checkedQuery(.getBucketSettings(query), bucket: bucket.id)
            .settings
        return MigratingBucket(service: objects, bucket: bucket, migration: settings.migration)
    }
}
