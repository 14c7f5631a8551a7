"""The catalogue replicas of one machine, on disks that are mounted late, hang, or return as older copies."""

import hashlib
import json
import os
import re
import subprocess

from all_in_one import AllInOneCluster
from cluster import http_get, wait_until
from content import content
from test_disks import DisksCase

THREE = ("d1", "d2", "d3")


class ReplicasCase(DisksCase):
    def setUp(self):
        self.use(AllInOneCluster("replica-disks", METADATA_RANGES=2), "n1")
        del self.node.environment["DATA_PATH"]

    def stop(self):
        self.assertEqual(self.node.terminate(), 0)

    def members(self, kind):
        """For each range, the disks of its "voters" or "learners"."""
        status = self.cluster.status()
        disks = {node["id"]: os.path.basename(node.get("disk", "")) for node in status["nodes"]}
        return [sorted(disks[node] for node in group[kind]) for group in status["ranges"]]


class LateDisks(ReplicasCase):
    def test_replicas_join_when_their_disks_are_mounted(self):
        self.equip(*THREE)
        self.start()
        self.wait_healthy()
        replicas = self.directories("coordinator*")
        self.stop()
        for disk in ("d2", "d3"):
            self.mounts.unplug(disk)
        self.node.start()
        wait_until("the node runs without them", lambda: self.is_missing("d2") and self.is_missing("d3"))
        self.assertFalse(self.node.is_ready())
        self.mounts.plug(self.shelves["d3"], "d3")
        self.cluster.wait_ready()
        wait_until("the disk serves", lambda: self.is_up("d3"))
        self.read()
        self.write()
        self.mounts.plug(self.shelves["d2"], "d2")
        self.wait_healthy()
        self.assertEqual(self.members("voters"), [list(THREE)] * 3)
        self.assertEqual(self.directories("coordinator*"), replicas)
        self.read()

    def is_missing(self, disk):
        lines = self.node.log.read_text().splitlines()
        logged = any("it is not mounted" in line and str(self.mounts.path(disk)) in line for line in lines)
        return logged and http_get(self.node.address, "/health")[0] == 200


class HungDisk(ReplicasCase):
    def test_a_hung_learner_is_not_promoted(self):
        self.equip(*THREE, ext4=["d2"])
        self.node.environment["REPLICATE_CATALOGUE"] = "false"
        self.start()
        self.stop()
        # A single learner waits for a second one, so its disk can hang just before the promotion.
        del self.node.environment["REPLICATE_CATALOGUE"]
        self.mounts.unplug("d3")
        self.cluster.start()
        wait_until("a learner", lambda: self.members("learners") == [["d2"]] * 3, pause=0.5)
        self.write()
        voters = []

        def is_out():
            voters.extend(self.members("voters"))
            return not self.is_up("d2") and all("d3" in disks for disks in self.members("learners"))

        with self.mounts.hung("d2"):
            self.mounts.plug(self.shelves["d3"], "d3")
            wait_until("the hung disk is out of service", is_out, 120, pause=0.5)
            self.write()
            self.read()
            self.assertEqual({tuple(disks) for disks in voters + self.members("voters")}, {("d1",)})
        self.wait_healthy()
        self.assertEqual(self.members("voters"), [list(THREE)] * 3)
        self.read()


class RecoveryCase(ReplicasCase):
    def recover(self, *options):
        """Without --yes, it only prints what it would do."""
        return subprocess.run(
            [*self.node.command[:-1], "recover", *options],
            env={**os.environ, **self.node.environment},
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
            timeout=120,
            check=False,
        )

    def checksums(self):
        files = [file for disk in THREE for file in self.mounts.seen(disk).glob("coordinator*/*/*")]
        data = [file for file in files if file.suffix in (".log", ".sqlite")]
        self.assertTrue(data)
        return {file: hashlib.sha256(file.read_bytes()).digest() for file in data}

    def recover_and_start(self, *options):
        done = self.recover("--yes", *options)
        self.assertEqual(done.returncode, 0, done.stdout)
        self.cluster.start()
        listed = self.cluster.s3().list_objects_v2(Bucket="disks")["Contents"]
        self.assertCountEqual([entry["Key"] for entry in listed], self.objects)
        self.read()
        return done.stdout


class OlderCopies(RecoveryCase):
    """The replicas on d1 and d2 are older copies, and the one on d3 is current."""

    def setUp(self):
        super().setUp()
        self.equip(*THREE)
        # A capacity that follows the disk is written to the catalogue at each start, by the copies too.
        self.node.environment["CAPACITY_GB"] = "200MiB"
        self.start()
        self.wait_healthy()
        self.stop()
        *self.outdated, self.current = self.directories("coordinator*")
        self.older_objects = dict(self.objects)
        copies = self.mounts.path("copies")
        self.mounts.run("cp", "-a", "--sparse=always", *self.outdated, copies)
        # Without d2, a write is acknowledged only once d3 has it.
        self.mounts.unplug("d2")
        self.cluster.start()
        self.write()
        self.wait_for_mark()
        self.stop()
        self.mounts.plug(self.shelves["d2"], "d2")
        for replica in self.outdated:
            self.mounts.run("rm", "-r", replica)
            self.mounts.run("cp", "-a", copies / replica.name, replica)

    def wait_for_mark(self):
        """Until a storage node has saved a catalogue position after the last write, to detect the rollback."""
        (file,) = self.mounts.seen("d1").glob("storage-*/catalogue-mark")
        marks = set()

        def has_changed_twice():
            self.cluster.s3().put_object(Bucket="disks", Key="object-0", Body=self.objects["object-0"])
            marks.add(file.read_bytes())
            return len(marks) > 2

        wait_until("a newer mark", has_changed_twice, pause=0.5)

    def start_without_current(self):
        self.mounts.unplug("d3")
        before = self.node.log.read_text().count("rollback detected")
        self.node.start()
        wait_until("the rollback", lambda: self.node.log.read_text().count("rollback detected") > before)

    def term(self, replica):
        """Of the last entry in its log of the system range."""
        return int(re.search(r"(?m)^system +(\d+) ", self.recover("--replica", replica).stdout)[1])

    def test_recover_takes_the_replica_with_all_changes(self):
        def hold_elections():
            self.start_without_current()
            self.stop()
            self.mounts.plug(self.shelves["d3"], "d3")
            # If they recorded a round before they noticed the rollback, it would refuse without reading their logs.
            self.mounts.run("rm", "-f", *(replica / "lineage" for replica in self.outdated))

        hold_elections()
        self.assertIn(f"Using {self.current}.", self.recover().stdout)
        for _ in range(10):
            if max(map(self.term, self.outdated)) > self.term(self.current):
                break
            hold_elections()
        else:
            self.fail("the older copies never had the higher term")
        self.refused("run `dstnode recover`")
        # Restarts make the copies compact their logs. Then nothing shows a common past, and it refuses to choose.
        plan = self.recover().stdout
        is_refused = "choose one with --replica" in plan
        self.assertNotEqual(is_refused, f"Using {self.current}." in plan, plan)
        self.recover_and_start(*(["--replica", self.current] if is_refused else []))

    def test_diverged_replicas_need_a_choice_that_can_be_undone(self):
        newer_objects, self.objects = self.objects, self.older_objects
        self.start_without_current()
        accept = ("hold", "set", "--accept-rollback")
        wait_until("the older catalogue", lambda: self.cluster.dstnode(*accept).returncode == 0, pause=0.5)
        self.cluster.wait_ready()
        self.objects["diverged"] = content("diverged", 20_000)
        self.cluster.s3().put_object(Bucket="disks", Key="diverged", Body=self.objects["diverged"])
        self.stop()
        self.assertIn(f"a newer catalogue replica may be on disk {self.mounts.path('d3')}", self.recover().stdout)
        self.mounts.plug(self.shelves["d3"], "d3")

        before = self.checksums()
        refusal = self.recover("--yes")
        self.assertEqual(refusal.returncode, 1, refusal.stdout)
        self.assertIn("choose one with --replica", refusal.stdout)
        for replica in (*self.outdated, self.current):
            self.assertRegex(refusal.stdout, rf"{re.escape(str(replica))}: 1 bucket, \d+ objects")
        self.assertEqual(self.checksums(), before)

        self.recover_and_start("--replica", self.outdated[0])
        note = f"{self.current} is a catalogue replica that a recovery did not use"
        wait_until("a note before the release", lambda: note in self.cluster.dstnode("status").stdout, pause=0.5)
        self.ok("hold", "release")
        wait_until("the unused replicas", lambda: len(self.directories("superseded-*")) == 2, 120)
        kept = self.directories("superseded-*")[-1]
        self.assertEqual(kept.parent, self.current.parent)
        note = f"{kept} is a catalogue replica that a recovery did not use"
        wait_until("the note", lambda: note in self.cluster.dstnode("status").stdout, pause=0.5)
        self.stop()

        self.objects = newer_objects
        self.recover_and_start("--replica", kept)
        self.write()
        self.node.kill()
        self.cluster.start()
        self.read()


class OlderDisks(RecoveryCase):
    """d1 and d2 are older copies as a whole, so only d3 can reveal that."""

    def setUp(self):
        super().setUp()
        self.equip(*THREE)
        self.start()
        self.wait_healthy()
        self.stop()
        *self.outdated, self.current = self.directories("coordinator*")
        copies = self.mounts.path("copies")
        self.mounts.run("cp", "-a", "--sparse=always", self.mounts.path("d1"), self.mounts.path("d2"), copies)
        self.cluster.start()
        self.wait_healthy()
        # Small, so that only the catalogue has it.
        self.objects["inline"] = b"inline"
        self.cluster.s3().put_object(Bucket="disks", Key="inline", Body=b"inline")
        self.wait_for_round(self.current, copies / "d1" / self.outdated[0].name)
        self.stop()
        for disk in ("d1", "d2"):
            self.mounts.run("find", self.mounts.path(disk), "-mindepth", "1", "-delete")
            self.mounts.run("cp", "-a", f"{copies / disk}/.", self.mounts.path(disk))

    def wait_for_round(self, replica, older):
        """Until the replica has confirmed a round that the older one has not heard of."""

        def lineage(path):
            done = subprocess.run([*self.mounts.inside, "cat", path / "lineage"], capture_output=True, check=False)
            return json.loads(done.stdout[5:] or "{}")

        wait_until("a round", lambda: lineage(replica).get("confirmed") not in [None, *lineage(older).get("known", [])])

    def test_a_late_current_replica_is_not_overwritten(self):
        self.mounts.unplug("d3")
        self.cluster.start()
        # They get beyond the indexes of the lost entries.
        for number in range(30):
            self.cluster.s3().create_bucket(Bucket=f"diverged-{number}")
            self.cluster.s3().put_object(Bucket="disks", Key=f"diverged-{number}", Body=b"")
        self.wait_for_round(self.outdated[0], self.mounts.path(self.shelves["d3"]) / self.current.name)
        self.mounts.plug(self.shelves["d3"], "d3")
        wait_until("the node exits", lambda: not self.node.is_running)
        self.assertIn("have diverged", self.node.tail())
        self.refused("have diverged")

        refusal = self.recover("--yes")
        self.assertEqual(refusal.returncode, 1, refusal.stdout)
        self.assertIn(f"{self.current}: 1 bucket, ", refusal.stdout)
        self.assertIn(f"{self.outdated[0]}: 31 buckets, ", refusal.stdout)
        self.recover_and_start("--replica", self.current)

    def test_recover_does_not_pass_over_a_newer_replica_that_it_cannot_use(self):
        self.mounts.run("mv", self.current / "node.json", self.current / "elsewhere")
        before = self.checksums()
        refusal = self.recover("--yes")
        self.assertEqual(refusal.returncode, 1, refusal.stdout)
        self.assertIn(f"{self.current} has no node.json", refusal.stdout)
        self.assertEqual(self.checksums(), before)
        self.mounts.run("mv", self.current / "elsewhere", self.current / "node.json")
        self.assertIn(f"Using {self.current}.", self.recover_and_start())
