import Access
import AdminAPI
import HTTPServer
import MinIO
import S3

/// `mc admin user svcacct` and `mc admin accesskey`.
struct MinIOServiceAccounts: AdminHandlers {
    let store: MinIOIdentityStore

    func register(in router: inout AdminRouter) {
        router.minIO("PUT /add-service-account", nil) { try await add($0) }
        // As in MinIO, this is not self-service: a user could lift an administrator's restriction.
        router.minIO("POST /update-service-account", .administer, resource: "accessKey") { call in
            let body = try ServiceAccountBody(
                await call.decrypted(store.context).body, isUpdate: true)
            try await store.change(call) {
                let key = try $0.existingServiceAccount(call.name)
                // A stored policy that cannot be read can still be replaced.
                let stored = try? await store.context.access.policy(
                    ofKey: key.id, revision: key.policyRevision)
                try $0.updateServiceAccount(call.name, body, stored: stored?.text)
            }
            return Reply(204)
        }
        router.minIO("DELETE /delete-service-account", nil, resource: "accessKey") { call in
            try await authorize(call, .deleteKey, on: call.name, in: store.read())
            try await store.change(call) {
                try await authorize(call, .deleteKey, on: call.name, in: $0)
                try $0.removeServiceAccount(call.name)
            }
            return Reply(204)
        }
        router.minIO("GET /info-service-account", nil, resource: "accessKey") {
            try await info($0, of: $0.name)
        }
        router.minIO("GET /info-access-key", nil, resource: "accessKey") { call in
            do {
                return try await info(
                    call, of: call.name.isEmpty ? call.caller.identity.proof.accessKey : call.name)
            } catch let error as MinIOError where error.status == 404 {
                throw MinIOError.noSuchAccessKey
            }
        }
        router.minIO("GET /list-service-accounts", nil, resource: "user") { call in
            let directory = try await store.read()
            let isOwn = Self.isCaller(call.name, of: call, in: directory)
            // In MinIO, a service account cannot name its parent here.
            let namesCaller = ["", call.caller.identity.proof.accessKey].contains(call.name)
            try await call.authorize(.listKeys, in: directory) { $0.hasMinio ? namesCaller : isOwn }
            let parent = isOwn ? call.ownName(in: directory) ?? "" : call.name
            let key = try await call.responseKey(store.context)
            return try .encrypted(directory.serviceAccountList(of: parent), with: key)
        }
        router.minIO("GET /list-access-keys-bulk", nil) { try await listInBulk($0) }
    }

    private static func isCaller(_ name: String, of call: MinIOCall, in directory: MinIODirectory)
        -> Bool
    {
        name.isEmpty || name == call.caller.identity.proof.accessKey
            || name == call.ownName(in: directory)
    }

    private func authorize(
        _ call: MinIOCall, _ service: SelfService, on id: String, in directory: MinIODirectory
    ) async throws {
        try await call.authorize(service, in: directory) { user in
            directory.keys[id].map { $0.iamUser == user.id } ?? true
        }
    }

    private func add(_ call: MinIOCall) async throws -> Reply {
        // The parent is known only from the body.
        try await call.authorize(.createKey, in: store.read()) { _ in true }
        let (bytes, key) = try await call.decrypted(store.context)
        var body = try ServiceAccountBody(bytes, isUpdate: false)
        if body.accessKey == nil, body.secret == nil {
            let random = try store.keys.issue(
                NewAccessKey(label: ""), now: store.context.clocks.wall
            ).created
            (body.accessKey, body.secret) = (random.id, random.secret)
        }
        try await call.record(
            body.accessKey ?? "", related: body.parent ?? call.caller.identity.keyID)
        var response = ""
        try await store.change(call) { directory in
            let isOwn = Self.isCaller(body.parent ?? "", of: call, in: directory)
            let isSelfService = try await call.authorize(.createKey, in: directory) { _ in isOwn }
            guard !isOwn || call.ownName(in: directory) != nil else {
                throw MinIOError.invalidArgument(
                    "A role or a federated user must name a parent user.")
            }
            response = try directory.addServiceAccount(
                body, caller: isOwn ? call.user(in: directory) : nil, isSelfService: isSelfService)
        }
        return try .encrypted(response, with: key)
    }

    private func info(_ call: MinIOCall, of id: String) async throws -> Reply {
        let directory = try await store.read()
        try await authorize(call, .listKeys, on: id, in: directory)
        let record = try directory.existingServiceAccount(id)
        let policy = try await store.context.access.policy(
            ofKey: record.id, revision: record.policyRevision)
        let key = try await call.responseKey(store.context)
        return try .encrypted(directory.serviceAccountInfo(record, policy: policy?.text), with: key)
    }

    private func listInBulk(_ call: MinIOCall) async throws -> Reply {
        let directory = try await store.read()
        let query = try call.query()
        let isAll = query["all"] == "true"
        var parents = try call.values(of: "users")
        let isOwn = !isAll && parents.allSatisfy { Self.isCaller($0, of: call, in: directory) }
        do {
            try await call.authorize(.listKeys, in: directory) { _ in isOwn }
        } catch let error as S3Error where isAll && error.code == .accessDenied {
            // After exactly this message, mc asks for the caller's own keys.
            throw MinIOError.accessDenied
        }
        guard let type = query["listType"], ["all", "users-only", "svcacc-only"].contains(type)
        else {
            throw S3Error(
                .notImplemented,
                "Only users and service accounts can be listed: temporary credentials are not stored."
            )
        }
        if isOwn { parents = [call.ownName(in: directory) ?? ""] }
        if isAll { parents = directory.userNames + [directory.rootName] }
        let key = try await call.responseKey(store.context)
        let list = directory.accessKeyList(
            of: parents, withKeys: type != "users-only", omitsEmpty: type == "svcacc-only")
        return try .encrypted(list, with: key)
    }
}
