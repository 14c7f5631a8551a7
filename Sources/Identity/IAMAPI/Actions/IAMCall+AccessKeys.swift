import Core
import IAM
import Messages
import S3

/// The access keys of IAM users, and of the account itself.
extension IAMCall {
    private func isOfAccount(_ key: ProtoAccessKey) -> Bool {
        UserName.user(ofOwner: key.user) == account.name
    }

    /// - Parameter user: `nil` for account keys.
    func keys(of user: IAMEntity?) -> [ProtoAccessKey] {
        keys.values.filter { $0.iamUser == (user?.id ?? "") && isOfAccount($0) }
    }

    /// Without the id, which may be a secret that was pasted into the wrong place.
    private static let noSuchKey = S3Error(.noSuchEntity, "The access key cannot be found.")

    func keyOfAccount() throws(S3Error) -> ProtoAccessKey {
        guard let key = keys[request.text("AccessKeyId")], isOfAccount(key) else {
            throw Self.noSuchKey
        }
        return key
    }

    func selectedKey() throws(S3Error) -> ProtoAccessKey {
        let user = try userOrAccount()
        let key = try keyOfAccount()
        guard key.iamUser == (user?.id ?? "") else { throw Self.noSuchKey }
        return key
    }

    func createKey() throws(S3Error) -> IAMOutcome.KeyChange {
        let user = try userOrAccount()
        if let user {
            try IAMSyntax.check(
                count: keys(of: user).count + 1, of: "access keys of \(user.title)",
                atMost: IAMLimits.keysPerUserMax)
        }
        if caller.authorizer.isAdministrator { return .create(user: user) }
        let isAccountFull = keys.values.count(where: isOfAccount) >= IAMLimits.keysPerAccountMax
        guard isAccountFull || keys.count >= IAMLimits.selfServiceKeysMax else {
            return .create(user: user)
        }
        let (scope, limit) =
            isAccountFull
            ? ("account", IAMLimits.keysPerAccountMax) : ("cluster", IAMLimits.selfServiceKeysMax)
        throw S3Error(
            .limitExceeded,
            "The \(scope) has reached \(limit) access keys. Delete unused keys, or ask a cluster "
                + "administrator to create this one.")
    }

    func updateKey() throws(S3Error) -> IAMOutcome.KeyChange {
        let status = try request.choice("Status", of: ["Active", "Inactive"])
        return .setEnabled(id: try selectedKey().id, status == "Active")
    }

    func listKeys() throws(S3Error) -> [IAMField] {
        let user = try userOrAccount()
        let page = try IAMPage(
            keys(of: user), for: request, key: { "\($0.createdMs) \($0.id)" },
            member: { IAMField("member", of: $0.fields(user: user)) })
        return page.fields("AccessKeyMetadata")
    }

    /// The service and the region are not recorded.
    func getLastUse() throws(S3Error) -> [IAMField] {
        var use = [IAMField("ServiceName", "N/A"), IAMField("Region", "N/A")]
        if let time = keyUses[try keyOfAccount().id] {
            use.append(IAMField("LastUsedDate", milliseconds: time))
        }
        var fields = [IAMField("AccessKeyLastUsed", of: use)]
        if let user = try userOrAccount() { fields.append(IAMField("UserName", user.name)) }
        return fields
    }
}

extension ProtoAccessKey {
    fileprivate func fields(user: IAMEntity?) -> [IAMField] {
        var fields = [
            IAMField("AccessKeyId", id), IAMField("Status", isEnabled ? "Active" : "Inactive"),
            IAMField("CreateDate", milliseconds: createdMs),
        ]
        if let user { fields.append(IAMField("UserName", user.name)) }
        return fields
    }

    /// The result of CreateAccessKey.
    package func creationResult(user: IAMEntity?, secret: String) -> [IAMField] {
        [IAMField("AccessKey", of: fields(user: user) + [IAMField("SecretAccessKey", secret)])]
    }
}
