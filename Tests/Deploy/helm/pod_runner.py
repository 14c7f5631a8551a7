"""Runs one Pod as Docker containers, probes it, and reports its status."""

import http.client
import subprocess
import threading
import time
import urllib.error
from collections import deque
from datetime import datetime, timezone

from cluster import http_get
from engine import docker, run
from pod_spec import PodSpec

RESTART_SECONDS = 3


class PodRunner(threading.Thread):
    def __init__(self, plane, pod, address, on_change):
        super().__init__(daemon=True)
        self.plane, self.address, self.on_change = plane, address, on_change
        self.pod = PodSpec(plane, pod, address)
        self.spec, metadata = pod["spec"], pod["metadata"]
        self.name, self.namespace, self.labels = metadata["name"], metadata["namespace"], metadata["labels"]
        self.uid = metadata["uid"]
        self.path = f"{self.pod.namespace}/pods/{self.name}"
        self.container = f"dst-helm-{self.uid}"
        self.log = plane.logs / f"{self.namespace}-{self.name}-{self.uid[:8]}.log"
        self.log.touch()
        self.deleted = threading.Event()
        self.is_ready = self.is_gone = False
        self.exit_codes = []
        self.failed_probes = deque(maxlen=6)

    @property
    def is_serving(self):
        return self.is_ready and not self.deleted.is_set()

    def run(self):
        for container in self.spec.get("initContainers", []):
            while not self.deleted.is_set() and self.run_container(container) != 0:
                self.deleted.wait(RESTART_SECONDS)
        (container,) = self.spec["containers"]
        while not self.deleted.is_set():
            self.report("Running", is_ready=False)
            self.exit_codes.append(self.run_container(container))
            if self.spec["restartPolicy"] == "Never":
                break
            self.report("Running", is_ready=False)
            self.deleted.wait(RESTART_SECONDS)
        self.report("Succeeded" if self.exit_codes[-1:] == [0] else "Failed", is_ready=False)
        self.deleted.wait()
        self.is_gone = True
        self.on_change()
        self.send("DELETE", self.path, {"gracePeriodSeconds": 0, "preconditions": {"uid": self.uid}})

    def send(self, method, path, body):
        try:
            self.plane.request(method, path, body)
        except urllib.error.HTTPError:
            # A finished pod is deleted without waiting for its node.
            if not self.deleted.wait(5):
                raise

    def report(self, phase, is_ready):
        self.is_ready = is_ready
        self.on_change()
        now = datetime.now(timezone.utc).isoformat(timespec="seconds")
        condition = {"type": "Ready", "status": str(is_ready), "lastTransitionTime": now}
        status = {"phase": phase, "podIP": self.address, "conditions": [condition]}
        self.send("PATCH", f"{self.path}/status", {"metadata": {"uid": self.uid}, "status": status})

    def run_container(self, container):
        """Returns its exit code."""
        docker("create", f"--name={self.container}", *self.pod.arguments(container))
        with self.log.open("a") as log:
            process = subprocess.Popen(
                ["docker", "start", "--attach", self.container], stdout=log, stderr=log
            )
        self.supervise(container, process)
        if process.poll() is None and "lifecycle" in container:
            time.sleep(container["lifecycle"]["preStop"]["sleep"]["seconds"])
        while process.poll() is None:
            run(
                "docker",
                "stop",
                "-t",
                self.spec["terminationGracePeriodSeconds"],
                self.container,
                check=False,
            )
        self.kill()
        return process.returncode

    def supervise(self, container, process):
        """Returns once the container has exited or must stop."""
        due = {"startupProbe": 0} if "startupProbe" in container else {}
        failures = {}
        while process.poll() is None and not self.deleted.wait(0.1):
            for kind in [kind for kind in due if due[kind] <= time.monotonic()]:
                probe = container[kind]
                due[kind] = time.monotonic() + probe["periodSeconds"]
                failures[kind] = 0 if self.passes(container, probe) else failures.get(kind, 0) + 1
                has_failed = failures[kind] >= probe["failureThreshold"]
                if kind == "readinessProbe":
                    if has_failed if self.is_ready else not failures[kind]:
                        self.report("Running", not self.is_ready)
                elif has_failed:
                    return
                elif kind == "startupProbe" and not failures[kind]:
                    due = {"livenessProbe": 0, "readinessProbe": 0}

    def passes(self, container, probe):
        request = probe["httpGet"]
        (port,) = (port["containerPort"] for port in container["ports"] if port["name"] == request["port"])
        try:
            status, text = http_get(f"{self.address}:{port}", request["path"], probe["timeoutSeconds"])
        except (OSError, http.client.HTTPException) as error:
            status, text = None, repr(error)
        if status != 200 and self.is_serving:
            self.failed_probes.append(f"{datetime.now(timezone.utc):%T} {self.name}: {text.strip()}")
        return status == 200

    def execute(self, *command, **options):
        return run("docker", "exec", self.container, *command, **options)

    def kill(self):
        run("docker", "rm", "--force", self.container, check=False)
