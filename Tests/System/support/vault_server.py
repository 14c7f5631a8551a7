"""A real Vault in dev mode on loopback, with the transit engine. scripts/test installs it."""

import json
import os
import re
import secrets
import shutil
import signal
import ssl
import subprocess
import tempfile
import unittest
import urllib.error
import urllib.request
from pathlib import Path

from cluster import scratch, wait_until
from ports import free_ports

VAULT = os.environ.get("VAULT_SERVER")
needs_vault = unittest.skipUnless(
    VAULT or os.environ.get("CI") == "true", "Vault is not installed: it needs micromamba"
)


def least_policy(*keys, mount="transit"):
    """The policy of docs/operate/vault.md."""
    rules = [(f"{mount}/{use}/{key}", "update") for key in keys for use in ("datakey/plaintext", "decrypt")]
    rules += [("auth/token/lookup-self", "read"), ("auth/token/renew-self", "update")]
    return "".join(f'path "{path}" {{ capabilities = ["{right}"] }}\n' for path, right in rules)


class VaultServer:
    POLICY = "dstorage"

    def __init__(self, https=False, mount="transit"):
        assert VAULT, "VAULT_SERVER is not set: micromamba is required where CI=true"
        self.directory = Path(tempfile.mkdtemp(prefix="dst-vault-", dir=scratch()))
        self.mount, self.root_token = mount, secrets.token_hex(16)
        address = f"127.0.0.1:{free_ports(1)[0]}"
        self.url = f"{'https' if https else 'http'}://{address}"
        self.ca_file = self.directory / "vault-ca.pem" if https else None
        # Clustering would listen on the next port too.
        configuration = self.directory / "vault.hcl"
        configuration.write_text('disable_clustering = true\nstorage "inmem" {}\n')
        command = [
            VAULT, "server", "-dev", "-dev-no-store-token", f"-dev-listen-address={address}",
            f"-dev-root-token-id={self.root_token}", f"-config={configuration}",
            *(["-dev-tls", f"-dev-tls-cert-dir={self.directory}"] if https else []),
        ]
        log = self.directory / "vault.log"
        with open(log, "wb") as output:
            self.process = subprocess.Popen(
                command, env={"HOME": str(self.directory), "PATH": os.environ["PATH"]},
                stdin=subprocess.DEVNULL, stdout=output, stderr=output,
            )

        def unseal_key():
            if self.process.poll() is not None:
                raise RuntimeError(f"Vault exited: {log.read_text()}")
            return re.search(r"Unseal Key: (\S+)\n", log.read_text())

        try:
            self._unseal_key = wait_until("Vault has started", unseal_key)[1]
            self.call("POST", f"sys/mounts/{mount}", type="transit")
        except BaseException:
            self.close()
            raise

    def call(self, method, path, /, **body):
        """A request with the root token."""
        request = urllib.request.Request(
            f"{self.url}/v1/{path}", json.dumps(body).encode() if body else None,
            {"X-Vault-Token": self.root_token, "Content-Type": "application/json"}, method=method,
        )
        context = ssl.create_default_context(cafile=self.ca_file) if self.ca_file else None
        opener = urllib.request.build_opener(
            urllib.request.ProxyHandler({}), urllib.request.HTTPSHandler(context=context)
        )
        try:
            with opener.open(request, timeout=30) as response:
                return json.loads(response.read() or "{}")
        except urllib.error.HTTPError as error:
            raise AssertionError(f"{method} {path}: {error.code} {error.read().decode()}") from None

    def create_key(self, name, **options):
        self.call("POST", f"{self.mount}/keys/{name}", **options)

    def configure_key(self, name, **options):
        self.call("POST", f"{self.mount}/keys/{name}/config", **options)

    def rotate(self, name):
        self.call("POST", f"{self.mount}/keys/{name}/rotate")

    def delete_key(self, name):
        self.configure_key(name, deletion_allowed=True)
        self.call("DELETE", f"{self.mount}/keys/{name}")

    def allow(self, *keys):
        """All tokens may use these keys and no others. A name may end in `*`."""
        self.call("PUT", f"sys/policies/acl/{self.POLICY}", policy=least_policy(*keys, mount=self.mount))

    def token(self, **options):
        created = self.call("POST", "auth/token/create", policies=[self.POLICY], no_default_policy=True, **options)
        return created["auth"]["client_token"]

    def settings(self, *keys):
        """For gateways that may use `keys`."""
        self.allow(*keys)
        return {
            "KMS_VAULT_URL": self.url, "KMS_VAULT_TOKEN": self.token(), "KMS_VAULT_CHECK_INTERVAL": "1s",
            **({"KMS_VAULT_MOUNT": self.mount} if self.mount != "transit" else {}),
            **({"KMS_VAULT_CA_FILE": str(self.ca_file)} if self.ca_file else {}),
        }

    def seal(self):
        self.call("PUT", "sys/seal")

    def unseal(self):
        self.call("PUT", "sys/unseal", key=self._unseal_key)

    def pause(self):
        self.process.send_signal(signal.SIGSTOP)

    def resume(self):
        self.process.send_signal(signal.SIGCONT)

    def close(self):
        self.process.kill()
        self.process.wait()
        shutil.rmtree(self.directory, ignore_errors=True)
