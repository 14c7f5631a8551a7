import Core
import Testing

struct UserNameTests {
    @Test func `a name cannot be mistaken for a wildcard, an ARN or a path`() {
        for name in [
            "a", "Alice", "ci-bot_2", "a.b+c=d@example.org", String(repeating: "f", count: 64),
        ] {
            #expect(UserName.isValid(name) && !UserName.isReserved(name), "\(name)")
        }
        for name in [
            "", "*", "a:b", "a/b", "a b", "..", "-a", "é", String(repeating: "f", count: 65),
        ] {
            #expect(!UserName.isValid(name), "\(name)")
        }
        #expect(
            ["dstorage", "DStorage", "dstorage-salvage", "anonymous"].allSatisfy(
                UserName.isReserved))
    }

    @Test func `the buckets of tools belong to the built-in user`() {
        let users = ["", "dstorage", "dstorage-salvage", "dstorage2"].map(UserName.user)
        #expect(users == ["dstorage", "dstorage", "dstorage", "dstorage2"])
    }

    @Test func `an e-mail address is kept in lower case`() {
        #expect(EmailAddress.normalized("Alice+S3@Example.org") == "alice+s3@example.org")
        let long = String(repeating: "a", count: 253) + "@b"
        for text in ["", "a", "@b", "a@", "a@b@c", "a b@c", "a,b@c", "é@b", long] {
            #expect(EmailAddress.normalized(text) == nil, "\(text)")
        }
    }
}
