"""A read-only S3 source on loopback whose objects are computed, for more keys than a real store takes in minutes."""

import hashlib
import threading
from bisect import bisect_left, bisect_right
from contextlib import suppress
from socketserver import StreamRequestHandler, ThreadingTCPServer
from urllib.parse import parse_qsl

TIME, HTTP_TIME = "2024-01-01T00:00:00.000Z", "Mon, 01 Jan 2024 00:00:00 GMT"


class SyntheticSource(ThreadingTCPServer):
    """One bucket with `count` equal versions, `per_key` of them to a key. It checks no signature."""

    BUCKET, BODY = "synthetic", "x" * 64
    ETAG = f'"{hashlib.md5(BODY.encode()).hexdigest()}"'
    daemon_threads, request_queue_size = True, 256

    def __init__(self, count: int, per_key: int = 1, address: tuple[str, int] = ("127.0.0.1", 0)) -> None:
        super().__init__(address, _Handler)
        self.numbers, self.per_key = range(count), per_key
        self.url = f"http://{address[0]}:{self.server_address[1]}"
        self.credentials = {"SOURCE_ACCESS_KEY": "synthetic", "SOURCE_SECRET_KEY": "synthetic"}
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def close(self) -> None:
        self.shutdown()
        self.server_close()

    def key(self, number: int) -> str:
        return f"object-{number // self.per_key:09}"

    def respond(self, target: str) -> tuple[int, str, str]:
        """The status, further header lines, and the body."""
        path, _, text = target.partition("?")
        query = dict(parse_qsl(text, keep_blank_values=True))
        bucket, _, key = path[1:].partition("/")
        if key.startswith("object-") and set(query) == {"versionId"}:
            version = query["versionId"]
            return 200, f"ETag: {self.ETAG}\r\nLast-Modified: {HTTP_TIME}\r\nx-amz-version-id: {version}\r\n", self.BODY
        if not bucket:
            entry = f"<Bucket><Name>{self.BUCKET}</Name><CreationDate>{TIME}</CreationDate></Bucket>"
            return 200, "", f"<ListAllMyBucketsResult><Buckets>{entry}</Buckets></ListAllMyBucketsResult>"
        if "versions" in query:
            return 200, "", self.listing(query)
        if "list-type" in query:
            # A migration requests only the start of this listing, to identify the product.
            return 200, "", "<ListBucketResult><IsTruncated>false</IsTruncated></ListBucketResult>"
        if "versioning" in query:
            return 200, "", "<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>"
        status, code = (404, "NoSuchKey") if key and "tagging" not in query else (501, "NotImplemented")
        return status, "", f"<Error><Code>{code}</Code></Error>"

    def listing(self, query: dict[str, str]) -> str:
        prefix = query.get("prefix", "")
        first, end = (bisect_left(self.numbers, bound, key=self.key) for bound in (prefix, prefix + "~"))
        start = max(first, bisect_right(self.numbers, query.get("key-marker", ""), key=self.key))
        if marker := query.get("version-id-marker"):
            start = int(marker) + 1
        page = range(start, min(end, start + int(query.get("max-keys", 1000))))
        entries = "".join(
            f"<Version><Key>{self.key(number)}</Key><VersionId>{number}</VersionId>"
            f"<IsLatest>{str(number % self.per_key == 0).lower()}</IsLatest><LastModified>{TIME}</LastModified>"
            f"<ETag>{self.ETAG}</ETag><Size>{len(self.BODY)}</Size></Version>"
            for number in page
        )
        rest = "<IsTruncated>false</IsTruncated>"
        if page and page.stop < end:
            rest = (
                f"<IsTruncated>true</IsTruncated><NextKeyMarker>{self.key(page[-1])}</NextKeyMarker>"
                f"<NextVersionIdMarker>{page[-1]}</NextVersionIdMarker>"
            )
        return f"<ListVersionsResult><Name>{self.BUCKET}</Name>{rest}{entries}</ListVersionsResult>"


class _Handler(StreamRequestHandler):
    """Skips the request's headers, whose parsing would take most of the time."""

    server: SyntheticSource
    disable_nagle_algorithm = True

    def handle(self) -> None:
        with suppress(ConnectionError):
            while line := self.rfile.readline():
                method, target, _ = line.decode().split()
                while self.rfile.readline().strip():
                    pass
                status, headers, body = self.server.respond(target)
                head = f"HTTP/1.1 {status} S3\r\nx-amz-request-id: 1\r\n{headers}Content-Length: {len(body)}\r\n\r\n"
                self.wfile.write((head if method == "HEAD" else head + body).encode())
