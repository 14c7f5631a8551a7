import AdminAPI
import Core
import IAM
import Messages
import S3

/// A user becomes an IAM user with one access key, and each service account a further key of it.
extension ImportPlanner {
    /// The IAM user that keys belong to.
    private struct Owner {
        var id: String
        var caller: Caller
        var isChanged = false
        var losses: [String] = []
        var remarks: [String]
        /// Why MinIO refuses all of its keys.
        var suspension: String?
    }

    private static let labelNameBytesMax = 32

    mutating func addCredentials(rootUser: String?) {
        var owners: [String: Owner] = [:]
        for (name, user) in archive.users.sorted(by: { $0.key < $1.key }) where !isOverLimit {
            if let refusalReason = target.refusalReason(forKey: name, secret: user.secret) {
                skip(name, user, because: refusalReason)
                continue
            }
            let owner = addUser(name)
            owners[name] = owner
            addKey(name, user, of: owner)
        }
        let root = findRoot(given: rootUser)
        if let root { owners[root] = addRoot(root) }
        for (id, source) in archive.serviceAccounts.sorted(by: { $0.key < $1.key })
        where !isOverLimit {
            let parent = source.parent ?? ""
            if isExternal(source) {
                let reason =
                    "its parent \(parent) is an LDAP or OIDC identity, whose rights the archive "
                    + "does not state; create a new key"
                skip(id, source, because: reason)
            } else if let refusalReason = target.refusalReason(forKey: id, secret: source.secret) {
                skip(id, source, because: refusalReason)
            } else if var owner = owners[parent] {
                (owner.isChanged, owner.remarks) = (false, [])
                addKey(id, source, of: owner)
            } else if archive.users[parent] != nil {
                skip(id, source, because: "its parent \(parent) is skipped")
            } else {
                // A take-over has the root user that MinIO had.
                let reason =
                    target.isTakeover
                    ? "its parent \(parent) no longer exists, so it had no rights in MinIO either"
                    : "its parent \(parent) is not in the archive; if that is MinIO's root user, "
                        + "name it with --root-user"
                // MinIO gives no rights to the service accounts of a former root user.
                skip(id, source, because: reason, mayWork: root == nil && !target.isTakeover)
            }
        }
    }

    private func isExternal(_ source: IAMArchive.Credential) -> Bool {
        let parent = source.parent ?? ""
        return source.isExternal
            || archive.users[parent] == nil
                && (archive.externalPolicies[parent] != nil || archive.userPolicies[parent] != nil)
    }

    /// - Returns: `nil` unless it is known and has service accounts.
    private func findRoot(given: String?) -> String? {
        guard let given, archive.users[given] == nil else { return nil }
        return archive.serviceAccounts.values.contains { $0.parent == given && !isExternal($0) }
            ? given : nil
    }

    private func suspension(of name: String) -> String? {
        if archive.users[name]?.isEnabled == false { return "user \(name) is disabled in MinIO" }
        return groupsByMember[name]?.first { archive.groups[$0]?.isEnabled == false }
            .map { "MinIO denies everything to members of the disabled group \($0)" }
    }

    private mutating func addUser(_ name: String) -> Owner {
        var user = entity(.user, for: name)
        var owner = Owner(
            id: user.id, caller: user.name == name ? .user : .renamed(name),
            remarks: Self.remarks(on: user, named: name), suspension: suspension(of: name))
        let groups = groupsByMember[name] ?? []
        let own = archive.userPolicies[name] ?? archive.externalPolicies[name] ?? []
        let inherited = groups.filter { archive.groups[$0]?.isEnabled == true }
            .flatMap { archive.groupPolicies[$0] ?? [] }
        let all = Set(own + inherited).sorted()
        attachmentCount += own.count + inherited.count
        if archive.users[name]?.isEnabled == false { user.disable(byArchive: true) }
        user.attachedPolicies += rights(of: own).policyIDs
        user.groups += groups.compactMap { groupIDs[$0] }
        owner.losses = rights(of: all).losses
        let lost = (target.account[id: user.id]?.references ?? [])
            .filter { !user.references.contains($0) }.compactMap { account[id: $0]?.minIOName }
        if !lost.isEmpty { owner.remarks.append("it no longer has \(lost.abridged)") }
        owner.isChanged = put(user)
        return owner
    }

    private mutating func addRoot(_ name: String) -> Owner {
        var user = entity(.user, for: "minio", variant: "-root")
        (user.minio.name, user.minio.isRoot) = (name == target.rootAccessKey ? name : "", true)
        var owner = Owner(
            id: user.id, caller: .renamed(name), remarks: Self.remarks(on: user, named: name))
        owner.losses = ["only the S3 rights of MinIO's root user are imported"]
        owner.losses += inline(.rootAccess, for: owner.caller, in: &user)
        record(
            .user, name, isChanged: put(user), losses: owner.losses,
            remarks: owner.remarks + ["its own key is not in the archive"])
        return owner
    }

    /// - Returns: The losses.
    private mutating func inline(
        _ policy: SourcePolicy, for caller: Caller, in user: inout IAMEntity
    ) -> [String] {
        policyWeight += policy.weight
        guard !isOverLimit else { return [] }
        var translation = translation(of: policy, for: caller)
        for (index, document) in translation.documents().enumerated() {
            user.inlinePolicies.append(
                .with { ($0.name, $0.document) = (Self.inlinePrefix + String(index + 1), document) }
            )
        }
        return translation.losses
    }

    private mutating func addKey(_ id: String, _ source: IAMArchive.Credential, of owner: Owner) {
        var losses = owner.losses
        var remarks = owner.remarks
        var key = ImportKey(.with { ($0.id, $0.iamUser) = (id, owner.id) })
        if let policy = source.policy {
            var translation = PolicyTranslation(policy, for: owner.caller)
            translation.addOtherActions(of: policy, in: account.name)
            guard let document = translation.keyDocument(source: policy.text) else {
                let reason = "its policy needs more than \(PolicyLimits.keyBytesMax) bytes here"
                return skip(id, source, because: reason + "; shorten it and export again")
            }
            key.policy = document
            losses += translation.losses
        }
        // The user or its group has a Deny, which `enable` lifts for all keys.
        if let reason = owner.suspension { remarks.append("it has no rights: " + reason) }
        key.record.name = String(source.name.unicodeScalars.prefix(MinIOLimits.keyNameBytesMax))
        key.record.summary = String(
            source.summary.unicodeScalars.prefix(MinIOLimits.keySummaryBytesMax))
        if !source.isEnabled { remarks.append("the key is disabled: it is disabled in MinIO") }
        if hasExpired(source) { remarks.append("the key has expired") }
        let old = target.keys[id]
        if let old, old.secret != source.secret { remarks.append("its secret is replaced") }
        if let old, old.policy != key.policy { remarks.append("its policy is replaced") }
        let staysDisabled = old?.isDisabledLocally == true
        if staysDisabled { losses.append("the key was disabled here, and stays disabled") }
        key.secret = source.secret
        key.record.user = account.name == UserName.builtIn ? "" : account.name
        key.record.isEnabled = source.isEnabled && !staysDisabled
        key.record.expiresMs = source.expiresMilliseconds
        key.record.label = Self.label(of: source, isDisabled: !source.isEnabled && !staysDisabled)
        // A key that is created again must not revive temporary credentials.
        key.record.sessionGeneration = UInt32(truncatingIfNeeded: target.now.milliseconds)
        keys.append(key)
        record(
            source.parent == nil ? .user : .serviceAccount, id,
            isChanged: owner.isChanged || old?.isEquivalent(to: key) != true, losses: losses,
            remarks: remarks)
    }

    private static func label(of source: IAMArchive.Credential, isDisabled: Bool) -> String {
        let name = source.name.utf8.filter { (0x20...0x7E).contains($0) }.prefix(labelNameBytesMax)
        return (isDisabled ? ImportKey.disabledLabelPrefix : ImportKey.labelPrefix)
            + (source.parent == nil ? "user" : "service account")
            + (name.isEmpty ? "" : " " + String(decoding: name, as: UTF8.self))
    }

    private func hasExpired(_ source: IAMArchive.Credential) -> Bool {
        source.expiresMilliseconds != 0 && source.expiresMilliseconds <= target.now.milliseconds
    }

    private mutating func skip(
        _ id: String, _ source: IAMArchive.Credential, because reason: String, mayWork: Bool = true
    ) {
        report.entities.append(
            .init(source.parent == nil ? .user : .serviceAccount, id, .skipped, reasons: [reason]))
        if mayWork, source.isEnabled, !hasExpired(source),
            suspension(of: source.parent ?? id) == nil
        {
            report.failedCredentials.append(id)
        }
    }
}
