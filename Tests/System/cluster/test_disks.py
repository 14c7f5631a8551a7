"""DATA_PATHS on real file systems: disks that fail, hang, disappear, and are added, drained and replaced."""

import json
import shutil

import pytest

from all_in_one import AllInOneCluster
from cluster import Cluster, http_get, wait_until
from cluster_case import OwnClusterCase
from content import MIB, content
from exposition import Scrape
from mounts import Mounts
from test_release_fixture import FixtureCase

FOUR = ("d1", "d2", "d3", "d4")


class DisksCase(OwnClusterCase):
    def use(self, cluster, name):
        self.cluster, self.node, self.objects = cluster, cluster.node(name), {}
        self.mounts = Mounts(cluster.directory)
        self.addCleanup(self.mounts.close)

    def equip(self, *names, ext4=()):
        self.shelves = {name: self.mounts.blank(name, ext4=name in ext4) for name in names}
        self.mounts.give(self.node, *names)

    def start(self):
        self.cluster.start()
        self.cluster.s3().create_bucket(Bucket="disks")
        self.write()

    def write(self):
        s3 = self.cluster.s3()
        for size in [20_000] * 6 + [2 * MIB] * 2:
            key = f"object-{len(self.objects)}"
            self.objects[key] = content(key, size)
            s3.put_object(Bucket="disks", Key=key, Body=self.objects[key])

    def read(self):
        s3 = self.cluster.s3()
        for key, body in self.objects.items():
            self.assertTrue(s3.get_object(Bucket="disks", Key=key)["Body"].read() == body, key)

    def ok(self, *command):
        answer = self.cluster.dstnode(*command, seconds=600)
        self.assertEqual(answer.returncode, 0, answer.stdout + answer.stderr)
        return answer.stdout

    def name(self, disk):
        return f"{self.node.name}:{self.mounts.path(disk)}"

    def disks(self, *name):
        return json.loads(self.ok("disk", "list", "--json", *name))["nodes"]

    def directories(self, pattern):
        """What matches on the equipped disks, by the paths that the node uses."""
        return [
            self.mounts.path(disk) / found.relative_to(self.mounts.seen(disk))
            for disk in self.shelves
            for found in sorted(self.mounts.seen(disk).glob(pattern))
        ]

    def is_up(self, disk):
        return Scrape(self.node).values("dst_disk_up", disk=str(self.mounts.path(disk))) == [1]

    def wait_out(self, disk, reason):
        line = f"\n  disk {self.name(disk)} is out of service: {reason}"
        wait_until(line, lambda: line in self.cluster.dstnode("status").stdout, 120, pause=0.5)
        self.assertFalse(self.is_up(disk))
        self.assertEqual(http_get(self.node.address, "/health")[0], 200)
        self.cluster.wait_ready([self.node])

    def wait_healthy(self):
        def is_healthy():
            self.assertEqual(self.cluster.status()["health"]["problems"], [])
            return True

        wait_until("a healthy status", is_healthy, 400, pause=1)

    def refused(self, text, node=None, code=78):
        node = (node or self.node).start()
        self.assertEqual(node.process.wait(60), code, node.tail())
        self.assertIn(text, node.tail(1))


@pytest.mark.early
class Unmounted(DisksCase):
    def test_a_disk_disappears_and_returns(self):
        self.use(AllInOneCluster("disks"), "n1")
        self.equip(*FOUR)
        self.start()
        status = self.cluster.status()
        self.assertEqual((status["replicationFactor"], status["partitions"]["moving"]), (3, 0))
        self.assertTrue(all(disk["partitions"] > 0 for disk in self.disks()))
        self.mounts.unplug("d2")
        self.write()
        self.wait_out("d2", "it is not mounted")
        self.read()
        self.assertEqual(list(self.mounts.path("d2").iterdir()), [])
        self.mounts.plug(self.shelves["d2"], "d2")
        wait_until("the disk serves again", lambda: self.is_up("d2"))
        self.assertEqual(len(self.disks("n1")), 4)
        self.assertEqual({node["machine"] for node in self.cluster.status()["nodes"]}, {"n1"})
        self.assertEqual(self.node.terminate(), 0)


class OneMachine(DisksCase):
    def setUp(self):
        self.use(AllInOneCluster("disks"), "n1")

    def test_erasure_coding_survives_two_replacements(self):
        self.node.environment.update(ERASURE_CODING="2+2", REPLICATE_CATALOGUE="false")
        self.equip(*FOUR, ext4=["d1"])
        self.start()
        self.assertLess(sum(Scrape(self.node).values("dst_used_bytes")), 2.4 * sum(map(len, self.objects.values())))
        self.mounts.fail("d1")
        self.mounts.unplug("d2")
        self.wait_out("d1", "")
        self.wait_out("d2", "it is not mounted")
        self.read()
        wait_until("the failed disk is released", lambda: self.mounts.unmount("d1"))
        self.mounts.blank("d1")
        self.mounts.blank("d2", megabytes=600)
        self.wait_healthy()
        for disk in ("d3", "d4"):
            self.mounts.unplug(disk)
            self.wait_out(disk, "it is not mounted")
        self.read()

    def test_a_hung_disk_blocks_neither_service_nor_restart(self):
        self.equip(*FOUR, ext4=["d3"])
        self.start()
        first = self.node.process
        self.addCleanup(first.wait, 60)
        self.addCleanup(first.kill)
        with self.mounts.hung("d3"):
            self.write()
            self.wait_out("d3", "it has not responded")
            self.write()
            self.read()
            # The kernel keeps the blocked threads, so the process cannot be reaped yet.
            first.terminate()
            with open(f"/proc/{first.pid}/stat", "rb", buffering=0) as stat:
                wait_until("the exit", lambda: stat.seek(0) or b") Z " in stat.read())
            self.node.process = None
            self.cluster.start()
            self.wait_out("d3", "")
            self.read()
        self.assertEqual(first.wait(60), 0)
        self.wait_healthy()
        self.assertEqual(len(self.disks()), 4)

    def test_mount_points_change_and_the_catalogue_is_found(self):
        del self.node.environment["DATA_PATH"]
        self.equip(*FOUR)
        self.start()
        self.wait_healthy()
        before = [disk["id"] for disk in self.disks()]
        self.node.terminate()
        for disk in FOUR:
            self.mounts.unplug(disk)
        self.mounts.plug(self.shelves["d4"], "d2")
        self.refused("the catalogue's disk")
        self.mounts.unplug("d2")
        self.mounts.plug(self.shelves["d4"], "d1")
        self.refused("its catalogue is missing")
        self.mounts.plug(self.shelves["d3"], "d2")
        self.mounts.plug(self.shelves["d1"], "d4")
        self.cluster.start()
        self.wait_out("d3", "it is not mounted")
        self.read()
        self.mounts.plug(self.shelves["d2"], "d3")
        self.wait_healthy()
        self.assertEqual([disk["id"] for disk in self.disks()], before[::-1])
        coordinator = next(node for node in self.cluster.status()["nodes"] if node["label"] == "n1-coordinator")
        self.assertEqual(coordinator["disk"], str(self.mounts.path("d4")))
        self.assertEqual([file for disk in FOUR for file in self.mounts.path(disk).iterdir()], [])

    def test_a_single_disk_node_adds_a_disk_and_retires_its_first(self):
        self.start()
        self.node.terminate()
        self.equip("d1")
        self.refused("is not in DATA_PATHS")
        self.node.environment["DATA_PATHS"] += f",{self.node.data}"
        self.cluster.start()
        self.read()
        old = f"n1:{self.node.data}"
        self.assertIn("Without n1 there are 0", self.cluster.dstnode("disk", "drain", "n1").stderr)
        self.assertIn("drain it first", self.cluster.dstnode("disk", "remove", old).stderr)
        for verb in ("drain", "remove"):
            self.assertIn("holds a catalogue replica", self.cluster.dstnode("disk", verb, old).stderr)
            self.ok("disk", verb, old, "--chunks-only")
        self.node.wait_for_log("it can be unmounted")
        self.assertEqual(self.node.terminate(), 0)
        self.cluster.start()
        self.wait_healthy()
        self.read()
        self.assertIn(self.name("d1"), self.ok("disk", "list"))
        self.assertEqual(len(self.disks()), 1)

    def test_the_catalogue_is_restored_onto_a_blank_disk(self):
        del self.node.environment["DATA_PATH"]
        self.node.environment["REPLICATION_FACTOR"] = "2"
        self.equip("d1", "d2")
        self.start()
        backups = str(self.cluster.directory / "backups")
        self.ok("backup", "create", "--to", backups)
        self.node.data = self.mounts.seen("d1")
        self.node.environment.update(self.cluster.secrets())
        self.node.kill()
        self.mounts.unplug("d1")
        start = self.node.command
        self.node.command = [*start[:-1], "restore", "--from", backups, "--yes"]
        self.refused("it is not mounted", code=1)
        self.mounts.blank("d1")
        self.assertEqual(self.node.start().process.wait(60), 0, self.node.tail())
        self.node.command = start
        self.cluster.start()
        self.read()

    def test_the_first_disk_fails_and_then_another_hangs(self):
        del self.node.environment["DATA_PATH"]
        self.equip(*FOUR, ext4=["d1", "d2"])
        self.start()
        self.wait_healthy()
        self.mounts.fail("d1")
        self.write()
        self.wait_out("d1", "")
        wait_until("the failed disk is released", lambda: self.mounts.unmount("d1"))
        self.mounts.blank("d1")
        self.wait_healthy()
        with self.mounts.hung("d2"):
            self.write()
            self.wait_out("d2", "it has not responded")
            self.write()
        self.wait_healthy()
        self.assertEqual(self.node.terminate(), 0)
        self.cluster.start()
        self.read()

    @pytest.mark.core("disk-remove")
    def test_a_drain_moves_the_catalogue_and_the_secrets(self):
        del self.node.environment["DATA_PATH"]
        self.equip(*FOUR)
        self.start()
        self.wait_healthy()
        self.ok("disk", "drain", self.name("d1"))
        self.ok("disk", "remove", self.name("d1"))
        wait_until("the secrets are gone", lambda: not any(self.mounts.seen("d1").glob("secrets/*")))
        wait_until("the disk is released", lambda: self.mounts.unmount("d1"))
        self.wait_healthy()
        self.node.kill()
        self.mounts.give(self.node, *FOUR[1:])
        self.mounts.unplug("d2")
        self.cluster.start()
        self.read()

    def test_the_voters_move_apart_when_machines_join(self):
        self.equip(*FOUR)
        self.start()
        self.wait_healthy()
        for name in ("n2", "n3"):
            self.cluster.join(name)
        self.cluster.start()

        def are_apart():
            status = self.cluster.status()
            members = [node for node in status["nodes"] if node["role"] == "coordinator" and node["membership"] == "member"]
            return len(members) == 3 and status["mayFail"]["catalogue"]["machines"] == 1

        wait_until("one replica for each machine", are_apart, 240, pause=1)
        self.wait_healthy()
        self.read()

    @pytest.mark.core("recover")
    def test_a_recovery_returns_to_one_replica(self):
        self.equip(*FOUR)
        self.start()
        self.wait_healthy()
        self.node.terminate()
        self.node.environment["REPLICATE_CATALOGUE"] = "false"
        self.cluster.start()
        wait_until("the advice", lambda: "recover --replica" in self.cluster.dstnode("status").stdout)
        self.node.terminate()
        start = self.node.command
        self.node.command = [*start[:-1], "recover", "--yes", "--replica", f"{self.node.data}/coordinator"]
        self.assertEqual(self.node.start().process.wait(60), 0, self.node.tail())
        self.node.command = start
        self.cluster.start()
        unused = self.directories("coordinator*")
        self.assertEqual(len(unused), 2)
        self.ok("hold", "release")
        self.wait_healthy()
        wait_until("the others are set aside", lambda: not self.directories("coordinator*"))
        kept = self.directories("superseded-*/catalogue/system.sqlite")
        self.assertEqual([file.parents[2] for file in kept], [replica.parent for replica in unused])
        self.read()

    def test_wrong_lists(self):
        mounts = self.mounts
        self.equip("d1", "d2")
        self.start()
        self.node.terminate()
        mounts.plug(self.shelves["d1"], "bound")
        mounts.path("link").rmdir()
        (mounts.directory / "mnt/link").symlink_to("d1")
        (mounts.seen("d1") / "below").mkdir()
        mounts.plug("d1/below", "shared")
        mounts.blank("clone")
        shutil.copytree(mounts.seen("d1"), mounts.seen("clone"), dirs_exist_ok=True)
        mounts.blank("foreign")
        other = mounts.give(self.cluster.add("all", "other"), "foreign").start()
        self.cluster.wait_ready([other])
        other.terminate()
        for name, text in [
            ("bound", "the same directory"), ("link", "the same directory"), ("shared", "on one file system"),
            ("clone", "one is a clone"), ("foreign", "belongs to another cluster"),
        ]:
            mounts.give(self.node, "d1", "d2", name)
            self.refused(text)
        self.cluster.wait_ready([mounts.give(self.node, "d1", "d2", "d3").start()])
        mounts.plug("foreign", "d3")
        self.wait_out("d3", f"{mounts.path('d3')} belongs to another cluster")
        mounts.plug("clone", "d3")
        self.wait_out("d3", f"{mounts.path('d1')} and {mounts.path('d3')} both hold")
        self.read()

    def test_plain_directories_need_consent(self):
        paths = [str(self.mounts.path(name)) for name in ("d1", "d2")]
        start = self.node.command
        self.node.command = [*start, "--data-paths", *paths]
        self.refused("REQUIRE_MOUNTS=false")
        self.assertEqual(list(self.mounts.path("d1").iterdir()), [])
        file = self.cluster.directory / "node.yaml"
        file.write_text(f"require_mounts: false\ndata_paths:\n  - {paths[0]}\n  - {paths[1]}-{{1...2}}\n")
        self.node.command = [*start, "--config", str(file)]
        self.start()
        wait_until("the note", lambda: "count as 3 disks, but fail together" in self.ok("status"))


class ThreeMachines(DisksCase):
    def test_the_other_disks_outlive_the_catalogues_disk(self):
        self.use(AllInOneCluster("disks", 3, METADATA_RANGES=1), "n3")
        del self.node.environment["DATA_PATH"]
        self.equip("d1", "d2", ext4=["d1"])
        self.start()
        self.mounts.fail("d1")
        self.write()
        self.wait_out("d1", "")
        wait_until("a replica on the other disk", lambda: any(self.mounts.seen("d2").glob("coordinator-*/catalogue")))
        self.assertEqual(self.node.terminate(), 0)
        self.mounts.unplug("d1")
        self.mounts.blank("d1")
        self.cluster.start()
        self.wait_healthy()
        self.read()


class StorageMachines(DisksCase):
    def setUp(self):
        self.use(Cluster("disks", 1, 1, 1, REPLICATION_FACTOR=1), "s1")

    def another(self, name, *disks, **settings):
        for disk in disks:
            self.mounts.blank(disk)
        return self.mounts.give(self.cluster.add("storage", name, **settings), *disks)

    def test_a_node_gets_more_disks_and_is_drained_as_a_whole(self):
        self.start()
        self.node.terminate()
        self.equip("d1")
        self.node.environment["DATA_PATHS"] += f",{self.node.data}"
        token = self.ok("token", "create", "--role", "storage").strip()
        self.another("s2", "e1", "e2", CLUSTER_SECRET="", JOIN_TOKEN=token)
        self.cluster.start()
        self.assertEqual(len(json.loads(self.ok("scrub", "status", "s2", "--json"))["nodes"]), 2)
        self.ok("node", "drain", "s1")
        self.ok("disk", "remove", self.name("d1"))
        wait_until("the removed disk is released", lambda: self.mounts.unmount("d1"))
        self.assertTrue(self.node.is_ready())
        self.ok("node", "remove", "s1")
        self.assertEqual(self.node.process.wait(60), 78)
        self.read()

    def test_a_missing_disk_is_rebuilt_and_the_last_one_stops_the_process(self):
        self.cluster.node("c1").environment.update(REPLICATION_FACTOR="2", REPAIR_DELAY="10s")
        self.equip("d1", "d2", "d3")
        self.start()
        self.assertFalse(self.node.data.exists())
        self.mounts.unplug("d1")
        self.wait_out("d1", "it is not mounted")
        wait_until("the rebuild", lambda: http_get(self.node.address, "/ready?redundancy")[0] == 200, 400, pause=1)
        self.assertEqual(self.disks(self.name("d1"))[0]["partitions"], 0)
        self.mounts.unplug("d2")
        self.wait_out("d2", "it is not mounted")
        self.read()
        self.mounts.unplug("d3")
        self.assertEqual(self.node.process.wait(60), 75)
        self.assertIn("no disk of DATA_PATHS can be used", self.node.tail(1))

    def test_a_second_machine_may_share_neither_name_nor_identity(self):
        self.equip("d1", "d2")
        self.start()
        self.refused("another live machine", self.another("twin", "e1", NODE_ID="s1"), code=75)
        clone = self.another("s2", "e2")
        self.node.pause()
        shutil.copytree(self.mounts.seen("d2"), self.mounts.seen("e2"), dirs_exist_ok=True)
        self.node.resume()
        self.refused("is a clone", clone)
        self.assertNotIn("clone refused", self.cluster.node("c1").log.read_text())
        self.read()


class Upgrade(FixtureCase):
    release = "0.2.0"

    def test_a_node_from_before_data_paths_gets_a_further_disk(self):
        node = self.cluster.node("s1")
        blank = self.cluster.directory / "blank"
        blank.mkdir()
        node.environment.update(DATA_PATHS=f"{blank},{node.data}", REQUIRE_MOUNTS="false")
        self.cluster.start(seconds=120)
        wait_until("both disks", lambda: len(self.admin("disk", "list", "s1")["nodes"]) == 2)
        self.check_objects(self.cluster.s3())
