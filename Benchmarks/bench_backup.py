"""Measures backup and restore against a plain copy of the catalogue's files.

    scripts/bench backup --objects 1000000

All nodes, the client and the target share this machine. Prints JSON. Needs Linux, for /proc.
"""

import argparse
import json
import os
import re
import shutil
import statistics
import subprocess
import sys
import threading
import time
from pathlib import Path

from cluster import DSTNODE, Cluster, http_get, plain_environment, wait_until

MIB = 1 << 20
RUNS = 3


def memory(pid, field):
    """In MiB; 0 once the process has exited."""
    try:
        found = re.search(rf"{field}:\s+(\d+)", Path(f"/proc/{pid}/status").read_text())
    except OSError:
        return 0
    return int(found[1]) / 1024 if found else 0


def measured(command, environment, nodes=()):
    """Seconds, the peak heap of the command, and the largest growth of any node's heap, in MiB."""
    before = {node: memory(node.pid, "RssAnon") for node in nodes}
    peak = growth = 0
    start = time.monotonic()
    with subprocess.Popen(command, env=environment, stdout=subprocess.DEVNULL) as process:
        while process.poll() is None:
            peak = max(peak, memory(process.pid, "RssAnon"))
            growth = max([growth] + [memory(n.pid, "RssAnon") - before[n] for n in nodes])
            time.sleep(0.01)
    assert process.returncode == 0, command
    return {"seconds": time.monotonic() - start, "commandMiB": peak, "nodeGrowthMiB": growth}


def summary(runs):
    return {
        name: round((statistics.median if name == "seconds" else max)(run[name] for run in runs), 3)
        for name in runs[0]
    }


def stored_objects(cluster):
    text = http_get(cluster.node("g1").address, "/metrics", seconds=60)[1]
    signs = {("PutObject", "200"): 1, ("DeleteObject", "204"): -1}
    return sum(
        sign * int(float(value))
        for labels, value in re.findall(r"^dst_s3_requests_total\{(.*)\} (.+)$", text, re.MULTILINE)
        for words, sign in signs.items()
        if all(f'"{word}"' in labels for word in words)
    )


def fill(cluster, count, size):
    """Stops `dstnode bench` before it deletes its objects, and restarts it if overload ends it."""
    options = ["--operations", "put", "--sizes", size, "--connections", "32", "--duration", "1d"]
    for attempt in range(5):
        wait_until("a healthy cluster", lambda: cluster.status_code() == 0)
        command = [DSTNODE, "bench", "--bucket", f"fill-{attempt}", *options]
        with subprocess.Popen(command, env=cluster.client_environment(), stdout=sys.stderr) as bench:
            try:
                while bench.poll() is None:
                    if (stored := stored_objects(cluster)) >= count:
                        return stored
                    time.sleep(0.5)
            finally:
                bench.kill()
    raise AssertionError("dstnode bench cannot fill the cluster")


def plain_copy(files, directory, sync):
    directory.mkdir()
    os.sync()
    start = time.monotonic()
    subprocess.run(["cp", "--reflink=never", *files, directory], check=True)
    if sync:
        subprocess.run(["sync", *directory.iterdir()], check=True)
    seconds = time.monotonic() - start
    shutil.rmtree(directory)
    return seconds


def client_p99(cluster, seconds):
    """Milliseconds, for a mix of small requests on four connections."""
    results = cluster.directory / "bench.json"
    done = cluster.dstnode(
        "bench", "--bucket", "latency", "--operations", "mix", "--sizes", "1KiB",
        "--connections", "4", "--duration", f"{seconds}s", "--json", str(results), seconds=900,
    )
    assert done.returncode == 0, done.stderr
    return json.loads(results.read_text())[0]["latencyMilliseconds"]["p99"]


def client_p99_during_backups(cluster, seconds):
    """Backups run back to back for the whole measurement."""
    stop, codes, target = threading.Event(), [], cluster.directory / "repeated"

    def repeat():
        while not stop.is_set():
            done = cluster.dstnode("backup", "create", "--to", str(target), seconds=900)
            codes.append(done.returncode)
            shutil.rmtree(target, ignore_errors=True)

    thread = threading.Thread(target=repeat)
    thread.start()
    try:
        p99 = client_p99(cluster, seconds)
    finally:
        stop.set()
        thread.join()
    assert set(codes) == {0}, codes
    return p99


def restore(cluster, target):
    data = cluster.directory / "restored"
    environment = {**plain_environment(), **cluster.node("c1").environment, "DATA_PATH": str(data)}
    os.sync()
    run = measured([DSTNODE, "restore", "--from", target, "--yes"], environment)
    shutil.rmtree(data)
    return run


def measure(cluster, arguments):
    result = {"objects": fill(cluster, arguments.objects, arguments.size)}
    wait_until("a healthy cluster", lambda: cluster.status_code() == 0)
    files = [
        path for path in cluster.node("c1").data.rglob("*")
        if re.fullmatch(r"(system|range-\d+)\.\w+(-wal)?", path.name)
    ]
    result["catalogueMiB"] = round(sum(path.stat().st_size for path in files) / MIB, 1)
    for name, sync in (("copySeconds", False), ("syncedCopySeconds", True)):
        copies = [plain_copy(files, cluster.directory / "copy", sync) for _ in range(RUNS)]
        result[name] = round(statistics.median(copies), 3)
    target = cluster.directory / "backups"
    create = [DSTNODE, "backup", "create", "--to", target]
    result["backup"] = summary(
        [measured(create, cluster.client_environment(), cluster.nodes) for _ in range(RUNS)]
    )
    result["p99Milliseconds"] = client_p99(cluster, arguments.seconds)
    result["p99DuringBackupMilliseconds"] = client_p99_during_backups(cluster, arguments.seconds)
    cluster.kill_all()
    result["restore"] = summary([restore(cluster, target) for _ in range(RUNS)])
    for name in ("backup", "restore"):
        ratio = result[name]["seconds"] / max(result["syncedCopySeconds"], 0.001)
        result[name]["timesSyncedCopy"] = round(ratio, 1)
    return result


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--objects", type=int, default=20_000)
    parser.add_argument("--size", default="64B", help="of each object")
    parser.add_argument("--seconds", type=int, default=20, help="of each latency measurement")
    arguments = parser.parse_args()
    cluster = Cluster("bench-backup", storage=3, gateways=1, capacity="64GiB")
    try:
        print(json.dumps(measure(cluster.start(), arguments), indent=2))
    finally:
        cluster.close()


if __name__ == "__main__":
    main()
