"""`dstnode target`, `notification` and `replication`, and what status and metrics show of them."""

import json
import re
import secrets

import pytest
from botocore.exceptions import ClientError

from cluster import Cluster, wait_until
from cluster_case import ClusterCase
from event_receivers import Webhook
from exposition import Scrape
from ports import free_ports
from raw_s3 import RawS3
from sqlite_files import wait_for_checksums
from targets import add_target, delivery_status, run, subscribe

TOKEN = "t0ken-of-the-test"


class TargetCase(ClusterCase):
    @classmethod
    def make_cluster(cls):
        return Cluster(cls.__name__.lower(), 1, 1, 1, REPLICATION_FACTOR=1, METADATA_RANGES=2)

    def setUp(self):
        self.s3, self.gateway = self.cluster.s3(), self.cluster.node("g1")
        self.hook = self.enterContext(Webhook())

    def cli(self, line, code=0, **options):
        done = run(self.cluster, *line.split(), code=code, **options)
        self.assertNotIn(TOKEN, done.stdout + done.stderr)
        return done.stdout + (done.stderr if code else "")

    def show(self, line, **options):
        return json.loads(self.cli(line + " --json", **options))

    def follow(self, name, *flags):
        """A target, and a bucket of the same name that notifies it."""
        target = add_target(self.cluster, name, "webhook", self.hook.url, *flags, secrets={"token": TOKEN})
        subscribe(self.s3, self.bucket(name), target["arn"])

    def problems(self, name):
        return "\n".join(text for text in self.cluster.status()["problems"] if text.startswith(f"target {name} "))


class Targets(TargetCase):
    def test_definition(self):
        """an update keeps the rest, and no secret is shown again, logged or stored in the clear"""
        self.cli("account create shop")
        added = add_target(self.cluster, "orders", "webhook", self.hook.url, "--account", "shop",
                           options={"timeout": "9s", "concurrency": 2}, secrets={"token": TOKEN})
        self.assertEqual(added["arn"], "arn:dstorage:sqs::orders:webhook")
        first = added.pop("signingSecret")
        self.assertIn("exists already", self.cli(f"target add orders --type webhook --url {self.hook.url}", 1))
        self.cli("target update orders --queue-limit 1MiB --unset timeout")
        shown = self.show("target show orders")
        self.assertEqual(shown.pop("status")["state"], "unused")
        self.assertEqual(shown, {**added, "queueLimitBytes": 1 << 20, "options": {"concurrency": "2"}})
        self.assertRegex(self.cli("target list"), r"orders +webhook +unused +0 +dstorage,shop")
        second = self.show("target update orders --unset signing-secret")["signingSecret"]
        self.assertNotEqual(first, second)
        self.cli("target test orders")
        self.hook.stop()
        self.assertIn("fails", self.cli("target test orders", 2))
        self.cli("target update orders --account dstorage")
        self.cli("target remove orders")
        self.assertIn("no target 'orders'", self.cli("target show orders", 1))
        self.gateway.wait_for_log("Admin DELETE /targets/{id}")
        wait_for_checksums(self.cluster)
        files = [self.gateway.log, *self.cluster.node("c1").data.rglob("*.sqlite*")]
        self.assertGreater(len(files), 1)
        stored = b"".join(path.read_bytes() for path in files)
        self.assertEqual([text for text in (TOKEN, first, second) if text.encode() in stored], [])

    def test_a_new_url_does_not_get_the_secrets_unasked(self):
        self.follow("moved")
        other = self.enterContext(Webhook())
        self.assertIn("--keep-secrets", self.cli(f"target update moved --url {other.url}", 1))
        self.assertEqual(other.requests, [])
        self.cli(f"target update moved --url {other.url} --keep-secrets")
        self.assertEqual(other.requests[0].headers["authorization"], f"Bearer {TOKEN}")
        self.cli(f"target update moved --url {self.hook.url}", secrets={"token": "another"})

    def test_bad_input_stores_nothing(self):
        add = f"target add bad --type webhook --url {self.hook.url}"
        for line, code, message in [
            (add.replace("bad", "a:b"), 1, "target's name"),
            (add.replace("//", f"//me:{TOKEN}@"), 1, "must not contain credentials"),
            (add.replace(self.hook.url, f"http://127.0.0.1:{free_ports(1)[0]}"), 1, "--no-check"),
            (f"{add} --no-check --option token={TOKEN}", 1, "token"),
            (f"{add} --account nobody", 1, "no account 'nobody'"),
            (f"{add} --bandwidth 1MiB", 1, "Only an s3 target"),
            (f"{add} --queue-limit 1KiB", 1, "from 16 KiB to 4 GiB"),
            (f"{add} --secret-env token={TOKEN}", 1, "is empty"),
            (f"{add} --secret-file token={TOKEN}", 1, "--secret-file token"),
            (f"{add} --option a=1 --option a=2", 64, "twice"),
            (f"{add} --option a={'x' * 40_000}", 1, "exceeds"),
            ("target pause bad", 1, "no target 'bad'"),
            ("notification retry --target bad", 1, "no notification target"),
            ("replication status absent", 1, "NoSuchBucket"),
            ("replication resync", 64, "give a bucket"),
        ]:
            with self.subTest(line[:120]):
                self.assertIn(message, self.cli(line, code))
        raw = RawS3(self.cluster.endpoint, self.cluster.access_key, self.cluster.secret_key)
        self.assertEqual(raw.request("POST", "/-/admin/v1/notifications/clear?bucket=one").status, 400)

    @pytest.mark.core("clear")
    def test_pause_gap_and_clear(self):
        self.follow("small", "--queue-limit", "16KiB")
        self.cli("target pause small")
        for number in range(24):
            self.s3.put_object(Bucket="small", Key=f"{number:01000}")
        total = delivery_status(self.cluster, "notification", "small")["total"]
        self.assertEqual(total["backlog"] + total["gap"], 24)
        self.assertRegex(self.problems("small"), rf"of its queue limit.*\n.*\({total['gap']} dropped")
        self.assertIn(f"notification target small: paused, backlog {total['backlog']}", self.cli("status", 2))
        self.assertIn("is paused", self.cli("notification wait small", 1))
        wait_until("the metric", lambda: Scrape(self.gateway).values("dst_target_gap_changes", target="small")
                   == [total["gap"]])
        self.cli("target resume small")
        self.assertEqual(self.show("notification wait small", code=None)["total"]["delivered"], total["backlog"])
        self.assertIn("--yes", self.cli("notification clear small", 1))
        self.cli("notification wait small", 2)
        self.cli("notification clear --target small --yes")
        self.cli("notification wait small")
        self.assertEqual(self.problems("small"), "")

    def test_failures_and_retry(self):
        self.follow("picky")
        self.hook.status = 413
        self.s3.put_object(Bucket="picky", Key="red\x1b[31m")
        self.cli("notification wait picky", 2)
        self.assertIn("1 failed", self.problems("picky"))
        [failure] = self.show("notification failures picky")["failures"]
        self.assertEqual((failure["key"], failure["change"]), ("red\x1b[31m", "put"))
        self.assertRegex(self.cli("notification failures --target picky"), r"picky/red\\u.* put .*413")
        self.hook.status = 200
        self.assertIn("1 queued again", self.cli("notification retry picky"))
        self.assertEqual(self.show("notification wait picky")["total"]["delivered"], 1)

    @pytest.mark.core("target-remove")
    def test_removal(self):
        self.follow("used")
        self.assertIn("configuration of used", self.cli("target remove used --force", 1))
        self.cli("target pause used")
        self.s3.put_object(Bucket="used", Key="k")
        self.s3.delete_object(Bucket="used", Key="k")
        self.s3.delete_bucket(Bucket="used")
        wait_until("the queue closes", lambda: "used (deleted)" in self.cli("notification status used"))
        self.assertIn("--force", self.cli("target remove used", 1))
        self.cli("target remove used --force")
        self.assertEqual(self.problems("used"), "")
        self.assertRaises(ClientError, subscribe, self.s3, self.bucket(), "arn:dstorage:sqs::used:webhook")

    def test_resync_and_wait(self):
        key = {"access-key": self.cluster.access_key, "secret-key": self.cluster.secret_key}
        arn = add_target(self.cluster, "site", "s3", self.cluster.endpoint, "--bandwidth", "9MiB/s", secrets=key)["arn"]
        for name in ("here", "there"):
            self.s3.put_bucket_versioning(Bucket=self.bucket(name), VersioningConfiguration={"Status": "Enabled"})
        self.s3.put_object(Bucket="here", Key="old", Body=b"old")
        self.assertIn("nothing to wait for", self.cli("replication wait here", 1))
        rule = {"Status": "Enabled", "Prefix": "", "Destination": {"Bucket": arn.replace("BUCKET", "there")}}
        self.s3.put_bucket_replication(Bucket="here", ReplicationConfiguration={"Role": "", "Rules": [rule]})
        self.cli("target pause site")
        self.cli("replication resync here")
        self.assertRegex(self.cli("replication wait", 1), r"here +site:there .* resync")
        self.cli("target resume site")
        self.assertIn("lastResyncMilliseconds", self.show("replication wait --target site")["queues"][0])
        self.assertEqual(self.s3.get_object(Bucket="there", Key="old")["Body"].read(), b"old")


class Outages(TargetCase):
    def test_a_failing_target_is_a_problem_until_it_returns(self):
        self.follow("down")
        self.hook.stop()
        self.s3.put_object(Bucket="down", Key="k")
        self.assertIn("still wait", self.cli("notification wait down --timeout 100ms", 1))
        wait_until("the problem", lambda: re.search("failing for .* backlog of 1", self.problems("down")), pause=1)
        wait_until("the metric", lambda: Scrape(self.gateway).values("dst_target_failing", target="down") == [1])
        self.hook.start()
        self.cli("notification wait down")
        self.assertEqual(self.problems("down"), "")

    def restart(self, secret):
        self.cluster.kill_all()
        for node in self.cluster.nodes:
            node.environment["CLUSTER_SECRET"] = secret
        self.cluster.start()

    def test_reseal(self):
        """secrets survive a rotation with `key reseal`, and can be replaced after one without"""
        self.follow("sealed")
        old, new = self.gateway.environment["CLUSTER_SECRET"], secrets.token_hex(32)
        self.restart(f"{new},{old}")
        self.assertRegex(self.cli("key reseal"), "^[12] re-encrypted")
        self.assertEqual(self.cli("key reseal"), "0 re-encrypted\n")
        self.restart(new)
        self.cli("target test sealed")
        self.restart(f"{old},{new}")
        self.restart(old)
        self.assertIn("target sealed", self.cli("key reseal", 1))
        self.assertIn("another CLUSTER_SECRET", self.cli("target show sealed"))
        self.assertIn("signingSecret", self.show("target update sealed", secrets={"token": TOKEN}))
        self.cli("target test sealed")
