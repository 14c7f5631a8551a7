"""A cluster of machines with all roles and many disks each, and what its processes cost."""

import json
import os
import shutil
import time
import urllib.request
from collections.abc import Callable
from pathlib import Path
from typing import Any

from botocore.auth import S3SigV4Auth
from botocore.awsrequest import AWSRequest
from botocore.credentials import Credentials

from all_in_one import AllInOneCluster
from cluster import Node, wait_until
from exposition import Scrape

Report = dict[str, Any]
POLL_SECONDS = 1.0
# Longer than the planner's pause between two batches of moves.
STABLE_SECONDS = 6.0


def cpu_seconds(node: Node) -> float:
    fields = Path(f"/proc/{node.pid}/stat").read_text().rpartition(")")[2].split()
    return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")


def thread_count(node: Node) -> int:
    return len(os.listdir(f"/proc/{node.pid}/task"))


def open_file_count(node: Node) -> int:
    return len(os.listdir(f"/proc/{node.pid}/fd"))


class Rack(AllInOneCluster):
    """One zone with erasure coding 4+2. The disks are directories of one file system."""

    def __init__(self, machines: int, disks: int, timeout: float) -> None:
        super().__init__("rack", machines, ERASURE_CODING="4+2", REQUIRE_MOUNTS="false", CAPACITY_GB="4GiB")
        self.disk_count, self.timeout = disks, timeout
        self._leader: Node | None = None
        for node in self.nodes:
            self._equip(node)

    def _equip(self, node: Node) -> Node:
        del node.environment["DATA_PATH"]
        paths = (str(node.data / f"disk{number}") for number in range(1, self.disk_count + 1))
        node.environment.update(DATA_PATHS=",".join(paths), ZONE="rack")
        return node

    def add_machine(self, name: str) -> Node:
        """Not started."""
        seeds = ",".join(node.address for node in self.nodes)
        return self._equip(self.join(name, SEED_NODES=seeds, FORM_CLUSTER="never"))

    def destroy(self, node: Node) -> None:
        node.kill()
        self.nodes.remove(node)
        shutil.rmtree(node.data)

    def admin(self, resource: str) -> Report:
        """A GET of the admin API. Polling with `dstnode` would take CPU time from the cluster."""
        request = AWSRequest("GET", f"{self.endpoint}/-/admin/v1/{resource}")
        S3SigV4Auth(Credentials(self.access_key, self.secret_key), "s3", "us-east-1").add_auth(request)
        signed = urllib.request.Request(request.url, headers=dict(request.headers))
        with urllib.request.urlopen(signed, timeout=30) as response:
            return json.load(response)

    def status(self) -> Report:
        return self.admin("status")

    def run(self, *command: str) -> None:
        done = self.dstnode(*command, seconds=self.timeout)
        assert done.returncode == 0, f"dstnode {' '.join(command)}: {done.stdout}{done.stderr}"

    def change_setting(self, name: str, value: str) -> None:
        """Retries, because all machines share the CPUs, and a busy leader can answer too late."""

        def is_changed() -> bool:
            self.run("settings", "set", name, value)
            return True

        self.wait(f"{name} is {value}", is_changed)

    def disks(self, status: Report | None = None) -> list[Report]:
        """The disks that are members: neither lost nor removed."""
        nodes = (status or self.status())["nodes"]
        return [node for node in nodes if node["role"] == "storage" and node["membership"] == "member"]

    def total(self, metric: str, nodes: list[Node] | None = None) -> float:
        return sum(Scrape(node).value(metric) or 0 for node in nodes or self.nodes)

    def cpu_seconds(self) -> float:
        """Includes the processes that have exited, and therefore also the `dstnode` commands."""
        running = sum(cpu_seconds(node) for node in self.nodes if node.is_running)
        times = os.times()
        return running + times.children_user + times.children_system

    def wait(self, what: str, condition: Callable[[], object]) -> None:
        wait_until(what, condition, self.timeout, POLL_SECONDS)

    def leader_metrics(self) -> Scrape:
        """Much cheaper than a status, so that polling disturbs the cluster less."""
        for node in sorted(self.nodes, key=lambda node: node is not self._leader):
            scrape = Scrape(node)
            if scrape.value("dst_partitions"):
                self._leader = node
                return scrape
        raise AssertionError("no coordinator leads the system range")

    def disks_in(self, *states: str) -> float:
        scrape = self.leader_metrics()
        return sum(scrape.value("dst_nodes", role="storage", state=state) or 0 for state in states)

    def is_repaired(self) -> bool:
        scrape = self.leader_metrics()
        for name in ("repair_pending_partitions", "partitions_moving", "partitions_under_replicated"):
            assert not scrape.value(f"dst_{name}"), f"dst_{name} is {scrape.value(f'dst_{name}')}"
        report = self.admin("repair")
        assert report["isFinished"], {key: report[key] for key in ("left", "moving", "blockers")}
        return True

    def is_balanced(self) -> bool:
        """Healthy, with partitions on every disk and no move left."""
        self.is_repaired()
        status = self.status()
        assert status["health"]["isHealthy"], status["health"]["problems"][:3]
        assert status["erasure"]["pools"] == ["4+2"], status["erasure"]
        used = sum(disk["partitions"] > 0 for disk in self.disks(status))
        assert used == len(self.nodes) * self.disk_count, f"{used} disks have partitions"
        return True

    def wait_stable(self, what: str, condition: Callable[[], bool]) -> tuple[float, float]:
        """Waits until `condition` stays true. Returns the monotonic and the CPU time at which it began to."""
        since: tuple[float, float] | None = None

        def is_stable() -> bool:
            nonlocal since
            earlier, since = since, None
            if condition():
                since = earlier or (time.monotonic(), self.cpu_seconds())
            return since is not None and time.monotonic() - since[0] >= STABLE_SECONDS

        self.wait(what, is_stable)
        assert since is not None
        return since
