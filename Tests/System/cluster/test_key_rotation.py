"""ENCRYPTION_KEY is rotated and the old value discarded, as in docs/operate/secrets.md."""

import itertools
import json
import secrets
import shutil
import threading
import unittest
from contextlib import contextmanager

import pytest
from botocore.exceptions import BotoCoreError, ClientError

from cluster import Cluster, wait_until
from cluster_case import ClusterCase
from content import KIB, content
from test_recovery import BUCKET, Checks, offline


class BalancedLoad:
    """Writes through one gateway and reads through the next, without retries. Like a load
    balancer, it sends nothing to a gateway that is out of service."""

    def __init__(self, cluster):
        self.cluster = cluster
        self.written, self.errors = {}, []
        self.in_service = list(range(len(cluster.endpoints)))
        self.stop = threading.Event()
        self.locks = [threading.Lock() for _ in range(3)]
        self.threads = [threading.Thread(target=self.work, args=(n,)) for n in range(3)]

    def __enter__(self):
        for thread in self.threads:
            thread.start()
        return self

    def __exit__(self, *_):
        self.stop.set()
        for thread in self.threads:
            thread.join()

    def work(self, thread):
        clients = [self.cluster.s3(n, attempts=1) for n in range(len(self.cluster.endpoints))]
        for number in itertools.count():
            if self.stop.wait(0.02):
                return
            key = f"load/{thread}/{number}"
            body = content(key, (100, 70 * KIB)[number // 2 % 2])
            with self.locks[thread]:
                serving = self.in_service
                writer, reader = (clients[serving[(number + n) % len(serving)]] for n in (0, 1))
                try:
                    writer.put_object(Bucket=BUCKET, Key=key, Body=body)
                    self.written[key] = body
                    if reader.get_object(Bucket=BUCKET, Key=key)["Body"].read() != body:
                        self.errors.append(f"{key}: other bytes")
                except (BotoCoreError, ClientError) as error:
                    self.errors.append(f"{key}: {error}")

    def progress(self):
        count = len(self.written)
        wait_until("more requests", lambda: len(self.written) >= count + 12 or self.errors, 90)

    @contextmanager
    def without(self, gateway):
        everyone = self.in_service
        self.in_service = [n for n in everyone if n != gateway]
        for lock in self.locks:
            with lock:
                pass
        yield
        self.in_service = everyone
        self.progress()


class Rotations(Checks, ClusterCase):
    def restart(self, node, value):
        self.assertEqual(node.terminate(), 0, node.tail())
        node.environment["ENCRYPTION_KEY"] = value
        node.start()
        self.cluster.wait_ready([node])

    def encryption(self):
        return json.loads(self.succeed(self.cluster.dstnode("encryption", "status", "--json")))

    def wait_rotated(self):
        wait_until("the rotation", lambda: self.encryption()["ring"]["isRotationComplete"], 90)


class UnderLoad(Rotations):
    @classmethod
    def make_cluster(cls):
        return Cluster("rotation", coordinators=1, storage=3, gateways=2, https=True)

    def test_key_and_certificate(self):
        """two rotations and certificate renewals fail no request, and every object stays readable"""
        objects = self.fill()
        gateways = self.cluster.of("gateway")
        value = gateways[0].environment["ENCRYPTION_KEY"]
        active = set()
        with BalancedLoad(self.cluster) as load:
            load.progress()
            for _ in range(2):
                old, value = value, secrets.token_hex(32)
                for number, node in enumerate(gateways):
                    with load.without(number):
                        self.restart(node, f"{value},{old}")
                self.wait_rotated()
                status = self.encryption()
                self.assertEqual(status["clusterKeys"], status["gatewayKeys"][:1])
                self.assertEqual(status["ring"]["removableKeys"], status["gatewayKeys"][1:])
                active.add(status["ring"]["activeKey"])
                self.cluster.renew_certificate()
                load.progress()
            for number, node in enumerate(gateways):
                with load.without(number):
                    self.restart(node, value)
        self.assertEqual(load.errors, [])
        self.assertEqual(len(active), 2)
        self.assert_readable({**objects, **load.written})


@pytest.mark.early
class AfterRestore(Rotations):
    @classmethod
    def make_cluster(cls):
        return Cluster("rotation-restore", coordinators=1, storage=3, gateways=1)

    def test_backup_from_before_a_rotation(self):
        """the new value alone verifies and restores it, and decrypts what was written since"""
        objects = self.fill()
        (coordinator,), (gateway,) = self.cluster.of("coordinator"), self.cluster.of("gateway")
        directory = self.cluster.directory
        alone, several = str(directory / "alone"), str(directory / "several")
        for target in (alone, several):
            self.succeed(self.cluster.dstnode("backup", "create", "--to", target))
        first = next((directory / "several").iterdir()).name
        old, new = gateway.environment["ENCRYPTION_KEY"], secrets.token_hex(32)
        self.restart(gateway, f"{new},{old}")
        self.restart(gateway, new)
        self.wait_rotated()
        later = content("later", 100 * KIB)
        self.cluster.s3().put_object(Bucket=BUCKET, Key="later", Body=later)
        self.succeed(self.cluster.dstnode("backup", "create", "--to", several))

        def verify(value, *arguments, **settings):
            return offline(coordinator, "backup", "verify", *arguments, ENCRYPTION_KEY=value, **settings)

        self.succeed(verify(old, alone))
        self.succeed(verify(new, several, "--id", first))
        self.assertIn("wrong key", verify(old, several).stderr)
        self.succeed(verify(new, alone, **self.cluster.client_environment()))

        copy = self.cluster.of("storage")[0].data / "key-ring"
        exported = directory / "exported"
        coordinator.kill()
        shutil.rmtree(coordinator.data)
        self.succeed(self.cluster.dstnode("encryption", "export", "--to", str(exported)))
        wait_until("the storage node's copy", lambda: copy.read_bytes() == exported.read_bytes())
        self.cluster.kill_all()
        restore = ("restore", "--from", alone, "--yes")
        self.assert_refused("--key-ring", coordinator, *restore, ENCRYPTION_KEY=new)
        self.assert_refused("is not a key ring", coordinator, *restore, "--key-ring", __file__, ENCRYPTION_KEY=new)
        self.succeed(offline(coordinator, *restore, "--key-ring", str(copy), ENCRYPTION_KEY=new))
        for node in self.cluster.nodes:
            node.start()
        self.cluster.wait_ready(self.cluster.nodes)
        self.assert_readable(objects)
        self.assertEqual(self.encryption()["clusterKeys"], self.encryption()["gatewayKeys"])
        self.assertIn("later", self.succeed(self.cluster.dstnode("salvage")))


if __name__ == "__main__":
    unittest.main()
