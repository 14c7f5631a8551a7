"""A real OpenID Connect provider on loopback: Debian's glewlwyd, with its login page."""

import functools
import json
import secrets
import shutil
import sqlite3
import subprocess
import tempfile
import time
import urllib.error
import urllib.request
from contextlib import closing
from pathlib import Path
from urllib.parse import parse_qsl, urlencode, urlsplit

from ports import free_ports

ROOT = Path(__file__).resolve().parents[3]
PREFIX = ROOT / ".build/glewlwyd"
PUBLIC_CLIENT, CONFIDENTIAL_CLIENT, CLIENT_SECRET = "dstorage", "dstorage-confidential", "client-secret"
PASSWORD = "password"
MEDIA_TYPES = {
    ".html": "text/html",
    ".css": "text/css",
    ".js": "text/javascript",
    ".json": "application/json",
}
START_SECONDS = 60


@functools.cache
def install():
    subprocess.run(["bash", "-c", '. "$0" && install_glewlwyd', ROOT / "scripts/lib.sh"], check=True)


def signing_key():
    def openssl(*arguments, text=None):
        return subprocess.run(
            ["openssl", *arguments], input=text, check=True, capture_output=True, text=True
        ).stdout

    key = openssl("genrsa", "2048")
    return {"key": key, "cert": openssl("rsa", "-pubout", text=key)}


class NoRedirects(urllib.request.HTTPRedirectHandler):
    def redirect_request(self, *_):
        return None


class Session:
    """A user who is signed in at the provider."""

    def __init__(self, url, user):
        self.url = url
        handlers = urllib.request.ProxyHandler({}), urllib.request.HTTPCookieProcessor(), NoRedirects()
        self.opener = urllib.request.build_opener(*handlers)
        self.call("POST", "/auth/", {"username": user, "password": PASSWORD})

    def call(self, method, path, body=None):
        """Returns the response's JSON, or the target of a redirect."""
        data = None if body is None else json.dumps(body).encode()
        request = urllib.request.Request(f"{self.url}/api{path}", data, {"Content-Type": "application/json"})
        request.method = method
        try:
            with self.opener.open(request, timeout=60) as response:
                return json.loads(response.read() or "null")
        except urllib.error.HTTPError as error:
            with error:
                assert error.code == 302, f"glewlwyd: {method} {path}: {error.code} {error.read()}"
                return error.headers["Location"]


class OIDCProvider:
    """`OIDCProvider({"alice": ["admins"]}, [redirect_uri]).start()`, and `close()` in the end.

    ID tokens are signed with RS256, and carry `groups`, `preferred_username` and `email`; `sub` is random.
    Every user has the password PASSWORD and has consented to both clients. Codes need PKCE with S256.
    """

    def __init__(self, users=None, redirect_uris=()):
        (self.port,) = free_ports(1)
        self.url = f"http://127.0.0.1:{self.port}"
        self.issuer = self.url + "/api/oidc"
        self.redirect_uris = [*redirect_uris, self.url + "/callback"]
        self.directory = Path(tempfile.mkdtemp(prefix="dstorage-oidc-"))
        self._users, self._sessions, self._process = users or {}, {}, None

    def start(self):
        try:
            install()
            self._write_files()
            self.resume()
            self._add_plugin()
            self.add_client(PUBLIC_CLIENT)
            self.add_client(CONFIDENTIAL_CLIENT, CLIENT_SECRET)
            for name, groups in self._users.items():
                self.add_user(name, groups)
        except BaseException:
            self.close()
            raise
        return self

    def stop(self):
        """The provider is down until `resume`."""
        if self._process:
            self._process.kill()
            self._process.wait()

    def resume(self):
        log = self.directory / "log"
        with log.open("ab") as output:
            command = [PREFIX / "usr/bin/glewlwyd", "-c", self.directory / "conf"]
            self._process = subprocess.Popen(command, stdout=output, stderr=output)
        deadline = time.monotonic() + START_SECONDS
        while True:
            try:
                self._admin = Session(self.url, "admin")
                return
            except OSError:
                assert self._process.poll() is None and time.monotonic() < deadline, log.read_text()
                time.sleep(0.05)

    def close(self):
        self.stop()
        shutil.rmtree(self.directory)

    def add_client(self, name, secret=None):
        client = {
            "client_id": name,
            "name": name,
            "confidential": bool(secret),
            "redirect_uri": self.redirect_uris,
            "authorization_type": ["code", "id_token"],
            "scope": [],
        }
        if secret:
            client |= {
                "password": secret,
                "token_endpoint_auth_method": ["client_secret_basic", "client_secret_post"],
            }
        self._admin.call("POST", "/client/", client)

    def add_user(self, name, groups=()):
        user = {
            "username": name,
            "password": PASSWORD,
            "email": f"{name}@example.com",
            "groups": list(groups),
        }
        self._admin.call("POST", "/user/", {**user, "scope": ["openid", "g_profile"]})
        self._sessions[name] = Session(self.url, name)
        for client in (PUBLIC_CLIENT, CONFIDENTIAL_CLIENT):
            self._sessions[name].call("PUT", f"/auth/grant/{client}", {"scope": "openid"})

    def authorize(self, user, **parameters):
        """Sends an authorization request as `user`, and returns the parameters of the redirect."""
        defaults = {
            "client_id": PUBLIC_CLIENT,
            "redirect_uri": self.redirect_uris[0],
            "response_type": "code",
        }
        query = urlencode({**defaults, "scope": "openid", "nonce": secrets.token_hex(16), **parameters})
        target = urlsplit(self._sessions[user].call("GET", f"/oidc/auth?{query}&g_continue"))
        return dict(parse_qsl(target.fragment or target.query))

    def id_token(self, user, client=PUBLIC_CLIENT):
        return self.authorize(user, client_id=client, response_type="id_token")["id_token"]

    def rotate_key(self):
        """Replaces the signing key. The old one leaves the key set."""
        self.configure(signing_key())

    def set_token_lifetime(self, seconds):
        self.configure({"access-token-duration": seconds})

    def configure(self, parameters):
        """Changes parameters of glewlwyd's OIDC plugin."""
        self._plugin["parameters"] |= parameters
        self._admin.call("PUT", "/mod/plugin/oidc", self._plugin)
        self._admin.call("PUT", "/mod/plugin/oidc/reset")

    def _write_files(self):
        # glewlwyd serves no symbolic links that leave its folder.
        pages = self.directory / "webapp"
        shutil.copytree(
            "/usr/share/glewlwyd/webapp", pages, ignore=shutil.ignore_patterns("config.json", "*.map")
        )
        shutil.copy("/usr/share/glewlwyd/templates/config.json", pages)
        with closing(sqlite3.connect(self.directory / "db")) as database:
            schema = PREFIX / "usr/share/dbconfig-common/data/glewlwyd/install/sqlite3"
            database.executescript("PRAGMA synchronous = OFF;" + schema.read_text())
        modules = {"user": "user", "client": "client", "user_auth_scheme": "scheme", "plugin": "plugin"}
        settings = {
            "port": self.port,
            "bind_address": "127.0.0.1",
            "external_url": self.url,
            "login_url": "login.html",
            "api_prefix": "api",
            "static_files_path": f"{pages}/",
            "log_mode": "console",
            "log_level": "DEBUG",
            "cookie_secure": 0,
            "session_key": f"SESSION_{self.port}",
            "admin_scope": "g_admin",
            "profile_scope": "g_profile",
            "hash_algorithm": "SHA512",
            **{
                f"{kind}_module_path": f"{PREFIX}/usr/lib/glewlwyd/{folder}"
                for kind, folder in modules.items()
            },
        }
        types = ", ".join(
            f'{{extension="{suffix}"; mime_type="{name}"}}' for suffix, name in MEDIA_TYPES.items()
        )
        lines = [f"{name}={json.dumps(value)}" for name, value in settings.items()]
        lines += [
            f"static_files_mime_types=({types})",
            f'database={{type="sqlite3"; path="{self.directory}/db"}}',
        ]
        (self.directory / "conf").write_text("\n".join(lines) + "\n")

    def _add_plugin(self):
        for kind, attribute in ("user", "groups"), ("client", "token_endpoint_auth_method"):
            module = self._admin.call("GET", f"/mod/{kind}/database")
            module["parameters"]["data-format"][attribute] = {"multiple": True, "read": True, "write": True}
            module["parameters"]["pbkdf2-iterations"] = 1000
            self._admin.call("PUT", f"/mod/{kind}/database", module)
            self._admin.call("PUT", f"/mod/{kind}/database/reset")
        scope = self._admin.call("GET", "/scope/openid")
        self._admin.call("PUT", "/scope/openid", {**scope, "password_required": True})
        claims = {"groups": "groups", "preferred_username": "username"}
        parameters = {
            "iss": self.issuer,
            "jwt-type": "rsa",
            "jwt-key-size": "256",
            **signing_key(),
            "access-token-duration": 3600,
            "refresh-token-duration": 3600,
            "code-duration": 600,
            "auth-type-code-enabled": True,
            "auth-type-id-token-enabled": True,
            **{
                f"auth-type-{kind}-enabled": False
                for kind in ("token", "none", "password", "client", "refresh")
            },
            "pkce-allowed": True,
            "pkce-required": True,
            "jwks-show": True,
            "subject-type": "public",
            "email-claim": "mandatory",
            "claims": [
                {"name": name, "user-property": source, "type": "string", "mandatory": True}
                for name, source in claims.items()
            ],
        }
        self._plugin = {"module": "oidc", "name": "oidc", "display_name": "OIDC", "parameters": parameters}
        self._admin.call("POST", "/mod/plugin/", self._plugin)
