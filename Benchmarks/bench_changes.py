"""Measures the change log: its cost in small PUTs, and the delay of events and replicas.

    scripts/bench changes cost|delay

cost: each round loads one bucket in every mode, in random order, and divides each rate by that
without a consumer. "control" has none either, and shows the noise. "log" has a paused target, so
it only writes the change log. "redis" also delivers.

delay: the time from the response to a PUT to the arrival of its event at a webhook. A replica counts
as arrived with the event that the second cluster sends for it. Prints JSON.
"""

import argparse
import json
import random
import statistics
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing

from cluster import Cluster, wait_until
from event_receivers import Redis, Webhook
from targets import add_target, run, wait_drained


def notify(cluster, bucket, arn):
    rules = {"QueueConfigurations": [{"QueueArn": arn, "Events": ["s3:ObjectCreated:*"]}]} if arn else {}
    cluster.s3().put_bucket_notification_configuration(Bucket=bucket, NotificationConfiguration=rules)


def put_rate(cluster, seconds):
    output = cluster.directory / "bench.json"
    run(
        cluster, "bench", "--bucket", "bench", "--operations", "put", "--sizes", "1KiB", "--duration", f"{seconds}s",
        "--pids", ",".join(str(node.pid) for node in cluster.nodes), "--json", output,
    )
    (result,) = json.loads(output.read_text())
    assert not result["failures"], result["failures"]
    return result["operationsPerSecond"], result["serverCPUMillisecondsPerOperation"]


def cost(cluster, arguments):
    cluster.s3().create_bucket(Bucket="bench")
    with Redis("--appendonly", "no") as redis:
        arns = {"none": None, "control": None}
        for name in ("log", "redis"):
            arns[name] = add_target(cluster, name, redis.type, redis.url, options=redis.options)["arn"]
        run(cluster, "target", "pause", "log")
        runs = {name: [] for name in arns}
        for _ in range(arguments.rounds):
            for name in random.sample(list(arns), len(arns)):
                notify(cluster, "bench", arns[name])
                runs[name].append(put_rate(cluster, arguments.seconds))
                if name == "redis":
                    assert wait_drained(cluster, "notification")["gap"] == 0
    report = {}
    for name, results in runs.items():
        ratios = [rate / base for (rate, _), (base, _) in zip(results, runs["none"], strict=True)]
        report[name] = {
            "putsPerSecond": round(statistics.median(rate for rate, _ in results)),
            "ratio": round(statistics.median(ratios), 3),
            "ratioRange": [round(min(ratios), 3), round(max(ratios), 3)],
            "cpuMicrosecondsPerPut": round(1000 * statistics.median(cpu for _, cpu in results)),
        }
    return report


def delays(source, observed, bucket, arguments):
    """PUTs to `source` at a fixed rate, and waits for the events of `observed`."""
    s3, arrivals = source.s3(), {}

    def receive(event):
        arrivals.setdefault(event.get("Key"), time.monotonic())
        return 200

    def put(number):
        due = start + number / arguments.rate
        time.sleep(max(0, due - time.monotonic()))
        s3.put_object(Bucket=bucket, Key=str(number), Body=bytes(1024))
        return time.monotonic()

    with Webhook() as webhook, ThreadPoolExecutor(8) as pool:
        webhook.status = receive
        notify(observed, bucket, add_target(observed, "hook", webhook.type, webhook.url)["arn"])
        # The first change of an idle target also waits for a lease and a connection.
        s3.put_object(Bucket=bucket, Key="first", Body=bytes(1024))
        start = time.monotonic()
        first = wait_until("the first event", lambda: arrivals.get(f"{bucket}/first")) - start
        start = time.monotonic()
        responses = list(pool.map(put, range(arguments.objects)))
        wait_drained(source, "replication")
        wait_drained(observed, "notification")
    found = sorted(1000 * (arrivals[f"{bucket}/{number}"] - at) for number, at in enumerate(responses))
    ranks = {"p50": len(found) // 2, "p99": len(found) * 99 // 100, "max": -1}
    return {"first": round(1000 * first, 1)} | {name: round(found[rank], 1) for name, rank in ranks.items()}


def delay(cluster, arguments):
    cluster.s3().create_bucket(Bucket="events")
    report = {"eventMilliseconds": delays(cluster, cluster, "events", arguments)}
    with closing(Cluster("bench-changes-peer", storage=3, gateways=1)) as peer:
        for site in (cluster, peer.start()):
            site.s3().create_bucket(Bucket="replicas")
            site.s3().put_bucket_versioning(Bucket="replicas", VersioningConfiguration={"Status": "Enabled"})
        environment = peer.client_environment()
        key = {"access-key": environment["AWS_ACCESS_KEY_ID"], "secret-key": environment["AWS_SECRET_ACCESS_KEY"]}
        add_target(cluster, "peer", "s3", f"http://{peer.of('gateway')[0].address}", secrets=key)
        rule = {"Status": "Enabled", "Prefix": "", "Destination": {"Bucket": "arn:dstorage:replication::peer:replicas"}}
        cluster.s3().put_bucket_replication(Bucket="replicas", ReplicationConfiguration={"Role": "", "Rules": [rule]})
        report["replicaMilliseconds"] = delays(cluster, peer, "replicas", arguments)
    return report


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("what", choices=["cost", "delay"])
    parser.add_argument("--rounds", type=int, default=11)
    parser.add_argument("--seconds", type=int, default=2, help="of each measurement of the cost")
    parser.add_argument("--rate", type=int, default=50, help="PUTs per second while the delay is measured")
    parser.add_argument("--objects", type=int, default=1000)
    arguments = parser.parse_args()
    with closing(Cluster("bench-changes", storage=3, gateways=1)) as cluster:
        measure = cost if arguments.what == "cost" else delay
        print(json.dumps(measure(cluster.start(), arguments), indent=2))


if __name__ == "__main__":
    main()
