import AdminAPI
import Core
import IAM
import Messages
import S3

/// The validated steps that make an account's imported entities and keys match an archive. They
/// must be applied in the order of the properties.
package struct ImportPlan: Sendable {
    /// A key's user is immutable, so a changed key is deleted and created again.
    package private(set) var keysToDelete: [String] = []
    /// Each fits in one catalogue command.
    package private(set) var changes: [IAMChange] = []
    package private(set) var keysToCreate: [ImportKey] = []
    package private(set) var deletions: [IAMChange] = []
    package private(set) var report: IAMImportReport

    /// - Throws: If the result would be invalid or exceed a limit.
    package init(
        _ archive: IAMArchive, target: ImportTarget, rootUser: String? = nil,
        allowedBuckets: [String] = []
    ) throws(S3Error) {
        if !target.isTakeover, let entity = target.takenOverEntity {
            throw S3Error(
                .invalidRequest,
                "The import would replace or delete what was taken over from a MinIO volume, such "
                    + "as \(entity.title). Nothing was changed. Import into another account with "
                    + "--account, or add the users with `mc admin`.")
        }
        if let entity = target.entityOfAdminAPI(namedIn: archive) {
            throw S3Error(
                .invalidRequest,
                "The archive would replace the \(entity.title), which was created here with "
                    + "`mc admin`. Nothing was changed. Remove it and import again.")
        }
        var planner = ImportPlanner(
            archive, target: target, rootUser: rootUser, allowedBuckets: allowedBuckets)
        if let limit = planner.exceededLimit {
            throw S3Error(.limitExceeded, "That would be over \(limit), which is the limit.")
        }
        let obsolete = planner.removeObsoleteEntities()
        report = planner.report
        for index in report.entities.indices {
            report.entities[index].reasons = report.entities[index].reasons.map(\.shortened)
        }
        let changed = planner.entities.filter { target.account[id: $0.id] != $0 }
        try target.directory.validate(
            IAMChange(put: changed, delete: obsolete), of: target.account.name)
        try Self.checkSize(of: planner.account, in: target.directory)

        // New entities have no effect until a key or an updated entity refers to them.
        let updated = changed.filter { target.account[id: $0.id] != nil }
        let updates = Self.batches(of: updated)
        changes = Self.batches(of: changed.filter { target.account[id: $0.id] == nil }) + updates
        deletions = stride(from: 0, to: obsolete.count, by: MinIOLimits.batchCountMax).map {
            IAMChange(delete: Array(obsolete[$0...].prefix(MinIOLimits.batchCountMax)))
        }
        let retirements = target.account.retiringNames(
            in: IAMChange(delete: obsolete), now: target.now
        ).put
        if !retirements.isEmpty { changes.append(IAMChange(put: retirements)) }
        // Between two updates, a user could have a new Allow without the Deny that goes with it.
        let unsettled = Set(updates.count > 1 ? updated.map(\.id) : [])
        func isSettled(_ id: String) -> Bool {
            !unsettled.contains(id)
                && (target.account[id: id]?.references ?? []).allSatisfy(isSettled)
        }
        keysToCreate = planner.keys.filter {
            target.keys[$0.record.id]?.isEquivalent(to: $0) != true
                || $0.record.isEnabled && !isSettled($0.record.iamUser)
        }
        let imported = Set(target.keys.values.map(\.record).filter(target.isImported).map(\.id))
        let removed = imported.subtracting(planner.keys.map(\.record.id)).sorted()
        keysToDelete = removed + keysToCreate.map(\.record.id).filter(imported.contains)
        report.entities += removed.map { .init(.key, $0, .removed, reasons: []) }
        for key in keysToCreate where !key.policy.isEmpty { _ = try Policy(key.policy, kind: .key) }
        try IAMSyntax.check(
            count: target.keys.count - keysToDelete.count + keysToCreate.count,
            of: "access keys in the cluster", atMost: MinIOLimits.accessKeysMax)
    }

    /// As the catalogue counts it.
    static func size(of entity: IAMEntity) -> Int {
        let bytes: [UInt8] = (try? entity.serializedBytes()) ?? []
        return max(bytes.count, MinIOLimits.entityBytes.lowerBound)
    }

    private static func checkSize(of account: IAMAccount, in directory: IAMDirectory)
        throws(S3Error)
    {
        var total = 0
        for entity in ProtoEntityKind.allCases.flatMap(account.all) {
            let size = size(of: entity)
            try IAMSyntax.check(
                count: size, of: "bytes in \(entity.title)",
                atMost: MinIOLimits.entityBytes.upperBound)
            total += size
        }
        try IAMSyntax.check(
            count: total, of: "bytes of IAM entities in the account",
            atMost: MinIOLimits.accountBytesMax)
        guard account.name != UserName.builtIn else { return }
        for other in directory.accounts.values where other.name != account.name {
            total += ProtoEntityKind.allCases.flatMap(other.all).map(size).reduce(0, +)
        }
        try IAMSyntax.check(
            count: total, of: "bytes of IAM entities in the cluster",
            atMost: MinIOLimits.clusterBytesMax)
    }

    private static func batches(of entities: [IAMEntity]) -> [IAMChange] {
        var batches: [IAMChange] = []
        var free = 0
        for entity in entities {
            let size = size(of: entity)
            if size > free || batches.last?.put.count == MinIOLimits.batchCountMax {
                batches.append(IAMChange())
                free = MinIOLimits.batchBytesMax
            }
            batches[batches.count - 1].put.append(entity)
            free -= size
        }
        return batches
    }
}

extension ImportPlanner {
    /// Handles the entities of earlier imports that the archive no longer has. One that something
    /// created here still uses is kept: a user without its imported rights, and a group or a policy
    /// as it is, since it may hold a `Deny`.
    ///
    /// - Returns: The ids to delete, each before those that it refers to.
    fileprivate mutating func removeObsoleteEntities() -> [String] {
        let current = Set(entities.map(\.id))
        let remaining = ProtoEntityKind.allCases.flatMap(account.all)
            .filter { !$0.isFromArchive || current.contains($0.id) }
        var used = Set(remaining.flatMap(\.references))
        used.formUnion(
            target.keys.values.map(\.record).filter { !target.isImported($0) }.map(\.iamUser))
        var deleted: [String] = []
        for entity in target.importedEntities where !current.contains(entity.id) {
            let kind: IAMImportReport.Kind =
                entity.kind == .user ? .user : entity.kind == .group ? .group : .policy
            guard used.contains(entity.id) else {
                deleted.append(entity.id)
                report.entities.append(.init(kind, entity.name, .removed, reasons: []))
                continue
            }
            let kept = kind == .user ? withoutImportedRights(entity) : entity
            used.formUnion(kept.references)
            let reason = "it is not in the archive, but a key or an entity created here uses it"
            record(kind, entity.name, isChanged: put(kept), losses: [reason], remarks: [])
        }
        return deleted
    }
}
