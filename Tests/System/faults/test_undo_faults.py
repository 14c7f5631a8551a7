"""The undo history under crashes, full disks and lost copies."""

import json
import os
import shutil
import subprocess
import threading
import time
from concurrent.futures import ThreadPoolExecutor

from all_in_one import AllInOneCluster
from chunk_counts import wait_for_chunks
from cluster import DSTNODE, Cluster, wait_until
from cluster_case import OwnClusterCase
from content import MIB, content
from rollback import put_many
from targets import run
from undo_case import instant, keys, state, undo
from volume_case import BUCKET, LARGE, VolumeCase


class Crashes(OwnClusterCase):
    def start_undo(self, *arguments):
        """Returns once the command has begun to change objects."""
        command = [DSTNODE, "undo", *arguments, "--yes"]
        process = subprocess.Popen(command, env=self.cluster.client_environment(), stdout=subprocess.PIPE, text=True)
        self.addCleanup(process.stdout.close)
        self.addCleanup(process.wait)
        self.addCleanup(process.kill)
        while not process.stdout.readline().startswith(f"{self.count} objects to"):
            self.assertIsNone(process.poll())
        return process

    def crash(self):
        self.cluster.kill_all()
        self.cluster.start()

    def test_accidents(self):
        """with default settings, one command undoes `aws s3 rb --force` or an overwrite of every object"""
        self.count = int(os.environ.get("ACCIDENT_OBJECTS", "1200"))
        self.cluster = AllInOneCluster("undo-accidents").start()
        s3, names = self.cluster.s3(), [f"photo-{number:05}" for number in range(self.count)]
        s3.create_bucket(Bucket="photos")
        put_many(self.cluster, "photos", names[::2], size=9000)
        put_many(self.cluster, "photos", names[1::2], size=100)
        before = state(s3, "photos")
        removal = [shutil.which("aws"), "s3", "rb", "--force", "s3://photos"]
        subprocess.run(removal, env=self.cluster.client_environment(), stdout=subprocess.DEVNULL, check=True)
        self.crash()
        restore = self.start_undo("restore", "photos", "--since", "1h")
        self.crash()
        self.assertEqual(restore.wait(120), 0)
        self.assertEqual(keys(s3, "photos"), names)

        # The age would mean a time after the overwrites if the second run took it anew.
        time.sleep(1)
        began = time.time()
        put_many(self.cluster, "photos", names, size=50)
        age = f"{round((time.time() - began + 0.5) * 1000)}ms"
        rewind = self.start_undo("rewind", "photos", "--at", age)
        wait_until("the first change", lambda: s3.head_object(Bucket="photos", Key=names[0])["ContentLength"] != 50, pause=0)
        rewind.kill()
        self.crash()
        if unfinished := undo(self.cluster, "list", "photos/none")["bucket"].get("unfinished"):
            self.assertIn(unfinished, str(self.cluster.status()["notes"]))
            undo(self.cluster, "rewind", "photos", "--at", age)
        self.assertEqual(state(s3, "photos"), before)
        self.assertNotIn("undo", str(self.cluster.status().get("notes")))
        run(self.cluster, "fsck", "--deep")


class LostCopies(OwnClusterCase):
    def replace_disk(self, *names):
        for name in names:
            self.cluster.node(name).terminate()
        for name in names:
            shutil.rmtree(self.cluster.node(name).data / "chunks/segments")
            (self.cluster.node(name).data / "chunks/index.sqlite").unlink()
        self.cluster.start()

    def test_removed_versions_are_repaired_reported_and_collected(self):
        self.cluster = Cluster("undo-lost", coordinators=1, storage=3, gateways=1, GARBAGE_GRACE="1s").start()
        self.assertEqual(self.cluster.status()["undo"]["windowMilliseconds"], 0)
        run(self.cluster, "settings", "set", "UNDO_WINDOW", "1h")
        s3 = self.cluster.s3()
        s3.create_bucket(Bucket="lost")
        put_many(self.cluster, "lost", ["a", "b", "c"])
        s3.delete_objects(Bucket="lost", Delete={"Objects": [{"Key": key} for key in "abc"]})
        s3.delete_bucket(Bucket="lost")
        wait_for_chunks(self.cluster, 3)

        for name in ("s1", "s2", "s3"):
            self.cluster.node(name).terminate()
        plan = ("undo", "restore", "lost", "--since", "1h", "--dry-run")
        wait_until("the refusal", lambda: "storage nodes are down" in self.cluster.dstnode(*plan).stderr)
        self.replace_disk("s1")
        run(self.cluster, "fsck", code=None)
        wait_for_chunks(self.cluster, 3)
        undo(self.cluster, "purge", "lost/c")
        wait_for_chunks(self.cluster, 2)

        self.replace_disk("s1", "s2", "s3")
        self.assertEqual(undo(self.cluster, "restore", "lost", "--since", "1h", code=1)["failed"], 2)
        self.assertEqual(keys(s3, "lost"), [])
        damaged = json.loads(run(self.cluster, "fsck", "--json", code=2).stdout)["damagedObjects"]
        self.assertEqual([(found["bucket"], found["key"], found["isRemoved"]) for found in damaged], [("lost", key, True) for key in "ab"])
        undo(self.cluster, "purge", "lost")
        run(self.cluster, "fsck")


class SmallDisk(VolumeCase):
    def setUp(self):
        super().setUp()
        self.node.environment["UNDO_WINDOW"] = "3d"
        # As by default. This timeout also covers sending a body, which stalls while a write waits for space.
        self.client = self.cluster.s3(attempts=1, connect_timeout=60)
        self.mount("-t", "tmpfs", "-o", "size=600m", "tmpfs")
        self.start()

    def test_no_write_fails(self):
        """a disk that is overwritten four times over refuses nothing, and a quiet bucket keeps its history"""
        self.client.create_bucket(Bucket="quiet")
        self.client.put_object(Bucket="quiet", Key="k", Body=content("quiet", MIB))
        self.client.delete_object(Bucket="quiet", Key="k")
        at, lock, count = instant(), threading.Lock(), 4 * 600 // 7

        def write(number):
            # 70 MiB a second, which this disk also takes with undo off.
            with lock:
                time.sleep(0.1)
            return self.put(f"key-{number % 4}", LARGE)

        with ThreadPoolExecutor(4) as pool:
            self.assertEqual(list(pool.map(write, range(count))), [True] * count)
        status = self.cluster.status()
        self.assertTrue(status["undo"]["isShortened"])
        self.assertGreater(status["undo"]["bytes"], 20 * MIB)
        self.assertIn("complete only since", undo(self.cluster, "rewind", BUCKET, "--at", at, code=1))
        self.assertEqual(undo(self.cluster, "restore", "quiet", "--since", "1h")["restored"], 1)

    def test_one_object_takes_the_space_of_the_history(self):
        old, new = bytes(200 * MIB), bytes(330 * MIB)
        self.assertTrue(self.put("old", old))
        self.client.delete_object(Bucket=BUCKET, Key="old")
        wait_until("the history counts as free", lambda: self.cluster.status()["space"]["usableBytes"] > len(new))
        # With undo off, too, the space would be free only after the grace period and a heartbeat.
        time.sleep(4)
        self.assertTrue(self.put("new", new))
        self.assertTrue(undo(self.cluster, "restore", BUCKET, "--since", "1h", code=2)["isIncomplete"])

    def test_inline_objects_give_way_to_chunks(self):
        self.node.terminate()
        self.node.environment["GARBAGE_GRACE"] = "10m"
        self.cluster.start()
        put_many(self.cluster, BUCKET, [f"small-{number % 50}" for number in range(12_000)], size=8000)
        inline = self.cluster.status()["undo"]["bytes"]
        size = self.cluster.status()["space"]["usableBytes"] + inline // 2
        self.assertTrue(self.put("large", bytes(size)))
        self.assertLess(self.cluster.status()["undo"]["bytes"], inline)
