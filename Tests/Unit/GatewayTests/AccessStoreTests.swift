import ClusterView
import Core
import Foundation
import Logging
import Messages
import ObjectStore
import S3
import Synchronization
import Testing

@testable import AdminServer
@testable import Access
@testable import Gateway

/// A system range with one bucket, `b`, whose only document is a policy.
private final class OneBucket: CatalogueClient {
    struct State {
        var timeline: UInt64 = 0
        var revision: UInt64 = 0
        var policy: String?
        var isDown = false
        var fetches = 0

        var bucket: ProtoBucket {
            .with {
                ($0.id, $0.name, $0.owner) = (1, "b", "dstorage-salvage")
                ($0.documentsRevision, $0.isConfigured) = (revision, policy != nil)
            }
        }
    }

    let state = Mutex(State())

    func query(
        system query: ProtoSystemQuery, deadline: MonotonicTime
    ) async throws(CatalogueClientError) -> ProtoSystemResponse {
        let now = state.withLock { state in
            state.fetches += 1
            return state
        }
        if now.isDown { throw .unavailable("no leader at 10.0.0.1") }
        guard case .getDocuments = query.kind else { return .with { $0.failure = .noSuchBucket } }
        return .with {
            $0.documents.bucket = now.bucket
            ($0.documents.timeline, $0.documents.revision) = (now.timeline, now.revision)
            if let policy = now.policy {
                $0.documents.documents = DocumentChange.put(.policy, Array(policy.utf8)).documents
            }
        }
    }

    func propose(
        system command: ProtoSystemCommand, deadline: MonotonicTime
    ) async throws(CatalogueClientError) -> ProtoSystemResult {
        let change = command.changeBucketDocuments
        return state.withLock { state in
            guard change.ifRevision == state.revision else {
                return .with { $0.failure = .preconditionFailed }
            }
            state.revision += 1
            state.policy = change.put.first.map { String(decoding: $0.content, as: UTF8.self) }
            return .with { [revision = state.revision] in $0.revision = revision }
        }
    }

    func propose(
        _ command: ProtoRangeCommand, bucket: BucketID, deadline: MonotonicTime
    ) async throws(CatalogueClientError) -> ProtoRangeResult { throw .unavailable("no ranges") }

    func query(
        _ query: ProtoRangeQuery, bucket: BucketID, deadline: MonotonicTime
    ) async throws(CatalogueClientError) -> ProtoRangeResponse { throw .unavailable("no ranges") }
}

struct AccessStoreTests {
    private let catalogue = OneBucket()
    private let store: AccessStore

    init() {
        store = AccessStore(
            catalogue: catalogue, clocks: SystemClocks(),
            logger: Logger(label: "test") { _ in SwiftLogNoOpLogHandler() },
            waitUntil: { _ in false }, barrier: { _ in })
    }

    private var fetches: Int { catalogue.state.withLock { $0.fetches } }

    private func commit(_ policy: String?, revision: UInt64, timeline: UInt64 = 0) {
        catalogue.state.withLock {
            ($0.policy, $0.revision, $0.timeline) = (policy, revision, timeline)
        }
    }

    private func watch() {
        let now = catalogue.state.withLock { $0 }
        var cluster = ClusterState()
        _ = cluster.apply(
            ProtoChanges.with {
                $0.timeline = now.timeline
                $0.buckets = [now.bucket]
            })
        store.update(cluster)
    }

    private func bucket() async throws -> BucketAccess {
        try #require(try await store.bucket(named: "b"))
    }

    private static func policy(of bucket: BucketAccess) -> String? {
        bucket.content(of: .policy).map { String(decoding: $0, as: UTF8.self) }
    }

    private func policy() async throws -> String? { Self.policy(of: try await bucket()) }

    @Test func `documents are fetched once for each revision, and not at all without any`()
        async throws
    {
        watch()
        #expect(try await bucket().owner == UserName.builtIn)
        #expect(fetches == 0)
        for (revision, text) in [(5, "first"), (6, "second")] as [(UInt64, String)] {
            commit(text, revision: revision)
            watch()
            for _ in 0..<3 { #expect(try await policy() == text) }
        }
        #expect(fetches == 2)
        #expect(try await store.bucket(named: "other") == nil)
    }

    @Test func `a restored catalogue replaces what was cached at a higher revision`() async throws {
        commit("lost", revision: 9)
        watch()
        #expect(try await policy() == "lost")
        commit("restored", revision: 5, timeline: 1 << 40)
        watch()
        #expect(try await policy() == "restored")
    }

    @Test func `an outdated or unavailable document denies access and is not cached`() async throws
    {
        commit("old", revision: 5)
        watch()
        _ = try await policy()
        commit("new", revision: 6)
        watch()
        catalogue.state.withLock { $0.isDown = true }
        let error = await #expect(throws: S3Error.self) { try await policy() }
        #expect(error?.status == 503 && error?.message.contains("10.0.0.1") == false)
        catalogue.state.withLock { $0.isDown = false }
        commit("old", revision: 5)
        #expect(await #expect(throws: S3Error.self) { try await policy() }?.status == 503)
        commit("new", revision: 6)
        #expect(try await policy() == "new")
    }

    @Test func `a document that does not parse fails alone, and a key's policy fails its key`()
        async throws
    {
        commit("not JSON", revision: 5)
        watch()
        let bucket = try await bucket()
        #expect(#expect(throws: S3Error.self) { try bucket.policy }?.status == 503)
        #expect(try bucket.acl == nil)
        await #expect(throws: S3Error.self) { try await store.policy(ofKey: "K", revision: 5) }
        commit(nil, revision: 5)
        await #expect(throws: S3Error.self) { try await store.policy(ofKey: "K", revision: 5) }
    }

    @Test func `a change is replanned after a concurrent one, a limited number of times`()
        async throws
    {
        watch()
        let seen = try await bucket()
        commit("theirs", revision: 5)
        var plans: [String?] = []
        try await store.change(seen) { current in
            plans.append(Self.policy(of: current))
            return .put(.policy, Array("ours".utf8))
        }
        #expect(plans == [nil, "theirs"] && catalogue.state.withLock { $0.policy } == "ours")
        try await store.change(seen) { _ in .put(.policy, Array("ours".utf8)) }
        #expect(catalogue.state.withLock { $0.revision } == 6)
        let error = await #expect(throws: S3Error.self) {
            try await store.change(seen) { _ in
                catalogue.state.withLock { $0.revision += 1 }
                return .delete(.policy)
            }
        }
        #expect(error?.code == .operationAborted)
    }

    @Test func `the cache shares a fetch, and evicts the least recently used`() async throws {
        let fetches = Mutex(0)
        let version = DocumentVersion(timeline: 0, revision: 1)
        let cache = DocumentCache<Int, Int>(bytesMax: 100) { subject throws(S3Error) in
            fetches.withLock { $0 += 1 }
            await Task.yield()
            return .init(value: subject, version: version, bytes: 10)
        }
        await withTaskGroup { group in
            for _ in 0..<50 {
                group.addTask { _ = try? await cache.value(of: 0, atLeast: version) }
            }
        }
        #expect(fetches.withLock { $0 } == 1)
        for subject in 1...30 {
            #expect(try await cache.value(of: subject, atLeast: version) == subject)
            #expect(try await cache.value(of: 0, atLeast: version) == 0)
        }
        #expect(fetches.withLock { $0 } == 31)
        _ = try await cache.value(of: 20, atLeast: version)
        #expect(fetches.withLock { $0 } == 32)
    }

    @Test func `a key works only while its user exists and is enabled`() throws {
        let encrypts = AccessKeyEncryption.keys(of: [[UInt8](repeating: 9, count: 32)])
        let keys = AccessKeys(root: nil, secretEncryptionKeys: { encrypts })
        var key = try keys.issue(.init(label: ""), now: SystemClocks().wall).stored
        key.user = "alice"
        for isEnabled in [true, false, true, nil] {
            let user = isEnabled.map { state in ProtoUser.with { $0.isEnabled = state } }
            keys.update([key.id: key], users: user.map { ["alice": $0] } ?? [:])
            #expect(keys.entry(key.id)?.isEnabled == (isEnabled == true))
            #expect(keys.entry(key.id)?.user == "alice")
        }
    }
}
