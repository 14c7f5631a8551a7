"""The operator's commands: one to a working cluster, one to remove it; how fast and how small."""

import os
import re
import time
import unittest
from contextlib import suppress
from pathlib import Path

import pytest

from cluster import wait_until
from engine import compose_commands, docker, inspect, run
from project import Project, project_containers

# Targets. Times are only reported; memory and wake-ups have limits.
READY_SECONDS = 20
MEMORY_MIB, MEMORY_MIB_MAX = 800, 1000
IDLE_CPU_PERCENT = 5
# In the window; ten idle processes have about 7,500.
IDLE_WAKEUPS_MAX = 50_000
IDLE_WINDOW_SECONDS = 10


class Bundle(unittest.TestCase):
    def setUp(self):
        self.cluster = None

    def tearDown(self):
        failed = any(error for _, error in getattr(self._outcome, "errors", []) if error)
        failed = failed or bool(self._outcome.result and self.faults(self._outcome.result))
        if self.cluster:
            self.cluster.close(failed=failed)

    def faults(self, result):
        return [test for test, _ in result.failures + result.errors if test is self]

    def project(self, name, files, **environment):
        self.cluster = Project(name, files, **environment)
        return self.cluster

    def script(self, name, *arguments, **options):
        """A command of the README, in the directory that stands for the checkout."""
        return run(
            self.cluster.directory / "compose" / name, *arguments,
            env=self.cluster.environment, cwd=self.cluster.directory, **options,
        )

    def test_files(self):
        """every compose that is here takes all overlays together, and warns of nothing"""
        cluster = self.project("files", ["compose.yaml"])
        names = ["single", "faults", "load-balancer", "https", "monitoring"]
        for command in compose_commands():
            for chosen in [[], *([name] for name in names), names]:
                with self.subTest(command=" ".join(command), overlays=chosen):
                    files = [
                        word for name in ["compose", *chosen]
                        for word in ("-f", f"compose/{name}.yaml")
                    ]
                    done = run(
                        *command, *files, "--profile", "more", "config",
                        env=cluster.environment, cwd=cluster.directory,
                    )
                    self.assertIn("gateway-3", done.stdout)
                    self.assertEqual(done.stderr, "")

    @pytest.mark.early
    def test_up_and_down(self):
        """compose/up brings up a cluster that works, compose/down removes it and keeps the data"""
        cluster = self.project("bundle", ["compose.yaml"])
        began = time.monotonic()
        self.script("up")
        seconds = time.monotonic() - began
        cluster.wait_well()
        self.measure(seconds)
        self.stock_client("mb", "s3://mine")
        self.stock_client("cp", __file__, "s3://mine/")
        self.script("up", "more")
        self.assertEqual(len(cluster.nodes()), 13)
        # Nobody has to know at the end by which words it was started.
        self.script("up")
        self.script("down")
        self.assertEqual(project_containers(cluster.name), [])
        self.script("up")
        listed = self.stock_client("ls", "s3://mine/").stdout
        self.assertIn(Path(__file__).name, listed)
        self.script("down", "--volumes")
        self.assertEqual(project_containers(cluster.name), [])
        label = f"label=com.docker.compose.project={cluster.name}"
        self.assertEqual(docker("volume", "ls", "-q", "--filter", label), "")
        self.assertEqual(docker("network", "ls", "-q", "--filter", label), "")

    def test_single(self):
        """the overlay for trying: one of each"""
        cluster = self.project("single", ["compose.yaml", "single.yaml"])
        self.script("up", "single")
        running = [inspect(name) for name in project_containers(cluster.name)]
        self.assertEqual(len([found for found in running if found["State"]["Running"]]), 3)
        self.stock_client("mb", "s3://mine")
        self.stock_client("cp", __file__, "s3://mine/")
        self.assertIn(Path(__file__).name, self.stock_client("ls", "s3://mine/").stdout)
        self.assertTrue(cluster.status()["isWell"])
        larger = self.script("up", check=False)
        self.assertNotEqual(larger.returncode, 0, "one copy does not become three")
        self.assertIn("compose/down --volumes", larger.stderr)
        self.script("down", "--volumes")

    def stock_client(self, *arguments):
        return run("aws", "s3", *arguments, env=self.cluster.client_environment(), seconds=60)

    # Speed and size

    def measure(self, seconds):
        nodes = self.cluster.nodes()
        self.assertEqual(len(nodes), 10)
        pids = [node.state()["Pid"] for node in nodes]
        woken = wakeups(pids)
        before, began = cpu_seconds(pids), time.monotonic()
        # A share of time needs time to pass.
        wait_until(
            "the window of the measurement is over",
            lambda: time.monotonic() - began >= IDLE_WINDOW_SECONDS, IDLE_WINDOW_SECONDS + 5,
        )
        woken = wakeups(pids) - woken
        percent = (cpu_seconds(pids) - before) / (time.monotonic() - began) * 100
        memory = memory_bytes([node.name for node in nodes]) / (1 << 20)
        size = int(inspect(self.cluster.environment["DSTORAGE_IMAGE"])["Size"]) / 1e6
        print(
            f"\n      up until ready and proved: {seconds:.1f} s (aim {READY_SECONDS}); ten idle: "
            f"{memory:.0f} MiB (aim {MEMORY_MIB}), {percent:.1f}% of a core "
            f"(aim {IDLE_CPU_PERCENT}), {woken} wake-ups; image {size:.0f} MB", flush=True,
        )
        restarts = [inspect(node.name)["RestartCount"] for node in nodes]
        self.assertEqual(restarts, [0] * 10, "every node becomes ready at its first start")
        self.assertLess(memory, MEMORY_MIB_MAX)
        self.assertLess(woken, IDLE_WAKEUPS_MAX)


def cpu_seconds(pids):
    """What these processes have used so far."""
    total = 0
    for pid in pids:
        # The name in brackets may hold spaces.
        fields = Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()
        total += int(fields[11]) + int(fields[12])
    return total / os.sysconf("SC_CLK_TCK")


def wakeups(pids):
    """Voluntary context switches of all threads of these processes so far."""
    total = 0
    for pid in pids:
        for thread in Path(f"/proc/{pid}/task").iterdir():
            with suppress(FileNotFoundError, ProcessLookupError):
                status = (thread / "status").read_text()
                total += int(re.search(r"(?m)^voluntary_ctxt_switches:\s+(\d+)", status)[1])
    return total


def memory_bytes(names):
    """What the engine says that the containers hold, page cache that can go left out."""
    total = 0
    for line in docker("stats", "--no-stream", "--format", "{{.MemUsage}}", *names).splitlines():
        number, unit = re.match(r"([0-9.]+)([A-Za-z]+) /", line).groups()
        total += float(number) * {"B": 1, "KiB": 1 << 10, "MiB": 1 << 20, "GiB": 1 << 30}[unit]
    return total


if __name__ == "__main__":
    unittest.main()
