"""Measures what the audit log costs in small-PUT throughput.

    scripts/bench audit

One cluster has a gateway for each sink and two with AUDIT_LOG=off. Each round loads them one after
another in random order, and divides each rate by that of the first gateway without a log. The
ratio of the second one, "control", shows the noise. Prints JSON.
"""

import argparse
import json
import random
import statistics

from audit_collector import Collector
from cluster import Cluster
from exposition import Scrape


def put_rate(cluster, gateway, seconds):
    output = cluster.directory / "bench.json"
    done = cluster.dstnode(
        "bench", "--endpoint", f"http://{gateway.address}", "--operations", "put",
        "--sizes", "1KiB", "--duration", f"{seconds}s", "--pids", str(gateway.pid),
        "--json", str(output), seconds=600,
    )
    assert done.returncode == 0, done.stderr
    (result,) = json.loads(output.read_text())
    assert not result["failures"], result["failures"]
    return result["operationsPerSecond"], result["serverCPUMillisecondsPerOperation"]


def measure(cluster, arguments):
    gateways = cluster.of("gateway")
    runs = {gateway.name: [] for gateway in gateways}
    for _ in range(arguments.rounds):
        for gateway in random.sample(gateways, len(gateways)):
            runs[gateway.name].append(put_rate(cluster, gateway, arguments.seconds))
    report = {}
    for name, results in runs.items():
        ratios = [rate / base for (rate, _), (base, _) in zip(results, runs["off"])]
        report[name] = {
            "putsPerSecond": round(statistics.median(rate for rate, _ in results)),
            "ratio": round(statistics.median(ratios), 3),
            "ratioRange": [round(min(ratios), 3), round(max(ratios), 3)],
            "gatewayCPUMicrosecondsPerPut": round(
                1000 * statistics.median(cpu for _, cpu in results)
            ),
        }
        if name not in ("off", "control"):
            dropped = Scrape(cluster.node(name)).value("dst_audit_dropped_total")
            assert dropped == 0, f"{name} dropped {dropped} records"
    return report


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--rounds", type=int, default=7)
    parser.add_argument("--seconds", type=int, default=3, help="of each measurement")
    arguments = parser.parse_args()
    cluster, collector = Cluster("bench-audit", storage=3, gateways=0), Collector()
    sinks = {
        "off": "off", "control": "off", "stdout": "stdout",
        "file": str(cluster.directory / "audit.jsonl"), "http": collector.url,
    }
    try:
        for name, sink in sinks.items():
            cluster.add("gateway", name, AUDIT_LOG=sink)
        print(json.dumps(measure(cluster.start(), arguments), indent=2))
    finally:
        cluster.close()
        collector.close()


if __name__ == "__main__":
    main()
