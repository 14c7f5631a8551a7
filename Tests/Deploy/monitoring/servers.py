"""Prometheus and Alertmanager on free loopback ports, with the shipped files, and a webhook."""

import json
import shutil
import subprocess
import threading
import urllib.parse
from contextlib import contextmanager
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

from cluster import free_ports, http_get, plain_environment, wait_until
from shipped import ALERTMANAGER, PROMETHEUS, RULES, edited


@contextmanager
def http_server(respond):
    """Answers each POST with `respond(path, body)`, and yields its own address."""

    class Handler(BaseHTTPRequestHandler):
        def do_POST(self):
            body = respond(self.path, self.rfile.read(int(self.headers["Content-Length"]))).encode()
            self.send_response(200)
            self.send_header("Content-Length", str(len(body)))
            self.end_headers()
            self.wfile.write(body)

        def log_message(self, *_):
            pass

    with ThreadingHTTPServer(("127.0.0.1", 0), Handler) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        try:
            yield f"127.0.0.1:{server.server_port}"
        finally:
            server.shutdown()


@contextmanager
def process(directory, name, config, *command):
    """Runs a server until the block ends, and yields its address. Its log joins the cluster's."""
    address = f"127.0.0.1:{free_ports(1)[0]}"
    file, log = directory / f"{name}.yml", directory / f"{name}.log"
    file.write_text(config)
    with open(log, "wb") as output:
        server = subprocess.Popen(
            [*command, f"--config.file={file}", f"--web.listen-address={address}"],
            env=plain_environment(), stdin=subprocess.DEVNULL, stdout=output, stderr=output,
        )

    def is_ready():
        if server.poll() is not None:
            raise RuntimeError(f"{name} exited: {log.read_text()}")
        return http_get(address, "/-/ready")[0] == 200

    try:
        wait_until(f"{name} is ready", is_ready, 120)
        yield address
    finally:
        server.kill()
        server.wait()


def alertmanager(directory, webhook):
    """The example, with the test's webhook and short timers."""
    config = edited(
        ALERTMANAGER.read_text(),
        (r"127\.0\.0\.1:5001", webhook), (r"(group_wait|group_interval): \w+", r"\1: 1s"),
    )
    return process(
        directory, "alertmanager", config, shutil.which("prometheus-alertmanager") or "alertmanager",
        f"--storage.path={directory / 'alertmanager'}", "--cluster.listen-address=",
    )


def prometheus(cluster, alertmanager_address, token):
    """static.yml with the cluster's addresses and short timers. The rules' expressions are unchanged."""
    directory = cluster.directory
    (directory / "rules").mkdir()
    for path in RULES:
        (directory / "rules" / path.name).write_text(edited(path.read_text(), (r"for: \w+$", "for: 2s")))
    (directory / "token").write_text(token)
    targets = []
    for listed in ("coordinator", "storage", "gateway"):
        role = cluster.nodes[0].role if listed == "coordinator" else listed
        addresses = json.dumps([node.address for node in cluster.nodes if node.role == role])
        targets.append((rf"\[.*\](\n.*node_role:) {listed}", rf"{addresses}\1 {role}"))
    config = edited(
        (PROMETHEUS / "static.yml").read_text(), *targets,
        (r"_interval: 15s", "_interval: 2s"), (r"127\.0\.0\.1:9093", alertmanager_address),
        (r"# authorization: .*", "authorization: {credentials_file: token}"),
    )
    assert "10.0.0." not in config, config
    return process(
        directory, "prometheus", config, "prometheus", f"--storage.tsdb.path={directory / 'prometheus'}",
        "--rules.alert.resend-delay=2s",
    )


def api(address, path, **parameters):
    """The data of a successful call to Prometheus."""
    status, text = http_get(address, f"/api/v1/{path}?{urllib.parse.urlencode(parameters)}", 60)
    assert status == 200, f"{parameters}: {text}"
    return json.loads(text)["data"]
