"""Trials: a random bit flips or a random page is zeroed, in each kind of file that a node keeps.

ROT_SEED selects other trials, and ROT_TRIALS their number for each shape of cluster.
"""

import os
import random
import re
import shutil
import subprocess
from collections import defaultdict

import pytest

from all_in_one import AllInOneCluster
from cluster import wait_until
from rot_case import RotCase
from sqlite_files import PAGE, flip_bit, zero_page

SEED = int(os.environ.get("ROT_SEED", "0"))
TRIALS = int(os.environ.get("ROT_TRIALS", "100"))
CONSENSUS_FILE = re.compile(r"sqlite$|sqlite-wal$|raft-log")


def kinds_of_files(node):
    kinds = defaultdict(list)
    for path in sorted(node.data.rglob("*")):
        name = str(path.relative_to(node.data))
        if not re.search(r"damaged|discarded|\.new$|\.tmp$", name) and path.is_file() and used_pages(path, 1):
            kinds[re.sub(r"-[0-9a-f]+\b|disk\d/", "", name)].append(path)
    return kinds


def used_pages(path, most=4096):
    with open(path, "rb") as file:
        data = file.read(most * PAGE)
    return [(at, used) for at in range(0, len(data), PAGE) if (used := len(data[at : at + PAGE].rstrip(b"\0")))]


class Trials(RotCase):
    seconds_max = 3600

    def damage(self, node, trial):
        """Stops the node first. Odd trials take the kinds in turn, and even ones the databases and the log."""
        chance = random.Random(f"{SEED} {trial}")
        stop = chance.choice([node.kill, node.terminate])
        stop()
        kinds = kinds_of_files(node)
        names = [name for name in kinds if trial % 2 or CONSENSUS_FILE.search(name)]
        path = chance.choice(kinds[names[(SEED * TRIALS + trial) // 2 % len(names)]])
        offset, used = chance.choice(used_pages(path))
        if is_flip := chance.random() < 0.5:
            offset += chance.randrange(used)
            flip_bit(path, offset, chance.randrange(8))
        else:
            zero_page(path, offset)
        print(f"trial {trial}: {stop.__name__}, {'flip' if is_flip else 'zero'} at {offset} of {path}", flush=True)
        node.start()

    def heals(self, cluster, trials):
        self.start(cluster)
        self.write(30)
        for trial in trials:
            self.write(1)
            node = cluster.nodes[trial % len(cluster.nodes)]
            self.damage(node, trial)
            cluster.wait_ready()
            self.assertEqual(self.errors(), {})
            self.wait_healthy()
            # Damage that nobody has read must not add up with that of the next trial.
            self.ok("scrub", "start")
            wait_until("the scrub", lambda: '"running"' not in self.ok("scrub", "status", "--json"), 120, 0.3)
            self.wait_healthy()
        self.ok("fsck", "--deep")

    def never_lies(self, trials):
        self.start(AllInOneCluster("rot", METADATA_RANGES=2))
        self.write(40)
        self.empty_log()
        node, intact = self.node, self.cluster.directory / "intact"
        node.terminate()
        node.data.rename(intact)
        objects, deleted = self.objects, self.deleted
        for trial in trials:
            subprocess.run(["cp", "-a", intact, node.data], check=True)
            self.objects, self.deleted = dict(objects), list(deleted)
            self.cluster.start()
            self.write(3)
            self.damage(node, trial)
            wait_until("an outcome", lambda: not node.is_running or node.is_ready())
            if not node.is_running:
                print(f"  refused: {node.tail(1)}")
                self.assertEqual(node.process.returncode, 78)
                self.assertIn("dstnode recover", node.tail(1))
                self.check_recovery(*(["--discard-log"] if "Raft log" in node.tail(1) else []))
            elif errors := self.errors(self.hasty):
                problems = wait_until("the report", lambda: self.cluster.status()["health"]["problems"])
                print(f"  {len(errors)} errors: {problems}")
                if "dstnode recover" in str(problems):
                    self.check_recovery()
            node.kill()
            shutil.rmtree(node.data)

    def check_recovery(self, *options):
        """Each object is back, or the command has reported its loss."""
        report = self.recover(*options)
        missing = [name for name in self.objects if self.get(name, self.s3) is None]
        unnamed = [name for name in missing if "/".join(name) not in report]
        counted = sum(map(int, re.findall(r"lost: (\d+) objects", report)))
        self.assertLessEqual(len(unnamed), counted, report)
        print(f"  recovered, with {len(missing)} lost")
        for name in missing:
            del self.objects[name]
        self.assertEqual(self.errors(), {})


def three_machines():
    return AllInOneCluster("rot", 3, METADATA_RANGES=2)


def four_disks():
    cluster = AllInOneCluster("rot", METADATA_RANGES=2, REQUIRE_MOUNTS="false")
    settings = cluster.nodes[0].environment
    settings["DATA_PATHS"] = settings.pop("DATA_PATH") + "/disk{1...4}"
    return cluster


class Few(Trials):
    def test_three_machines(self):
        self.heals(three_machines(), (0, 2))

    def test_one_disk(self):
        self.never_lies((0, 2, 4))


@pytest.mark.long
class Many(Trials):
    def test_three_machines(self):
        self.heals(three_machines(), range(TRIALS))

    def test_four_disks(self):
        self.heals(four_disks(), range(TRIALS))

    def test_one_disk(self):
        self.never_lies(range(TRIALS))
