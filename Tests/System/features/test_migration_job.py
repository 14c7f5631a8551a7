"""The migration as a job: its refusals, phases, waits, and the loss of its gateway."""

import contextlib
import os
import secrets
import shutil
import subprocess

import pytest
from botocore.exceptions import ClientError

from bucket_record import record
from cluster import DSTNODE, Cluster, http_get, wait_until
from content import MIB
from migration_case import MigrationCase
from source_proxy import SourceProxy

EXPIRED = {"ID": "old", "Status": "Enabled", "Filter": {"Prefix": "old"}, "Expiration": {"Days": 1}}


class JobCase(MigrationCase):
    def filled(self, name=None, count=3, size=100, **options):
        bucket = self.source_bucket(name, **options)
        for number in range(count):
            self.old.put_object(Bucket=bucket, Key=f"k{number:02}", Body=os.urandom(size))
        return bucket

    def proxy(self):
        proxy = SourceProxy(self.source.url)
        self.addCleanup(proxy.close)
        return proxy

    def created(self, s3):
        return {bucket["Name"]: bucket["CreationDate"] for bucket in s3.list_buckets()["Buckets"]}

    def waits_for(self, text):
        return self.wait_for_status(f"it waits: {text}", lambda status: text in status.get("waitingReason", ""))

    def finish(self, *buckets, **options):
        self.migrate("finish", **options)
        for bucket in buckets:
            self.assert_same(bucket)


class Phases(JobCase):
    def test_a_refused_start_changes_nothing(self):
        good, taken = self.filled("good"), self.filled("taken")
        self.new.create_bucket(Bucket=taken)
        self.new.put_object(Bucket=taken, Key="ours")
        self.assertEqual(self.cluster.dstnode("account", "create", "team").returncode, 0)
        before = self.status(), self.created(self.new)
        for cause, arguments, variables in [
            ("taken already holds data", ["--bucket", taken], {}),
            ("belongs to another account", ["--bucket", taken, "--account", "team"], {}),
            ("no account named nobody", ["--account", "nobody"], {}),
            ("absent", ["--bucket", "absent"], {}),
            ("not a valid bucket name", ["--bucket", "Under_Score"], {}),
            ("SOURCE_SECRET_KEY", [], {"SOURCE_SECRET_KEY": "wrong"}),
        ]:
            with self.subTest(cause):
                self.assertIn(cause, self.start("--bucket", good, *arguments, code=1, **variables).stderr)
        self.assertIn("this cluster", self.start(url=self.cluster.endpoint, code=1).stderr)
        self.assertEqual((self.status(), self.created(self.new)), before)

    def test_a_failure_blocks_finish_until_a_pass_succeeds(self):
        bucket, existing, proxy = self.filled(locked=True), self.filled("existing", versioned=True), self.proxy()
        self.new.create_bucket(Bucket=existing)
        fault = proxy.fail(f"/{bucket}/k01", 403, "AccessDenied")
        self.start("--bucket", bucket, "--bucket", existing, url=proxy.url)
        self.assertEqual(self.new.get_bucket_versioning(Bucket=existing)["Status"], "Enabled")
        self.assertEqual(self.created(self.new)[bucket], self.created(self.old)[bucket].replace(microsecond=0))
        self.migrate("finish", code=2)
        status = self.status()
        self.assertEqual((status["state"], status["failures"]), ("running", 1))
        self.assertEqual(status["total"], {"versions": 6, "bytes": 600})
        self.assertIn("k01", self.migrate("failures").stdout)
        self.assertIn("the migration has 1 failure", " ".join(self.cluster.status()["problems"]))
        self.assertRegex(http_get(self.cluster.nodes[0].address, "/metrics")[1], r"dst_migration_failures\S* 1")
        fault.end()
        self.finish(bucket, existing)
        self.assertNotIn("k01", self.migrate("failures").stdout)
        self.assertNotIn("migration", self.cluster.status())
        self.assertLessEqual(proxy.methods, {"GET", "HEAD"})
        for path in filter(os.path.isfile, self.cluster.directory.rglob("*")):
            self.assertFalse(self.source.secret_key.encode() in path.read_bytes(), path)

    @pytest.mark.core("migrate")
    def test_cancel_needs_no_source_and_starts_no_rule(self):
        bucket, proxy = self.filled(), self.proxy()
        self.old.put_bucket_lifecycle_configuration(Bucket=bucket, LifecycleConfiguration={"Rules": [EXPIRED]})
        self.start("--bucket", bucket, "--wait", url=proxy.url)
        proxy.fail("")
        self.migrate("cancel", "--yes")
        self.assertEqual(self.new.get_bucket_lifecycle_configuration(Bucket=bucket)["Rules"][0]["Status"], "Disabled")
        listed = self.new.list_objects_v2(Bucket=bucket)["Contents"]
        self.assertEqual(len(listed), 3)
        self.new.delete_objects(Bucket=bucket, Delete={"Objects": [{"Key": entry["Key"]} for entry in listed]})
        proxy.clear()
        self.start("--bucket", bucket, "--wait")
        self.assertEqual(self.status()["copied"]["versions"], 3)


class Waits(JobCase):
    def test_pause_rate_and_hold(self):
        bucket = self.filled(count=4, size=MIB)
        self.start("--bucket", bucket, "--rate", "4KiB")
        self.wait_for_status("the source is counted", lambda status: status.get("total", {}).get("bytes") == 4 * MIB)
        self.assertEqual(self.cluster.dstnode("hold", "set").returncode, 0)
        self.waits_for("on hold")
        self.migrate("resume", "--rate", "unlimited")
        self.migrate("pause")
        self.assertEqual(self.cluster.dstnode("hold", "release").returncode, 0)
        self.assert_same(bucket)
        self.assertEqual(self.status()["copied"]["versions"], 0)
        self.migrate("resume")
        self.wait_for_status("all is copied", lambda status: status["copied"]["versions"] == 4)

    def test_a_revoked_key_is_replaced_without_adding_buckets(self):
        bucket, _ = self.filled(), self.filled("unselected")
        key = {"SOURCE_ACCESS_KEY": "mover", "SOURCE_SECRET_KEY": secrets.token_hex(16)}
        self.source.mc("admin", "user", "add", "source", *key.values())
        self.source.mc("admin", "policy", "attach", "source", "readwrite", "--user", "mover")
        self.start("--bucket", bucket, "--wait", **key)
        self.source.mc("admin", "user", "remove", "source", "mover")
        self.migrate("finish", "--accept-failures", code=2)
        self.assertIn("SOURCE_ACCESS_KEY", self.start(code=1, **key).stderr)
        self.start("--wait")
        self.assertEqual([entry["name"] for entry in self.status()["buckets"]], [bucket])

    def test_an_outage_fails_nothing(self):
        bucket = self.filled()
        self.start("--bucket", bucket, "--wait", "--interval", "1s")
        self.source.kill()
        self.assertEqual(self.waits_for("unavailable")["failures"], 0)
        self.source.start()
        self.old.put_object(Bucket=bucket, Key="later", Body=b"later")
        self.wait_for_status("it goes on", lambda status: status["copied"]["versions"] == 4)
        self.finish(bucket)

    def test_an_unavailable_bucket_blocks_no_other(self):
        broken, healthy, proxy = self.filled("broken"), self.filled("healthy"), self.proxy()
        self.start("--bucket", broken, "--bucket", healthy, "--wait", url=proxy.url)
        proxy.fail("/broken", 500, "InternalError")
        self.old.put_object(Bucket=healthy, Key="later", Body=b"later")
        self.migrate("finish", "--accept-failures", code=2)
        self.assertEqual(["problem" in bucket for bucket in self.status()["buckets"]], [True, False])
        self.assertEqual(self.status()["copied"]["versions"], 7)
        self.source.mc("rb", "--force", "source/broken")
        proxy.clear()
        self.migrate("finish", "--accept-failures")
        self.assertEqual(self.new.list_objects_v2(Bucket=broken)["KeyCount"], 3)
        self.assert_same(healthy)

    def test_the_url_changes_only_to_the_same_store(self):
        bucket, proxy, other = self.filled(), self.proxy(), self.make_source()
        self.addCleanup(other.close)
        self.start("--bucket", bucket, "--wait", url=proxy.url)
        proxy.target = self.cluster.endpoint
        self.assertIn("this cluster", self.migrate("finish", "--accept-failures", code=2).stdout)
        other.start()
        self.assertIn("Another migration is running", self.start(url=other.url, code=1, **other.credentials).stderr)
        other.client().create_bucket(Bucket=bucket)
        self.assertIn("Another migration is running", self.start(url=other.url, code=1, **other.credentials).stderr)
        self.old.put_object(Bucket=bucket, Key="later", Body=b"later")
        self.start()
        self.finish(bucket)


class ChangingSource(JobCase):
    def test_buckets_appear_vanish_and_are_replaced(self):
        def has_problem(text):
            self.wait_for_status(text, lambda status: text in status["buckets"][0].get("problem", ""))

        bucket = self.filled("first")
        expected = record(self.old, bucket)
        self.start("--wait", "--interval", "1s")
        self.migrate("pause")
        self.source.mc("rb", "--force", "source/first")
        self.filled("second")
        self.migrate("resume")
        has_problem("first")
        self.wait_for_status("the new bucket joins", lambda status: status["copied"]["versions"] == 6)
        self.source_bucket(bucket)
        has_problem("replaced")
        self.assertEqual(len(self.new.get_object(Bucket=bucket, Key="k00")["Body"].read()), 100)
        self.migrate("finish", code=2)
        self.migrate("finish", "--accept-failures")
        self.assert_same(bucket, expected)
        self.assert_same("second")


class Gateways(JobCase):
    @classmethod
    def make_cluster(cls):
        return Cluster("migration-job", coordinators=1, storage=1, REPLICATION_FACTOR=1)

    def holder(self):
        """The job's gateway, and the number of the other."""
        name = self.wait_for_status("a gateway has the lease", lambda status: "gateway" in status)["gateway"]
        return self.cluster.node(name), int(name == "g1")

    def test_a_takeover_continues_the_pass(self):
        bucket, proxy = self.filled(count=20), self.proxy()
        proxy.stall(f"/{bucket}/k10", times=1)
        self.start("--bucket", bucket, "--concurrency", 1, url=proxy.url)
        self.wait_for_status("half is copied", lambda status: status["buckets"][0]["compared"]["versions"] == 10)
        node, other = self.holder()
        node.pause()
        status = self.wait_for_status("the pass ends", lambda status: "lastPass" in status, gateway=other)
        self.assertEqual((status["lastPass"]["number"], status["total"]["versions"]), (1, 20))
        self.migrate("finish", gateway=other)
        proxy.clear()
        node.resume()
        self.cluster.wait_ready()
        self.assert_same(bucket)
        self.assertEqual(self.status()["state"], "finished")

    def test_start_and_finish_outlast_a_crash(self):
        buckets, proxy = [self.filled(f"crash-{number}", versioned=True) for number in range(3)], self.proxy()

        def crash(fault):
            wait_until("the job is held up", lambda: fault.hits)
            self.cluster.kill_all()
            fault.end()
            self.cluster.start()

        # With --bucket, only the job lists the source's buckets.
        fault = proxy.stall(r"^GET /(\?|$)")
        self.start(*(f"--bucket={name}" for name in buckets), "--wait", "--timeout", "1s", url=proxy.url, code=1)
        crash(fault)
        self.wait_for_status("a pass ends", lambda status: "lastPass" in status)
        fault = proxy.stall("/crash-1")
        self.migrate("finish", "--timeout", "1s", code=1)
        crash(fault)
        self.wait_for_status("it finishes", lambda status: status["state"] == "finished")
        for bucket in buckets:
            self.assert_same(bucket)

    def test_the_key_outlives_the_cluster_secret(self):
        bucket = self.filled()
        self.start("--bucket", bucket)
        old, new = self.cluster.nodes[0].environment["CLUSTER_SECRET"], secrets.token_hex(32)
        for value, count in [(f"{new},{old}", 1), (new, 0)]:
            self.cluster.kill_all()
            for node in self.cluster.nodes:
                node.environment["CLUSTER_SECRET"] = value
            self.cluster.start()
            done = self.cluster.dstnode("key", "reseal")
            self.assertEqual((done.returncode, done.stdout), (0, f"{count} re-encrypted\n"))
        self.finish(bucket)


class Restore(JobCase):
    def test_a_backup_with_data_warns_until_the_migration_is_finished(self):
        def back_up():
            done = self.cluster.dstnode("backup", "create", "--with-data", "--to", self.cluster.directory / "complete")
            self.assertEqual(done.returncode, 0, done.stderr)
            return done.stderr

        self.start("--bucket", self.filled(), "--wait", "--interval", "1h")
        self.assertIn("lacks the objects that are only at its source", back_up())
        self.finish()
        self.assertNotIn("migration", back_up())

    def test_a_restored_migration_waits_for_the_release_of_the_hold(self):
        bucket, node, backups = self.filled(), self.cluster.nodes[0], str(self.cluster.directory / "backups")
        self.start("--bucket", bucket, "--wait", "--interval", "1h")
        self.assertEqual(self.cluster.dstnode("backup", "create", "--to", backups).returncode, 0)
        self.old.put_object(Bucket=bucket, Key="later", Body=b"later")
        self.finish()
        node.kill()
        shutil.rmtree(node.data / "coordinator")
        restore = [DSTNODE, "restore", "--from", backups, "--yes"]
        subprocess.run(restore, env={**os.environ, **node.environment}, capture_output=True, check=True)
        self.cluster.start()
        self.assertEqual(self.waits_for("on hold")["copied"]["versions"], 3)
        self.assertEqual(self.cluster.dstnode("hold", "release").returncode, 0)
        self.wait_for_status("a new pass runs", lambda status: status["copied"]["versions"] == 4)
        self.finish(bucket)


class FullCluster(JobCase):
    @classmethod
    def make_cluster(cls):
        return Cluster("migration-full", coordinators=1, storage=1, gateways=1, capacity="200MiB", REPLICATION_FACTOR=1)

    def test_it_waits_and_a_new_one_is_refused(self):
        self.start("--bucket", self.filled(count=28, size=8 * MIB), "--concurrency", 2)
        self.assertEqual(self.waits_for("The cluster is full")["failures"], 0)
        self.migrate("cancel", "--yes")
        more, s3 = self.filled("more"), self.cluster.s3(attempts=1)
        s3.create_bucket(Bucket="filler")

        def is_full():
            """Cancelled copies leave some space, and gateways learn of a full node by its next heartbeat."""
            with contextlib.suppress(ClientError):
                s3.put_object(Bucket="filler", Key=secrets.token_hex(8), Body=bytes(MIB))
                return False
            done = self.start("--bucket", more, "--dry-run", code=None)
            return "The cluster is full" in done.stdout + done.stderr

        wait_until("the last space is used", is_full)
        self.assertIn("The cluster is full", self.start("--bucket", more, code=1).stderr)
