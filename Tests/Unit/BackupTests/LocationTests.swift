import Testing

@testable import Backup

struct LocationTests {
    @Test(arguments: [
        "gs://my_bucket", "gs://a.b.c/p/q", "https://account1.blob.core.windows.net/box",
        "https://account1.blob.core.usgovcloudapi.net/box/p q",
    ])
    func `cloud locations print as they are written`(text: String) throws {
        #expect(try BackupLocation(text).description == text)
        #expect(try BackupLocation(text + "//").description == text)
    }

    @Test(arguments: [
        "gs:/bucket", "gs://Bucket", "gs://bucket/..", "ftp://bucket", "https://example.com/box",
        "http://account1.blob.core.windows.net/box", "https://account1.blob.core.windows.net",
        "https://a.account1.blob.core.windows.net/box", "https://blob.core.windows.net/box",
        "https://account1.blob.core.windows.net/box?sig=hush",
    ])
    func `other URLs are refused, without their query`(text: String) {
        let error = #expect(throws: BackupError.self) { try BackupLocation(text) }
        #expect(error?.description.contains("hush") == false)
    }
}
