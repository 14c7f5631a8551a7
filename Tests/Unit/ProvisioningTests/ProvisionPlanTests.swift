import AdminAPI
import Foundation
import IAM
import Messages
import NodeConfiguration
import S3
import Testing

@testable import Provisioning

@Suite struct ProvisionPlanTests {
    static let file = """
        keys: [{access_key: app-key, secret: abcdefgh, user: app}]
        users: [{name: app, email: a@b.c, grants: [{bucket: data, access: read}]}]
        buckets:
          - {name: data, anonymous: public, lock: {mode: governance, days: 1}, quota: {size: 1k}}
          - {name: own, owner: app, lifecycle: [{expire_days: 1}]}
        """

    var state = ProvisionState()

    func plan(_ yaml: String = file, _ trigger: ProvisionPlan.Trigger = .command) throws
        -> ProvisionPlan
    {
        ProvisionPlan(try readFile(yaml).spec, state: state, trigger: trigger)
    }

    mutating func commit(_ steps: some Sequence<ProvisionStep>) {
        for step in steps {
            switch step {
            case .createUser(let user):
                state.users[user.name] = .init(email: user.email ?? "", isEnabled: true)
            case .setLimits(let account, let limits): state.accountLimits[account] = limits
            case .createKey(let key), .replaceSecret(let key):
                state.keys[key.id] = .init(user: key.user)
                state.keys[key.id]?.iamUserID = key.iamUserID
            case .entities(let account, let steps):
                for var step in steps {
                    if let secret = step.clientSecret {
                        step.entity.provider.console.encryptedClientSecret = Data(secret.utf8)
                        state.clientSecrets[step.entity.id] = secret
                    }
                    state.directory.apply(IAMChange(put: [step.entity]), to: account)
                }
            case .bucket(let step):
                var bucket = state.buckets[step.name] ?? .init()
                bucket.owner = step.owner
                bucket.isVersioningEnabled = step.enablesVersioning ?? bucket.isVersioningEnabled
                bucket.lock = step.lock ?? bucket.lock
                bucket.quota = step.quota ?? bucket.quota
                bucket.documents.merge(step.documents) { $1 }
                if step.removesPolicy { bucket.documents[.policy] = nil }
                state.buckets[step.name] = bucket
            }
        }
    }

    @Test mutating func `limits change only where the file names them`() throws {
        state.accountLimits["dstorage"] = AccountLimits(bytes: 5, requestsPerSecond: 7)
        let file = """
            users:
              - {name: app, limits: {size: 1KiB, requests: 9, bandwidth: 1MiB}}
              - {name: dstorage, limits: {size: none}}
            """
        commit(try plan(file).steps)
        let limits = AccountLimits(bytes: 1024, requestsPerSecond: 9, bytesPerSecond: 1 << 20)
        #expect(state.accountLimits == ["app": limits, "dstorage": .init(requestsPerSecond: 7)])
        #expect(Array(state.users.keys) == ["app"])
        #expect(try plan(file).steps.isEmpty)
        for entry in ["app, limits: {requests: 0}", "dstorage, limits: {}, email: a@b.c"] {
            #expect(throws: (any Error).self) { try readFile("users: [{name: \(entry)}]") }
        }
    }

    var policy: String {
        String(decoding: state.buckets["data"]?.documents[.policy] ?? [], as: UTF8.self)
    }

    @Test mutating func `a default of SSE-KMS needs Vault and a key`() throws {
        let file = "buckets: [{name: data, encryption: {kms_key: k}}]"
        #expect(try plan(file).conflicts.joined().contains("KMS_VAULT_URL"))
        state.kmsRules = KMSKeyRules(defaultKey: nil, ringKeys: [])
        #expect(try plan(file).conflicts.isEmpty)
        let unreferenced = try plan("buckets: [{name: data, encryption: sse-kms}]")
        #expect(unreferenced.conflicts.joined().contains("SSE_KMS_DEFAULT_KEY"))
    }

    @Test(arguments: 0...4) mutating func `an interrupted run is completed`(done: Int) throws {
        commit(try plan().steps.prefix(done))
        let rest = try plan()
        #expect(
            rest.steps.flatMap(\.changes).map(\.name)
                == Array(["app", "data", "own", "app-key"][done...]))
        #expect(rest.warnings.isEmpty && rest.conflicts.isEmpty)
    }

    @Test mutating func `a half configured bucket is completed`() throws {
        commit(try plan().steps)
        state.buckets["data"]?.lock?.defaultRetention = nil
        state.buckets["data"]?.quota = BucketQuota(objects: 5)
        #expect(try plan().steps.flatMap(\.changes).map(\.settings) == [["lock", "quota"]])
        commit(try plan().steps)
        #expect(state.buckets["data"]?.quota == BucketQuota(bytes: 1000, objects: 5))
    }

    @Test(arguments: [
        ("buckets: [new, own]", "belongs to app"),
        ("buckets: [new, {name: data, versioning: false}]", "has object lock"),
        ("users: [{name: new}, {name: App}]", "differs only in case"),
        ("users: [{name: new, email: a@b.c}]", "same e-mail"),
        ("users: [{name: new, grants: [{bucket: absent, access: read}]}]", "does not exist"),
        ("buckets: [new]\nkeys: [{access_key: app-key, secret: abcdefgh}]", "the user app"),
        (
            "users: [{name: app}]\nkeys: [{access_key: app-key, secret: abcdefgh, user: app, bucket: own}]",
            "other restrictions"
        ),
        (
            "buckets: [{name: new, policy: {Statement: {Effect: Deny, Principal: {AWS: ap}, Action: '*', Resource: '*'}}}]",
            "there is no user"
        ),
    ])
    mutating func `a conflict prevents all steps`(yaml: String, text: String) throws {
        commit(try plan().steps)
        let plan = try plan(yaml)
        #expect(plan.steps.isEmpty)
        #expect(plan.conflicts.joined().contains(text))
    }

    @Test mutating func `provisioning at startup does not undo an operator's deletion or block`()
        throws
    {
        state.deletedUsers = ["app"]
        state.blocksPublicAccess = true
        #expect(try plan().conflicts.count == 2)
        let start = try plan(Self.file, .start)
        #expect(start.warnings.count == 2)
        #expect(start.steps.flatMap(\.changes).map(\.name) == ["data"])
        commit(start.steps)
        #expect(!policy.contains("anonymous"))
    }

    @Test mutating func `access stays until it is revoked by name`() throws {
        let foreign =
            #"{"Statement":{"Sid":"Own","Effect":"Allow","Principal":{"AWS":"bob"},"Action":"*","Resource":"*"}}"#
        state.buckets["data"] = .init()
        state.buckets["data"]?.documents[.policy] = Array(foreign.utf8)
        commit(try plan().steps)
        let omitted = try plan("buckets: [data]")
        #expect(omitted.steps.isEmpty)
        #expect(omitted.warnings.count == 2)
        commit(try plan("buckets: [{name: data, anonymous: none}]").steps)
        #expect(policy.contains(":app:") && !policy.contains("anonymous"))
        commit(try plan("users: [{name: app, grants: [{bucket: data, access: none}]}]").steps)
        #expect(policy.contains("Own") && !policy.contains("Provisioned"))
    }
}
