"""Runs the commands of docs/minio/migrate.md, and checks the names in the pages on MinIO."""

import os
import re
import shutil
import subprocess
import unittest
from pathlib import Path

import pytest

import minio_sample as sample
from bucket_record import object_listing, record
from cluster import DSTNODE, http_get, s3_client
from migration_case import MigrationCase, put_parts

DOCS = Path(__file__).resolve().parents[3] / "docs"
GUIDE = (DOCS / "minio/migrate.md").read_text()
PAGES = "".join(page.read_text() for page in sorted((DOCS / "minio").glob("*.md")))
COPY_FIRST = ["Prepare", "Start the copy", "Import the users", "Copy first, then switch", "Finish"]
SWITCH_FIRST = ["Prepare", "Start the copy", "Import the users", "Switch first", "Roll back"]


def scripts():
    """The shell commands under each heading."""
    pieces = re.split(r"(?m)^##+ (?:\d\. )?(.+)$", GUIDE)
    found = {
        heading: "".join(re.findall(r"(?ms)^```sh\n(.*?)^```", text))
        for heading, text in zip(pieces[1::2], pieces[2::2])
    }
    return {heading: script for heading, script in found.items() if script}


class GuideCase(MigrationCase):
    def setUp(self):
        sample.add_users(self.source, self.source_bucket("photos"))
        self.source.mc("anonymous", "set", "download", "source/photos")
        for key in ("deleted", "kept", "replaced"):
            self.old.put_object(Bucket="photos", Key=key, Body=b"old", Tagging="a=b")
        self.application = s3_client(self.cluster.endpoint, *sample.SERVICE_ACCOUNT)
        self.home = self.cluster.directory / "home"
        self.home.mkdir()
        (self.home / "dstnode").symlink_to(Path(shutil.which(DSTNODE)).resolve())
        (self.home / "mc").symlink_to(os.environ["MINIO_CLIENT"])
        self.exports = []

    def follow(self, *headings):
        """Runs these sections as in one shell."""
        script = "\n".join([*self.exports, *(scripts()[heading] for heading in headings)])
        self.exports = re.findall(r"(?m)^export .*", script)
        environment = {
            "PATH": f"{self.home}:{os.environ['PATH']}", "HOME": str(self.home), "MC_UPDATE": "off",
            "OLD_URL": self.source.url, "OLD_USER": self.source.access_key, "OLD_PASSWORD": self.source.secret_key,
            "NEW_URL": self.cluster.endpoint, "NEW_USER": self.cluster.access_key,
            "NEW_PASSWORD": self.cluster.secret_key, "READER_PASSWORD": "a-new-password",
        }
        done = subprocess.run(
            ["bash", "-euxc", script], env=environment, cwd=self.home, stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=300, check=False,
        )
        self.assertEqual(done.returncode, 0, done.stdout)


class CopyFirst(GuideCase):
    def test_the_read_only_key_carries_everything_over(self):
        sample.fill_locked(self.old, "locked")
        sample.fill_expiring(self.old, "expiring")
        put_parts(self.old, "locked", "parts", [b"part"], ChecksumAlgorithm="SHA256", Tagging="c=d")
        self.follow(*COPY_FIRST)
        self.assertEqual([bucket["omissions"] for bucket in self.status()["buckets"]], [[], [], []])
        with self.refused("AccessDenied"):
            self.source.client("migration", "a-new-password").delete_object(Bucket="photos", Key="kept")
        expected = {bucket: record(self.old, bucket) for bucket in ("photos", "locked")}
        self.source.kill()
        for bucket, entries in expected.items():
            self.assert_same(bucket, entries)
        self.assertEqual(self.new.get_bucket_lifecycle_configuration(Bucket="expiring")["Rules"][0]["ID"], "logs")
        self.application.put_object(Bucket="photos", Key="added", Body=b"new")
        self.assertEqual(http_get(self.cluster.nodes[0].address, "/photos/added"), (200, "new"))


@pytest.mark.early
class SwitchFirst(GuideCase):
    def test_a_rollback_keeps_what_clients_changed(self):
        self.follow(*SWITCH_FIRST[:-1])
        self.migrate("pause")
        self.old.put_object(Bucket="photos", Key="not-copied", Body=b"old")
        for key in ("added", "replaced"):
            self.application.put_object(Bucket="photos", Key=key, Body=b"new")
        self.application.delete_object(Bucket="photos", Key="deleted")
        untouched = object_listing(self.old, "photos", Prefix="kept")
        self.follow(SWITCH_FIRST[-1])
        self.assertEqual(object_listing(self.old, "photos", Prefix="kept"), untouched)
        keys = [entry["Key"] for entry in object_listing(self.old, "photos")]
        self.assertEqual(
            {key: self.old.get_object(Bucket="photos", Key=key)["Body"].read() for key in keys},
            {"added": b"new", "deleted": b"old", "kept": b"old", "not-copied": b"old", "replaced": b"new"},
        )
        self.assertEqual(self.status()["state"], "cancelled")


class Names(unittest.TestCase):
    """Other tests compare the CLI and configuration references with the binary."""

    def spans(self, text):
        return re.findall(r"`([^`]+)`", re.sub(r"(?ms)^```.*?^```", "", text))

    def test_every_script_is_run(self):
        self.assertEqual(set(scripts()), {*COPY_FIRST, *SWITCH_FIRST})

    def test_commands_and_flags_exist(self):
        reference = (DOCS / "reference/cli.md").read_text()
        for group, flags in re.findall(r"(?m)^#+ (.+ flags)\n((?:(?!#).*\n)*)", reference):
            reference = reference.replace(f"[{group.lower()}]", flags)
        pieces = re.split(r"(?m)^#+ `?(dstnode[^`\n]*)`?$", reference)
        helps = dict(zip(pieces[1::2], pieces[2::2]))
        commands = [span for span in self.spans(PAGES) if span.startswith("dstnode ")]
        self.assertGreater(len(commands), 30)
        for command in commands:
            with self.subTest(command):
                name = re.match(r"dstnode( [a-z][a-z-]*)*", command)[0]
                self.assertIn(name, list(helps))
                for flag in re.findall(r"--[\w-]+", command):
                    self.assertIn(flag, re.findall(r"--[\w-]+", helps[name]))

    def test_settings_exist(self):
        known = self.spans((DOCS / "reference/configuration.md").read_text())
        # Two settings that only `dstnode settings set` takes, and a storage class.
        known += ["BLOCK_PUBLIC_ACCESS", "DEFAULT_OBJECT_OWNERSHIP", "STANDARD"]
        names = set(re.findall(r"`(?!MINIO_|MC_|SSL_|OLD_|NEW_|READER_|SOURCE_)([A-Z][A-Z0-9_]+)[`=]", PAGES))
        self.assertGreater(len(names), 20)
        self.assertEqual(names - set(known), set())
