"""`dstsim cluster`: a seed is a whole world, and the same one each time."""

import os
import re
import resource
import signal
import subprocess
import unittest
from pathlib import Path

from cluster import DSTSIM, wait_until


class Simulation(unittest.TestCase):
    def simulate(self, *arguments):
        return subprocess.run(
            [DSTSIM, "cluster", *map(str, arguments)],
            capture_output=True,
            text=True,
            timeout=300,
        )

    def test_a_seed_plays_the_same_world(self):
        """a seed plays the same world each time, to the last line that a node logs"""
        world = ("--seed", 3, "--scenario", "logs", "--seconds", 20, "--verbose")
        first, second = (self.simulate(*world) for _ in range(2))
        self.assertEqual(first.returncode, 0, first.stderr)
        self.assertIn("seed 3, logs: ready", first.stdout)
        self.assertEqual(first.stdout, second.stdout)
        lines = first.stderr.splitlines()
        self.assertGreater(len(lines), 30)
        self.assertEqual(self.of_nodes(lines), self.of_nodes(second.stderr.splitlines()))

    def test_a_seed_replays_where_writes_wait_and_nodes_stop(self):
        """writes that are given up together, and connections of a node that stops, keep an order"""
        for seed, scenario in ((12, "slow"), (30, "refresh")):
            played = self.simulate("--seed", seed, "--scenario", scenario, "--replay-every", 1)
            self.assertEqual(played.returncode, 0, played.stderr)

    def test_growth_under_faults(self):
        """the replication factor rises under faults"""
        played = self.simulate("--scenario", "growth", "--seeds", 2, "--seconds", 30)
        self.assertEqual(played.returncode, 0, played.stderr)

    def test_a_seed_that_does_not_replay_fails(self):
        """a world that ends otherwise the second time is named"""
        worlds = []

        def crash_the_second(world, _options):
            worlds.append(world)
            if len(worlds) == 2:
                os.kill(world, signal.SIGILL)

        told = self.interfere(crash_the_second, "--scenario", "calm", "--replay-every", 1)
        self.assertRegex(told, r"error: commit \S+, seed 0, scenario calm: the seed does not replay")

    def of_nodes(self, lines):
        """Without how long it took."""
        return [line for line in lines if line[:1].isdigit()]

    def test_seeds_play_different_worlds(self):
        """another seed is another world"""
        played = self.simulate("--seed", 5, "--seeds", 2, "--seconds", 5)
        self.assertEqual(played.returncode, 0, played.stderr)
        fingerprints = {
            line.split()[-1] for line in played.stdout.splitlines() if line.startswith("seed")
        }
        self.assertEqual(len(fingerprints), 2)

    def test_many_seeds_are_played(self):
        """one seed after the other, and their sum at the end"""
        played = self.simulate("--seeds", 18, "--scenario", "calm", "--ticks", 20)
        self.assertEqual(played.returncode, 0, played.stderr)
        seeds = [line for line in played.stdout.splitlines() if line.startswith("seed")]
        self.assertEqual([line.split(",")[0] for line in seeds], [f"seed {n}" for n in range(18)])
        self.assertIn("ran 18 of 18 seeds", played.stderr)

    def test_a_world_is_the_same_in_a_process_of_its_own(self):
        """`dstsim world` plays what `dstsim cluster` has played"""
        world = ["--seed", "4", "--scenario", "swarm", "--seconds", "10", "--only", "0,1"]
        alone = subprocess.run(
            [DSTSIM, "world", *world], capture_output=True, text=True, timeout=300
        )
        self.assertIn("seed 4, swarm: ready", alone.stdout)
        self.assertEqual(alone.stdout, self.simulate(*world).stdout)

    def test_a_crash_names_its_seed_and_is_made_smaller(self):
        """of a world that crashes whenever one disaster is in it, that disaster is left"""

        def crash(world, options):
            if "1" in options.get("--only", "1").split(","):
                os.kill(world, signal.SIGILL)

        told = self.interfere(crash, "--seed", 9, "--scenario", "leaders", "--seconds", 30)
        self.assertRegex(told, r"fails with 1 of ([2-9]|\d\d+) faults")
        smallest = re.search(r"world --seed 9 --scenario leaders --ticks (\d+) --only 1\n", told)
        self.assertTrue(smallest and int(smallest[1]) < 300, told)
        self.assertRegex(told, r"error: commit \S+, seed 9, scenario leaders: the process crashed")

    def test_a_world_without_an_end_is_killed_and_named(self):
        """a world limits its time on the processor, and is not played again when that is up"""

        def shorten(world, _options):
            def is_limited():
                return resource.prlimit(world, resource.RLIMIT_CPU)[1] != resource.RLIM_INFINITY

            wait_until("it has a limit", is_limited, 60, 0.01)
            resource.prlimit(world, resource.RLIMIT_CPU, (1, 1))

        told = self.interfere(shorten, "--seed", 9, "--scenario", "calm", "--seconds", 3600)
        self.assertRegex(told, r"error: commit \S+, seed 9, scenario calm: the process was killed")
        self.assertNotIn("smaller", told)

    def interfere(self, act, *arguments):
        """What a run tells that fails as `act(id, options)` is done to each world's process."""
        command = [DSTSIM, *map(str, arguments)]
        environment = {**os.environ, "SWIFT_BACKTRACE": "enable=no"}
        directories = set()

        def world_or_end():
            world = self.world_of(run)
            is_new = world and world[1]["--directory"] not in directories
            return world if is_new else run.poll() is not None

        with subprocess.Popen(command, env=environment, stderr=subprocess.PIPE, text=True) as run:
            try:
                while (world := wait_until("a world begins", world_or_end, 300, 0.01)) is not True:
                    directories.add(world[1]["--directory"])
                    act(*world)
            finally:
                run.kill()
            told = run.stderr.read()
        self.assertEqual(run.returncode, 1, told)
        self.assertEqual([], [*filter(os.path.exists, directories)])
        return told

    def world_of(self, process):
        """The id and the options of the process that plays for it, if there is one."""
        for folder in Path("/proc").glob("[0-9]*"):
            try:
                is_child = f"\nPPid:\t{process.pid}\n" in (folder / "status").read_text()
                words = (folder / "cmdline").read_text().split("\0") if is_child else []
            except OSError:
                # It has ended meanwhile.
                continue
            if "--directory" in words:
                return int(folder.name), dict(zip(words, words[1:]))
        return None

    def test_scenarios_are_listed_and_chosen(self):
        """scenarios are listed, and played without the disasters that are left out"""
        names = [line.split(":")[0] for line in self.simulate("--list").stdout.splitlines()]
        self.assertIn("lost-disk", names)
        played = self.simulate("--scenario", "power", "--seconds", 5, "--only", "none")
        self.assertEqual(played.returncode, 0, played.stderr)
        self.assertIn("seed 0, power: ready", played.stdout)
        self.assertIn(" 0 disasters,", played.stdout)

    def test_bad_arguments_are_refused(self):
        """no seeds, or more than there are; no such scenario, no such disaster"""
        for arguments in (
            ("--seeds", 0),
            ("--seed", 2**64 - 1, "--seeds", 2),
            ("--seconds", -1),
            ("--replay-every", 0),
            ("--seconds", 5, "--ticks", 100),
            ("--scenario", "bliss"),
            ("--only", "1,x"),
        ):
            self.assertNotEqual(self.simulate(*arguments).returncode, 0, arguments)


if __name__ == "__main__":
    unittest.main()
