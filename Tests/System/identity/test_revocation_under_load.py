"""Whatever a user holds, an administrator can end its access, and the gateway's memory stays bounded."""

import contextlib
import json
import resource
import socket
from concurrent.futures import ThreadPoolExecutor
from xml.etree import ElementTree

from minio import MinioAdmin
from minio.credentials import StaticProvider

from all_in_one import AllInOneCluster
from cluster import wait_until
from cluster_case import ClusterCase
from content import MIB, content
from disk_case import metric
from iam_case import aws_client, unique
from memory import resident
from minio_rights import document, send
from raw_s3 import RawS3, response

SECRET = "password-1"
BUDGET = 96 * MIB


class LoadCase(ClusterCase):
    @classmethod
    def make_cluster(cls):
        resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
        return AllInOneCluster(cls.__name__.lower(), GATEWAY_MEMORY="96MiB", AUDIT_LOG="off")

    def setUp(self):
        self.node, self.key = self.cluster.nodes[0], (self.cluster.access_key, self.cluster.secret_key)
        self.s3, self.name, self.user = self.cluster.s3(attempts=1), self.bucket(), unique("user")
        self.admin = MinioAdmin(endpoint=self.node.address, credentials=StaticProvider(*self.key), secure=False)
        self.admin.user_add(self.user, SECRET)
        self.admin.policy_set("readwrite", user=self.user)
        self.raw, self.held = RawS3(self.cluster.endpoint, self.user, SECRET), []
        self.addCleanup(self.release)

    def hold(self, count, head):
        """Opens connections that send this, and then neither send nor read."""
        for _ in range(count):
            connection = socket.socket()
            self.held.append(connection)
            connection.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4096)
            # With loopback's segment size, the gateway's kernel would take megabytes of each response.
            connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_MAXSEG, 536)
            connection.settimeout(60)
            connection.connect((self.raw.place.hostname, self.raw.place.port))
            connection.sendall(head)

    def release(self):
        while self.held:
            self.held.pop().close()
        wait_until("all requests have ended", lambda: metric(self.node, "dst_s3_requests_in_flight") == 0)


class Revocation(LoadCase):
    def assert_revocable(self):
        """By each API, at the first attempt."""
        denial = {"Effect": "Deny", "Action": "s3:GetObject", "Resource": f"arn:aws:s3:::{self.name}/*"}
        self.s3.put_bucket_policy(Bucket=self.name, Policy=json.dumps(document([{**denial, "Principal": "*"}])))
        iam = aws_client("iam", self.cluster.endpoint, self.key)
        iam.put_user_policy(UserName=self.user, PolicyName="stop", PolicyDocument=json.dumps(document([denial])))
        self.admin.user_add(self.user, "password-2")
        done = self.cluster.dstnode("key", "disable", self.user)
        self.assertEqual(done.returncode, 0, done.stderr)
        self.release()
        self.assertEqual(send(self.cluster.endpoint, (self.user, "password-2"), "GET", "/" + self.name)[0], 403)

    def test_while_transfers_hold_all_memory(self):
        self.s3.put_object(Bucket=self.name, Key="large", Body=content("large", 32 * MIB))
        self.hold(60, self.raw.head("GET", f"/{self.name}/large"))
        self.hold(500, self.raw.head("PUT", f"/{self.name}?tagging", length=2))
        wait_until(
            "small requests get no memory",
            lambda: self.raw.request("PUT", f"/{self.name}?policy", body=b"{}").status == 503,
        )
        self.assert_revocable()

    def test_while_stalled_bodies_hold_all_places(self):
        self.hold(
            256,
            b"POST / HTTP/1.1\r\nhost: a\r\ncontent-type: application/x-www-form-urlencoded\r\ncontent-length: 9\r\n\r\n",
        )
        self.hold(800, self.raw.head("PUT", f"/minio/admin/v3/add-user?accessKey={self.user}", length=100))
        wait_until("requests are refused", lambda: self.raw.request("HEAD", "/" + self.name).status == 503)
        self.assert_revocable()

    def test_while_idle_connections_hold_the_port(self):
        self.hold(4200, b"GET /health HTTP/1.1\r\n")
        wait_until("the port is full", lambda: metric(self.node, "dst_http_connections") >= 4096)
        self.assert_revocable()

    def test_key_listings_wait_behind_an_administrator_and_take_turns_with_other_users(self):
        self.admin.user_add("other", SECRET)
        self.admin.policy_set("readonly", user="other")
        order, target = [], "/minio/admin/v3/list-service-accounts"
        self.hold(100, self.raw.head("GET", target))

        def wait(connection):
            status = response(connection).status
            self.assertIn(status, (200, 503))
            order.append(status)

        with ThreadPoolExecutor(100) as pool:
            waiting = pool.map(wait, self.held)
            wait_until("the listings have begun", lambda: order, pause=0.01)
            for key in ("other", SECRET), self.key:
                self.assertEqual(send(self.cluster.endpoint, key, "GET", target)[0], 200)
            before = len(order)
            list(waiting)
        self.assertLess(before, 50, order)


class Responses(LoadCase):
    def assert_bounded(self, count, target):
        before, most = resident(self.node)[0], []
        self.hold(count, self.raw.head("GET", target))
        for connection in self.held:
            connection.recv(1, socket.MSG_PEEK)
            most.append(resident(self.node)[0])
        self.assertLess(max(most) - before, 2 * BUDGET)
        self.release()

    def test_listings_with_metadata(self):
        headers = {
            "x-amz-meta-note": "n" * 2000,
            "x-amz-tagging": "&".join(f"{n}{'k' * 127}={'v' * 256}" for n in range(10)),
        }
        with ThreadPoolExecutor(4) as pool:
            puts = pool.map(lambda number: self.raw.request("PUT", f"/{self.name}/{number}", headers), range(1000))
            self.assertEqual({put.status for put in puts}, {200})
        for query in "list-type=2", "versions", "marker=":
            page = self.raw.request("GET", f"/{self.name}?{query}&metadata=true").body
            entries = ElementTree.fromstring(page).findall("*[{*}Key]")
            self.assertEqual([entry.findtext("{*}Key") for entry in entries], sorted(map(str, range(1000))))
            self.assertEqual({entry.findtext("{*}UserMetadata/{*}X-Amz-Meta-Note") for entry in entries}, {"n" * 2000})
        self.assert_bounded(64, f"/{self.name}?list-type=2&metadata=true")

    def test_listings_of_keys_that_need_escaping(self):
        with ThreadPoolExecutor(4) as pool:
            puts = pool.map(lambda number: self.raw.request("PUT", f"/{self.name}/{number}{'%22' * 1000}"), range(1000))
            self.assertEqual({put.status for put in puts}, {200})
        page = self.raw.request("GET", f"/{self.name}?list-type=2&metadata=true").body
        self.assertEqual(len(ElementTree.fromstring(page).findall("{*}Contents")), 1000)
        self.assert_bounded(100, f"/{self.name}?list-type=2&metadata=true")

    def test_requests_that_are_sent_ahead(self):
        self.s3.put_object(Bucket=self.name, Key="small", Body=bytes(8000))
        before, counts = resident(self.node)[0], []
        for _ in range(600):
            with contextlib.suppress(ConnectionError):
                self.hold(1, self.raw.head("GET", f"/{self.name}/small") * 600)

        def has_settled():
            counts.append(metric(self.node, "dst_s3_sent_bytes_total"))
            return counts[-2:] == [counts[-1]] * 2

        wait_until("no more responses are sent", has_settled, pause=0.5)
        self.assertLess(resident(self.node)[0] - before, 2 * BUDGET)

    def test_large_settings(self):
        rules = [
            {
                "ID": f"{number:0255}",
                "Status": "Enabled",
                "Filter": {"Prefix": f"{number:0300}"},
                "Expiration": {"Days": 9},
            }
            for number in range(1000)
        ]
        self.s3.put_bucket_lifecycle_configuration(Bucket=self.name, LifecycleConfiguration={"Rules": rules})
        self.assertEqual(self.raw.request("GET", f"/{self.name}?lifecycle").status, 200)
        self.assert_bounded(500, f"/{self.name}?lifecycle")
