"""One NODE_TYPE=all node on a volume of its own, for tests that fill it."""

import itertools
import os
import shutil
import subprocess
import unittest
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from botocore.exceptions import ClientError

from all_in_one import AllInOneCluster
from cluster import wait_until
from content import MIB, content

GB = 10**9
LARGE = content("large", 7 * MIB)
INLINE = content("inline", 8000)
BUCKET = "volume"


class VolumeCase(unittest.TestCase):
    """The volume is mounted in a mount namespace that ends with the test."""

    def setUp(self):
        if subprocess.run(["unshare", "--mount", "true"], check=False).returncode != 0:
            self.skipTest("needs the right to mount a file system")
        self.cluster = AllInOneCluster("volume", GARBAGE_GRACE="1s")
        self.node = self.cluster.nodes[0]
        self.mount_point = self.node.data.resolve()
        self.mount_point.mkdir()
        holder = self.enterContext(
            subprocess.Popen(
                ["unshare", "--mount", "sh", "-c", "echo && exec cat"],
                stdin=subprocess.PIPE, stdout=subprocess.PIPE,
            )
        )
        self.addCleanup(self.cluster.close)
        holder.stdout.readline()
        self.inside = ["nsenter", "--mount", "--wd", f"--target={holder.pid}"]
        self.disk = Path(f"/proc/{holder.pid}/root{self.mount_point}")
        self.node.command = self.inside + self.node.command
        self.node.environment["DATA_PATH"] = str(self.mount_point / "data")
        self.client = self.cluster.s3(attempts=1)

    def mount(self, *arguments):
        subprocess.run([*self.inside, "mount", *arguments, self.mount_point], check=True)

    def mount_ext4(self):
        if not (shutil.which("mkfs.ext4") and os.access("/dev/loop-control", os.W_OK)):
            self.skipTest("needs mkfs.ext4 and loop devices")
        image = self.cluster.directory / "volume.img"
        with image.open("wb") as file:
            file.truncate(GB)
        subprocess.run(["mkfs.ext4", "-q", image], check=True)
        self.mount("-o", "loop", image)

    def leave_free(self, free):
        """Other software takes the rest of the volume."""
        with (self.disk / "other").open("wb") as file:
            os.posix_fallocate(file.fileno(), 0, shutil.disk_usage(self.disk).free - free)

    def start(self):
        self.cluster.start()
        self.client.create_bucket(Bucket=BUCKET)
        wait_until("a healthy status", lambda: self.cluster.status_code() == 0)

    def capacity(self):
        return sum(node["capacityBytes"] for node in self.cluster.status()["nodes"])

    def put(self, key, body):
        """Whether it was stored. A refusal must say that the cluster is full."""
        try:
            self.client.put_object(Bucket=BUCKET, Key=key, Body=body)
        except ClientError as error:
            self.assertRegex(str(error), "SlowDown.*The cluster is full")
            return False
        return True

    def fill(self, body, prefix=""):
        """Writes until each of four clients is refused, and returns the stored keys."""

        def write(client):
            keys = (f"{prefix}{len(body)}-{client}-{number}" for number in range(GB // len(body)))
            return list(itertools.takewhile(lambda key: self.put(key, body), keys))

        with ThreadPoolExecutor(4) as pool:
            return [key for keys in pool.map(write, range(4)) for key in keys]

    def back_up(self):
        backup = self.cluster.dstnode("backup", "create", "--to", self.cluster.directory / "backups")
        self.assertEqual(backup.returncode, 0, backup.stderr)

    def check_full(self, keys, body):
        """Restarts, reads and deletes work, and the deleted space takes objects of any size."""
        self.assertGreater(shutil.disk_usage(self.disk).free, 32 * MIB)
        self.node.kill()
        self.cluster.start()
        for key in (keys[0], keys[-1]):
            self.assertEqual(self.client.get_object(Bucket=BUCKET, Key=key)["Body"].read(), body)
        for first in range(0, len(keys), 1000):
            objects = [{"Key": key} for key in keys[first : first + 1000]]
            deleted = self.client.delete_objects(Bucket=BUCKET, Delete={"Objects": objects})
            self.assertNotIn("Errors", deleted)
        wait_until("writes succeed", lambda: self.put("a", LARGE) and self.put("b", INLINE), 120)
        # The status reports a backup whose pin was released for space until there is a newer one.
        self.back_up()
        wait_until("a healthy status", lambda: self.cluster.status_code() == 0, 120)
