"""Prometheus and Alertmanager, with the shipped files, watching a cluster of real processes."""

import json
import math
import re
import secrets
import time
from contextlib import ExitStack

import pytest

import servers
from certificates import Authority
from cluster import Cluster, wait_until
from cluster_case import ClusterCase
from shipped import DASHBOARDS, alerts, queries
from targets import add_target, subscribe

SECONDS_MAX = 180
# The test machine's speed and free space decide these.
MACHINE_DEPENDENT = {
    f"Dstorage{name}"
    for name in ("LogSyncSlow", "S3Slow", "S3Errors", "S3Throttled", "LeaderChurn", "CatalogueDiskLow")
}


class Live(ClusterCase):
    token = secrets.token_hex(16)
    # Rules whose series must not exist in this layout, which has no DATA_PATHS.
    inapplicable_rules = ("DstorageDiskFailed",)

    @classmethod
    def make_nodes(cls):
        return Cluster("monitoring", storage=3, gateways=1, METRICS_TOKEN=cls.token)

    @classmethod
    def make_cluster(cls):
        cluster = cls.make_nodes()
        certificate = Authority(cluster.directory / "ca").issue(days=90)
        cluster.of("gateway")[0].environment.update(
            TLS_CERT_FILE=str(certificate.chain), TLS_KEY_FILE=str(certificate.key)
        )
        return cluster

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.servers, cls.notifications = ExitStack(), []
        try:
            cls.start_servers()
            cls.s3 = cls.cluster.s3()
            cls.s3.create_bucket(Bucket="traffic")
            receiver = cls.servers.enter_context(servers.http_server(lambda *_: ""))
            subscribe(cls.s3, "traffic", add_target(cls.cluster, "hook", "webhook", f"http://{receiver}")["arn"])
            cls.traffic()
            # The ages of the last backup, census and scrub exist only once each has run.
            backups = str(cls.cluster.directory / "backups")
            for command in (["backup", "create", "--to", backups], ["fsck"], ["scrub", "start"]):
                wait_until(" ".join(command), lambda words=command: cls.succeeds(words), SECONDS_MAX, 1)
        except BaseException:
            cls.failed = True
            cls.tearDownClass()
            raise

    @classmethod
    def tearDownClass(cls):
        cls.servers.close()
        super().tearDownClass()

    @classmethod
    def start_servers(cls):
        def receive(path, body):
            cls.notifications += [(path, alert) for alert in json.loads(body)["alerts"]]
            return ""

        enter = cls.servers.enter_context
        webhook = enter(servers.http_server(receive))
        alertmanager = enter(servers.alertmanager(cls.cluster.directory, webhook))
        cls.prometheus = enter(servers.prometheus(cls.cluster, alertmanager, cls.token))

    @classmethod
    def succeeds(cls, arguments):
        done = cls.cluster.dstnode(*arguments)
        assert done.returncode == 0, done.stdout + done.stderr
        return True

    @classmethod
    def traffic(cls):
        cls.s3.put_object(Bucket="traffic", Key="k", Body=secrets.token_bytes(100_000))
        cls.s3.head_object(Bucket="traffic", Key="k")
        cls.s3.get_object(Bucket="traffic", Key="k")["Body"].read()

    def series(self, query, instant=True):
        """The labels of each series that has a finite value."""
        now = time.time()
        if instant:
            result = servers.api(self.prometheus, "query", query=query)["result"]
        else:
            span = {"start": now - 30, "end": now, "step": 2}
            result = servers.api(self.prometheus, "query_range", query=query, **span)["result"]
        return [
            row["metric"]
            for row in result
            if any(math.isfinite(float(value)) for _, value in row.get("values") or [row["value"]])
        ]

    def wait_for_data(self, has_data):
        """`has_data` maps a name to a check; each must pass once, while clients send requests."""

        def all_passed():
            self.traffic()
            for name in [name for name, check in has_data.items() if check()]:
                del has_data[name]
            assert not has_data, sorted(has_data)
            return True

        self.assertTrue(has_data)
        wait_until("every query returns data", all_passed, SECONDS_MAX, 1)

    def wait_quiet(self):
        def is_quiet():
            active = servers.api(self.prometheus, "alerts")["alerts"]
            names = {alert["labels"]["alertname"] for alert in active} - MACHINE_DEPENDENT
            assert not names, names
            # Rules have been evaluated with every node's series.
            roles = sum(3 if node.role == "all" else 1 for node in self.cluster.nodes)
            return len(self.series("count_over_time(dst_build_info[1m]) > 2")) == roles

        wait_until("no alert is pending or firing", is_quiet, SECONDS_MAX, 0.5)

    def test_dashboards(self):
        """every dashboard query returns data, with the labels that its legend shows"""

        def check(target):
            query = target["expr"].replace("$cluster", "dstorage").replace("$__rate_interval", "1m")
            shown = set(re.findall(r"{{(\w+)}}", target["legendFormat"]))
            # `code` is empty on success.
            return lambda: any(shown - {"code"} <= set(row) for row in self.series(query, target["instant"]))

        self.wait_for_data({place: check(target) for place, target in queries()})
        for path in DASHBOARDS:
            variable = json.loads(path.read_text())["templating"]["list"][-1]
            selector, label = re.fullmatch(r"label_values\((.+), (\w+)\)", variable["query"]).groups()
            self.assertEqual({row[label] for row in self.series(selector)}, {"dstorage"})

    @pytest.mark.early
    def test_rules(self):
        """every rule reads series that exist and whose labels match, and none fires on a healthy cluster"""
        rules = [rule for group in servers.api(self.prometheus, "rules")["groups"] for rule in group["rules"]]
        self.assertEqual(len(rules), len(alerts()))
        wanted, absent = set(), set()
        for rule in rules:
            expected = absent if rule["name"] in self.inapplicable_rules else wanted
            expected.update(re.findall(r"\b(?:dst|process)_\w+(?:\{.*?\})?", rule["query"]))
            if " unless " not in rule["query"]:
                # With `bool`, a comparison keeps the series that it would filter out.
                query = re.sub(r" (<|>|>=|==) ", r" \1 bool ", rule["query"])
                # This Prometheus has only seconds of history.
                expected.add(query.replace("[1d:10m]", "[1m:1s]").replace("offset 6h", "offset 1s"))
        self.wait_for_data({query: lambda query=query: self.series(query) for query in wanted})
        self.assertEqual([query for query in absent if self.series(query)], [])
        self.wait_quiet()

    def test_killed_node(self):
        """alerts reach the webhook when a node is killed, and resolve when it returns"""
        node = self.cluster.of("storage")[1]
        expected = [
            ("/tickets", {"alertname": "DstorageNodeUnreachable", "instance": node.address}),
            ("/tickets", {"alertname": "DstorageNodeDown", "role": "storage", "cluster": "dstorage"}),
        ]
        self.assert_alerts([node], expected)

    def assert_alerts(self, nodes, expected):
        """The `expected` receivers and labels are notified while `nodes` are down, and then resolved."""

        def wait_notified(status):
            def arrived():
                got = [
                    (path, alert["labels"]) for path, alert in self.notifications if alert["status"] == status
                ]
                for path, labels in expected:
                    assert any(at == path and labels.items() <= sent.items() for at, sent in got), got
                return True

            wait_until(f"the webhook gets the {status} alerts", arrived, SECONDS_MAX, 0.3)

        self.wait_quiet()
        self.notifications.clear()
        for node in nodes:
            node.kill()
        try:
            wait_notified("firing")
            self.notifications.clear()
        finally:
            for node in nodes:
                node.start()
        wait_notified("resolved")
        self.wait_quiet()
