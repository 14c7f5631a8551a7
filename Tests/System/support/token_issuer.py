"""A small OIDC issuer on loopback that signs any claims, with the openssl command."""

import base64
import contextlib
import hashlib
import json
import secrets
import ssl
import subprocess
import tempfile
import threading
import time
import urllib.parse
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import Any

from certificates import Certificate

AUDIENCE = "dstorage"
# Those that both a new Keycloak realm and Entra ID define.
SCOPES = frozenset({"openid", "profile", "email", "offline_access"})


def base64url(data: bytes) -> str:
    return base64.urlsafe_b64encode(data).rstrip(b"=").decode()


def openssl(*arguments: str, data: bytes = b"") -> bytes:
    return subprocess.run(["openssl", *arguments], input=data, capture_output=True, check=True).stdout


def github_subject(owner: tuple[str, int], repository: tuple[str, int], branch: str) -> str:
    """Of a job in a repository created since 15 July 2026. Takes names with their IDs."""
    return f"repo:{owner[0]}@{owner[1]}/{repository[0]}@{repository[1]}:ref:refs/heads/{branch}"


class TokenIssuer:
    """`mode` is "up", "down" (503), "redirect" or "stall" (a body that never ends)."""

    def __init__(self, certificate: Certificate | None = None, port: int = 0, path: str = "") -> None:
        self.mode = "up"
        self.keys: list[dict[str, str]] = []
        self.requests: list[str] = []
        self.client_secret: str | None = None
        # Replaces members of the discovery document.
        self.discovery: dict[str, Any] = {}
        self.user_info: dict[str, Any] = {"sub": "alice"}
        self._codes: dict[str, tuple[dict[str, str], str]] = {}
        self._directory = tempfile.TemporaryDirectory(prefix="dst-issuer-")
        self._server = ThreadingHTTPServer(("127.0.0.1", port), type("Handler", (Handler,), {"issuer": self}))
        if certificate:
            context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
            context.load_cert_chain(certificate.chain, certificate.key)
            self._server.socket = context.wrap_socket(self._server.socket, server_side=True)
        self.name = f"127.0.0.1:{self._server.server_port}{path}"
        self.url = f"{'https' if certificate else 'http'}://{self.name}"
        self.rotate()
        threading.Thread(target=self._server.serve_forever, args=(0.05,), daemon=True).start()

    def close(self) -> None:
        self._server.shutdown()
        self._server.server_close()
        self._directory.cleanup()

    def rotate(self) -> None:
        """Signs with a new key from now on, and withdraws the old one."""
        self._key = f"{self._directory.name}/key.pem"
        openssl("genrsa", "-out", self._key, "2048")
        modulus = bytes.fromhex(openssl("rsa", "-in", self._key, "-noout", "-modulus").decode().split("=")[1])
        self.keys = [{"kty": "RSA", "kid": secrets.token_hex(4), "n": base64url(modulus), "e": "AQAB"}]

    def token(self, header: dict[str, Any] | None = None, **claims: Any) -> str:
        """A valid token, unless the arguments spoil it. None removes a claim."""
        now = int(time.time())
        parts = (
            {"alg": "RS256", "kid": self.keys[0]["kid"], **(header or {})},
            {"iss": self.url, "sub": "alice", "aud": AUDIENCE, "iat": now, "exp": now + 3600, **claims},
        )
        text = ".".join(
            base64url(json.dumps({k: v for k, v in part.items() if v is not None}).encode()) for part in parts
        )
        return f"{text}.{base64url(openssl('dgst', '-sha256', '-sign', self._key, data=text.encode()))}"

    def authorize(self, url: str, **claims: Any) -> dict[str, str]:
        """The query that a browser returns with after signing in at this authorization URL."""
        query = dict(urllib.parse.parse_qsl(urllib.parse.urlsplit(url).query))
        assert (query["response_type"], query["code_challenge_method"]) == ("code", "S256"), query
        if not SCOPES.issuperset(query["scope"].split()):
            description = f"Invalid scopes: {query['scope']}"
            return {"error": "invalid_scope", "error_description": description, "state": query["state"]}
        code = secrets.token_hex(8)
        claims = {"aud": query["client_id"], "nonce": query["nonce"], **claims}
        self._codes[code] = query, self.token(**claims)
        return {"code": code, "state": query["state"]}

    def redeem(self, form: dict[str, str], authorization: str | None) -> tuple[int, Any]:
        query, token = self._codes.pop(form["code"], ({}, ""))
        challenge = base64url(hashlib.sha256(form["code_verifier"].encode()).digest())
        if (query.get("code_challenge"), query.get("redirect_uri")) != (challenge, form["redirect_uri"]):
            return 400, {"error": "invalid_grant"}
        basic = base64.b64encode(f"{query['client_id']}:{self.client_secret}".encode()).decode()
        if authorization != (self.client_secret and f"Basic {basic}"):
            return 401, {"error": "invalid_client"}
        return 200, {"id_token": token, "access_token": "opaque", "token_type": "Bearer"}

    def document(self, name: str) -> Any:
        discovery = {"issuer": self.url, "jwks_uri": f"{self.url}/keys"}
        discovery |= {f"{n}_endpoint": f"{self.url}/{n}" for n in ("authorization", "token", "userinfo")}
        documents = {"openid-configuration": discovery | self.discovery, "keys": {"keys": self.keys}}
        return {**documents, "userinfo": self.user_info}.get(name)


class Handler(BaseHTTPRequestHandler):
    issuer: TokenIssuer

    def do_GET(self) -> None:
        document = self.issuer.document(self.path.rsplit("/", 1)[1])
        self.reply(200 if document else 404, document)

    def do_POST(self) -> None:
        form = dict(urllib.parse.parse_qsl(self.rfile.read(int(self.headers["Content-Length"])).decode()))
        self.reply(*self.issuer.redeem(form, self.headers["Authorization"]))

    def reply(self, status: int, document: Any) -> None:
        self.issuer.requests.append(self.path)
        body, mode = json.dumps(document).encode(), self.issuer.mode
        self.send_response({"down": 503, "redirect": 302}.get(mode, status))
        if mode == "redirect":
            self.send_header("Location", f"{self.issuer.url}/elsewhere")
        self.send_header("Content-Type", "application/json")
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        # A gateway hangs up on a response that is too slow or too large.
        with contextlib.suppress(ConnectionError):
            if mode == "stall":
                self.rfile.read(1)
            else:
                self.wfile.write(body)

    def log_message(self, *_: Any) -> None:
        pass
