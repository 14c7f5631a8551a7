"""`compose/up monitoring https`, with images of Debian's Prometheus and Alertmanager."""

import json
import os
import re
import secrets
import shutil
import socket
import ssl
import urllib.parse
from concurrent.futures import ThreadPoolExecutor

from cluster import free_ports, http_get, wait_until
from compose_case import ComposeCase
from engine import CHECKOUT, docker, run
from image import image, monitoring_image
from project import Project

OVERLAYS = ("single", "https", "monitoring")
NODES = {"coordinator-1:9000", "storage-1:9000", "gateway-1:9000"}


class MonitoredProject(Project):
    """Started by compose/up. An idle container stands in for Grafana, which Debian lacks."""

    def start(self):
        monitoring = self.directory / "compose/monitoring.yaml"
        idle = "hostname: grafana\n    entrypoint: [sleep, infinity]\n    healthcheck: {disable: true}"
        monitoring.write_text(monitoring.read_text().replace("hostname: grafana", idle))
        self.summary = self.script("up", *OVERLAYS).stdout
        return float(re.findall(r"\[ *(\d+)s\] up", self.summary)[-1])

    def script(self, name, *arguments, **options):
        return run(self.directory / "compose" / name, *arguments, env=self.environment, **options)


class Monitoring(ComposeCase):
    @classmethod
    def make_cluster(cls):
        image()
        with ThreadPoolExecutor() as pool:
            prometheus, alertmanager = pool.map(monitoring_image, ("prometheus", "alertmanager"))
        ports = dict(zip(("PROMETHEUS_PORT", "ALERTMANAGER_PORT", "GRAFANA_PORT"), free_ports(3)))
        return MonitoredProject(
            "monitoring",
            PROMETHEUS_IMAGE=prometheus,
            ALERTMANAGER_IMAGE=alertmanager,
            GRAFANA_IMAGE=image(),
            METRICS_TOKEN=secrets.token_hex(16),
            CLUSTER_NAME="watched",
            TLS_REQUIRED="true",
            AUDIT_LOG="/var/lib/dstorage/audit.log",
            **ports,
        )

    def address(self, service):
        return f"127.0.0.1:{self.cluster.environment[f'{service.upper()}_PORT']}"

    def prometheus(self, path):
        status, text = http_get(self.address("prometheus"), f"/api/v1/{path}")
        assert status == 200, text
        return json.loads(text)["data"]

    def test_prometheus(self):
        """Prometheus scrapes the started nodes with their token, has the rules and knows Alertmanager"""
        self.assertEqual(http_get(f"127.0.0.1:{self.cluster.ports[0]}", "/metrics")[0], 401)
        query = urllib.parse.quote('up{job="dstorage",cluster="watched",zone="zone-a"} == 1')
        wait_until(
            "every node is scraped",
            lambda: (
                {row["metric"]["instance"] for row in self.prometheus(f"query?query={query}")["result"]}
                == NODES
            ),
            180,
            0.5,
        )
        self.assertEqual(len(self.prometheus("targets")["activeTargets"]), len(NODES))
        rules = list((CHECKOUT / "monitoring/prometheus/rules").iterdir())
        self.assertEqual(len(self.prometheus("rules")["groups"]), len(rules))
        (peer,) = wait_until(
            "Alertmanager is known", lambda: self.prometheus("alertmanagers")["activeAlertmanagers"]
        )
        receivers = self.cluster.node("alertmanager").execute(
            "amtool", "config", "show", f"--alertmanager.url={peer['url'].partition('/api')[0]}"
        )
        self.assertIn("name: pager", receivers)
        for service in ("prometheus", "alertmanager", "grafana"):
            self.assertRegex(self.cluster.summary, f"{service} +http://{self.address(service)}")

    def test_grafana_files(self):
        """the paths that Grafana is given exist in its container, and no-grafana removes it"""
        grafana = self.cluster.node("grafana")
        provider = grafana.execute("cat", "/etc/grafana/provisioning/dashboards/dstorage.yml")
        listed = grafana.execute("ls", re.search(r"path: (\S+)", provider)[1]).split()
        self.assertCountEqual(listed, os.listdir(CHECKOUT / "monitoring/grafana/dashboards"))
        self.assertIn(
            "$PROMETHEUS_URL", grafana.execute("cat", "/etc/grafana/provisioning/datasources/dstorage.yml")
        )
        password = grafana.execute(
            "sh",
            "-c",
            'test -r "$GF_DASHBOARDS_DEFAULT_HOME_DASHBOARD_PATH" && cat "$GF_SECURITY_ADMIN_PASSWORD__FILE"',
        )
        self.assertRegex(password, "^[0-9a-f]{32}$")
        self.assertIn(
            "needs the overlay monitoring", self.cluster.script("up", "no-grafana", check=False).stderr
        )
        self.cluster.script("up", *OVERLAYS, "no-grafana")
        self.assertNotIn("grafana", self.cluster.services())

    def test_older_secrets(self):
        """compose/init adds the overlays' files to an earlier release's secrets, and changes no other"""
        directory = self.cluster.directory / "older"
        added = ("tls", "grafana-admin-password")
        shutil.copytree(
            self.cluster.directory / "compose/secrets", directory, ignore=shutil.ignore_patterns(*added)
        )
        before = {path: path.read_bytes() for path in directory.iterdir() if path.is_file()}
        environment = {**self.cluster.environment, "DSTORAGE_SECRETS": str(directory)}
        run(self.cluster.directory / "compose/init", env=environment)
        self.assertEqual({path: path.read_bytes() for path in before}, before)
        parts = [(directory / "tls" / name).read_bytes() for name in ("cert.pem", "key.pem")]
        self.assertEqual(b"".join(parts), before[directory / "tls.pem"])
        self.assertTrue((directory / "grafana-admin-password").read_text())

    def aws(self, *arguments, **options):
        """The AWS CLI with the settings that compose/up wrote."""
        client = self.cluster.directory / "compose/secrets/client.env"
        return run(
            "bash",
            "-c",
            f'. {client} && exec aws "$@"',
            "aws",
            *arguments,
            env=self.cluster.client_environment(),
            **options,
        )

    def test_https_and_audit_file(self):
        """clients must use HTTPS, a new certificate needs no restart, and writes reach the audit file"""
        plain = self.aws("s3", "ls", "--endpoint-url", self.cluster.endpoints[0], check=False)
        self.assertIn("HTTPS", plain.stderr)
        gateway = self.cluster.node("gateway-1")
        process = gateway.state()["Pid"]
        self.cluster.script("init", "--tls", "s3.example.com")
        context = ssl.create_default_context(cafile=self.cluster.directory / "compose/secrets/ca.pem")

        def serves_new_name():
            with socket.create_connection(("127.0.0.1", self.cluster.ports[0]), 30) as connection:
                context.wrap_socket(connection, server_hostname="s3.example.com").close()
            return True

        wait_until("the new certificate is served", serves_new_name, 120, 0.3)
        self.assertEqual(gateway.state()["Pid"], process)
        self.aws("s3", "mb", "s3://audited")
        wait_until(
            "the audit file has the request",
            lambda: '"audited"' in docker("exec", gateway.name, "cat", "/var/lib/dstorage/audit.log"),
        )
