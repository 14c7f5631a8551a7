"""Requests at the level of HTTP: routing, framing, decoding, and refusals."""

import base64
import hashlib
import re
from email.header import decode_header, make_header

from cluster import http_get, wait_until
from content import KIB, MIB, content
from raw_s3 import response
from s3_case import S3Case


class Requests(S3Case):
    def test_misplaced_subresource_changes_nothing(self):
        self.put("k")
        empty = self.bucket("stays-although-empty")
        for query in ["uploads", "policyStatus", "location", "partNumber=1", "brandNew", "versions", "new=1"]:
            for method, path in [("PUT", f"/{self.name}/k"), ("DELETE", f"/{self.name}/k"), ("PUT", "/never")]:
                with self.subTest(method=method, path=path, query=query):
                    self.assertEqual(self.raw.request(method, f"{path}?{query}").status, 501)
            self.raw.request("DELETE", f"/{empty}?{query}")
        self.assertEqual(self.read("k"), b"data")
        self.assertEqual(self.raw.request("HEAD", f"/{empty}").status, 200)
        self.assertEqual(self.raw.request("HEAD", "/never").status, 404)

    def test_misplaced_header_changes_nothing(self):
        self.put("k")
        framed = b"5\r\nhello\r\n0\r\n\r\n"
        for method, headers in [
            ("PUT", {"Content-Range": "bytes 0-14/20"}),
            ("PUT", {"Content-Encoding": "gzip, aws-chunked"}),
            ("PUT", {"x-amz-decoded-content-length": "5"}),
            ("PUT", {"x-amz-copy-source-range": "bytes=0-1"}),
            ("PUT", {"x-amz-copy-source": f"{self.name}/k", "x-amz-copy-source-range": "bytes=0-1"}),
            ("DELETE", {"Range": "bytes=0-1"}),
        ]:
            with self.subTest(headers=headers):
                self.assertEqual(self.raw.request(method, f"/{self.name}/k", headers, framed).status, 400)
        with self.raw.connect() as connection:
            connection.sendall(self.raw.head("PUT", f"/{self.name}/k", length=None))
            self.assertEqual(response(connection).status, 411)
        self.assertEqual(self.read("k"), b"data")

    def test_chunked_transfer_encoding(self):
        for size in [0, 3, 9 * KIB, MIB, MIB + 1, 2 * MIB, 3 * MIB + 17]:
            with self.subTest(size=size):
                body = content("chunked", size)
                pieces = [body[start : start + 50_000] for start in range(0, size, 50_000)]
                put = self.raw.chunked("PUT", f"/{self.name}/k", pieces)
                self.assertEqual(put.getheader("etag"), f'"{hashlib.md5(body).hexdigest()}"')
                self.assertEqual(self.read("k"), body)
        wrong = {"Content-MD5": base64.b64encode(bytes(16)).decode()}
        self.assertIn(b"BadDigest", self.raw.chunked("PUT", f"/{self.name}/k", [bytes(2 * MIB)], wrong).body)
        self.assertEqual(self.read("k"), body)
        document = [b"<Delete><Object><Key>k", b"</Key></Object></Delete>"]
        self.assertEqual(self.raw.chunked("POST", f"/{self.name}?delete", document).status, 200)
        self.assertEqual(self.keys(), [])

    def test_plus_in_copy_source_is_space(self):
        self.put("a b", b"space")
        self.put("a+b", b"plus")
        for source, expected in [("a+b", b"space"), ("a%2Bb", b"plus")]:
            self.raw.request("PUT", f"/{self.name}/to", {"x-amz-copy-source": f"{self.name}/{source}"})
            self.assertEqual(self.read("to"), expected)

    def test_metadata_that_is_not_ascii(self):
        text = "Zoë 名" * 20
        self.raw.request("PUT", f"/{self.name}/k", {"x-amz-meta-a": text, "x-amz-meta-b": "plain"})
        metadata = self.s3.head_object(Bucket=self.name, Key="k")["Metadata"]
        self.assertEqual(metadata["b"], "plain")
        self.assertTrue(all(word.isascii() and len(word) <= 75 for word in metadata["a"].split()))
        self.assertEqual(str(make_header(decode_header(metadata["a"]))), text)

    def test_control_characters_in_xml(self):
        self.put("a\x1b\x00\x85")
        self.assertIn(b"<Key>a&#x1b;&#x0;&#x85;</Key>", self.raw.request("GET", f"/{self.name}").body)
        document = b"<Delete><Object><Key>a&#x1b;&#x0;&#x85;</Key></Object></Delete>"
        self.raw.request("POST", f"/{self.name}?delete", body=document)
        self.assertEqual(self.keys(), [])

    def test_not_modified_repeats_cache_fields(self):
        etag = self.put("k", CacheControl="max-age=60", Expires="2040-01-01")["ETag"]
        got = self.raw.request("GET", f"/{self.name}/k", {"If-None-Match": etag})
        self.assertEqual(
            (got.status, got.getheader("cache-control"), got.getheader("expires")),
            (304, "max-age=60", "Sun, 01 Jan 2040 00:00:00 GMT"),
        )

    def test_location_behind_tls(self):
        upload = self.begin("k")
        etag = self.s3.upload_part(PartNumber=1, Body=b"x", **upload)["ETag"]
        part = f"<Part><PartNumber>1</PartNumber><ETag>{etag}</ETag></Part>"
        document = f"<CompleteMultipartUpload>{part}</CompleteMultipartUpload>".encode()
        for headers, scheme in [
            ({}, b"http"),
            ({"X-Forwarded-Proto": "https, http"}, b"https"),
            ({"Forwarded": 'for=a; proto="https"'}, b"https"),
        ]:
            got = self.raw.request("POST", f"/{self.name}/k?uploadId={upload['UploadId']}", headers, document)
            self.assertIn(b"<Location>" + scheme + b"://", got.body)

    def test_presigned_version_2_with_metadata(self):
        url = self.cluster.s3(signature_version="s3").generate_presigned_url(
            "put_object", {"Bucket": self.name, "Key": "k", "Metadata": {"a": "b"}, "ContentType": "a/b"}
        )
        target = url.removeprefix(self.cluster.endpoint)
        for sent, status in [(target.replace("meta-a=b", "meta-a=c"), 403), (target, 200)]:
            with self.raw.connect() as connection:
                connection.sendall(f"PUT {sent} HTTP/1.1\r\nHost: x\r\nContent-Length: 1\r\n\r\nx".encode())
                self.assertEqual(response(connection).status, status)
        head = self.s3.head_object(Bucket=self.name, Key="k")
        self.assertEqual((head["Metadata"], head["ContentType"]), ({"a": "b"}, "a/b"))

    def test_refusal_reaches_a_client_that_is_still_sending(self):
        for headers in [{}, {"Expect": "100-continue"}]:
            got = self.raw.request("PUT", "/no-such-bucket/k", headers, bytes(24 * MIB))
            self.assertEqual(got.status, 404)

    def test_refused_request_does_not_hold_its_connection(self):
        with self.raw.connect() as connection:
            head = f"PUT /{self.name}/k HTTP/1.1\r\nHost: x\r\nContent-Length: 100\r\n\r\n"
            connection.sendall(head.encode())
            self.assertEqual(response(connection).status, 403)
            # Far below the stall timeout, which would close it too.
            connection.settimeout(30)
            self.assertEqual(connection.recv(1), b"")

    def test_in_flight_gauge_falls(self):
        def in_flight():
            metrics = http_get(self.cluster.node("g1").address, "/metrics")[1]
            return float(re.search(r"^dst_s3_requests_in_flight\S* (\S+)", metrics, re.MULTILINE)[1])

        with self.raw.connect() as connection:
            connection.sendall(self.raw.head("PUT", f"/{self.name}/k", length=1))
            wait_until("one request in flight", lambda: in_flight() == 1)
            connection.sendall(b"x")
            response(connection)
        wait_until("none in flight", lambda: in_flight() == 0)

    def test_documents_count_against_gateway_memory(self):
        self.put("small")
        body = b"<Delete><Object><Key>k</Key></Object></Delete>".rjust(4 * MIB)
        head = self.raw.head("POST", f"/{self.name}?delete", {"Expect": "100-continue"}, len(body))
        held = []
        # GATEWAY_MEMORY is 192 MiB.
        for _ in range(192 // 4 + 1):
            connection = self.raw.connect()
            self.addCleanup(connection.close)
            connection.sendall(head)
            first = connection.recv(4096)
            if not first.startswith(b"HTTP/1.1 100"):
                break
            held.append(connection)
        self.assertIn(b"HTTP/1.1 503", first)
        self.assertEqual(self.keys(), ["small"])
        held[0].sendall(body)
        self.assertEqual(response(held[0]).status, 200)
