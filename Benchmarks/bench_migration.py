"""Measures a migration's speed against rclone's, and the gateway's memory.

    MINIO_SERVER=... scripts/bench migration speed
    scripts/bench migration memory
    MINIO_SERVER=... scripts/bench migration takeover

`speed` copies the same buckets of one MinIO with each tool, into a fresh cluster each time. `memory` migrates tiny
objects from a synthetic S3 source. `takeover` times the start on a stopped MinIO's volume, the copy and the reclaim.
All processes share this machine. Prints JSON. Needs Linux, for /proc.
"""

import argparse
import json
import os
import shutil
import statistics
import subprocess
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, contextmanager

from bench_backup import memory
from cluster import DSTNODE, Cluster, wait_until
from migration_case import put_parts
from source_stores import MinIO
from synthetic_source import SyntheticSource
from takeover_case import successor

MIB = 1 << 20
SMALL_BYTES, PART_BYTES, PARTS = 4096, 16 * MIB, 4


@contextmanager
def fresh_cluster(stored_bytes: int = 0) -> Iterator[Cluster]:
    capacity = f"{4 + 2 * (stored_bytes >> 30)}GiB"
    with closing(Cluster("bench-migration", storage=3, gateways=1, capacity=capacity)) as cluster:
        cluster.start()
        wait_until("a healthy cluster", lambda: cluster.status_code() == 0)
        yield cluster


def timed(command: list[str], environment: dict[str, str]) -> float:
    os.sync()
    start = time.monotonic()
    done = subprocess.run(command, env=environment, capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stdout + done.stderr
    return time.monotonic() - start


def migrate(cluster: Cluster, source: MinIO | SyntheticSource, bucket: str, concurrency: int) -> float:
    """Seconds for one pass, including the start of the job."""
    options = ["--bucket", bucket, "--concurrency", str(concurrency), "--interval", "1d", "--wait"]
    command = [DSTNODE, "migrate", "start", "--from", source.url, *options]
    return timed(command, cluster.client_environment() | source.credentials)


def rclone(cluster: Cluster, source: MinIO, bucket: str, options: list[str]) -> float:
    ours = cluster.client_environment()
    environment = {"PATH": os.environ["PATH"], "HOME": str(cluster.directory), "AWS_EC2_METADATA_DISABLED": "true"}
    remotes = {
        "OLD": ("s3", "Minio", source.url, source.access_key, source.secret_key),
        "NEW": ("s3", "Other", cluster.endpoint, ours["AWS_ACCESS_KEY_ID"], ours["AWS_SECRET_ACCESS_KEY"]),
    }
    for remote, values in remotes.items():
        names = ("TYPE", "PROVIDER", "ENDPOINT", "ACCESS_KEY_ID", "SECRET_ACCESS_KEY")
        environment |= {f"RCLONE_CONFIG_{remote}_{name}": value for name, value in zip(names, values, strict=True)}
    return timed(["rclone", "copy", *options, f"old:{bucket}", f"new:{bucket}"], environment)


def fill(source: MinIO, small: int, large: int) -> None:
    s3, part = source.client(request_checksum_calculation="when_required"), os.urandom(PART_BYTES)
    for bucket in ("small", "large"):
        s3.create_bucket(Bucket=bucket)
    with ThreadPoolExecutor(4) as pool:
        body = part[:SMALL_BYTES]
        list(pool.map(lambda n: s3.put_object(Bucket="small", Key=f"{n // 1000}/{n}", Body=body), range(small)))
        list(pool.map(lambda n: put_parts(s3, "large", str(n), [part] * PARTS), range(large)))


def compare(source: MinIO, bucket: str, count: int, size: int, arguments: argparse.Namespace) -> dict[str, object]:
    equal = [f"--{name}={arguments.concurrency}" for name in ("transfers", "checkers")]
    tools = {"migrate": None, "rcloneDefaults": [], "rcloneEqualConcurrency": equal}
    runs: dict[str, list[float]] = {tool: [] for tool in tools}
    for tool, options in list(tools.items()) * arguments.runs:
        with fresh_cluster(count * size) as cluster:
            if options is None:
                runs[tool].append(migrate(cluster, source, bucket, arguments.concurrency))
                # Ends read-through, so that the listing shows what was copied.
                cluster.dstnode("migrate", "cancel", "--yes").check_returncode()
            else:
                runs[tool].append(rclone(cluster, source, bucket, options))
            pages = cluster.s3().get_paginator("list_objects_v2").paginate(Bucket=bucket)
            assert list(pages.search("Contents[].Size")) == [size] * count, f"{tool} left objects out"
    seconds = {tool: statistics.median(times) for tool, times in runs.items()}
    return {"objects": count, "objectBytes": size} | {
        tool: {
            "seconds": [round(run, 2) for run in runs[tool]], "objectsPerSecond": round(count / median, 1),
            "mibPerSecond": round(count * size / MIB / median, 1),
            "migrateIsTimesAsFast": round(median / seconds["migrate"], 2),
        }
        for tool, median in seconds.items()
    }


def measure_speed(arguments: argparse.Namespace) -> dict[str, object]:
    with closing(MinIO()) as source:
        fill(source.start(), arguments.small, arguments.large)
        return {
            "rclone": subprocess.check_output(["rclone", "version"], text=True).splitlines()[0],
            "small": compare(source, "small", arguments.small, SMALL_BYTES, arguments),
            "large": compare(source, "large", arguments.large, PARTS * PART_BYTES, arguments),
        }


def measure_memory(count: int, concurrency: int) -> dict[str, object]:
    with closing(SyntheticSource(count)) as source, fresh_cluster() as cluster:
        gateway = cluster.node("g1").pid
        idle = memory(gateway, "VmRSS")
        first, second = (migrate(cluster, source, source.BUCKET, concurrency) for _ in range(2))
        copied = json.loads(cluster.dstnode("migrate", "status", "--json").stdout)["copied"]["versions"]
        assert copied == count, f"{copied} of {count} objects were copied"
        return {
            "source": "synthetic", "objects": count, "objectBytes": len(source.BODY),
            "firstPassSeconds": round(first, 1), "secondPassSeconds": round(second, 1),
            "gatewayIdleMiB": round(idle, 1), "gatewayPeakMiB": round(memory(gateway, "VmHWM"), 1),
        }


def measure_takeover(count: int) -> dict[str, object]:
    with closing(MinIO()) as source, closing(successor(source)) as cluster:
        fill(source.start(), 1, 0)
        source.stop()
        # An object's files do not contain its key, so copies are further objects.
        for n in range(1, count):
            shutil.copytree(source.data / "small/0/0", source.data / f"small/{n // 1000}/{n}")
        os.sync()
        s3, start = cluster.s3(attempts=1), time.monotonic()
        wait_until("readiness", cluster.nodes[0].start().is_ready, pause=0.01)
        ready = time.monotonic() - start
        last = s3.get_object(Bucket="small", Key=f"{(count - 1) // 1000}/{count - 1}")
        assert len(last["Body"].read()) == SMALL_BYTES
        timed([DSTNODE, "migrate", "status", "--wait"], cluster.client_environment())
        finished = time.monotonic() - start
        reclaim = timed([DSTNODE, "migrate", "reclaim", "--yes"], cluster.client_environment())
        pages = s3.get_paginator("list_objects_v2").paginate(Bucket="small")
        assert sum(pages.search("KeyCount")) == count
        return {
            "objects": count, "objectBytes": SMALL_BYTES, "readySeconds": round(ready, 2),
            "finishedSeconds": round(finished, 1), "reclaimSeconds": round(reclaim, 1),
        }


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("what", choices=["speed", "memory", "takeover"])
    parser.add_argument("--small", type=int, default=10_000, help="speed: objects of 4 KiB")
    parser.add_argument("--large", type=int, default=16, help="speed: objects of 64 MiB, in four parts")
    parser.add_argument("--runs", type=int, default=1, help="speed: of each tool; the median counts")
    parser.add_argument("--objects", type=int, nargs="+", default=[100_000, 1_000_000], help="memory: of each run")
    parser.add_argument("--volume", type=int, default=100_000, help="takeover: objects of 4 KiB")
    parser.add_argument("--concurrency", type=int, default=32)
    arguments = parser.parse_args()
    if arguments.what == "speed":
        print(json.dumps(measure_speed(arguments), indent=2))
    elif arguments.what == "takeover":
        print(json.dumps(measure_takeover(arguments.volume)))
    else:
        for count in arguments.objects:
            print(json.dumps(measure_memory(count, arguments.concurrency)), flush=True)


if __name__ == "__main__":
    main()
