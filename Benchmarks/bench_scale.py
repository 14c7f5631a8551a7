"""Measures one large bucket, and the CPU of an idle cluster.

    scripts/bench scale --objects 2500000 25000000 --operations
    scripts/bench scale --objects 10000000 100000000 --coordinators 1 --operations restart expire fsck

All nodes and the client share this machine. Each size gets a new cluster, which a bulk loader fills. One
object in 50 has a chunk, and the others have 64 bytes. Each replica needs 350 bytes of disk for an
object, and so does each of the two copies that a replacement or a backup makes. Every measurement starts
with cold caches. GET, HEAD and LIST (100 keys) go to keys drawn from the whole bucket, and PUT adds objects
beside those. Idle CPU is the sum over all nodes. Prints JSON. Needs Linux.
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
from large_bucket import PREFIX, LargeBucket, drop_caches
from slow_nodes import wait_for_health
from steady_load import SteadyLoad

BUCKET = "scale"
SAMPLE = 20_000
CHUNK_PERIOD = 50
OPERATIONS = ("restart", "replace", "backup", "fsck", "expire")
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


def random_keys(bucket):
    return [bucket.key(random.randrange(bucket.count)) for _ in range(SAMPLE)]


def rates(bucket, seconds):
    cluster, keys = bucket.cluster, random_keys(bucket)
    objects = [{"Key": one} for one in keys]
    pages = [{"StartAfter": one, "MaxKeys": 100} for one in keys]
    new = [{"Key": f"{one}-new"} for one in keys]
    for name, method, operation, parameters, connections in (
        ("get", "GET", "get_object", objects, 16), ("head", "HEAD", "head_object", objects, 16),
        ("list", "GET", "list_objects_v2", pages, 8), ("put", "PUT", "put_object", new, 16),
    ):
        load = (presigned(cluster, operation, parameters), connections, seconds)
        drop_caches(cluster.directory)
        yield f"{name}PerSecond", head_rate(cluster, *load) if name == "head" else wrk_rate(cluster, method, *load)


def timed(work, *arguments):
    start = time.monotonic()
    work(*arguments)
    return round(time.monotonic() - start, 1)


def command(cluster, *words):
    done = cluster.dstnode(*words, seconds=86400)
    assert done.returncode == 0, done.stdout + done.stderr
    print(done.stdout, file=sys.stderr)


def restart(cluster):
    node = cluster.of("coordinator")[-1]
    node.kill()
    cluster.wait_ready([node.start()], seconds=600)


def lose_coordinator(cluster):
    old = cluster.of("coordinator")[-1]
    old.kill()
    cluster.nodes.remove(old)
    shutil.rmtree(old.data)
    os.sync()
    return old


def replace_coordinator(cluster, old):
    """Until the new one votes in every range, and the cluster is healthy."""
    new = cluster.add("coordinator", f"{old.name}n", ZONE=old.environment["ZONE"])
    cluster.wait_ready([new.start()], seconds=3600)
    wait_until("three voters", lambda: cluster.status()["failuresTolerated"]["coordinators"] == 1, 3600, 1)
    wait_until("removal", lambda: cluster.dstnode("node", "remove", old.name).returncode == 0, pause=1)
    wait_for_health(cluster)
    assert any("snapshot sent" in node.log.read_text() for node in cluster.nodes)


def expire(cluster, prefix):
    s3 = cluster.s3()
    rule = {"Status": "Enabled", "Filter": {"Prefix": prefix}, "Expiration": {"Date": datetime.datetime(2020, 1, 1)}}
    s3.put_bucket_lifecycle_configuration(Bucket=BUCKET, LifecycleConfiguration={"Rules": [rule]})
    wait_until("expiry", lambda: not s3.list_objects_v2(Bucket=BUCKET, Prefix=prefix, MaxKeys=1)["KeyCount"], 3600)
    s3.delete_bucket_lifecycle(Bucket=BUCKET)


def operation(bucket, name):
    cluster = bucket.cluster
    wait_for_health(cluster, seconds=3600)
    drop_caches(cluster.directory)
    if name == "restart":
        yield "restartSeconds", timed(restart, cluster)
    elif name == "replace":
        old = lose_coordinator(cluster)
        with SteadyLoad(cluster, BUCKET, size=1024, rate=150, keys=random_keys(bucket)) as load:
            yield "replaceSeconds", timed(replace_coordinator, cluster, old)
        yield "clientsDuringReplacement", {**load.summary(), "firstError": load.errors[:1]}
    elif name == "backup":
        yield "backupSeconds", timed(command, cluster, "backup", "create", "--to", str(cluster.directory / "backup"))
        shutil.rmtree(cluster.directory / "backup")
    elif name == "fsck":
        yield "fsckSeconds", timed(command, cluster, "fsck")
    else:
        prefix = next(text for text in (PREFIX + "0" * n for n in range(9)) if bucket.count_with(text) < 500_000)
        yield "expiredPerSecond", round(bucket.count_with(prefix) / timed(expire, cluster, prefix))


def measure(cluster, count, arguments):
    bucket = LargeBucket(cluster, BUCKET, count, period=CHUNK_PERIOD)
    if "replace" in arguments.operations:
        bucket.truncate_logs()
    yield "objects", count
    yield "fillSeconds", timed(bucket.fill)
    yield "bytesPerObject", (cluster.node("c1").data / "catalogue" / bucket.file).stat().st_size // count
    yield from rates(bucket, arguments.seconds)
    for name in arguments.operations:
        yield from operation(bucket, name)
    yield "coordinatorPeakMiB", round(max(memory(node.pid, "VmHWM") for node in cluster.of("coordinator")))
    if arguments.then:
        subprocess.run(arguments.then, env=cluster.client_environment(), check=True)


@contextlib.contextmanager
def started(**options):
    cluster = Cluster("bench-scale", **options)
    try:
        wait_for_health(cluster.start())
        yield cluster
    finally:
        cluster.close(keep=sys.exc_info()[0] is not None)


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--objects", type=int, nargs="*", default=[100_000, 1_000_000], help="none: idle only")
    parser.add_argument("--coordinators", type=int, choices=[1, 3], default=3)
    parser.add_argument("--seconds", type=int, default=5, help="of each rate")
    parser.add_argument("--idle-seconds", type=int, default=20, help="to settle, and again to measure")
    parser.add_argument(
        "--then", nargs=argparse.REMAINDER, metavar="COMMAND", help="run against each full cluster, as a client"
    )
    parser.add_argument("--operations", nargs="*", choices=OPERATIONS, help="also these; without names, all")
    arguments = parser.parse_args()
    arguments.operations = OPERATIONS if arguments.operations == [] else arguments.operations or ()
    if "replace" in arguments.operations and arguments.coordinators == 1:
        parser.error("a replacement needs three coordinators")
    with started(storage=5, gateways=2) as cluster:
        time.sleep(arguments.idle_seconds)
        report = {"idlePercentOfCore": idle_percent(cluster, arguments.idle_seconds), "rates": []}
    for count in sorted(set(arguments.objects)):
        report["rates"].append({})
        with started(
            coordinators=arguments.coordinators, storage=1, gateways=1, capacity="auto", REPLICATION_FACTOR=1
        ) as cluster:
            for name, value in measure(cluster, count, arguments):
                report["rates"][-1][name] = value
                print(name, value, file=sys.stderr)
    print(json.dumps(report, indent=2))


if __name__ == "__main__":
    main()
