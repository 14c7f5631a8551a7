"""MinIO's ListenBucketNotification, over plain HTTP and with mc."""

import http.client
import json
import time

from access_case import policy, statement
from cluster import wait_until
from notification_case import NotificationCase, needs_mc, summary
from raw_s3 import RawS3

EVENTS = "events=s3%3AObjectCreated%3A%2A&events=s3%3AObjectRemoved%3A%2A"


class ListenCase(NotificationCase):
    def listen(self, query="", user="alice", gateway=0, status=200):
        """The response, whose body is still to be read. Closing it closes the connection."""
        raw = RawS3(self.cluster.endpoints[gateway], *self.keys[user or "alice"])
        target = f"/{self.name}?{EVENTS}{query}"
        with raw.connect() as connection:
            connection.sendall(raw.head("GET", target) if user else f"GET {target} HTTP/1.1\r\nHost: a\r\n\r\n".encode())
            response = self.enterContext(http.client.HTTPResponse(connection))
        response.begin()
        self.assertEqual(response.status, status)
        return response

    def line(self, stream):
        """Keep-alives would hold off the socket's timeout for ever."""
        deadline, line = time.monotonic() + 60, b""
        while not line.endswith(b"\n"):
            self.assertLess(time.monotonic(), deadline, "no line has arrived")
            line += stream.read(1)
        return json.loads(line)

    def records(self, stream, count):
        lines = [self.line(stream) for _ in range(count)]
        self.assertEqual([line for line in lines if not line["Records"]], [])
        return [line["Records"][0] for line in lines]

    def assert_ends(self, stream, *codes):
        self.assertIn(self.line(stream)["Error"]["Code"], codes)
        with self.assertRaises(http.client.IncompleteRead):
            stream.read()

    def grant(self, *statements):
        self.alice.put_bucket_policy(Bucket=self.name, Policy=policy(*statements))


class Listen(ListenCase):
    def test_a_stream_has_the_selected_changes_of_all_gateways_in_order(self):
        self.put("a/before.jpg")
        stream = self.listen("&prefix=a%2F&suffix=.jpg", gateway=1)
        keys = [f"a/{number} +.jpg" for number in range(60)]
        self.put("b.jpg", "a/b.png", *keys)
        self.alice.delete_object(Bucket=self.name, Key=keys[0])
        records = self.records(stream, 61)
        self.assertEqual(
            summary(records), [*(("s3:ObjectCreated:Put", key) for key in keys), ("s3:ObjectRemoved:Delete", keys[0])])
        self.assertEqual(records[0]["source"]["host"], "127.0.0.1")

    def test_parameters(self):
        for query in ("&ping=0", "&prefix=a&prefix=b", "&events=a"):
            self.listen(query, status=400)
        self.listen("&events=s3%3AReplication%3A%2A", status=501)
        self.assertEqual(self.line(self.listen("&ping=1")), {"Records": None})

    def test_another_account_sees_only_its_prefix_until_that_is_denied(self):
        self.listen()
        allow = statement("Allow", "s3:List*", [self.name], "bob", Condition={"StringLike": {"s3:prefix": "bob/*"}})
        self.grant(allow)
        self.listen(user="bob", status=403)
        stream = self.listen("&prefix=bob%2F", "bob")
        self.put("secret", "bob/a")
        (record,) = self.records(stream, 1)
        self.assertEqual(
            (record["s3"]["object"]["key"], record["userIdentity"]["principalId"], record["source"]["host"]),
            ("bob/a", "", ""))
        self.grant(allow, statement("Deny", "s3:ListBucket", [self.name], "bob"))
        self.put("bob/b")
        self.assert_ends(stream, "AccessDenied")

    def test_metadata_is_shown_only_to_a_listener_that_may_read_it(self):
        self.keys["reader"] = self.new_key("alice", policy(
            statement("Allow", "s3:*", [self.name, f"{self.name}/*"]),
            statement("Deny", "s3:GetObject", [f"{self.name}/secret"])))
        stream = self.listen(user="reader")
        self.put("open", "secret")
        objects = [record["s3"]["object"] for record in self.records(stream, 2)]
        self.assertEqual([("contentType" in one, "userMetadata" in one) for one in objects], [(True, True), (False, False)])

    def test_a_stream_ends_with_its_bucket(self):
        stream = self.listen()
        self.put("a")
        self.alice.delete_object(Bucket=self.name, Key="a")
        self.alice.delete_bucket(Bucket=self.name)
        self.assertEqual(summary(self.records(stream, 2))[1], ("s3:ObjectRemoved:Delete", "a"))
        self.assert_ends(stream, "NoSuchBucket")

    def test_a_gap_ends_the_stream(self):
        self.alice.put_bucket_versioning(Bucket=self.name, VersioningConfiguration={"Status": "Enabled"})
        stream = self.listen()
        # One transaction, whose records exceed the queue.
        keys = [{"Key": f"{number:01000}"} for number in range(1000)]
        self.alice.delete_objects(Bucket=self.name, Delete={"Objects": keys, "Quiet": True})
        self.assert_ends(stream, "SlowDown")

    def test_listeners_are_limited(self):
        self.grant(statement("Allow", "s3:ListenBucketNotification", [self.name], "*"))
        streams = [self.listen("&ping=1", None) for _ in range(4)]
        self.listen(user=None, status=503)
        self.listen()
        streams[0].close()
        wait_until("the listener's place is free", lambda: self.listen(user=None))

    @needs_mc
    def test_mc_watch_and_mirror(self):
        log, mirror = self.cluster.directory / "watch.txt", self.cluster.directory / "mirror"
        mirror.mkdir()
        self.start_mc("watch", f"s/{self.name}", output=self.enterContext(log.open("w")))
        wait_until("mc watches", lambda: self.put("a/b c") or "\n" in log.read_text())
        self.assertIn('"events"', log.read_text())
        event = json.loads(log.read_text().splitlines()[0])["events"]
        self.assertEqual(
            (event["type"], event["size"], event["path"]),
            ("s3:ObjectCreated:Put", 4, f"{self.cluster.endpoint}/{self.name}/a/b c"))
        self.start_mc("mirror", "--watch", f"s/{self.name}", mirror)
        wait_until("mc has listed the bucket", (mirror / "a/b c").exists)
        wait_until("mc copies a new object", lambda: self.put("0 +") or (mirror / "0 +").exists())
        self.alice.delete_object(Bucket=self.name, Key="a/b c")
        wait_until("mc deletes its copy", lambda: not (mirror / "a/b c").exists())


class ListenFaults(ListenCase):
    coordinators = 3

    def test_a_stream_outlasts_leaders_and_idleness_but_not_its_gateway(self):
        stream = self.listen(gateway=1)
        for node in self.cluster.of("coordinator"):
            node.kill()
            self.put(node.name)
            self.assertEqual(summary(self.records(stream, 1)), [("s3:ObjectCreated:Put", node.name)])
            node.start()
            self.cluster.wait_ready()
        # Longer than the lifetime of a watch, and than the timeout of an idle connection.
        self.assertEqual(stream.read(8), b" " * 8)
        self.put("late")
        self.assertEqual(summary(self.records(stream, 1)), [("s3:ObjectCreated:Put", "late")])
        self.assertEqual(self.cluster.of("gateway")[1].terminate(), 0)
        self.assert_ends(stream, "ServiceUnavailable")

    def test_closed_streams_leave_no_watch_behind(self):
        # More than a range has places for.
        for _ in range(80):
            self.listen().close()
            self.put("a", "b")
