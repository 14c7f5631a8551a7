"""Some disks of a node are full, and the others are not."""

import os
import subprocess

from all_in_one import AllInOneCluster
from cluster import wait_until
from test_disks import FOUR, DisksCase


class FullDisks(DisksCase):
    ext4 = ()

    def setUp(self):
        self.use(AllInOneCluster("full-disks", ERASURE_CODING="2+2", GARBAGE_GRACE="1s"), "n1")
        for name, megabytes in zip(FOUR, self.sizes, strict=True):
            self.mounts.blank(name, megabytes, ext4=name in self.ext4)
        self.mounts.give(self.node, *FOUR)

    def fill(self, *names):
        for name in names:
            self.mounts.require_own(name)
            with (self.mounts.seen(name) / "filler").open("ab") as file:
                for size in ("1M", "1k"):
                    subprocess.run(["dd", "if=/dev/zero", f"bs={size}"], stdout=file, stderr=subprocess.DEVNULL, check=False)


class Restarts(FullDisks):
    # The largest disk and DATA_PATH hold a majority of the catalogue replicas.
    sizes = (2000, 300, 300, 300)

    def test_restarts(self):
        """disks without a free byte serve reads after each restart, and writes once they have space"""
        self.start()
        for stop in (self.node.kill, self.node.terminate, self.node.terminate):
            stop()
            self.fill(*FOUR[1:])
            self.cluster.start()
            wait_until("all disks serve", lambda: all(map(self.is_up, FOUR)))
            self.read()
            self.assertIn("the cluster is full", self.cluster.dstnode("status").stdout)
        for name in FOUR[1:]:
            (self.mounts.seen(name) / "filler").unlink()
        wait_until("a healthy status", lambda: self.cluster.status_code() == 0)
        self.write()
        self.node.kill()
        self.cluster.start()
        self.read()


class SmallBlocks(FullDisks):
    sizes = (2000, 2000, 2000, 300)
    ext4 = ("d4",)

    def test_start(self):
        """with blocks of 1 KiB, space for a part of SQLite's shared memory file does not crash the process"""
        self.start()
        self.node.terminate()
        disk = self.mounts.seen("d4")
        for file in disk.rglob("index.sqlite-shm"):
            file.unlink()
        (disk / "spare").write_bytes(bytes(20 << 10))
        for _ in range(3):
            self.fill("d4")
            self.mounts.run("sync", "-f", self.mounts.path("d4"))
        os.truncate(disk / "spare", 0)
        self.cluster.start()
        wait_until("all disks serve", lambda: all(map(self.is_up, FOUR)))
        self.read()


class SmallDisk(FullDisks):
    sizes = (2000, 2000, 2000, 300)

    def narrow(self):
        self.start()
        self.fill("d4")
        wait_until("d4 is full", lambda: "nearly full" in self.cluster.dstnode("status").stdout)
        self.ok("erasure", "set", "2+1")

    def test_conversion(self):
        """conversion writes to the other disks"""
        self.narrow()
        self.assertIn("converted so far: 2 chunks", self.ok("erasure", "--wait", "--timeout", "90s"))
        self.read()

    def test_drain(self):
        """the disk is drained while its fragments are converted"""
        self.narrow()
        self.ok("disk", "drain", self.name("d4"))
        self.ok("disk", "remove", self.name("d4"))
        self.read()
        self.ok("fsck", "--deep")
