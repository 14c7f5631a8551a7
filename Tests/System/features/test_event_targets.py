"""Each type of event target against its server: formats, authentication, TLS and errors."""

import select
import socket
import socketserver
import ssl
import threading
from contextlib import suppress

from all_in_one import AllInOneCluster
from certificates import Authority
from cluster import wait_until
from event_case import EventCase, key_of
from event_receivers import Kafka, Nats, Redis, Webhook, is_signed
from kafka_scram import ScramListeners
from nats_keys import NKey, operator_mode
from ports import free_ports
from targets import wait_drained

ODD_KEY = 'ü "a"\r\nPING\r\n+ b'
PASSWORD = 'correct "horse" battery'
WRONG = {"password": "incorrect-horse"}


class TargetCase(EventCase):
    @classmethod
    def make_cluster(cls):
        cluster = AllInOneCluster("event-targets")
        cls.authority = Authority(cluster.directory / "target-ca")
        cls.trusting = ("--target-ca-file", cls.authority.file)
        issued = cls.authority.issue(usage="clientAuth")
        cls.identity = {"client-certificate": issued.chain.read_text(), "client-key": issued.key.read_text()}
        return cluster

    def assert_delivers(self, receiver, *flags, **settings):
        before = len(receiver.events())
        target = self.add(receiver, *flags, **settings)
        bucket = self.subscribed(target)
        self.put(bucket, ODD_KEY)
        # A probe has stored nothing.
        self.assertEqual({key_of(event) for event in receiver.wait_for(before + 1)[before:]}, {ODD_KEY})
        return target, bucket

    def assert_probe_fails(self, reason, receiver, *flags, **settings):
        with self.assertRaisesRegex(AssertionError, f"(?s)exited with .*({reason})") as caught:
            self.add(receiver, *flags, **settings)
        for secret in settings.get("secrets", {}).values():
            self.assertNotIn(secret[:100], str(caught.exception) + self.cluster.nodes[0].log.read_text())

    def assert_refuses_one(self, receiver, key):
        bucket = self.subscribed(self.add(receiver))
        self.put(bucket, key)
        self.assertEqual(wait_drained(self.cluster, "notification", bucket)["failed"], 1)
        self.put(bucket, "next")
        self.assertEqual({key_of(event) for event in receiver.wait_for(1)}, {"next"})


class Protocols(TargetCase):
    def test_webhook(self):
        webhook = self.started(Webhook(self.authority.issue()))
        self.assert_probe_fails("not trusted", webhook)
        target, _ = self.assert_delivers(
            webhook, *self.trusting, url=webhook.url + "?a=%2F", secrets={"token": "abc123\n"}
        )
        for request in webhook.requests:
            self.assertTrue(is_signed(request, target["signingSecret"]))
            self.assertEqual(request.headers["authorization"], "Bearer abc123")
            self.assertEqual(request.path, "/events?a=%2F")
        webhook.status = 307
        self.assert_probe_fails("redirects are not followed", webhook, *self.trusting)
        self.assertNotIn("/redirected", [request.path for request in webhook.requests])

    def test_nats(self):
        rights = 'permissions: {publish: "s3.>", subscribe: "_INBOX.>"}'
        users = f"{{user: test, password: test}}, {{user: dst, password: '{PASSWORD}', {rights}}}"
        nats = self.started(
            Nats(f"authorization {{users: [{users}]}}", {"user": "test", "pass": "test"}, self.authority)
        )
        nats.options["user"], secrets = "dst", {"password": PASSWORD}
        self.assert_probe_fails("not trusted", nats, secrets=secrets)
        self.assert_probe_fails("requires TLS", nats, url=nats.url.replace("tls", "nats"), secrets=secrets)
        self.assert_probe_fails("Authorization Violation", nats, *self.trusting, secrets=WRONG)
        for subject, reason in (("s3.other", "no JetStream stream"), ("other", "Permissions Violation")):
            self.assert_probe_fails(reason, nats, *self.trusting, secrets=secrets, options={"subject": subject})
        first_is_down = f"tls://127.0.0.1:{free_ports(1)[0]},tls://localhost:{nats.port}"
        self.assert_delivers(nats, *self.trusting, url=first_is_down, secrets=secrets)

    def test_redis(self):
        user = ("--user", "dst", "on", ">correct-horse", "~events", "+xadd", "+select")
        redis = self.started(Redis(*user, database=3, authority=self.authority))
        redis.options["user"], secrets = "dst", {"password": "correct-horse", **self.identity}
        self.assert_probe_fails("WRONGPASS", redis, *self.trusting, secrets={**secrets, **WRONG})
        self.assert_probe_fails("NOPERM", redis, *self.trusting, secrets=secrets, options={"stream": "other"})
        _, bucket = self.assert_delivers(redis, *self.trusting, secrets=secrets)
        self.assertEqual(redis.messages()[0].key, f"{bucket}/{ODD_KEY}")

    def test_kafka(self):
        kafka = self.started(Kafka())
        kafka.mock.fail_topic("missing", 3)
        self.assert_probe_fails("Unknown topic", kafka, options={"topic": "missing"})
        _, bucket = self.assert_delivers(kafka, options={"compression": "zstd"})
        self.assertEqual(kafka.messages()[0].key, f"{bucket}/{ODD_KEY}")


class Details(TargetCase):
    def test_a_webhook_refuses_with_422_but_not_with_400(self):
        webhook = self.started(Webhook())
        webhook.status = lambda event: 422 if "unwanted" in str(event) else 200
        self.assert_refuses_one(webhook, "unwanted")
        target = self.add(webhook)
        bucket, webhook.status = self.subscribed(target), 400
        self.put(bucket, "later")
        self.wait_failing(target, "HTTP status 400")
        webhook.status = 204
        self.assertEqual(key_of(webhook.wait_for(2)[-1]), "later")
        self.assertEqual(len({request.headers["webhook-id"] for request in webhook.requests[-2:]}), 1)

    def test_nats_token_nkey_and_creds(self):
        nats = self.started(Nats("authorization {token: opensesame}", {"auth_token": "opensesame"}))
        self.assert_delivers(nats, secrets={"token": "opensesame"})
        self.assert_probe_fails("does not use TLS", nats, url=nats.url.replace("nats", "tls"))
        key = NKey("user")
        users = f"authorization {{users: [{{user: test, password: test}}, {{nkey: {key.public}}}]}}"
        nats = self.started(Nats(users, {"user": "test", "pass": "test"}))
        self.assert_probe_fails("Authorization Violation", nats, secrets={"credentials": NKey("user").seed})
        self.assert_delivers(nats, secrets={"credentials": key.seed})
        configuration, login, creds = operator_mode()
        self.assert_delivers(self.started(Nats(configuration, login)), secrets={"credentials": creds})

    def test_nats_refuses_a_large_event(self):
        self.assert_refuses_one(self.started(Nats(max_msg_size=2500)), "ü" * 500)
        self.assert_refuses_one(self.started(Nats("max_payload: 2500")), "ü" * 500)

    def test_events_wait_for_a_full_nats_stream(self):
        target, bucket = self.assert_delivers(self.started(Nats(max_msgs=1, discard="new")))
        self.put(bucket, "second")
        self.assertEqual(self.wait_failing(target, "maximum messages")["failed"], 0)

    def test_redis_errors_and_trimming(self):
        redis = self.started(Redis("--stream-node-max-entries", 1, "--rename-command", "AUTH", ""))
        self.assert_probe_fails("unknown command", redis, secrets={"password": "long" * 50})
        redis.call("SET text 1")
        self.assert_probe_fails("holds a string", redis, options={"stream": "text"})
        target = self.add(redis, options={"max-length": 3})
        bucket = self.subscribed(target)
        self.assertEqual(redis.call("EXISTS events"), b"0")
        redis.call("CONFIG SET maxmemory 1")
        self.put(bucket, *"abcdefgh")
        self.wait_failing(target, "OOM")
        redis.call("CONFIG SET maxmemory 0")
        self.assertEqual(wait_drained(self.cluster, "notification", bucket)["delivered"], 8)
        self.assertEqual(len(redis.events()), 3)

    def test_kafka_errors(self):
        kafka = self.started(Kafka())
        message_too_large, not_enough_replicas, topic_denied, out_of_order_sequence = 10, 19, 29, 45
        kafka.mock.fail_next_produce(message_too_large)
        self.assert_refuses_one(kafka, "large")
        bucket = self.subscribed(self.add(kafka))
        # librdkafka retries the first itself, and the last is fatal to a producer.
        for code in (not_enough_replicas, topic_denied, out_of_order_sequence):
            kafka.mock.fail_next_produce(code)
            self.put(bucket, f"after-{code}")
            wait_until("the event arrives", lambda code=code: f"after-{code}" in map(key_of, kafka.events()))

    def test_kafka_tls_and_sasl(self):
        """only the probe: the mock has neither, and its metadata leads past a proxy"""
        kafka = self.started(Kafka())
        port, settings = int(kafka.url.rpartition(":")[2]), {"secrets": self.identity}
        url = f"kafkas://localhost:{self.tls_proxy(port, 'DNS:localhost')}"
        self.add(kafka, *self.trusting, url=url, **settings)
        self.assert_probe_fails("certificate verify failed", kafka, url=url, **settings)
        url = f"kafkas://localhost:{self.tls_proxy(port, 'DNS:other.invalid,IP:127.0.0.1')}"
        self.assert_probe_fails("certificate verify failed", kafka, *self.trusting, url=url, **settings)
        sasl = {"user": "dst", "sasl-mechanism": "scram-sha-512"}
        self.assert_probe_fails("required by mechanism SCRAM-SHA-512", kafka, options=sasl, secrets=WRONG)

    def test_kafka_gets_the_whole_client_chain(self):
        kafka = self.started(Kafka())
        issued = Authority(self.cluster.directory / "intermediate-ca", self.authority).issue(usage="clientAuth")
        url = f"kafkas://localhost:{self.tls_proxy(int(kafka.url.rpartition(':')[2]), 'DNS:localhost')}"
        identity = {"client-certificate": issued.chain.read_text(), "client-key": issued.key.read_text()}
        self.add(kafka, *self.trusting, url=url, secrets=identity)

    def test_kafka_4_accepts_scram_or_the_error_names_the_library(self):
        kafka = self.started(Kafka())
        login = {"options": {"user": "dst", "sasl-mechanism": "scram-sha-512"}, "secrets": {"password": PASSWORD}}
        kafka_3, kafka_4 = (self.started(ScramListeners(kafka.mock, PASSWORD, version)) for version in (3, 4))
        self.assert_delivers(kafka, url=kafka_3.url, **login)
        version = kafka.mock.library_version
        if [int(part) for part in version.partition("-")[0].split(".")] >= [2, 6, 1]:
            self.assert_delivers(kafka, url=kafka_4.url, **login)
            login["secrets"], reason = WRONG, "Local: [^:]+: sasl_plaintext://.*invalid credentials"
        else:
            reason = f"for Kafka 4 upgrade librdkafka {version} to 2.6.1 or later.*invalid credentials"
        login["options"]["timeout"] = "2s"
        self.assert_probe_fails(reason, kafka, url=kafka_4.url, **login)

    def test_a_broker_with_another_name_or_a_mismatched_key(self):
        redis = self.started(Redis())
        url = f"rediss://127.0.0.1:{self.tls_proxy(redis.port, 'DNS:other.invalid')}"
        self.assert_probe_fails("not trusted", redis, *self.trusting, url=url, secrets=self.identity)
        mismatched = {**self.identity, "client-key": self.authority.issue().key.read_text()}
        self.assert_probe_fails("client-key", redis, *self.trusting, url=url, secrets=mismatched)

    def test_servers_of_other_protocols(self):
        nats, redis = self.started(Nats()), self.started(Redis())
        self.assert_probe_fails("not that of a Redis", redis, url=f"redis://127.0.0.1:{nats.port}")
        self.assert_probe_fails(
            "no response within 1s", nats, url=f"nats://127.0.0.1:{redis.port}", options={"timeout": "1s"}
        )
        endless = self.serve(lambda client: (client.sendall(b"x" * 100_000), client.recv(1)))
        self.assert_probe_fails("too large", nats, url=f"nats://127.0.0.1:{endless}")

    def serve(self, handle):
        def handler(client, *_):
            with suppress(OSError):
                handle(client)

        server = self.started(socketserver.ThreadingTCPServer(("127.0.0.1", 0), handler))
        server.daemon_threads = True
        threading.Thread(target=server.serve_forever, args=(0.05,), daemon=True).start()
        self.addCleanup(server.shutdown)
        return server.server_address[1]

    def tls_proxy(self, port, names):
        context = ssl.create_default_context(ssl.Purpose.CLIENT_AUTH, cafile=self.authority.file)
        context.verify_mode, issued = ssl.CERT_REQUIRED, self.authority.issue(names)
        context.load_cert_chain(issued.chain, issued.key)

        def relay(plain):
            with (
                context.wrap_socket(plain, server_side=True) as client,
                socket.create_connection(("127.0.0.1", port)) as server,
            ):
                while data := (ready := select.select([client, server], [], [])[0][0]).recv(1 << 16):
                    (server if ready is client else client).sendall(data)

        return self.serve(relay)


class WithoutLibrdkafka(TargetCase):
    @classmethod
    def make_cluster(cls):
        cluster = AllInOneCluster("no-librdkafka")
        cls.unloadable = cluster.directory / "librdkafka.so.1"
        cls.unloadable.touch()
        cluster.nodes[0].environment["LD_LIBRARY_PATH"] = str(cluster.directory)
        return cluster

    def test_events_wait_until_it_is_installed(self):
        kafka = self.started(Kafka())
        self.assert_probe_fails("package librdkafka1", kafka)
        target = self.add(kafka, "--no-check")
        self.put(self.subscribed(target), "waiting")
        self.wait_failing(target, "cannot load librdkafka")
        self.unloadable.unlink()
        self.assertEqual(key_of(kafka.wait_for(1)[0]), "waiting")
        self.assertEqual(self.cluster.nodes[0].terminate(), 0)
