"""Auto Scaling groups whose instances are processes, with both lifecycle hooks and a load balancer.

Each instance has an address of 127.0.0.0/8, and its own metadata service at that address.
"""

import random
import shutil
import sys
import threading
import time
from http.server import ThreadingHTTPServer
from itertools import cycle, islice

from cloud_cluster import (
    ENDPOINTS,
    FAKES,
    ZONES,
    empty_token_secrets,
    instance,
    use_token_secrets,
)
from cluster import Cluster, free_ports, s3_client, wait_until

sys.path.insert(0, str(FAKES))

from fake_aws import FakeAWS
from fake_server import handler

COUNTS = {"coordinator": 3, "storage": 3, "gateway": 2}
WAIT_SECONDS = 240


class GroupCluster(Cluster):
    """One group for each role. `nodes` holds the instances that are not terminated."""

    def __init__(self, name, storage=COUNTS["storage"], **settings):
        super().__init__(name, coordinators=0, storage=0, gateways=0, BOOTSTRAP_EXPECT=3, **settings)
        self.counts = {**COUNTS, "storage": storage}
        self.port = free_ports(1)[0]
        self.fake = FakeAWS()
        self.fake.state["secrets"] = empty_token_secrets("aws")
        self.servers = []

    def start(self, seconds=WAIT_SECONDS):
        """All groups at once, as their first formation."""
        for role, count in self.counts.items():
            for zone in islice(cycle(ZONES["aws"]), count):
                self.launch(role, zone)
        for node in list(self.nodes):
            assert self.await_launch(node, seconds), f"{node.name} is not in service: {node.tail()}"
        return self

    def launch(self, role, zone, **settings):
        with self.fake.lock:
            number = len(self.servers) + 1
            host, name = f"127.0.8.{number}", f"{role[0]}{number}"
            server = ThreadingHTTPServer((host, 0), handler(self.fake))
            self.servers.append(server)
            threading.Thread(target=server.serve_forever, args=(0.05,), daemon=True).start()
            node = use_token_secrets(self._add(role, name, self.port), "aws")
            node.address = f"{host}:{self.port}"
            node.instance = instance("aws", f"i-{name}", host, role, zone=zone)
            node.instance["lifecycle"] = "Pending:Wait"
            self.fake.state["instances"].append(node.instance)
        node.environment.update(
            dict.fromkeys(ENDPOINTS["aws"], f"http://{host}:{server.server_address[1]}"),
            LISTEN_ADDRESS=node.address, ZONE=zone, CLUSTER_NAME="cloud-test",
            DISCOVERY_METHOD="aws", DISCOVERY_PORT=str(self.port), LIFECYCLE="aws",
            LAUNCH_HOOK="dst-launching", TERMINATION_HOOK_TIMEOUT="30s",
        )
        node.environment.update(settings)
        return node.start()

    def actions(self, node, hook):
        """What the instance has sent for a hook: results, and HEARTBEAT."""
        with self.fake.lock:
            return [
                form.get("LifecycleActionResult", "HEARTBEAT")
                for form in self.fake.actions
                if (form["InstanceId"], form["LifecycleHookName"]) == (node.instance["id"], hook)
            ]

    def await_launch(self, node, seconds):
        """Whether the launch hook is completed in time. If not, the launch is abandoned."""
        end = time.monotonic() + seconds
        while "CONTINUE" not in self.actions(node, "dst-launching"):
            if time.monotonic() > end:
                self.begin_termination(node)
                return False
            time.sleep(0.1)
        node.instance["lifecycle"] = "InService"
        return True

    def begin_termination(self, node):
        node.instance["lifecycle"] = "Terminating:Wait"

    def await_termination(self, node):
        """Once the node lets go, the instance shuts down and its disk is deleted."""
        wait_until(
            f"{node.name} completes its termination hook",
            lambda: "CONTINUE" in self.actions(node, "dst-terminating"),
            WAIT_SECONDS,
        )
        node.terminate()
        shutil.rmtree(node.data)
        with self.fake.lock:
            node.instance.update(lifecycle="Terminated", state="terminated")
            self.nodes.remove(node)

    def refresh(self, role, pool, seconds=WAIT_SECONDS, **settings):
        """Replaces each instance, new one first. Like Auto Scaling without a warm-up, it launches
        the next one while the previous termination is still waiting.

        Returns the instance whose launch was abandoned and stopped the refresh, or None.
        """
        terminations, abandoned = [], None
        for old in self.in_service(role):
            new = self.launch(role, old.instance["zone"], **settings)
            if not self.await_launch(new, seconds):
                abandoned = new
                break
            self.begin_termination(old)
            terminations.append(pool.submit(self.await_termination, old))
        for termination in terminations:
            termination.result()
        return abandoned

    def in_service(self, role):
        with self.fake.lock:
            return [node for node in self.of(role) if node.instance["lifecycle"] == "InService"]

    @property
    def endpoints(self):
        return [f"http://{node.address}" for node in self.in_service("gateway")]

    @property
    def endpoint(self):
        return self.endpoints[0]

    def close(self, keep=False):
        super().close(keep)
        for server in self.servers:
            server.shutdown()
            server.server_close()


class LoadBalancer:
    """Stands in for the cluster and for a client: each call goes to some gateway that is in
    service, and is not retried."""

    endpoints = ("load balancer",)

    def __init__(self, cluster):
        self.cluster, self.clients, self.lock = cluster, {}, threading.Lock()

    def s3(self, **_):
        return self

    def __getattr__(self, operation):
        cluster = self.cluster
        endpoint = random.choice(cluster.endpoints)
        with self.lock:
            if endpoint not in self.clients:
                self.clients[endpoint] = s3_client(
                    endpoint, cluster.access_key, cluster.secret_key, attempts=1
                )
        return getattr(self.clients[endpoint], operation)
