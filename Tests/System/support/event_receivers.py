"""Targets for event notifications: a webhook, real NATS and Redis servers, and a mock Kafka cluster.

Each is a context manager, and has `type`, `url` and `options` for `targets.add_target`. Between `stop()`
and `start()` it is down; it keeps its address and its events.
"""

import base64
import functools
import hmac
import json
import os
import shutil
import socket
import ssl
import subprocess
import tempfile
import threading
from collections import namedtuple
from contextlib import contextmanager, suppress
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

from cluster import scratch, wait_until
from kafka_mock import MockCluster
from ports import free_ports

ROOT = Path(__file__).resolve().parents[3]
# `key` is None where the protocol has none.
Message = namedtuple("Message", "id key body")
Request = namedtuple("Request", "path headers body status")


@functools.cache
def install_brokers():
    subprocess.run(["bash", "-c", '. "$0" && install_brokers', ROOT / "scripts/lib.sh"], check=True)


class Receiver:
    def __enter__(self):
        try:
            return self.start()
        except BaseException:
            self.close()
            raise

    def __exit__(self, *_):
        self.close()

    def close(self):
        self.stop()

    def events(self):
        """The accepted events in the order of their arrival (Kafka: within a partition)."""
        return [json.loads(message.body) for message in self.messages()]

    def wait_for(self, count):
        return wait_until(f"{count} events at {self.url}", lambda: len(found := self.events()) >= count and found)


class WebhookHandler(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def handle(self):
        # Gateways are killed in mid-request, and refuse certificates.
        with suppress(OSError):
            super().handle()

    def do_POST(self):
        webhook, size = self.server.webhook, int(self.headers["content-length"])
        body = self.rfile.read(size)
        webhook.responsive.wait()
        if len(body) < size or webhook.server is not self.server:
            self.close_connection = True
            return
        status = webhook.status(json.loads(body)) if callable(webhook.status) else webhook.status
        webhook.requests.append(Request(self.path, self.headers, body, status))
        self.send_response(status)
        self.send_header("location", "/redirected")
        self.send_header("content-length", "0")
        self.end_headers()

    def log_message(self, *_):
        pass


class WebhookServer(ThreadingHTTPServer):
    request_queue_size = 256


class Webhook(Receiver):
    """`status` is a number, or a function of the event. Requests hang while `responsive` is cleared."""

    type = "webhook"

    def __init__(self, certificate=None):
        self.port, self.certificate = free_ports(1)[0], certificate
        self.url = f"{'https' if certificate else 'http'}://127.0.0.1:{self.port}/events"
        self.options, self.requests, self.status, self.server = {}, [], 200, None
        self.responsive = threading.Event()

    def start(self):
        self.responsive.set()
        self.server = WebhookServer(("127.0.0.1", self.port), WebhookHandler)
        self.server.webhook = self
        if self.certificate:
            context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
            context.load_cert_chain(self.certificate.chain, self.certificate.key)
            self.server.socket = context.wrap_socket(
                self.server.socket, server_side=True, do_handshake_on_connect=False
            )
        threading.Thread(target=self.server.serve_forever, args=(0.05,), daemon=True).start()
        return self

    def stop(self):
        server, self.server = self.server, None
        self.responsive.set()
        if server:
            server.shutdown()
            server.server_close()

    def messages(self):
        return [
            Message(request.headers["webhook-id"], None, request.body)
            for request in list(self.requests)
            if request.status < 300 and json.loads(request.body).get("Event") != "s3:TestEvent"
        ]


def is_signed(request, secret):
    """Verifies a request by the Standard Webhooks specification."""
    signed = "{webhook-id}.{webhook-timestamp}.".format_map(request.headers).encode() + request.body
    digest = hmac.digest(base64.b64decode(secret.removeprefix("whsec_")), signed, "sha256")
    return "v1," + base64.b64encode(digest).decode() in request.headers["webhook-signature"].split()


class ServerProcess(Receiver):
    def __init__(self):
        install_brokers()
        self.port, self.process = free_ports(1)[0], None
        self.directory = Path(tempfile.mkdtemp(prefix=f"dst-{self.type}-", dir=scratch()))

    def launch(self, executable, command, is_ready):
        log = self.directory / "log"
        with open(log, "ab") as output:
            self.process = subprocess.Popen(
                list(map(str, command)), executable=executable, cwd=self.directory, stdout=output, stderr=output
            )
        wait_until(f"{self.type} starts", lambda: self.process.poll() is not None or is_ready(), pause=0.03)
        assert self.process.poll() is None, log.read_text()
        return self

    def stop(self):
        if self.process:
            self.process.kill()
            self.process.wait()

    def close(self):
        self.stop()
        shutil.rmtree(self.directory)


class Nats(ServerProcess):
    """`login`: the fields of this client's CONNECT. `stream`: settings of the stream."""

    type = "nats"

    def __init__(self, configuration="", login=None, authority=None, **stream):
        super().__init__()
        self.url = f"{'tls' if authority else 'nats'}://127.0.0.1:{self.port}"
        self.options = {"subject": "s3.events"}
        self._login, self._authority = login or {}, authority
        self._stream = {"name": "EVENTS", "subjects": ["s3.events"], **stream}
        if authority:
            issued = authority.issue()
            configuration += f'\ntls {{ cert_file: "{issued.chain}", key_file: "{issued.key}" }}'
        (self.directory / "nats.conf").write_text(f'listen: "127.0.0.1:{self.port}"\n{configuration}\n')

    def start(self):
        def has_stream():
            with self._api() as call:
                return call("STREAM.CREATE.EVENTS", self._stream)

        path = [os.environ["PATH"], *map(str, ROOT.glob(".build/nats-server/usr/*bin"))]
        command = ["nats-server", "-c", "nats.conf", "-js", "-sd", self.directory]
        return self.launch(shutil.which("nats-server", path=":".join(path)), command, has_stream)

    @contextmanager
    def _api(self):
        connection = socket.create_connection(("127.0.0.1", self.port), timeout=60)
        with connection.makefile("rb") as greeting:
            greeting.readline()
        if self._authority:
            connection = self._authority.context().wrap_socket(connection, server_hostname="127.0.0.1")

        def call(subject, request):
            body = json.dumps(request)
            connection.sendall(f"PUB $JS.API.{subject} reply {len(body)}\r\n{body}\r\n".encode())
            while not (line := replies.readline()).startswith(b"MSG"):
                assert line.startswith((b"PING", b"INFO", b"+OK")), line
            reply = json.loads(replies.read(int(line.split()[-1]) + 2))
            assert "error" not in reply, reply
            return reply

        with connection, connection.makefile("rb") as replies:
            connection.sendall(f"CONNECT {json.dumps(self._login)}\r\nSUB reply 1\r\n".encode())
            yield call

    def messages(self):
        with self._api() as call:
            last = call("STREAM.INFO.EVENTS", {})["state"]["last_seq"]
            stored = [call("STREAM.MSG.GET.EVENTS", {"seq": n})["message"] for n in range(1, last + 1)]
        return [
            Message(
                base64.b64decode(message["hdrs"]).decode().split("Nats-Msg-Id:")[1].strip(),
                None, base64.b64decode(message["data"]),
            )
            for message in stored
        ]


class Redis(ServerProcess):
    """`flags` go to redis-server. With `authority`, `url` needs TLS and a client certificate."""

    type = "redis"

    def __init__(self, *flags, database=0, authority=None):
        super().__init__()
        self.url = f"redis://127.0.0.1:{self.port}/{database}"
        self.options, self._flags, self._database = {"stream": "events"}, list(flags), database
        if authority:
            port, issued = free_ports(1)[0], authority.issue()
            self.url = f"rediss://127.0.0.1:{port}/{database}"
            self._flags += ["--tls-port", port, "--tls-cert-file", issued.chain, "--tls-key-file", issued.key]
            self._flags += ["--tls-ca-cert-file", authority.file]

    def start(self):
        command = ["redis-server", "--bind", "127.0.0.1", "--port", self.port, "--appendonly", "yes"]
        # With `no`, each reply follows its write(2), which is enough for kill -9.
        command += ["--appendfsync", "no", *self._flags]
        # One binary, whose first argument selects the program.
        return self.launch(shutil.which("redis-check-rdb"), command, lambda: self.call("PING"))

    def call(self, *words):
        def read():
            line = replies.readline().strip()
            assert line and not line.startswith(b"-"), line
            if line.startswith(b"*"):
                return [read() for _ in range(int(line[1:]))]
            return replies.read(int(line[1:]) + 2)[:-2] if line.startswith(b"$") else line[1:]

        with socket.create_connection(("127.0.0.1", self.port), 60) as server, server.makefile("rb") as replies:
            server.sendall(f"SELECT {self._database}\r\n{' '.join(words)}\r\n".encode())
            read()
            return read()

    def messages(self):
        entries = [
            dict(zip(fields[::2], fields[1::2], strict=True)) for _, fields in self.call("XRANGE events - +")
        ]
        return [Message(entry[b"id"].decode(), entry[b"key"].decode(), entry[b"event"]) for entry in entries]


class Kafka(Receiver):
    type = "kafka"

    def __init__(self):
        install_brokers()
        self.mock = MockCluster("events")
        self.url, self.options = f"kafka://{self.mock.servers}", {"topic": "events"}

    def start(self):
        self.mock.set_up(True)
        return self

    def stop(self):
        self.mock.set_up(False)

    def close(self):
        self.mock.close()

    def messages(self):
        return [Message(*record) for record in self.mock.read()]
