import AdminAPI
import Foundation
import Messages
import ObjectStore
import S3
import S3Lifecycle
import Testing

@testable import Migration

@Suite struct SourceSettingsTests {
    private func read(
        _ documents: [SourceSetting: String], denied: SourceSetting? = nil,
        target: SettingsTarget = SettingsTarget()
    ) throws -> SourceSettings {
        var found = documents.mapValues { SourceDocument.found(Array($0.utf8)) }
        if let denied { found[denied] = .denied("403 AccessDenied") }
        return try SourceSettings(found, bucket: "photos", isMinIO: false, for: target)
    }

    private func text(_ settings: SourceSettings, _ kind: ProtoDocumentKind) -> String? {
        settings.contents[kind].map { String(decoding: $0, as: UTF8.self) }
    }

    private func lifecycle(_ rules: String...) throws -> SourceSettings {
        let body = rules.map { "<Rule><Status>Enabled</Status>\($0)</Rule>" }.joined()
        return try read([.lifecycle: "<LifecycleConfiguration>\(body)</LifecycleConfiguration>"])
    }

    private func statement(
        _ effect: String, _ fields: String = #""Principal":"*""#, path: String = "*"
    ) -> String {
        #"{"Effect":"\#(effect)",\#(fields),"Action":"s3:GetObject","#
            + #""Resource":"arn:aws:s3:::photos/\#(path)"}"#
    }

    private func policy(_ statements: String...) -> String {
        #"{"Version":"2012-10-17","Statement":[\#(statements.joined(separator: ","))]}"#
    }

    private func tags(_ keys: String...) -> String {
        let tags = keys.map { "<Tag><Key>\($0)</Key><Value>v</Value></Tag>" }.joined()
        return "<Tagging><TagSet>\(tags)</TagSet></Tagging>"
    }

    @Test(arguments: [SourceSetting.versioning, .objectLock])
    func unknownVersioningOrLockIsRefused(setting: SourceSetting) {
        #expect(throws: SourceError.self) { try read([:], denied: setting) }
        #expect(throws: SourceError.self) { try read([setting: "<html/>"]) }
    }

    @Test func aDeniedSettingIsNotAbsent() throws {
        let settings = try read([:], denied: .lifecycle)
        #expect(settings.omissions.map(\.subject) == ["lifecycle"])
        var page = MigrationVerifyPage()
        let none = SettingsDigests(stored: Data())
        BucketVerifier.compare(settings, none, applied: none, into: &page)
        #expect(page.differences.map(\.kind) == [.notCompared])
    }

    @Test func unsupportedActionsAreDroppedAndTheRestStays() throws {
        let settings = try lifecycle(
            "<Filter/><Transition><Days>1</Days></Transition>",
            "<Filter/><Expiration><Days>9</Days>"
                + "<ExpiredObjectAllVersions>true</ExpiredObjectAllVersions></Expiration>")
        let rules = try LifecycleConfiguration(document: settings.contents[.lifecycle] ?? []).rules
        #expect(rules.map(\.expiration) == [.days(9)])
        #expect(rules.map(\.id) == ["imported-2"])
        #expect(settings.omissions.count == 2)
    }

    @Test(arguments: [
        "<Filter><Suffix>.tmp</Suffix></Filter>", "<Filter>logs/</Filter>", "logs/",
        "<Filter/><Except>keep/</Except>", "<Filter><Tag><Key>a!</Key></Tag></Filter>",
        "<Prefix>a</Prefix><Filter><Prefix>b</Prefix></Filter>",
    ])
    func aRuleNeverLosesACondition(filter: String) throws {
        let settings = try lifecycle(filter + "<Expiration><Days>1</Days></Expiration>")
        #expect(settings.contents.isEmpty)
        #expect(settings.omissions.count == 1)
    }

    @Test func looseConditionsAreJoined() throws {
        let (prefix, size) = ("<Prefix> </Prefix>", "<ObjectSizeLessThan>9</ObjectSizeLessThan>")
        let settings = try lifecycle(
            "\(prefix)<Filter>\(size)</Filter><Expiration><Days>1</Days></Expiration>")
        #expect(text(settings, .lifecycle)?.contains("<And>\(prefix)\(size)</And>") == true)
        #expect(settings.omissions.isEmpty)
    }

    @Test(arguments: [
        #""Principal":{"AWS":"alice"}"#, #""NotPrincipal":{"AWS":"alice"}"#,
        #""Principal":"*","Condition":{"StringEquals":{"aws:username":"alice"}}"#,
        #""Principal":"*","Condition":{"StringNotEquals":{"aws:SourceVpc":"vpc-1"}}"#,
        #""Principal":"*","Condition":{"StringLike":{"aws:Referer":"${AWS:UserName}"}}"#,
    ])
    func namesOfTheSourceSelectNoCallerHere(fields: String) throws {
        let (open, closed) = (statement("Allow"), statement("Deny", path: "secret/*"))
        let allow = try read([.policy: policy(open, closed, statement("Allow", fields))])
        #expect(text(allow, .policy) == policy(open, closed))
        let deny = try read([.policy: policy(open, closed, statement("Deny", fields))])
        #expect(text(deny, .policy) == policy(closed))
        #expect([allow, deny].map(\.omissions.count) == [1, 2])
    }

    @Test func aPublicStatementNeedsBothSidesToAllowIt() throws {
        let closed = statement("Deny", path: "secret/*")
        let source = [SourceSetting.policy: policy(statement("Allow"), closed) + "\n"]
        #expect(text(try read(source), .policy) == source[.policy])
        let blocked = try read(source, target: SettingsTarget(blocksPublicAccess: true))
        #expect(text(blocked, .policy) == policy(closed))
        #expect(text(try read(source, denied: .publicAccessBlock), .policy) == policy(closed))
    }

    @Test func aDefaultKMSKeyNeedsVault() throws {
        var encryption = BucketEncryption.standard
        encryption.method = .kms(try KMSKeyID("arn:aws:kms:photos"))
        let source = [
            SourceSetting.encryption: String(decoding: encryption.document, as: UTF8.self)
        ]
        #expect(try read(source).contents.isEmpty)
        #expect(try read(source).omissions.map(\.subject) == ["default encryption"])
        let target = SettingsTarget(kms: KMSKeyRules(defaultKey: nil, ringKeys: []))
        #expect(try read(source, target: target).contents == [.encryption: encryption.document])
    }

    @Test func unsupportedFeaturesAreNamed() throws {
        let settings = try read([
            .tagging: tags("aws:stack", "team"), .quota: #"{"quota":0,"size":5}"#,
            .notification: "<N><QueueConfiguration/></N>", .replication: "<R><Rule/></R>",
            .logging: "<BucketLoggingStatus/>",
        ])
        #expect(
            settings.omissions.map(\.subject) == ["tags", "notifications", "replication", "quota"])
        #expect(settings.contents == (try read([.tagging: tags("team")]).contents))
    }

    @Test func onlyGrantsBeyondTheOwnerAreOmissions() throws {
        func omissions(_ owner: String) throws -> [String] {
            let grant = "<Grant><Grantee><ID>GK1</ID></Grantee></Grant>"
            let body = "\(owner)<AccessControlList>\(grant)</AccessControlList>"
            let settings = try read([.acl: "<AccessControlPolicy>\(body)</AccessControlPolicy>"])
            return settings.omissions.map(\.subject)
        }
        #expect(try omissions("<Owner><ID>other</ID></Owner>") == ["ACL"])
        #expect(try omissions("<Owner><ID>GK1</ID></Owner>") == [])
        #expect(try omissions("") == [])
    }

    @Test func aLocalChangeWins() throws {
        let all = try ["old", "new", "mine"].map { SettingsDigests(try read([.tagging: tags($0)])) }
        let applied = SettingsDigests(stored: all[0].stored)
        let states = (all + [SettingsDigests(stored: Data())]).map {
            $0.state(of: .tagging, source: all[1], applied: applied)
        }
        #expect(states == [.outdated, .equal, .changedLocally, .changedLocally])
    }
}
