import Core
import S3
import Testing

@Suite struct XMLTests {
    private func read(_ text: String) throws -> XMLElement { try XMLReader.read(Array(text.utf8)) }

    @Test func `reads what clients send`() throws {
        let root = try read(
            """
            <?xml version="1.0" encoding="UTF-8"?>
            <!-- hello --><s3:Delete xmlns:s3="http://s3.amazonaws.com/doc/2006-03-01/">
              <s3:Object><Key>a &amp; b&#x20;&#33;<![CDATA[<c>]]></Key></s3:Object><Quiet/>
            </s3:Delete>
            """)
        #expect(root.name == "Delete")
        #expect(root.child("Object")?.text(of: "Key") == "a & b !<c>")
        #expect(root.child("Quiet") != nil)
    }

    @Test(arguments: [
        "", "<", "<a>", "<a></b>", "<a/><b/>", "text", "<a b></a>", "<a>&foo;</a>", "<a>&#;</a>",
        "<!DOCTYPE a [<!ENTITY x \"y\">]><a>&x;</a>", "<a><?php ?></a>", "<a>&amp</a>",
        "<a b=\"<\"/>", "<a", "<a/", "</a>", "<a><!-- </a>", "<a><![CDATA[ </a>", "<1 / >x",
        "<a>&#xD800;</a>",
    ]) func `refuses what is not well-formed or not safe`(text: String) {
        #expect(code { _ = try read(text) } == .malformedXML)
    }

    @Test func `depth and size are limited`() {
        let deep = String(repeating: "<a>", count: 17) + String(repeating: "</a>", count: 17)
        #expect(code { _ = try read(deep) } == .malformedXML)
        let many = "<a>" + String(repeating: "<b/>", count: S3Limits.xmlElementsMax) + "</a>"
        #expect(code { _ = try read(many) } == .malformedXML)
        #expect(
            code { _ = try XMLReader.read([UInt8](repeating: 32, count: S3Limits.xmlBytesMax + 1)) }
                == .malformedXML)
        #expect(code { _ = try XMLReader.read([0x3C, 0xFF, 0x3E]) } == .malformedXML)
    }

    @Test func `unneeded elements are validated and dropped`() throws {
        let text = "<a><x>1<b>2</b></x><c><b>3</b><y><![CDATA[<]]></y></c></a>"
        let root = try XMLReader.read(Array(text.utf8), keeping: ["b", "c"])
        #expect(root.children.map(\.name) == ["c"])
        #expect(root.child("c")?.children.map(\.text) == ["3"])
        let broken = "<a><x>1<b>2</x></a>"
        #expect(
            code { _ = try XMLReader.read(Array(broken.utf8), keeping: ["b"]) } == .malformedXML)
        let bounds = XMLReader.Bounds(bytesMax: 100, elementsMax: 2)
        #expect(code { _ = try XMLReader.read(Array(text.utf8), within: bounds) } == .malformedXML)
    }

    @Test(arguments: 0..<300 as Range<UInt64>)
    func `no bytes crash the reader`(seed: UInt64) {
        var random = SeededRandom(seed: seed)
        let parts = [
            "<", ">", "a", "</a>", "<a>", "&", ";", "#x", "\"", "=", "/", "<!--", "-->", " ",
        ]
        let text = (0..<40).map { _ in parts.randomElement(using: &random)! }.joined()
        _ = try? read(text)
    }

    @Test func `the writer's output round-trips through the reader`() throws {
        var xml = XMLWriter()
        xml.openRoot("A")
        xml.element("B", "<>&\"'\r\n\u{e9}")
        xml.element("C", 5)
        xml.element("D", true)
        xml.close("A")
        let root = try XMLReader.read(xml.bytes)
        #expect(root.text(of: "B") == "<>&\"'\r\n\u{e9}")
        #expect(root.text(of: "C") == "5" && root.text(of: "D") == "true")
    }

    @Test(arguments: [
        ("", ""), ("plain", "plain"), ("&a<>b\"", "&amp;a&lt;&gt;b&quot;"),
        ("a\r\u{1}\u{7F}", "a&#13;&#x1;&#x7f;"), ("é\u{85}\u{A0}z", "é&#x85;\u{A0}z"),
    ])
    func `the writer escapes between runs of plain text`(text: String, escaped: String) {
        var xml = XMLWriter()
        xml.element("a", text)
        xml.element("b", utf8: Array(text.utf8))
        xml.element("c", utf8: AnySequence(text.utf8))
        let elements = ["a", "b", "c"].map { "<\($0)>\(escaped)</\($0)>" }
        #expect(xml.bytes == Array((XMLWriter.declaration + elements.joined()).utf8))
    }

    @Test func `request documents are parsed`() throws {
        func bytes(_ text: String) -> [UInt8] { Array(text.utf8) }
        #expect(try CreateBucketDocument([]).locationConstraint == nil)
        #expect(
            try CreateBucketDocument(
                bytes(
                    "<CreateBucketConfiguration><LocationConstraint>eu</LocationConstraint>"
                        + "</CreateBucketConfiguration>")
            ).locationConstraint == "eu")
        let delete = try DeleteDocument(
            bytes(
                "<Delete><Quiet>true</Quiet><Object><Key>a</Key></Object>"
                    + "<Object><Key>b</Key><VersionId>null</VersionId></Object></Delete>"))
        #expect(delete.isQuiet && delete.entries.map(\.key) == [[97], [98]])
        let complete = try CompleteDocument(
            bytes(
                "<CompleteMultipartUpload><Part><PartNumber>1</PartNumber><ETag>\"x\"</ETag>"
                    + "<ChecksumCRC32>y/Q5Jg==</ChecksumCRC32></Part><Part><ETag>&quot;y&quot;</ETag>"
                    + "<PartNumber>7</PartNumber></Part></CompleteMultipartUpload>"))
        #expect(complete.parts.map(\.number) == [1, 7])
        #expect(complete.parts.map(\.etag) == ["x", "y"])
        #expect(complete.parts[0].checksum?.algorithm == .crc32)
    }

    @Test(arguments: [
        ("<CompleteMultipartUpload/>", S3ErrorCode.malformedXML),
        ("<CompleteMultipartUpload><Part/></CompleteMultipartUpload>", .malformedXML),
        (
            "<CompleteMultipartUpload><Part><PartNumber>2</PartNumber><ETag>a</ETag></Part>"
                + "<Part><PartNumber>1</PartNumber><ETag>a</ETag></Part></CompleteMultipartUpload>",
            .invalidPartOrder
        ),
        (
            "<CompleteMultipartUpload><Part><PartNumber>0</PartNumber><ETag>a</ETag></Part>"
                + "</CompleteMultipartUpload>", .invalidArgument
        ),
    ]) func `invalid part lists are refused`(text: String, expected: S3ErrorCode) {
        #expect(code { _ = try CompleteDocument(Array(text.utf8)) } == expected)
    }

    @Test func `invalid delete documents are refused`() {
        func result(_ text: String) -> S3ErrorCode? {
            code { _ = try DeleteDocument(Array("<Delete>\(text)</Delete>".utf8)) }
        }
        #expect(result("") == .malformedXML)
        #expect(result("<Object/>") == .malformedXML)
        #expect(
            result(String(repeating: "<Object><Key>a</Key></Object>", count: 1001)) == .malformedXML
        )
        #expect(
            result("<Object><Key>a</Key><Owner>1</Owner></Object>") == .notImplemented)
        let version = "<VersionId>1</VersionId>"
        #expect(result("<Object><Key>a</Key>\(version)\(version)</Object>") == .malformedXML)
        let time = "<LastModifiedTime>soon</LastModifiedTime>"
        #expect(result("<Object><Key>a</Key>\(time)</Object>") == .invalidArgument)
    }
}
