"""Catalogue replicas are compared, and one that differs is rebuilt; with real processes."""

import os
import re
import shutil
import subprocess
import threading
from contextlib import contextmanager

from botocore.exceptions import BotoCoreError, ClientError

from cluster import DSTNODE, Cluster, http_get, wait_until
from cluster_case import ClusterCase
from sqlite_files import connect, wait_for_checksums

BUCKET = "replicas"
OBJECTS = {f"key-{number}": os.urandom(1000) for number in range(20)}
COMPARED = "catalogue replicas compared"
REBUILT = "catalogue replica rebuilt"


def file_of(node, name):
    return node.data / "catalogue" / f"{name}.sqlite"


def query(path, sql):
    with connect(path, "ro") as connection:
        return connection.execute(sql).fetchall()


def edit(node, name, sql):
    with connect(file_of(node, name)) as connection:
        connection.executescript(sql)
        assert connection.total_changes > 0, sql


def logged(nodes, text):
    return sum(node.log.read_text().count(text) for node in nodes)


class Replicas(ClusterCase):
    @classmethod
    def start_cluster(cls):
        cls.coordinators = cls.cluster.of("coordinator")
        cls.s3 = cls.cluster.s3(attempts=20)
        cls.s3.create_bucket(Bucket=BUCKET)
        for key, body in OBJECTS.items():
            cls.s3.put_object(Bucket=BUCKET, Key=key, Body=body)
        wait_for_checksums(cls.cluster)

    def wait_healthy(self):
        wait_until("the cluster is healthy", lambda: self.cluster.status_code() == 0, 90, 0.3)

    def assert_intact(self):
        self.wait_healthy()
        for key, body in OBJECTS.items():
            self.assertEqual(self.s3.get_object(Bucket=BUCKET, Key=key)["Body"].read(), body)

    def restart_edited(self, node, name, sql):
        self.assertEqual(node.terminate(), 0)
        edit(node, name, sql)
        node.start()

    @contextmanager
    def rebuilt(self, node):
        """What happens inside has this coordinator rebuilt once, and no other."""
        self.wait_healthy()
        expected = [logged([other], REBUILT) + (other is node) for other in self.coordinators]
        yield
        wait_until(
            f"{node.name} is rebuilt", lambda: logged(self.coordinators, REBUILT) >= sum(expected)
        )
        self.assert_intact()
        self.assertEqual([logged([other], REBUILT) for other in self.coordinators], expected)

    def follower(self, name):
        self.wait_healthy()
        leader = self.cluster.leader(name)
        return next(node for node in self.coordinators if node is not leader)

    def assert_same(self, name, table):
        first, *others = (
            query(file_of(node, name), f"SELECT * FROM {table}") for node in self.coordinators
        )
        self.assertTrue(all(rows == first for rows in others), table)


class Scheduled(Replicas):
    @classmethod
    def make_cluster(cls):
        return Cluster("replicas", storage=3, gateways=1, METADATA_RANGES=1, FSCK_INTERVAL="1s")

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.start_cluster()

    def test_changed_row(self):
        """a follower with a changed row is rebuilt, and its file is kept"""
        node = self.follower("range-1")
        with self.rebuilt(node):
            self.restart_edited(
                node, "range-1", "UPDATE heads SET etag = 'x' WHERE key = CAST('key-3' AS BLOB)"
            )
        self.assert_same("range-1", "heads")
        kept = node.data / "comparison" / "range-1.discarded"
        self.assertEqual(query(kept, "SELECT count(*) FROM heads WHERE etag = 'x'"), [(1,)])
        self.assertRegex(http_get(node.address, "/metrics")[1], r"catalogue_rebuilds\S* 1\b")

    def test_system_leader(self):
        """the system leader loses a bucket: it hands over, and gateways get the bucket back"""
        self.wait_healthy()
        node, gateway = self.cluster.leader(), self.cluster.of("gateway")[0]
        with self.rebuilt(node):
            edit(node, "system", "DELETE FROM buckets")
            gateway.kill()
            self.cluster.wait_ready([gateway.start()])
        self.assert_same("system", "buckets")

    def test_failing_apply(self):
        """a replica on which a write fails is rebuilt, without a crash"""
        node = self.follower("range-1")
        with self.rebuilt(node):
            self.assertEqual(node.terminate(), 0)
            edit(node, "range-1", "INSERT INTO bodies SELECT row + 1000, body FROM bodies")
            edit(node, "range-1", "UPDATE registers SET value = 1000 WHERE slot = 16")
            self.s3.put_object(Bucket=BUCKET, Key="collides", Body=os.urandom(1000))
            node.start()
        self.assertIn("UNIQUE constraint", node.log.read_text())
        self.assert_same("range-1", "bodies")

    def test_load(self):
        """writes, deletes and a restart cause no difference"""
        self.wait_healthy()
        stop, errors = threading.Event(), []

        def write(number):
            try:
                while not stop.is_set():
                    key = f"load-{number}-{os.urandom(1).hex()}"
                    self.s3.put_object(Bucket=BUCKET, Key=key, Body=os.urandom(20_000 * number))
                    self.s3.delete_object(Bucket=BUCKET, Key=key[:-1] + "0")
            except (BotoCoreError, ClientError) as error:
                errors.append(error)

        def wait_compared():
            goal = logged(self.coordinators, COMPARED) + 3
            wait_until("comparisons", lambda: logged(self.coordinators, COMPARED) >= goal)

        differences = logged(self.coordinators, " differ")
        writers = [threading.Thread(target=write, args=(number,)) for number in range(3)]
        for writer in writers:
            writer.start()
        try:
            node = self.cluster.leader("range-1")
            node.kill()
            wait_compared()
            self.cluster.wait_ready([node.start()])
            wait_compared()
        finally:
            stop.set()
            for writer in writers:
                writer.join()
        self.assertEqual(errors, [])
        self.assertEqual(logged(self.coordinators, " differ"), differences)


class OnRequest(Replicas):
    @classmethod
    def make_cluster(cls):
        return Cluster("replicas", storage=3, gateways=1, METADATA_RANGES=1)

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.start_cluster()

    def test_deleted_file(self):
        """a leader whose file is deleted while it runs is rebuilt, without a request"""
        self.wait_healthy()
        node = self.cluster.leader("range-1")
        with self.rebuilt(node):
            file_of(node, "range-1").unlink()
        self.assert_same("range-1", "heads")

    def test_extra_row(self):
        """fsck has a replica with an extra row rebuilt"""
        node = self.follower("system")
        with self.rebuilt(node):
            self.restart_edited(node, "system", "INSERT INTO join_tokens VALUES (x'00', x'')")
            self.cluster.wait_ready([node])
            self.cluster.dstnode("fsck")
        self.assert_same("system", "join_tokens")

    def test_absent_replica(self):
        """fsck names a replica that it could not compare"""
        node = self.follower("range-1")
        self.assertEqual(node.terminate(), 0)
        done = self.cluster.dstnode("fsck")
        self.cluster.wait_ready([node.start()])
        self.assertEqual(done.returncode, 2)
        self.assertIn(f"range-1 on {node.name} was not compared", done.stdout)
        self.assertEqual(self.cluster.dstnode("fsck").returncode, 0)

    def test_without_majority(self):
        """when all differ, nothing is rebuilt, and the remedy in the status works"""
        self.wait_healthy()
        kept, *others = self.coordinators
        rebuilds = logged(self.coordinators, REBUILT)
        for number, node in enumerate(others):
            edit(node, "range-1", f"INSERT INTO tags VALUES ({number}, x'00', x'', x'')")
        self.cluster.dstnode("fsck")
        remedy = re.compile(r"no majority agrees.*dstnode recover")
        wait_until("the problem", lambda: remedy.search(str(self.cluster.status()["nodes"])))
        self.assertEqual(self.cluster.status_code(), 2)
        self.assertEqual(logged(self.coordinators, REBUILT), rebuilds)
        for node in self.coordinators:
            node.kill()
        subprocess.run(
            [DSTNODE, "recover", "--yes"], env={**os.environ, **kept.environment},
            check=True, capture_output=True,
        )
        self.cluster.wait_ready([kept.start()])
        for node in others:
            shutil.rmtree(node.data)
        self.cluster.start()
        wait_until(
            "the hold is released",
            lambda: self.cluster.dstnode("hold", "release").returncode == 0, 60, 0.5,
        )
        self.assert_intact()
