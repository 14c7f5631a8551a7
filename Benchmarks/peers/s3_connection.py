"""A minimal S3 client that checks each response.

It shares the machine with the servers, and an SDK needs more CPU time for a small request than
they do. `dstnode bench` repeats one body, which Garage would store only once.
"""

import hashlib
import hmac
import os
import secrets
import socket
import ssl
import time
from collections.abc import Iterator
from dataclasses import dataclass
from functools import lru_cache
from itertools import count
from urllib.parse import quote, urlencode

KIB, MIB = 1 << 10, 1 << 20
HOST, REGION, BUCKET = "127.0.0.1", "us-east-1", "bench"
# Garage accepts only keys of this form.
ACCESS_KEY, SECRET_KEY = "GK" + secrets.token_hex(12), secrets.token_hex(32)

_SIGNED_AT = time.strftime("%Y%m%dT%H%M%SZ", time.gmtime())
_SCOPE = f"{_SIGNED_AT[:8]}/{REGION}/s3/aws4_request"
_POOL = os.urandom(129 * MIB)
_OFFSETS = count()

Pairs = tuple[tuple[str, str], ...]


class BenchError(Exception):
    """A failure that invalidates the run."""


@dataclass(frozen=True)
class Body:
    """Up to 128 MiB of a random pool. Each starts elsewhere, so that no two share a block."""

    offset: int
    size: int

    @staticmethod
    def new(size: int) -> "Body":
        return Body(next(_OFFSETS) % MIB, size)

    @property
    def content(self) -> memoryview:
        return memoryview(_POOL)[self.offset : self.offset + self.size]


@dataclass(frozen=True)
class Response:
    headers: dict[bytes, bytes]
    text: bytes


@lru_cache(maxsize=4096)
def _presigned(method: str, key: str, query: Pairs, headers: Pairs) -> str:
    names = ";".join(name for name, _ in headers)
    path = f"/{BUCKET}/{key}".rstrip("/")
    parameters = {
        "X-Amz-Algorithm": "AWS4-HMAC-SHA256",
        "X-Amz-Credential": f"{ACCESS_KEY}/{_SCOPE}",
        "X-Amz-Date": _SIGNED_AT,
        "X-Amz-Expires": "86400",
        "X-Amz-SignedHeaders": names,
    }
    encoded = urlencode(sorted([*parameters.items(), *query]), quote_via=quote)
    lines = "".join(f"{name}:{value}\n" for name, value in headers)
    canonical = f"{method}\n{path}\n{encoded}\n{lines}\n{names}\nUNSIGNED-PAYLOAD"
    digest = hashlib.sha256(canonical.encode()).hexdigest()
    signature = f"AWS4{SECRET_KEY}".encode()
    for text in [*_SCOPE.split("/"), f"AWS4-HMAC-SHA256\n{_SIGNED_AT}\n{_SCOPE}\n{digest}"]:
        signature = hmac.digest(signature, text.encode(), "sha256")
    return f"{path}?{encoded}&X-Amz-Signature={signature.hex()}"


class Connection:
    """One keep-alive connection to a port of this machine. It never retries."""

    def __init__(self, port: int, tls: ssl.SSLContext | None = None) -> None:
        self._host = f"{HOST}:{port}"
        self._socket = socket.create_connection((HOST, port), timeout=120)
        self._socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self._more = 0 if tls else socket.MSG_MORE
        if tls:
            self._socket = tls.wrap_socket(self._socket, server_hostname=HOST)
        self._reader = self._socket.makefile("rb", 64 * KIB)

    def close(self) -> None:
        self._reader.close()
        self._socket.close()

    def request(
        self, method: str, key: str, query: dict[str, str] | None = None,
        content: bytes | memoryview = b"",
    ) -> Response:
        headers = self._exchange(method, key, query or {}, content)
        return Response(headers, b"" if method == "HEAD" else b"".join(self._blocks(headers)))

    def copy(self, source: str, key: str) -> None:
        headers = self._exchange("PUT", key, {}, b"", (("x-amz-copy-source", f"/{BUCKET}/{source}"),))
        if b"<CopyObjectResult" not in (result := b"".join(self._blocks(headers))):
            raise BenchError(f"copying {source} failed: {result!r}")

    def verify(self, key: str, expected: Body, part: range | None = None) -> None:
        """Downloads an object, or a part of it, and compares every byte."""
        extra: Pairs = ()
        if part:
            extra = (("range", f"bytes={part[0]}-{part[-1]}"),)
            expected = Body(expected.offset + part.start, len(part))
        received = 0
        for block in self._blocks(self._exchange("GET", key, {}, b"", extra)):
            if not _POOL.startswith(block, expected.offset + received):
                raise BenchError(f"GET {key} returned wrong bytes")
            received += len(block)
        if received != expected.size:
            raise BenchError(f"GET {key} returned {received} of {expected.size} bytes")

    def _exchange(
        self, method: str, key: str, query: dict[str, str], content: bytes | memoryview, extra: Pairs = ()
    ) -> dict[bytes, bytes]:
        signed = (("host", self._host), *extra)
        head = f"{method} {_presigned(method, key, tuple(query.items()), signed)} HTTP/1.1\r\n"
        head += "".join(f"{name}: {value}\r\n" for name, value in signed)
        head += f"Content-Length: {len(content)}\r\n\r\n"
        self._socket.sendall(head.encode(), self._more if content else 0)
        if content:
            self._socket.sendall(content)
        status = self._reader.readline().decode().strip()
        headers = {}
        while line := self._reader.readline().strip():
            name, _, value = line.partition(b":")
            headers[name.lower()] = value.strip()
        if not status.startswith("HTTP/1.1 2"):
            detail = b"" if method == "HEAD" else next(self._blocks(headers), b"")
            raise BenchError(f"{method} {key} got {status or 'no response'}: {detail[:400]!r}")
        return headers

    def _blocks(self, headers: dict[bytes, bytes]) -> Iterator[bytes]:
        if headers.get(b"transfer-encoding") != b"chunked":
            yield from self._read(int(headers.get(b"content-length", 0)))
            return
        while size := int(self._reader.readline(), 16):
            yield from self._read(size)
            self._reader.readline()
        self._reader.readline()

    def _read(self, size: int) -> Iterator[bytes]:
        while size:
            block = self._reader.read(min(size, 256 * KIB))
            if not block:
                raise BenchError("the connection closed during a response")
            size -= len(block)
            yield block
