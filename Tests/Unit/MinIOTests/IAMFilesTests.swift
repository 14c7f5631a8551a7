import S3
import Testing

@testable import MinIO

struct IAMFilesTests {
    private static let policy = #"{"Statement":[{"Effect":"Deny","Action":"s3:*","Resource":"*"}]}"#

    private func read(damaged: String = "", sessionPolicy: String = policy) -> (
        archive: IAMArchive, problems: [String]
    ) {
        let claims = """
            {"parent":"ann","sa-policy":"embedded-policy",
             "sessionPolicy":"\(Base64.encode(Array(sessionPolicy.utf8)))"}
            """
        let token = "h.\(Base64.encode(Array(claims.utf8)).filter { $0 != "=" }).s"
        let identity = """
            {"credentials":{"secretKey":"12345678","status":"on","parentUser":"ann",
             "sessionToken":"\(token)"}}
            """
        let all: [(IAMFiles.Kind, String, String)] = [
            (.policies, "readonly/policy.json", #"{"Version":1,"Policy":\#(Self.policy)}"#),
            (.policies, "bare/policy.json", Self.policy),
            (.users, "ann/identity.json", identity), (.users, "bob/identity.json", identity),
            (.serviceAccounts, "job/identity.json", identity),
            (.groups, "team/members.json", #"{"status":"enabled","members":["bob"]}"#),
            (.userPolicies, "ann.json", #"{"policy":"readwrite,readonly"}"#),
            (.groupPolicies, "team.json", #"{"policy":"bare"}"#),
        ]
        var files = IAMFiles()
        for (kind, name, text) in all {
            files.add(kind, at: kind.folder + name, name == damaged ? [] : Array(text.utf8))
        }
        return files.finish()
    }

    @Test(arguments: [
        "": "ann bob job", "readonly/policy.json": "bob", "ann.json": "bob",
        "ann/identity.json": "bob", "bare/policy.json": "ann job", "team.json": "ann job",
        "job/identity.json": "ann bob", "team/members.json": "",
    ])
    func `keys whose rights depend on a damaged file are left out`(damaged: String, kept: String) {
        let (archive, problems) = read(damaged: damaged)
        let keys = archive.users.keys.sorted() + archive.serviceAccounts.keys
        #expect(keys.joined(separator: " ") == kept)
        #expect(problems.isEmpty == damaged.isEmpty)
        #expect(archive.policies["readonly"]?.statements.first?.isDeny != false)
    }

    @Test func `the session policy comes from the token`() throws {
        #expect(read().archive.serviceAccounts["job"]?.policy?.statements.count == 1)
        for none in ["null", "{}"] {
            let account = try #require(read(sessionPolicy: none).archive.serviceAccounts["job"])
            #expect(account.policy == nil)
        }
        #expect(read(sessionPolicy: "{").archive.serviceAccounts.isEmpty)
    }
}
