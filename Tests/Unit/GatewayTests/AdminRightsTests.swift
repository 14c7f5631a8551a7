import AdminAPI
import Foundation
import IAM
import S3
import Testing

@testable import AdminServer

@Suite struct AdminRightsTests {
    func action(_ request: String, body: String? = nil) -> AdminAction {
        let parts = request.split(separator: " ").map(String.init)
        let head = S3RequestHead(
            method: parts[0], target: AdminPaths.root + parts[1], headers: S3Headers())
        return AdminRights.action(for: head, body: body.map { Array($0.utf8) })
    }

    @Test(arguments: [
        "GET /new", "PUT /status", "GET /status/", "GET //status", "GET /%73tatus",
        "GET /buckets/../encryption/ring", "POST /keys//disable", "POST /users/disable/keys",
        "POST /users/a/keys/disable", "POST /nodes/é/drain", "POST /nodes/a/remove?force",
    ]) func `a request that is not listed needs an administrator`(request: String) {
        #expect(action(request) == .administer)
    }

    @Test func `a body can need more than its route`() {
        func setting(_ name: String) -> AdminAction {
            action("POST /settings", body: #"{"name": "\#(name)", "value": "1"}"#)
        }
        #expect(setting("repair_delay") == .setRedundancy)
        #expect(setting("BLOCK_PUBLIC_ACCESS") == .administer && setting("NEW") == .administer)
        #expect(action("POST /backups/1/finish", body: #"{"failure": "x"}"#) == .startBackup)
        #expect(action("POST /backups/1/finish", body: #"{"bytes": 1}"#) == .administer)
    }

    @Test func `the manual has each action with its routes and its policy`() throws {
        let file = URL(filePath: #filePath).deletingLastPathComponent()
            .appending(path: "../../docs/access/admin-rights.md")
        let rows = try String(contentsOf: file, encoding: .utf8).split(separator: "\n")
            .map { $0.components(separatedBy: " | ") }
        #expect(AdminRights.routes.map(\.key) + [.administer] == AdminAction.allCases)
        for (expected, routes) in AdminRights.routes {
            let row = try #require(rows.first { $0[0] == "| `\(expected.rawValue)`" })
            #expect(row[3].components(separatedBy: "`").filter { $0.contains("/") } == routes)
            #expect(routes.allSatisfy { action($0.replacing("*", with: "a")) == expected })
            let least = ["viewer", "operator"].first {
                BuiltInPolicies.named($0)?.defaultDocument?.contains(expected.name) == true
            }
            #expect(row[1] == least ?? "administrator")
        }
    }
}
