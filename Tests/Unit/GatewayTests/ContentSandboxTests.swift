import HTTPTypes
import Testing

@testable import Gateway

@Suite struct ContentSandboxTests {
    private func isSandboxed(_ types: String...) -> Bool {
        var fields = HTTPFields(types.map { HTTPField(name: .contentType, value: $0) })
        ContentSandbox.apply(to: &fields)
        return fields[.contentSecurityPolicy] == "sandbox allow-downloads"
    }

    @Test(arguments: [
        "text/html", "TEXT/HTML", "image/svg+xml", "application/xhtml+xml", "application/xml",
        "multipart/x-mixed-replace; boundary=x", "", "unknown/unknown", "*/*", "video/", "video/ x",
        "video/x+xml", "application/pdfx", "application/pdf, text/html",
        "video/mp4; a=b, text/html", "text/html; application/pdf",
    ])
    func `a type that may run or be sniffed is sandboxed`(type: String) {
        #expect(isSandboxed(type))
    }

    @Test(arguments: [
        "binary/octet-stream", "application/octet-stream", "application/pdf",
        "application/pdf; charset=binary", "video/mp4", "audio/x-wav",
    ])
    func `downloads and the types of built-in viewers are left alone`(type: String) {
        #expect(!isSandboxed(type))
    }

    @Test func `a second type is not hidden by the first`() {
        #expect(isSandboxed("application/pdf", "text/html"))
    }
}
