import Access
import AdminAPI
import HTTPServer
import MinIO
import S3

/// `mc admin user` and `mc admin group`.
struct MinIOUsers: AdminHandlers {
    let store: MinIOIdentityStore

    func register(in router: inout AdminRouter) {
        router.minIO("PUT /add-user", nil, resource: "accessKey") { try await putUser($0) }
        router.minIO("DELETE /remove-user", .administer, resource: "accessKey") { call in
            try await store.change(call) {
                guard call.name != $0.rootName, call.name != call.ownName(in: $0) else {
                    throw MinIOError.notAllowed("that is the root user or the caller")
                }
                try $0.removeUser(call.name)
            }
            return Reply(200)
        }
        router.minIO("PUT /set-user-status", .disableAccess, resource: "accessKey") { call in
            let isEnabled = try await isEnabled(call)
            try await store.change(call) {
                if isEnabled { try await call.caller.require(.administer, audit: call.audit) }
                guard call.name != call.ownName(in: $0) else { throw Self.ownStatus }
                try $0.setUser(call.name, isEnabled: isEnabled)
            }
            return Reply(200)
        }
        router.minIO("GET /list-users", .listIdentities) { call in
            try call.refuse(parameter: "bucket")
            let key = try await call.responseKey(store.context)
            return try .encrypted(await store.read().userList, with: key)
        }
        router.minIO("GET /user-info", nil, resource: "accessKey") { call in
            let directory = try await store.read()
            try await call.authorize(.getUser, in: directory) {
                // MinIO does not show a user to its service accounts.
                $0.id == directory.find(.user, call.name)?.id
                    && (!$0.hasMinio || call.caller.identity.proof.accessKey == call.name)
            }
            return .json(text: try directory.userInfo(call.name))
        }
        router.minIO("PUT /update-group-members", .administer) { call in
            let body = try MembersBody(call.bytes)
            let words = [body.isRemoval ? "remove" : "add"] + body.members
            try await call.record(body.group, related: words.joined(separator: " "))
            try await store.change(call) { try $0.updateMembers(body) }
            return Reply(200)
        }
        router.minIO("PUT /set-group-status", .administer, resource: "group") { call in
            let isEnabled = try await isEnabled(call)
            try await store.change(call) { try $0.setGroup(call.name, isEnabled: isEnabled) }
            return Reply(200)
        }
        router.minIO("GET /groups", .listIdentities) { _ in
            .json(text: try await store.read().groupList)
        }
        router.minIO("GET /group", .listIdentities, resource: "group") {
            .json(text: try await store.read().groupInfo($0.name))
        }
    }

    private static let ownStatus = MinIOError.invalidArgument(
        "A user cannot change its own status.")

    private func putUser(_ call: MinIOCall) async throws -> Reply {
        func authorize(in directory: MinIODirectory) async throws {
            try await call.authorize(.changeSecret, in: directory) {
                call.caller.identity.keyID == call.name
                    && $0.id == directory.find(.user, call.name)?.id
            }
        }
        try await authorize(in: store.read())
        let body = try UserBody(await call.decrypted(store.context).body)
        try await store.change(call) {
            try await authorize(in: $0)
            guard body.isEnabled || call.name != call.ownName(in: $0) else { throw Self.ownStatus }
            let secret = $0.keys[call.name].flatMap {
                store.keys.decrypt($0.encryptedSecret, context: $0.id)
            }
            try $0.putUser(call.name, body, oldSecret: secret)
        }
        return Reply(200)
    }

    private func isEnabled(_ call: MinIOCall) async throws -> Bool {
        guard let status = try call.query()["status"], ["enabled", "disabled"].contains(status)
        else {
            throw MinIOError.invalidArgument("The status must be enabled or disabled.")
        }
        try await call.record(call.name, related: status)
        return status == "enabled"
    }
}
