"""The Helm chart under a real kubelet, containerd and kube-proxy, by docs/deploy/kubernetes.md."""

import json
import os
import time
import unittest
from collections import Counter

from cluster import wait_until
from content import MIB
from guests import WAIT_SECONDS, Lab
from image import image
from kubelet_node import PACKAGES, KubeletCluster
from pod_watch import PodWatch
from release import CHART, NAME, ReleaseCase
from service_load import FLOOD_OBJECT_BYTES, Flood, Service

# The least limits of docs/deploy/sizing.md, for a single node and in a cluster.
STANDALONE_MIB, DISTRIBUTED_MIB = 160, 192
TIMEOUT = f"--timeout={WAIT_SECONDS}s"


def limited_to(mebibytes):
    return f"--set=resources.limits.memory={mebibytes}Mi,resources.requests.memory={mebibytes}Mi"


class Chart(ReleaseCase):
    seconds_max = 3600

    @classmethod
    def setUpClass(cls):
        if not os.environ.get("KUBERNETES_PREFIX") and os.environ.get("CI") != "true":
            raise unittest.SkipTest("the chart's tests need the Kubernetes tools: install micromamba")
        tag = image()
        lab = Lab("chart", *PACKAGES)
        cls.addClassCleanup(lab.close, keep=True)
        cls.cluster = KubeletCluster(lab, tag)
        cls.addClassCleanup(cls.cluster.close)

    def control_plane(self):
        return self.cluster

    def setUp(self):
        super().setUp()
        self.pods = PodWatch(self.plane, self.api)
        self.addCleanup(self.remove_pods)

    def keep_logs(self):
        """The kubelet deletes a pod's logs with the pod. Hard links keep them, with later lines too."""
        self.plane.guest.run("cp --archive --link --force /var/log/pods .")

    def remove_pods(self):
        self.keep_logs()
        logs = self.plane.guest.run(f"find pods -path '*/{self.namespace}_*.log' -exec tail -vn +1 {{}} +")
        events = self.kubectl("get", "events", "--sort-by=.lastTimestamp").stdout
        (self.plane.lab.logs / f"{self._testMethodName}.log").write_text(events + logs)
        self.kubectl("delete", "statefulsets,jobs,pods", "--all", seconds=WAIT_SECONDS)

    def slow_helm(self, *arguments):
        began = time.monotonic()
        self.helm(*arguments, TIMEOUT, seconds=4 * WAIT_SECONDS)
        print(f"helm {arguments[0]}: {time.monotonic() - began:.0f} s")

    def install(self, *options):
        repository, tag = self.plane.image.rsplit(":", 1)
        named = ("--set", f"image.repository={repository}", "--set-string", f"image.tag={tag}")
        self.slow_helm("install", "s3", CHART, "--wait", *named, "--set", "defaultBuckets=uploads", *options)
        root, address = self.secret(f"{NAME}-root"), self.get(f"services/{NAME}")["spec"]["clusterIP"]
        self.service = Service(self, address, root["root-access-key"], root["root-secret-key"])

    def change(self, *options):
        self.slow_helm("upgrade", "s3", CHART, "--wait", "--reuse-values", *options)

    def execute(self, ordinal, *command, **options):
        return self.kubectl("exec", f"{NAME}-{ordinal}", "--", *command, **options)

    def healthy_status(self):
        status = ("dstnode", "status", "--json")
        done = wait_until("the cluster is healthy", lambda: self.execute(0, *status), WAIT_SECONDS, 10)
        return json.loads(done.stdout)

    def evict(self, ordinal, **options):
        pod = f"{NAME}-{ordinal}"
        eviction = {"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": pod}}
        eviction["deleteOptions"] = options
        return self.plane.request("POST", f"{self.api}/pods/{pod}/eviction", eviction)

    def drop_page_cache(self):
        """As after a reboot: the pages of the binary then count against the pod that first reads them."""
        self.plane.guest.run("sync && echo 1 >/proc/sys/vm/drop_caches")

    def pod_cgroup(self):
        """The first pod's. It has the limit of its container, and also holds pages that others have read."""
        uid = self.get(f"pods/{NAME}-0")["metadata"]["uid"].replace("-", "_")
        return f"/sys/fs/cgroup/kubepods.slice/kubepods-burstable.slice/kubepods-burstable-pod{uid}.slice"

    def memory_events(self):
        lines = self.plane.guest.run(f"cat {self.pod_cgroup()}/memory.events").splitlines()
        return {name: int(count) for name, count in map(str.split, lines)}

    def flood(self, mebibytes):
        """Fills the first pod's page cache up to its limit, and then exhausts its gateway's memory."""
        self.assertEqual(int(self.plane.guest.run(f"cat {self.pod_cgroup()}/memory.max")), mebibytes * MIB)
        exits, began = self.pods.exits(), time.monotonic()
        flood = Flood(self.get(f"pods/{NAME}-0")["status"]["podIP"], "uploads", *self.service.keys)
        while not self.memory_events()["max"]:
            stored = len(flood.stored) * FLOOD_OBJECT_BYTES
            self.assertLess(stored, 2 * mebibytes * MIB, "the pod does not reach its limit")
            for _ in range(4):
                flood.cache_one()
        flood.burst()
        print(f"flood at {mebibytes} MiB: {time.monotonic() - began:.0f} s, {dict(Counter(flood.outcomes))}")
        self.assertIn("SlowDown", flood.outcomes)
        self.assertEqual(self.memory_events()["oom"], 0)
        self.assertEqual(self.pods.exits(), exits)
        self.wait_ready()
        return flood

    def wait_ready(self):
        self.kubectl("rollout", "status", f"statefulset/{NAME}", TIMEOUT, seconds=2 * WAIT_SECONDS)

    def run_out_of_memory(self):
        """Lowers the limit of the running container, whose successor gets the chart's limit again."""
        (status,) = self.get(f"pods/{NAME}-0")["status"]["containerStatuses"]
        scope = status["containerID"].replace("containerd://", "cri-containerd-") + ".scope"
        self.plane.guest.run(f"echo 4M >{self.pod_cgroup()}/{scope}/memory.max")
        self.plane.guest.wait("the container is killed", self.pods.exits)
        self.wait_ready()

    def test_growth(self):
        """one pod is installed and tested, and grows to three without a restart or a lost write"""
        self.install()
        self.slow_helm("test", "s3")
        self.assertIn("all is well", self.execute(0, "dstnode", "status").stdout)
        with self.service.writing("growth"):
            # Going from one copy to three would take about 20 minutes under emulation.
            self.change("--set", "mode=distributed,replicationFactor=2")
        status = self.healthy_status()
        self.assertEqual(status["replicationFactor"], 2)
        storage = [node for node in status["nodes"] if node["role"] == "storage"]
        self.assertEqual([node["partitions"] > 0 for node in storage], [True] * 3)
        self.assertEqual(self.pods.exits(), [])
        self.service.verify()

    def test_three_pods(self):
        """three pods are updated, evicted one at a time, and flooded at their least limit"""
        self.install("--set", "mode=distributed")
        self.healthy_status()
        self.keep_logs()
        with self.service.writing("rolling-update"):
            self.change(limited_to(DISTRIBUTED_MIB))
        exits = [(f"{NAME}-{ordinal}", "Completed") for ordinal in (2, 1, 0)]
        self.assertEqual(self.pods.exits(), exits)

        self.keep_logs()
        with self.service.writing("eviction"):
            self.plane.guest.wait("the first pod is evicted", lambda: self.evict(0))
            self.plane.guest.wait("the first pod exits", lambda: self.pods.exits() != exits, pause=0.2)
            with self.assertRaisesRegex(OSError, "429"):
                self.evict(1)
            self.plane.guest.wait("the budget is restored", lambda: self.evict(1, dryRun=["All"]))
        self.assertEqual(self.pods.exits(), [*exits, (f"{NAME}-0", "Completed")])
        self.service.verify()

        self.flood(DISTRIBUTED_MIB).verify()
        self.slow_helm("test", "s3")

    def test_memory_limit(self):
        """a single pod serves a flood at its least limit, and an OOM kill loses no write"""
        self.drop_page_cache()
        self.install(limited_to(STANDALONE_MIB))
        flood = self.flood(STANDALONE_MIB)
        with self.service.writing("oom-kill"):
            self.run_out_of_memory()
        self.assertEqual(self.pods.exits(), [(f"{NAME}-0", "OOMKilled")])
        flood.verify()
        self.service.verify()
        self.healthy_status()
