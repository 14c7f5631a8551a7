"""`dstnode restore` and `dstnode recover`, with real processes."""

import hashlib
import json
import os
import pty
import secrets
import shutil
import subprocess
import threading
import time
import unittest
from pathlib import Path

import pytest
from botocore.exceptions import BotoCoreError, ClientError

from cluster import DSTNODE, Cluster, plain_environment, s3_client, wait_until
from cluster_case import ClusterCase
from content import KIB, MIB, content

FIXTURES = Path(__file__).resolve().parents[2] / "Fixtures"
BUCKET = "data"
SIZES = {"empty": 0, "inline": 100, "chunk": 300 * KIB, "chunks": 8 * MIB + 5}
CONFIG = 78


def offline(node, *arguments, stdin=subprocess.DEVNULL, **settings):
    """A command with the node's settings."""
    return subprocess.run(
        [DSTNODE, *arguments],
        env={**plain_environment(), **node.environment, **settings},
        stdin=stdin,
        capture_output=True,
        text=True,
        timeout=120,
        check=False,
    )


def fingerprint(directory):
    """Every name and every byte in a directory; None if it does not exist."""
    if not directory.exists():
        return None
    return {
        str(path): hashlib.sha256(path.read_bytes()).digest() if path.is_file() else None
        for path in directory.rglob("*")
    }


class Checks:
    """Steps and assertions on `self.cluster`."""

    def succeed(self, answer):
        self.assertEqual(answer.returncode, 0, answer.stdout + answer.stderr)
        return answer.stdout

    def assert_refused(self, text, node, *arguments, **settings):
        directory = Path(settings.get("DATA_PATH", node.data))
        before = fingerprint(directory)
        answer = offline(node, *arguments, **settings)
        self.assertEqual(answer.returncode, 1, answer.stdout + answer.stderr)
        self.assertIn(text, answer.stderr)
        self.assertEqual(fingerprint(directory), before)
        return answer.stdout

    def fill(self):
        """Stores an object of each kind; returns them by key."""
        s3 = self.cluster.s3()
        s3.create_bucket(Bucket=BUCKET)
        objects = {key: content(key, size) for key, size in SIZES.items()}
        for key, body in objects.items():
            s3.put_object(Bucket=BUCKET, Key=key, Body=body)
        target = {"Bucket": BUCKET, "Key": "multipart"}
        target["UploadId"] = s3.create_multipart_upload(**target)["UploadId"]
        bodies = [content("first", 5 * MIB), content("second", 70)]
        parts = [
            {"PartNumber": n, "ETag": s3.upload_part(**target, PartNumber=n, Body=body)["ETag"]}
            for n, body in enumerate(bodies, 1)
        ]
        s3.complete_multipart_upload(**target, MultipartUpload={"Parts": parts})
        return {**objects, "multipart": b"".join(bodies)}

    def assert_readable(self, objects):
        s3 = self.cluster.s3(attempts=10)
        for key, body in objects.items():
            self.assertTrue(s3.get_object(Bucket=BUCKET, Key=key)["Body"].read() == body, key)

    def wait_voters(self, nodes):
        """Until exactly these processes vote in every range."""

        def are_voters():
            ids = {json.loads((n.data / "node.json").read_text())["node"] for n in nodes}
            ids = {name.replace("-", "") for name in ids}
            report = self.cluster.status()
            self.assertFalse(report.get("isStale"))
            for group in report["ranges"]:
                self.assertEqual({name.replace("-", "") for name in group["voters"]}, ids)
            return report["ranges"]

        wait_until("the voters", are_voters, 90, 0.3)
        self.cluster.wait_ready([node for node in self.cluster.nodes if node.is_running])

    def release(self, cause):
        self.assertEqual(self.cluster.status()["hold"]["cause"], cause)
        self.succeed(self.cluster.dstnode("hold", "release"))
        wait_until("the cluster is healthy", lambda: self.cluster.status_code() == 0, 90, 0.3)


class Disasters(Checks, unittest.TestCase):
    """Each test has a cluster of its own, whose logs stay if it fails."""

    cluster = None

    def run(self, result=None):
        before = len(result.failures) + len(result.errors)
        try:
            return super().run(result)
        finally:
            if self.cluster:
                self.cluster.close(keep=len(result.failures) + len(result.errors) > before)

    def start(self):
        self.cluster = Cluster("recovery", storage=3, gateways=1, GARBAGE_GRACE="1s")
        self.cluster.start()
        wait_until("the cluster is healthy", lambda: self.cluster.status_code() == 0, 90, 0.3)
        return self.cluster.of("coordinator")

    def write_until(self, disaster, objects):
        """Causes the disaster under load, and adds every acknowledged write to `objects`."""
        stop, count = threading.Event(), len(objects)

        def write(name):
            s3 = self.cluster.s3(attempts=1, read_timeout=3)
            for number in range(100_000):
                if stop.is_set():
                    return
                key = f"{name}-{number}"
                body = content(key, (100, 70 * KIB)[number % 2])
                try:
                    s3.put_object(Bucket=BUCKET, Key=key, Body=body)
                except (BotoCoreError, ClientError):
                    continue
                objects[key] = body

        threads = [threading.Thread(target=write, args=(f"w{n}",)) for n in range(4)]
        for thread in threads:
            thread.start()
        try:
            wait_until("100 writes", lambda: len(objects) > count + 100, 90)
            disaster()
        finally:
            stop.set()
            for thread in threads:
                thread.join()

    @pytest.mark.core("recover")
    def test_restore(self):
        """after the loss of all coordinators, a restore brings back every object of the backup"""
        coordinators = self.start()
        objects = self.fill()
        identity = self.cluster.status()["cluster"]
        backups = self.cluster.directory / "backups"
        self.succeed(self.cluster.dstnode("backup", "create", "--to", str(backups)))
        s3 = self.cluster.s3(attempts=10)
        s3.put_object(Bucket=BUCKET, Key="later", Body=content("later", 100 * KIB))
        s3.delete_object(Bucket=BUCKET, Key="chunk")
        for node in coordinators:
            node.kill()
            shutil.rmtree(node.data)
        said = self.succeed(offline(coordinators[0], "restore", "--from", str(backups), "--yes"))
        self.assertIn("What may be lost", said)
        self.assertIn("dstnode hold release", said)
        # The blank ones first: they must wait for the cluster, not form one.
        for node in reversed(coordinators):
            node.start()
        self.wait_voters(coordinators)
        self.assertEqual(self.cluster.status()["cluster"], identity)
        listed = [entry["Key"] for entry in s3.list_objects_v2(Bucket=BUCKET)["Contents"]]
        self.assertEqual(listed, sorted(objects))
        self.assert_readable(objects)
        self.release("restore")
        coordinators[0].kill()
        self.assert_refused("is not empty", coordinators[0], "restore", "--from", str(backups), "--yes")
        objects["after"] = content("after", 100 * KIB)
        s3.put_object(Bucket=BUCKET, Key="after", Body=objects["after"])
        self.assert_readable(objects)

    def test_recover(self):
        """a survivor keeps every acknowledged write; old coordinators exit, and blank ones join"""
        first, second, survivor = self.start()
        objects = self.fill()
        # From here on, every acknowledged write is in the survivor's log.
        first.kill()
        self.write_until(lambda: (survivor.kill(), second.kill()), objects)
        self.succeed(offline(survivor, "recover", "--yes"))
        survivor.start()
        self.wait_voters([survivor])
        self.assert_readable(objects)
        self.release("recover")
        s3 = self.cluster.s3(attempts=10)
        objects["after"] = content("after", 100 * KIB)
        s3.put_object(Bucket=BUCKET, Key="after", Body=objects["after"])

        # Together, the old ones are a quorum of the old cluster.
        for node in (first, second):
            node.start()
        for node in (first, second):
            self.assertEqual(node.process.wait(60), CONFIG, node.tail())
            self.assertRegex(node.tail(1), "superseded|was removed from the cluster")
        self.assert_readable(objects)

        for node in (first, second):
            shutil.rmtree(node.data)
            node.start()
        self.wait_voters([first, second, survivor])
        survivor.kill()
        self.assert_readable(objects)

    def test_recover_learner(self):
        """a learner can be recovered, and as many blank coordinators as form a cluster join it"""
        voters = self.start()
        objects = self.fill()
        learner = self.cluster._add("coordinator", "c4", self.cluster._spare_ports.pop())
        self.cluster.wait_ready([learner.start()])
        self.cluster.kill_all()
        said = self.succeed(offline(learner, "recover", "--yes"))
        self.assertRegex(said, r"system +\d+ +\d+ +learner")
        for node in self.cluster.nodes:
            node.environment["SEED_NODES"] += f",{learner.address}"
        self.cluster.wait_ready([learner.start()])
        for node in voters:
            shutil.rmtree(node.data)
        self.cluster.start()
        clusters = {
            json.loads((node.data / "node.json").read_text())["cluster"]
            for node in self.cluster.nodes
        }
        self.assertEqual(len(clusters), 1)
        self.assert_readable(objects)

    def test_recover_release(self):
        """a coordinator's directory of release 0.1.0 is recovered, which raises its feature version"""
        manifest = json.loads((FIXTURES / "release-0.1.0.json").read_text())
        self.cluster = cluster = Cluster(
            "recovery", storage=3, gateways=1, capacity="1GiB", **manifest["secrets"]
        )
        cluster.access_key = manifest["secrets"]["ROOT_ACCESS_KEY"]
        cluster.secret_key = manifest["secrets"]["ROOT_SECRET_KEY"]
        archive = FIXTURES / "release-0.1.0.tar.xz"
        subprocess.run(["tar", "-xmJf", archive, "-C", cluster.directory], check=True)
        survivor, *lost = cluster.of("coordinator")
        for node in lost:
            shutil.rmtree(node.data)
        report = json.loads(self.succeed(offline(survivor, "recover", "--yes", "--json")))
        self.assertEqual(report["cluster"], manifest["cluster"])
        self.assertTrue(report["finalizedUpgrade"])
        self.assertIn("s1", report["outdatedNodes"])
        cluster.start(seconds=120)
        self.wait_voters([survivor, *lost])
        s3 = s3_client(cluster.endpoint, manifest["key"]["id"], manifest["key"]["secret"])
        for stored in manifest["objects"]:
            body = s3.get_object(Bucket=stored["bucket"], Key=stored["key"])["Body"].read()
            self.assertTrue(body == content(stored["key"], stored["size"]), stored["key"])
        self.release("recover")


class Commands(Checks, ClusterCase):
    """The commands alone. The cluster keeps running; a stopped copy stands for a survivor."""

    @classmethod
    def make_cluster(cls):
        return Cluster("offline", coordinators=1, storage=1, gateways=1, REPLICATION_FACTOR=1)

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cluster = cls.cluster
        cls.node, cls.backups = cluster.node("c1"), cluster.directory / "backups"
        cls.stopped = cluster.directory / "stopped"
        try:
            cluster.dstnode("key", "create").check_returncode()
            wait_until(
                "a backup",
                lambda: cluster.dstnode("backup", "create", "--to", str(cls.backups)).returncode == 0,
            )
            cls.node.terminate()
            shutil.copytree(cls.node.data, cls.stopped)
            cluster.start()
        except BaseException:
            cluster.close(keep=True)
            raise

    def setUp(self):
        self.path = self.cluster.directory / self.id().split(".")[-1]

    def restore(self, *arguments, source=None):
        return (self.node, "restore", "--from", str(source or self.backups), *arguments)

    def refused(self, text, *command, **settings):
        return self.assert_refused(text, *command, DATA_PATH=str(self.path), **settings)

    def run_here(self, *command, **options):
        return offline(*command, DATA_PATH=str(self.path), **options)

    def damaged_backup(self, damage):
        copy = self.cluster.directory / f"damaged-{secrets.token_hex(4)}"
        shutil.copytree(self.backups, copy)
        (file,) = copy.glob("*/system.db.enc")
        file.write_bytes(damage(file.read_bytes()))
        return copy

    def test_bad_backups(self):
        """a missing, truncated or altered backup is refused, and no directory is left"""
        self.refused("backup", *self.restore("--yes", source=self.cluster.directory / "nowhere"))
        truncated = self.damaged_backup(lambda data: data[:-1])
        self.refused("is truncated", *self.restore("--yes", source=truncated))
        altered = self.damaged_backup(lambda data: data[:99] + bytes([data[99] ^ 1]) + data[100:])
        self.refused("was altered", *self.restore("--yes", source=altered))
        self.refused("is not a backup ID", *self.restore("--yes", "--id", "latest"))

    def test_wrong_settings(self):
        """a wrong key, role or cluster is refused"""
        self.path.mkdir()
        command, other = self.restore("--yes"), secrets.token_hex(32)
        self.refused("wrong key", *command, ENCRYPTION_KEY=other)
        self.refused("ENCRYPTION_KEY is not set", *command, ENCRYPTION_KEY="")
        self.refused("runs on a coordinator", *command, NODE_TYPE="storage")
        self.refused("another cluster", *command, CLUSTER_NAME="other")
        self.refused("another cluster", *command, "--cluster", "ab" * 16)
        self.refused("CLUSTER_SECRET decrypts none", *command, CLUSTER_SECRET=other)
        identity = self.cluster.status()["cluster"]
        answer = self.run_here(*command, "--cluster", identity, CLUSTER_SECRET=other)
        self.succeed(answer)
        self.assertIn("warning: CLUSTER_SECRET", answer.stderr)

    def test_wrong_directories(self):
        """a directory that is in use, not empty, or of another role or cluster is refused"""
        for command in (self.restore("--yes"), (self.node, "recover", "--yes")):
            answer = offline(*command)
            self.assertEqual(answer.returncode, 1)
            self.assertIn("is in use by another process", answer.stderr)
        self.refused("holds no catalogue", self.node, "recover", "--yes")
        self.path.mkdir()
        (self.path / "thesis.txt").write_text("the only copy")
        self.refused("is not empty: it holds thesis.txt", *self.restore("--yes"))
        identity = {"format": 1, "node": "ab" * 16, "role": "storage"}
        (self.path / "node.json").write_text(json.dumps(identity))
        self.refused("belongs to a storage node", *self.restore("--yes"))
        self.refused("belongs to a storage node", self.node, "recover", "--yes")
        identity.update(role="coordinator", cluster="cd" * 16)
        (self.path / "node.json").write_text(json.dumps(identity))
        self.refused("another cluster", *self.restore("--yes"))
        shutil.copytree(self.stopped, self.path, dirs_exist_ok=True)
        self.refused("may be newer than the backup", *self.restore("--yes"))

    def test_blank_coordinator(self):
        """restore accepts a coordinator that never joined, and its own unused result"""
        self.path.mkdir()
        identity = {"format": 1, "node": "ab" * 16, "role": "coordinator"}
        (self.path / "node.json").write_text(json.dumps(identity))
        first, second = (
            json.loads(self.succeed(self.run_here(*self.restore("--yes", "--json"))))
            for _ in range(2)
        )
        self.assertNotEqual(first["node"], second["node"])
        self.assertLess(first["incarnation"], second["incarnation"])

    def test_confirmation(self):
        """both commands say what may be lost, and go on only after a yes"""
        self.assertIn("are valid again", self.refused("--yes", *self.restore()))
        shutil.copytree(self.stopped, self.path)
        said = self.refused("--yes", self.node, "recover")
        self.assertRegex(said, r"range-1 +\d+ +\d+ +voter")
        self.assertIn("are valid again", said)
        before = fingerprint(self.path)
        for reply, code in ((b"no\n", 1), (b"yes\n", 0)):
            self.assertEqual(fingerprint(self.path), before)
            keyboard, terminal = pty.openpty()
            self.addCleanup(os.close, keyboard)
            self.addCleanup(os.close, terminal)
            os.write(keyboard, reply)
            self.assertEqual(self.run_here(self.node, "recover", stdin=terminal).returncode, code)
        self.assertNotEqual(fingerprint(self.path), before)

    def test_killed(self):
        """start refuses the directory of a killed restore, and a second restore completes it"""
        staging = self.path / "recovery.new"
        environment = {**plain_environment(), **self.node.environment, "DATA_PATH": str(self.path)}

        def is_interrupted():
            command = [DSTNODE, *self.restore("--yes")[1:]]
            quiet = {"stdout": subprocess.DEVNULL, "stderr": subprocess.DEVNULL}
            with subprocess.Popen(command, env=environment, **quiet) as process:
                while process.poll() is None and not staging.exists():
                    time.sleep(0.001)
                process.kill()
            return staging.exists()

        wait_until("a restore is interrupted", is_interrupted)
        answer = self.run_here(self.node, "start")
        self.assertEqual(answer.returncode, CONFIG)
        self.assertIn("run the same command again", answer.stdout + answer.stderr)
        self.succeed(self.run_here(*self.restore("--yes")))
        self.assertFalse(staging.exists())

    def test_restore_from_s3(self):
        """a backup in an S3 bucket is restored, and an unreachable endpoint is refused"""
        s3, bucket = self.cluster.s3(attempts=10), self.bucket()
        for file in self.backups.glob("*/*"):
            key = f"prefix/{file.relative_to(self.backups)}"
            s3.put_object(Bucket=bucket, Key=key, Body=file.read_bytes())
        command = self.restore("--yes", source=f"s3://{bucket}/prefix")
        settings = {
            "BACKUP_S3_ENDPOINT": f"http://127.0.0.1:{self.cluster._spare_ports[0]}",
            "BACKUP_S3_ACCESS_KEY": self.cluster.access_key,
            "BACKUP_S3_SECRET_KEY": self.cluster.secret_key,
        }
        self.refused("is unreachable", *command, **settings)
        settings["BACKUP_S3_ENDPOINT"] = self.cluster.endpoint
        self.succeed(self.run_here(*command, **settings))
        self.assertTrue((self.path / "catalogue/system.sqlite").is_file())
