"""`dstnode trace` and `mc admin trace`."""

import http.client
import json
import subprocess

from cluster import DSTNODE, http_get, wait_until
from iam_case import allow, create_user, unique
from operations_case import OperationsCase
from raw_s3 import RawS3


class Trace(OperationsCase):
    def listen(self, query="", key=None):
        raw = RawS3(self.cluster.endpoint, *key or self.root)
        with raw.connect() as connection:
            connection.sendall(raw.head("GET", "/-/admin/v1/trace" + query))
            response = http.client.HTTPResponse(connection)
        self.addCleanup(response.close)
        response.begin()
        return response

    def next(self, response, kind="request"):
        """Gives up after 30 empty lines, which come every two seconds."""
        for _ in range(30):
            while line := response.readline().strip():
                if kind in (event := json.loads(line)):
                    return event[kind]
        raise AssertionError(f"the trace has no {kind}")

    def watch(self, **arguments):
        """Returns a client that is listening, and the file with its output."""
        output = self.cluster.directory / unique("output")
        with output.open("w") as file:
            process = subprocess.Popen(**arguments, stdout=file, stderr=file)
        self.addCleanup(process.wait)
        self.addCleanup(process.kill)
        probe = f"/{self.name}/probe"
        wait_until("the trace", lambda: self.raw.request("GET", probe) and probe in output.read_text())
        return process, output

    def dstnode(self, *flags):
        return self.watch(args=[DSTNODE, "trace", *flags], env=self.cluster.client_environment())

    def test_clients_show_all_gateways_without_secrets(self):
        clients = self.dstnode("-v"), self.watch(**self.mc_process("admin trace -v s"))
        _, filtered = self.watch(**self.mc_process("admin trace --errors --funcname s3.GetObject s"))
        other, address = self.cluster.s3(1), self.cluster.node("g2").address
        where = {"Bucket": self.name, "Key": "é\x1b[2J\n\u202e"}
        other.put_object(**where, Body=b"hidden", ContentType="text/shown")
        url = other.generate_presigned_url("get_object", where).partition(address)[2]
        self.assertEqual(http_get(address, url)[0], 200)
        names = ["Cookie", "X-Proxy-Pass", "X-Amz-Security-Token", "X-Amz-Server-Side-Encryption-Customer-Key"]
        raw = RawS3(self.cluster.endpoints[1], *self.root)
        raw.request("GET", "/b/k?" + "&".join(f"{name}=hidden" for name in names), dict.fromkeys(names, "hidden"))
        raw.request("GET", "/b/k%3FX-Amz-Signature%3Dhidden")
        raw.request("GET", f"/{self.name}/last")
        for _, output in clients:
            wait_until("the last request", lambda output=output: "/last" in output.read_text())
            text = output.read_text()
            for part in "g2", "PutObject", r"é\u001b[2J\n\u202e", "text/shown", self.root[0]:
                self.assertIn(part, text)
            self.assertNotRegex(text, "hidden|\x1b|\u202e|Signature=(?!REDACTED)")
        wait_until("the last request", lambda: "/last" in filtered.read_text())
        self.assertNotIn("200 OK", filtered.read_text())

    def test_filters_and_loss_of_the_right(self):
        user = create_user(self.iam, allow("admin:ServerTrace"))
        slow = self.listen("?threshold=1h0.5s", user["Key"])
        plain, everything, errors = (self.listen(query) for query in ("", "?all", f"?errors&bucket={self.name}"))
        self.mc("admin info s")
        self.put("a")
        for bucket in "other", self.name:
            self.raw.request("GET", f"/{bucket}/missing")
        self.assertEqual(self.next(everything)["path"], "/minio/admin/v3/info")
        record = self.next(plain)
        self.assertEqual((record["operation"], record["status"], record["receivedBytes"]), ("PutObject", 200, 4))
        self.assertEqual(self.next(errors)["error"], "NoSuchKey")
        self.iam.delete_user_policy(UserName=user["UserName"], PolicyName="inline")
        self.assertIn("admin:ServerTrace", json.loads(slow.read())["error"])
        self.assertEqual(self.listen(key=user["Key"]).status, 403)
        self.mc("admin trace s", user["Key"], code=1)
        self.mc("admin trace --call storage s", code=1)

    def test_listeners_are_limited(self):
        def accepted():
            response = self.listen()
            return response.status == 200 and response

        listeners = [wait_until("a free place", accepted) for _ in range(8)]
        self.assertEqual(self.listen().status, 409)
        listeners[0].close()
        wait_until("a free place", accepted)

    def test_shutdowns_are_reported(self):
        self.addCleanup(self.cluster.wait_ready)
        clients = self.dstnode(), self.watch(**self.mc_process("admin trace s"))
        first, second = self.cluster.of("gateway")
        for step, text in (second.terminate, "not traced"), (second.start, "traced from now on"):
            step()
            wait_until(text, lambda text=text: all(text in output.read_text() for _, output in clients))
        first.terminate()
        self.addCleanup(first.start)
        for process, output in clients:
            self.assertEqual(process.wait(60), 1)
            self.assertIn("The gateway is shutting down", output.read_text())
