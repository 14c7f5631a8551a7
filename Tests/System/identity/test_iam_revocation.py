"""A change of IAM entities is in effect, on every gateway and for every session, when its call returns."""

import base64
import http.client
from concurrent.futures import ThreadPoolExecutor

from access_case import policy
from content import MIB
from iam_case import BUILT_IN, IAMCase, allow, create_role, create_user, trust, unique
from raw_s3 import RawS3, response


class Revocation(IAMCase):
    def member(self):
        """A client of the second gateway with rights from a group, and a function that ends them."""
        user, group = create_user(self.alice_iam), unique("group")
        self.alice_iam.create_group(GroupName=group)
        self.alice_iam.attach_group_policy(GroupName=group, PolicyArn=BUILT_IN + "readwrite")
        membership = {"GroupName": group, "UserName": user["UserName"]}
        self.alice_iam.add_user_to_group(**membership)
        client = RawS3(self.cluster.endpoints[1], *user["Key"])
        return client, lambda: self.alice_iam.remove_user_from_group(**membership)

    def session(self, key, role):
        client = self.aws("s3", self.assume(key, role), gateway=1)
        client.list_buckets()
        return client

    def test_upload_in_flight(self):
        bucket, (client, leave) = self.new_bucket(), self.member()
        for name, change, status in [("kept", lambda: create_user(self.alice_iam), 200), ("revoked", leave, 403)]:
            with client.connect() as connection:
                connection.sendall(client.head("PUT", f"/{bucket}/{name}", {"Expect": "100-continue"}, 2))
                self.assertIn(b" 100 ", connection.recv(4096))
                connection.sendall(b"a")
                change()
                connection.sendall(b"b")
                self.assertEqual(response(connection).status, status)
        self.assertEqual([item["Key"] for item in self.alice.list_objects_v2(Bucket=bucket)["Contents"]], ["kept"])

    def test_download_in_flight(self):
        bucket, (client, leave) = self.new_bucket(), self.member()
        self.alice.put_object(Bucket=bucket, Key="k", Body=bytes(64 * MIB))
        with client.connect() as connection:
            connection.sendall(client.head("GET", f"/{bucket}/k"))
            download = http.client.HTTPResponse(connection)
            download.begin()
            self.assertEqual(download.status, 200)
            leave()
            self.assertRaises((http.client.IncompleteRead, ConnectionError), download.read)

    def test_paused_gateway_does_not_serve_by_old_rights(self):
        (client, leave), gateway = self.member(), self.cluster.node("g2")
        self.assertEqual(client.request("GET", "/").status, 200)
        self.addCleanup(self.cluster.wait_ready)
        with client.connect() as connection:
            gateway.pause()
            try:
                leave()
                connection.sendall(client.head("GET", "/"))
            finally:
                gateway.resume()
            self.assertIn(response(connection).status, [403, 503])

    def test_session_follows_its_role_and_not_a_new_one_of_that_name(self):
        trusted, name = trust("arn:aws:iam::alice:root"), unique("role")
        client = self.session(self.keys["alice"], create_role(self.alice_iam, trusted, allow("s3:*"), name=name))
        self.alice_iam.delete_role_policy(RoleName=name, PolicyName="inline")
        with self.refused():
            client.list_buckets()
        self.alice_iam.delete_role(RoleName=name)
        create_role(self.alice_iam, trusted, allow("s3:*"), name=name)
        with self.refused():
            client.list_buckets()

    def test_enabling_a_key_or_an_account_revives_no_session(self):
        role = create_role(self.alice_iam, trust("arn:aws:iam::bob:root"), allow("s3:*"))
        for path in (f"/keys/{self.keys['bob'][0]}", "/users/bob", "/users/alice"):
            client = self.session(self.keys["bob"], role)
            for action in ("disable", "enable"):
                self.admin("POST", f"{path}/{action}")
                with self.subTest(path=path, action=action), self.refused():
                    client.list_buckets()

    def test_altered_token(self):
        role = create_role(self.alice_iam, trust("arn:aws:iam::alice:root"), allow("s3:*"))
        access_key, secret, token = self.assume(self.keys["alice"], role)
        for position in (0, 20, 40, -1):
            altered = bytearray(base64.b64decode(token))
            altered[position] ^= 1
            with self.refused("InvalidToken"):
                self.aws("s3", (access_key, secret, base64.b64encode(altered).decode())).list_buckets()

    def test_concurrent_changes_through_two_gateways_are_all_kept(self):
        user, names = create_user(self.alice_iam)["UserName"], [f"p{number:02}" for number in range(16)]
        clients = [self.aws("iam", self.keys["alice"], gateway) for gateway in (0, 1)]

        def put(client, name):
            client.put_user_policy(UserName=user, PolicyName=name, PolicyDocument=policy(allow("s3:*")))

        with ThreadPoolExecutor(len(names)) as pool:
            list(pool.map(put, clients * 8, names))
        self.assertEqual(sorted(clients[0].list_user_policies(UserName=user)["PolicyNames"]), names)
