import AdminAPI
import Foundation
import IAM
import S3
import Testing

@Suite struct AdminRightsTests {
    func action(_ request: String, body: String? = nil) -> AdminAction {
        let parts = request.split(separator: " ").map(String.init)
        let head = S3RequestHead(
            method: parts[0], target: AdminRoutes.root + parts[1], headers: S3Headers())
        return AdminRequest(head).right(body: body.map { Array($0.utf8) })
    }

    @Test(arguments: [
        "GET /new", "PUT /status", "GET /status/", "GET //status", "GET /%73tatus",
        "GET /buckets/../encryption/ring", "POST /keys//disable", "POST /users/disable/keys",
        "POST /users/a/keys/disable", "POST /nodes/é/drain", "POST /nodes/a/remove?force",
        "POST /nodes/a/remove?chunks-only&force", "POST /nodes/a/remove?force&",
        "POST /erasure?force=true",
    ]) func `a request that is not listed needs an administrator`(request: String) {
        #expect(action(request) == .administer)
    }

    @Test func `a request body can require more rights than its route`() {
        func setting(_ name: String) -> AdminAction {
            action("POST /settings", body: #"{"name": "\#(name)", "value": "1"}"#)
        }
        #expect(setting("repair_delay") == .setRedundancy)
        let forced = #"{"name": "REPLICATION_FACTOR", "value": "1", "force": true}"#
        #expect(setting("REPLICATION_FACTOR") == .setRedundancy)
        #expect(action("POST /settings", body: forced) == .administer)
        #expect(setting("BLOCK_PUBLIC_ACCESS") == .administer && setting("NEW") == .administer)
        #expect(action("POST /backups/1/finish", body: #"{"failure": "x"}"#) == .startBackup)
        #expect(action("POST /backups/1/finish", body: #"{"bytes": 1}"#) == .administer)
    }

    @Test func `each action has a route, and the manual names its policy`() throws {
        let page = try String(contentsOfFile: "docs/access/admin-rights.md", encoding: .utf8)
        // These two guard only MinIO's paths, which test_minio_operations.py calls.
        let used = adminAPI.operations.compactMap(\.operation.right)
        #expect(Set(AdminAction.allCases).subtracting(used) == [.prometheus, .serviceRestart])
        for expected in AdminAction.allCases where expected != .administer {
            let least = ["viewer", "operator"].first {
                BuiltInPolicies.named($0)?.defaultDocument?.contains(expected.name) == true
            }
            #expect(page.contains("| `\(expected.rawValue)` | \(least ?? "administrator") |"))
        }
    }
}
