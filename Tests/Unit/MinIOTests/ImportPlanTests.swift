import AdminAPI
import Core
import Messages
import S3
import Testing

@testable import Catalogue
@testable import IAM
@testable import MinIO

struct ImportPlanTests {
    private var archive = IAMArchive(
        policies: ["all": .fullAccess], users: ["bob": .init(secret: "password")],
        userPolicies: ["bob": ["all"]])
    private var directory = IAMDirectory()
    private var keys: [String: ImportKey] = [:]
    private let now = WallTime(milliseconds: 1_000)

    private var account: IAMAccount { directory[account: UserName.builtIn] }

    @discardableResult
    private mutating func run(rootUser: String? = nil, isTakeover: Bool = false) throws
        -> ImportPlan
    {
        var target = ImportTarget(account: account.name, directory: directory, now: now)
        (target.keys, target.isTakeover) = (keys, isTakeover)
        let plan = try ImportPlan(archive, target: target, rootUser: rootUser)
        for id in plan.keysToDelete { keys[id] = nil }
        for change in plan.changes + plan.deletions {
            try directory.validate(change, of: account.name)
            directory.apply(change, to: account.name)
        }
        for key in plan.keysToCreate { keys[key.record.id] = key }
        return plan
    }

    @Test func limitsAreTheCatalogues() {
        #expect(MinIOLimits.accessKeysMax == CatalogueLimits.accessKeysMax)
        #expect(MinIOLimits.batchCountMax == CatalogueLimits.entitiesPerCommandMax)
        #expect(MinIOLimits.accountBytesMax == CatalogueLimits.accountEntityBytesMax)
        #expect(MinIOLimits.clusterBytesMax == CatalogueLimits.allEntityBytesMax)
        #expect(
            MinIOLimits.entityBytes == CatalogueLimits
                .entityBytesMin...CatalogueLimits.entityBytesMax)
    }

    @Test mutating func takenNamesAreNotMerged() throws {
        let local = IAMEntity(.group, named: "Admins", account: account.name, now: now)
        directory.apply(IAMChange(put: [local]), to: account.name)
        archive.groups["admins"] = .init(isEnabled: true, members: ["bob"])
        archive.policies["readonly"] = .fullAccess
        // MinIO ignores a mapping to a policy that it does not have.
        archive.userPolicies["bob"] = ["administrator"]
        try run()
        let bob = try #require(account.entity(.user, named: "bob"))
        #expect(bob.references.map { account[id: $0]?.name } == ["minio-admins"])
        #expect(account.policy(named: "readonly")?.isBuiltIn == true)
        let again = try run()
        #expect(again.changes.isEmpty && again.keysToCreate.isEmpty && again.keysToDelete.isEmpty)
    }

    @Test mutating func claimsMeanWhatTheyMeantInMinIO() throws {
        func local(_ name: String) {
            var policy = IAMEntity(.policy, named: name, account: account.name, now: now)
            policy.versions = BuiltInPolicies.all[0].versions
            (policy.defaultVersion, policy.lastVersion) = (1, 1)
            directory.apply(IAMChange(put: [policy]), to: account.name)
        }
        func claimed(_ name: String, in account: String = UserName.builtIn) -> [String] {
            directory.policies(claimedAs: name, in: directory[account: account]).map(\.name)
        }
        for name in ["taken", "empty", "own"] { local(name) }
        #expect(claimed("administrator") == [] && claimed("writeonly") == ["writeonly"])
        let adminOnly = SourcePolicy(statements: [.init(actions: ["admin:ServerInfo"])])
        let resources = (0..<1000).map { "arn:aws:s3:::a-bucket-with-the-number-\($0)/*" }
        let large = SourcePolicy(statements: [
            .init(actions: ["s3:GetObject"], resources: resources)
        ])
        for name in ["operator", "taken", "équipe"] { archive.policies[name] = .fullAccess }
        for name in ["administrator", "empty"] { archive.policies[name] = adminOnly }
        archive.policies["large"] = large
        try run()
        for name in ["operator", "taken", "administrator", "empty"] {
            #expect(claimed(name) == ["minio-" + name])
        }
        #expect(claimed("équipe").count == 1 && claimed("large").count > 1)
        for name in ["viewer", "Operator", "ALL", "minio-operator", "large.part1"] {
            #expect(claimed(name) == [])
        }
        #expect(claimed("own") == ["own"])
        #expect(claimed("operator", in: "other") == [] && claimed("writeonly", in: "other") != [])
        #expect(claimed("arn:aws:iam::aws:policy/operator") == ["operator"])
        #expect(try run().changes.isEmpty)
    }

    @Test mutating func unknownParentsNeedTheRootUsersName() throws {
        archive.serviceAccounts["old"] = .init(secret: "password", parent: "former")
        #expect(try run().report.failedCredentials == ["old"])
        #expect(try run(rootUser: "bob").report.failedCredentials == ["old"])
        archive.serviceAccounts["new"] = .init(secret: "password", parent: "current")
        #expect(try run().report.failedCredentials == ["new", "old"])
        #expect(try run(rootUser: "current").report.failedCredentials.isEmpty)
        #expect(keys.keys.sorted() == ["bob", "new"])
    }

    @Test mutating func aRemovedUserWithALocalKeyLosesItsRights() throws {
        try run()
        let id = try #require(keys["bob"]).record.iamUser
        keys["local"] = ImportKey(.with { ($0.id, $0.iamUser) = ("local", id) })
        archive = IAMArchive()
        try run()
        #expect(Array(keys.keys) == ["local"])
        #expect(account[id: id]?.references == [] && account.all(.policy).isEmpty)
    }

    @Test mutating func keysAreWithdrawnDuringAnUpdateOfSeveralCommands() throws {
        let names = (0...MinIOLimits.batchCountMax).map { "group\($0)" }
        for name in names { archive.groups[name] = .init(isEnabled: true, members: []) }
        archive.groups["group0"]?.members = ["bob"]
        archive.users["eve"] = .init(secret: "password")
        try run()
        for name in names { archive.groupPolicies[name] = ["all"] }
        #expect(try run().keysToDelete == ["bob"])
        #expect(keys.count == 2)
    }

    @Test mutating func onlyATakeoverReplacesWhatWasTakenOver() throws {
        try run(isTakeover: true)
        archive = IAMArchive()
        #expect(throws: S3Error.self) { try run() }
        #expect(try run(isTakeover: true).keysToDelete == ["bob"])
    }

    @Test mutating func tooManyKeysAreRefused() {
        for index in 0..<MinIOLimits.accessKeysMax { keys["key\(index)"] = ImportKey(.init()) }
        #expect(throws: S3Error.self) { try run() }
    }
}
