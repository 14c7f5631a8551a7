"""A real etcd, API server, controller manager and scheduler on loopback, shared by all tests."""

import atexit
import functools
import json
import os
import secrets
import shutil
import socket
import ssl
import subprocess
import tempfile
import urllib.request
from pathlib import Path

from cluster import scratch, wait_until
from engine import run

CONTROLLERS = (
    "statefulset,deployment,replicaset,job,disruption,garbagecollector,serviceaccount,"
    "persistentvolume-binder,pvc-protection,root-ca-cert-publisher"
)
ZONES = {f"node-{zone}{number}": f"zone-{zone}" for zone in "abc" for number in (1, 2)}
VOLUME_COUNT = 40
SERVICE_NETWORK = "10.96.0.0/16"
API_SERVICE_ADDRESS = "10.96.0.1"


def create_certificate(directory, name, *options):
    """Returns the paths of the certificate and its key."""
    certificate, key = directory / f"{name}.crt", directory / f"{name}.key"
    run(
        "openssl",
        "req",
        "-x509",
        "-newkey",
        "rsa:2048",
        "-nodes",
        "-days",
        "30",
        "-subj",
        f"/CN={name}",
        "-keyout",
        key,
        "-out",
        certificate,
        *options,
    )
    return certificate, key


def free_port(host):
    with socket.create_server((host, 0)) as listener:
        return listener.getsockname()[1]


class ControlPlane:
    """`host` is the API server's address, for a node that cannot reach loopback."""

    controllers = CONTROLLERS

    def __init__(self, *api_options, host=None):
        self.tools = Path(os.environ["KUBERNETES_PREFIX"]) / "bin"
        self.directory = Path(tempfile.mkdtemp(prefix="dst-helm-", dir=scratch()))
        self.logs = Path(os.environ.get("DST_TEST_LOGS", self.directory)) / "helm"
        self.logs.mkdir(parents=True, exist_ok=True)
        self.processes = []
        atexit.register(self.close)
        # A /16 of loopback for this run.
        self.network = f"127.{100 + os.getpid() % 100}"
        self.host = host or f"{self.network}.0.1"
        self.port = free_port(self.host)
        self.url = f"https://{self.host}:{self.port}"
        self.token = secrets.token_hex(16)
        self.certificate, self.key = create_certificate(
            self.directory, "api", "-addext", f"subjectAltName=IP:{self.host},IP:{API_SERVICE_ADDRESS}"
        )
        self.tls = ssl.create_default_context(cafile=self.certificate)
        self.kubeconfig = self.write_kubeconfig()
        self.start_api(api_options)
        client = (f"--kubeconfig={self.kubeconfig}", "--leader-elect=false", "--secure-port=0")
        self.start(
            self.tools / "kube-controller-manager",
            *client,
            f"--controllers={self.controllers}",
            f"--root-ca-file={self.certificate}",
            "--kube-api-qps=200",
            f"--flex-volume-plugin-dir={self.directory}/plugins",
        )
        self.start(self.tools / "kube-scheduler", *client)
        self.add_nodes_and_volumes()

    def start(self, program, *arguments):
        with (self.logs / f"{Path(program).name}.log").open("a") as log:
            self.processes.append(subprocess.Popen([program, *arguments], stdout=log, stderr=log))
        return self.processes[-1]

    def close(self):
        atexit.unregister(self.close)
        for process in reversed(self.processes):
            process.kill()
            process.wait()
        shutil.rmtree(self.directory)

    def write_kubeconfig(self):
        path = self.directory / "kubeconfig"
        path.touch(mode=0o600)
        cluster = {"server": self.url, "certificate-authority": str(self.certificate)}
        path.write_text(
            json.dumps(
                {
                    "apiVersion": "v1",
                    "kind": "Config",
                    "current-context": "test",
                    "clusters": [{"name": "test", "cluster": cluster}],
                    "users": [{"name": "test", "user": {"token": self.token}}],
                    "contexts": [{"name": "test", "context": {"cluster": "test", "user": "test"}}],
                }
            )
        )
        return path

    def start_api(self, options):
        etcd = f"http://{self.network}.0.2:{free_port(f'{self.network}.0.2')}"
        self.start(
            self.tools / "etcd",
            f"--data-dir={self.directory}/etcd",
            f"--listen-client-urls={etcd}",
            f"--advertise-client-urls={etcd}",
            f"--listen-peer-urls=http://{self.network}.0.3:0",
        )
        tokens = self.directory / "tokens.csv"
        tokens.write_text(f"{self.token},admin,admin,system:masters\n")
        self.start(
            self.tools / "kube-apiserver",
            f"--etcd-servers={etcd}",
            f"--bind-address={self.host}",
            f"--advertise-address={self.host}",
            f"--secure-port={self.port}",
            f"--tls-cert-file={self.certificate}",
            f"--tls-private-key-file={self.key}",
            f"--token-auth-file={tokens}",
            "--authorization-mode=RBAC",
            f"--service-account-key-file={self.key}",
            f"--service-account-signing-key-file={self.key}",
            f"--service-account-issuer={self.url}",
            f"--service-cluster-ip-range={SERVICE_NETWORK}",
            "--endpoint-reconciler-type=none",
            "--disable-admission-plugins=TaintNodesByCondition",
            # On by default from Kubernetes 1.35.
            "--feature-gates=PodTopologyLabelsAdmission=true",
            *options,
        )
        wait_until("the API server is ready", lambda: self.open("GET", "/readyz").read(), 180, 0.3)

    def add_nodes_and_volumes(self):
        for name, zone in ZONES.items():
            labels = {"kubernetes.io/hostname": name, "topology.kubernetes.io/zone": zone}
            self.request(
                "POST",
                "/api/v1/nodes",
                {
                    "metadata": {"name": name, "labels": labels},
                    "status": {"capacity": {"cpu": "64", "memory": "256Gi", "pods": "100"}},
                },
            )
        for number in range(VOLUME_COUNT):
            self.request(
                "POST",
                "/api/v1/persistentvolumes",
                {
                    "metadata": {"name": f"volume-{number}"},
                    "spec": {
                        "capacity": {"storage": "100Gi"},
                        "accessModes": ["ReadWriteOnce"],
                        "hostPath": {"path": f"{self.directory}/volume-{number}"},
                    },
                },
            )

    def open(self, method, path, body=None, seconds=60):
        kind = "application/strategic-merge-patch+json" if method == "PATCH" else "application/json"
        request = urllib.request.Request(
            self.url + path,
            None if body is None else json.dumps(body).encode(),
            {"Authorization": f"Bearer {self.token}", "Content-Type": kind},
            method=method,
        )
        return urllib.request.urlopen(request, timeout=seconds, context=self.tls)

    def request(self, method, path, body=None):
        with self.open(method, path, body) as response:
            return json.load(response)

    def run(self, *command, **options):
        """Runs a client that knows no other cluster."""
        home, config = str(self.directory), str(self.kubeconfig)
        return run(*command, env={"HOME": home, "KUBECONFIG": config}, **options)


@functools.cache
def control_plane():
    return ControlPlane()
