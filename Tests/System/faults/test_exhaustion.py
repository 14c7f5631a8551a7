"""Nodes whose log is not read, that have no free file descriptor, or whose disk is full."""

import contextlib
import errno
import os
import resource
import shutil
import socket
import subprocess
import time
import unittest
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from botocore.exceptions import ClientError

from cluster import Cluster, http_get, wait_until
from cluster_case import ClusterCase
from disk_case import metric


@contextlib.contextmanager
def no_descriptors(node):
    limits = resource.prlimit(node.pid, resource.RLIMIT_NOFILE)
    resource.prlimit(node.pid, resource.RLIMIT_NOFILE, (3, limits[1]))
    try:
        yield
    finally:
        resource.prlimit(node.pid, resource.RLIMIT_NOFILE, limits)


def connect(node):
    host, port = node.address.split(":")
    return socket.create_connection((host, int(port)), timeout=30)


def is_idle(node):
    """Whether all threads sleep most of the time. CPU time would hide a spin on a busy machine."""
    asleep = 0
    for _ in range(20):
        time.sleep(0.01)
        threads = Path(f"/proc/{node.pid}/task").glob("*/stat")
        asleep += all(") S " in stat.read_text() for stat in threads)
    return asleep > 10


class LoneNode(unittest.TestCase):
    def setUp(self):
        cluster = Cluster("exhaustion", coordinators=1, storage=0, gateways=0)
        self.addCleanup(cluster.close)
        self.node = cluster.node("c1")

    def start(self):
        self.node.start()
        wait_until("ready", lambda: http_get(self.node.address, "/ready")[0] == 200)

    def start_with_full_log(self):
        node = self.node
        node.environment["LOG_LEVEL"] = "debug"
        os.mkfifo(node.log)
        pipe = os.open(node.log, os.O_RDWR | os.O_NONBLOCK)
        self.addCleanup(os.close, pipe)
        with contextlib.suppress(BlockingIOError):
            while os.write(pipe, b"\n" * 4096):
                pass
        self.start()
        return pipe

    def test_start_and_stop_with_a_log_that_is_not_read(self):
        self.start_with_full_log()
        self.assertEqual(self.node.terminate(), 0)

    def test_dropped_lines_are_reported(self):
        node, pipe = self.node, self.start_with_full_log()

        def drops_lines():
            for _ in range(500):  # Each is refused with a log line.
                with connect(node) as connection:
                    connection.sendall(bytes(16))
                    connection.recv(1)
            return metric(node, "dst_log_dropped_lines_total")

        wait_until("dropped lines", drops_lines, 120, 0)
        log = bytearray()

        def reports_them():
            log.extend(os.read(pipe, 1 << 20))
            return b"log lines dropped" in log

        wait_until("the report", reports_them, pause=0.01)
        self.assertIn(b"starting", log)

    def test_no_free_file_descriptor(self):
        self.start()
        with no_descriptors(self.node):
            waiting = self.enterContext(connect(self.node))
            waiting.sendall(b"GET /health HTTP/1.1\r\nHost: node\r\n\r\n")
            wait_until("the warning", lambda: "cannot accept connections" in self.node.tail(50))
            wait_until("no thread spins", lambda: is_idle(self.node), 20)
        self.assertIn(b" 200 ", waiting.recv(100))

    def test_clients_leave_descriptors_for_files(self):
        self.node.command = ["prlimit", "--nofile=512", *self.node.command]
        self.start()
        served = 0
        for _ in range(512):
            connection = self.enterContext(connect(self.node))
            connection.sendall(b"GET /health HTTP/1.1\r\nHost: node\r\n\r\n")
            served += bool(connection.recv(100))
        self.assertGreater(served, 256)
        self.assertLess(len(os.listdir(f"/proc/{self.node.pid}/fd")), 500)
        self.assertNotIn("cannot accept connections", self.node.log.read_text())


class StorageWithoutDescriptors(ClusterCase):
    @classmethod
    def make_cluster(cls):
        return Cluster("descriptors", coordinators=1, storage=1, gateways=1, REPLICATION_FACTOR=1)

    def test_a_write_waits_for_its_segment(self):
        node, client, bucket = self.cluster.node("s1"), self.cluster.s3(), self.bucket()
        # Opens the connections. Large chunks go to a segment of their own, which does not exist yet.
        client.put_object(Bucket=bucket, Key="small", Body=bytes(20_000))
        body = os.urandom(4 << 20)
        with ThreadPoolExecutor(1) as pool, no_descriptors(node):
            put = pool.submit(client.put_object, Bucket=bucket, Key="large", Body=body)
            self.assertRaises(TimeoutError, put.result, 1.5)
        self.assertTrue(node.is_running, node.tail())
        put.result()
        self.assertEqual(client.get_object(Bucket=bucket, Key="large")["Body"].read(), body)


class FullCoordinator(ClusterCase):
    """The coordinator's disk is a tmpfs in a mount namespace of its own."""

    @classmethod
    def make_cluster(cls):
        if subprocess.run(["unshare", "--mount", "true"], check=False).returncode != 0:
            raise unittest.SkipTest("needs the right to mount a file system")
        cluster = Cluster("ballast", coordinators=1, storage=1, gateways=1, REPLICATION_FACTOR=1)
        node = cluster.node("c1")
        node.data.mkdir()
        script = 'mount -t tmpfs -o size=512m tmpfs "$0" && echo mounted && exec cat'
        holder = cls.enterClassContext(
            subprocess.Popen(
                ["unshare", "--mount", "sh", "-c", script, node.data],
                stdin=subprocess.PIPE, stdout=subprocess.PIPE,
            )
        )
        assert holder.stdout.readline() == b"mounted\n"
        cls.inside = ["nsenter", "--mount", "--wd", f"--target={holder.pid}"]
        cls.disk = Path(f"/proc/{holder.pid}/root{node.data.resolve()}")
        node.command = cls.inside + node.command
        return cluster

    def put_error(self, bucket):
        try:
            self.cluster.s3(attempts=1).put_object(Bucket=bucket, Key="new", Body=b"new")
        except ClientError as error:
            return "{Code}: {Message}".format(**error.response["Error"])
        return ""

    def test_start_on_a_full_disk(self):
        node, client, bucket = self.cluster.node("c1"), self.cluster.s3(), self.bucket()
        client.put_object(Bucket=bucket, Key="old", Body=b"old")
        wait_until("the ballast file", (self.disk / "ballast").exists)
        self.assertEqual(node.terminate(), 0)
        (self.disk / "lock").write_bytes(b"")
        with (self.disk / "other").open("wb") as file:
            os.posix_fallocate(file.fileno(), 0, shutil.disk_usage(self.disk).free)
        with self.assertRaises(OSError) as refused:
            (self.disk / "filler").write_bytes(b"x")
        self.assertEqual(refused.exception.errno, errno.ENOSPC)

        node.start()
        self.cluster.wait_ready()
        full = "SlowDown: The cluster is full: the coordinators"
        wait_until("a PUT is told why", lambda: full in self.put_error(bucket))
        self.assertEqual(client.get_object(Bucket=bucket, Key="old")["Body"].read(), b"old")
        client.delete_object(Bucket=bucket, Key="old")
        self.assertFalse((self.disk / "ballast").exists())

        (self.disk / "other").unlink()
        wait_until("a PUT succeeds", lambda: not self.put_error(bucket))
        wait_until("a new ballast file", (self.disk / "ballast").exists)
