"""What a large range depends on, with real processes: incremental backups, and work that resumes."""

import json
import re
import shutil
import subprocess
import time
import unittest
from contextlib import ExitStack

from cluster import DSTNODE, Cluster, plain_environment, wait_until
from large_bucket import LargeBucket
from raw_s3 import RawS3
from slow_nodes import slow_disk, stopped, wait_for_health, with_slow_disks
from sqlite_files import connect, flip_bit
from targets import run


class LargeRangeCase(unittest.TestCase):
    def start(self, objects, period=1, truncates_logs=False, **settings):
        options = {"coordinators": 1, "storage": 1, "gateways": 1, "REPLICATION_FACTOR": 1, "METADATA_RANGES": 1}
        self.cluster = Cluster("large-range", **{**options, **settings})
        self.addCleanup(self.cluster.close)
        self.bucket = LargeBucket(self.cluster.start(), "large", objects, period=period)
        if truncates_logs:
            self.bucket.truncate_logs()
        self.bucket.fill()


class IncrementalBackups(LargeRangeCase):
    def scheduled(self):
        """The manifests in the target, the oldest first."""
        texts = []
        for path in sorted(self.target.glob("*/manifest")):
            try:
                texts.append(path.read_text())
            except FileNotFoundError:
                continue
        return [json.loads(text[text.index("{") : text.rindex("}") + 1]) for text in texts]

    def chain_after(self, work):
        """The layers of the first backup that begins after `work`."""
        work()
        known = {backup["id"] for backup in json.loads(run(self.cluster, "backup", "list", "--json").stdout)["backups"]}
        manifest = wait_until("a backup", lambda: [one for one in self.scheduled() if one["id"] > max(known, default="")])[0]
        return manifest["files"][0]["layers"]["chain"]

    def schedule(self, **settings):
        gateway = self.cluster.node("g1")
        self.assertEqual(gateway.terminate(), 0)
        gateway.environment.update(settings)
        self.cluster.start()

    def test_a_scheduled_backup_writes_what_changed_and_restores_whole(self):
        self.start(20_000, period=50)
        self.target, s3 = self.cluster.directory / "backups", self.cluster.s3()
        settings = {"BACKUP_INTERVAL": "1s", "BACKUP_INCREMENTAL_SIZE": "1MiB", "BACKUP_WITH_DATA": "true"}
        self.chain_after(lambda: self.schedule(BACKUP_TARGET=str(self.target), BACKUP_KEEP="30", **settings))

        def change():
            s3.put_object(Bucket="large", Key=self.bucket.key(7), Body=b"changed")
            s3.delete_object(Bucket="large", Key=self.bucket.key(19_000))

        chain = self.chain_after(change)
        self.schedule(BACKUP_TARGET="")
        self.assertGreater(len(chain), 1)
        self.assertLess(sum(layer["bytes"] for layer in chain[1:]), chain[0]["bytes"] / 20)
        *older, newest = self.scheduled()
        for backup in older:
            run(self.cluster, "backup", "delete", backup["id"])

        coordinator = self.cluster.node("c1")
        environment = {**plain_environment(), **coordinator.environment, "DATA_PATH": f"{coordinator.data}-new"}
        restore = [DSTNODE, "restore", "--from", self.target, "--yes"]
        subprocess.run(restore, env=environment, check=True, capture_output=True, timeout=120)
        with connect(f"{coordinator.data}-new/catalogue/{self.bucket.file}") as database:
            self.assertEqual(database.execute("PRAGMA integrity_check").fetchall(), [("ok",)])
            sizes = dict(database.execute("SELECT CAST(key AS TEXT), size FROM heads"))
        self.assertEqual((len(sizes), sizes[self.bucket.key(7)]), (20_001, 7))
        self.assertNotIn(self.bucket.key(19_000), sizes)

        run(self.cluster, "backup", "verify", self.target / newest["id"])
        flip_bit(min(self.target.glob("data/*/catalogue/*.layer")), 5000)
        self.assertIn("does not match", run(self.cluster, "backup", "verify", self.target, code=1).stderr)
        fresh = self.chain_after(lambda: self.schedule(BACKUP_TARGET=str(self.target), BACKUP_KEEP="3"))
        self.assertNotEqual(fresh[0], chain[0])
        wait_until("the damaged chain is pruned", lambda: not list(self.target.glob(f"data/*/*/*{chain[0]['backup']}*")))

        blocker = self.target / "20200101T000000Z-00000000"
        blocker.mkdir()
        (blocker / "manifest").write_text("unreadable")
        wait_until("status names the blocker", lambda: blocker.name in self.cluster.dstnode("status").stdout, pause=0.5)
        self.schedule(BACKUP_TARGET="")
        shutil.rmtree(blocker)
        for layer in self.target.glob("data/*/catalogue/*.layer"):
            layer.unlink()
        listed = json.loads(run(self.cluster, "backup", "list", self.target, "--json").stdout)["backups"]
        self.assertEqual({backup["state"] for backup in listed} - {"incomplete"}, {"unusable"})
        (layers,) = self.target.glob("data/*/catalogue")
        shutil.rmtree(layers)
        layers.symlink_to(layers)
        self.assertIn("cannot use", run(self.cluster, "backup", "list", self.target, code=1).stderr)


class Resumption(LargeRangeCase):
    def test_fsck_continues_after_a_restart_of_all_coordinators(self):
        self.start(1_500_000, period=3, coordinators=3, capacity="16GiB")
        coordinators = self.cluster.of("coordinator")

        def restart():
            for node in coordinators:
                node.kill()
            self.cluster.start()

        # A checkpoint is due every five seconds, and a fast machine needs no longer for a whole pass.
        # So the test slows down what they wait for: the storage node in the census, the Raft logs in the comparison.
        def census_checkpoint():
            if checked_objects() > [20_000]:
                with stopped(self.cluster.node("s1")):
                    time.sleep(1)
            with connect(coordinators[0].data / "catalogue" / self.bucket.file, "ro") as database:
                return database.execute("SELECT value FROM census WHERE id = 2").fetchone()

        def comparison_checkpoint():
            files = [path for node in coordinators for path in node.data.glob("comparison/*.status")]
            return sum(b"heads" in path.read_bytes() for path in files) == len(coordinators)

        def progress():
            raw = RawS3(self.cluster.endpoint, self.cluster.access_key, self.cluster.secret_key)
            response = raw.request("GET", "/-/admin/v1/fsck")
            assert response.status == 200, response.body
            return json.loads(response.body)

        def checked_objects():
            """In a list, because it may be 0."""
            count = progress()["ranges"]["range-1"].get("checkedObjects")
            return [] if count is None else [count]

        with_slow_disks(self.cluster)
        restart()
        wait_for_health(self.cluster)
        slowed = ExitStack()
        self.addCleanup(slowed.close)
        for node in coordinators:
            slowed.enter_context(slow_disk(node, 50))
        command = [DSTNODE, "fsck", "--json"]
        with subprocess.Popen(command, env=self.cluster.client_environment(), stdout=subprocess.PIPE, text=True) as fsck:
            self.addCleanup(fsck.kill)
            wait_until("a checkpoint of the census", census_checkpoint, 300, pause=0.05)
            restart()
            first = wait_until("the census runs", checked_objects, pause=0.01)
            self.assertGreater(first[0], 20_000)
            wait_until("a checkpoint of the comparison", comparison_checkpoint, 600)
            restart()
            first = wait_until("the comparison runs", lambda: progress().get("comparing", {}).get("range-1"), pause=0.01)
            self.assertGreater(first, 50)
            slowed.close()
            report = json.loads(fsck.communicate(timeout=900)[0])
        self.assertEqual((fsck.returncode, report["objects"], report["chunks"]), (0, 1_500_002, 500_001))

    def test_a_snapshot_continues_after_its_receiver_is_killed(self):
        self.start(1_500_000, period=1000, truncates_logs=True, coordinators=3)
        old = self.cluster.of("coordinator")[-1]
        old.kill()
        self.cluster.nodes.remove(old)
        shutil.rmtree(old.data)
        new = self.cluster.add("coordinator", "c4", ZONE=old.environment["ZONE"]).start()

        def has_a_position():
            for path in new.data.glob("snapshots/partial-*"):
                with open(path, "rb") as file:
                    file.seek(-12, 2)
                    return int.from_bytes(file.read(8), "big") > 32 << 20
            return False

        wait_until("a part of the snapshot", has_a_position, 300, pause=0.005)
        new.kill()
        self.cluster.s3().put_object(Bucket="large", Key="meanwhile", Body=b"x")
        self.cluster.wait_ready([new.start()], seconds=300)
        wait_until("removal", lambda: self.cluster.dstnode("node", "remove", old.name).returncode == 0, 300, 1)
        wait_for_health(self.cluster)
        logs = "".join(node.log.read_text() for node in self.cluster.nodes)
        self.assertGreater(max(map(int, re.findall(r"resumed.at=(\d+)", logs))), 32 << 20)
        self.assertEqual(self.cluster.dstnode("fsck", seconds=900).returncode, 0)
