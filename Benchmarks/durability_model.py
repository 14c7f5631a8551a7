"""Computes the chance of losing data from a partition map. bench_durability.py supplies the maps.

Disks fail independently and at a constant rate. A *fatal combination* is a smallest group of disks whose loss makes a
partition unreadable: three disks of one partition with 4+2, for example. Data is lost if all disks of such a group
fail before the first one is rebuilt, and the last one fails before the last copies are repaired.

A partition counts as degraded until its whole disk is rebuilt, which overstates the risk. Rebuilds that overlap count
as no slower than a single one, which understates it.
"""

import math
import random
from collections import Counter, defaultdict, deque
from dataclasses import dataclass
from itertools import chain, combinations

HOUR = 3600
YEAR = 8766 * HOUR
# CoordinatorLimits.movesMax. The limits for one destination still allow enough transfers to use its bandwidth.
MOVES_AT_ONCE = 256
# RepairPacer.busyShare: what constant client load leaves of REPAIR_RATE.
BUSY_SHARE, BUSY_LAST_COPY_SHARE = 1 / 8, 1 / 2
# How much of the allowed rate a rebuild reached in "Repair" of docs/performance.md. Four machines sent and received
# 2.9 GiB, in 55 s with clients (27 of 32 MiB/s each) and in 10.3 s without (144 of 256 MiB/s).
BUSY_EFFICIENCY, IDLE_EFFICIENCY = 27 / 32, 144 / 256
# Bytes a second, from "Hard disks" of docs/deploy/sizing.md. An SSD is faster than REPAIR_RATE.
HARD_DISK_READ, HARD_DISK_WRITE_COPIES, HARD_DISK_WRITE_FRAGMENTS = (20e12 / hours / HOUR for hours in (65, 48, 75))


@dataclass(frozen=True)
class Move:
    """The rebuild of one partition of a lost disk."""

    sources: list[int]
    destination: int


@dataclass(frozen=True)
class Placement:
    """The partitions of one profile. Disks are numbered from 0."""

    # The copies or fragments that a read needs: 1, or K of K+M.
    needed: int
    machine_of: list[int]
    # The disks of each partition.
    partitions: list[list[int]]
    # The rebuild of one disk, in the order of the partitions. It stands for the rebuild of every disk.
    moves: list[Move]

    @property
    def width(self) -> int:
        return len(self.partitions[0])

    @property
    def fatal_size(self) -> int:
        return self.width - self.needed + 1

    def disk_sets(self) -> set[tuple[int, ...]]:
        return {tuple(sorted(disks)) for disks in self.partitions}

    def fatal_combinations(self) -> int:
        return len({group for disks in self.disk_sets() for group in combinations(disks, self.fatal_size)})

    def sets_by_disk(self) -> list[set[int]]:
        """For each disk, the numbers of the disk sets that it is in."""
        found: list[set[int]] = [set() for _ in self.machine_of]
        for number, disks in enumerate(self.disk_sets()):
            for disk in disks:
                found[disk].add(number)
        return found


@dataclass(frozen=True)
class Conditions:
    """What decides the duration of a rebuild, apart from the placement."""

    bytes_per_disk: float
    # REPAIR_DELAY, or the time to replace the disk if the cluster has no free space for a rebuild.
    wait_seconds: float
    repair_rate: float
    has_clients: bool
    has_hard_disks: bool

    def machine_rate(self, is_last_copy: bool) -> float:
        """The bytes that a machine sends and receives in a second, together."""
        if not self.has_clients:
            return self.repair_rate * IDLE_EFFICIENCY
        return self.repair_rate * BUSY_EFFICIENCY * (BUSY_LAST_COPY_SHARE if is_last_copy else BUSY_SHARE)


@dataclass(frozen=True)
class Windows:
    """Seconds from a disk's failure until the end of its rebuild, and until no partition is down to its last copy."""

    rebuild: float
    last_copy: float


def transfer_seconds(placement: Placement, conditions: Conditions, moves: list[Move], is_last_copy: bool) -> float:
    """Each batch of moves takes as long as its busiest machine or disk."""
    size = conditions.bytes_per_disk * len(placement.machine_of) / (len(placement.partitions) * placement.width)
    machine_rate = conditions.machine_rate(is_last_copy)
    write_rate = HARD_DISK_WRITE_COPIES if placement.needed == 1 else HARD_DISK_WRITE_FRAGMENTS
    total = 0.0
    for first in range(0, len(moves), MOVES_AT_ONCE):
        machines: dict[int, float] = defaultdict(float)
        disks: dict[int, float] = defaultdict(float)
        for move in moves[first : first + MOVES_AT_ONCE]:
            machines[placement.machine_of[move.destination]] += size * placement.needed / machine_rate
            disks[move.destination] += size / write_rate
            # The destination spreads its reads evenly over the sources.
            read = size * placement.needed / len(move.sources)
            for source in move.sources:
                machines[placement.machine_of[source]] += read / machine_rate
                disks[source] += read / HARD_DISK_READ
        total += max([*machines.values(), *(disks.values() if conditions.has_hard_disks else [])])
    return total


def windows(placement: Placement, conditions: Conditions) -> Windows:
    """Last copies are repaired first and faster, and a few failed disks have only some partitions in common."""
    further = placement.fatal_size - 2
    rebuild = transfer_seconds(placement, conditions, placement.moves, is_last_copy=further == 0)
    # For each group of further failures that leaves last copies: the moves that repair them.
    urgent: dict[tuple[int, ...], list[Move]] = defaultdict(list)
    for move in placement.moves:
        for failed in combinations(sorted(move.sources), further):
            urgent[failed].append(Move([disk for disk in move.sources if disk not in failed], move.destination))
    # The mean is weighted by the number of disks whose failure would then lose data.
    weights = [len({disk for move in moves for disk in move.sources}) for moves in urgent.values()]
    seconds = [transfer_seconds(placement, conditions, moves, is_last_copy=True) for moves in urgent.values()]
    last_copy = sum(weight * each for weight, each in zip(weights, seconds)) / sum(weights)
    return Windows(conditions.wait_seconds + rebuild, conditions.wait_seconds + min(rebuild, last_copy))


def losses_per_combination(fatal_size: int, times: Windows, failures_per_year: float) -> float:
    """How often in a year the disks of one fatal combination fail within the windows.

    There are f! orders of f failures. After the first, the times of the others fill a volume of T^(f-1) / (f-1)! for a
    rebuild of T. The part of it in which the last failure comes more than U after the one before has T-U for T.
    """
    rebuild, last_copy = times.rebuild / YEAR, times.last_copy / YEAR
    volume = rebuild ** (fatal_size - 1) - (rebuild - last_copy) ** (fatal_size - 1)
    return fatal_size * failures_per_year**fatal_size * volume


def chance_in_a_year(placement: Placement, times: Windows, failures_per_year: float) -> float:
    """The probability of losing any data."""
    each = losses_per_combination(placement.fatal_size, times, failures_per_year)
    return -math.expm1(-placement.fatal_combinations() * each)


def share_lost_in_a_year(placement: Placement, times: Windows, failures_per_year: float) -> float:
    """The expected share of the data, which is the probability of losing one given partition."""
    each = losses_per_combination(placement.fatal_size, times, failures_per_year)
    return math.comb(placement.width, placement.fatal_size) * each


def chance_in_an_outage(placement: Placement, share: float) -> float:
    """An upper bound of the probability of losing any data, if each disk fails at once with the probability `share`."""
    return -math.expm1(placement.fatal_combinations() * math.log1p(-(share**placement.fatal_size)))


def simulate_failures(placement: Placement, times: Windows, failures_per_year: float, count: int) -> float:
    """Fails `count` disks at random times, and returns the losses a year. It counts no fatal combinations."""
    generator, sets_of = random.Random(1), placement.sets_by_disk()
    tolerated = placement.fatal_size - 1
    rebuilding: deque[tuple[float, int]] = deque()
    now, losses = 0.0, 0
    for _ in range(count):
        now += generator.expovariate(len(sets_of) * failures_per_year / YEAR)
        while rebuilding and rebuilding[0][0] < now - times.rebuild:
            rebuilding.popleft()
        disk = generator.randrange(len(sets_of))
        others = {other: failed_at for failed_at, other in rebuilding if other != disk}
        if len(others) >= tolerated:
            failures_in: dict[int, list[float]] = defaultdict(list)
            for other, failed_at in others.items():
                for number in sets_of[disk] & sets_of[other]:
                    failures_in[number].append(failed_at)
            losses += any(len(at) >= tolerated and max(at) > now - times.last_copy for at in failures_in.values())
        rebuilding.append((now, disk))
    return losses / (now / YEAR)


def simulate_outages(placement: Placement, share: float, count: int) -> float:
    """Returns the share of `count` outages that lose data."""
    generator, sets_of = random.Random(1), placement.sets_by_disk()
    fatal_size, losses = placement.fatal_size, 0
    for _ in range(count):
        failed = [sets for sets in sets_of if generator.random() < share]
        if len(failed) >= fatal_size:
            losses += max(Counter(chain.from_iterable(failed)).values(), default=0) >= fatal_size
    return losses / count


def bounded(placement: Placement, sets_per_disk: int) -> Placement:
    """For comparison, a placement that the product does not have: each disk is in only so many disk sets (copysets).

    Machines must be equal, and no fewer than a partition's disks. Each set replaces a lost disk with one other disk,
    because several would split the set.
    """
    generator, machine_of = random.Random(1), placement.machine_of
    machines = [[disk for disk, at in enumerate(machine_of) if at == machine] for machine in sorted(set(machine_of))]
    width, sets = placement.width, list[list[int]]()
    for _ in range(sets_per_disk):
        shuffled = [generator.sample(disks, len(disks)) for disks in generator.sample(machines, len(machines))]
        order = [disk for row in zip(*shuffled) for disk in row]
        sets += [order[first : first + width] for first in range(0, len(order) - width + 1, width)]
    lost, moves = sets[0][0], list[Move]()
    received: Counter[int] = Counter()
    for disks in (disks for disks in sets if lost in disks):
        sources = [disk for disk in disks if disk != lost]
        free = sorted(set(machine_of) - {machine_of[disk] for disk in sources})
        machine = min(free, key=lambda machine: received[machine])
        received[machine] += 1
        moves.append(Move(sources, generator.choice([disk for disk in machines[machine] if disk != lost])))
    return Placement(placement.needed, machine_of, sets, moves)
