"""Measures a cluster the size of a rack: start, idle cost, failures, growth and restarts.

    scripts/bench rack --machines 8 --disks 4 32
    scripts/bench rack --disks 32 --steps disk machine

Each machine is a process with all roles, and each disk a directory. All share this machine's CPUs and
disk, so compare the CPU times too. A disk preallocates 24 MiB, or 40 MiB with --small. Rebuild times
exclude REPAIR_DELAY. The idle cost is that of a monitored cluster: its metrics have been scraped, so
its gateways poll the status. Every run begins by storing objects, and ends by comparing all their bytes.
Prints a Markdown table with a column for each size.
"""

import argparse
import copy
import json
import shutil
import sys
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor

from cluster import Node, http_get, wait_until
from content import KIB, MIB, content
from memory import resident
from rack import Rack, cpu_seconds, open_file_count, thread_count
from steady_load import SteadyLoad

Rows = Iterator[tuple[str, str]]
BUCKET = "rack"
# Large objects are stored as fragments, and small ones as copies.
LARGE, SMALL = 512 * KIB, 32 * KIB
RECEIVED = "dst_repair_received_bytes_total"
# The replica comparison runs about 10 s after a start, and coordinators become idle after 5 s.
SETTLE_SECONDS, IDLE_SECONDS = 15, 20
REQUESTS_PER_SECOND = 10


class Stopwatch:
    def __init__(self, rack: Rack) -> None:
        self.rack, self.start, self.cpu = rack, time.monotonic(), rack.cpu_seconds()

    def seconds(self) -> str:
        return f"{time.monotonic() - self.start:.1f}"

    def rows(self, name: str, end: tuple[float, float] | None = None) -> Rows:
        now, cpu = end or (time.monotonic(), self.rack.cpu_seconds())
        yield f"{name}, s (CPU s)", f"{now - self.start:.1f} ({cpu - self.cpu:.0f})"

    def until_balanced(self, name: str) -> Rows:
        yield from self.rows(name, self.rack.wait_stable("a healthy, balanced cluster", self.rack.is_balanced))


def objects(mebibytes: int, small: int) -> dict[str, int]:
    counts = {LARGE: mebibytes * MIB // LARGE, SMALL: small}
    return {f"{size}/{number}": size for size, count in counts.items() for number in range(count)}


def for_each(function: Callable[[str], object], keys: dict[str, int]) -> None:
    with ThreadPoolExecutor(8) as pool:
        list(pool.map(function, keys))


def partition_spread(rack: Rack) -> str:
    counts = [disk["partitions"] for disk in rack.disks()]
    return f"{min(counts)} to {max(counts)}"


def first_start(rack: Rack) -> Rows:
    watch = Stopwatch(rack)
    rack.start(rack.timeout)
    yield "first start: ready, s", watch.seconds()
    yield from watch.until_balanced("first start: healthy and balanced")
    yield "first start: partitions of a disk", partition_spread(rack)


def fill(rack: Rack, sizes: dict[str, int]) -> Rows:
    s3, watch = rack.s3(), Stopwatch(rack)
    s3.create_bucket(Bucket=BUCKET)
    for_each(lambda key: s3.put_object(Bucket=BUCKET, Key=key, Body=content(key, sizes[key])), sizes)
    yield from watch.rows(f"storing {len(sizes)} objects")
    rack.wait("a healthy cluster", rack.is_balanced)
    wait_until(
        "data on every disk (raise --mebibytes)", lambda: all(disk["usedBytes"] for disk in rack.disks()), 15, 2
    )
    assert not rack.total("dst_erasure_fallback_chunks_total"), "large chunks were stored as copies"


def verify(rack: Rack, sizes: dict[str, int]) -> Rows:
    s3, watch = rack.s3(), Stopwatch(rack)

    def compare(key: str) -> None:
        body = s3.get_object(Bucket=BUCKET, Key=key)["Body"].read()
        assert body == content(key, sizes[key]), f"{key} differs from what was stored"

    for_each(compare, sizes)
    yield from watch.rows("reading all objects back")


def idle(rack: Rack) -> Rows:
    leader = rack.leader()
    time.sleep(SETTLE_SECONDS)
    before, start = {node: cpu_seconds(node) for node in rack.nodes}, time.monotonic()
    time.sleep(IDLE_SECONDS)
    seconds = time.monotonic() - start
    percent = {node: 100 * (cpu_seconds(node) - cpu) / seconds for node, cpu in before.items()}
    measures: dict[str, Callable[[Node], float]] = {
        "CPU, % of a core": percent.__getitem__,
        "resident memory, MiB": lambda node: resident(node)[0] / MIB,
        "threads": thread_count,
        "open files and sockets": open_file_count,
    }
    for name, measure in measures.items():
        yield f"idle: {name}, total (leader)", f"{sum(map(measure, rack.nodes)):.0f} ({measure(leader):.0f})"
    yield "idle: connections between nodes", f"{rack.total('dst_node_connections'):.0f}"
    for name, request in (("status", rack.status), ("metrics", lambda: http_get(leader.address, "/metrics"))):
        start = time.monotonic()
        request()
        yield f"idle: {name} request, ms", f"{1000 * (time.monotonic() - start):.0f}"


def requests(rack: Rack) -> Rows:
    file = rack.directory / "requests.json"
    # Few connections and seconds, because deleted objects keep their space during the undo window.
    options = ["--sizes", f"{LARGE // KIB}KiB", "--connections", "4", "--duration", "3s", "--json", str(file)]
    rack.run("bench", "--operations", "put,get", *options)
    for operation, result in zip(("PUT", "GET"), json.loads(file.read_text()), strict=True):
        assert not result["failures"], result
        rate, p99 = result["operationsPerSecond"], result["latencyMilliseconds"]["p99"]
        yield f"{operation} of {LARGE // KIB} KiB, per s (p99, ms)", f"{rate:.0f} ({p99:.0f})"


def load_through(rack: Rack, node: Node) -> SteadyLoad:
    view = copy.copy(rack)
    view.nodes = [node]
    bucket = f"through-{node.name}"
    rack.s3().create_bucket(Bucket=bucket)
    return SteadyLoad(view, bucket, LARGE, REQUESTS_PER_SECOND)


def rolling_restart(rack: Rack) -> Rows:
    """The client never uses the machine that restarts, as behind a load balancer. It does not retry."""
    first, second = (load_through(rack, node) for node in rack.nodes[:2])
    disks = {disk["id"]: disk["partitions"] for disk in rack.disks()}
    errors, latencies, received, watch = [], [], 0.0, Stopwatch(rack)
    for node in rack.nodes:
        with second if node is rack.nodes[0] else first as load:
            assert node.terminate() == 0, f"{node.name} did not stop cleanly: {node.tail()}"
            rack.wait_ready([node.start()], rack.timeout)
            wait_until(
                f"{node.name} has caught up",
                lambda node=node: http_get(node.address, "/ready?redundancy")[0] == 200,
                rack.timeout,
                pause=0.5,
            )
        errors += load.errors
        latencies += load.latencies["GET"] + load.latencies["PUT"]
        # A process's counters begin at 0, so this is what the machine has fetched since its restart.
        received += rack.total(RECEIVED, [node])
    yield from watch.rows("rolling restart")
    yield "rolling restart: failed requests", f"{len(errors)} of {len(latencies)}"
    yield "rolling restart: slowest request, ms", f"{1000 * max(latencies):.0f}"
    yield "rolling restart: missed writes fetched, MiB", f"{received / MIB:.0f}"
    rack.wait_stable("a healthy cluster", rack.is_balanced)
    changed = sum(disks.get(disk["id"]) != disk["partitions"] for disk in rack.disks())
    yield "rolling restart: disks that gained or lost partitions", str(changed)
    assert not errors, f"{len(errors)} requests failed, such as {errors[:3]}"
    assert not changed, "a rolling restart moved partitions"


def restart(rack: Rack) -> Rows:
    watch = Stopwatch(rack)
    with ThreadPoolExecutor(len(rack.nodes)) as pool:
        codes = list(pool.map(Node.terminate, rack.nodes))
    assert not any(codes), f"exit codes: {codes}"
    yield "full restart: stop, s", watch.seconds()
    watch = Stopwatch(rack)
    rack.start(rack.timeout)
    yield "full restart: ready, s", watch.seconds()
    yield from watch.until_balanced("full restart: healthy")


def rebuild(rack: Rack, name: str, count: int, fail: Callable[[], object]) -> Rows:
    """Calls `fail`, which destroys `count` disks, and follows the cluster until it has rebuilt their data."""
    lost, watch = rack.disks_in("lost"), Stopwatch(rack)
    fail()
    rack.wait("the failure detected", lambda: rack.disks_in("suspect", "down", "stopped") >= count)
    yield f"{name}: detected, s", watch.seconds()
    received = rack.total(RECEIVED)
    # The short delay applies only until these disks are lost, so that overload cannot mark others lost.
    rack.change_setting("REPAIR_DELAY", "10s")
    rack.wait("a disk marked lost", lambda: rack.disks_in("lost") > lost)
    watch = Stopwatch(rack)
    rack.wait("all its disks marked lost", lambda: rack.disks_in("lost") >= lost + count)
    rack.change_setting("REPAIR_DELAY", "10m")
    yield from watch.rows(f"{name}: rebuilt", rack.wait_stable("the rebuild", rack.is_repaired))
    assert rack.disks_in("lost") == lost + count, "a working disk was marked lost"
    yield f"{name}: copied, MiB", f"{(rack.total(RECEIVED) - received) / MIB:.0f}"


def lose_disk(rack: Rack) -> Rows:
    path = rack.nodes[-1].data / f"disk{rack.disk_count}"
    [disk] = (disk for disk in rack.disks() if disk["disk"] == str(path))
    yield "lost disk: held, MiB", f"{disk['usedBytes'] / MIB:.0f}"
    yield from rebuild(rack, "lost disk", 1, lambda: shutil.rmtree(path.rename(rack.directory / "failed")))
    watch = Stopwatch(rack)
    path.mkdir()
    yield from watch.until_balanced("blank disk in its place: balanced")


def lose_machine(rack: Rack) -> Rows:
    node = rack.nodes[-1]
    disks = [disk for disk in rack.disks() if disk["machine"] == node.name]
    yield "lost machine: held, MiB", f"{sum(disk['usedBytes'] for disk in disks) / MIB:.0f}"
    yield from rebuild(rack, "lost machine", len(disks), lambda: rack.destroy(node))
    rack.run("node", "remove", node.name)
    rack.wait("a healthy cluster", rack.is_balanced)


def add_machine(rack: Rack) -> Rows:
    stored, received = sum(disk["usedBytes"] for disk in rack.disks()), rack.total(RECEIVED)
    watch = Stopwatch(rack)
    rack.wait_ready([rack.add_machine("added").start()], rack.timeout)
    yield "added machine: ready, s", watch.seconds()
    yield from watch.until_balanced("added machine: balanced")
    moved, minimum = rack.total(RECEIVED) - received, stored / len(rack.nodes)
    yield "added machine: moved (its share), MiB", f"{moved / MIB:.0f} ({minimum / MIB:.0f})"
    yield "added machine: partitions of a disk", partition_spread(rack)


STEPS: dict[str, Callable[[Rack], Rows]] = {
    "idle": idle,
    "requests": requests,
    "disk": lose_disk,
    "machine": lose_machine,
    "add": add_machine,
    "rolling": rolling_restart,
    "restart": restart,
}


def measure(machines: int, disks: int, arguments: argparse.Namespace) -> dict[str, str]:
    rack, sizes = Rack(machines, disks, arguments.timeout), objects(arguments.mebibytes, arguments.small)
    steps = (step(rack) for name, step in STEPS.items() if name in arguments.steps)
    column, is_done = {}, False
    try:
        for rows in (first_start(rack), fill(rack, sizes), *steps, verify(rack, sizes)):
            for name, value in rows:
                print(f"{machines} x {disks}: {name}: {value}", file=sys.stderr)
                column[name] = value
        is_done = True
    finally:
        rack.close(keep=not is_done)
    return column


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--machines", type=int, nargs="+", default=[8], help="at least 7 (default: 8)")
    parser.add_argument("--disks", type=int, nargs="+", default=[32], help="of each machine (default: 32)")
    parser.add_argument("--steps", nargs="*", choices=STEPS, default=list(STEPS), help="default: all")
    parser.add_argument("--mebibytes", type=int, default=512, help="in objects of 512 KiB (default: 512)")
    parser.add_argument("--small", type=int, default=0, help="further objects of 32 KiB, stored as copies")
    parser.add_argument("--timeout", type=int, default=900, help="seconds for each wait (default: 900)")
    arguments = parser.parse_args()
    if min(arguments.machines) < 7:
        parser.error("4+2 needs 7 machines to keep one fragment on each after the loss of one")
    if min(arguments.disks) < 2:
        parser.error("a machine needs 2 disks, because the first also holds its catalogue replica")
    columns = {
        f"{machines} machines of {disks} disks": measure(machines, disks, arguments)
        for machines in arguments.machines
        for disks in arguments.disks
    }
    print(f"| | {' | '.join(columns)} |\n|---|{'---:|' * len(columns)}")
    for name in next(iter(columns.values())):
        print(f"| {name} | {' | '.join(column[name] for column in columns.values())} |")


if __name__ == "__main__":
    main()
