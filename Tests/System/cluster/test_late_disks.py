"""Disks that /etc/fstab lists but that are not mounted, and a catalogue with a disk of its own."""

import shutil
import subprocess
import unittest
from pathlib import Path

from all_in_one import AllInOneCluster
from cluster import DSTNODE, wait_until
from test_disks import FOUR, DisksCase

TRY_AGAIN = 75


class LateDisks(DisksCase):
    def setUp(self):
        if not Path("/etc/fstab").exists():
            raise unittest.SkipTest("needs an /etc/fstab to mount the test's own over")
        self.use(AllInOneCluster("late-disks"), "n1")
        self.mounts.enter(self.node)

    def list_in_fstab(self, *names):
        table = self.cluster.directory / "fstab"
        table.write_text("".join(f"LABEL=disk {self.mounts.path(name)} xfs nofail\n" for name in names))
        self.mounts.run("mount", "--bind", table, "/etc/fstab")

    def test_a_marker_in_the_mount_point_is_no_node(self):
        self.list_in_fstab("data")
        self.node.environment["DATA_PATH"] = str(self.mounts.path("data"))
        for marker in (".keep", "NOT_MOUNTED"):
            (self.mounts.path("data") / marker).touch()
            self.refused("that disk is not mounted", code=TRY_AGAIN)

    def test_the_chunks_have_a_disk_below_the_data_path(self):
        self.list_in_fstab("data/storage")
        self.node.environment["DATA_PATH"] = str(self.mounts.path("data"))
        self.refused("data/storage, but that disk is not mounted", code=TRY_AGAIN)
        self.mounts.blank("data/storage")
        self.start()

    def test_the_only_entry_is_on_the_disk_of_its_mount_point(self):
        self.mounts.blank("outer")
        (self.mounts.seen("outer") / "inner").mkdir()
        self.list_in_fstab("outer", "outer/inner")
        self.mounts.give(self.node, "outer/inner")
        self.refused("it is not mounted, although /etc/fstab lists", code=TRY_AGAIN)

    def test_the_first_disk_to_arrive_has_no_catalogue(self):
        del self.node.environment["DATA_PATH"]
        self.list_in_fstab(*FOUR)
        self.equip(*FOUR)
        self.start()
        self.wait_healthy()
        self.assertEqual(self.node.terminate(), 0)
        late = [path.parent.name for path in self.directories("coordinator*")]
        for disk in late:
            self.mounts.unplug(disk)
        self.refused("that disk is not mounted", code=TRY_AGAIN)
        for disk in late:
            self.mounts.plug(self.shelves[disk], disk)
        self.cluster.start()
        self.read()

    def test_a_backup_is_not_written_beneath_its_disk(self):
        self.list_in_fstab("backups")
        self.start()
        target = self.mounts.path("backups") / "daily"

        def create():
            command = [*self.mounts.inside, DSTNODE, "backup", "create", "--to", target]
            environment = self.cluster.client_environment(0)
            return subprocess.run(command, env=environment, check=False, capture_output=True, text=True, timeout=180)

        done = create()
        self.assertEqual((done.returncode, target.exists()), (1, False))
        self.assertIn("that disk is not mounted", done.stderr)
        self.mounts.blank("backups")
        done = create()
        self.assertEqual(done.returncode, 0, done.stderr)


class CatalogueDisk(DisksCase):
    """DATA_PATH is a file system of its own, beside DATA_PATHS."""

    def replicas(self):
        return sorted(path for disk in ("home", *FOUR) for path in self.mounts.seen(disk).glob("coordinator*"))

    def test_no_disk_keeps_two_replicas(self):
        self.use(AllInOneCluster("catalogue-disk"), "n1")
        self.mounts.blank("home")
        self.node.environment["DATA_PATH"] = str(self.mounts.path("home"))
        self.equip(*FOUR)
        self.start()
        self.wait_healthy()
        self.assertEqual(len({path.parent for path in self.replicas()}), 3)

        # As release 0.4.0 has placed them.
        self.assertEqual(self.node.terminate(), 0)
        shutil.move(self.replicas()[0], self.mounts.seen("home"))
        self.cluster.start()

        def are_apart():
            found = self.replicas()
            return len(found) == len({path.parent for path in found}) == 3

        wait_until("the replicas are on three disks", are_apart, 300, pause=1)
        self.wait_healthy()
        self.assertEqual(self.node.terminate(), 0)
        self.mounts.unplug("home")
        self.cluster.start()
        self.write()
        self.read()
