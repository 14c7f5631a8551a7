"""What goes wrong, drawn by seed. Each begins, lasts a while, and ends; what it broke, it mends.

None takes a disk away for good, so whatever they do together, everything acknowledged is there
afterwards.
"""

import time

from power import MOODS

# S3 refuses requests whose time is 15 minutes off; certificates begin an hour in the past.
GATEWAY_SECONDS_OFF_MAX = 10 * 60
SECONDS_OFF_MAX = 45 * 60


class Nemesis:
    # It lasts at least so long.
    seconds_min = 0

    def __init__(self, cluster, random):
        self.cluster, self.random = cluster, random

    def some(self, upto=3, roles=("coordinator", "storage", "gateway")):
        """A few nodes, any of them."""
        nodes = [node for node in self.cluster.nodes if node.role in roles]
        return self.random.sample(nodes, self.random.randint(1, upto))

    def begin(self):
        """Answers what it did, in words."""
        raise NotImplementedError

    def end(self):
        self.cluster.restart()


def names(nodes):
    return " ".join(node.name for node in nodes)


class Kill(Nemesis):
    def begin(self):
        nodes = self.some(upto=5)
        self.cluster.kill(nodes)
        return names(nodes)


class Pause(Nemesis):
    def begin(self):
        self.nodes = [node for node in self.some() if node.is_running]
        for node in self.nodes:
            node.pause()
        return names(self.nodes)

    def end(self):
        for node in self.nodes:
            if node.is_running:
                node.resume()
        super().end()


class Silence(Nemesis):
    """No majority of coordinators, for longer than a gateway waits for one: it can't know what
    became of a command. Some are lost with a leader, some are applied in the end."""

    seconds_min = 11

    def begin(self):
        coordinators = self.cluster.of("coordinator")
        if self.random.random() < 0.5:
            self.paused = []
            self.cluster.cut_power(coordinators, self.random.getrandbits(32), "none")
            return "all coordinators lose their power, and what was not synced"
        self.paused = self.random.sample(coordinators, 2)
        for node in self.paused:
            node.pause()
        return f"paused {names(self.paused)}"

    def end(self):
        for node in self.paused:
            node.resume()
        super().end()


class Partition(Nemesis):
    """Packets vanish, at times in one direction only."""

    def begin(self):
        nodes = self.cluster.nodes
        kind = self.random.choice(["one", "zone", "halves", "one way"])
        if kind == "zone":
            zone = self.random.choice(nodes).zone
            self.cut_off = [node for node in nodes if node.zone == zone]
        elif kind == "halves":
            self.cut_off = self.random.sample(nodes, len(nodes) // 2)
        else:
            self.cut_off = [self.random.choice(nodes)]
        ways = [self.random.choice(["INPUT", "OUTPUT"])] if kind == "one way" else None
        others = [node.host for node in nodes if node not in self.cut_off]
        for node in self.cut_off:
            self.cluster.network.block(node.name, others, ways or ("INPUT", "OUTPUT"))
        return f"{kind} {' '.join(ways or [])} {names(self.cut_off)}"

    def end(self):
        for node in self.cut_off:
            self.cluster.network.unblock(node.name)
        super().end()


class Island(Partition):
    """A leader and a gateway have each other, and no other coordinator: what they say is out of
    date as soon as the others have elected one."""

    seconds_min = 5

    def begin(self):
        leader = self.cluster.leader_of_the_busiest()
        gateway = self.random.choice(self.cluster.of("gateway"))
        self.cut_off = [leader, gateway]
        others = [node.host for node in self.cluster.of("coordinator") if node is not leader]
        for node in self.cut_off:
            self.cluster.network.block(node.name, others)
        # They would wait for it until the gateway beside it knows that it is out of date.
        gateways = [node.host for node in self.cluster.of("gateway") if node is not gateway]
        self.cluster.network.refuse(leader.name, gateways)
        return names(self.cut_off)


class LostAnswers(Nemesis):
    """Commands wait for slow syncs, and when they are applied no gateway hears of it. It asks
    again, and must be answered as the first time."""

    # Longer than a gateway waits for one try.
    seconds_min = 5.5
    SYNC_SECONDS = 0.5

    def begin(self):
        coordinators = self.cluster.of("coordinator")
        for node in coordinators:
            node.disk.set(sync_delay_ms=int(self.SYNC_SECONDS * 1000))
        # By then most who write are waiting for one.
        time.sleep(2 * self.SYNC_SECONDS)
        for node in self.cluster.of("gateway"):
            self.cluster.network.block(node.name, [each.host for each in coordinators], ["INPUT"])
        for node in coordinators:
            node.disk.mend()
        return "gateways hear no coordinator"

    def end(self):
        for node in self.cluster.of("gateway"):
            self.cluster.network.unblock(node.name)
        super().end()


class NoAnswers(LostAnswers):
    """The same until gateways give up: what they could not name may have been named."""

    seconds_min = Silence.seconds_min


class Election(Nemesis):
    """A leader falls, or all do, and are back at once, while every vote and every entry takes long
    to be written: several ask for votes at the same time, and a leader is asked before it knows
    what is committed."""

    seconds_min = 4

    def begin(self):
        delay = self.random.choice([150, 300, 450])
        for node in self.cluster.of("coordinator"):
            node.disk.set(sync_delay_ms=delay)
        fallen = [self.cluster.leader_of_the_busiest()]
        if self.random.random() < 0.5:
            fallen = self.cluster.of("coordinator")
        self.cluster.kill(fallen)
        self.cluster.restart()
        return f"{names(fallen)} fall, syncs take {delay} ms"

    def end(self):
        for node in self.cluster.of("coordinator"):
            node.disk.mend()
        super().end()


class ClockJump(Nemesis):
    """Forwards or backwards by minutes, and back again at the end."""

    def begin(self):
        is_all = self.random.random() < 0.4
        self.nodes = self.cluster.nodes if is_all else self.some()
        told = []
        for node in self.nodes:
            most = GATEWAY_SECONDS_OFF_MAX if node.role == "gateway" else SECONDS_OFF_MAX
            seconds = self.random.randint(-most, most)
            node.clock.set(seconds)
            told.append(f"{node.name} {seconds:+d} s")
        return ", ".join(told)

    def end(self):
        for node in self.nodes:
            node.clock.set(0)
        super().end()


class DiskFault(Nemesis):
    roles = ("coordinator", "storage")
    upto = 2

    def values(self):
        raise NotImplementedError

    def begin(self):
        self.nodes = self.some(upto=self.upto, roles=self.roles)
        told = []
        for node in self.nodes:
            values = self.values()
            node.disk.set(**values)
            told.append(f"{node.name} {values}")
        return ", ".join(told)

    def end(self):
        for node in self.nodes:
            node.disk.mend()
        super().end()


class SyncErrors(DiskFault):
    def values(self):
        return {"sync_errors": self.random.choice([1, 2, 5, -1])}


class FullDisk(DiskFault):
    def values(self):
        return {"full": self.random.choice([1, 1, 2])}


class Refusal(DiskFault):
    """A storage node that can write no more, and says so."""

    seconds_min = 3
    roles = ("storage",)
    upto = 1

    def values(self):
        return self.random.choice([{"full": 2}, {"sync_errors": -1}])


class SlowDisk(DiskFault):
    upto = 4

    def values(self):
        return {"sync_delay_ms": self.random.choice([20, 100, 400, 1500])}


class Straggler(Nemesis):
    """A storage node writes more slowly than writers wait for a third copy, and then loses all of
    it: these copies are to be made anew."""

    seconds_min = 5

    def begin(self):
        self.node = self.random.choice(self.cluster.of("storage"))
        self.node.disk.set(sync_delay_ms=6000)
        return self.node.name

    def end(self):
        self.cluster.cut_power([self.node], self.random.getrandbits(32), "none")
        self.node.disk.mend()
        super().end()


class PowerCut(Nemesis):
    """Some or all die at once, and lose what was not synced."""

    def begin(self):
        what = self.random.choice(["all", "coordinators", "storage", "some"])
        if what == "all":
            nodes = self.cluster.nodes
        elif what == "some":
            nodes = self.some(upto=6)
        else:
            nodes = self.cluster.of("coordinator" if what == "coordinators" else "storage")
        mood = self.random.choice([None, *MOODS])
        cut = self.cluster.cut_power(nodes, self.random.getrandbits(32), mood)
        return f"{what}: " + "; ".join(f"{name} {told}" for name, told in cut.items())


ALL = (
    Kill, Pause, Partition, Island, Election, ClockJump, SyncErrors, FullDisk, SlowDisk, Straggler,
    PowerCut,
)
# Those that need clients who are served, one after another at the end of a trial.
CHOSEN = (Election, Island, Straggler, Refusal, Silence)
# Those that need many requests under way.
CROWDED = (LostAnswers, NoAnswers)
