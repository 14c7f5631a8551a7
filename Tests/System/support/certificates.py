"""A private CA and server certificates for tests, created with the openssl command."""

import os
import secrets
import socket
import ssl
import subprocess
from dataclasses import dataclass
from datetime import datetime, timedelta, timezone
from pathlib import Path

CONFIGURATION = """\
[ca]
default_ca = authority
[authority]
database = index.txt
new_certs_dir = .
rand_serial = yes
unique_subject = no
default_md = sha256
policy = policy
copy_extensions = copy
[policy]
commonName = supplied
[req]
distinguished_name = policy
"""
KEY_TYPES = {
    "ec": ["ec", "-pkeyopt", "ec_paramgen_curve:P-256"],
    "p521": ["ec", "-pkeyopt", "ec_paramgen_curve:P-521"],
    "ed25519": ["ed25519"],
    "rsa": ["rsa:2048"],
}
CA_EXTENSIONS = ["basicConstraints=critical,CA:TRUE", "keyUsage=critical,keyCertSign"]


@dataclass
class Certificate:
    """`chain` is a PEM file with the certificate, followed by those of intermediate CAs."""

    chain: Path
    key: Path
    expires: datetime

    @property
    def der(self) -> bytes:
        end = "-----END CERTIFICATE-----"
        return ssl.PEM_cert_to_DER_cert(self.chain.read_text().split(end)[0] + end)

    def install(self, chain: Path, key: Path) -> None:
        """Replaces the two files one after the other, each atomically."""
        for source, target in ((self.chain, chain), (self.key, key)):
            staged = target.with_name(target.name + ".new")
            staged.write_bytes(source.read_bytes())
            os.replace(staged, target)


class Authority:
    """A root CA, or an intermediate of `parent`. Clients trust the root's `file`."""

    def __init__(self, directory: Path, parent: "Authority | None" = None, days: float = 365):
        self.directory, self.parent = directory, parent
        directory.mkdir(parents=True)
        (directory / "openssl.cnf").write_text(CONFIGURATION)
        (directory / "index.txt").touch()
        self._own = self._create(parent, CA_EXTENSIONS, -30, days, "ec")
        self.file = self._own.chain

    def issue(
        self, names: str = "IP:127.0.0.1,DNS:localhost", days: float = 30, starts: float = -10,
        key_type: str = "ec", usage: str = "serverAuth",
    ) -> Certificate:
        """A certificate that is valid from `starts` to `days` days from now."""
        extensions = [f"subjectAltName={names}", f"extendedKeyUsage={usage}"]
        return self._create(self, extensions, starts, days, key_type)

    def context(self) -> ssl.SSLContext:
        return ssl.create_default_context(cafile=self.file)

    def served(self, address: str) -> bytes:
        """The verified certificate that a new connection to `host:port` gets, as DER."""
        host, port = address.rsplit(":", 1)
        with (
            socket.create_connection((host, int(port)), timeout=60) as plain,
            self.context().wrap_socket(plain, server_hostname=host) as connection,
        ):
            return connection.getpeercert(binary_form=True) or b""

    def _create(
        self, issuer: "Authority | None", extensions: list[str], starts: float, days: float,
        key_type: str,
    ) -> Certificate:
        name = secrets.token_hex(6)
        chain, key, request = (self.directory / f"{name}.{end}" for end in ("pem", "key", "csr"))
        self._openssl(
            "req", "-new", "-newkey", *KEY_TYPES[key_type], "-nodes", "-subj", f"/CN={name}",
            "-keyout", key, "-out", request,
            *(word for extension in extensions for word in ("-addext", extension)),
        )
        now = datetime.now(timezone.utc).replace(microsecond=0)
        first, last = (now + timedelta(seconds=round(d * 86400)) for d in (starts, days))
        signer: list[str | Path] = ["-selfsign", "-keyfile", key]
        if issuer:
            signer = ["-cert", issuer.file, "-keyfile", issuer._own.key]
        self._openssl(
            "ca", "-batch", "-notext", "-in", request, "-out", chain, *signer,
            "-startdate", f"{first:%Y%m%d%H%M%SZ}", "-enddate", f"{last:%Y%m%d%H%M%SZ}",
        )
        if issuer and issuer.parent:
            chain.write_text(chain.read_text() + issuer.file.read_text())
        return Certificate(chain, key, last)

    def _openssl(self, command: str, *arguments: str | Path) -> None:
        done = subprocess.run(
            ["openssl", command, "-config", "openssl.cnf", *arguments],
            cwd=self.directory, capture_output=True, text=True, timeout=120, check=False,
        )
        assert done.returncode == 0, done.stderr
