import ClusterClient
import ClusterView
import Core
import Foundation
import IAM
import Logging
import Messages
import ObjectStore
import S3
import Synchronization

/// The cluster state that authorization needs: users and buckets from the watch, and documents
/// (policies, ACLs and other settings) from the catalogue, cached by the revisions that the watch
/// reports.
package final class AccessStore: Sendable {
    /// Waits, for a limited time, until this gateway's view of the cluster satisfies a condition.
    package typealias Wait = @Sendable (@escaping @Sendable (ClusterState) -> Bool) async -> Bool

    private struct View {
        var timeline: UInt64 = 0
        var blocksPublicAccess = false
        var defaultOwnership: ObjectOwnership?
        var buckets: [String: ProtoBucket] = [:]
        var users: [String: ProtoUser] = [:]
        var accessKeys: [String: ProtoAccessKey] = [:]
        var accountsByID = [AccountID.of(UserName.builtIn): UserName.builtIn]
        var usersByEmail: [String: String] = [:]
    }

    let loader: DocumentLoader
    let waitUntil: Wait
    let iam: IAMReplica
    let rightsCache: RightsCache
    let rootKeyID: String?
    let accountLocks = AccountLocks()
    private let barrier: @Sendable (UInt64) async throws -> Void
    private let view = Mutex(View())
    private let buckets: DocumentCache<UInt64, BucketAccess>
    private let keyPolicies: DocumentCache<String, KeyPolicy>

    /// - Parameter barrier: Returns once no gateway serves requests from an older revision.
    init(
        catalogue: any CatalogueClient, clocks: any Clocks, logger: Logger,
        rootKeyID: String? = nil,
        corrections: (any PolicyCorrections)? = nil,
        owner: @escaping @Sendable (_ keyID: String) -> (account: String, user: String)? = { _ in
            nil
        },
        waitUntil: @escaping Wait,
        barrier: @escaping @Sendable (UInt64) async throws -> Void
    ) {
        let loader = DocumentLoader(
            system: AdminCatalogue(catalogue: catalogue, clocks: clocks), logger: logger,
            corrections: corrections)
        self.loader = loader
        self.rootKeyID = rootKeyID
        let iam = IAMReplica(loader: loader)
        self.iam = iam
        rightsCache = RightsCache(loader: loader)
        self.waitUntil = waitUntil
        self.barrier = barrier
        buckets = DocumentCache(bytesMax: AccessLimits.bucketDocumentCacheBytes) {
            id throws(S3Error) in try await loader.documents(ofBucket: id)
        }
        keyPolicies = DocumentCache(bytesMax: AccessLimits.keyPolicyCacheBytes) {
            id throws(S3Error) in
            guard let (account, user) = owner(id) else {
                return try await loader.policy(ofKey: id, user: nil)
            }
            return try await loader.policy(
                ofKey: id, user: iam.directory()[account: account][id: user])
        }
    }

    package convenience init(
        follower: ClusterFollower, catalogue: any CatalogueClient, logger: Logger,
        rootKeyID: String?,
        corrections: (any PolicyCorrections)? = nil
    ) {
        self.init(
            catalogue: catalogue, clocks: follower.clocks, logger: logger, rootKeyID: rootKeyID,
            corrections: corrections,
            owner: { id in
                follower.state.accessKeys[id].flatMap {
                    $0.iamUser.isEmpty ? nil : (UserName.user(ofOwner: $0.user), $0.iamUser)
                }
            },
            waitUntil: {
                await follower.wait(atMost: ClusterClientLimits.adminWaitTimeout, until: $0)
            },
            barrier: { try await follower.waitForGateways(toApply: $0) })
    }

    package var corrections: (any PolicyCorrections)? { loader.corrections }

    /// Called by ``ClusterFollower`` for each change.
    package func update(_ cluster: ClusterState) {
        var new = view.withLock { $0 }
        if new.users != cluster.users {
            new.usersByEmail = Dictionary(
                cluster.users.values.lazy.filter { !$0.email.isEmpty }.map { ($0.email, $0.name) },
                uniquingKeysWith: min)
            new.accountsByID = Dictionary(
                ([UserName.builtIn] + cluster.users.keys).map { (AccountID.of($0), $0) },
                uniquingKeysWith: min)
        }
        new.users = cluster.users
        new.accessKeys = cluster.accessKeys
        new.timeline = cluster.timeline
        new.blocksPublicAccess = cluster.blocksPublicAccess
        new.defaultOwnership = ObjectOwnership(rawValue: cluster.defaultObjectOwnership)
        new.buckets = cluster.bucketsByName
        view.withLock { [new] in $0 = new }
        iam.watch(DocumentVersion(timeline: cluster.timeline, revision: cluster.iamRevision))
    }

    package var unreadableDocuments: UnreadableDocuments { loader.unreadableDocuments }

    // MARK: The cluster

    package var timeline: UInt64 { view.withLock { $0.timeline } }

    /// The cluster's `BLOCK_PUBLIC_ACCESS`.
    package var blocksPublicAccess: Bool { view.withLock { $0.blocksPublicAccess } }

    /// The object ownership of new buckets (`DEFAULT_OBJECT_OWNERSHIP`).
    package var defaultOwnership: ObjectOwnership? { view.withLock { $0.defaultOwnership } }

    /// Returns once no gateway serves requests from a revision older than this committed one.
    package func waitForGateways(toApply revision: UInt64) async throws {
        try await barrier(revision)
    }

    // MARK: Users and keys

    func accessKey(_ id: String) -> ProtoAccessKey? { view.withLock { $0.accessKeys[id] } }

    package func userExists(_ name: String) -> Bool {
        name == UserName.builtIn || view.withLock { $0.users[name] != nil }
    }

    /// The name of the account; `nil` if there is none.
    package func account(nameOrID text: String) -> String? {
        userExists(text) ? text : view.withLock { $0.accountsByID[text] }
    }

    package func isEnabled(account name: String) -> Bool {
        name == UserName.builtIn || view.withLock { $0.users[name]?.isEnabled == true }
    }

    package func callers(with keys: AccessKeys) async throws(S3Error) -> CallerDirectory {
        let principals = try await directory().principals
        let accounts = [UserName.builtIn] + view.withLock { $0.users }.keys
        return CallerDirectory(users: accounts, principals: principals) { keys.entry($0)?.user }
    }

    /// Checks a policy that is about to be stored or put into a session token.
    ///
    /// - Parameter owner: The account of the bucket or the role.
    package func admit(_ policy: Policy, keys: AccessKeys, owner: String? = nil)
        async throws(S3Error)
    {
        guard policy.namesCallers else { return }
        let callers = try await callers(with: keys)
        try policy.checkDenies(against: callers, owner: owner)
    }

    package func user(withEmail email: String) -> String? {
        EmailAddress.normalized(email).flatMap { email in view.withLock { $0.usersByEmail[email] } }
    }

    /// - Parameter revision: The key's `policyRevision`; 0 for a key without a policy.
    package func policy(ofKey id: String, revision: UInt64) async throws(S3Error) -> KeyPolicy? {
        guard revision != 0 else { return nil }
        let version = DocumentVersion(timeline: view.withLock { $0.timeline }, revision: revision)
        guard let policy = try await keyPolicies.value(of: id, atLeast: version) else {
            throw S3Error(.invalidAccessKeyID, details: [("AWSAccessKeyId", id)])
        }
        return policy
    }

    // MARK: Buckets

    /// The revision of the bucket's documents; `nil` if the watch shows no bucket with its name and
    /// id.
    func watchedRevision(of bucket: BucketInfo) -> UInt64? {
        let watched = view.withLock { $0.buckets[bucket.name] }
        return watched?.id == bucket.id.rawValue ? watched?.documentsRevision : nil
    }

    /// - Parameter isCurrent: Whether to query the catalogue even if the watch shows the bucket.
    /// - Returns: `nil` if there is no such bucket.
    /// - Throws: 503 if its documents cannot be loaded, or while it is being restored.
    package func bucket(
        named name: String, isCurrent: Bool = false
    ) async throws(S3Error) -> BucketAccess? {
        let (watched, timeline) = view.withLock { ($0.buckets[name], $0.timeline) }
        if !isCurrent, let watched, let access = try await access(to: watched, on: timeline) {
            return access
        }
        guard let current = try await loader.bucket(named: name) else { return nil }
        return try await access(to: current, on: timeline)
    }

    /// Whether the watch shows a bucket of that name.
    package func isWatched(bucket name: String) -> Bool {
        view.withLock { $0.buckets[name] != nil }
    }

    /// Without any I/O, and perhaps outdated: never for authorization.
    package func cachedBucket(named name: String) -> BucketAccess? {
        view.withLock { $0.buckets[name]?.id }.flatMap(buckets.cachedValue)
    }

    private func access(
        to bucket: ProtoBucket, on timeline: UInt64
    ) async throws(S3Error) -> BucketAccess? {
        if bucket.hasRestore {
            throw S3Error(
                .serviceUnavailable, "The bucket is being restored from a backup. Retry later.")
        }
        guard bucket.isConfigured else { return BucketAccess(bucket) }
        let version = DocumentVersion(timeline: timeline, revision: bucket.documentsRevision)
        var access = try await buckets.value(of: bucket.id, atLeast: version)
        // A migration marks the bucket without changing its documents, so the cache misses that.
        access?.info.migration = bucket.migration
        return access
    }

    /// Commits the change that `plan` returns, if the revision that it saw is still current, and
    /// returns when every gateway enforces it. After a concurrent change, `plan` is called again
    /// with the new state.
    package func change(
        _ bucket: BucketAccess, plan: (BucketAccess) async throws -> DocumentChange
    ) async throws {
        let noSuchBucket = S3Error(.noSuchBucket, details: [("BucketName", bucket.info.name)])
        var bucket = bucket
        var conflict: UInt64?
        for attempt in 0..<AccessLimits.documentChangeAttemptsMax {
            let change = try await plan(bucket)
            // After a conflict `bucket` is current, and the winner may have made the same change.
            if let conflict, !bucket.isAltered(by: change) {
                return try await barrier(max(conflict, bucket.revision))
            }
            let command = change.command(on: bucket)
            let result = try await loader.system.result(of: .changeBucketDocuments(command))
            if result.failure == .noSuchBucket { throw noSuchBucket }
            guard result.failure == .preconditionFailed else {
                try AdminCatalogue.check(result.failure, result.detail)
                return try await barrier(result.revision)
            }
            conflict = result.revision
            let pause = Int.random(in: 0...attempt * AccessLimits.documentChangePauseMilliseconds)
            try await loader.system.clocks.sleep(for: .milliseconds(pause))
            guard let current = try await loader.documents(ofBucket: command.bucket) else {
                throw noSuchBucket
            }
            bucket = current.value
        }
        throw S3Error(.operationAborted)
    }
}

/// Documents of one bucket to replace and to delete, in one step.
package struct DocumentChange: Sendable {
    package var put: [ProtoDocumentKind: [UInt8]] = [:]
    package var delete: Set<ProtoDocumentKind> = []

    package init(put: [ProtoDocumentKind: [UInt8]] = [:], delete: Set<ProtoDocumentKind> = []) {
        self.put = put
        self.delete = delete
    }

    package static func put(_ kind: ProtoDocumentKind, _ content: [UInt8]) -> Self {
        Self(put: [kind: content])
    }

    package static func delete(_ kind: ProtoDocumentKind) -> Self { Self(delete: [kind]) }

    /// The documents of `put`, in the form that creating a bucket takes.
    package var documents: [ProtoDocument] {
        put.sorted { $0.key.rawValue < $1.key.rawValue }.map { kind, content in
            .with { ($0.kind, $0.content) = (kind, Data(content)) }
        }
    }

    package func command(on bucket: BucketAccess) -> ProtoChangeBucketDocuments {
        .with {
            $0.bucket = bucket.info.id.rawValue
            $0.put = documents
            $0.delete = delete.sorted { $0.rawValue < $1.rawValue }
            $0.ifRevision = bucket.revision
        }
    }
}
