"""Stands in for the kubelets, kube-proxy and cluster DNS. A kubelet would change kernel settings.

Each pod gets a new loopback address. The name of a Service resolves to the addresses of its endpoints.
"""

import atexit
import functools
import json
import shutil
import signal
import threading

from control_plane import control_plane
from pod_runner import PodRunner


class NodeAgent:
    def __init__(self, plane):
        self.plane = plane
        self.runners = {}
        self.lock = threading.RLock()
        self.is_closed = False
        self.observers = []
        self.hosts = plane.directory / "hosts"
        self.hosts.touch()
        server = f"{plane.network}.0.53"
        (plane.directory / "resolv.conf").write_text(f"nameserver {server}\noptions ndots:5\n")
        self.dns = plane.start(
            shutil.which("dnsmasq") or "/usr/sbin/dnsmasq",
            "--keep-in-foreground",
            "--conf-file=/dev/null",
            "--no-resolv",
            "--no-hosts",
            "--bind-interfaces",
            f"--listen-address={server}",
            "--user=root",
            "--local=/cluster.local/",
            f"--addn-hosts={self.hosts}",
            "--pid-file",
            "--log-facility=-",
        )
        atexit.register(self.close)
        threading.Thread(target=self.watch, daemon=True).start()

    def close(self):
        with self.lock:
            self.is_closed = True
        self.stop(self.runners.values())

    def stop(self, runners):
        running = [runner for runner in runners if not runner.is_gone]
        for runner in running:
            runner.deleted.set()
            runner.kill()
        for runner in running:
            runner.join(60)

    def pods(self, namespace):
        """Oldest first, including those that are gone."""
        with self.lock:
            return [runner for runner in self.runners.values() if runner.namespace == namespace]

    def watch(self):
        path = "/api/v1/pods?watch&timeoutSeconds=86400&resourceVersion=0&fieldSelector=spec.nodeName!%3D"
        with self.plane.open("GET", path, seconds=None) as events:
            for line in events:
                with self.lock:
                    if self.is_closed:
                        return
                    self.handle(json.loads(line))

    def handle(self, event):
        pod = event["object"]
        uid = pod["metadata"]["uid"]
        if uid not in self.runners:
            high, low = divmod(len(self.runners), 250)
            address = f"{self.plane.network}.{high + 1}.{low + 1}"
            self.runners[uid] = PodRunner(self.plane, pod, address, self.publish)
            self.runners[uid].start()
        if event["type"] == "DELETED" or "deletionTimestamp" in pod["metadata"]:
            self.runners[uid].deleted.set()
            self.publish()

    def publish(self):
        with self.lock:
            services = self.plane.request("GET", "/api/v1/services")["items"]
            staged = self.hosts.with_suffix(".new")
            staged.write_text("".join(record for service in services for record in self.records(service)))
            staged.replace(self.hosts)
            self.dns.send_signal(signal.SIGHUP)
            for observer in self.observers:
                observer()

    def records(self, service):
        name, namespace, spec = service["metadata"]["name"], service["metadata"]["namespace"], service["spec"]
        domain = f"{name}.{namespace}.svc.cluster.local"
        for pod in self.pods(namespace):
            is_selected = spec["selector"].items() <= pod.labels.items() and not pod.is_gone
            if is_selected and (pod.is_serving or spec.get("publishNotReadyAddresses")):
                yield f"{pod.address} {domain}\n"
                if pod.spec.get("subdomain") == name:
                    yield f"{pod.address} {pod.spec['hostname']}.{domain}\n"


@functools.cache
def node_agent():
    return NodeAgent(control_plane())
