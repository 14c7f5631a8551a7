"""Runs cloud/up and cloud/down in a copy of cloud/, with the stand-ins on the PATH."""

import json
import shutil
import sys
from pathlib import Path

from up_case import CLOUD, UpCase, package_bytes

STAND_IN = f"""#!{sys.executable} -IS
import sys
sys.path.append({str(Path(__file__).resolve().parent)!r})
import up_stand_in_aws, up_stand_ins
up_stand_ins.main(aws=up_stand_in_aws.aws)
"""


def write_script(path, text):
    path.parent.mkdir(exist_ok=True)
    path.write_text(text)
    path.chmod(0o755)


class StandInCase(UpCase):
    def setUp(self):
        super().setUp()
        self.scripts = self.home / "checkout/cloud"
        shutil.copytree(CLOUD, self.scripts, ignore=shutil.ignore_patterns("tests", ".terraform*"))
        for name in ("aws", "gcloud", "az", "terraform"):
            write_script(self.bin / name, STAND_IN)
        if self.cloud != "aws":
            write_script(self.scripts / self.cloud / "roll", STAND_IN)
        self.gateway.version = lambda role: self.version_at(self.account["running"][role])
        self.file = self.home / "account.json"
        self.environment["ACCOUNT"] = str(self.file)
        account = {"id": "account-1", "vcpus": 32, "image": 1, "machines": 0, "applied": None}
        account |= {name: [] for name in ("calls", "failures", "rolled")}
        account |= {name: [] for name in ("services", "roles", "deleted")}
        account |= {name: {} for name in ("stores", "secrets", "packages", "groups", "disks")}
        account |= {"running": {}, "scaling_groups": {}, "consoles": {}}
        self.file.write_text(json.dumps(account | {"endpoint": self.gateway.url}))

    def up(self, *arguments: str, **expected: int) -> str:
        """The stand-in gateway never changes during a run, so a longer wait only delays a failure."""
        return super().up("--timeout=30", *arguments, **expected)

    @property
    def account(self):
        return json.loads(self.file.read_text())

    def change(self, **fields):
        self.file.write_text(json.dumps(self.account | fields))

    def secret(self, name):
        (secret,) = (item for key, item in self.account["secrets"].items() if name in key)
        return secret.get("value")

    def command_lines(self):
        return "\n".join(" ".join(call) for call in self.account["calls"])

    def fail_once(self, part, message="Error: injected"):
        self.change(failures=[[part, message, 1]])

    def deployed_version(self):
        return self.version_at(self.account["applied"]["deb_url"])

    def version_at(self, url: str) -> str:
        content = self.account["packages"][url].encode("latin-1")
        return next(
            version.partition("~")[0]
            for version in ("0.2.0", "0.2.1", "0.2.2", "0.2.0~git1.aaaaaaa", "0.2.0~git2.bbbbbbb")
            if content in (package_bytes(version), package_bytes(version, "arm64"))
        )

    def check_restore_guide_names_the_key(self) -> None:
        (name,) = (name for name in self.account["secrets"] if "encryption-key" in name)
        name = name.replace(self.record()["cluster"], "CLUSTER")
        self.assertIn(f"`{name}`", (CLOUD / "RESTORE.md").read_text())

    def check_empty(self):
        account = self.account
        kinds = ("stores", "secrets", "packages", "groups", "deleted")
        self.assertEqual({kind: account[kind] for kind in kinds if account[kind]}, {})
        self.assertEqual(account["machines"], 0)
        self.assertFalse(self.state.exists())
