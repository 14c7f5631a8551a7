import AdminAPI
import Foundation
import S3
import Testing

@Suite struct RouteTableTests {
    private func request(_ method: String, _ target: String) -> AdminRequest {
        AdminRequest(S3RequestHead(method: method, target: target, headers: S3Headers()))
    }

    @Test func `the generated files are current`() throws {
        let files = [
            "openapi.json": try OpenAPIDocument().text(), "admin-routes.md": RoutesPage.text,
        ]
        for (name, text) in files {
            let url = URL.currentDirectory().appending(path: "docs/reference/" + name)
            if ProcessInfo.processInfo.environment["REWRITE"] != nil {
                try text.write(to: url, atomically: true, encoding: .utf8)
            }
            let isCurrent = try String(contentsOf: url, encoding: .utf8) == text
            #expect(isCurrent, "\(name): run REWRITE=1 scripts/check AdminAPI")
        }
    }

    @Test func `no route hides another`() {
        for (_, _, operation) in adminAPI.operations {
            for path in operation.paths(with: "a") {
                let found = request(operation.method, AdminRoutes.root + path)
                #expect(found.operation?.name == operation.name)
                #expect(found.right(body: nil) == operation.right ?? .administer)
            }
        }
    }

    @Test(arguments: ["a/remove?force", "{id}", "é %", "drain"])
    func `a name cannot select another route`(name: String) {
        let found = request("POST", adminAPI.cluster.drain[name].target)
        #expect(found.matches(adminAPI.cluster.drain) && found.resource == name && !found.isForced)
    }

    @Test func `a strict body accepts only the fields of its type`() throws {
        let route = adminAPI.users.create
        #expect(
            try route.decode(Array(#"{"name": "a", "reuseName": true}"#.utf8)).reuseName == true)
        let error = #expect(throws: S3Error.self) {
            try route.decode(Array(#"{"name": "a", "mail": "b"}"#.utf8))
        }
        #expect(error?.message.hasSuffix("name, email, reuseName; mail is not one.") == true)
    }
}
