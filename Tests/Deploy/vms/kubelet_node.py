"""A Kubernetes cluster of one node. containerd, the kubelet and kube-proxy run in a guest.

The control plane and CoreDNS run beside the test, in the guests' network, where they need no emulation.
The kubelet must never run there: it overwrites kernel settings of the whole machine.
"""

import json
import os
import shutil

from control_plane import CONTROLLERS, SERVICE_NETWORK, ControlPlane
from engine import docker
from guest_image import HOST_ADDRESS
from guests import Disk
from machines import call
from network import ip

PACKAGES = ("containerd", "runc", "containernetworking-plugins", "iptables")
NODE, NODE_ADDRESS = "node", "10.0.0.10"
POD_NETWORK = "10.244.0.0/24"
VOLUME_COUNT, VOLUME_GIB = 7, 20
FILES = "/opt/node"
DISK_BY_SERIAL = "/dev/disk/by-id/nvme-QEMU_NVMe_Ctrl_"

# kubeadm's, without forwarding. Answers are up to 30 s old, as in most clusters.
COREFILE = """.:53 {{
    bind {address}
    errors
    kubernetes cluster.local in-addr.arpa {{
        kubeconfig {kubeconfig} test
        pods insecure
        ttl 30
    }}
    cache 30
    loadbalance
}}
"""
CONTAINERD = """version = 2
[plugins."io.containerd.grpc.v1.cri"]
sandbox_image = "{sandbox}"
cni = {{bin_dir = "/usr/lib/cni", conf_dir = "{files}/cni"}}
[plugins."io.containerd.grpc.v1.cri".containerd.runtimes.runc]
runtime_type = "io.containerd.runc.v2"
options = {{SystemdCgroup = true}}
"""
IPAM = {"type": "host-local", "subnet": POD_NETWORK, "routes": [{"dst": "0.0.0.0/0"}]}
CNI = {"cniVersion": "0.4.0", "name": "pods", "plugins": [{"type": "ptp", "ipam": IPAM}]}
KUBELET = {
    "apiVersion": "kubelet.config.k8s.io/v1beta1",
    "kind": "KubeletConfiguration",
    "cgroupDriver": "systemd",
    "clusterDNS": [HOST_ADDRESS],
    "clusterDomain": "cluster.local",
    # Only the test's network reaches it.
    "authentication": {"anonymous": {"enabled": True}, "webhook": {"enabled": False}},
    "authorization": {"mode": "AlwaysAllow"},
}
START = f"""
mkdir {FILES}
mount -o ro {DISK_BY_SERIAL}files {FILES}
cd {FILES}
cp containerd.toml /etc/containerd/config.toml
# Fewer threads and garbage collections save a third of the emulated CPU time of an idle node.
systemctl set-environment GOMAXPROCS=1 GOGC=800
systemctl restart containerd
ctr --namespace k8s.io images import images.tar
modprobe nf_conntrack
sysctl net.ipv4.ip_forward=1
systemd-run --unit kubelet {FILES}/kubelet --kubeconfig {FILES}/kubeconfig --config {FILES}/kubelet.json \\
    --node-ip {NODE_ADDRESS} --housekeeping-interval 60s
systemd-run --unit kube-proxy {FILES}/kube-proxy --kubeconfig {FILES}/kubeconfig --cluster-cidr {POD_NETWORK}
"""


class KubeletCluster(ControlPlane):
    """Creates the guest `node`, and imports the Docker engine's `image` there."""

    controllers = f"{CONTROLLERS},endpointslice"

    def __init__(self, lab, image):
        self.lab, self.image = lab, image
        options = "--endpoint-reconciler-type=lease", "--kubelet-preferred-address-types=InternalIP"
        super().__init__(*options, host=HOST_ADDRESS)

    def add_nodes_and_volumes(self):
        volumes = [
            self.lab.disk(f"volume{number}", f"nvme,serial=volume{number}", VOLUME_GIB)
            for number in range(VOLUME_COUNT)
        ]
        disks = [self.files(), *volumes]
        self.guest = self.lab.guest(NODE, NODE_ADDRESS, disks=disks, mebibytes=4096, cpus=2).start()
        for network in SERVICE_NETWORK, POD_NETWORK:
            ip("route", "add", network, "via", NODE_ADDRESS)
        corefile = self.directory / "Corefile"
        corefile.write_text(COREFILE.format(address=HOST_ADDRESS, kubeconfig=self.kubeconfig))
        self.start(os.environ["COREDNS"], "-conf", corefile)
        self.add_storage_class(volumes)
        self.guest.wait_booted().run(START)
        self.guest.wait("the node is ready", self.is_node_ready)

    def is_node_ready(self):
        conditions = self.request("GET", f"/api/v1/nodes/{NODE}")["status"]["conditions"]
        return any((condition["type"], condition["status"]) == ("Ready", "True") for condition in conditions)

    def files(self):
        """A disk with the node's binaries, configuration and images."""
        root = self.directory / "node"
        (root / "cni").mkdir(parents=True)
        for binary in "kubelet", "kube-proxy":
            shutil.copy(self.tools / binary, root)
        kubeconfig = self.kubeconfig.read_text().replace(str(self.directory), FILES)
        (root / "kubeconfig").write_text(kubeconfig)
        shutil.copy(self.certificate, root)
        sandbox = self.save_images(root / "images.tar")
        (root / "containerd.toml").write_text(CONTAINERD.format(sandbox=sandbox, files=FILES))
        (root / "cni/pods.conflist").write_text(json.dumps(CNI))
        (root / "kubelet.json").write_text(json.dumps(KUBELET))
        raw, overlay = self.lab.directory / "files.raw", self.lab.directory / "files.qcow2"
        call("mkfs.ext4", "-q", "-d", root, raw, "2G")
        call("qemu-img", "create", "-f", "qcow2", "-b", raw, "-F", "raw", overlay)
        shutil.rmtree(root)
        return Disk(overlay, "nvme,serial=files")

    def save_images(self, archive):
        """Adds an image that stands in for `pause`, which is in no package, and returns its name."""
        sandbox = f"dstorage-test-sandbox:{os.getpid()}"
        container = docker("create", "--entrypoint=sleep", self.image, "infinity")
        try:
            docker("commit", container, sandbox)
            docker("save", "--output", archive, self.image, sandbox)
            docker("image", "rm", "--no-prune", sandbox)
        finally:
            docker("rm", container)
        return sandbox

    def add_storage_class(self, disks):
        """The default class, of blank block devices, which the kubelet formats as a CSI driver would."""
        default = {"storageclass.kubernetes.io/is-default-class": "true"}
        storage_class = {
            "metadata": {"name": "local", "annotations": default},
            "provisioner": "kubernetes.io/no-provisioner",
            "volumeBindingMode": "WaitForFirstConsumer",
        }
        self.request("POST", "/apis/storage.k8s.io/v1/storageclasses", storage_class)
        on_node = {"key": "kubernetes.io/hostname", "operator": "In", "values": [NODE]}
        for name in (disk.file.stem for disk in disks):
            spec = {
                "storageClassName": "local",
                "capacity": {"storage": f"{VOLUME_GIB}Gi"},
                "accessModes": ["ReadWriteOnce"],
                "local": {"path": DISK_BY_SERIAL + name, "fsType": "ext4"},
                "nodeAffinity": {"required": {"nodeSelectorTerms": [{"matchExpressions": [on_node]}]}},
            }
            self.request("POST", "/api/v1/persistentvolumes", {"metadata": {"name": name}, "spec": spec})
