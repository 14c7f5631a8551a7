import ClusterClient
import Access
import AdminAPI
import Core
import Foundation
import IAM
import Messages
import ObjectStore
import Provisioning
import S3

/// Commits the steps of one plan to the catalogue.
struct ProvisionWriter {
    let context: AdminContext
    let keys: AccessKeys
    let snapshot: ProvisionSnapshot
    /// The system range's revision after the last command; 0 before the first.
    var revision: UInt64 = 0
    /// By account, the revision of this writer's last change to its entities.
    var entityRevisions: [String: UInt64] = [:]

    /// - Returns: `false`, with nothing changed, if another request has changed the item since the
    ///   snapshot.
    mutating func commit(_ step: ProvisionStep) async throws -> Bool {
        switch step {
        case .createUser(let user):
            let command = ProtoCreateUser.with {
                ($0.name, $0.email) = (user.name, user.email ?? "")
            }
            return try await propose(.createUser(command), race: .preconditionFailed)
        case .entities(let account, let steps): return try await commit(steps, of: account)
        case .setLimits(let account, let limits):
            let command = ProtoSetAccountLimits.with {
                ($0.account, $0.limits) = (account, limits.stored)
            }
            return try await propose(.setAccountLimits(command), race: .noSuchUser)
        case .bucket(let step):
            guard let bucket = try await commitDocuments(step) else { return false }
            try await commitSettings(step, of: bucket)
            return true
        case .createKey(let key):
            var command = ProtoCreateAccessKey()
            command.key.id = key.id
            command.key.encryptedSecret = try encryptedSecret(of: key)
            command.key.isEnabled = true
            command.key.label = key.label ?? ""
            command.key.user = key.user == UserName.builtIn ? "" : key.user
            command.key.iamUser = key.iamUserID
            command.policy = Data(key.policy ?? [])
            // `invalidCommand` is the catalogue's failure for an id that is taken.
            return try await propose(.createAccessKey(command), race: .invalidCommand)
        case .replaceSecret(let key):
            guard var stored = snapshot.accessKeys[key.id] else { return false }
            stored.encryptedSecret = try encryptedSecret(of: key)
            return try await propose(
                .putAccessKey(.with { $0.key = stored }), race: .noSuchAccessKey)
        }
    }

    private mutating func commit(_ steps: [EntityStep], of account: String) async throws -> Bool {
        var command = ProtoChangeIAM()
        (command.account, command.timeline) = (account, snapshot.state.directory.timeline)
        command.ifRevision = entityRevisions[account] ?? snapshot.state.directory.revision
        for step in steps {
            var entity = step.entity
            if let secret = step.clientSecret {
                entity.provider.console.encryptedClientSecret =
                    secret.isEmpty
                    ? Data() : try keys.encrypt(clientSecret: secret, ofProvider: entity.id)
            }
            command.put.append(entity)
        }
        guard try await propose(.changeIam(command), race: .preconditionFailed) else {
            return false
        }
        entityRevisions[account] = revision
        return true
    }

    private mutating func propose(
        _ command: ProtoSystemCommand.OneOf_Kind, race: ProtoCatalogueFailure
    ) async throws -> Bool {
        let result = try await context.system.result(of: command)
        revision = max(revision, result.revision)
        if result.failure == race { return false }
        try AdminCatalogue.check(result.failure, result.detail)
        return true
    }

    private func encryptedSecret(of key: ProvisionSpec.Key) throws -> Data {
        let nonce = Randomness.system.bytes(BlockCipher.nonceBytes)
        guard let encrypted = keys.encrypt(secret: key.secret, id: key.id, nonce: nonce) else {
            throw S3Error(.serviceUnavailable, "This gateway cannot encrypt access keys yet.")
        }
        return encrypted
    }

    /// Creates the bucket with its documents, or replaces them.
    ///
    /// - Returns: `nil` after a lost race.
    private mutating func commitDocuments(_ step: BucketStep) async throws -> BucketInfo? {
        var change = DocumentChange(delete: step.removesPolicy ? [.policy] : [])
        for (document, content) in step.documents { change.put[document.kind] = content }
        if let bucket = snapshot.buckets[step.name] {
            guard bucket.isAltered(by: change) else { return bucket.info }
            let isDone = try await propose(
                .changeBucketDocuments(change.command(on: bucket)), race: .preconditionFailed)
            return isDone ? bucket.info : nil
        }
        change.put[.ownershipControls] = context.access.defaultOwnership?.document
        do {
            let bucket = try await context.objects.createBucket(
                step.name, owner: step.owner, documents: change.documents,
                withObjectLock: step.lock != nil)
            revision = max(revision, bucket.documentsRevision)
            return bucket
        } catch {
            if error == .bucketAlreadyOwnedByYou || error == .bucketAlreadyExists { return nil }
            throw error
        }
    }

    private func commitSettings(_ step: BucketStep, of bucket: BucketInfo) async throws {
        if let isEnabled = step.enablesVersioning {
            try await context.objects.setVersioning(enabled: isEnabled, of: bucket)
        }
        if let lock = step.lock {
            try await context.objects.enableObjectLock(
                defaultRetention: lock.defaultRetention?.stored, of: bucket)
        }
        if let limits = step.quota {
            var quota = ProtoQuota()
            if let bytes = limits.bytes { quota.bytes = bytes }
            if let objects = limits.objects { quota.objects = objects }
            try await context.objects.setQuota(quota, of: bucket)
        }
    }
}
