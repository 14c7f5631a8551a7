"""A change of an access key is in effect, on every gateway, when the admin API answers."""

import http.client
import json

from content import MIB
from raw_s3 import RawS3, response
from s3_case import S3Case

KEYS = "/-/admin/v1/keys"


class KeyChanges(S3Case):
    def create(self):
        """The admin path of a new key, and a client with it for each gateway, the other one first."""
        key = json.loads(self.raw.request("POST", KEYS, body=b'{"label": "test"}').body)
        clients = [RawS3(endpoint, key["id"], key["secret"]) for endpoint in reversed(self.cluster.endpoints)]
        return f"{KEYS}/{key['id']}", clients

    def test_changes_apply_at_once(self):
        def statuses(clients):
            return [client.request("HEAD", f"/{self.name}").status for client in clients]

        for _ in range(10):
            path, clients = self.create()
            self.assertEqual(statuses(clients), [200, 200])
            for method, action, status in [("POST", "/disable", 403), ("POST", "/enable", 200), ("DELETE", "", 403)]:
                self.assertEqual(self.raw.request(method, path + action).status, 204)
                self.assertEqual(statuses(clients), [status, status], action)

    def test_paused_gateway_does_not_serve_a_disabled_key(self):
        path, (client, _) = self.create()
        gateway = self.cluster.node("g2")
        self.addCleanup(self.cluster.wait_ready)
        with client.connect() as connection:
            gateway.pause()
            try:
                self.assertEqual(self.raw.request("POST", path + "/disable").status, 204)
                connection.sendall(client.head("HEAD", f"/{self.name}"))
            finally:
                gateway.resume()
            self.assertIn(response(connection, "HEAD").status, [403, 503])

    def test_request_whose_body_is_arriving(self):
        self.put("k")
        for method, target, body in [
            ("PUT", f"/{self.name}/k", b"new"),
            ("PUT", f"/{self.name}/k", bytes(MIB)),
            ("POST", f"/{self.name}?delete", b"<Delete><Object><Key>k</Key></Object></Delete>"),
        ]:
            path, (client, _) = self.create()
            with client.connect() as connection:
                connection.sendall(client.head(method, target, {"Expect": "100-continue"}, len(body)))
                self.assertIn(b" 100 ", connection.recv(4096))
                connection.sendall(body[:-1])
                self.raw.request("POST", path + "/disable")
                connection.sendall(body[-1:])
                self.assertEqual(response(connection).status, 403)
            self.assertEqual(self.read("k"), b"data")

    def test_download_in_flight(self):
        self.put("k", bytes(64 * MIB))
        path, (client, _) = self.create()
        with client.connect() as connection:
            connection.sendall(client.head("GET", f"/{self.name}/k"))
            download = http.client.HTTPResponse(connection)
            download.begin()
            self.raw.request("DELETE", path)
            self.assertRaises((http.client.IncompleteRead, ConnectionError), download.read)

    def test_labels(self):
        token = {"role": "storage", "expiresSeconds": 60}
        for label, status in [("a\x1b[2K", 400), ("a\n", 400), ("\x9b", 400), ("😀" * 64, 400), ("Zoë", 200)]:
            for path, fields in [(KEYS, {}), ("/-/admin/v1/tokens", token)]:
                body = json.dumps({"label": label, **fields}).encode()
                self.assertEqual(self.raw.request("POST", path, body=body).status, status, (path, label))
