"""In-memory imitations of how Cloudflare R2 and Google Cloud Storage deviate from S3 as sources of a migration.

Both decompress an object with `Content-Encoding: gzip` unless the request accepts gzip. They check no signature.
"""

import gzip
import hashlib
import itertools
import threading
from contextlib import suppress
from dataclasses import dataclass, field
from datetime import datetime, timezone
from email.utils import format_datetime
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import ClassVar
from urllib.parse import parse_qsl, quote, unquote, urlsplit

BUCKET = "hosted"
EPOCH = 1_700_000_000


@dataclass
class Generation:
    key: str
    number: int
    body: bytes
    headers: dict = field(default_factory=dict)
    deleted: int | None = None

    @property
    def etag(self):
        return f'"{hashlib.md5(self.body).hexdigest()}"'


def moment(number):
    return datetime.fromtimestamp(EPOCH + number, timezone.utc)


def error(status, code):
    return status, {}, f"<Error><Code>{code}</Code><Message>Refused.</Message></Error>".encode()


class R2:
    """One bucket, without versions or tags."""

    credentials: ClassVar = {"SOURCE_ACCESS_KEY": "unused", "SOURCE_SECRET_KEY": "unused-secret"}
    server_headers: ClassVar = {"Server": "cloudflare"}
    page_max = 1000

    def __init__(self):
        self.generations, self.is_versioned, self._numbers = [], False, itertools.count(1)
        self._server = ThreadingHTTPServer(("127.0.0.1", 0), type("Handler", (_Handler,), {"store": self}))
        self.url = f"http://127.0.0.1:{self._server.server_port}"

    def start(self):
        threading.Thread(target=self._server.serve_forever, args=(0.05,), daemon=True).start()

    def close(self):
        self._server.shutdown()
        self._server.server_close()

    def client(self):
        return None

    def put(self, key, body, **headers):
        self.delete(key)
        names = {name.replace("_", "-"): value for name, value in headers.items()}
        self.generations.append(Generation(key, next(self._numbers), body, names))
        return str(self.generations[-1].number)

    def delete(self, key):
        for one in self.generations:
            if one.key == key and one.deleted is None:
                one.deleted = next(self._numbers)

    def answer(self, path, query, headers):
        bucket, _, key = path.removeprefix("/").partition("/")
        if not bucket:
            entry = f"<Bucket><Name>{BUCKET}</Name><CreationDate>2024-01-01T00:00:00Z</CreationDate></Bucket>"
            return (
                200,
                {},
                f"<ListAllMyBucketsResult><Buckets>{entry}</Buckets></ListAllMyBucketsResult>".encode(),
            )
        if bucket != BUCKET:
            return error(404, "NoSuchBucket")
        if key:
            return self.read(key, query, headers)
        if "versioning" in query:
            status = "<Status>Enabled</Status>" if self.is_versioned else ""
            return 200, {}, f"<VersioningConfiguration>{status}</VersioningConfiguration>".encode()
        if "list-type" in query:
            return self.listing(query, [one for one in self.generations if one.deleted is None], "Contents")
        return self.subresource(query, headers)

    def subresource(self, _query, _headers):
        return error(501, "NotImplemented")

    def listing(self, query, generations, element, root="ListBucketResult"):
        prefix, delimiter = query.get("prefix", ""), query.get("delimiter")
        marker = query.get("continuation-token") or query.get("start-after") or query.get("key-marker", "")
        after = (marker, int(query.get("version-id-marker", 1 << 62)))
        entries = {}
        for one in sorted(generations, key=lambda one: (one.key, one.number)):
            if not one.key.startswith(prefix) or (one.key, one.number) <= after:
                continue
            folder, found, _ = one.key[len(prefix) :].partition(delimiter or "\0")
            if found:
                name = prefix + folder + found
                entries[name, ""] = f"<CommonPrefixes><Prefix>{quote(name)}</Prefix></CommonPrefixes>"
                continue
            fields = {
                "Key": quote(one.key),
                "LastModified": moment(one.number).isoformat(),
                "ETag": one.etag,
                "Size": len(one.body),
            }
            if element == "Version":
                fields |= {"VersionId": one.number, "IsLatest": str(one.deleted is None).lower()}
                fields |= {"DeletedTime": moment(one.deleted).isoformat()} if one.deleted else {}
            entries[one.key, one.number] = (
                f"<{element}>{''.join(f'<{n}>{v}</{n}>' for n, v in fields.items())}</{element}>"
            )
        page = list(entries)[: min(int(query.get("max-keys", 1000)), self.page_max)]
        tail = "<IsTruncated>false</IsTruncated>"
        if len(page) < len(entries):
            key, number = page[-1]
            tail = "<IsTruncated>true</IsTruncated>" + (
                f"<NextKeyMarker>{quote(key)}</NextKeyMarker><NextVersionIdMarker>{number}</NextVersionIdMarker>"
                if element == "Version"
                else f"<NextContinuationToken>{key}</NextContinuationToken>"
            )
        return (
            200,
            {},
            f"<{root}><EncodingType>url</EncodingType>{tail}{''.join(entries[name] for name in page)}</{root}>".encode(),
        )

    def find(self, key, _query):
        return next((one for one in self.generations if one.key == key and one.deleted is None), None)

    def describe(self, one):
        return {
            "ETag": one.etag,
            "Last-Modified": format_datetime(moment(one.number), usegmt=True),
            **one.headers,
        }

    def read(self, key, query, headers):
        if "tagging" in query:
            return self.tags()
        one = self.find(key, query)
        if not one:
            return error(404, "NoSuchKey")
        fields = self.describe(one)
        if fields.get("content-encoding") == "gzip" and "gzip" not in headers.get("accept-encoding", ""):
            del fields["content-encoding"]
            return 200, {**fields, "Transfer-Encoding": "chunked"}, gzip.decompress(one.body)
        if "range" not in headers:
            return 200, fields, one.body
        first, last = map(int, headers["range"].removeprefix("bytes=").split("-"))
        return (
            206,
            {**fields, "Content-Range": f"bytes {first}-{last}/{len(one.body)}"},
            one.body[first : last + 1],
        )

    def tags(self):
        return error(501, "NotImplemented")


class CloudStorage(R2):
    """It lists generations oldest first, has no delete markers, and names generations in its own way."""

    server_headers: ClassVar = {"Server": "UploadServer", "X-GUploader-UploadID": "1"}

    def answer(self, path, query, headers):
        if any(name.startswith("x-goog-") for name in headers):
            return error(400, "ExcessHeaderValues")
        return super().answer(path, query, headers)

    def subresource(self, query, headers):
        if "versions" not in query:
            return error(400, "InvalidArgument")
        is_interop = headers.get("x-amz-interop-list-objects-format") == "enabled"
        return self.listing(
            query, self.generations, "Version", "ListVersionsResult" if is_interop else "ListBucketResult"
        )

    def find(self, key, query):
        if "generation" not in query:
            return super().find(key, query)
        return next(
            (one for one in self.generations if (one.key, one.number) == (key, int(query["generation"]))),
            None,
        )

    def describe(self, one):
        encoding = one.headers.get("content-encoding", "identity")
        return {
            **super().describe(one),
            "x-goog-generation": one.number,
            "x-goog-stored-content-encoding": encoding,
        }

    def tags(self):
        return error(400, "InvalidArgument")


class _Handler(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True
    store = None

    def handle(self):
        with suppress(ConnectionError):
            super().handle()

    def do_GET(self):
        url, sent = urlsplit(self.path), {name.lower(): value for name, value in self.headers.items()}
        status, headers, body = self.store.answer(
            unquote(url.path), dict(parse_qsl(url.query, keep_blank_values=True)), sent
        )
        if "Transfer-Encoding" in headers:
            body = b"%x\r\n%s\r\n0\r\n\r\n" % (len(body), body)
        else:
            headers = {**headers, "Content-Length": len(body)}
        self.send_response_only(status)
        for header in {**self.store.server_headers, **headers}.items():
            self.send_header(*header)
        self.end_headers()
        if self.command == "GET":
            self.wfile.write(body)

    do_HEAD = do_GET

    def log_message(self, *_):
        pass
