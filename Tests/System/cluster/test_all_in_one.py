"""NODE_TYPE=all: one process, one port and one directory."""

import os
import shutil
import subprocess
import unittest

from all_in_one import SECRETS, AllInOneCluster
from cluster import DSTNODE, http_get, wait_until
from cluster_case import ClusterCase

OBJECTS = {"inline": b"small", "chunked": os.urandom(300_000)}


def write(s3):
    s3.create_bucket(Bucket="kept")
    for key, body in OBJECTS.items():
        s3.put_object(Bucket="kept", Key=key, Body=body)


def read(s3):
    return {key: s3.get_object(Bucket="kept", Key=key)["Body"].read() for key in OBJECTS}


def files(directory):
    return {path: (path.stat().st_size, path.stat().st_mtime_ns) for path in directory.rglob("*")}


def run(node, *arguments, **settings):
    """A command with the node's own settings, as `docker exec` runs it."""
    return subprocess.run(
        [DSTNODE, *arguments], env={**node.environment, **settings}, capture_output=True, text=True,
        timeout=60, check=False,
    )


def assert_refused(case, node, message, **settings):
    before = files(node.data)
    result = run(node, "start", **settings)
    case.assertEqual(result.returncode, 78, result.stderr)
    case.assertIn(message, result.stderr)
    case.assertEqual(files(node.data), before)


class OneNode(ClusterCase):
    @classmethod
    def make_cluster(cls):
        return AllInOneCluster("one", https=True)

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.node = cls.cluster.nodes[0]
        write(cls.cluster.s3())

    def setUp(self):
        self.cluster.start()

    def test_one_port_serves_all_roles(self):
        self.assertEqual(read(self.cluster.s3()), OBJECTS)
        wait_until("a healthy cluster", lambda: run(self.node, "status").returncode == 0)
        nodes = {(node["label"], node["address"]) for node in self.cluster.status()["nodes"]}
        self.assertEqual(nodes, {(f"n1-{role}", self.node.address) for role in ("coordinator", "storage", "gateway")})
        self.assertEqual(http_get(self.node.address, "/-/console/")[0], 200)
        lines = http_get(self.node.address, "/metrics")[1].splitlines()
        series = [line.rpartition(" ")[0] for line in lines]
        self.assertEqual(len(series), len(set(series)))
        self.assertEqual(sum(line.startswith("dst_build_info{") for line in lines), 3)

    def test_data_is_encrypted_with_private_secrets(self):
        log = self.node.wait_for_log("listening")
        self.assertEqual(log.count("secret generated"), 2)
        self.assertIn("secrets are stored beside the data", log)
        for file in SECRETS.values():
            path = self.node.data / "secrets" / file
            self.assertEqual(path.stat().st_mode & 0o777, 0o600)
            self.assertNotIn(path.read_text().strip(), log)
        self.assertEqual(self.node.terminate(), 0)
        for path in (self.node.data / "storage").rglob("*"):
            self.assertFalse(path.is_file() and OBJECTS["chunked"][:64] in path.read_bytes(), path)

    def test_a_second_process_is_locked_out(self):
        result = run(self.node, "start")
        self.assertEqual(result.returncode, 75)
        self.assertIn("is in use by another process", result.stderr)

    def test_secrets_can_be_moved_out_but_not_replaced(self):
        self.assertEqual(self.node.terminate(), 0)
        assert_refused(self, self.node, "belongs to a node with NODE_TYPE=all", NODE_TYPE="coordinator")
        for setting, file in SECRETS.items():
            inside, outside = self.node.data / "secrets" / file, self.cluster.directory / file
            assert_refused(self, self.node, f"differs from {inside}", **{setting: os.urandom(32).hex()})
            inside.rename(outside)
            self.addCleanup(outside.rename, inside)
            assert_refused(self, self.node, f"{inside} is missing")
            self.node.environment[f"{setting}_FILE"] = str(outside)
            self.addCleanup(self.node.environment.pop, f"{setting}_FILE")
        self.assertEqual(read(self.cluster.start().s3()), OBJECTS)
        self.assertEqual(files(self.node.data / "secrets"), {})


class Fresh(unittest.TestCase):
    def setUp(self):
        self.cluster = AllInOneCluster("fresh")
        self.addCleanup(self.cluster.close)
        self.node = self.cluster.nodes[0]

    def test_bad_settings_change_nothing(self):
        seeds = {"SEED_NODES": self.node.address}
        secrets = {setting: os.urandom(32).hex() for setting in SECRETS}
        for message, settings in [
            ("3 copies need 3 nodes", {"REPLICATION_FACTOR": "3"}),
            ("no client could use this node", {"ROOT_ACCESS_KEY": "", "ROOT_SECRET_KEY": ""}),
            ("never generates it", seeds),
            ("could form a second cluster", {**seeds, **secrets, "BOOTSTRAP_EXPECT": "1"}),
            ("holds no cluster", {"FORM_CLUSTER": "never"}),
            ("NODE_TYPE: is not set", {**seeds, "NODE_TYPE": "", "DEFAULT_NODE_TYPE": "all"}),
        ]:
            with self.subTest(message):
                assert_refused(self, self.node, message, **settings)
        self.assertEqual(run(self.node, "config", "check", NODE_TYPE="", DEFAULT_NODE_TYPE="all").returncode, 0)
        self.assertFalse(self.node.data.exists())
        self.node.data.mkdir()
        (self.node.data / "photo.jpg").touch()
        assert_refused(self, self.node, "holds photo.jpg")

    def test_a_lost_catalogue_is_restored_from_a_backup(self):
        # Nothing listens there: the roles must not depend on the advertised address.
        self.node.environment["ADVERTISE_ADDRESS"] = "127.0.0.2"
        write(self.cluster.start().s3())
        backups = str(self.cluster.directory / "backups")
        result = run(self.node, "backup", "create", "--to", backups)
        self.assertEqual(result.returncode, 0, result.stderr)
        result = run(self.node, "backup", "verify", backups)
        self.assertEqual(result.returncode, 0, result.stderr)
        self.node.kill()
        shutil.rmtree(self.node.data / "coordinator")
        assert_refused(self, self.node, "but its catalogue in")
        restore = ("restore", "--from", backups, "--yes")
        self.assertIn("original secrets", run(self.node, *restore, DATA_PATH=f"{self.node.data}-new").stderr)
        result = run(self.node, *restore)
        self.assertEqual(result.returncode, 0, result.stderr)
        self.assertEqual(read(self.cluster.start().s3()), OBJECTS)

    def test_the_storage_role_is_drained_away(self):
        write(self.cluster.start().s3())
        self.cluster.join("s2", role="storage", CAPACITY_GB="1")
        self.cluster.start()
        for command in (["drain", "n1-storage"], ["node", "remove", "--force", "n1-storage"]):
            result = self.cluster.dstnode(*command)
            self.assertEqual(result.returncode, 0, result.stderr)
        self.node.wait_for_log("the storage role was removed")
        self.assertEqual(read(self.cluster.wait_ready().s3()), OBJECTS)
        self.assertEqual(self.node.terminate(), 0)
        self.assertEqual(read(self.cluster.start().s3()), OBJECTS)
