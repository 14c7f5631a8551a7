"""Measures what the undo history costs in deletes and overwrites, and how fast it restores.

    scripts/bench undo cost
    scripts/bench undo restore --objects 1000000

`cost` loads a bucket with a history and one without in turns, on one node, and divides their rates.
`restore` removes all objects of a bucket, and brings them back. Both print JSON.
"""

import argparse
import json
import statistics
import subprocess
import time
from contextlib import contextmanager

from all_in_one import AllInOneCluster
from cluster import DSTNODE, Cluster, wait_until
from memory import resident
from targets import run
from undo_case import instant, undo


def object_count(cluster: Cluster) -> int:
    return cluster.status()["usage"]["objects"]


@contextmanager
def writing(cluster: Cluster, bucket: str, size: str):
    """Writes new objects. The client is killed, so that it does not delete them."""
    command = [DSTNODE, "bench", "--bucket", bucket, "--operations", "put", "--sizes", size, "--duration", "2h"]
    with subprocess.Popen(command, env=cluster.client_environment(), stdout=subprocess.DEVNULL) as client:
        try:
            yield
        finally:
            client.kill()


def rates(cluster: Cluster, bucket: str, size: str, seconds: int) -> dict[str, float]:
    """The client numbers its keys, so a second run overwrites those of a longer first one."""
    with writing(cluster, bucket, size):
        time.sleep(2 * seconds)
    output = cluster.directory / "bench.json"
    options = ["--sizes", size, "--duration", f"{seconds}s", "--warm-up", "0s", "--json", output]
    run(cluster, "bench", "--bucket", bucket, "--operations", "put,delete", *options)
    results = json.loads(output.read_text())
    assert not any(result["failures"] for result in results), results
    history = undo(cluster, "list", f"{bucket}/none")["bucket"]
    if history["windowMilliseconds"]:
        assert history["versions"] >= 0.8 * sum(result["operations"] for result in results), "the PUTs overwrote too little"
    return dict(zip(("overwrite", "delete"), (result["operationsPerSecond"] for result in results)))


def cost(cluster: Cluster, arguments: argparse.Namespace) -> dict:
    report = {}
    for size in ("1KiB", "16KiB"):
        pairs = []
        for number in range(arguments.rounds):
            pair = {}
            for window in ("off", "3d")[:: 1 if number % 2 else -1]:
                bucket = f"{window}-{size.lower()}-{number}"
                cluster.s3().create_bucket(Bucket=bucket)
                run(cluster, "undo", "window", bucket, window)
                pair[window] = rates(cluster, bucket, size, arguments.seconds)
            pairs.append(pair)
        for operation in ("overwrite", "delete"):
            ratios = sorted(round(pair["3d"][operation] / pair["off"][operation], 3) for pair in pairs)
            report[f"{operation} {size}"] = {
                "perSecondWithout": round(statistics.median(pair["off"][operation] for pair in pairs)),
                "ratio": statistics.median(ratios),
                "ratioRange": [ratios[0], ratios[-1]],
            }
    return report


def restore(cluster: Cluster, arguments: argparse.Namespace) -> dict:
    cluster.s3().create_bucket(Bucket="many")
    empty = instant()
    with writing(cluster, "many", "64B"):
        wait_until("the objects", lambda: object_count(cluster) >= arguments.objects, 7200, 1)
    report = {"residentMiBBefore": resident(cluster.nodes[0])[0] >> 20}
    for name, flag in (("rewind", "--at"), ("restore", "--since")):
        began = time.monotonic()
        done = cluster.dstnode("undo", name, "many", flag, empty, "--yes", "--json", seconds=7200)
        assert done.returncode == 0, done.stderr
        report[f"{name}Seconds"] = round(time.monotonic() - began, 1)
        report[f"residentMiBAfter{name.title()}"] = resident(cluster.nodes[0])[0] >> 20
    report["objects"] = json.loads(done.stdout)["restored"]
    report["residentMiBPeak"] = resident(cluster.nodes[0])[1] >> 20
    assert object_count(cluster) == report["objects"]
    return report


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("measurement", choices=("cost", "restore"))
    parser.add_argument("--rounds", type=int, default=7)
    parser.add_argument("--seconds", type=int, default=2, help="of each rate")
    parser.add_argument("--objects", type=int, default=100_000)
    arguments = parser.parse_args()
    cluster = AllInOneCluster("bench-undo", AUDIT_LOG="off")
    try:
        measure = cost if arguments.measurement == "cost" else restore
        print(json.dumps(measure(cluster.start(), arguments), indent=2))
    finally:
        cluster.close()


if __name__ == "__main__":
    main()
