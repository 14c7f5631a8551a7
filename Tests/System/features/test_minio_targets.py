"""MINIO_NOTIFY_ variables, MinIO's shapes of events, and what `target test` reports."""

import json
import socket
import unittest

import pytest

from all_in_one import AllInOneCluster
from certificates import Authority
from cluster import wait_until
from event_case import EventCase
from event_receivers import Kafka, Nats, Redis, Webhook
from source_stores import MinIO, needs_sources
from targets import run, wait_drained


def subscribe(case, nats, subject):
    """A plain subscriber. Returns a function that gives its next event."""
    connection = case.enterContext(socket.create_connection(("127.0.0.1", nats.port), timeout=60))
    lines = case.enterContext(connection.makefile("rb"))
    connection.sendall(f'CONNECT {{"verbose":false}}\r\nSUB {subject} 1\r\nPING\r\n'.encode())
    while lines.readline() != b"PONG\r\n":
        pass

    def receive():
        while not (line := lines.readline()).startswith(b"MSG"):
            assert line
        return json.loads(lines.read(int(line.split()[-1])))

    return receive


def variables(kind, name, **keys):
    return {f"MINIO_NOTIFY_{kind}_{key.upper()}{name}": value for key, value in {"enable": "on", **keys}.items()}


def select(s3, *arns):
    s3.create_bucket(Bucket="photos")
    rules = [{"QueueArn": f"arn:minio:sqs::{arn}", "Events": ["s3:ObjectCreated:*", "s3:ObjectRemoved:*"]} for arn in arns]
    s3.put_bucket_notification_configuration(Bucket="photos", NotificationConfiguration={"QueueConfigurations": rules})


def shape(value):
    """The structure above the records, and what consumers read of each."""
    if isinstance(value, list):
        return [shape(one) for one in value]
    if "s3" in value:
        found = value["s3"]["object"]
        return value["eventName"], value["s3"]["bucket"]["name"], found["key"], found.get("size"), found.get("eTag")
    return {name: len(one) if name == "EventTime" else one if isinstance(one, str) else shape(one) for name, one in value.items()}


class Variables(unittest.TestCase):
    def node(self, environment):
        cluster = AllInOneCluster("notify", **environment)
        self.addCleanup(cluster.close)
        return cluster.start()

    @needs_sources
    @pytest.mark.early
    def test_consumers_get_what_minio_sends(self):
        hook, redis, nats = (self.enterContext(receiver()) for receiver in (Webhook, Redis, Nats))
        address = f"127.0.0.1:{redis.port}"
        environment = {
            **variables("WEBHOOK", "_PRIMARY", endpoint=hook.url.replace("//", "//user:pw@"), queue_limit="5"),
            **variables("REDIS", "_PRIMARY", address=address, key="list", format="access"),
            **variables("REDIS", "", address=address, key="hash"),
            **variables("NATS", "_bus", address=f"127.0.0.1:{nats.port}", subject="plain"),
        }
        receive = subscribe(self, nats, "plain")

        def consume(s3):
            select(s3, "PRIMARY:webhook", "PRIMARY:redis", "_:redis", "bus:nats")
            steps = [(s3.put_object, "a/b c", 1), (s3.put_object, "gone", 2), (s3.delete_object, "gone", 1)]
            for count, (call, key, fields) in enumerate(steps, 1):
                call(Bucket="photos", Key=key, **({"Body": b"x"} if call == s3.put_object else {}))
                expected = (b"%d" % count, b"%d" % fields, count)
                wait_until("the event", lambda e=expected: (redis.call("LLEN list"), redis.call("HLEN hash"), len(hook.events())) == e)
            seen = {
                "webhook": (shape(hook.events()), hook.requests[-1].headers["authorization"]),
                "list": shape([json.loads(entry) for entry in redis.call("LRANGE list 0 -1")]),
                "hash": (redis.call("HKEYS hash"), shape(json.loads(redis.call("HVALS hash")[0]))),
                "nats": shape([receive() for _ in steps]),
            }
            redis.call("FLUSHALL")
            hook.requests.clear()
            return seen

        minio = MinIO(**environment)
        self.addCleanup(minio.close)
        theirs = consume(minio.start().await_targets(4).client())
        minio.kill()
        cluster = self.node(environment)
        self.assertEqual(consume(cluster.s3()), theirs)
        self.assertNotRegex(cluster.nodes[0].log.read_text(), "MINIO_NOTIFY_[A-Z]")

    def test_a_restart_applies_changed_variables(self):
        kafka, old, new = (self.enterContext(receiver()) for receiver in (Kafka, Webhook, Webhook))
        cluster = self.node({
            **variables("KAFKA", "_1", brokers=kafka.mock.servers, topic="events"),
            **variables("WEBHOOK", "", endpoint=old.url, auth_token="old"),
            **variables("WEBHOOK", "_BAD", endpoint="no url"), **variables("AMQP", "", url="amqp://127.0.0.1"),
        })
        node = cluster.nodes[0]
        select(cluster.s3(), "1:kafka", "_:webhook")
        node.terminate()
        del node.environment["MINIO_NOTIFY_WEBHOOK_AUTH_TOKEN"]
        node.environment["MINIO_NOTIFY_WEBHOOK_ENDPOINT"] = new.url
        wait_until("the node is ready", node.start().is_ready)
        cluster.s3().put_object(Bucket="photos", Key="k")
        wait_drained(cluster, "notification")
        self.assertEqual([len(receiver.events()) for receiver in (kafka, old, new)], [1, 0, 1])
        self.assertIsNone(new.requests[0].headers["authorization"])
        self.assertRegex(node.log.read_text(), "(?s)MINIO_NOTIFY_AMQP_URL.*is invalid and gets no events.*minio-webhook-BAD")


class TargetTest(EventCase):
    @classmethod
    def make_cluster(cls):
        return AllInOneCluster("target-test")

    def failure(self, target):
        done = run(self.cluster, "target", "test", target["name"], code=2)
        return done.stdout + done.stderr

    def test_a_full_stream(self):
        target = self.add(self.started(Nats(max_msgs=1, discard="new")))
        self.put(self.subscribed(target), "k")
        wait_drained(self.cluster, "notification", target=target["name"])
        self.assertIn("has reached its maximum messages", self.failure(target))

    def test_a_subscriber_without_a_stream(self):
        nats = self.started(Nats())
        subscribe(self, nats, "plain")
        target = self.add(nats, "--no-check", options={"subject": "plain", "timeout": "3s"})
        self.assertIn("jetstream=off", self.failure(target))

    def test_a_denied_subject_without_jetstream(self):
        users = 'authorization { users: [{user: a, password: b, permissions: {publish: {deny: "plain"}}}] }'
        nats = self.started(Nats(users, login={"user": "a", "pass": "b"}))
        options = {"subject": "plain", "jetstream": "off", "user": "a"}
        target = self.add(nats, "--no-check", options=options, secrets={"password": "b"})
        self.assertIn("Permissions Violation", self.failure(target))

    def test_redis(self):
        authority = Authority(self.cluster.directory / "authority")
        secure = self.started(Redis(authority=authority))
        target = self.add(secure, "--no-check", "--target-ca-file", authority.file)
        self.assertIn("TLS client certificate", self.failure(target))
        redis = self.started(Redis())
        redis.options = {"list": "events"}
        target = self.add(redis)
        self.assertEqual(redis.call("EXISTS events"), b"0")
        redis.call("CONFIG SET maxmemory 1")
        self.assertIn("OOM", self.failure(target))

    def test_a_receiver_that_takes_only_the_test_event(self):
        hook = self.started(Webhook())
        hook.status = lambda event: 500 if event["Records"] else 200
        target = self.add(hook)
        self.put(self.subscribed(target), "k")
        self.wait_failing(target, "500")
        self.assertRegex(self.failure(target), "deliveries to it fail.*500")
        hook.status = 200
        run(self.cluster, "target", "test", target["name"])
