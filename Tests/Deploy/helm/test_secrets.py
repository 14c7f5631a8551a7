"""What a release keeps through upgrades, rollbacks and reinstallation. No pod runs."""

from cluster import wait_until
from engine import CommandFailed
from release import CHART, NAME, ReleaseCase


class KeptState(ReleaseCase):
    def secrets(self):
        return self.secret(f"{NAME}-root") | self.secret(f"{NAME}-keys")

    def wait_for_claim(self, ordinal):
        wait_until("the claim exists", lambda: self.get(f"persistentvolumeclaims/data-{NAME}-{ordinal}"))

    def test_generated_secrets(self):
        """generated secrets survive a new chart version, a rollback and a reinstallation"""
        self.upgrade()
        first = self.secrets()
        self.assertEqual(len(set(first.values())), 4)
        self.wait_for_claim(0)
        self.helm("package", CHART, "--version=9.0.0", "--app-version=9.0.0", "--destination", self.directory)
        self.helm(
            "upgrade", "s3", self.directory / "dstorage-9.0.0.tgz", "--reuse-values", "--set=commonLabels.a=b"
        )
        self.assertEqual(self.secrets(), first)
        self.helm("rollback", "s3", "--no-hooks")
        self.helm("uninstall", "s3")
        self.upgrade()
        self.assertEqual(self.secrets(), first)

        offline = self.helm("template", "s3", CHART, "--show-only", "templates/secrets.yaml").stdout
        with self.assertRaisesRegex(CommandFailed, "immutable"):
            self.kubectl("apply", "-f", self.write("secrets.yaml", offline))
        self.assertEqual(self.secrets()["encryption-key"], first["encryption-key"])

        self.helm("uninstall", "s3")
        self.plane.request("DELETE", f"{self.api}/secrets/{NAME}-keys")
        with self.assertRaisesRegex(CommandFailed, "new keys cannot read its data"):
            self.upgrade()

    def test_refused_changes(self):
        """fewer copies, another claim template, and standalone over a cluster's claims are refused"""
        self.upgrade(mode="distributed")
        self.wait_for_claim(1)
        with self.assertRaisesRegex(CommandFailed, "cannot be lowered from 3 to 2"):
            self.upgrade(replicationFactor=2)
        with self.assertRaisesRegex(CommandFailed, "cascade=orphan"):
            self.upgrade(persistence={"size": "30Gi"})
        pod = wait_until("the pod exists", lambda: self.get(f"pods/{NAME}-0"))["metadata"]["uid"]
        self.kubectl("delete", "statefulset", NAME, "--cascade=orphan")
        self.upgrade("--no-hooks", persistence={"size": "30Gi"})
        self.assertEqual(self.get(f"pods/{NAME}-0")["metadata"]["uid"], pod)
        self.helm("uninstall", "s3")
        with self.assertRaisesRegex(CommandFailed, "left from a distributed release"):
            self.upgrade(mode="standalone")
