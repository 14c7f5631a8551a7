"""Releases whose pods run, under the real controllers."""

import json
import re
import secrets
from typing import ClassVar

import pytest

from cluster import http_get, wait_until
from control_plane import ZONES, create_certificate
from engine import CommandFailed
from image import image
from node_agent import node_agent
from release import CHART, NAME, ReleaseCase
from traffic import BUCKET, Traffic, content


class RunningCase(ReleaseCase):
    seconds_max = 1200

    def setUp(self):
        super().setUp()
        repository, tag = image().rsplit(":", 1)
        self.agent = node_agent()
        self.values = {
            "image": {"repository": repository, "tag": tag},
            "defaultBuckets": BUCKET,
            "shutdownDelaySeconds": 1,
        }

    def tearDown(self):
        self.agent.observers.clear()
        self.kubectl("delete", "statefulsets,deployments,jobs", "--all")
        self.agent.stop(self.agent.pods(self.namespace))

    def serving(self):
        return [pod for pod in self.agent.pods(self.namespace) if pod.is_serving]

    def failed_probes(self):
        return "\n".join(line for pod in self.agent.pods(self.namespace) for line in list(pod.failed_probes))

    def endpoints(self):
        pods = self.serving()
        self.assertTrue(pods, f"no pod is ready:\n{self.failed_probes()}")
        return pods

    def pod(self, suffix):
        """The newest with such a name."""
        found = [pod for pod in self.agent.pods(self.namespace) if pod.name.startswith(f"{NAME}-{suffix}")]
        self.assertTrue(found, f"no pod {suffix}")
        return found[-1]

    def traffic(self):
        root = self.secret(f"{NAME}-root")
        traffic = Traffic(self.endpoints, root["root-access-key"], root["root-secret-key"])
        traffic.write(30)
        return traffic

    def wait_for_pods(self, count):
        wait_until(f"{count} pods are ready", lambda: len(self.serving()) == count, 240)

    def healthy_status(self):
        done = wait_until(
            "the cluster is healthy", lambda: self.pod(0).execute("dstnode", "status", "--json"), 180, 1
        )
        return json.loads(done.stdout)

    def members(self, role):
        nodes = self.healthy_status()["nodes"]
        return [node for node in nodes if node["role"] == role and node["membership"] != "left"]

    def smoke_test(self):
        done = self.helm("test", "s3", check=False)
        self.assertEqual(done.returncode, 0, done.stderr + self.pod("test").log.read_text()[-3000:])

    def assert_hook_refuses(self, message, action):
        with self.assertRaisesRegex(CommandFailed, "before-upgrade"):
            action()
        self.assertIn(message, self.pod("before-upgrade").log.read_text())

    def evict(self, ordinal):
        eviction = {"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": f"{NAME}-{ordinal}"}}
        return self.plane.request("POST", f"{self.api}/pods/{NAME}-{ordinal}/eviction", eviction)


@pytest.mark.early
class RollingUpdate(RunningCase):
    def test_under_load(self):
        """three pods in three zones are replaced one at a time without a failed request"""
        self.upgrade("--wait", mode="distributed")
        old, traffic, counts = self.serving(), self.traffic(), []
        self.agent.observers.append(lambda: counts.append(len(self.serving())))
        with traffic.running():
            self.upgrade("--wait", settings={"SCRUB_INTERVAL": "14d"})
        self.assertEqual([pod.exit_codes for pod in old], [[0]] * 3)
        self.assertEqual(min(counts), 2, self.failed_probes())
        self.smoke_test()
        traffic.read_all()
        self.assertCountEqual([node["zone"] for node in self.members("storage")], set(ZONES.values()))


class Scaling(RunningCase):
    def test_growth(self):
        """one pod grows to three without a restart, cannot go back, and survives its first disk"""
        self.upgrade("--wait")
        self.smoke_test()
        first, cluster, traffic = self.pod(0), self.healthy_status()["cluster"], self.traffic()
        with traffic.running():
            self.upgrade("--wait", mode="distributed")
        self.assertEqual(first.exit_codes, [])
        self.assert_hook_refuses("cannot become standalone", lambda: self.upgrade(mode="standalone"))
        self.assert_hook_refuses("cannot become standalone", lambda: self.helm("rollback", "s3", "1"))

        self.kubectl("delete", f"pvc/data-{NAME}-0", f"pod/{NAME}-0")
        traffic.read_all()
        self.wait_for_pods(3)
        status = self.healthy_status()
        self.assertEqual((status["cluster"], status["replicationFactor"]), (cluster, 3))

    def test_scale_down_and_up(self):
        """six pods shrink to three under load, and grow again over an old claim"""
        self.upgrade("--wait", mode="distributed", replicas=6)
        wait_until(
            "all pods hold data", lambda: all(node["partitions"] for node in self.members("storage")), 180, 1
        )
        traffic = self.traffic()
        with traffic.running():
            self.upgrade("--wait", replicas=3)
        self.assertEqual(
            [len(self.members(role)) for role in ("coordinator", "storage", "gateway")], [3, 3, 3]
        )
        self.assertEqual(len(self.get("persistentvolumeclaims")["items"]), 6)
        traffic.read_all()
        self.pod(0).execute("dstnode", "fsck")

        self.upgrade("--wait", replicas=4)
        self.assertEqual(
            [len(self.members(role)) for role in ("coordinator", "storage", "gateway")], [4, 4, 4]
        )
        self.smoke_test()

    def test_erasure_coding(self):
        """an upgrade adds a pod and converts the data; the pods roll, but cannot become too few"""
        self.upgrade("--wait", mode="distributed")
        traffic, body = self.traffic(), secrets.token_bytes(2 << 20)
        traffic.client.put_object(Bucket=BUCKET, Key="large", Body=body)
        self.upgrade("--wait", replicas=4, erasureCoding="2+2")
        report = json.loads(self.pod(0).execute("dstnode", "erasure", "status", "--wait", "--json").stdout)
        coded = 1 + sum(len(content(key)) >= 128 << 10 for key in traffic.keys)
        self.assertEqual((report["profile"], report["conversion"]["convertedChunks"]), ("2+2", coded))
        with traffic.running():
            self.upgrade("--wait", settings={"SCRUB_INTERVAL": "14d"})
        self.assert_hook_refuses("4 fragments need 4 pods", lambda: self.upgrade(replicas=3, erasureCoding="off"))
        self.assertTrue(traffic.client.get_object(Bucket=BUCKET, Key="large")["Body"].read() == body)

    def test_disruptions(self):
        """a pod that is down blocks evictions and upgrades; kubectl scale and reinstalling lose nothing"""
        self.upgrade("--wait", mode="distributed")
        traffic = self.traffic()
        # Keeps the evicted pod down. The running ones do not read it again.
        mode = f"{self.api}/configmaps/{NAME}-mode"
        self.plane.request("PATCH", mode, {"data": {"LOG_LEVEL": "invalid"}})
        wait_until("the budget allows an eviction", lambda: self.evict(0))
        with self.assertRaisesRegex(OSError, "429"):
            self.evict(1)
        wait_until("the new pod fails", lambda: 78 in self.pod(0).exit_codes)
        self.assert_hook_refuses("a pod is down", lambda: self.upgrade(hooks={"healthTimeoutSeconds": 1}))
        self.plane.request("PATCH", mode, {"data": {"LOG_LEVEL": None}})
        self.wait_for_pods(3)

        self.kubectl("scale", "statefulset", NAME, "--replicas=1")
        self.wait_for_pods(0)
        self.kubectl("scale", "statefulset", NAME, "--replicas=3")
        self.wait_for_pods(3)
        traffic.read_all()

        # The default strategy can stop waiting before it has seen every resource.
        self.helm("uninstall", "s3", "--cascade=foreground", "--wait=legacy")
        self.upgrade("--wait")
        traffic.read_all()

    def test_standalone_scaled_by_kubectl(self):
        """a second pod of a standalone release does not start; without a zone label, the node is the zone"""
        self.upgrade("--wait", zone={"label": "example.com/rack"})
        self.assertEqual(self.members("storage")[0]["zone"], self.pod(0).spec["nodeName"])
        self.kubectl("scale", "statefulset", NAME, "--replicas=2")
        wait_until("the second pod exits", lambda: 78 in self.pod(1).exit_codes)
        self.assertIn("mode=distributed", self.pod(1).log.read_text())


class Repair(RunningCase):
    BROKEN: ClassVar = {"LOG_LEVEL": "invalid"}

    def setUp(self):
        super().setUp()
        self.values |= {"mode": "distributed", "hooks": {"healthTimeoutSeconds": 1}}

    def wait_for_failures(self, *ordinals):
        wait_until("the pods fail", lambda: all(78 in self.pod(ordinal).exit_codes for ordinal in ordinals))

    def test_all_pods_down(self):
        """an upgrade repairs a failed installation, and a rollback a cluster with data; rights are temporary"""
        self.upgrade(settings=self.BROKEN)
        self.wait_for_failures(0, 1, 2)
        broken = [self.pod(ordinal) for ordinal in range(3)]
        with self.assertRaisesRegex(CommandFailed, "after-upgrade"):
            self.upgrade()
        self.assertIn("the cluster does not answer. Correct", self.pod("after-upgrade").log.read_text())
        self.assertFalse(any(pod.deleted.is_set() for pod in broken), "their template has not changed")

        self.upgrade("--wait", settings={})
        traffic = self.traffic()
        self.upgrade("--no-hooks", settings=self.BROKEN)
        self.kubectl("delete", "pod", f"{NAME}-0", f"{NAME}-1")
        self.wait_for_failures(0, 1, 2)
        self.helm("rollback", "s3", "--wait", "--timeout=280s")
        traffic.read_all()
        self.assertEqual(self.kubectl("get", "roles,rolebindings", "-o", "name").stdout, "")

    def test_without_a_role(self):
        """the upgrade fails with a command, after which it succeeds"""
        self.values["hooks"]["createRole"] = False
        self.upgrade(settings=self.BROKEN)
        self.wait_for_failures(0, 1, 2)
        with self.assertRaisesRegex(CommandFailed, f"{NAME}-repair"):
            self.upgrade("--wait", settings={})
        self.kubectl(*re.search("try again: kubectl (.*)", self.pod("repair").log.read_text())[1].split())
        self.upgrade("--wait", settings={})
        self.traffic().read_all()

    def test_a_serving_cluster_is_left_alone(self):
        """with one broken pod, the hooks delete nothing, and deleting that pod gives it the new template"""
        self.upgrade("--wait")
        self.plane.request("PATCH", f"{self.api}/configmaps/{NAME}-mode", {"data": self.BROKEN})
        self.kubectl("delete", "pod", f"{NAME}-0")
        self.wait_for_failures(0)
        pods, repaired = [self.pod(ordinal) for ordinal in range(3)], {"LOG_LEVEL": "info"}
        self.assert_hook_refuses("a pod is down", lambda: self.upgrade(settings=repaired))
        self.assertFalse(any(pod.deleted.is_set() for pod in pods))
        self.upgrade("--no-hooks", settings=repaired)
        self.kubectl("delete", "pod", f"{NAME}-0")
        self.kubectl("rollout", "status", f"statefulset/{NAME}", "--timeout=200s")


class Options(RunningCase):
    def test_tls_and_gateways(self):
        """existing secrets, required TLS, gateways, zones from the API, a proxy and another user work together"""
        ca, ca_key = create_certificate(self.directory, "ca")
        certificate, key = create_certificate(self.directory, "s3.example.com", "-CA", ca, "-CAkey", ca_key)
        entries = {
            name: secrets.token_hex(32) for name in ("cluster-secret", "encryption-key", "metrics-token")
        }
        self.create_secret("own", entries | {"user": "admin", "password": secrets.token_hex(20)})
        self.create_secret(
            "tls",
            {
                "tls.crt": certificate.read_text(),
                "tls.key": key.read_text(),
                "ca.crt": ca.read_text(),
            },
        )
        own = {"existingSecret": "own"}
        self.upgrade(
            "--wait",
            mode="distributed",
            gateway={"replicas": 1},
            zone={"source": "node"},
            keys=own,
            metrics=own,
            auth=own | {"accessKeyKey": "user", "secretKeyKey": "password"},
            # Nothing listens at the proxy.
            settings={"S3_REGION": "eu"} | dict.fromkeys(("HTTPS_PROXY", "HTTP_PROXY"), f"http://{self.plane.host}:1"),
            tls={"existingSecret": "tls", "caKey": "ca.crt", "required": True},
            podSecurityContext={"runAsUser": 1000680000, "runAsGroup": 0, "fsGroup": 1000680000},
        )
        self.smoke_test()
        zones = {node["address"]: node["zone"] for node in self.members("gateway")}
        self.assertEqual(
            zones, {f"{pod.address}:9000": ZONES[pod.spec["nodeName"]] for pod in self.serving()}
        )
        address = f"{self.pod('gateway').address}:9000"
        self.assertEqual(http_get(address, "/metrics")[0], 401)
        self.assertIn("HTTPS", http_get(address, f"/{BUCKET}")[1])
        self.upgrade("--wait", gateway={"replicas": 0})
        self.smoke_test()

    def test_provisioning(self):
        """buckets and a key from a Secret exist once the pod is ready, and an upgrade applies changes"""
        secret = secrets.token_hex(20)
        self.create_secret("app", {"secret": secret})
        declared = {"keys": [{"access_key": "app", "secret_env": "APP_SECRET"}]}
        variable = {"name": "APP_SECRET", "valueFrom": {"secretKeyRef": {"name": "app", "key": "secret"}}}
        self.upgrade("--wait", provisioning=declared, extraEnv=[variable])
        traffic = Traffic(self.endpoints, "app", secret)
        traffic.write(10)
        bucket = {"name": "logs", "versioning": True, "quota": {"objects": 10_000_000}}
        self.upgrade("--wait", provisioning=declared | {"buckets": [bucket]})
        self.assertEqual(traffic.client.get_bucket_versioning(Bucket="logs")["Status"], "Enabled")
        self.helm("rollback", "s3", "--wait")
        traffic.read_all()

    def test_hook_before_installation(self):
        """the pre-upgrade hooks pass where nothing is installed yet, as Argo CD needs"""
        values = self.write("values.json", json.dumps(self.values | {"mode": "distributed"}))
        manifest = self.helm("template", "s3", CHART, "-f", values).stdout
        hooks = [text for text in manifest.split("\n---\n") if "hook: pre-upgrade" in text]
        hooks.sort(key=lambda text: int(re.search(r'hook-weight: "(.+)"', text)[1]))
        self.kubectl("create", "-f", self.write("hooks.yaml", "\n---\n".join(hooks)))
        for job in "repair", "before-upgrade":
            self.assertEqual(wait_until("the hook exits", lambda job=job: self.pod(job).exit_codes), [0])
