"""A stand-in for old releases of MinIO, which cannot be installed, with the faults of their listings."""

import base64
import hashlib
import json
import threading
from collections import Counter
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from urllib.parse import parse_qsl, unquote, urlsplit
from xml.sax.saxutils import escape

from ports import free_ports


def etag(key):
    return f'"{hashlib.md5(key.encode()).hexdigest()}"'


class Handler(BaseHTTPRequestHandler):
    protocol_version, wbufsize = "HTTP/1.1", -1

    def version_string(self):
        return "Minio/RELEASE.2019-03-27T22-35-21Z"

    def log_message(self, *_):
        pass

    def reply(self, status, text, headers=()):
        self.send_response(status)
        for name, value in {"Content-Length": len(text.encode()), **dict(headers)}.items():
            self.send_header(name, str(value))
        self.end_headers()
        if self.command == "GET":
            self.wfile.write(text.encode())

    def error(self, status, code):
        self.reply(status, f"<Error><Code>{code}</Code><Message>no</Message></Error>")

    def do_GET(self):
        store, url = self.server.store, urlsplit(self.path)
        store.requests.append(unquote(self.path))
        query = dict(parse_qsl(url.query, keep_blank_values=True))
        bucket, _, key = unquote(url.path)[1:].partition("/")
        if not bucket:
            entry = f"<Bucket><Name>{store.bucket}</Name></Bucket>"
            self.reply(200, f"<ListAllMyBucketsResult><Buckets>{entry}</Buckets></ListAllMyBucketsResult>")
        elif key == "admin/v3/datausageinfo" and store.count is not None:
            self.reply(200, json.dumps({"bucketsUsageInfo": {store.bucket: {"objectsCount": store.count}}}))
        elif bucket != store.bucket:
            self.error(404, "NoSuchBucket")
        elif key:
            self.object(key)
        elif "list-type" in query or "versions" in query and store.unversioned:
            self.listing(query)
        elif "policy" in query:
            self.error(409, "XMinioObjectExistsAsDirectory")
        elif "tagging" in query:
            self.reply(200, "<Tagging><TagSet><Tag><Key></Key><Value></Value></Tag></TagSet></Tagging>")
        else:
            self.error(501, "NotImplemented")

    do_HEAD = do_GET

    def object(self, key):
        if key not in self.server.store.keys:
            return self.error(404, "NoSuchKey")
        modified = f"Mon, 04 Mar 2019 05:06:{self.server.store.seconds[key]:02} GMT"
        headers = {"ETag": etag(key), "Last-Modified": modified, "Content-Type": "text/plain"}
        if "Range" not in self.headers:
            return self.reply(200, key, headers)
        first, last = map(int, self.headers["Range"].removeprefix("bytes=").split("-"))
        return self.reply(206, key[first:last + 1], {**headers, "Content-Range": f"bytes {first}-{last}/{len(key)}"})

    def listing(self, query):
        """A marker is plain text."""
        store, has_versions = self.server.store, "versions" in query
        token = base64.b64decode(query.get("continuation-token", "")).decode()
        after = token or query.get("start-after") or query.get("key-marker", "")
        keys = sorted(store.keys - store.unlisted - (store.unversioned if has_versions else set()))
        keys = [key for key in keys if key > after and key.startswith(query.get("prefix", ""))]
        page = keys[:min(5, int(query.get("max-keys", 1000)))]
        root, name = ("ListVersionsResult", "Version") if has_versions else ("ListBucketResult", "Contents")
        text = f"<IsTruncated>{str(page != keys).lower()}</IsTruncated>"
        if page != keys:
            text += f"<NextContinuationToken>{base64.b64encode(page[-1].encode()).decode()}</NextContinuationToken>"
        for key in page:
            modified = f"<LastModified>2019-03-04T05:06:{store.seconds[key]:02}.000Z</LastModified>"
            fields = f"<Key>{escape(key)}</Key>{modified}<Size>{len(key)}</Size><IsLatest>true</IsLatest>"
            text += f"<{name}>{fields}<ETag>{'' if store.omits_etags else etag(key)}</ETag></{name}>"
        self.reply(200, f"<{root}>{text}</{root}>")


class OldMinIO:
    """One bucket, whose objects hold their keys.

    `unlisted` keys are in no listing. With `unversioned` keys it lists versions, but not those.
    `count` is what its admin API reports. Raising a key's `seconds` writes it again.
    """

    def __init__(self, bucket, keys):
        self.bucket, self.keys, self.requests = bucket, set(keys), []
        self.unlisted, self.unversioned, self.count, self.omits_etags = set(), set(), None, False
        self.seconds = Counter()
        self.server = ThreadingHTTPServer(("127.0.0.1", free_ports(1)[0]), Handler)
        self.server.store = self
        self.url = f"http://127.0.0.1:{self.server.server_port}"
        threading.Thread(target=self.server.serve_forever, args=(0.05,), daemon=True).start()

    def close(self):
        self.server.shutdown()
        self.server.server_close()
