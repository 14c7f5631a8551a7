import Testing

@testable import S3

@Suite struct TaggingTests {
    private func failure(_ body: () throws -> Any?) -> S3ErrorCode? {
        do { _ = try body() } catch { return (error as? S3Error)?.code }
        return nil
    }

    private func tagSet(_ content: String, of scope: TagSet.Scope = .object) throws -> TagSet {
        let text = "<Tagging><TagSet>\(content)</TagSet></Tagging>"
        return try TagSet(document: Array(text.utf8), of: scope)
    }

    private func tag(_ key: String, _ value: String = "") -> String {
        "<Tag><Key>\(key)</Key><Value>\(value)</Value></Tag>"
    }

    @Test func `the header is a query, and tags are sorted by key`() throws {
        let tags = try TagSet(header: "foo=a+b%2B&bar&Z=%C3%BC=")
        #expect(tags.tags.map { "\($0.key):\($0.value)" } == ["Z:ü=", "bar:", "foo:a b+"])
        #expect(try TagSet(header: tags.header) == tags)
        #expect(try TagSet(document: tags.document, of: .object) == tags)
        for header in ["a=1&a=2", "=1", "a=%", "a=%FF"] {
            #expect(failure { try TagSet(header: header) } == .invalidArgument, "\(header)")
        }
        #expect(failure { try TagSet(header: "a=%0A") } == .invalidTag)
        let twice = S3Headers([("x-amz-tagging", "a=1"), ("x-amz-tagging", "b=2")])
        #expect(failure { try TagSet.parse(twice) } == .invalidArgument)
    }

    @Test func `lengths count UTF-16 code units`() {
        func text(_ unit: String, _ count: Int) -> String { String(repeating: unit, count: count) }
        #expect(failure { try tagSet(tag(text("鍵", 128), text("𠀀", 128))) } == nil)
        #expect(failure { try tagSet(tag(text("k", 129))) } == .invalidTag)
        #expect(failure { try tagSet(tag("k", text("𠀀", 128) + "a")) } == .invalidTag)
    }

    @Test(arguments: [(TagSet.Scope.object, 10), (.bucket, 50)])
    func `the number of tags is limited`(scope: TagSet.Scope, limit: Int) throws {
        let most = (0..<limit).map { tag("\($0)") }.joined()
        #expect(try tagSet(most, of: scope).count == limit)
        #expect(failure { try tagSet(most + tag("more"), of: scope) } == .invalidTag)
    }

    @Test func `invalid tags and documents are refused`() {
        for content in [tag(""), tag("AWS:a"), tag("a*"), tag("a", "&lt;"), tag("a") + tag("a")] {
            #expect(failure { try tagSet(content) } == .invalidTag, "\(content)")
        }
        for content in ["<Tag><Key>a</Key></Tag>", "<Tags/>", tag("a", "<b/>"), "<Tag>"] {
            #expect(failure { try tagSet(content) } == .malformedXML, "\(content)")
        }
        let bare = Array("<Tagging/>".utf8)
        #expect(failure { try TagSet(document: bare, of: .object) } == .malformedXML)
    }

    @Test func `equivalent spellings are different keys`() throws {
        let tags = try tagSet(tag("\u{E9}", "1") + tag("e\u{301}", "2") + tag("हिन्दी", " a "))
        #expect([tags["\u{E9}"], tags["e\u{301}"], tags["हिन्दी"]] == ["1", "2", " a "])
    }

    @Test func `a copy replaces tags only when its directive says so`() throws {
        func replacement(_ directive: String, _ header: String) throws -> String? {
            let fields = [("x-amz-tagging-directive", directive), ("x-amz-tagging", header)]
            return try TagSet.replacement(forCopy: S3Headers(fields))?.header
        }
        #expect(try replacement("", "a=1") == nil)
        #expect(try replacement("COPY", "a=1") == nil)
        #expect(try replacement("REPLACE", "a=1") == "a=1")
        #expect(try replacement("REPLACE", "") == "")
        #expect(failure { try replacement("MERGE", "") } == .invalidArgument)
    }

    @Test func `a form's document becomes the header`() throws {
        func header(_ fields: [(String, String)]) throws -> String? {
            let form = try PostForm(fields.map { ($0.0, Array($0.1.utf8)) }, filename: "")
            let request = S3RequestHead(method: "POST", path: "/b", headers: S3Headers())
            return try form.head(of: request, bucket: "b").headers["x-amz-tagging"]
        }
        let field = ("tagging", "<Tagging><TagSet>\(tag("a b", "="))</TagSet></Tagging>")
        #expect(try header([field]) == "a%20b=%3D")
        #expect(try header([("tagging", "")]) == nil)
        #expect(failure { try header([("tagging", "a=b")]) } == .malformedXML)
        #expect(failure { try header([field, ("x-amz-tagging", "c=d")]) } == .invalidArgument)
    }
}
