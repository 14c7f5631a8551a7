"""An HTTP proxy in front of a migration's source, which logs requests and injects faults.

    proxy = SourceProxy(source.url)
    fault = proxy.cut("GET /photos/large", after=1000, times=1)

A pattern is a regular expression that is searched in "METHOD /path?query", as sent. The first fault that matches applies.
"""

import re
import socket
import threading
from contextlib import closing, suppress
from dataclasses import dataclass, field
from http.client import HTTPConnection, HTTPException
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

from ports import free_ports

STALL_SECONDS_MAX = 600


@dataclass
class Fault:
    kind: str
    pattern: str
    times: int | None
    argument: object
    hits: int = 0
    ended: threading.Event = field(default_factory=threading.Event)

    def end(self):
        """It matches no more requests, and stalled responses continue."""
        self.ended.set()


class SourceProxy:
    """`target` is an http:// URL, and may be changed. `requests` lists "METHOD /path?query"."""

    def __init__(self, target):
        self.target, self.requests, self.connections = target, [], 0
        self._faults, self._sockets, self._lock = [], set(), threading.Lock()
        self._server = _Server(("127.0.0.1", free_ports(1)[0]), _Handler)
        self._server.proxy = self
        self.url = f"http://127.0.0.1:{self._server.server_port}"
        threading.Thread(target=self._server.serve_forever, args=(0.05,), daemon=True).start()

    @property
    def methods(self):
        return {request.split()[0] for request in self.requests}

    def matching(self, pattern):
        return [request for request in self.requests if re.search(pattern, request)]

    def fail(self, pattern, status=503, code="ServiceUnavailable", times=None, headers=None):
        """Responds with an S3 error, or with a web server's page if `code` is None."""
        body = f"<Error><Code>{code}</Code><Message>Injected.</Message></Error>" if code else "<html>Error</html>"
        kind = {"Content-Type": "application/xml", "x-amz-request-id": "1"} if code else {"Content-Type": "text/html"}
        return self._add("fail", pattern, times, (status, list((kind | (headers or {})).items()), body.encode()))

    def cut(self, pattern, after=None, times=None):
        """Closes the connection after so many bytes of the body, or else before the response."""
        return self._add("cut", pattern, times, after)

    def stall(self, pattern, after=None, times=None):
        """Holds the source's response, or its body from byte `after`, until the fault ends."""
        return self._add("stall", pattern, times, after)

    def corrupt(self, pattern, at=0, times=None):
        """Inverts one byte of the body."""
        return self.rewrite(
            pattern, lambda body: body[:at] + bytes(byte ^ 255 for byte in body[at:at + 1]) + body[at + 1:], times
        )

    def rewrite(self, pattern, change, times=None):
        """Sends `change(body)` as the body."""
        return self._add("rewrite", pattern, times, change)

    def refusal(self, _request, _headers):
        """A subclass returns a message to refuse the request with InvalidArgument."""

    def clear(self):
        for fault in self._faults:
            fault.end()

    def close(self):
        self.clear()
        self._server.shutdown()
        self._server.server_close()
        self.disconnect()

    def disconnect(self):
        """Breaks the open connections, as a crash of the source does."""
        for connection in list(self._sockets):
            with suppress(OSError):
                connection.shutdown(socket.SHUT_RDWR)

    def _add(self, *fields):
        self._faults.append(Fault(*fields))
        return self._faults[-1]

    def _record(self, request):
        with self._lock:
            self.requests.append(request)
            for fault in self._faults:
                if not fault.ended.is_set() and fault.hits != fault.times and re.search(fault.pattern, request):
                    fault.hits += 1
                    return fault
        return Fault("none", "", None, None)


class _Server(ThreadingHTTPServer):
    request_queue_size = 256


class _Handler(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def handle(self):
        proxy = self.server.proxy
        proxy.connections += 1
        proxy._sockets.add(self.connection)
        # Tests kill both sides. The other side then sees a closed connection.
        with suppress(OSError, HTTPException):
            super().handle()
        proxy._sockets.discard(self.connection)

    def forward(self):
        sent = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        if message := self.server.proxy.refusal(f"{self.command} {self.path}", self.headers):
            return 400, [], f"<Error><Code>InvalidArgument</Code><Message>{message}</Message></Error>".encode()
        with closing(HTTPConnection(self.server.proxy.target.removeprefix("http://"), timeout=120)) as source:
            source.putrequest(self.command, self.path, skip_host=True, skip_accept_encoding=True)
            for name, value in self.headers.items():
                source.putheader(name, value)
            source.endheaders(sent)
            response = source.getresponse()
            return response.status, response.getheaders(), response.read()

    def respond(self):
        fault = self.server.proxy._record(f"{self.command} {self.path}")
        status, headers, body = fault.argument if fault.kind == "fail" else self.forward()
        if fault.kind == "rewrite":
            body = fault.argument(body)
        if self.command == "HEAD":
            body = b""
        else:
            headers = [each for each in headers if each[0].lower() not in ("content-length", "transfer-encoding")]
            headers.append(("Content-Length", len(body)))
        lines = [f"HTTP/1.1 {status} Proxied", *(f"{name}: {value}" for name, value in headers), "", ""]
        head = "\r\n".join(lines).encode("latin-1")
        response, split = head + body, 0
        if fault.kind in ("cut", "stall") and fault.argument is not None:
            split = len(head) + fault.argument
            self.wfile.write(response[:split])
        if fault.kind == "cut":
            self.close_connection = True
            return
        if fault.kind == "stall":
            fault.ended.wait(STALL_SECONDS_MAX)
        self.wfile.write(response[split:])

    do_GET = do_HEAD = do_PUT = do_POST = do_DELETE = respond

    def log_message(self, *_):
        pass
