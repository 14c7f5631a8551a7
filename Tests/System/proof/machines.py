"""Ten processes on machines of their own, each with a network, a disk and a clock that can fail."""

import json
import mmap
import re
import struct

from audit import applied
from cluster import DSTNODE, Cluster, clock_library, http_get, wait_until
from network import PORT, Network
from power import Disk, build
from usage import greed

PARTITIONS = 4096
LEADING = re.compile(r": leading a group group=(\S+) .*term=(\d+)")


class Clock:
    """A machine's wall clock, which the test moves."""

    def __init__(self, path):
        self.path = path
        path.write_bytes(bytes(8))
        with open(path, "r+b") as file:
            self._ahead = mmap.mmap(file.fileno(), 8)

    def set(self, seconds_ahead):
        struct.pack_into("<q", self._ahead, 0, int(seconds_ahead * 1e9))


class ProofCluster(Cluster):
    """`lie`: patterns of files whose syncs do nothing, as an error in the product would.

    `newcomers`: more storage nodes, which have machines and join when told to.
    """

    def __init__(self, name, lie="", program=DSTNODE, **settings):
        super().__init__(f"proof-{name}", **settings)
        self.newcomers = [self.add_storage(name) for name in ("s6", "s7")]
        self.network = Network()
        # Of nodes that have ended by themselves, what they ended with.
        self.ended = []
        # What nodes have taken of their machines beyond their limits.
        self.greed = []
        # The last one begins first, and the clock opens a file by way of the disk.
        libraries = f"{clock_library(self.directory)}:{build('unsynced', self.directory)}"
        clocks = self.directory / "clocks"
        clocks.mkdir()
        for number, node in enumerate(self.nodes):
            node.host = f"10.0.0.{number + 11}"
            node.address = f"{node.host}:{PORT}"
            node.zone = f"zone-{number % 3}"
            node.disk = Disk(node.data, self.directory / "disks" / node.name, lie)
            node.clock = Clock(clocks / node.name)
            # What sets the machine up has the machine's own clock and disk.
            around = self.network.around(node.name)
            node.command = [*around, "env", f"LD_PRELOAD={libraries}", program, "start"]
            node.environment.update(
                LISTEN_ADDRESS=node.address,
                ZONE=node.zone,
                CLOCK_AHEAD_FILE=str(node.clock.path),
                **node.disk.environment(),
            )
        seeds = ",".join(node.address for node in self.of("coordinator"))
        for node in self.nodes:
            node.environment["SEED_NODES"] = seeds
        for node in self.newcomers:
            self.nodes.remove(node)

    def open(self):
        """The machines, without nodes; the test is among them from here on."""
        self.network.build()
        for node in [*self.nodes, *self.newcomers]:
            self.network.plug_in(node.name, node.host)
        self.network.enter()
        return self

    def grow(self):
        """The next newcomer joins, and partitions move to it. Answers which."""
        self.nodes.append(self.newcomers.pop(0).start())
        return self.nodes[-1]

    def wait_for_share(self, node, seconds):
        """Until it holds a quarter of the partitions, which is less than it will."""

        def has_them():
            reports = (each for each in self.status()["nodes"] if each["label"] == node.name)
            return any(report.get("partitions", 0) >= PARTITIONS // 4 for report in reports)

        wait_until(f"partitions move to {node.name}", has_them, seconds, 0.5)

    def retire(self, node, seconds):
        """Drains a storage node, and ends it for good as soon as `dstnode drain` allows it."""
        self._operate("drain", node.name, "--wait", f"{seconds}s", seconds=seconds + 30)
        self.kill([node])
        self.nodes.remove(node)
        wait_until("it is removed", lambda: self._operate("node", "remove", node.name), 60, 0.5)

    def _operate(self, *arguments, seconds=30):
        done = self.dstnode(*arguments, seconds=seconds)
        assert done.returncode == 0, f"{' '.join(arguments)}: {done.stdout}{done.stderr}"
        return True

    # Faults

    def kill(self, nodes):
        """kill -9: all signals first, then all waits."""
        running = [node for node in nodes if node.is_running]
        self.look(running)
        for node in running:
            node.process.kill()
        for node in running:
            node.process.wait()

    def cut_power(self, nodes, seed, mood=None):
        """At once; what was not synced is lost as the seed says. Answers what became of each."""
        self.kill(nodes)
        return {node.name: node.disk.cut(f"{seed} {node.name}", mood) for node in nodes}

    def restart(self):
        """As a supervisor would: whoever has ended, or finds itself sick, is started again."""
        for node in self.nodes:
            if node.is_running:
                if not self._is_sick(node):
                    continue
                self.kill([node])
            code = node.process.returncode
            if code != -9:
                self.ended.append(f"{node.name} ended with {code}: {node.tail(1)}")
            node.start()

    def _is_sick(self, node):
        # A disk that has failed once is not trusted again by the process that saw it.
        try:
            return http_get(node.address, "/health", seconds=2)[0] == 503
        except OSError:
            return False

    def mend(self):
        """Everything works again, and everybody runs."""
        for node in self.nodes:
            node.disk.mend()
            node.clock.set(0)
            self.network.unblock(node.name)
            if node.is_running:
                node.resume()
        self.restart()

    # What the cluster says

    def leaders(self):
        """Who has led which group in which term, by the coordinators' logs."""
        found = {}
        for node in self.of("coordinator"):
            for line in node.log.read_text(errors="replace").splitlines():
                if told := LEADING.search(line):
                    found.setdefault((told[1], int(told[2])), set()).add(node.name)
        return found

    def catalogue_damage(self):
        """The first damage that each coordinator has found in its own catalogue."""
        logs = (node.log.read_text(errors="replace") for node in self.of("coordinator"))
        return [found[0] for log in logs if (found := re.search("catalogue replica is damaged.*", log))]

    def leader_of_the_busiest(self):
        """Who was last to lead the range that most was written to."""
        latest, busiest = {}, ("", -1)
        for (group, term), names in self.leaders().items():
            if term >= latest.get(group, (0,))[0]:
                latest[group] = (term, min(names))
        for group in latest:
            if group != "system":
                for node in self.of("coordinator"):
                    count = applied(node.data / "catalogue" / f"{group}.sqlite")
                    busiest = max(busiest, (group, count), key=lambda pair: pair[1])
        return self.node(latest[busiest[0]][1])

    def look(self, nodes):
        """Notes who has taken too much: Linux knows only of processes that there are."""
        for node in nodes:
            self.greed += greed(node)

    # The nodes whose clocks stay wrong on purpose.
    skewed = ()

    def wait_well(self, seconds=90):
        """Until every node is ready and the cluster finds nothing wrong and nothing to move.

        It must report the clocks of the nodes in `skewed`, and nothing else.
        """

        def is_well():
            self.restart()
            assert all(node.is_ready() for node in self.nodes), [
                node.name for node in self.nodes if not node.is_ready()
            ]
            answer = self._status()
            assert answer.returncode in (0, 2), answer.stderr
            report = json.loads(answer.stdout)
            problems = [
                (problem.get("node"), "clock skew" in problem["text"])
                for problem in report["health"]["problems"]
            ]
            is_only_skewed = set(problems) == {(node.name, True) for node in self.skewed}
            assert is_only_skewed if self.skewed else answer.returncode == 0, [
                (n["label"], n["state"], n["membership"], n.get("problems"))
                for n in report["nodes"] if n["state"] != "up" or n.get("problems")
            ] + [report.get("problems"), report["partitions"]]
            return report["partitions"]["moving"] == 0

        wait_until("the cluster finds itself well", is_well, seconds, 0.3)
        return self

    def complaints(self):
        """What the disks could not follow: nothing, or the rest that they say counts for little."""
        return [f"{node.name}: {text}" for node in self.nodes for text in node.disk.complaints()]

    def close(self, keep=False):
        for node in self.nodes:
            if node.is_running:
                node.resume()
        try:
            super().close(keep)
        finally:
            self.network.close()
