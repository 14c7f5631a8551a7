"""The previous release (DSTNODE_PREVIOUS) and the current binary (DSTNODE) in one cluster.

The features of the previous release work at every step.
"""

import json
import os
import secrets
import subprocess
import time
import unittest

from botocore.exceptions import BotoCoreError, ClientError

import features_v3
import features_v4
import stored_v4
import stored_v5
from all_in_one import AllInOneCluster
from cluster import DSTNODE, Cluster, http_get, wait_until
from content import KIB, MIB, content
from event_receivers import Webhook
from fragments import coded_chunks, inspect, is_coded
from key_rotation import rotate_encryption_key
from minio_rights import send
from raft_files import catch_up_by_snapshot, make_leader
from takeover_case import contents, put_all
from targets import add_target, subscribe
from test_release_fixture import FixtureCase
from undo_case import instant, undo
from writers import Writers, verify

NEW = DSTNODE
OLD = os.environ["DSTNODE_PREVIOUS"]
OLD_RELEASE = subprocess.check_output([OLD, "--version"], text=True).strip()
OLD_FEATURES, NEW_FEATURES = 6, 7
FINALIZE_AFTER = 3600
OLD_OBJECT, OLD_BODY = {"Bucket": "versions", "Key": "old"}, bytes(range(256)) * 100


class UpgradeCase(unittest.TestCase):
    def start(self, name, **settings):
        """A cluster of the previous release, with one data range."""
        self.cluster = Cluster(name, storage=3, METADATA_RANGES=1, **features_v3.SETTINGS, **settings)
        self.has_passed = False
        self.addCleanup(lambda: self.cluster.close(keep=not self.has_passed))
        self.loads = []
        for node in self.cluster.nodes:
            node.command = [OLD, "start"]
        self.cluster.start()
        self.wait_healthy()

    def wait_healthy(self):
        wait_until("the cluster is healthy", lambda: self.cluster.status_code() == 0, 120, 0.3)

    def load(self, bucket):
        self.cluster.s3().create_bucket(Bucket=bucket)
        self.loads.append(
            Writers(self.cluster, bucket, count=3, large=False, overwrite=True, delete=True,
                    pause_seconds=0.1)
        )
        return self.loads[-1]

    def verify_all(self):
        for number, writers in enumerate(self.loads):
            verify(self, self.cluster, writers, gateway=number % len(self.cluster.endpoints))

    def restart(self, node, binary):
        node.terminate()
        node.command = [binary, "start"]
        self.cluster.wait_ready([node.start()], seconds=120)

    def roll(self, nodes, binary, writers):
        """One node at a time; writes are acknowledged in every mixture."""
        for node in nodes:
            if node.command[0] != binary:
                self.restart(node, binary)
                writers.wait_for(6)
        self.wait_healthy()

    def upgrade_status(self):
        """Through the last gateway, which the tests upgrade first."""

        def ask():
            answer = self.cluster.dstnode("upgrade", "status", "--json", gateway=-1)
            assert answer.returncode == 0, answer.stderr
            return json.loads(answer.stdout)

        return wait_until("the upgrade status", ask)

    def wait_blockers(self, names):
        wait_until(f"blockers {names}", lambda: self.upgrade_status()["blockers"] == sorted(names))


class RollingUpgrade(UpgradeCase):
    def succeed(self, *command, binary=OLD, gateway=0):
        """Runs a command, by default with the previous release's CLI, and returns its output."""
        key = self.cluster.node("g1").environment["ENCRYPTION_KEY"]
        done = subprocess.run(
            [binary, *command], env={**self.cluster.client_environment(gateway), "ENCRYPTION_KEY": key},
            capture_output=True, text=True, timeout=180, check=False,
        )
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
        return done.stdout

    def assert_not_finalized(self, text):
        answer = self.cluster.dstnode("upgrade", "finalize", gateway=-1)
        self.assertEqual(answer.returncode, 1, answer.stdout + answer.stderr)
        self.assertIn(text, answer.stderr)

    def write_features(self):
        """Returns the check of the queues, through the gateway that is upgraded first."""
        cluster = self.cluster
        record = features_v3.write(cluster, self.succeed)
        self.checks = [features_v3.Check(self, cluster, record, gateway) for gateway in (0, 1)]
        record = stored_v4.write(cluster, self.succeed, "2+1", MIB + 1)
        wait_until("a coded chunk", lambda: coded_chunks(inspect(cluster)), pause=0.5)
        self.checks += [stored_v4.Check(self, cluster, record, gateway) for gateway in (0, 1)]
        self.small_chunks = {}
        cluster.s3().create_bucket(Bucket="small")
        self.succeed("erasure", "set", "2+1", "--bucket", "small")
        self.check_small_chunks()
        return self.checks[-1]

    def check_features(self):
        """Through both gateways."""
        for check in self.checks:
            check.run()
        for endpoint in self.cluster.endpoints:
            key, path = (self.cluster.access_key, self.cluster.secret_key), "/minio/admin/v3/update-group-members"
            status, text = send(endpoint, key, "PUT", path, body=b'{"group":"of-mc"}')
            self.assertEqual(status, 200, text)
        self.check_small_chunks()

    def check_small_chunks(self):
        """Each gateway adds a small coded chunk with a storage class, and reads those of all earlier mixtures."""
        for gateway in (0, 1):
            key = f"small-{len(self.small_chunks)}"
            self.small_chunks[key] = content(key, 200 * KIB)
            self.cluster.s3(gateway).put_object(
                Bucket="small", Key=key, Body=self.small_chunks[key], StorageClass="STANDARD_IA"
            )

        def are_coded():
            objects = inspect(self.cluster).objects()
            return all(list(map(is_coded, objects.get(key, ()))) == [True] for key in self.small_chunks)

        wait_until("the small chunks are coded", are_coded, 120, 0.5)
        for s3 in map(self.cluster.s3, (0, 1)):
            for key, body in self.small_chunks.items():
                got = s3.get_object(Bucket="small", Key=key)
                self.assertTrue((got["StorageClass"], got["Body"].read()) == ("STANDARD_IA", body), key)

    def check_event_format(self):
        """Of a rule that a new gateway has put."""
        s3 = self.cluster.s3(gateway=-1)
        with Webhook() as hook:
            name = f"format-{hook.port}"
            s3.create_bucket(Bucket=name)
            subscribe(s3, name, add_target(self.cluster, name, hook.type, hook.url, gateway=-1)["arn"])
            s3.put_object(Bucket=name, Key="k")
            event = wait_until("the event", hook.events)[0]["Records"][0]["s3"]["object"]
            s3.put_bucket_notification_configuration(Bucket=name, NotificationConfiguration={})
            self.succeed("target", "remove", name, binary=NEW, gateway=-1)
        self.assertEqual(("contentType" in event, int(event["sequencer"][:16], 16) > 0), (True, True))

    def check_unfinalized(self):
        """A new gateway offers the features of the previous release."""
        self.check_features()
        features_v4.assert_accepted(self, self.cluster)
        self.check_event_format()
        for command in (("hold", "set"), ("hold", "release"), ("fsck",)):
            self.succeed(*command, gateway=-1)
        # After a rollback, the previous release may have to read this backup.
        target = str(self.cluster.directory / "backups")
        self.succeed("backup", "create", "--to", target, "--with-data", binary=NEW, gateway=-1)
        self.assertIn("every block", self.succeed("backup", "verify", target))

    def test_forward_back_and_forward(self):
        """under load: forward with snapshots both ways, back, forward, finalize, old nodes refused"""
        self.start("upgrade", UPGRADE_FINALIZE_AFTER="off")
        cluster = self.cluster
        c1, c2, c3 = cluster.of("coordinator")
        cluster.s3().create_bucket(Bucket="versions")
        cluster.s3().put_object(**OLD_OBJECT, Body=OLD_BODY)
        queues = self.write_features()
        with self.load("forward") as writers:
            self.roll([cluster.node("g2")], NEW, writers)
            self.check_old_leader()
            self.check_wrong_key_refused(cluster.node("g2"), writers)
            self.catch_up_by_snapshot(c1, NEW, "old-to-new")
        self.verify_from(c1)
        with self.load("forward-2") as writers:
            self.roll([c2], NEW, writers)
            self.catch_up_by_snapshot(c3, OLD, "new-to-old")
        self.verify_from(c3)
        with self.load("back-and-forward") as writers:
            self.roll(cluster.nodes, NEW, writers)
            self.check_pending()
            self.roll(reversed(cluster.nodes), OLD, writers)
            self.assertEqual({node["version"] for node in cluster.status()["nodes"]}, {OLD_RELEASE})
            self.check_features()
            queues.deliver_events("early")
            self.roll([node for node in cluster.nodes if node.name != "s2"], NEW, writers)
            self.wait_blockers(["s2"])
            self.assert_not_finalized(f"feature version {NEW_FEATURES}: s2.")
            self.check_features()
            self.roll(cluster.nodes, NEW, writers)
            self.finalize()
            self.check_features()
            queues.deliver_events("late")
            queues.replicate(needs_review=False)
            features_v4.assert_accepted(self, cluster)
            self.check_event_format()
            features_v3.check_null_version(self, cluster.s3(), OLD_OBJECT, OLD_BODY)
            writers.wait_for(10)
            self.check_old_gateway_refused(cluster.node("g2"))
            for name in ("s3", "c3"):
                self.check_refused(cluster.node(name))
            writers.wait_for(10)
        self.wait_healthy()
        self.verify_all()
        self.has_passed = True

    def check_old_leader(self):
        old = [node.name for node in self.cluster.nodes if node.name != "g2"]
        self.wait_blockers(old)
        # A gateway counts as stopped until its next heartbeat.
        wait_until("two binaries", lambda: len(self.upgrade_status()["binaries"]) == 2)
        status = self.upgrade_status()
        self.assertEqual(status["activeFeatureVersion"], OLD_FEATURES)
        self.assertEqual(status["targetFeatureVersion"], NEW_FEATURES)
        self.assertEqual([binary["nodes"] for binary in status["binaries"]], [sorted(old), ["g2"]])
        self.assert_not_finalized("c1, c2, c3, g1, s1, s2, s3")
        self.check_unfinalized()
        old_cli = subprocess.run(
            [OLD, "status"], env=self.cluster.client_environment(-1), capture_output=True, text=True,
            timeout=60, check=False,
        )
        self.assertIn("partitions: ", old_cli.stdout, old_cli.stderr)

    def check_wrong_key_refused(self, gateway, writers):
        writers.wait_for(6)
        key = gateway.environment["ENCRYPTION_KEY"]
        gateway.terminate()
        gateway.environment["ENCRYPTION_KEY"] = secrets.token_hex(32)
        gateway.start()
        wait_until("the refusal", lambda: "not the cluster's" in http_get(gateway.address, "/ready")[1])
        gateway.environment["ENCRYPTION_KEY"] = key
        self.restart(gateway, NEW)

    def check_pending(self):
        self.wait_blockers([])
        status = self.upgrade_status()
        self.assertEqual(status["activeFeatureVersion"], OLD_FEATURES)
        self.assertNotIn("finalizeAtMilliseconds", status)
        self.assertIn("can still be put back", self.cluster.dstnode("upgrade", "status").stdout)
        report = self.cluster.dstnode("status").stdout
        self.assertIn(f"upgrade to feature version {NEW_FEATURES} is pending", report)
        self.check_unfinalized()

    def finalize(self):
        self.wait_blockers([])
        for _ in range(2):
            answer = self.cluster.dstnode("upgrade", "finalize", "--json")
            self.assertEqual(answer.returncode, 0, answer.stderr)
            self.assertEqual(json.loads(answer.stdout)["activeFeatureVersion"], NEW_FEATURES)
        for command in ("set", "release"):
            answer = self.cluster.dstnode("hold", command, gateway=-1)
            self.assertEqual(answer.returncode, 0, answer.stderr)

    def catch_up_by_snapshot(self, follower, binary, bucket):
        """Keeps `follower` down until the others have compacted their logs, then starts `binary`."""
        others = [node for node in self.cluster.of("coordinator") if node is not follower]
        self.assertNotIn(binary, [node.command[0] for node in others])
        follower.terminate()
        # Entries that the follower lacks, in both ranges.
        s3 = self.cluster.s3(gateway=-1, attempts=10)
        s3.create_bucket(Bucket=bucket)
        s3.put_object(Bucket=bucket, Key="missed")
        follower.command = [binary, "start"]
        catch_up_by_snapshot(self.cluster, follower)
        self.wait_healthy()

    def verify_from(self, leader):
        """Reads everything back while `leader` leads."""
        make_leader(self.cluster, leader)
        self.verify_all()
        self.check_features()
        self.cluster.start()
        self.wait_healthy()

    def check_refused(self, node, meanwhile=lambda: None):
        """The previous release exits on this node, and the current one runs there again."""
        node.terminate()
        offset = node.log.stat().st_size
        node.command = [OLD, "start"]
        node.start()

        def has_exited():
            meanwhile()
            return not node.is_running

        wait_until(f"the old binary exits on {node.name}", has_exited, pause=0.01)
        self.assertNotEqual(node.process.returncode, 0)
        self.assertRegex(node.log.read_bytes()[offset:].decode().splitlines()[-1], "(?i)upgrade|newer")
        self.restart(node, NEW)

    def check_old_gateway_refused(self, gateway):
        s3 = self.cluster.s3(gateway=self.cluster.of("gateway").index(gateway), attempts=1)
        outcomes = []

        def request():
            try:
                s3.list_buckets()
                outcomes.append(200)
            except ClientError as error:
                outcomes.append(error.response["ResponseMetadata"]["HTTPStatusCode"])
            except BotoCoreError:
                outcomes.append("no connection")

        self.check_refused(gateway, request)
        self.assertLessEqual(set(outcomes), {503, "no connection"})


class AutomaticFinalization(UpgradeCase):
    def test_automatic_finalization(self):
        """the version rises after UPGRADE_FINALIZE_AFTER, and a rollback restarts that wait"""
        self.start("finalize", gateways=1, UPGRADE_FINALIZE_AFTER=f"{FINALIZE_AFTER}s")
        storage = self.cluster.node("s1")

        def scheduled():
            return self.upgrade_status().get("finalizeAtMilliseconds", 0) / 1000

        with self.load("automatic") as writers:
            self.roll([node for node in self.cluster.nodes if node is not storage], NEW, writers)
            for _ in range(2):
                upgraded = time.time()
                self.restart(storage, NEW)
                due = wait_until("finalization is scheduled", scheduled)
                self.assertGreaterEqual(due, upgraded + FINALIZE_AFTER)
                self.assertLessEqual(due, time.time() + FINALIZE_AFTER)
                self.restart(storage, OLD)
                self.wait_blockers([storage.name])
                self.assertEqual(scheduled(), 0)
            # Both earlier waits would now be over, but the old node still blocks finalization.
            for node in self.cluster.of("coordinator"):
                node.environment["UPGRADE_FINALIZE_AFTER"] = "1s"
                self.restart(node, NEW)
                writers.wait_for(6)
            self.assertTrue(self.upgrade_status()["isPending"])
            self.restart(storage, NEW)
            wait_until("finalization", lambda: not self.upgrade_status()["isPending"], 90, 0.5)
            self.assertEqual(self.upgrade_status()["activeFeatureVersion"], NEW_FEATURES)
            writers.wait_for(10)
        rotate_encryption_key(self.cluster)
        self.verify_all()
        self.has_passed = True


class JoinWithAllRoles(UpgradeCase):
    def test_joins_the_previous_release(self):
        """roles that share a port join the previous release, and stay ready after the upgrade"""
        cluster = self.cluster = Cluster("join-all", 1, 1, 1, REPLICATION_FACTOR=1, METADATA_RANGES=1)
        self.addCleanup(cluster.close)
        old = list(cluster.nodes)
        for node in old:
            node.command = [OLD, "start"]
        cluster.start()
        joining = cluster.add("all", "n2", FORM_CLUSTER="never").start()
        cluster.wait_ready([joining])
        self.assertLessEqual({"n2-storage", "n2-gateway"}, {node["label"] for node in cluster.status()["nodes"]})
        for node in old:
            self.restart(node, NEW)
        wait_until("the upgrade is finalized", lambda: cluster.dstnode("upgrade", "finalize").returncode == 0)
        cluster.wait_ready([joining])


class BelowTheFloor(FixtureCase):
    release = "0.4.0-layers"

    def make_cluster(self, **settings):
        return AllInOneCluster("below-floor", **settings)

    def test_unfinalized_previous_release(self):
        """0.5.0 at feature version 5: a new gateway says why it does not serve, until the leader is upgraded"""
        cluster, (node,) = self.cluster, self.cluster.nodes
        node.command = [OLD, "start"]
        objects = contents(cluster.start(seconds=120).s3(), "fixture")
        gateway = cluster.join("g2", role="gateway").start()
        reason = "the cluster is at feature version 5, and serves nothing until it is at 6"
        wait_until("the reason", lambda: reason in http_get(gateway.address, "/ready")[1])
        with self.assertRaises(ClientError) as raised:
            cluster.s3(gateway=1, attempts=1).list_buckets()
        self.assertEqual(raised.exception.response["ResponseMetadata"]["HTTPStatusCode"], 503)
        node.terminate()
        node.command = [NEW, "start"]
        cluster.start(seconds=120)
        self.assertEqual(self.admin("upgrade", "status")["activeFeatureVersion"], OLD_FEATURES)
        self.assertEqual(contents(cluster.s3(gateway=1), "fixture"), objects)


class OneMachine(UpgradeCase):
    def test_forward_and_back(self):
        """both binaries run the same three catalogue replicas, and add to one chain of layered backups"""
        disks = ["disk1", "disk2", "disk3"]
        cluster = self.cluster = stored_v5.node_with_disks("one-machine", disks, METADATA_RANGES=1)
        self.addCleanup(cluster.close)
        (node,), target, objects = cluster.nodes, cluster.directory / "backups", {}
        backups = []
        for number, binary in enumerate((OLD, NEW, OLD)):
            node.command = [binary, "start"]
            cluster.start(seconds=120)
            wait_until("three replicas", lambda: cluster.status()["mayFail"]["catalogue"]["disks"] == 1, 120, 0.3)
            self.assertEqual(stored_v5.replica_places(cluster.directory), disks)
            s3, key = cluster.s3(), f"key-{number}"
            s3.create_bucket(Bucket="machine")
            objects[key] = content(key, 20 * KIB)
            s3.put_object(Bucket="machine", Key=key, Body=objects[key])
            self.assertEqual(contents(s3, "machine"), objects)
            backups.append(stored_v5.scheduled_backup(cluster, target))
        # The chain of the data range can end early, because its layers are nearly as large as the range.
        ids = {backup["id"] for backup in backups}
        self.assertTrue(any(ids <= set(chain) for chain in stored_v5.layer_chains(backups[-1])), backups[-1])
        environment = {**cluster.client_environment(), "ENCRYPTION_KEY_FILE": cluster.directory / "disk1/secrets/encryption-key"}
        for binary in (OLD, NEW):
            report = subprocess.check_output([binary, "backup", "verify", target], env=environment, text=True, timeout=120)
            self.assertIn("every block", report)


class UndoAfterUpgrade(UpgradeCase):
    def test_one_history(self):
        """each binary restores what the other has removed, before and after finalization"""
        cluster = self.cluster = AllInOneCluster("undo-upgrade", METADATA_RANGES=1)
        self.addCleanup(cluster.close)
        (node,), objects = cluster.nodes, {"small": b"x", "large": content("large", 20 * KIB)}
        node.command = [OLD, "start"]
        s3 = cluster.start().s3()
        s3.create_bucket(Bucket="old")
        put_all(s3, "old", objects)
        for binary, finalizes in ((NEW, False), (OLD, False), (NEW, True)):
            at = instant()
            s3.delete_object(Bucket="old", Key="large")
            s3.put_object(Bucket="old", Key="small", Body=b"new")
            self.restart(node, binary)
            if finalizes:
                wait_until("the upgrade is finalized", lambda: cluster.dstnode("upgrade", "finalize").returncode == 0)
            undo(cluster, "rewind", "old", "--at", at)
            self.assertEqual(contents(s3, "old"), objects)
