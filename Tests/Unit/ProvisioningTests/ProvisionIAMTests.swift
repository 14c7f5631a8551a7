import AdminAPI
import IAM
import Messages
import NodeConfiguration
import Testing

@testable import Provisioning

@Suite struct ProvisionIAMTests {
    static let file = """
        users: [{name: app}]
        keys: [{access_key: ann, secret: abcdefgh, iam_user: ann}]
        iam:
          users: [{name: ann, groups: dev, tags: {team: a}}]
          groups: [{name: dev, policies: [get, viewer]}]
          policies:
            - {name: get, document: {Statement: {Effect: Allow, Action: s3:Get*, Resource: '*'}}}
          providers:
            - {url: 'https://id.example', account: app, client_ids: x}
            - url: https://id.example
              mappings: [{claim: groups, value: dev, groups: [dev]}]
              console: {client_id: web, client_secret: hunter22}
        """

    var cluster = ProvisionPlanTests()
    var account: IAMAccount { cluster.state.directory[account: "dstorage"] }

    init() throws { try apply(Self.file) }

    @discardableResult
    mutating func apply(_ yaml: String) throws -> [[String]] {
        let plan = try cluster.plan(yaml)
        #expect(plan.conflicts == [])
        cluster.commit(plan.steps)
        #expect(try cluster.plan(yaml).steps.isEmpty)
        return plan.steps.flatMap(\.changes).map(\.settings)
    }

    @Test mutating func `a list replaces the stored one, and an absent one stays`() throws {
        #expect(try apply("iam: {groups: [{name: dev, policies: [viewer, get]}]}") == [])
        #expect(try apply("iam: {users: [{name: ann, groups: []}]}") == [["groups"]])
        let user = try #require(account.entity(.user, named: "ann"))
        #expect(user.groups == [] && user.tags.count == 1)
        #expect(cluster.state.keys["ann"]?.iamUserID == user.id)
        try apply("iam: {providers: [{url: 'https://id.example', console: none}]}")
        let provider = try #require(account.all(.provider).first).provider
        #expect(!provider.hasConsole && provider.mappings.count == 1)
    }

    @Test mutating func `a changed document evicts the oldest version`() throws {
        for number in 2...7 {
            try apply(Self.file.replacing("Effect", with: "Sid: s\(number), Effect"))
        }
        #expect(account.policy(named: "get")?.versions.map(\.number) == [3, 4, 5, 6, 7])
        #expect(account.policy(named: "get")?.defaultVersion == 7)
    }

    @Test mutating func `a client secret is replaced, and is not in the fingerprint`() throws {
        let other = Self.file.replacing("hunter22", with: "hunter33")
        #expect(try apply(other) == [["client_secret"]])
        #expect(try readFile(other).spec.fingerprint == readFile(Self.file).spec.fingerprint)
        #expect(try apply(other.replacing("web", with: "new")) == [["console", "client_secret"]])
    }

    @Test mutating func `only a command creates a deleted user, with a new id`() throws {
        let id = try #require(account.entity(.user, named: "ann")).id
        cluster.state.directory.apply(IAMChange(delete: [id]), to: "dstorage")
        cluster.state.deletedEntities = [String(id.prefix(EntitySpec.idPrefixCount))]
        cluster.state.keys = [:]
        let start = try cluster.plan(Self.file, .start)
        #expect(start.steps.isEmpty && start.conflicts.isEmpty && start.warnings.count == 1)
        #expect(try apply(Self.file).count == 2)
        #expect(account[id: id] == nil)
    }

    @Test(arguments: [
        ("iam: {users: [{name: bob, policies: [reedonly]}]}", "iam-user bob: The policy with"),
        ("iam: {users: [{name: Ann}]}", "exists as ann"),
        ("keys: [{access_key: ann, secret: abcdefgh}]", "belongs to the IAM user ann"),
        ("iam: {users: [{name: bob, account: app, policies: operator}]}", "admin: actions"),
        ("iam: {providers: [{url: 'https://b.example', account: app}]}", "is not registered"),
    ]) func `a conflict prevents all steps`(yaml: String, text: String) throws {
        let plan = try cluster.plan("users: [{name: app}, {name: new}]\n" + yaml)
        #expect(plan.steps.isEmpty && plan.conflicts.joined().contains(text), "\(plan.conflicts)")
    }

    @Test(arguments: [
        ("groups: dev", "group: dev", ":4: iam.users[0]: unknown field 'group'"),
        ("groups: dev", "account: none", "'none' is not listed under users"),
        ("name: dev", "name: d v", ":5: iam.groups[0]: The group name 'd v' is invalid"),
        ("[{name: dev", "[{name: Dev}, {name: dev", "dev is listed twice"),
        ("Effect: Allow", "Effect: x", "iam.policies[0].document"),
        ("iam_user: ann", "iam_user: bob", "'bob' is not listed under iam.users"),
        ("iam_user: ann", "iam_user: ", "iam_user: is empty"),
        ("iam_user: ann", "user: ann", "write iam_user"),
        ("  providers", "providers", "put it under iam"),
        ("url: https", "url: http", "must begin with https"),
        (", groups: [dev]", "", "grants nothing"),
        ("hunter22", "'${X}'", "use client_secret_env"),
        (": hunter22", ":hunter22", "console: unknown field"),
        (": hunter22", "_env: UNSET", "[1].console.client_secret_env: the variable UNSET"),
    ]) func `a mistake is reported with its location`(old: String, new: String, text: String) throws
    {
        let error = try #require(throws: ConfigurationProblems.self) {
            try readFile(Self.file.replacing(old, with: new))
        }
        #expect("\(error)".contains(text) && !"\(error)".contains("hunter22"), "\(error)")
    }
}
