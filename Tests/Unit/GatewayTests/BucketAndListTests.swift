import Core
import S3
import Testing

@testable import Gateway

@Suite struct BucketAndListTests {
    private func read(_ response: RawConnection.Response) throws -> XMLElement {
        try XMLReader.read(response.body)
    }

    @Test func `a bucket is created, used and deleted`() async throws {
        try await GatewayFixture.with { fixture in
            #expect(try await fixture.send("HEAD", "/bucket").status == 404)
            let made = try await fixture.send("PUT", "/bucket")
            #expect(made.status == 200 && made["location"] == "/bucket")
            #expect(try await fixture.send("PUT", "/bucket").code == "BucketAlreadyOwnedByYou")
            let head = try await fixture.send("HEAD", "/bucket")
            #expect(head.status == 200 && head["x-amz-bucket-region"] == "eu-test-1")
            let list = try read(try await fixture.send("GET", "/"))
            #expect(list.name == "ListAllMyBucketsResult")
            let names = list.child("Buckets")?.children.compactMap { $0.text(of: "Name") }
            #expect(names == ["bucket"])
            _ = try await fixture.send("PUT", "/bucket/k", body: [1])
            #expect(try await fixture.send("DELETE", "/bucket").code == "BucketNotEmpty")
            _ = try await fixture.send("DELETE", "/bucket/k")
            // No list of objects shows it, and it is in nobody's way.
            #expect(try await fixture.send("POST", "/bucket/k?uploads").status == 200)
            #expect(try await fixture.send("DELETE", "/bucket").status == 204)
            #expect(try await fixture.send("GET", "/bucket").code == "NoSuchBucket")
            #expect(try await fixture.send("PUT", "/Bad_Name").code == "InvalidBucketName")
        }
    }

    @Test func `bucket regions and settings are served`() async throws {
        try await GatewayFixture.with { fixture in
            func create(_ region: String) async throws -> RawConnection.Response {
                try await fixture.send(
                    "PUT", "/bucket",
                    body: Array(
                        ("<CreateBucketConfiguration><LocationConstraint>\(region)"
                            + "</LocationConstraint></CreateBucketConfiguration>").utf8))
            }
            #expect(
                try await create("us-west-2").code == "IllegalLocationConstraintException")
            #expect(try await create("eu-test-1").status == 200)
            let location = try await fixture.send("GET", "/bucket?location")
            #expect(location.text.contains(">eu-test-1</LocationConstraint>"))
            #expect(try await fixture.send("GET", "/bucket?versioning").status == 200)
            #expect(try await fixture.send("GET", "/nobody?versioning").code == "NoSuchBucket")
            #expect(try await fixture.send("GET", "/bucket?policy").code == "NoSuchBucketPolicy")
            #expect(try await fixture.send("PUT", "/bucket?analytics").code == "NotImplemented")
            #expect(try await fixture.send("DELETE", "/bucket?policy").status == 204)
            #expect(try await fixture.send("GET", "/bucket?inventory&id=1").status == 501)
        }
    }

    /// As MinIO does, whose clients have been told all sorts of regions.
    @Test func `a gateway without a configured region accepts any region`() async throws {
        try await GatewayFixture.with(region: nil) { fixture in
            let root = GatewayFixture.rootKey
            for region in ["minio", "eu-west-1"] {
                let signer = SigV4Signer(accessKey: root.id, secret: root.secret, region: region)
                let document =
                    "<CreateBucketConfiguration><LocationConstraint>\(region)"
                    + "</LocationConstraint></CreateBucketConfiguration>"
                let made = try await fixture.send(
                    "PUT", "/in-\(region)", body: Array(document.utf8), signer: signer)
                #expect(made.status == 200)
                let list = try await fixture.send(
                    "GET", "/?bucket-region=\(region)", signer: signer)
                #expect(list.text.contains("<Name>in-\(region)</Name>"))
                let head = try await fixture.send("HEAD", "/in-\(region)", signer: signer)
                #expect(head.status == 200 && head["x-amz-bucket-region"] == "us-east-1")
                let wrong = SigV4Signer(accessKey: root.id, secret: "wrong", region: region)
                let refusal = try await fixture.send("GET", "/", signer: wrong)
                #expect(refusal.code == "SignatureDoesNotMatch")
            }
        }
    }

    @Test func `listings are paginated`() async throws {
        try await GatewayFixture.with { fixture in
            _ = try await fixture.send("PUT", "/bucket")
            let keys = ["a", "b/1", "b/2", "c d", "é+/x", "z&<>"]
            for key in keys {
                let target = "/bucket/" + PercentCoding.encoded(key, keepsSlash: true)
                #expect(try await fixture.send("PUT", target, body: [1]).status == 200)
            }
            var found: [String] = []
            var query = "list-type=2&max-keys=2"
            while true {
                let page = try read(try await fixture.send("GET", "/bucket?\(query)"))
                found += page.children.filter { $0.name == "Contents" }
                    .compactMap { $0.text(of: "Key") }
                guard page.text(of: "IsTruncated") == "true" else { break }
                let token = page.text(of: "NextContinuationToken") ?? ""
                query =
                    "list-type=2&max-keys=2&continuation-token=\(PercentCoding.encoded(token))"
            }
            #expect(found == ["a", "b/1", "b/2", "c d", "z&<>", "é+/x"])

            let tree = try read(
                try await fixture.send("GET", "/bucket?delimiter=%2F&encoding-type=url&max-keys=3"))
            let prefixes = tree.children.filter { $0.name == "CommonPrefixes" }
            #expect(prefixes.compactMap { $0.text(of: "Prefix") } == ["b/"])
            #expect(tree.text(of: "NextMarker") == "c%20d")
            let rest = try read(
                try await fixture.send(
                    "GET", "/bucket?delimiter=%2F&encoding-type=url&marker=c%20d"))
            #expect(rest.child("Contents")?.text(of: "Key") == "z%26%3C%3E")
            #expect(rest.child("CommonPrefixes")?.text(of: "Prefix") == "%C3%A9%2B/")
            #expect(
                try await fixture.send("GET", "/bucket?list-type=2&continuation-token=z").code
                    == "InvalidArgument")
            let none = try read(try await fixture.send("GET", "/bucket?max-keys=0"))
            #expect(none.child("Contents") == nil && none.text(of: "IsTruncated") == "false")
        }
    }

    @Test func `HEAD, listings and copy results report the same modification time`() async throws {
        try await GatewayFixture.with { fixture in
            _ = try await fixture.send("PUT", "/bucket")
            _ = try await fixture.send("PUT", "/bucket/a", body: [1])
            let copy = try read(
                try await fixture.send("PUT", "/bucket/b", [("x-amz-copy-source", "/bucket/a")]))
            let list = try read(try await fixture.send("GET", "/bucket"))
            let listed = list.children.compactMap { $0.text(of: "LastModified") }
            #expect(listed.count == 2 && listed.last == copy.text(of: "LastModified"))
            for (key, text) in zip(["a", "b"], listed) {
                let head = try await fixture.send("HEAD", "/bucket/\(key)")
                let time = try #require(head["last-modified"].flatMap(HTTPDate.parse))
                #expect(text == ISODate.format(time))
            }
        }
    }

    @Test func `many keys are deleted at once`() async throws {
        try await GatewayFixture.with { fixture in
            _ = try await fixture.send("PUT", "/bucket")
            for key in ["a", "b", "c"] {
                _ = try await fixture.send("PUT", "/bucket/\(key)", body: [1])
            }
            let document = Array(
                "<Delete><Object><Key>a</Key></Object><Object><Key>none</Key></Object></Delete>"
                    .utf8)
            let md5 = ("content-md5", Base64.encode(Digest.of(document, .md5)))
            let response = try await fixture.send("POST", "/bucket?delete", [md5], body: document)
            let deleted = try read(response).children.compactMap { $0.text(of: "Key") }
            #expect(response.status == 200 && deleted == ["a", "none"])
            let bad = ("content-md5", Base64.encode(Digest.of([1], .md5)))
            let refused = try await fixture.send("POST", "/bucket?delete", [bad], body: document)
            #expect(refused.code == "BadDigest")
            let quiet = try await fixture.send(
                "POST", "/bucket?delete",
                body: Array(
                    "<Delete><Quiet>true</Quiet><Object><Key>b</Key></Object></Delete>".utf8))
            #expect(try read(quiet).children.isEmpty)
            #expect(try await fixture.send("HEAD", "/bucket/b").status == 404)
            #expect(try await fixture.send("HEAD", "/bucket/c").status == 200)
        }
    }
}
