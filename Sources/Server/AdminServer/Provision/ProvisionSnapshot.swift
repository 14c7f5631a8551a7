import ClusterClient
import Access
import AdminAPI
import ClusterView
import Core
import IAM
import Messages
import ObjectStore
import Provisioning
import S3

/// The current state of what a declaration names, and the records that changes are conditional on.
struct ProvisionSnapshot: Sendable {
    private static let feedPagesMax = 1_000

    private(set) var state: ProvisionState
    private(set) var buckets: [String: BucketAccess] = [:]
    let accessKeys: [String: ProtoAccessKey]

    init(of spec: ProvisionSpec, _ provisioner: Provisioner) async throws {
        let context = provisioner.context
        state = ProvisionState()
        let deleted = try await Self.catchUp(spec, context)
        state.deletedUsers = Set(deleted.users)
        state.deletedKeys = Set(deleted.accessKeys)
        state.deletedEntities = Set(deleted.entities)
        let cluster = context.follower.state
        accessKeys = cluster.accessKeys
        state.rootAccessKey = provisioner.rootAccessKey
        state.kmsRules = provisioner.kmsRules
        state.blocksPublicAccess = cluster.blocksPublicAccess
        state.users = cluster.users.mapValues { .init(email: $0.email, isEnabled: $0.isEnabled) }
        state.accountLimits = cluster.accountLimits.mapValues { AccountLimits($0) }
        state.keys = accessKeys.mapValues { .init(user: UserName.user(ofOwner: $0.user)) }
        for declared in spec.keys {
            guard let stored = accessKeys[declared.id], var key = state.keys[declared.id] else {
                continue
            }
            key.iamUserID = stored.iamUser
            key.label = stored.label
            key.isEnabled = stored.isEnabled
            key.isExpired =
                stored.expiresMs != 0 && stored.expiresMs <= context.clocks.wall.milliseconds
            key.hasDeclaredSecret = provisioner.keys.entry(stored.id)?.secret == declared.secret
            key.policy = try await context.access.policy(
                ofKey: stored.id, revision: stored.policyRevision)?.text
            state.keys[stored.id] = key
        }
        try await readEntities(of: spec, provisioner)
        for name in spec.buckets.map(\.name) {
            guard let bucket = try await context.access.bucket(named: name, isCurrent: true) else {
                continue
            }
            buckets[name] = bucket
            let usage = try await context.objects.usage(of: [bucket.info])[0]
            state.buckets[name] = try Self.state(of: bucket, usage)
        }
    }

    private mutating func readEntities(
        of spec: ProvisionSpec, _ provisioner: Provisioner
    ) async throws {
        let context = provisioner.context
        let directory = try await context.access.directory()
        (state.directory, state.now) = (directory, context.clocks.wall)
        for provider in directory[account: UserName.builtIn].all(.provider) {
            state.clientSecrets[provider.id] = provisioner.keys.clientSecret(of: provider)
        }
        let isAnyMissing = spec.entities.contains {
            directory[account: $0.account].entity($0.kind, named: $0.name) == nil
        }
        guard isAnyMissing, directory.revision != 0 else { return }
        var query = ProtoGetIAMChanges()
        for _ in 0..<Self.feedPagesMax {
            let page = try await context.system.query(.getIamChanges(query)).iamChanges
            state.deletedEntities.formUnion(
                page.deleted.map { String($0.id.prefix(EntitySpec.idPrefixCount)) })
            if page.next == 0 { return }
            query.since = page.next
        }
        throw S3Error(.operationAborted, "Other requests keep changing IAM entities. Try again.")
    }

    /// Returns once the watch shows all that was committed before the call.
    private static func catchUp(
        _ spec: ProvisionSpec, _ context: AdminContext
    ) async throws -> ProtoDeletedNames {
        var query = ProtoFindDeleted()
        query.users = spec.users.map(\.name)
        query.accessKeys = spec.keys.map(\.id)
        query.entities = spec.entities.map(\.idPrefix)
        let deleted = try await context.system.query(.findDeleted(query)).deleted
        let isCurrent = await context.follower.wait(atMost: ClusterClientLimits.adminWaitTimeout) {
            $0.revision >= deleted.revision
        }
        guard isCurrent else { throw S3Error.noContact }
        return deleted
    }

    private static func state(
        of bucket: BucketAccess, _ usage: ProtoBucketUsage
    ) throws -> ProvisionState.Bucket {
        var state = ProvisionState.Bucket()
        let settings = usage.settings
        state.owner = bucket.owner
        if settings.versioning != .never {
            state.isVersioningEnabled = settings.versioning == .enabled
        }
        if settings.isLockEnabled {
            state.lock = ObjectLockConfiguration(
                defaultRetention: settings.hasDefaultRetention
                    ? DefaultRetention(settings.defaultRetention) : nil)
        }
        state.quota.bytes = usage.quota.hasBytes ? usage.quota.bytes : nil
        state.quota.objects = usage.quota.hasObjects ? usage.quota.objects : nil
        for document in BucketStep.Document.allCases {
            state.documents[document] = bucket.content(of: document.kind)
        }
        state.blocksPublicPolicy = try bucket.publicAccessBlock?.blockPublicPolicy == true
        return state
    }
}

extension BucketStep.Document {
    var kind: ProtoDocumentKind {
        switch self {
        case .policy: .policy
        case .cors: .cors
        case .lifecycle: .lifecycle
        case .encryption: .encryption
        }
    }
}
