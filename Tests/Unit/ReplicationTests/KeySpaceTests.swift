import Testing

@testable import Replication

struct KeySpaceTests {
    private func takes(_ server: String, _ key: String, exact: Bool = false) -> Bool {
        KeySpace(server: server, isDeclaredExact: exact).refusalReason(
            for: Array(key.utf8), size: 0) == nil
    }

    @Test(arguments: ["/a", "/", "a//b", "a//", "a/./b", "..", "a/.."])
    func `only an exact store accepts a key that is not a clean path`(key: String) {
        #expect(takes("AmazonS3", key) && takes("nginx", key, exact: true))
        #expect(!takes("nginx", key) && !takes("SeaweedFS 4", key))
        #expect(!takes("MinIO", key, exact: true))
    }

    @Test(arguments: ["a", "a/", "a/b", "...", ".a/b.", "a.versions"])
    func `every store accepts an ordinary key`(key: String) {
        #expect(takes("", key))
    }

    @Test func `a folder object is not below the key of its name`() {
        let found = KeySpace.ancestors(of: Array("a/b/c/".utf8))
        #expect(found == [Array("a".utf8), Array("a/b".utf8)])
    }
}
