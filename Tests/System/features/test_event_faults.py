"""Every acknowledged change reaches every type of target through faults, in order for each key."""

import itertools
import json
import signal
import threading
from collections import defaultdict
from concurrent.futures import ThreadPoolExecutor

import pytest
from botocore.exceptions import BotoCoreError, ClientError

from all_in_one import AllInOneCluster
from cluster import Cluster, wait_until
from event_case import EventCase, key_of
from event_receivers import Kafka, Nats, Redis, Webhook
from targets import wait_drained


class Changes:
    """Threads that overwrite and delete keys of their own. `acked`: (key, version id), in order for a key."""

    def __init__(self, cluster, bucket, threads=4):
        self.acked, self._bucket, self._stop = [], bucket, threading.Event()
        self._clients = [cluster.s3(gateway, attempts=1) for gateway in range(len(cluster.endpoints))]
        self._pool = ThreadPoolExecutor(threads)
        self._writers = [self._pool.submit(self._write, thread) for thread in range(threads)]

    def _write(self, thread):
        for number, client in enumerate(itertools.cycle(self._clients)):
            # The pause keeps the events within what the Kafka mock retains.
            if self._stop.wait(0.04):
                return
            where = {"Bucket": self._bucket, "Key": f"w{thread}/{number // 3 % 7}"}
            try:
                reply = client.put_object(**where, Body=b"x") if number % 5 else client.delete_object(**where)
            except (BotoCoreError, ClientError):
                continue
            self.acked.append((where["Key"], reply["VersionId"]))

    def wait_for(self, more):
        count = len(self.acked) + more
        wait_until(f"{more} more changes", lambda: len(self.acked) >= count, 120)

    def stop(self):
        self._stop.set()
        self._pool.shutdown()
        for writer in self._writers:
            writer.result()


def by_key(pairs):
    grouped = defaultdict(list)
    for key, value in pairs:
        grouped[key].append(value)
    return grouped


@pytest.mark.early
class Faults(EventCase):
    @classmethod
    def make_cluster(cls):
        return Cluster("event-faults", storage=3)

    def test_kills_and_an_outage_under_load(self):
        cluster = self.cluster
        receivers = [self.started(kind()) for kind in (Webhook, Nats, Redis, Kafka)]
        bucket = self.subscribed(*map(self.add, receivers))
        cluster.s3().put_bucket_versioning(Bucket=bucket, VersioningConfiguration={"Status": "Enabled"})
        changes = Changes(cluster, bucket)
        self.addCleanup(changes.stop)
        for receiver in receivers:
            receiver.wait_for(20)

        for receiver in receivers:
            receiver.stop()
        self.restart(cluster.leader(), changes)
        for receiver in receivers:
            receiver.start()
        # Between them they lead every range and hold every lease.
        for node in cluster.of("coordinator") + cluster.of("gateway"):
            self.restart(node, changes)
        changes.stop()

        total = wait_drained(cluster, "notification", bucket, seconds=240)
        self.assertEqual((total["failed"], total["gap"]), (0, 0))
        pages = cluster.s3().get_paginator("list_object_versions").paginate(Bucket=bucket)
        stored = {(item["Key"], item["VersionId"]) for item in pages.search("[Versions, DeleteMarkers][]")}
        for receiver in receivers:
            with self.subTest(receiver.type):
                self.check(receiver.messages(), changes.acked, stored)

    def restart(self, node, changes):
        node.kill()
        changes.wait_for(30)
        self.cluster.wait_ready([node.start()])

    def check(self, messages, acked, stored):
        # A duplicate has the same id and body, and the first arrival counts.
        unique = list(dict.fromkeys(messages))
        self.assertEqual(len(unique), len({message.id for message in messages}))
        events = [json.loads(message.body) for message in unique]
        objects = [(key_of(event), event["Records"][0]["s3"]["object"]) for event in events]
        arrived = [(key, found["versionId"]) for key, found in objects]
        self.assertCountEqual(arrived, stored)
        self.assertEqual(by_key(filter(set(acked).__contains__, arrived)), by_key(acked))
        for sequencers in by_key((key, found["sequencer"]) for key, found in objects).values():
            self.assertEqual(sequencers, sorted(set(sequencers)))


class HungTargets(EventCase):
    @classmethod
    def make_cluster(cls):
        return AllInOneCluster("hung-targets")

    def test_they_hold_up_no_client_no_other_target_and_no_shutdown(self):
        healthy = self.started(Webhook())
        webhook, nats, redis, kafka = hung = [self.started(kind()) for kind in (Webhook, Nats, Redis, Kafka)]
        # Longer than any wait of this test.
        targets = [self.add(receiver, options={"timeout": "2m"}) for receiver in hung]
        first = self.add(healthy)
        bucket, keys = self.subscribed(first, *targets), {f"key-{number}" for number in range(40)}
        webhook.responsive.clear()
        kafka.stop()
        for server in (nats, redis):
            server.process.send_signal(signal.SIGSTOP)

        self.put(bucket, *keys)
        wait_drained(self.cluster, "notification", bucket, first["name"], seconds=60)
        self.assertEqual(set(map(key_of, healthy.events())), keys)
        self.assertEqual(webhook.events(), [])
        self.assertEqual(self.cluster.nodes[0].terminate(), 0)

        webhook.responsive.set()
        kafka.start()
        for server in (nats, redis):
            server.process.send_signal(signal.SIGCONT)
        self.cluster.start()
        wait_drained(self.cluster, "notification", bucket)
        for receiver in hung:
            self.assertEqual(set(map(key_of, receiver.events())), keys, receiver.type)
