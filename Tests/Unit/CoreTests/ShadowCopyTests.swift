import Core
import Foundation
import Testing

struct ShadowCopyTests {
    @Test(arguments: [
        ("0123456789", "0123456789"), ("0123456780", "0123456789"), ("", "0123456789"),
        ("\0\0\0\0\0\0\0\0\0\0", "0123456789"), ("abcdefghij", "abcdefghij"),
        ("0123456789,ab", "0123456789,ab"),
    ])
    func `a damaged file is restored from its shadow copy, and a rewritten one is kept`(
        found: String, expected: String
    ) throws {
        let path = FileManager.default.temporaryDirectory.path + "/shadow-\(UUID())"
        defer { for suffix in ["", ShadowCopy.suffix] { unlink(path + suffix) } }
        for (name, text) in [
            (path, "0123456789"), (path, found), (path + ShadowCopy.suffix, "junk"), (path, ""),
        ] {
            try DurableFile.replace(name, with: Array(text.utf8))
            try ShadowCopy.synchronize(path)
        }
        #expect(FileManager.default.contents(atPath: path) == Data(expected.utf8))
    }
}
