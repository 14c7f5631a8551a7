"""A node takes over the volume of a MinIO in file-system mode.

The fixture was written by MinIO RELEASE.2019-03-27T22-35-21Z, with compression and a master key.
Its `expected.json` is what that release served.
"""

import fcntl
import hashlib
import json
import os
import shutil
import tarfile
from pathlib import Path

import pytest

from cluster import http_get, s3_client, wait_until
from takeover_case import TakeoverCase, contents, minio_files

FIXTURE = Path(__file__).resolve().parents[2] / "Fixtures/minio-2019-volume.tar.xz"
MASTER_KEY = {"MINIO_SSE_MASTER_KEY": "master:" + bytes(range(32)).hex()}


class FileSystem(TakeoverCase):
    def setUp(self):
        super().setUp()
        with tarfile.open(FIXTURE) as archive:
            archive.extractall(self.minio.directory)
        self.data = self.minio.data
        self.expected = json.loads((self.minio.directory / "expected.json").read_text())

    def served(self):
        def describe(bucket, key):
            response = self.new.get_object(Bucket=bucket, Key=key)
            found = response["ResponseMetadata"]["HTTPHeaders"]
            found["sha256"] = hashlib.sha256(response["Body"].read()).hexdigest()
            return {name: found.get(name) for name in self.expected.get(bucket, {}).get(key, ["etag"])}

        names = [bucket["Name"] for bucket in self.new.list_buckets()["Buckets"]]
        return {bucket: {key: describe(bucket, key) for key in contents(self.new, bucket)} for bucket in names}

    def rights(self, user):
        s3 = s3_client(self.cluster.endpoint, user, f"{user}-password", attempts=1)
        allowed = []
        for call in (s3.get_object, s3.put_object):
            try:
                call(Bucket="private", Key="zero" if call == s3.get_object else "written")
                allowed.append(call.__name__)
            except s3.exceptions.ClientError as error:
                self.assertEqual(error.response["ResponseMetadata"]["HTTPStatusCode"], 403)
        return allowed

    @pytest.mark.early
    def test_everything_across_a_kill(self):
        files = minio_files(self.data)
        self.prepare(**MASTER_KEY)
        self.node.start()
        wait_until("the copy has begun", lambda: "taking over" in self.node.log.read_text(), pause=0.002)
        self.restart()
        self.assertEqual(self.served(), self.expected)
        self.migrate("status", "--wait")
        self.assertIn("--delete-plain-files", self.migrate("reclaim", "--yes", code=1))
        self.assertEqual(minio_files(self.data), files)
        logged = [json.loads(line) for line in self.node.log.read_text().splitlines() if "not carried over" in line]
        self.assertEqual({line.get("setting", "").split(" ")[0] for line in logged}, {"compression"})

        self.assertTrue(self.migrate("reclaim", "--yes", "--delete-plain-files", "--json")["isComplete"])
        self.assertEqual([path.name for path in self.data.iterdir()], [".dstorage"])
        self.restart()
        self.assertEqual(self.served(), self.expected)
        self.assertEqual(self.new.head_object(Bucket="private", Key="parts", PartNumber=3)["ContentLength"], 4)
        self.assertEqual(http_get(self.node.address, "/public/a0"), (200, "a0"))
        self.assertEqual(http_get(self.node.address, "/private/zero")[0], 403)
        self.assertEqual(
            {user: self.rights(user) for user in ("reader", "writer", "disabled", "nopolicy")},
            {"reader": ["get_object"], "writer": ["get_object", "put_object"], "disabled": [], "nopolicy": []},
        )

    def test_refusals(self):
        self.prepare(**MASTER_KEY)
        with open(self.data / ".minio.sys/format.json") as held:
            fcntl.flock(held, fcntl.LOCK_SH)
            self.assertEqual(self.node.start().process.wait(60), 75)
        path = self.data / ".minio.sys/config/config.json"
        path.write_text(json.dumps(json.loads(path.read_text()) | {"worm": "on"}))
        self.assertEqual(self.node.start().process.wait(60), 78)
        self.assertIn("MINIO_WORM=off", self.node.tail(1))
        self.assertFalse(self.node.data.exists())

    def test_what_cannot_be_read_is_listed(self):
        (self.data / "public/link").symlink_to("/etc/passwd")
        os.mkfifo(self.data / "public/pipe")
        (self.data / ".minio.sys/buckets/public/a0/fs.json").write_text("{")
        (self.data / ".minio.sys/buckets/public/a.b/fs.json").write_text("")
        (self.data / "public/a-1").write_text("replaced by another program")
        self.take_over()
        encrypted = {'private/dir/encrypted & "quoted"', "private/parts-encrypted"}
        self.assertEqual(self.failures(), {"public/link", "public/a0", *encrypted})
        self.assertEqual(self.error(self.new.get_object, Bucket="public", Key="link"), 503)
        for key, body in {"a.b": b"a.b", "a-1": b"replaced by another program"}.items():
            self.assertEqual(self.new.get_object(Bucket="public", Key=key)["Body"].read(), body)

    def test_reclaim_keeps_what_other_programs_have_written(self):
        outside = self.minio.directory / "outside"
        outside.mkdir()
        (outside / "old").write_text("older than the take-over")
        late = shutil.copytree(outside, self.minio.directory / "late")
        backdated = self.minio.directory / "backdated"
        backdated.write_text("older too")
        self.take_over(**MASTER_KEY)
        self.migrate("status", "--wait")
        self.new.put_object(Bucket="public", Key="both", Body=b"written here")
        backdated.rename(self.data / "public/both")
        self.new.delete_object(Bucket="private", Key="zero")
        self.new.put_object(Bucket="private", Key="headers", Body=b"replaced here")
        (self.data / "private/headers").write_text("replaced there")
        (self.data / "public/a0").write_text("a0, and more")
        (self.data / "public/new").write_text("new")
        shutil.move(outside, self.data / "empty/moved")
        consent = ("reclaim", "--yes", "--delete-plain-files")
        self.assertIn("Nothing was deleted", self.migrate(*consent, code=1))
        self.migrate(*consent, "--accept-failures", code=2)
        left = {str(path.relative_to(self.data)) for path in minio_files(self.data) if ".minio.sys" not in path.parts}
        self.assertEqual(left, {"private/headers", "public/a0", "public/both", "public/new", "empty/moved/old"})
        # A new file changes the times of its directory in the way that a reclaim does.
        late = late.rename(self.data / "private/late")
        (late / "new").write_text("new")
        self.migrate(*consent, "--accept-failures", code=2)
        self.assertEqual(sorted(path.name for path in late.iterdir()), ["new", "old"])

    def test_reclaim_does_not_mistake_its_own_deletions_for_another_programs(self):
        many = {f"many/{number:03}": b"x" for number in range(100)}
        (self.data / "public/many").mkdir()
        for key, body in many.items():
            (self.data / "public" / key).write_bytes(body)
        self.take_over(**MASTER_KEY)
        self.migrate("status", "--wait")
        self.new.delete_object(Bucket="public", Key="many/099")
        self.assertTrue(self.migrate("reclaim", "--yes", "--delete-plain-files", "--json")["isComplete"])
