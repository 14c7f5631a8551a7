"""Object stores in memory: the XML API of S3 and Cloud Storage, and Azure's block blobs.

`state["buckets"]` names the buckets or containers that exist. Listings have pages of two entries.
"""

import base64
import hashlib
import hmac
import re
from urllib.parse import quote, unquote
from xml.sax.saxutils import escape

PAGE_ENTRIES = 2
XML = {"Content-Type": "application/xml"}


def error(status, code):
    return status, XML, f"<Error><Code>{code}</Code><Message>refused</Message></Error>"


def is_signed(request, access_key, secret, region):
    """Whether the request has the Signature Version 4 of these credentials, token included."""
    found = re.fullmatch(
        rf"AWS4-HMAC-SHA256 Credential={access_key}/(\d+/{region}/s3/aws4_request), "
        r"SignedHeaders=(\S+x-amz-security-token), Signature=(\w+)",
        request.headers.get("authorization", ""))
    if not found:
        return False
    scope, names, signature = found.groups()
    query = "&".join(f"{k}={quote(v, safe='')}" for k, v in sorted(request.query.items()))
    headers = "".join(f"{name}:{request.headers[name]}\n" for name in names.split(";"))
    payload = hashlib.sha256(request.body).hexdigest()
    canonical = f"{request.method}\n{request.path}\n{query}\n{headers}\n{names}\n{payload}"
    digest = hashlib.sha256(canonical.encode()).hexdigest()
    text = "\n".join(("AWS4-HMAC-SHA256", request.headers["x-amz-date"], scope, digest))
    key = f"AWS4{secret}".encode()
    for part in (*scope.split("/"), text):
        key = hmac.digest(key, part.encode(), "sha256")
    return key.hex() == signature


class Store:
    missing = "NoSuchKey"

    def __init__(self, state):
        self.state = state
        state["buckets"] = []
        self.objects, self.parts = {}, {}

    def serves(self, request):
        return request.path.split("/")[1] in self.state["buckets"]

    def answer(self, request):
        name = unquote(request.path)
        md5 = base64.b64encode(hashlib.md5(request.body).digest()).decode()
        if request.headers.get("content-md5", md5) != md5:
            return error(400, "BadDigest")
        if request.method in ("PUT", "POST"):
            if "content-length" not in request.headers:
                return error(411, "MissingContentLength")
            return self.write(request, name)
        if name.count("/") == 1:
            return 200, XML, self.listing(request.query, name)
        if name not in self.objects:
            return error(404, self.missing)
        if request.method == "DELETE":
            del self.objects[name]
            return 204, {}, ""
        if "range" not in request.headers:
            return 200, {}, self.objects[name]
        first, last = map(int, request.headers["range"].removeprefix("bytes=").split("-"))
        return 206, {}, self.objects[name][first:last + 1]

    def page(self, bucket, prefix, after):
        """Names with their sizes, None for a directory; and the name to continue after."""
        entries = {}
        for name, body in self.objects.items():
            if name.startswith(f"{bucket}/{prefix}"):
                head, slash, _ = name[len(f"{bucket}/{prefix}"):].partition("/")
                entries[prefix + head + slash] = None if slash else len(body)
        names = sorted(name for name in entries if name > after)
        page = [(escape(name), entries[name]) for name in names[:PAGE_ENTRIES]]
        return page, page[-1][0] if len(names) > PAGE_ENTRIES else ""

    def write(self, request, name):
        raise NotImplementedError

    def listing(self, query, bucket):
        raise NotImplementedError


class Buckets(Store):
    """Like a bucket with a default retention, it refuses an upload without a digest."""

    def write(self, request, name):
        if request.method == "PUT" and "content-md5" not in request.headers:
            return error(400, "InvalidRequest")
        if "uploads" in request.query:
            return 200, XML, "<Result><UploadId>u+1</UploadId></Result>"
        if "partNumber" in request.query:
            etag = hashlib.md5(request.body).hexdigest()
            self.parts[name, etag] = request.body
            return 200, {"ETag": f'"{etag}"'}, ""
        if "uploadId" in request.query:
            etags = re.findall(r"<ETag>[^<]*?([0-9a-f]{32})", request.text())
            self.objects[name] = b"".join(self.parts.pop((name, etag)) for etag in etags)
            return 200, XML, "<CompleteMultipartUploadResult/>"
        self.objects[name] = request.body
        return 200, {}, ""

    def listing(self, query, bucket):
        page, token = self.page(bucket, query["prefix"], query.get("continuation-token", ""))
        entries = "".join(
            f"<CommonPrefixes><Prefix>{name}</Prefix></CommonPrefixes>" if size is None
            else f"<Contents><Key>{name}</Key><Size>{size}</Size></Contents>"
            for name, size in page)
        return (
            "<?xml version='1.0' encoding='UTF-8'?>"
            f"<ListBucketResult xmlns='http://doc.s3.amazonaws.com/2006-03-01'>{entries}"
            f"<IsTruncated>{'true' if token else 'false'}</IsTruncated>"
            f"<NextContinuationToken>{token}</NextContinuationToken></ListBucketResult>")


class Containers(Store):
    missing = "BlobNotFound"

    def answer(self, request):
        if not {"x-ms-version", "x-ms-date"} <= set(request.headers):
            return error(400, "MissingRequiredHeader")
        return super().answer(request)

    def write(self, request, name):
        if request.query.get("comp") == "block":
            self.parts[name, request.query["blockid"]] = request.body
        elif request.query.get("comp") == "blocklist":
            blocks = re.findall("<Latest>(.*?)</Latest>", request.text())
            self.objects[name] = b"".join(self.parts.pop((name, block)) for block in blocks)
        elif request.headers.get("x-ms-blob-type") == "BlockBlob":
            self.objects[name] = request.body
        else:
            return error(400, "MissingRequiredHeader")
        return 201, {}, ""

    def listing(self, query, bucket):
        page, marker = self.page(bucket, query.get("prefix", ""), query.get("marker", ""))
        entries = "".join(
            f"<BlobPrefix><Name>{name}</Name></BlobPrefix>" if size is None
            else f"<Blob><Name>{name}</Name><Properties><Content-Length>{size}</Content-Length>"
                 "</Properties></Blob>"
            for name, size in page)
        return (
            '\ufeff<?xml version="1.0" encoding="utf-8"?>'
            f'<EnumerationResults ContainerName="{bucket[1:]}"><Blobs>{entries}</Blobs>'
            + (f"<NextMarker>{marker}</NextMarker>" if marker else "<NextMarker />")
            + "</EnumerationResults>")
