"""Calculates the chance of losing data, from the partition maps of real clusters.

    scripts/bench durability [--check] [--clusters three-racks 8x32] [--maps DIRECTORY]

Starts each cluster empty, reads where it has placed the partitions, and drains one disk to learn where a rebuild would
put them. durability_model.py has the formulas. Prints a Markdown table.
"""

import argparse
import json
import math
import re
import sqlite3
import sys
from contextlib import closing
from dataclasses import asdict, dataclass
from pathlib import Path
from typing import Any

import durability_model as model
from cluster import Cluster, wait_until
from durability_model import HOUR, Conditions, Move, Placement, Windows

NODE_ID_BYTES = 16
TIMEOUT_SECONDS = 600
# The erasure profiles to try with each replication factor.
PROFILES = {2: ["2+1"], 3: ["2+2", "3+2", "4+2", "6+3"]}
CHECK_FAILURES, CHECK_OUTAGES = 50_000, 20_000
# The share of the simulated failures that should lose data: enough to count, yet rare, as the formula assumes.
CHECK_FATAL_SHARE = 0.003

# The disks of each partition, by pool: 0 for copies, or an erasure profile's code.
Pools = dict[int, list[list[int]]]


@dataclass(frozen=True)
class Shape:
    machines: int
    disks_per_machine: int
    terabytes: float = 20
    zones: int = 1
    # Without free space, a rebuild waits for a new disk.
    has_free_space: bool = True


# The examples of docs/deploy/sizing.md.
EXAMPLES = {
    "one-server": Shape(1, 4, terabytes=4, has_free_space=False),
    "three-servers": Shape(3, 1, terabytes=4, has_free_space=False),
    "three-racks": Shape(12, 1, terabytes=8, zones=3),
}


def shape_of(name: str) -> Shape | None:
    size = re.fullmatch(r"([1-9]\d*)x([1-9]\d*)", name)
    return Shape(int(size[1]), int(size[2])) if size else EXAMPLES.get(name)


def query(cluster: Cluster, statement: str) -> list[Any]:
    """No admin route returns the partition map, so this reads the coordinator's file."""
    file = cluster.node("c1").data / "catalogue/system.sqlite"
    with closing(sqlite3.connect(f"file:{file}?mode=ro", uri=True, timeout=10)) as database:
        return database.execute(statement).fetchall()


def disk_names(cluster: Cluster) -> dict[bytes, str]:
    return dict(query(cluster, "SELECT id, label FROM nodes WHERE label LIKE 'm%' ORDER BY label"))


def settled_pools(cluster: Cluster) -> Pools:
    """Empty while partitions move."""
    rows = query(cluster, "SELECT partition >> 12, nodes, next FROM partitions ORDER BY partition")
    if any(moving_to or not nodes for _, nodes, moving_to in rows):
        return {}
    numbers = {node: number for number, node in enumerate(disk_names(cluster))}
    pools: Pools = {}
    for pool, nodes, _ in rows:
        starts = range(0, len(nodes), NODE_ID_BYTES)
        pools.setdefault(pool, []).append([numbers[nodes[at : at + NODE_ID_BYTES]] for at in starts])
    return pools


def wait_for_pools(cluster: Cluster) -> Pools:
    return dict(wait_until("a map without moves", lambda: settled_pools(cluster), TIMEOUT_SECONDS))


def start(cluster: Cluster, shape: Shape) -> None:
    """Returns once every disk has its partitions."""
    for machine in range(shape.machines):
        paths = ",".join(f"{cluster.directory}/m{machine}/disk{disk}" for disk in range(shape.disks_per_machine))
        zone = f"zone-{machine % shape.zones}"
        cluster.add("storage", f"m{machine}", DATA_PATHS=paths, REQUIRE_MOUNTS="false", ZONE=zone)
    cluster.start(TIMEOUT_SECONDS)

    def is_balanced() -> bool:
        used = {disk for disks in settled_pools(cluster).get(0, []) for disk in disks}
        if len(used) < shape.machines * shape.disks_per_machine:
            return False
        return bool(json.loads(cluster.dstnode("repair", "status", "--json").stdout or "{}").get("isFinished"))

    wait_until("partitions on all disks", is_balanced, TIMEOUT_SECONDS, 1)


def add_pool(cluster: Cluster, profile: str) -> int | None:
    """Returns the code of the profile's pool, or None if the cluster refuses the profile."""
    before = wait_for_pools(cluster).keys()
    bucket = "profile-" + profile.replace("+", "-")
    cluster.s3().create_bucket(Bucket=bucket)
    done = cluster.dstnode("erasure", "set", profile, "--bucket", bucket)
    if done.returncode != 0:
        print(f"  skipped: {done.stderr.strip()}", file=sys.stderr)
        return None
    (code,) = wait_until(f"the pool of {profile}", lambda: settled_pools(cluster).keys() - before, TIMEOUT_SECONDS)
    return int(code)


def drain_first_disk(cluster: Cluster) -> Pools:
    """The planner chooses the same destinations for a draining disk as for a lost one."""
    name = next(iter(disk_names(cluster).values()))
    done = cluster.dstnode("disk", "drain", name, "--wait", f"{TIMEOUT_SECONDS}s", seconds=TIMEOUT_SECONDS + 60)
    assert done.returncode == 0, done.stdout + done.stderr
    return wait_for_pools(cluster)


def moves_off_first_disk(before: list[list[int]], after: list[list[int]]) -> list[Move]:
    """Where the map is unchanged, a new disk takes the place of the lost one."""
    return [
        Move([disk for disk in old if disk != 0], min(set(new) - set(old), default=0))
        for old, new in zip(before, after)
        if 0 in old
    ]


def read_placements(shape: Shape, copies: int) -> dict[str, Placement]:
    cluster = Cluster("durability", coordinators=1, storage=0, gateways=1, capacity="1GiB", REPLICATION_FACTOR=copies)
    try:
        start(cluster, shape)
        codes = {profile: add_pool(cluster, profile) for profile in PROFILES[copies]}
        machine_of = [int(name[1:].partition("-")[0]) for name in disk_names(cluster).values()]
        before = wait_for_pools(cluster)
        after = drain_first_disk(cluster) if shape.has_free_space else before
    finally:
        cluster.close()
    pools = [(f"{copies} copies", 1, 0)]
    pools += [(profile, int(profile.partition("+")[0]), code) for profile, code in codes.items() if code]
    return {
        name: Placement(needed, machine_of, before[code], moves_off_first_disk(before[code], after[code]))
        for name, needed, code in pools
    }


def placements(name: str, shape: Shape, copies: int, directory: Path | None) -> dict[str, Placement]:
    file = directory / f"{name}-{copies}.json" if directory else None
    if file and file.exists():
        return {
            profile: Placement(**{**fields, "moves": [Move(**move) for move in fields["moves"]]})
            for profile, fields in json.loads(file.read_text()).items()
        }
    print(f"starting {name} with {copies} copies", file=sys.stderr)
    found = read_placements(shape, copies)
    if file:
        file.parent.mkdir(parents=True, exist_ok=True)
        file.write_text(json.dumps({profile: asdict(placement) for profile, placement in found.items()}))
    return found


def check(placement: Placement, times: Windows, outage_share: float) -> dict[str, str]:
    """Compares both formulas with random runs, the yearly one at a failure rate at which losses can be counted."""
    size, disks = placement.fatal_size, len(placement.machine_of)
    losses_at_rate_one = placement.fatal_combinations() * model.losses_per_combination(size, times, 1)
    rate = (CHECK_FATAL_SHARE * disks / losses_at_rate_one) ** (1 / (size - 1))
    simulated = model.simulate_failures(placement, times, rate, CHECK_FAILURES)
    return {
        "simulated failures a disk and year": f"{rate:.2g}",
        "simulated losses / formula": f"{simulated / (losses_at_rate_one * rate**size):.2f}",
        "simulated outage": f"{model.simulate_outages(placement, outage_share, CHECK_OUTAGES):.1e}",
    }


def row(shape: Shape, placement: Placement, options: argparse.Namespace) -> dict[str, str]:
    conditions = Conditions(
        bytes_per_disk=(options.terabytes or shape.terabytes) * 1e12 * options.fill / 100,
        wait_seconds=options.repair_delay * 60 if shape.has_free_space else options.replacement * HOUR,
        repair_rate=options.repair_rate * 2**20,
        has_clients=not options.idle,
        has_hard_disks=not options.ssd,
    )
    times = model.windows(placement, conditions)
    rate = -math.log1p(-options.failure_rate / 100)
    return {
        "disk sets": f"{len(placement.disk_sets()):,}",
        "fatal combinations": f"{placement.fatal_combinations():,}",
        "destinations": str(len({move.destination for move in placement.moves})),
        "rebuild, days": f"{times.rebuild / HOUR / 24:.1f}",
        "last copies, hours": f"{times.last_copy / HOUR:.1f}",
        "any loss in a year": f"{model.chance_in_a_year(placement, times, rate):.1e}",
        "share lost in a year": f"{model.share_lost_in_a_year(placement, times, rate):.1e}",
        "any loss in an outage": f"{model.chance_in_an_outage(placement, options.outage / 100):.1e}",
        **(check(placement, times, options.outage / 100) if options.check else {}),
    }


def positive(text: str) -> float:
    if not 0 < float(text) < math.inf:
        raise argparse.ArgumentTypeError("must be above 0")
    return float(text)


def percentage(text: str) -> float:
    if not 0 < float(text) < 100:
        raise argparse.ArgumentTypeError("must be above 0 and below 100")
    return float(text)


def parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)

    def add(name: str, text: str, **details: Any) -> None:
        parser.add_argument(name, help=text + (" (default: %(default)s)" if "default" in details else ""), **details)

    add("--clusters", "examples of the sizing guide, or MACHINESxDISKS", nargs="+", default=[*EXAMPLES, "4x12", "8x32"])
    add("--failure-rate", "percent of the disks that fail in a year", type=percentage, default=2)
    add("--outage", "percent of the disks that fail at once in an outage", type=percentage, default=1)
    add("--terabytes", "size of a disk (default: as in the example, or 20)", type=positive)
    add("--fill", "percent of each disk in use", type=percentage, default=70)
    add("--repair-delay", "REPAIR_DELAY in minutes", type=positive, default=60)
    add("--repair-rate", "REPAIR_RATE in MiB", type=positive, default=256)
    add("--replacement", "hours to replace a disk, in the examples without free space", type=positive, default=24)
    add("--idle", "no clients slow the rebuild down", action="store_true")
    add("--ssd", "the disks do not limit the rebuild", action="store_true")
    add("--sets-per-disk", "also calculate placements with so few disk sets", type=int, nargs="+", metavar="COUNT")
    add("--check", "compare the formulas with Monte Carlo runs, which vary by about a tenth", action="store_true")
    add("--maps", "keep the maps here, and start only clusters whose map is missing", type=Path, metavar="DIRECTORY")
    options = parser.parse_args()
    for name in options.clusters:
        shape = shape_of(name)
        if not shape:
            parser.error(f"unknown cluster '{name}': use {', '.join(EXAMPLES)}, or a size such as 8x32")
        if name not in EXAMPLES and shape.machines * shape.disks_per_machine < 10:
            parser.error(f"'{name}' has fewer than 10 disks, which a rebuild of 6+3 needs")
    if min(options.sets_per_disk or [1]) < 1:
        parser.error("--sets-per-disk must be at least 1")
    return options


def main() -> None:
    options = parse_options()
    rows = []
    for name in options.clusters:
        shape = shape_of(name)
        assert shape
        for copies in PROFILES:
            for profile, placement in placements(name, shape, copies, options.maps).items():
                variants = {profile: placement}
                if shape.zones == 1 and shape.machines > placement.width:
                    for count in options.sets_per_disk or []:
                        variants[f"{profile}, sets per disk: {count}"] = model.bounded(placement, count)
                for title, variant in variants.items():
                    rows.append({"cluster": name, "profile": title, **row(shape, variant, options)})
    for cells in [rows[0].keys(), ["---"] * len(rows[0]), *(each.values() for each in rows)]:
        print(f"| {' | '.join(cells)} |")


if __name__ == "__main__":
    main()
