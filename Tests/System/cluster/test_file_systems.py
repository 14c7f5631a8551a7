"""A node on the file systems of a NAS, and the causes that it names when its directory cannot be used."""

import contextlib
import errno
import itertools
import mmap
import os
import re
import shlex
import shutil
import subprocess

from botocore.exceptions import BotoCoreError, ClientError

from all_in_one import AllInOneCluster
from cluster import wait_until
from content import MIB, content
from test_disks import DisksCase


class FileSystemCase(DisksCase):
    def setUp(self):
        self.use(AllInOneCluster("file-systems", GARBAGE_GRACE="1s"), "n1")
        self.mounts.enter(self.node)
        self.data = self.mounts.path("volume") / "data"
        self.node.environment["DATA_PATH"] = str(self.data)
        self.client = self.cluster.s3(attempts=1)

    def put(self, key, size=MIB):
        """Whether it was stored."""
        body = content(key, size)
        try:
            self.client.put_object(Bucket="disks", Key=key, Body=body)
        except ClientError as error:
            self.assertEqual(error.response["Error"]["Code"], "SlowDown")
            return False
        self.objects[key] = body
        return True

    def fill(self):
        """Writes until the node refuses."""
        self.assertFalse(all(self.put(f"fill-{len(self.objects)}") for _ in range(1000)))

    def wait_status(self, text):
        wait_until(
            f"'{text}' in the status", lambda: text in self.cluster.dstnode("status").stdout, pause=0.5
        )

    def advised_command(self):
        return shlex.split(re.search(r"`(.+?)`", self.node.tail(1))[1])


class Btrfs(FileSystemCase):
    def used(self):
        self.mounts.run("sync", "--file-system", self.mounts.path("volume"))
        return shutil.disk_usage(self.mounts.seen("volume")).used

    def subvolumes(self, *names):
        for name in names:
            self.mounts.run("btrfs", "-q", "subvolume", "create", self.mounts.path("volume") / name)
            self.mounts.plug(f"volume/{name}", name)
        self.mounts.give(self.node, *names)
        del self.node.environment["DATA_PATH"]

    def test_deleted_space_returns(self):
        self.mounts.format("volume", "btrfs", 500)
        self.start()
        self.fill()
        full = self.used()
        # Every segment keeps some chunks.
        gone = [key for number, key in enumerate(self.objects) if number % 5]
        deleted = sum(len(self.objects.pop(key)) for key in gone)
        self.assertGreater(deleted, 100 * MIB)
        self.client.delete_objects(Bucket="disks", Delete={"Objects": [{"Key": key} for key in gone]})

        def has_returned():
            # Chunks stay readable while they move.
            self.read()
            return full - self.used()

        wait_until("the space returns", lambda: has_returned() > 0.8 * deleted, 120, pause=1)
        for number in range(deleted // MIB // 2):
            wait_until("a write", lambda number=number: self.put(f"again-{number}"), pause=0.5)
        self.node.kill()
        self.cluster.start()
        self.read()
        self.ok("fsck", "--deep")

    def test_subvolumes_are_one_disk(self):
        self.mounts.format("volume", "btrfs", 1500)
        self.subvolumes("d1", "d2", "d3")
        self.refused("are on one file system, and would fail together")
        self.assertEqual(list(self.mounts.seen("volume").glob("*/*")), [])

        # A node that already has its data on them keeps starting.
        self.node.environment["REQUIRE_MOUNTS"] = "false"
        self.start()
        self.assertEqual(self.node.terminate(), 0)
        del self.node.environment["REQUIRE_MOUNTS"]
        self.cluster.start()
        self.wait_status("share one btrfs file system or ZFS pool: they count as 3 disks, but fail together")
        self.read()


class Causes(FileSystemCase):
    def test_a_read_only_disk_gives_its_objects_back(self):
        self.mounts.format("volume", "ext4", 400)
        self.start()
        self.assertTrue(self.put("inline", 500))
        self.mounts.turn_read_only("volume")
        with contextlib.suppress(BotoCoreError, ClientError):
            self.client.put_object(Bucket="disks", Key="refused", Body=bytes(MIB))
            self.fail("a write to a read-only disk was acknowledged")
        self.assertNotEqual(self.node.process.wait(120), 0)
        advice = f"the file system of {self.data} is read-only"
        self.assertIn(advice, self.node.tail(1))
        self.refused(advice)
        copy = self.cluster.directory / "copy"
        self.mounts.run(*self.advised_command(), self.data, copy)
        self.node.environment["DATA_PATH"] = str(copy)
        self.cluster.start()
        self.read()
        self.write()
        self.ok("fsck", "--deep")

    def test_exhausted_inodes(self):
        self.mounts.run("mount", "-t", "tmpfs", "-o", "size=400m,nr_inodes=500", "disk", self.data.parent)
        other = self.mounts.seen("volume") / "other"
        other.mkdir()
        names = itertools.count()

        def use_up():
            with self.assertRaises(OSError) as caught:
                for _ in range(500):
                    (other / str(next(names))).touch()
            self.assertEqual(caught.exception.errno, errno.ENOSPC)

        def release():
            for file in list(other.iterdir()):
                file.unlink()

        use_up()
        self.refused("has no free inodes")
        release()
        self.start()
        self.wait_healthy()

        def is_named():
            # The node frees an inode whenever it deletes a file of its own.
            use_up()
            return "has no free inodes" in self.cluster.dstnode("status").stdout

        wait_until("the status names the inodes", is_named, pause=0.5)
        self.fill()
        self.assertGreater(shutil.disk_usage(other).free, 200 * MIB)
        self.read()
        release()
        wait_until("writes resume", lambda: self.put("again"), pause=0.5)
        self.wait_healthy()
        self.read()

    def test_fuse_without_shared_maps(self):
        with self.mounts.pooled("branch", "volume", "cache.files=off"):
            if self.has_shared_maps():
                self.skipTest("needs a mergerfs or a kernel without shared maps for uncached files")
            self.refused("does not support shared memory maps")
        with self.mounts.pooled("branch", "volume", re.search(r"cache\.files=[\w-]+", self.node.tail(1))[0]):
            self.start()
            self.assertEqual(self.node.terminate(), 0)
            self.cluster.start()
            self.read()
            self.assertEqual(self.node.terminate(), 0)

    def has_shared_maps(self):
        probe = self.mounts.seen("volume") / "probe"
        probe.write_bytes(bytes(mmap.PAGESIZE))
        with probe.open("r+b") as file, contextlib.suppress(OSError), mmap.mmap(file.fileno(), 0):
            return True
        return False

    def test_files_of_another_user(self):
        # Without these capabilities, root is bound by permissions like any user.
        self.node.command[-2:-2] = ["setpriv", "--bounding-set=-dac_override,-dac_read_search,-fowner"]
        self.start()
        for pattern in (
            "storage/chunks/index.sqlite",
            "storage/chunks/segments/segment-*",
            "coordinator/raft-log/*.log",
            "coordinator/catalogue/system.sqlite",
        ):
            self.assertEqual(self.node.terminate(), 0)
            file = min(self.data.glob(pattern))
            os.chown(file, 12345, 12345)
            file.chmod(0o600)
            self.assertNotEqual(self.node.start().process.wait(60), 0)
            self.assertIn(f"{file} belongs to user 12345", self.node.tail(1))
            subprocess.run(self.advised_command(), check=True)
            self.cluster.start()
            self.read()
        self.wait_healthy()


class ServerFolders(FileSystemCase):
    def add_folders(self, directories):
        files = [directory / name / "file" for directory in directories for name in ("@eaDir", "#recycle")]
        for file in files:
            file.parent.mkdir(parents=True, exist_ok=True)
            file.write_text("the server's")
        return files

    def check_starts(self, *roots):
        files = self.add_folders(roots)
        self.start()
        self.assertEqual(self.node.terminate(), 0)
        self.add_folders([path for root in roots for path in root.rglob("[a-z]*") if path.is_dir()])
        self.cluster.start()
        self.read()
        self.wait_healthy()
        self.assertEqual({file.read_text() for file in files}, {"the server's"})

    def test_in_data_path(self):
        self.check_starts(self.data)

    def test_in_data_paths(self):
        del self.node.environment["DATA_PATH"]
        self.equip("d1", "d2")
        self.check_starts(self.mounts.seen("d1"), self.mounts.seen("d2"))
