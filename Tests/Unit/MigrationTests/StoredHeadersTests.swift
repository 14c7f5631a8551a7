import Messages
import Testing

@testable import Migration

struct StoredHeadersTests {
    private func lost(
        _ name: String, _ stored: [UInt8], header: String? = nil, metadata: String? = nil
    ) -> String? {
        var copy = ProtoObjectHead()
        if let header { copy.headers = [.with { ($0.name, $0.value) = (name, header) }] }
        if let metadata {
            copy.userMetadata = [
                .with { ($0.name, $0.value) = (name.replacing("x-amz-meta-", with: ""), metadata) }
            ]
        }
        return StoredHeaders.firstLost(of: [name: stored, "etag": [1]], in: copy)
    }

    @Test func `a value survives in either encoding, but not with replaced characters`() {
        #expect(lost("content-disposition", [0xE9], header: "é") == nil)
        #expect(lost("x-amz-meta-a", Array("é".utf8), metadata: "é") == nil)
        #expect(lost("content-disposition", [0xE9], header: "\u{FFFD}") == "content-disposition")
    }

    @Test func `a header that the import does not recognize counts as lost`() {
        #expect(lost("x-minio-meta-a", [0x61], metadata: "a") == nil)
        for name in ["x-minio-meta-a", "x-amz-meta-a", "future-header"] {
            #expect(lost(name, [0x61]) == name)
        }
    }
}
