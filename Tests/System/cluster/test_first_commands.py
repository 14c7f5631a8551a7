"""The log of a first start, and the commands that a new operator types or mistypes."""

import json
import os
import re

from all_in_one import AllInOneCluster
from cluster import s3_client, wait_until
from cluster_case import ClusterCase

LIBRARY_TEXT = r"\bNIO|Swift|Foundation|Error Domain|errno:|Optional\(|Failure\(|Error\("


class FirstCommands(ClusterCase):
    @classmethod
    def make_cluster(cls):
        return AllInOneCluster("first-commands", DEFAULT_BUCKETS="uploads")

    def command(self, *arguments, code=0, **variables):
        done = self.cluster.dstnode(*arguments, **variables)
        self.assertEqual(done.returncode, code, done.stdout + done.stderr)
        self.assertNotRegex(done.stderr, LIBRARY_TEXT)
        return done

    def owners(self):
        return {one["name"]: one["owner"] for one in json.loads(self.command("bucket", "ls", "--json").stdout)["buckets"]}

    def test_a_new_node_logs_its_addresses_and_no_upgrade(self):
        node = self.cluster.nodes[0]
        line = wait_until("the node logs that it is ready", lambda: re.search(r".*\bready\b.*", node.tail(1000)))[0]
        self.assertIn(f"http://{node.address}/-/console/", line)
        wait_until("the formats are current", lambda: "checksums" not in self.command("status").stdout)
        self.assertNotRegex(node.tail(1000), "page checksums added|feature version raised")

    def test_an_unreachable_seed_is_explained_in_words(self):
        node = self.cluster.join("s9", role="storage", SEED_NODES="127.0.0.1:1", CAPACITY_GB="1").start()
        self.addCleanup(self.cluster.nodes.remove, node)
        self.addCleanup(node.kill)
        node.wait_for_log("waiting for a cluster to join: 127.0.0.1:1: unreachable (connection refused)")
        self.assertNotRegex(node.tail(1000), LIBRARY_TEXT)

    def test_a_misspelt_command_gets_a_suggestion(self):
        for words, advice in [
            ("stauts", "`dstnode status`"), ("bucket lsit", "`dstnode bucket list`"), ("help bakup", "`dstnode backup`"),
            ("iam user craete x", "`dstnode iam user create`"), ("ls", "`dstnode bucket list`"), ("key frobnicate", "create, list,"),
        ]:
            self.assertIn(advice, self.command(*words.split(), code=64).stderr)

    def test_synonyms(self):
        self.command("account", "add", "ls")
        self.assertRegex(self.command("account", "ls").stdout, r"(?m)^ls ")
        self.command("key", "rm", json.loads(self.command("key", "add", "--account", "ls", "--json").stdout)["id"])
        self.command("account", "rm", "ls")

    def test_buckets_are_created_and_deleted(self):
        s3 = self.cluster.s3()
        self.command("bucket", "create", "plain")
        self.assertIn("exists already", self.command("bucket", "create", "plain", "--versioning", code=1).stderr)
        self.assertNotIn("Status", s3.get_bucket_versioning(Bucket="plain"))
        self.command("bucket", "add", "versioned", "--versioning")
        self.assertEqual(s3.get_bucket_versioning(Bucket="versioned")["Status"], "Enabled")
        self.command("bucket", "create", "locked", "--object-lock")
        self.assertTrue(s3.get_object_lock_configuration(Bucket="locked"))
        self.command("bucket", "create", "plain/key", code=64)

        s3.put_object(Bucket="plain", Key="key", Body=b"x")
        self.assertIn("BucketNotEmpty", self.command("bucket", "delete", "plain", code=1).stderr)
        s3.delete_object(Bucket="plain", Key="key")
        self.command("bucket", "rm", "plain")
        self.assertNotIn("plain", self.owners())

    def test_a_bucket_for_another_account(self):
        self.command("bucket", "create", "theirs", "--account", "tenant", code=1)
        self.assertNotIn("tenant", self.command("account", "list").stdout)
        self.command("account", "create", "tenant")
        self.command("bucket", "create", "theirs", "--account", "tenant", "--versioning")
        self.command("bucket", "create", "uploads", "--account", "tenant", code=1)
        self.assertEqual((self.owners()["theirs"], self.owners()["uploads"]), ("tenant", "dstorage"))
        self.assertIn("a key of its account", self.command("bucket", "delete", "theirs", code=1).stderr)

        key = json.loads(self.command("key", "create", "--account", "tenant", "--json").stdout)
        own = {"AWS_ACCESS_KEY_ID": key["id"], "AWS_SECRET_ACCESS_KEY": key["secret"]}
        self.command("bucket", "create", "gift", "--account", "dstorage", code=1, **own)
        self.command("bucket", "delete", "theirs", **own)

    def test_key_create_warns_exactly_if_the_key_cannot_write(self):
        self.command("account", "create", "app")
        self.command("iam", "user", "create", "nobody")
        self.command("iam", "user", "create", "reader", "--policy", "readonly")
        for flags, warning in [
            ("--bucket uploads", ""),
            ("--bucket uploads --prefix logs/", ""),
            ("--bucket uplaods", "there is no bucket uplaods"),
            ("--bucket uploads --account app", "belongs to the account dstorage"),
            ("--bucket uploads --iam-user reader", "cannot write in bucket uploads"),
            ("--iam-user nobody", "has no policy"),
        ]:
            with self.subTest(flags):
                done = self.command("key", "create", "--json", *flags.split())
                self.assertTrue(warning in done.stderr if warning else not done.stderr, done.stderr)
                key = json.loads(done.stdout)
                s3 = s3_client(self.cluster.endpoint, key["id"], key["secret"])
                if warning:
                    self.assertRaises(s3.exceptions.ClientError, s3.put_object, Bucket="uploads", Key="logs/a", Body=b"")
                else:
                    s3.put_object(Bucket="uploads", Key="logs/a", Body=b"")

    def test_a_second_bucket_is_not_dropped(self):
        self.assertIn("--policy", self.command("key", "create", "--bucket", "uploads", "--bucket", "other", code=64).stderr)

    def test_a_missing_file_is_explained_in_words(self):
        missing = os.path.join(self.cluster.nodes[0].data, "missing")
        self.assertIn(missing, self.command("key", "create", "--policy", missing, code=1).stderr)
        self.assertIn(missing, self.command("backup", "verify", "/", "--encryption-key-file", missing, code=1).stderr)

    def test_the_help_of_start_is_grouped(self):
        sections = dict(re.findall(r"(?m)^([A-Z][A-Z0-9, ]+):\n((?:  .*\n)+)", self.command("start", "--help").stdout))
        self.assertIn("--backup-target", sections["BACKUP"])
        self.assertIn("--tls-cert-file", sections["HTTPS, CONSOLE AND METRICS"])
        self.assertEqual(re.findall(r"(?m)^  (?:-h, )?(--[\w-]+)", sections["OPTIONS"]), ["--config", "--version", "--help"])
