"""Signed S3 requests that no SDK would send, byte by byte."""

import http.client
import socket
import urllib.parse

from botocore.auth import S3SigV4Auth
from botocore.awsrequest import AWSRequest
from botocore.config import Config
from botocore.credentials import Credentials


class RawS3:
    def __init__(self, endpoint, access_key, secret_key, token=None):
        self.endpoint = endpoint
        self.place = urllib.parse.urlsplit(endpoint)
        self.signer = S3SigV4Auth(Credentials(access_key, secret_key, token), "s3", "us-east-1")

    def connect(self):
        return socket.create_connection((self.place.hostname, self.place.port), timeout=60)

    def head(self, method, target, headers=None, length=0):
        """The head of a request with an unsigned payload; a length of None sends no Content-Length."""
        request = AWSRequest(method, self.endpoint + target, headers=headers or {})
        request.context["client_config"] = Config(s3={"payload_signing_enabled": False})
        self.signer.add_auth(request)
        lines = [f"{method} {target} HTTP/1.1", f"Host: {self.place.netloc}"]
        lines += [] if length is None else [f"Content-Length: {length}"]
        lines += [f"{name}: {value}" for name, value in request.headers.items()]
        return ("\r\n".join(lines) + "\r\n\r\n").encode()

    def request(self, method, target, headers=None, body=b""):
        with self.connect() as connection:
            connection.sendall(self.head(method, target, headers, len(body)) + body)
            return response(connection, method)

    def chunked(self, method, target, pieces, headers=None):
        """Sends the pieces with chunked transfer encoding and no length."""
        with self.connect() as connection:
            headers = {"Transfer-Encoding": "chunked", **(headers or {})}
            connection.sendall(self.head(method, target, headers, None))
            for piece in [*filter(None, pieces), b""]:
                connection.sendall(b"%x\r\n%s\r\n" % (len(piece), piece))
            return response(connection)


def response(connection, method="GET"):
    """The next response, with its bytes in `body`."""
    result = http.client.HTTPResponse(connection, method=method)
    result.begin()
    result.body = result.read()
    return result
