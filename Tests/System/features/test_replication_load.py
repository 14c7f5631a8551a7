"""Replication under load, with kill -9 of leaders and gateways and an outage of the targets."""

import hashlib
import random
import threading
from concurrent.futures import ThreadPoolExecutor

from botocore.exceptions import BotoCoreError, ClientError

import targets
from bucket_record import differences, record
from cluster import Cluster, wait_until
from content import MIB
from migration_case import put_parts
from replication_case import ReplicationCase, configure, rule, versioned

WRITERS, CHANGES_PER_PHASE = 4, 60


class UnderLoad(ReplicationCase):
    @classmethod
    def make_cluster(cls):
        return Cluster("replication-load", storage=1, REPLICATION_FACTOR=1)

    def write(self, number, s3):
        """Returns the digests of the acknowledged versions that it has not tried to delete."""
        choose, kept = random.Random(number), {}
        while not self.done.wait(0.1):
            key, action = f"key-{choose.randrange(40)}", choose.random()
            try:
                if action < 0.6 or not kept:
                    body = choose.randbytes(choose.choice([0, 100, 5_000, 100_000]))
                    version = s3.put_object(Bucket=self.name, Key=key, Body=body)["VersionId"]
                    kept[key, version] = hashlib.sha256(body).hexdigest()
                elif action < 0.61:
                    put_parts(s3, self.name, key, [choose.randbytes(5 * MIB), b"end"])
                elif action < 0.75:
                    s3.delete_object(Bucket=self.name, Key=key)
                else:
                    key, version = choose.choice(list(kept)[-5:])
                    where = {"Bucket": self.name, "Key": key, "VersionId": version}
                    if action < 0.9:
                        s3.put_object_tagging(**where, Tagging={"TagSet": [{"Key": "n", "Value": str(action)}]})
                    else:
                        del kept[key, version]
                        s3.delete_object(**where)
                self.changes += 1
            except ClientError as error:
                if error.response["ResponseMetadata"]["HTTPStatusCode"] < 500:
                    raise
            except BotoCoreError:
                continue
        return kept

    def progress(self):
        goal = self.changes + CHANGES_PER_PHASE
        wait_until("clients write", lambda: self.changes >= goal, 120)

    def wait_delivering(self):
        def delivered():
            return targets.delivery_status(self.cluster, "replication", self.name)["total"]["delivered"]

        before = wait_until("a delivery", delivered)
        wait_until("more deliveries", lambda: delivered() > before)

    def inject_faults(self, peer):
        self.progress()
        # Each coordinator in turn includes the leader of the bucket's range, and each gateway the one that delivers.
        for node in self.cluster.of("coordinator") + self.cluster.of("gateway"):
            self.wait_delivering()
            node.kill()
            self.progress()
            node.start()
            self.cluster.wait_ready()
        self.wait_delivering()
        self.store.kill()
        peer.kill_all()
        self.progress()
        self.store.start()
        peer.start()
        self.progress()

    def test_all_sites_end_up_equal(self):
        peer = ReplicationCase.make_cluster()
        self.addCleanup(peer.close)
        peer.start()
        self.add_target("peer", url=peer.endpoint, key=(peer.access_key, peer.secret_key))
        self.create()
        destinations = self.copies | {"peer": versioned(peer.s3(), "copy")}
        configure(self.s3, self.name, *(rule(*pair) for pair in destinations.items()), deletes=True)

        self.done, self.changes = threading.Event(), 0
        with ThreadPoolExecutor(WRITERS) as pool:
            writers = [pool.submit(self.write, n, self.cluster.s3(n % 2, attempts=1)) for n in range(WRITERS)]
            try:
                self.inject_faults(peer)
            finally:
                self.done.set()

        self.assert_equal()
        copied = record(peer.s3(), "copy")
        self.assertEqual(differences(record(self.s3, self.name), copied), [])
        digests = {(entry["Key"], entry["VersionId"]): entry.get("bytes") for entry in copied}
        for writer in writers:
            self.assertEqual({name: digests.get(name) for name in writer.result()}, writer.result())
