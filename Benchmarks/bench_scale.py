"""Measures one bucket as it grows, and the CPU of an idle cluster.

    scripts/bench scale --objects 2000000 20000000 --operations

Ten processes and the client share this machine. The bucket is filled with objects of 64 bytes, and
needs about 2 kB of disk for each. GET, HEAD and LIST (100 keys) go to keys drawn from all of it, and
PUT adds objects of 64 bytes beside those. Idle CPU is the sum over all nodes. Prints JSON. Needs wrk
and Linux.
"""

import argparse
import contextlib
import datetime
import itertools
import json
import os
import random
import re
import selectors
import shutil
import socket
import subprocess
import sys
import time

from bench_backup import memory
from cluster import Cluster, wait_until
from large_bucket import LargeBucket, key
from slow_nodes import wait_for_health
from steady_load import SteadyLoad

BUCKET = "scale"
SAMPLE = 10_000
EXPIRED = 100_000
# wrk waits for the body that a response to HEAD announces, so HEAD has a client of its own.
PLAN = """
local requests, turn = {}, 0
function init(arguments)
  local body = arguments[2] == "PUT" and string.rep("x", 64) or nil
  for target in io.lines(arguments[1]) do requests[#requests + 1] = wrk.format(arguments[2], target, nil, body) end
end
function request()
  turn = turn % #requests + 1
  return requests[turn]
end
"""


def idle_percent(cluster, seconds):
    """Of one core."""

    def nanoseconds():
        # The clock of another process, as clock_getcpuclockid(3) makes it: /proc counts in 10 ms.
        return sum(time.clock_gettime_ns(~node.pid << 3 | 2) for node in cluster.nodes)

    before = nanoseconds()
    time.sleep(seconds)
    return round((nanoseconds() - before) / seconds / 1e7, 2)


def presigned(cluster, operation, parameters):
    s3 = cluster.s3(signature_version="s3v4")
    urls = (s3.generate_presigned_url(operation, {"Bucket": BUCKET, **more}) for more in parameters)
    return [url.removeprefix(cluster.endpoint) for url in urls]


def wrk_rate(cluster, method, targets, connections, seconds):
    script, plan = cluster.directory / "plan.lua", cluster.directory / "plan.txt"
    script.write_text(PLAN)
    plan.write_text("\n".join(targets))
    command = ["wrk", "-t1", f"-c{connections}", f"-d{seconds}s", "--timeout=30s", "-s", script]
    command += [cluster.endpoint, "--", plan, method]
    text = subprocess.run(command, check=True, capture_output=True, text=True).stdout
    assert "Non-2xx" not in text and "Socket errors" not in text, text
    return round(float(re.search(r"Requests/sec:\s+([\d.]+)", text)[1]))


def head_rate(cluster, targets, connections, seconds):
    host, port = cluster.endpoint.removeprefix("http://").split(":")
    requests = itertools.cycle(f"HEAD {t} HTTP/1.1\r\nHost: {host}:{port}\r\n\r\n".encode() for t in targets)
    received, count = {}, 0
    with contextlib.ExitStack() as stack, selectors.DefaultSelector() as selector:
        for _ in range(connections):
            connection = stack.enter_context(socket.create_connection((host, int(port)), timeout=60))
            selector.register(connection, selectors.EVENT_READ)
            received[connection] = b""
            connection.sendall(next(requests))
        end = time.monotonic() + seconds
        while time.monotonic() < end:
            for ready, _ in selector.select(1):
                connection = ready.fileobj
                data = connection.recv(4096)
                assert data, "the gateway closed a connection"
                received[connection] += data
                if received[connection].endswith(b"\r\n\r\n"):
                    assert received[connection].startswith(b"HTTP/1.1 200"), received[connection]
                    received[connection] = b""
                    count += 1
                    connection.sendall(next(requests))
    return round(count / seconds)


def rates(cluster, count, seconds):
    # Lifecycle removes keys from the start of the bucket.
    keys = [key(random.randrange(count // 2 if count < 10 * EXPIRED else 5 * EXPIRED, count)) for _ in range(SAMPLE)]
    objects = [{"Key": one} for one in keys]
    pages = [{"StartAfter": one, "MaxKeys": 100} for one in keys]
    new = [{"Key": f"{one}-new"} for one in keys]
    return {
        "getPerSecond": wrk_rate(cluster, "GET", presigned(cluster, "get_object", objects), 16, seconds),
        "headPerSecond": head_rate(cluster, presigned(cluster, "head_object", objects), 16, seconds),
        "listPerSecond": wrk_rate(cluster, "GET", presigned(cluster, "list_objects_v2", pages), 8, seconds),
        "putPerSecond": wrk_rate(cluster, "PUT", presigned(cluster, "put_object", new), 16, seconds),
    }


def timed(work, *arguments):
    start = time.monotonic()
    work(*arguments)
    return round(time.monotonic() - start, 1)


def command(cluster, *words):
    done = cluster.dstnode(*words, seconds=7200)
    assert done.returncode == 0, done.stdout + done.stderr
    print(done.stdout, file=sys.stderr)


def restart(cluster):
    node = cluster.of("coordinator")[-1]
    node.kill()
    cluster.wait_ready([node.start()], seconds=600)


def replace_coordinator(cluster):
    """Until the new one votes in every range, and the cluster is healthy."""
    old = cluster.of("coordinator")[-1]
    old.kill()
    cluster.nodes.remove(old)
    shutil.rmtree(old.data)
    new = cluster.add("coordinator", f"{old.name}n", ZONE=old.environment["ZONE"])
    cluster.wait_ready([new.start()], seconds=3600)
    wait_until("three voters", lambda: cluster.status()["failuresTolerated"]["coordinators"] == 1, 3600, 1)
    wait_until("removal", lambda: cluster.dstnode("node", "remove", old.name).returncode == 0, pause=1)
    wait_for_health(cluster)
    assert any("snapshot sent" in node.log.read_text() for node in cluster.nodes)


def expire(cluster, turn):
    s3, prefix = cluster.s3(), key(turn * EXPIRED)[:-5]
    rule = {"Status": "Enabled", "Filter": {"Prefix": prefix}, "Expiration": {"Date": datetime.datetime(2020, 1, 1)}}
    s3.put_bucket_lifecycle_configuration(Bucket=BUCKET, LifecycleConfiguration={"Rules": [rule]})
    wait_until("expiry", lambda: not s3.list_objects_v2(Bucket=BUCKET, Prefix=prefix, MaxKeys=1)["KeyCount"], 3600)
    s3.delete_bucket_lifecycle(Bucket=BUCKET)


def operations(cluster, turn):
    yield "restartSeconds", timed(restart, cluster)
    wait_for_health(cluster)
    with SteadyLoad(cluster, BUCKET, size=1024, rate=150) as load:
        yield "replaceSeconds", timed(replace_coordinator, cluster)
    yield "clientsDuringReplacement", {**load.summary(), "firstError": load.errors[:1]}
    yield "expiredPerSecond", round(EXPIRED / timed(expire, cluster, turn))
    yield "backupSeconds", timed(command, cluster, "backup", "create", "--to", str(cluster.directory / "backup"))
    shutil.rmtree(cluster.directory / "backup")
    yield "fsckSeconds", timed(command, cluster, "fsck")


def measure(bucket, turn, arguments):
    cluster = bucket.cluster
    yield "objects", bucket.count
    yield "bytesPerObject", (cluster.node("c1").data / "catalogue" / bucket.file).stat().st_size // bucket.count
    yield from rates(cluster, bucket.count, arguments.seconds).items()
    if arguments.operations:
        yield from operations(cluster, turn)
    yield "coordinatorPeakMiB", round(max(memory(node.pid, "VmHWM") for node in cluster.of("coordinator")))


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--objects", type=int, nargs="*", default=[100_000, 1_000_000], help="none: idle only")
    parser.add_argument("--seconds", type=int, default=5, help="of each rate")
    parser.add_argument("--idle-seconds", type=int, default=20, help="to settle, and again to measure")
    parser.add_argument(
        "--then", nargs=argparse.REMAINDER, metavar="COMMAND", help="run against the full cluster, as a client"
    )
    parser.add_argument("--operations", action="store_true", help="also restart, replace, expire, back up and fsck")
    arguments = parser.parse_args()
    if arguments.operations and (len(arguments.objects) > 5 or min(arguments.objects, default=0) < 10 * EXPIRED):
        parser.error("--operations takes one to five sizes, of a million objects or more")
    cluster = Cluster("bench-scale", storage=5, gateways=2)
    try:
        cluster.start()
        wait_until("a healthy cluster", lambda: cluster.status_code() == 0)
        time.sleep(arguments.idle_seconds)
        report = {"idlePercentOfCore": idle_percent(cluster, arguments.idle_seconds), "rates": []}
        bucket = LargeBucket(cluster, BUCKET)
        if arguments.operations:
            bucket.truncate_logs()
        for turn, count in enumerate(sorted(set(arguments.objects))):
            bucket.grow(count)
            os.sync()
            report["rates"].append({})
            for name, value in measure(bucket, turn, arguments):
                report["rates"][-1][name] = value
                print(name, value, file=sys.stderr)
        print(json.dumps(report, indent=2), flush=True)
        if arguments.then:
            subprocess.run(arguments.then, env=cluster.client_environment(), check=True)
    finally:
        cluster.close(keep=sys.exc_info()[0] is not None)


if __name__ == "__main__":
    main()
