import IAM
import Messages

/// Changes to users and groups.
extension MinIODirectory {
    /// Creates the user, or sets its secret and its status.
    ///
    /// - Parameter oldSecret: Of the key with this name.
    package mutating func putUser(_ name: String, _ body: UserBody, oldSecret: String?) throws {
        let existing = find(.user, name)
        let old = keys[name].flatMap { $0.iamUser == existing?.id ? $0 : nil }
        if old == nil {
            guard isFree(keyID: name, for: existing) else {
                throw MinIOError(
                    403, "XMinioInvalidIAMCredentials",
                    "The root user, a service account or another user has this access key.")
            }
            try checkNewKey(name)
        }
        try Self.check(secret: body.secret)
        var user = try existing ?? newEntity(.user, name)
        if body.isEnabled { user.enable() } else { user.disable() }
        put(user)
        var key = old ?? newKey(name, of: user, label: "user")
        try set(&key, isEnabled: body.isEnabled)
        let isSame = old != nil && oldSecret?.utf8.elementsEqual(body.secret.utf8) == true
        write(key, secret: isSame ? nil : body.secret)
    }

    package mutating func setUser(_ name: String, isEnabled: Bool) throws {
        var user = try user(name)
        if isEnabled { user.enable() } else { user.disable() }
        put(user)
        guard var key = keys[name], key.iamUser == user.id else { return }
        try set(&key, isEnabled: isEnabled)
        write(key)
    }

    /// MinIO's users have no expiry, so its clients would report a user that works.
    private func set(_ key: inout ProtoAccessKey, isEnabled: Bool) throws {
        guard !isEnabled || !hasExpired(key) else {
            throw MinIOError.invalidArgument(
                "The user's key has expired. Change that with `dstnode key expire` first.")
        }
        key.isEnabled = isEnabled
    }

    /// With its service accounts.
    package mutating func removeUser(_ name: String) throws {
        let id = try user(name).id
        keysToDelete = keys.values.filter { $0.iamUser == id }.map(\.id).sorted()
        delete([id])
    }

    /// Adding creates the group. Removing without members deletes it.
    package mutating func updateMembers(_ body: MembersBody) throws {
        guard !body.members.contains(rootName) else {
            throw MinIOError.notAllowed("that is the root user")
        }
        guard body.members.count < MinIOLimits.batchCountMax else {
            throw MinIOError.invalidArgument(
                "Name fewer than \(MinIOLimits.batchCountMax) members at a time.")
        }
        let users = try body.members.map(user)
        var group =
            try body.isRemoval
            ? group(body.group) : find(.group, body.group) ?? newEntity(.group, body.group)
        if body.isRemoval, users.isEmpty {
            guard members(of: group).isEmpty else {
                throw MinIOError(
                    400, "XMinioAdminGroupNotEmpty",
                    "The specified group is not empty - cannot remove it.")
            }
            return delete([group.id])
        }
        if body.disables { group.disable() }
        put(group)
        for var user in users where user.groups.contains(group.id) == body.isRemoval {
            user.groups.removeAll { $0 == group.id }
            if !body.isRemoval { user.groups.append(group.id) }
            put(user)
        }
    }

    package mutating func setGroup(_ name: String, isEnabled: Bool) throws {
        var group = try group(name)
        if isEnabled { group.enable() } else { group.disable() }
        put(group)
    }
}
