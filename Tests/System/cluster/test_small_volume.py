"""One NODE_TYPE=all node on a small or shared volume: its capacity, and what works when it is full."""

import shutil
import unittest

import pytest

from cluster import wait_until
from content import MIB
from volume_case import BUCKET, GB, INLINE, LARGE, VolumeCase


class SmallVolume(VolumeCase):
    @pytest.mark.early
    def test_large_objects(self):
        """objects take most of a 1 GB ext4 volume, and leave the catalogue its reserve"""
        self.mount_ext4()
        self.start()
        keys = self.fill(LARGE)

        # The node's free space is reported once a second, and uploads that were refused halfway return
        # theirs. So the first refusal can come a few objects early, and clients retry it.
        def is_full():
            keys.extend(self.fill(LARGE, prefix=f"after-{len(keys)}-"))
            self.assertGreater(len(keys) * len(LARGE), 0.7 * GB)
            self.assertIn("the cluster is full", self.cluster.dstnode("status").stdout)
            return True

        wait_until("the volume is full", is_full, 30, pause=0.5)
        self.assertGreater(shutil.disk_usage(self.disk).free, 65 * MIB)
        self.back_up()
        self.check_full(keys, LARGE)

    def test_no_space_to_open_the_chunks(self):
        """the node asks for space, not for its disk's replacement"""
        self.start()
        self.assertEqual(self.node.terminate(), 0)
        self.mount_point /= "data/storage/chunks"
        self.disk /= "data/storage/chunks"
        # Too little for the store's header, and for its index.
        for free in (0, 4096):
            self.mount("-t", "tmpfs", "-o", "size=1m", "tmpfs")
            self.leave_free(free)
            self.assertEqual(self.node.start().process.wait(60), 78)
            self.assertIn("free up space, and keep the disk", self.node.tail(1))
        # The index opens without its shared memory.
        self.mount("-t", "tmpfs", "-o", "size=1m", "tmpfs")
        self.leave_free(20480)
        self.node.start()
        wait_until("the report", lambda: "full" in str(self.cluster.status()["health"]["problems"]), 30)


class SharedVolume(VolumeCase):
    def test_inline_objects(self):
        """a volume that the catalogue has filled gets its space back"""
        self.mount_ext4()
        self.leave_free(270 * MIB)
        self.start()
        keys = self.fill(INLINE)
        self.assertGreater(len(keys) * len(INLINE), 50 * MIB)
        self.check_full(keys, INLINE)

    def test_capacity_follows(self):
        """the capacity follows other data and a larger volume, without a restart"""
        self.mount("-t", "tmpfs", "-o", "size=512m", "tmpfs")
        self.start()
        self.assertAlmostEqual(self.capacity(), 410 * MIB, delta=40 * MIB)
        self.leave_free(250 * MIB)
        wait_until("a lower capacity", lambda: 140 * MIB < self.capacity() < 185 * MIB)
        self.assertEqual(self.cluster.status_code(), 0)
        self.mount("-o", "remount,size=4g")
        wait_until("a higher capacity", lambda: self.capacity() > 3500 * MIB)
        self.assertTrue(all(self.put(f"k{number}", LARGE) for number in range(40)))

    def test_no_space_at_all(self):
        """after other software has taken every byte, the node still starts, reads and deletes"""
        self.mount("-t", "tmpfs", "-o", "size=300m", "tmpfs")
        self.start()
        self.assertTrue(self.put("old", LARGE))
        self.assertEqual(self.node.terminate(), 0)
        self.leave_free(0)
        self.cluster.start()
        self.assertEqual(self.client.get_object(Bucket=BUCKET, Key="old")["Body"].read(), LARGE)
        wait_until("a refusal", lambda: not self.put("new", INLINE))
        self.client.delete_object(Bucket=BUCKET, Key="old")
        (self.disk / "other").unlink()
        wait_until("writes succeed", lambda: self.put("new", LARGE))

    def test_too_small(self):
        self.mount("-t", "tmpfs", "-o", "size=100m", "tmpfs")
        self.assertNotEqual(self.node.start().process.wait(60), 0)
        self.assertIn("too little to start: free up space", self.node.tail(20))


if __name__ == "__main__":
    unittest.main()
