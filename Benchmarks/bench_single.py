"""Measures the start, stop and idle cost of one NODE_TYPE=all node. DSTNODE names the binary."""

import argparse
import statistics
import time
from contextlib import closing
from pathlib import Path

from all_in_one import AllInOneCluster
from cluster import wait_until

SETTLE_SECONDS = 15


def start(node):
    """Seconds from the creation of the process until /ready passes."""
    began = time.monotonic()
    wait_until("ready", node.start().is_ready, pause=0.01)
    return time.monotonic() - began


def stop(node):
    began = time.monotonic()
    assert node.terminate() == 0, node.tail()
    return time.monotonic() - began


def measure_starts():
    with closing(AllInOneCluster("bench-single")) as cluster:
        node = cluster.nodes[0]
        seconds = {"first start": start(node)}
        cluster.dstnode("prove").check_returncode()
        seconds["SIGTERM"] = stop(node)
        seconds["restart"] = start(node)
        cluster.dstnode("prove").check_returncode()
        node.kill()
        seconds["restart after kill -9"] = start(node)
        return seconds


def cpu_seconds(pid):
    """By the process's CPU clock (see clock_getcpuclockid), which is finer than /proc/PID/stat."""
    return time.clock_gettime(~pid << 3 | 2)


def measure_idle(seconds):
    with closing(AllInOneCluster("bench-single")) as cluster:
        node = cluster.nodes[0]
        start(node)
        cluster.dstnode("prove").check_returncode()
        time.sleep(SETTLE_SECONDS)
        before = cpu_seconds(node.pid)
        time.sleep(seconds)
        print(f"idle CPU: {100 * (cpu_seconds(node.pid) - before) / seconds:.2f} % of a core")
        for line in Path(f"/proc/{node.pid}/status").read_text().splitlines():
            if line.startswith(("VmRSS", "RssAnon", "RssFile")):
                name, kib, _ = line.split()
                print(f"idle {name} {int(kib) / 1024:.1f} MiB")


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--runs", type=int, default=5)
    parser.add_argument("--idle-seconds", type=int, default=60)
    arguments = parser.parse_args()
    if min(arguments.runs, arguments.idle_seconds) < 1:
        parser.error("--runs and --idle-seconds must be at least 1")
    runs = [measure_starts() for _ in range(arguments.runs)]
    for name in runs[0]:
        seconds = [run[name] for run in runs]
        print(f"{name}: median {statistics.median(seconds):.2f} s, longest {max(seconds):.2f} s")
    measure_idle(arguments.idle_seconds)


if __name__ == "__main__":
    main()
