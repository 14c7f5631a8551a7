import Core
import IAM
import Messages
import S3

/// Changes to policies and their attachments.
extension MinIODirectory {
    private static let cannedVariant = "-canned"

    /// The copy of a built-in policy of MinIO. It is apart from that of a later import, which would
    /// keep its users from the buckets that they have.
    private func canned(_ name: String) -> IAMEntity? {
        account[id: account.importedID(.policy, named: name, variant: Self.cannedVariant).id]
    }

    /// The stored policy of that name, or all its parts.
    func storedPolicy(_ name: String) -> [IAMEntity] {
        let parts = account.importedPolicies(named: name)
        return parts.isEmpty ? (find(.policy, name) ?? canned(name)).map { [$0] } ?? [] : parts
    }

    /// The cluster's built-in policy that a name selects when it is attached. Reads never find it,
    /// and neither does a name that has been used for another policy.
    private func builtInPolicy(_ name: String) -> IAMEntity? {
        BuiltInPolicies.all.first {
            $0.arn == name
                || $0.name == name && CannedPolicies.all[name] == nil && !account.hasRetired(name)
        }
    }

    private func isBuiltInHeld(_ name: String) -> Bool {
        CannedPolicies.all[name] == nil && storedPolicy(name).isEmpty
            && !policyOwners(of: BuiltInPolicies.all.filter { $0.name == name }.map(\.id)).isEmpty
    }

    package mutating func putPolicy(_ name: String, document: [UInt8]) throws {
        guard !BuiltInPolicies.all.contains(where: { $0.arn == name }), !isBuiltInHeld(name) else {
            throw MinIOError(
                400, "XMinioIAMPolicyInUse",
                "The cluster's built-in policy \(name) is in use. Detach it, or choose another name."
            )
        }
        let value: JSONValue
        do { value = try JSONValue.read(document) } catch {
            throw MinIOError.malformedPolicy(error.description)
        }
        let old = storedPolicy(name).filter { $0.minio.origin != .canned }
        guard !old.isEmpty, SourcePolicy.isSame(value, as: Self.text(of: old)) else {
            var policy = try SourcePolicy(validating: value, isOfKey: false)
            // An edit of one statement must not widen the others by reading them as MinIO's.
            if let first = old.first, !first.isImported,
                first.minIOSource.isEmpty
                    || StoredTranslation.isForeign([first.defaultDocument ?? ""])
            {
                policy.isForeign = true
            }
            return try store(policy, as: name)
        }
        // A policy that is written back keeps its meaning, whichever API or release has stored it.
        // If this API would accept it, its corrected translation is stored.
        guard StoredTranslation.corrected(old) != nil,
            let policy = SourcePolicy(acceptedAsMinIOs: value, isOfKey: false)
        else { return }
        try store(policy, as: name)
    }

    /// After a policy of that name was refused, a script may go on to attach it.
    package mutating func retire(policyName name: String) {
        if let marker = account.retirement(of: name, now: now), storedPolicy(name).isEmpty,
            CannedPolicies.all[name] == nil
        {
            put(marker)
        }
    }

    /// As in MinIO, a missing one is no error.
    package mutating func removePolicy(_ name: String) throws {
        let parts = storedPolicy(name)
        if parts.first.map({ $0.minio.origin == .canned })
            ?? (CannedPolicies.all[name] != nil || isBuiltInHeld(name))
        {
            throw MinIOError.invalidArgument("The built-in policy \(name) cannot be removed.")
        }
        guard policyOwners(of: parts.map(\.id)).isEmpty else {
            throw MinIOError(
                400, "XMinioIAMPolicyInUse", "The policy cannot be removed, as it is in use")
        }
        retire(policyName: name)
        delete(parts.map(\.id))
    }

    /// Replaces all attached policies.
    package mutating func setPolicies(_ body: AttachmentBody) throws {
        var entity = try policyOwner(body)
        entity.attachedPolicies = try body.policies.flatMap { try idsToAttach($0, to: entity) }
        put(entity)
    }

    /// - Returns: The response.
    package mutating func changePolicies(_ body: AttachmentBody, attaches: Bool) throws -> String {
        var entity = try policyOwner(body)
        if body.isGroup, entity.isDisabled {
            throw MinIOError(400, "XMinioAdminGroupDisabled", "The specified group is disabled.")
        }
        var changed: [String] = []
        for name in body.policies {
            let old = entity.attachedPolicies
            if attaches {
                entity.attachedPolicies += try idsToAttach(name, to: entity).filter {
                    !old.contains($0)
                }
            } else {
                let ids = (storedPolicy(name) + [builtInPolicy(name)].compactMap { $0 }).map(\.id)
                entity.attachedPolicies.removeAll {
                    ids.contains($0) || account[id: $0]?.minIOName == name
                }
            }
            if entity.attachedPolicies != old { changed.append(name) }
        }
        guard !changed.isEmpty else { throw MinIOError.alreadyApplied }
        put(entity)
        return JSONText.object([
            (attaches ? "policiesAttached" : "policiesDetached", JSONText.list(changed)),
            ("updatedAt", JSONText.time(now.milliseconds)),
        ])
    }

    mutating func documents(of policy: SourcePolicy, protecting buckets: [String] = []) throws
        -> [String]
    {
        var translation = PolicyTranslation(policy, in: account.name, protecting: buckets)
        let documents = translation.documents()
        try accept(translation)
        return documents.isEmpty ? [Statement.emptyPolicy] : documents
    }

    /// An import reports an element that has no equivalent. This API can only refuse it.
    mutating func accept(_ translation: PolicyTranslation) throws {
        if let element = translation.unsupported {
            throw MinIOError.malformedPolicy("\(element) is not supported")
        }
        losses += translation.losses.map(\.shortened)
    }

    private func policyOwner(_ body: AttachmentBody) throws -> IAMEntity {
        if body.isGroup { return try group(body.policyOwner) }
        guard body.policyOwner != rootName else {
            throw MinIOError.notAllowed("that is the root user")
        }
        let user = try user(body.policyOwner)
        // Detaching would leave these copies of its policies in force.
        guard
            user.hasMinio
                || !user.inlinePolicies.contains(where: {
                    $0.name.hasPrefix(ImportPlanner.inlinePrefix)
                })
        else {
            throw MinIOError.notAllowed(
                "an earlier release imported this user's policies inline; import again")
        }
        return user
    }

    private func policyOwners(of ids: [String]) -> [IAMEntity] {
        ProtoEntityKind.allCases.flatMap(account.all).filter {
            $0.references.contains(where: ids.contains)
        }
    }

    private mutating func idsToAttach(_ name: String, to policyOwner: IAMEntity) throws -> [String]
    {
        if let source = CannedPolicies.all[name], canned(name) != nil {
            try accept(PolicyTranslation(source, for: .user))
        }
        if let id = canned(name)?.id, policyOwner.attachedPolicies.contains(id) { return [id] }
        if storedPolicy(name).isEmpty {
            guard let canned = CannedPolicies.all[name] else {
                let held = BuiltInPolicies.all.first {
                    $0.name == name && policyOwner.attachedPolicies.contains($0.id)
                }
                guard let builtIn = held ?? builtInPolicy(name) else {
                    throw MinIOError.noSuchPolicy
                }
                return [builtIn.id]
            }
            var copy = try newEntity(.policy, name, variant: Self.cannedVariant)
            copy.minio.origin = .canned
            copy.setDocument(try documents(of: canned)[0], source: canned.text, now: now)
            put(copy)
        }
        return storedPolicy(name).map(\.id)
    }

    /// Everything that has the policy gets all its new parts in the same change.
    private mutating func store(
        _ policy: SourcePolicy, as name: String
    ) throws {
        let old = storedPolicy(name).filter { $0.minio.origin != .canned }
        let documents = try documents(
            of: policy, protecting: try StoredTranslation.protectedBuckets(of: old))
        var parts = old
        if old.count != documents.count {
            parts = try documents.indices.map { index in
                var part = try newEntity(
                    .policy, name,
                    variant: documents.count > 1 ? IAMAccount.partVariant(index + 1) : "")
                part.minio.origin = old.first?.isFromArchive == true ? .archive : .adminApi
                return account[id: part.id] ?? part
            }
        }
        for (index, var part) in parts.enumerated() {
            part.setDocument(documents[index], source: index == 0 ? policy.text : "", now: now)
            put(part)
        }
        let oldIDs = (old + [canned(name)]).compactMap { $0?.id }
        let newIDs = parts.map(\.id)
        guard !oldIDs.isEmpty, oldIDs != newIDs else { return }
        func update(_ ids: inout [String]) {
            if ids.contains(where: oldIDs.contains) {
                ids = ids.filter { !oldIDs.contains($0) } + newIDs
            }
        }
        for var policyOwner in policyOwners(of: oldIDs) {
            update(&policyOwner.attachedPolicies)
            for index in policyOwner.provider.mappings.indices {
                update(&policyOwner.provider.mappings[index].policies)
            }
            put(policyOwner)
        }
        delete(oldIDs.filter { !newIDs.contains($0) })
    }
}
