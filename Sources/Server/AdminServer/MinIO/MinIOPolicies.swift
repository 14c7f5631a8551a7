import AdminAPI
import HTTPServer
import IAM
import MinIO
import S3

/// `mc admin policy`.
struct MinIOPolicies: AdminHandlers {
    let store: MinIOIdentityStore

    func register(in router: inout AdminRouter) {
        router.minIO("PUT /add-canned-policy", .administer, resource: "name") { call in
            do {
                try await store.change(call) { try $0.putPolicy(call.name, document: call.bytes) }
            } catch  where BuiltInPolicies.named(call.name) != nil {
                try await store.change(call) { $0.retire(policyName: call.name) }
                throw error
            }
            return Reply(200)
        }
        router.minIO("DELETE /remove-canned-policy", .administer, resource: "name") { call in
            guard !call.name.isEmpty else { throw MinIOError.invalidArgument("Name a policy.") }
            try await store.change(call) { try $0.removePolicy(call.name) }
            return Reply(200)
        }
        router.minIO("GET /info-canned-policy", .listIdentities, resource: "name") {
            .json(
                text: try await store.read().policyInfo($0.name, withDates: $0.query()["v"] == "2"))
        }
        router.minIO("GET /list-canned-policies", .listIdentities) {
            try $0.refuse(parameter: "bucket")
            return .json(text: try await store.read().policyList)
        }
        router.minIO("PUT /set-user-or-group-policy", .administer, resource: "userOrGroup") {
            call in
            let query = try call.query()
            guard let names = query["policyName"], let isGroup = query["isGroup"].flatMap(Bool.init)
            else {
                throw MinIOError.invalidArgument("The request needs policyName and isGroup.")
            }
            let body = AttachmentBody(policies: names, policyOwner: call.name, isGroup: isGroup)
            try await call.record(body.policyOwner, related: body.policies.joined(separator: " "))
            try await store.change(call) { try $0.setPolicies(body) }
            return Reply(200)
        }
        for verb in ["attach", "detach"] {
            router.minIO("POST /idp/builtin/policy/\(verb)", .administer) { call in
                let (bytes, key) = try await call.decrypted(store.context)
                let body = try AttachmentBody(bytes)
                try await call.record(
                    body.policyOwner, related: body.policies.joined(separator: " "))
                var response = ""
                try await store.change(call) {
                    response = try $0.changePolicies(body, attaches: verb == "attach")
                }
                return try .encrypted(response, with: key)
            }
        }
        router.minIO("GET /idp/builtin/policy-entities", .listIdentities) { call in
            let key = try await call.responseKey(store.context)
            let response = try await store.read().attachments(
                users: call.values(of: "user"), groups: call.values(of: "group"),
                policies: call.values(of: "policy"))
            return try .encrypted(response, with: key)
        }
    }
}
