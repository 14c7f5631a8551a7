import AdminAPI
import S3
import Testing

/// Released gateways send these texts and released clients match them, so they must not change.
struct ProtocolTextTests {
    @Test func `an unknown route keeps its message`() {
        let head = S3RequestHead(
            method: "GET", target: "/-/admin/v1/x", headers: S3Headers())
        let error: S3Error = AdminRequest(head).noSuchRoute
        #expect(error.message == "The admin API has no /-/admin/v1/x with this method.")
        #expect(AdminRequest.isNoSuchRoute(status: error.status, body: error.message))
        #expect(!AdminRequest.isNoSuchRoute(status: 405, body: "Method Not Allowed"))
    }

    @Test func `advice keeps its prefixes`() {
        #expect(StatusAdvice.next("wait") == "next: wait")
        #expect(StatusAdvice.conditional("it is down, wait") == "if it is down, wait")
        #expect(StatusAdvice.step(in: "next: wait") == "wait")
        #expect(StatusAdvice.step(in: "if it is down, wait") == "if it is down, wait")
        #expect(StatusAdvice.step(in: "the quorum is lost") == nil)
    }

    @Test func `a disk's problem keeps its prefix`() {
        #expect(DiskName.problemPrefix(machine: "m1", path: "/d1") == "disk m1:/d1")
    }

    @Test func `a take-over without space keeps its waiting reason`() {
        let text: String =
            "the disk is too full to hold both MinIO's files and their copies: run "
            + "`dstnode migrate reclaim --wait`, or enlarge it"
        #expect(MigrationStatus.lacksSpace == text)
    }
}
