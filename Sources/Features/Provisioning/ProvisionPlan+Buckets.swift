import AdminAPI
import S3

extension ProvisionPlan {
    mutating func plan(_ bucket: ProvisionSpec.Bucket) {
        let subject = "bucket \(bucket.name)"
        let existing = state.buckets[bucket.name]
        if existing == nil, state.deletedUsers.contains(bucket.owner) { return }
        guard existing != nil || bucket.isDeclared else {
            return conflicts.append(
                "\(subject) is named in a grant and does not exist; list it under buckets")
        }
        if let existing, bucket.isDeclared, existing.owner != bucket.owner {
            let text = "\(subject) belongs to \(existing.owner), not to \(bucket.owner)"
            if !bucket.isInFile, bucket.access.grants.isEmpty { return warnings.append(text) }
            return conflicts.append("\(text); declare that owner, or use another name")
        }
        let stored = existing ?? ProvisionState.Bucket()
        var step = BucketStep(name: bucket.name, owner: bucket.owner, isNew: existing == nil)
        planVersioning(bucket, stored, &step)
        var quota = stored.quota
        if let bytes = bucket.quotaBytes { quota.bytes = bytes }
        if let objects = bucket.quotaObjects { quota.objects = objects }
        if quota != stored.quota { step.quota = quota }
        if bucket.cors != stored.documents[.cors] { step.documents[.cors] = bucket.cors }
        if bucket.lifecycle != stored.documents[.lifecycle] {
            step.documents[.lifecycle] = bucket.lifecycle
        }
        if bucket.isInFile, bucket.lifecycle == nil, stored.documents[.lifecycle] != nil {
            warnings.append("\(subject) keeps lifecycle rules that the file does not declare")
        }
        do { try planPolicy(bucket, stored, &step) } catch {
            conflicts.append("\(subject): policy: \((error as? S3Error)?.message ?? "\(error)")")
        }
        do { step.documents[.encryption] = try encryption(bucket, stored) } catch {
            conflicts.append("\(subject): encryption: \(error.message)")
        }
        if step.isNew || !step.settings.isEmpty { steps.append(.bucket(step)) }
    }

    /// - Returns: The new configuration, with its other elements kept; `nil` for no change.
    private mutating func encryption(
        _ bucket: ProvisionSpec.Bucket, _ stored: ProvisionState.Bucket
    ) throws(S3Error) -> [UInt8]? {
        guard let method = bucket.encryption else { return nil }
        var encryption =
            try stored.documents[.encryption].map(BucketEncryption.init(document:)) ?? .standard
        guard encryption.method != method else { return nil }
        if case .kms(let keyID) = method {
            guard let rules = state.kmsRules else { throw .kmsNotConfigured }
            _ = try rules.name(of: keyID)
        }
        encryption.method = method
        return encryption.document
    }

    private mutating func planVersioning(
        _ bucket: ProvisionSpec.Bucket, _ stored: ProvisionState.Bucket, _ step: inout BucketStep
    ) {
        switch (bucket.versioning, stored.isVersioningEnabled) {
        case (.enabled, nil), (.enabled, false): step.enablesVersioning = true
        case (.suspended, nil), (.suspended, true), (.off, true): step.enablesVersioning = false
        default: break
        }
        if stored.lock != nil, bucket.hasLock == false || step.enablesVersioning == false {
            conflicts.append(
                "bucket \(bucket.name) has object lock, so neither that nor versioning can be "
                    + "turned off; declare lock: true")
        }
        guard bucket.hasLock == true else { return }
        let lock = ObjectLockConfiguration(
            defaultRetention: bucket.retention ?? stored.lock?.defaultRetention)
        if lock != stored.lock { step.lock = lock }
    }

    private mutating func planPolicy(
        _ bucket: ProvisionSpec.Bucket, _ stored: ProvisionState.Bucket, _ step: inout BucketStep
    ) throws {
        let (subject, old) = ("bucket \(bucket.name)", stored.documents[.policy])
        var access = bucket.access
        if step.isNew { access.anonymous = access.anonymous ?? bucket.initialAccess }
        var merged = try access.merged(into: old, bucket: bucket.name)
        warnOfDifferences(from: bucket, in: merged)
        guard merged.isChanged else { return }
        if merged.policy?.isPublic == true, state.blocksPublicAccess || stored.blocksPublicPolicy {
            let block = state.blocksPublicAccess ? "BLOCK_PUBLIC_ACCESS" : "its public access block"
            noteBlocked(
                "\(subject): \(block) forbids a public policy; lift the block, or declare the "
                    + "bucket private")
            // The grants to users may still be possible.
            access.anonymous = nil
            merged = try access.merged(into: old, bucket: bucket.name)
            guard merged.isChanged, merged.policy?.isPublic != true else { return }
        }
        if let policy = access.policy {
            admit(policy, kind: .bucket(bucket.name), owner: step.owner, of: subject)
        }
        step.documents[.policy] = merged.document
        step.removesPolicy = merged.document == nil
        step.isPolicyPublic = merged.policy?.isPublic == true
    }

    private mutating func warnOfDifferences(
        from bucket: ProvisionSpec.Bucket, in merged: BucketPolicySpec.Merged
    ) {
        let (subject, isPublic) = ("bucket \(bucket.name)", merged.policy?.isPublic == true)
        if bucket.access.anonymous == .denied, isPublic {
            warnings.append("\(subject) stays public by other statements of its policy")
        }
        if bucket.access.anonymous == nil, bucket.access.policy == nil,
            let initial = bucket.initialAccess, (initial != .denied) != isPublic
        {
            warnings.append(
                "\(subject) stays \(isPublic ? "public" : "private"): DEFAULT_BUCKETS does not "
                    + "change an existing bucket; change its policy, or declare anonymous: "
                    + "\(isPublic ? "none" : "public") in a provisioning file")
        }
        for grantee in merged.undeclared where bucket.isInFile {
            if grantee != BucketPolicySpec.everyone {
                warnings.append(
                    "\(subject) keeps an earlier grant to \(grantee); access: none revokes it")
            } else if bucket.initialAccess ?? .denied == .denied {
                warnings.append("\(subject) stays public; anonymous: none revokes that")
            }
        }
    }
}
