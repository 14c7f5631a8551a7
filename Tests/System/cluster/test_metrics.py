"""/metrics of every role: its format, its reference page, and values that follow the cluster."""

import json
import os
import re
import shutil
import subprocess
import time
from pathlib import Path

from botocore.exceptions import ClientError

from cluster import Cluster, http_get, wait_until
from cluster_case import ClusterCase
from event_receivers import Webhook
from exposition import Scrape, signature
from targets import add_target, subscribe, wait_drained

ROOT = Path(__file__).resolve().parents[3]
# The role and the signature of each metric that a cluster of each release exports.
RELEASED = sorted(ROOT.glob("Tests/Fixtures/release-*-metrics.txt"))
RANGES = ["system", "range-1", "range-2"]


def promtool(text):
    """The findings of `promtool check metrics`, as lines."""
    if not shutil.which("promtool"):
        install = ". scripts/lib.sh && install_packages prometheus"
        subprocess.run(["bash", "-c", install], cwd=ROOT, check=True)
    done = subprocess.run(
        ["promtool", "check", "metrics"],
        input=text, capture_output=True, text=True, timeout=120, check=False,
    )
    findings = (done.stdout + done.stderr).strip().splitlines()
    assert bool(findings) == bool(done.returncode), done
    return findings


def documented():
    page = (ROOT / "docs/reference/metrics.md").read_text()
    rows = re.findall(r"^\| `(\w+)(?:\{(.*?)\})?` \| (\w+) \|", page, re.MULTILINE)
    return {signature(name, re.findall(r"\w+", labels), kind) for name, labels, kind in rows}


class Metrics(ClusterCase):
    maxDiff = None

    @classmethod
    def make_cluster(cls):
        cluster = Cluster("metrics", storage=3, gateways=1, METADATA_RANGES=2, https=True)
        cls.gateway = cluster.node("g1")
        # Only the schedule reads backups back, which has a metric.
        cls.gateway.environment["BACKUP_TARGET"] = str(cluster.directory / "scheduled")
        return cluster

    def coordinators(self):
        return [Scrape(node) for node in self.cluster.of("coordinator") if node.is_running]

    def highest(self, name, **labels):
        """Over all running nodes, like `max(name{labels})`."""
        scrapes = [Scrape(node) for node in self.cluster.nodes if node.is_running]
        return max((v for scrape in scrapes for v in scrape.values(name, **labels)), default=None)

    def wait_for(self, name, wanted, **labels):
        def holds():
            self.assertEqual(self.highest(name, **labels), wanted)
            return True

        wait_until(f"{name} {labels}", holds, 120, 0.3)

    def succeed(self, *arguments):
        def has_succeeded():
            done = self.cluster.dstnode(*arguments)
            self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
            return True

        wait_until(" ".join(arguments), has_succeeded, 120, 0.5)

    def run_jobs(self):
        """Some metrics exist only after these have run."""
        s3, bucket = self.cluster.s3(), self.bucket()
        with Webhook() as hook:
            subscribe(s3, bucket, add_target(self.cluster, f"hook-{hook.port}", "webhook", hook.url)["arn"])
            s3.put_object(Bucket=bucket, Key="k")
            wait_drained(self.cluster, "notification")
        self.succeed("backup", "create", "--with-data", "--to", str(self.cluster.directory / "backups"))
        self.succeed("fsck")
        self.succeed("scrub", "start")

    def test_promtool(self):
        """every metric has HELP, and promtool objects to none"""
        self.bucket()
        for node in self.cluster.nodes:
            with self.subTest(node.name):
                scrape = Scrape(node)
                self.assertEqual(scrape.helps.keys(), scrape.types.keys())
                self.assertCountEqual(promtool(scrape.text), [])
                series = [(name, *sorted(labels.items())) for name, labels, _ in scrape.samples]
                self.assertEqual(len(series), len(set(series)), "a series appears twice")

    def test_reference(self):
        """the nodes export exactly the documented metrics, with their types and labels"""
        self.run_jobs()

        def agree():
            exported = set().union(*(Scrape(node).signatures() for node in self.cluster.nodes))
            # Only a process with DATA_PATHS has this one: see test_disks.
            self.assertEqual(exported | {signature("dst_disk_up", ["disk"], "gauge")}, documented())
            return True

        wait_until("all metrics", agree, 120, 0.5)

    def test_released(self):
        """every metric of every release is still there, with its role, type and labels"""
        self.run_jobs()
        released = {line for path in RELEASED for line in path.read_text().splitlines()}
        self.assertTrue(released)

        def remain():
            nodes = self.cluster.nodes
            exported = {f"{node.role} {one}" for node in nodes for one in Scrape(node).signatures()}
            self.assertEqual(released - exported, set())
            return True

        wait_until("the released metrics", remain, 120, 0.5)

    def test_process(self):
        """build, process and certificate metrics describe the node"""
        build = json.loads(self.cluster.dstnode("version", "--json").stdout)
        for node in self.cluster.nodes:
            with self.subTest(node.name):
                scrape, process = Scrape(node), Path(f"/proc/{node.pid}")
                self.assertEqual(
                    scrape.value("dst_build_info", node=node.name, role=node.role, **build), 1
                )
                limit = re.search(r"Max open files +(\d+)", (process / "limits").read_text())[1]
                self.assertEqual(scrape.value("process_max_fds"), int(limit))
                self.assertAlmostEqual(
                    scrape.value("process_open_fds"), len(os.listdir(process / "fd")), delta=20
                )
                resident = int(re.search(r"VmRSS:\s+(\d+)", (process / "status").read_text())[1])
                ratio = scrape.value("process_resident_memory_bytes") / 1024 / resident
                self.assertTrue(0.5 < ratio < 2, ratio)
                age = time.time() - scrape.value("process_start_time_seconds")
                self.assertTrue(0 < age < 3600, age)
                cpu = scrape.value("process_cpu_seconds_total")
                self.assertTrue(0 < cpu < (age + 1) * os.cpu_count(), cpu)
                left = scrape.value("dst_node_certificate_expiry_timestamp_seconds") - time.time()
                self.assertTrue(23 * 3600 < left <= 24 * 3600, left)
                self.assertGreater(scrape.value("dst_node_connections_opened_total"), 0)
        self.assertGreater(self.highest("dst_node_connections"), 0)
        gateway = Scrape(self.gateway)
        self.assertGreaterEqual(gateway.value("dst_http_connections"), 1)
        self.assertGreater(gateway.value("dst_gateway_memory_limit_bytes"), 0)

    def test_proposals(self):
        """catalogue writes are counted and timed"""
        bucket, s3 = self.bucket(), self.cluster.s3()

        def proposals():
            return sum(one.value("dst_raft_proposals_total") for one in self.coordinators())

        before = proposals()
        for number in range(20):
            s3.put_object(Bucket=bucket, Key=f"{number}", Body=b"x")
        wait_until("20 proposals", lambda: proposals() >= before + 20)
        self.assertGreater(self.highest("dst_raft_proposal_seconds_total"), 0)
        self.assertGreater(self.highest("dst_raft_proposal_seconds_p99"), 0)
        for scrape in self.coordinators():
            self.assertEqual(
                scrape.value("dst_raft_proposal_duration_seconds_count"),
                scrape.value("dst_raft_proposals_total"),
            )

    def test_catalogue(self):
        """objects, uploads, the undo history and garbage are counted"""
        bucket, s3 = self.bucket(), self.cluster.s3()
        s3.put_object(Bucket=bucket, Key="kept", Body=b"x" * 100_000)
        for key in ("deleted", "purged"):
            s3.put_object(Bucket=bucket, Key=key, Body=b"x" * 100_000)
            s3.delete_object(Bucket=bucket, Key=key)
        purge = self.cluster.dstnode("undo", "purge", f"{bucket}/purged", "--yes")
        self.assertEqual(purge.returncode, 0, purge.stderr)
        s3.create_multipart_upload(Bucket=bucket, Key="upload")

        def agree():
            usage = self.cluster.status()["usage"]
            for scrape in self.coordinators():
                self.assertEqual(scrape.value("dst_catalogue_objects"), usage["objects"])
                self.assertEqual(scrape.value("dst_catalogue_object_bytes"), usage["bytes"])
                self.assertEqual(scrape.value("dst_catalogue_uploads"), 1)
                self.assertGreaterEqual(scrape.value("dst_undo_versions"), 1)
                self.assertGreaterEqual(scrape.value("dst_undo_bytes"), 100_000)
                self.assertGreater(scrape.value("dst_garbage_queue_entries"), 0)
                self.assertTrue(0 < scrape.value("dst_garbage_oldest_age_seconds") < 600)
                for name in RANGES:
                    self.assertGreater(scrape.value("dst_catalogue_size_bytes", range=name), 0)
            gateway = Scrape(self.gateway)
            self.assertEqual(gateway.value("dst_cluster_objects"), usage["objects"])
            self.assertEqual(gateway.value("dst_cluster_object_bytes"), usage["bytes"])
            return usage["bytes"] >= 100_000

        wait_until("the catalogue's metrics", agree, 120, 0.5)

    def test_errors(self):
        """errors are counted, and nothing that a client sends becomes a label"""
        bucket, s3 = self.bucket("zzz-bucket"), self.cluster.s3()
        before = Scrape(self.gateway).value("dst_s3_errors_total", kind="client")
        for number in range(3):
            with self.assertRaises(ClientError):
                s3.get_object(Bucket=bucket, Key=f"zzz-{number}")
            self.assertEqual(http_get(self.gateway.address, f"/zzz{number}?zzz{number}")[0], 404)
        self.wait_for("dst_s3_errors_total", before + 6, kind="client")
        scrape = Scrape(self.gateway)
        self.assertEqual(
            scrape.value("dst_s3_requests_total", operation="GetObject", code="NoSuchKey"), 3
        )
        self.assertEqual(len(scrape.values("dst_s3_errors_total")), 3)
        self.assertNotIn("zzz", scrape.text)

    def leader(self, name="system"):
        def only():
            running = [node for node in self.cluster.of("coordinator") if node.is_running]
            leaders = [one for one in running if Scrape(one).value("dst_raft_leader", range=name)]
            return len(leaders) == 1 and leaders[0]

        return wait_until(f"one leader of {name}", only, 120)

    def test_failures(self):
        """leadership, lag and redundancy follow the loss and the return of nodes"""
        self.wait_for("dst_cluster_problems", 0)
        old, storage = self.leader(), self.cluster.node("s1")
        others = [node for node in self.cluster.of("coordinator") if node is not old]

        def total(name):
            return sum(Scrape(node).value(name, range="system") for node in others)

        counters = ["dst_raft_term", "dst_raft_elections_total", "dst_raft_leader_changes_total"]
        before = {name: total(name) for name in counters}
        self.addCleanup(self.cluster.start, 120)
        old.kill()
        self.leader()
        for name in counters:
            self.assertGreater(total(name), before[name], name)
        storage.kill()
        self.wait_for("dst_partitions_under_replicated", 4096)
        self.wait_for("dst_failures_tolerated", 0, role="coordinator")
        self.wait_for("dst_failures_tolerated", 1, role="storage")
        self.assertGreater(self.highest("dst_cluster_problems"), 0)
        wait_until("lag", lambda: self.highest("dst_raft_replication_lag_entries", range="system"))
        self.cluster.start(120)
        self.wait_for("dst_partitions_under_replicated", 0)
        self.wait_for("dst_raft_replication_lag_entries", 0)
        self.wait_for("dst_cluster_problems", 0)
        self.wait_for("dst_failures_tolerated", 2, role="storage")
        self.wait_for("dst_gateway_ready", 1)
