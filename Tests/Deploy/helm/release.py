"""A test case with a Helm release named `s3`, in its own namespace at the restricted Pod Security level."""

import base64
import json
import os
import secrets
import unittest

from cluster import wait_until
from control_plane import control_plane
from engine import CHECKOUT

CHART = CHECKOUT / "charts/dstorage"
NAME = "s3-dstorage"


class ReleaseCase(unittest.TestCase):
    maxDiff = None
    control_plane = staticmethod(control_plane)

    def setUp(self):
        self.plane = self.control_plane()
        self.namespace = f"test-{secrets.token_hex(4)}"
        self.api = f"/api/v1/namespaces/{self.namespace}"
        self.directory = self.plane.directory / self.namespace
        self.directory.mkdir()
        # No node matches, so that no pod runs.
        self.values = {"nodeSelector": {"disk": "none"}}
        labels = {f"pod-security.kubernetes.io/{mode}": "restricted" for mode in ("enforce", "warn")}
        self.plane.request(
            "POST", "/api/v1/namespaces", {"metadata": {"name": self.namespace, "labels": labels}}
        )
        wait_until("the namespace is usable", lambda: self.get("serviceaccounts/default"), 120)

    def get(self, path):
        return self.plane.request("GET", f"{self.api}/{path}")

    def secret(self, name):
        return {
            key: base64.b64decode(text).decode() for key, text in self.get(f"secrets/{name}")["data"].items()
        }

    def create_secret(self, name, entries):
        self.plane.request("POST", f"{self.api}/secrets", {"metadata": {"name": name}, "stringData": entries})

    def write(self, name, text):
        path = self.directory / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text)
        return path

    def helm(self, *arguments, **options):
        return self.plane.run(os.environ["HELM"], "--namespace", self.namespace, *arguments, **options)

    def kubectl(self, *arguments, **options):
        return self.plane.run(
            self.plane.tools / "kubectl", "--namespace", self.namespace, *arguments, **options
        )

    def upgrade(self, *arguments, **changes):
        """Installs or upgrades. The changed values are kept if it succeeds."""
        values = self.write("values.json", json.dumps(self.values | changes))
        self.helm("upgrade", "--install", "s3", CHART, "--values", values, "--timeout=280s", *arguments)
        self.values |= changes
