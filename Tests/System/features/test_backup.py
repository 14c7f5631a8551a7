"""`dstnode backup` and scheduled backups, with real processes."""

import hashlib
import json
import re
import resource
import secrets
import shutil
import signal
import subprocess
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from itertools import pairwise

from chunk_counts import chunk_counts, wait_for_chunks
from cluster import DSTNODE, Cluster, free_ports, http_get, plain_environment, wait_until
from cluster_case import ClusterCase

MIB = 1 << 20


def small_cluster(name, **settings):
    sizes = {"coordinators": 1, "storage": 1, "gateways": 1}
    return Cluster(name, **{**sizes, "REPLICATION_FACTOR": 1, "GARBAGE_GRACE": "1s", **settings})


def target_settings(endpoint, access_key="key", secret_key="secret"):
    return {
        "BACKUP_S3_ENDPOINT": endpoint,
        "BACKUP_S3_ACCESS_KEY": access_key,
        "BACKUP_S3_SECRET_KEY": secret_key,
    }


def digests(directory):
    return {
        str(path): path.is_file() and hashlib.sha256(path.read_bytes()).hexdigest()
        for path in directory.rglob("*")
    }


class StallingTarget(BaseHTTPRequestHandler):
    """An empty S3 service that holds each snapshot until `server.go_on`, then reports no space."""

    def answer(self, status, body=b""):
        self.send_response(status)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def do_PUT(self):
        self.rfile.read(int(self.headers["Content-Length"]))
        if ".db.enc" not in self.path:
            return self.answer(200)
        self.server.has_snapshot.set()
        self.server.go_on.wait(60)
        return self.answer(507, b"<Error><Code>InsufficientStorage</Code></Error>")

    def do_POST(self):
        self.answer(200, b"<Result><UploadId>1</UploadId></Result>")

    def do_GET(self):
        self.answer(200, b"<ListBucketResult></ListBucketResult>")

    def do_DELETE(self):
        self.answer(204)

    def log_message(self, *_):
        pass


class BackupCase(ClusterCase):
    def backup(self, *arguments, code=0, offline=False, settings=None, **options):
        environment = plain_environment() if offline else self.cluster.client_environment()
        done = subprocess.run(
            [DSTNODE, "backup", *map(str, arguments)],
            env={**environment, **(settings or {})},
            capture_output=True,
            text=True,
            timeout=180,
            check=False,
            **options,
        )
        self.assertEqual(done.returncode, code, done.stdout + done.stderr)
        return done.stdout if code == 0 else done.stderr

    def create(self, target, *arguments, **options):
        return json.loads(self.backup("create", "--to", target, "--json", *arguments, **options))

    def records(self):
        return json.loads(self.backup("list", "--json"))["backups"]

    def stored(self, target, **options):
        return json.loads(self.backup("list", target, "--json", offline=True, **options))["backups"]

    def directory(self):
        return self.cluster.directory / self.id().split(".")[-1]

    @property
    def key(self):
        return {"ENCRYPTION_KEY": self.cluster.node("g1").environment["ENCRYPTION_KEY"]}

    def metric(self, name, gateway="g1"):
        text = http_get(self.cluster.node(gateway).address, "/metrics")[1]
        found = re.search(rf"^{name}\{{.*\}} (.+)$", text, re.MULTILINE)
        return float(found[1]) if found else None


class ManualBackupTests(BackupCase):
    @classmethod
    def make_cluster(cls):
        return small_cluster("backup", coordinators=3, METADATA_RANGES=2)

    def test_a_directory_backup_is_listed_verified_reported_and_deleted(self):
        target, bucket = self.directory(), self.bucket()
        self.cluster.s3().put_object(Bucket=bucket, Key="a-telling-key", Body=b"small")
        created = self.create(target)
        files = sorted((target / created["id"]).iterdir())
        names = ["manifest", "range-1.db.enc", "range-2.db.enc", "system.db.enc"]
        self.assertEqual([path.name for path in files], names)
        for path in files:
            self.assertNotIn(b"a-telling-key", path.read_bytes())
            self.assertEqual(path.stat().st_mode & 0o077, 0)
        self.assertEqual([entry["id"] for entry in self.stored(target)], [created["id"]])
        self.assertIn(created["id"], self.backup("list", "--from", target, offline=True))
        self.assertIn("checksums only", self.backup("verify", target, offline=True))
        self.assertIn("gateway authenticated", self.backup("verify", "--to", target))
        verified = self.backup("verify", created["location"], offline=True, settings=self.key)
        self.assertIn("every block", verified)
        self.assertEqual(self.cluster.status()["backup"]["lastGood"]["id"], created["id"])
        self.assertIn("backup: last good one", self.cluster.dstnode("status").stdout)
        age = self.metric("dst_backup_age_seconds")
        self.assertGreaterEqual(time.time() - age, created["createdMilliseconds"] // 1000 - 1)
        self.backup("delete", created["id"])
        self.assertEqual(list(target.iterdir()), [])
        self.assertNotIn(created["id"], self.backup("list"))
        self.assertIn("no record", self.backup("delete", created["id"], code=1))

    def test_verify_names_the_damage(self):
        target = self.directory()
        good = target / self.create(target)["id"]
        other = {"ENCRYPTION_KEY": secrets.token_hex(32)}
        self.assertIn("wrong key", self.backup("verify", good, code=1, settings=other))
        both = {"ENCRYPTION_KEY": f"{other['ENCRYPTION_KEY']},{self.key['ENCRYPTION_KEY']}"}
        self.backup("verify", good, settings=both)
        changes = {
            "truncated": lambda content: content[:-1],
            "altered": lambda content: content[:99] + bytes([content[99] ^ 1]) + content[100:],
        }
        for name in ("manifest", "system.db.enc"):
            for cause, change in changes.items():
                copy = shutil.copytree(good, target / "copy", dirs_exist_ok=True)
                (copy / name).write_bytes(change((good / name).read_bytes()))
                for key in ({}, self.key):
                    refusal = self.backup("verify", copy, code=1, offline=True, settings=key)
                    self.assertRegex(refusal, f"{cause}.*{name}")
        self.assertIn("no backup found", self.backup("verify", target / "none", code=1))

    def test_a_full_or_unusable_directory_changes_nothing(self):
        target = self.directory()
        self.create(target)
        before, records = digests(target), [record["id"] for record in self.records()]
        refusal = self.backup(
            "create", "--to", target, code=1,
            preexec_fn=lambda: resource.setrlimit(resource.RLIMIT_FSIZE, (10_000, 10_000)),
        )
        self.assertIn("is full", refusal)
        blocked = self.cluster.node("g1").log / "below-a-file"
        self.assertIn("not a directory", self.backup("create", "--to", blocked, code=1))
        self.assertEqual(digests(target), before)
        self.assertEqual([record["id"] for record in self.records()], records)

    def test_another_cluster_serves_as_an_s3_target(self):
        other = small_cluster("backup-target")
        self.addCleanup(other.close)
        other.start().s3().create_bucket(Bucket="vault")
        bucket, s3 = self.bucket(), self.cluster.s3()
        with ThreadPoolExecutor(16) as pool:
            body = secrets.token_bytes(8000)
            list(pool.map(lambda n: s3.put_object(Bucket=bucket, Key=str(n), Body=body), range(1100)))
        settings = target_settings(other.endpoint, other.access_key, other.secret_key)
        target = "s3://vault/a b/ü"
        created = self.create(target, settings=settings)
        objects = other.s3().list_objects_v2(Bucket="vault")["Contents"]
        self.assertEqual(len(objects), 4)
        self.assertTrue(any("-" in entry["ETag"] for entry in objects), "no multipart upload")
        self.assertEqual(self.stored(target, settings=settings)[0]["id"], created["id"])
        self.backup("verify", target, offline=True, settings={**settings, **self.key})
        wrong = {**settings, "BACKUP_S3_SECRET_KEY": "wrong"}
        self.assertIn("403", self.backup("create", "--to", target, code=1, settings=wrong))
        missing = self.backup("create", "--to", "s3://missing", code=1, settings=settings)
        self.assertIn("NoSuchBucket", missing)
        self.backup("delete", created["id"], settings=settings)
        self.assertEqual(other.s3().list_objects_v2(Bucket="vault")["KeyCount"], 0)

    def test_bad_s3_targets_are_refused(self):
        cluster, bucket = self.cluster, self.bucket()
        count = len(self.records())
        for cause, settings in {
            "needs BACKUP_S3_ENDPOINT": {},
            "unreachable": target_settings(f"http://127.0.0.1:{free_ports(1)[0]}"),
            "same cluster": target_settings(cluster.endpoint, cluster.access_key, cluster.secret_key),
        }.items():
            refusal = self.backup("create", "--to", f"s3://{bucket}/x", code=1, settings=settings)
            self.assertIn(cause, refusal)
        self.assertEqual(cluster.s3().list_objects_v2(Bucket=bucket)["KeyCount"], 0)
        self.assertEqual(len(self.records()), count)

    def test_an_interrupted_backup_and_a_full_bucket_release_the_lease(self):
        server = ThreadingHTTPServer(("127.0.0.1", 0), StallingTarget)
        server.has_snapshot, server.go_on = threading.Event(), threading.Event()
        server.handle_error = lambda *_: None  # The interrupted client has closed its connection.
        threading.Thread(target=server.serve_forever, daemon=True).start()
        self.addCleanup(server.server_close)
        self.addCleanup(server.shutdown)
        self.addCleanup(server.go_on.set)
        settings = target_settings(f"http://127.0.0.1:{server.server_port}")
        count = len(self.records())
        with subprocess.Popen(
            [DSTNODE, "backup", "create", "--to", "s3://stalls"],
            env={**self.cluster.client_environment(), **settings},
            stderr=subprocess.PIPE,
            text=True,
        ) as process:
            self.addCleanup(process.kill)
            self.assertTrue(server.has_snapshot.wait(60))
            running = self.records()[-1]
            self.assertIn("in progress", self.backup("delete", running["id"], code=1))
            process.send_signal(signal.SIGINT)
            self.assertIn("interrupted", process.communicate(timeout=60)[1])
        self.assertEqual(len(self.records()), count)
        server.go_on.set()
        refusal = self.backup("create", "--to", "s3://stalls", code=1, settings=settings)
        self.assertIn("is full", refusal)
        self.assertEqual(len(self.records()), count)

    def test_a_backup_needs_only_a_quorum_and_leaves_no_temporary_file(self):
        stopped = self.cluster.node("c2")
        stopped.terminate()
        self.addCleanup(lambda: self.cluster.wait_ready([stopped.start()]))
        self.backup("verify", self.create(self.directory())["location"], settings=self.key)
        self.assertEqual(list(self.cluster.directory.glob("c?/snapshots/backup*")), [])


class BackupPinTests(BackupCase):
    @classmethod
    def make_cluster(cls):
        return small_cluster("backup-pins", capacity="160MiB")

    def pinned_deletion(self, *arguments):
        """Backs up an object of one chunk and deletes it; returns the backup's ID."""
        bucket, s3 = self.bucket(), self.cluster.s3()
        wait_for_chunks(self.cluster, 0)
        for key in ("before", "after"):
            s3.put_object(Bucket=bucket, Key=key, Body=bytes(MIB))
        s3.delete_object(Bucket=bucket, Key="before")
        backup = self.create(self.directory(), *arguments)["id"]
        s3.delete_object(Bucket=bucket, Key="after")
        return backup

    def record(self, backup):
        return next(record for record in self.records() if record["id"] == backup)

    def test_a_pin_keeps_deleted_chunks_until_the_backup_is_deleted(self):
        backup = self.pinned_deletion()
        wait_for_chunks(self.cluster, 1)
        time.sleep(6)  # Three rounds of garbage collection.
        self.assertEqual(chunk_counts(self.cluster), {"s1": 1})
        self.assertEqual(self.record(backup)["pinnedBytes"], MIB)
        self.assertIn("pins hold 1 MiB", self.cluster.status()["backup"]["summary"])
        self.assertEqual(self.metric("dst_backup_pinned_bytes"), MIB)
        self.backup("delete", backup)
        wait_for_chunks(self.cluster, 0)

    def test_a_pin_expires(self):
        backup = self.pinned_deletion("--pin", "2s")
        wait_for_chunks(self.cluster, 0)
        self.assertEqual(self.record(backup)["pin"], "expired")
        self.assertEqual(self.cluster.status()["backup"]["problems"], [])

    def test_a_pin_gives_way_on_nearly_full_disks(self):
        backup = self.pinned_deletion()
        bucket, s3 = self.bucket("filler"), self.cluster.s3()
        s3.put_object(Bucket=bucket, Key="large", Body=bytes(40 * MIB))
        wait_until("the pin is released", lambda: self.record(backup)["pin"] == "low-space")
        self.assertIn("released for space", self.backup("list"))
        self.assertIn("nearly full", "".join(self.cluster.status()["problems"]))
        self.cluster.node("c1").wait_for_log("backup pin released")
        s3.delete_object(Bucket=bucket, Key="large")
        wait_for_chunks(self.cluster, 0)


class RestoredBackupTests(BackupCase):
    @classmethod
    def make_cluster(cls):
        return small_cluster("backup-restored", METADATA_RANGES=1)

    def test_a_restored_catalogue_keeps_its_pin_and_is_free_for_the_next_backup(self):
        target, coordinator = self.directory(), self.cluster.node("c1")
        restored = self.create(target)["id"]
        coordinator.kill()
        shutil.rmtree(coordinator.data)
        subprocess.run(
            [DSTNODE, "restore", "--from", target, "--yes"],
            env={**plain_environment(), **coordinator.environment},
            capture_output=True,
            timeout=120,
            check=True,
        )
        self.cluster.start()
        wait_until("the gateway sees the hold", lambda: "hold" in self.cluster.status())
        (record,) = wait_until("the records", self.records)
        self.assertEqual([record["id"], record["state"], record["pin"]], [restored, "complete", "held"])
        self.backup("verify", self.create(target)["location"], settings=self.key)


class ScheduledBackupTests(BackupCase):
    INTERVAL = 2

    @classmethod
    def make_cluster(cls):
        cluster = small_cluster(
            "backup-schedule", gateways=2, METADATA_RANGES=1, BACKUP_INTERVAL=f"{cls.INTERVAL}s",
            BACKUP_KEEP=2,
        )
        cls.target = cluster.directory / "mount" / "backups"
        for gateway in cluster.of("gateway"):
            gateway.environment["BACKUP_TARGET"] = str(cls.target)
        return cluster

    def scheduled(self):
        return [entry for entry in self.stored(self.target) if entry.get("isScheduled")]

    def problems(self):
        return "".join(self.cluster.status()["backup"]["problems"])

    def test_two_gateways_take_each_backup_once_and_prune_only_their_own(self):
        manual = self.create(self.target)["id"]
        times = set()

        def has_seen_four():
            times.update(entry["createdMilliseconds"] for entry in self.scheduled())
            return len(times) >= 4

        wait_until("four scheduled backups", has_seen_four)
        ordered = sorted(times)
        for earlier, later in pairwise(ordered):
            self.assertGreaterEqual(later - earlier, self.INTERVAL * 1000)
        wait_until("two are kept", lambda: len(self.scheduled()) == 2)
        self.backup("verify", self.target, "--id", manual, settings=self.key)

    def test_nothing_is_pruned_on_hold(self):
        self.assertEqual(self.cluster.dstnode("hold", "set").returncode, 0)
        wait_until("four are kept", lambda: len(self.scheduled()) >= 4)
        released = self.cluster.dstnode("hold", "release")
        self.assertEqual(released.returncode, 0, released.stderr)
        wait_until("two are kept", lambda: len(self.scheduled()) == 2)

    def test_a_failing_schedule_is_a_problem_until_it_recovers_or_ends(self):
        gateways = self.cluster.of("gateway")

        def restart(target):
            for gateway in gateways:
                gateway.process.terminate()
            for gateway in gateways:
                self.assertEqual(gateway.terminate(), 0)
                gateway.environment["BACKUP_TARGET"] = target
            self.cluster.start()

        restart(f"{gateways[0].log}/below-a-file")
        # One problem is the failed backup, and the other the gateway's own check of the target.
        wait_until("the failure is reported", lambda: self.problems().count("not a directory") == 2, 120)
        self.assertRegex(self.problems(), "last scheduled backup failed.*target cannot be read")
        self.assertEqual(self.cluster.status_code(), 2)
        self.assertEqual(self.metric("dst_backup_problems"), 2)
        restart("")
        self.assertIn("end-schedule", self.problems())
        self.backup("end-schedule")
        self.assertEqual(self.problems(), "")
        restart(str(self.target))
        wait_until("a good backup", lambda: self.records()[-1]["state"] == "complete", 120)
        self.assertEqual(self.problems(), "")
