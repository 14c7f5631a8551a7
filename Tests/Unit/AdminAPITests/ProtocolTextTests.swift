import AdminAPI
import S3
import Testing

/// Release 0.5.0 sends and matches these texts, so they must not change while it is supported.
struct ProtocolTextTests {
    @Test func `an unknown route keeps its message`() {
        let head = S3RequestHead(
            method: "GET", target: "/-/admin/v1/x", headers: S3Headers())
        let error: S3Error = AdminRequest(head).noSuchRoute
        #expect(error.message == "The admin API has no /-/admin/v1/x with this method.")
        #expect(AdminRequest.isNoSuchRoute(status: error.status, body: error.message))
        #expect(!AdminRequest.isNoSuchRoute(status: 405, body: "Method Not Allowed"))
    }

    @Test func `an unknown route is recognized by its reason`() {
        let head = S3RequestHead(method: "GET", target: "/-/admin/v1/x", headers: S3Headers())
        let document = AdminRequest(head).noSuchRoute.document(resource: "/", requestID: "1")
        let body = String(decoding: document, as: UTF8.self)
        #expect(AdminRequest.isNoSuchRoute(status: 405, body: body.replacing("has no", with: "")))
        #expect(!AdminRequest.isNoSuchRoute(status: 405, body: body.replacing("NoSuch", with: "")))
    }

    @Test func `advice keeps its prefixes`() {
        #expect(StatusProblem.next("wait").text == "next: wait")
        #expect(StatusProblem.conditional("it is down, wait").text == "if it is down, wait")
    }

    @Test func `a disk's problem is recognized by its prefix`() {
        let text = "disk m1:/d1 is out of service: it does not respond"
        #expect(StatusProblem(untyped: text, machine: "m1").subject == "m1:/d1")
        #expect(StatusProblem(untyped: text, machine: "m").knownKind == .nodeReport)
    }

    @Test func `a take-over without space keeps its waiting reason`() {
        let text: String =
            "the disk is too full to hold both MinIO's files and their copies: run "
            + "`dstnode migrate reclaim --wait`, or enlarge it"
        #expect(MigrationStatus.lacksSpace == text)
        var status = MigrationStatus(state: .running)
        status.waitingReason = text
        #expect(status.waitsForSpace)
        status.isWaitingForSpace = false
        #expect(!status.waitsForSpace)
    }
}
