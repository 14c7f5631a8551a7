"""Which gateway delivers to a target, and what it does when it cannot."""

import itertools
import json
import shutil
import unittest

from cluster import Cluster, s3_client, wait_until
from event_receivers import Webhook
from targets import add_target, delivery_status, run, subscribe, wait_drained
from test_recovery import offline


def key_of(event):
    return event["Records"][0]["s3"]["object"]["key"] if "Records" in event else None


class Delivery(unittest.TestCase):
    def setUp(self):
        self.cluster = Cluster("delivery", coordinators=1, storage=1, gateways=2, REPLICATION_FACTOR=1)
        self.addCleanup(self.cluster.close)
        self.cluster.start(180)
        self.hook = self.enterContext(Webhook())
        self.use_gateway(0)
        self.arn = add_target(self.cluster, "hook", "webhook", self.hook.url)["arn"]
        self.s3.create_bucket(Bucket="photos")
        subscribe(self.s3, "photos", self.arn)

    def use_gateway(self, number):
        self.gateway, self.s3 = number, self.cluster.s3(number)

    def put(self, key):
        self.s3.put_object(Bucket="photos", Key=key, Body=b"x")

    def target(self):
        return delivery_status(self.cluster, "notification", gateway=self.gateway)["targets"][0]

    def wait_for(self, what, condition):
        return wait_until(what, lambda: condition(self.target()), 120, 0.25)

    def wait_for_event(self, key):
        wait_until(f"the event of {key} arrives", lambda: key in map(key_of, self.hook.events()))

    def failing_holder(self, key):
        """Returns the gateway that keeps trying to deliver the key, and sends requests to the other."""
        self.hook.status = 503
        self.put(key)
        name = self.wait_for("deliveries fail", lambda target: target.get("failure") and target.get("gateway"))
        holder = self.cluster.node(name)
        self.use_gateway(1 - self.cluster.of("gateway").index(holder))
        return holder

    def test_a_stopping_gateway_releases_its_lease(self):
        holder = self.failing_holder("a")
        self.assertEqual(holder.terminate(), 0)
        self.assertNotEqual(self.target().get("gateway"), holder.name)
        self.hook.status = 200
        self.wait_for_event("a")
        self.wait_for("the failure is withdrawn", lambda target: target["state"] == "active")

    def test_a_frozen_holder_is_replaced_and_sends_no_later_change(self):
        holder = self.failing_holder("a")
        self.put("a")
        holder.pause()
        self.hook.status = 200
        wait_drained(self.cluster, "notification", gateway=self.gateway)
        holder.resume()
        holder.wait_for_log("the lease could not be renewed")
        ids = [message.id for message in self.hook.messages()]
        _, second = dict.fromkeys(ids)
        self.assertEqual(ids.count(second), 1)
        self.wait_for("the idle lease is released", lambda target: "gateway" not in target)
        self.put("b")
        self.wait_for_event("b")

    def test_a_paused_target_gets_a_new_queue_limit(self):
        def drops():
            before = self.target()["counts"]["gap"]
            self.put("k" * 1000)
            return self.target()["counts"]["gap"] > before

        run(self.cluster, "target", "pause", "hook")
        for _ in range(20):
            self.put("k" * 1000)
        self.assertFalse(drops())
        run(self.cluster, "target", "update", "hook", "--queue-limit", "16KiB")
        wait_until("the lower limit applies", drops)
        self.assertEqual(self.hook.events(), [])
        run(self.cluster, "target", "resume", "hook")
        self.hook.wait_for(21)

    def test_a_change_that_always_fails_is_parked(self):
        numbers = itertools.count()

        def is_parked(target):
            self.put(f"good-{next(numbers)}")
            return target["counts"]["failed"] == 1

        self.hook.status = lambda event: 500 if key_of(event) == "bad" else 200
        self.put("bad")
        self.wait_for("the change is parked", is_parked)
        self.hook.status = 200
        run(self.cluster, "notification", "retry", "photos")
        self.wait_for_event("bad")

    def test_sequences_that_a_restore_repeats_are_delivered(self):
        coordinator, backups = self.cluster.node("c1"), self.cluster.directory / "backups"
        self.hook.status = lambda event: 503 if key_of(event) == "queued" else 200
        self.put("queued")
        run(self.cluster, "backup", "create", "--to", backups)
        for key in "abc":
            self.put(key)
        self.hook.wait_for(3)
        coordinator.kill()
        shutil.rmtree(coordinator.data)
        restored = offline(coordinator, "restore", "--from", str(backups), "--yes")
        self.assertEqual(restored.returncode, 0, restored.stderr)
        coordinator.start()
        wait_until("the hold is released", lambda: self.cluster.dstnode("hold", "release").returncode == 0, 120, 0.5)
        self.put("after")
        self.wait_for_event("after")
        self.hook.status = 200
        self.wait_for_event("queued")

    def test_changes_wait_while_their_account_may_not_use_the_target(self):
        run(self.cluster, "account", "create", "shop")
        key = json.loads(run(self.cluster, "key", "create", "--account", "shop", "--json").stdout)
        shop = s3_client(self.cluster.endpoint, key["id"], key["secret"])
        run(self.cluster, "target", "update", "hook", "--account", "shop")
        shop.create_bucket(Bucket="orders")
        subscribe(shop, "orders", self.arn)
        run(self.cluster, "target", "update", "hook", "--account", "dstorage")
        shop.put_object(Bucket="orders", Key="order", Body=b"x")
        self.wait_for("the reason is reported", lambda target: "shop may no longer" in target.get("failure", ""))
        self.put("photo")
        self.assertEqual(list(map(key_of, self.hook.wait_for(1))), ["photo"])
        run(self.cluster, "target", "update", "hook", "--account", "shop")
        self.wait_for_event("order")
