"""One and three NODE_TYPE=all services on booted machines, set up as docs/deploy/systemd.md says."""

import pytest

from cluster import wait_until
from cluster_case import ClusterCase
from guide import block
from vm_cluster import VMCluster

SECONDS_MAX = 660


class AllRolesCluster(VMCluster):
    def __init__(self, count):
        super().__init__()
        self.count = count
        self.gateway = "10.0.0.11"

    def start(self):
        self.write_secrets()
        image = self.installed_root()
        for number in range(1, self.count + 1):
            self.add(f"n{number}", f"10.0.0.1{number}", image).boot()
        for machine in self.machines.values():
            machine.wait_booted().run(block("all"))
            if self.count > 1:
                machine.run(block("three"))
            machine.run(block("check"))
            machine.run(block("start"))
        for machine in self.machines.values():
            machine.run(block("ready"))
        self.wait_healthy()
        self.use()
        return self

    def client(self, command, seconds=120):
        return super().client("export AWS_MAX_ATTEMPTS=10\n" + command.replace("10.0.0.31", self.gateway), seconds)

    def wait_healthy(self):
        wait_until("a healthy status", lambda: self.client(block("use").split("aws s3")[0]), 120, 1)


@pytest.mark.early
class OneNode(ClusterCase):
    @classmethod
    def make_cluster(cls):
        return AllRolesCluster(1)

    def test_generated_secrets(self):
        """with only the root key, the service generates the other secrets and keeps them"""
        machine = self.cluster.machines["n1"]
        machine.run("systemctl stop dstnode; mkdir kept; mv /var/lib/dstorage/* kept")
        machine.run("rm /etc/dstnode/cluster-secret /etc/dstnode/encryption-key")
        try:
            machine.run(block("restart"), SECONDS_MAX)
            self.cluster.aws("s3 mb s3://mine")
            self.cluster.put("object")
            machine.run("test -s /var/lib/dstorage/secrets/encryption-key")
            machine.run(block("restart"), SECONDS_MAX)
            self.cluster.check("object")
        finally:
            machine.run("systemctl stop dstnode; rm -r /var/lib/dstorage/*; mv kept/* /var/lib/dstorage")
            machine.run(block("all") + block("restart"), SECONDS_MAX)

    def test_reboot_and_purge(self):
        """the data survives a reload and a reboot, and a purge keeps its keys"""
        machine = self.cluster.machines["n1"]
        self.cluster.put("object")
        machine.run("systemctl reload dstnode")
        self.cluster.check("object")
        machine.reboot()
        machine.wait_ready()
        self.cluster.check("object")
        self.assertIn("kept the node's data in /var/lib/dstorage ", machine.run("apt-get purge --yes dstnode"))
        machine.run("cmp encryption-key /etc/dstnode/encryption-key")


class SeveralDisks(ClusterCase):
    @classmethod
    def make_cluster(cls):
        return AllRolesCluster(1)

    def test_disks_in_the_sandbox(self):
        """the service writes to four disks, leaves an unmounted one empty, and a purge keeps their key"""
        machine = self.cluster.machines["n1"]
        machine.run("systemctl stop dstnode; rm -r /var/lib/dstorage/*")
        machine.run("for n in 1 2 3 4; do mkdir /mnt/disk$n; mount -t tmpfs -o size=1g tmpfs /mnt/disk$n; done")
        machine.run(block("disks") + "echo ERASURE_CODING=2+2 >> /etc/dstnode/dstnode.env")
        machine.run(block("restart"), SECONDS_MAX)
        self.cluster.wait_healthy()
        self.cluster.aws("s3 mb s3://mine")
        self.cluster.put("object")
        self.assertEqual(len(machine.run("ls /mnt/disk*/storage-*/node.json").split()), 4)

        machine.run("systemctl stop dstnode; umount /mnt/disk4; chown dstnode /mnt/disk4; systemctl start dstnode")
        machine.wait_ready()
        self.cluster.check("object")
        self.assertEqual(machine.run("ls -A /mnt/disk4").strip(), "")

        machine.run("systemctl stop dstnode; rm -r /var/lib/dstorage/*")
        self.assertIn("kept the node's data in /mnt/disk", machine.run("apt-get purge --yes dstnode"))
        machine.run("cmp encryption-key /etc/dstnode/encryption-key")


class ThreeNodes(ClusterCase):
    @classmethod
    def make_cluster(cls):
        return AllRolesCluster(3)

    def test_failures(self):
        """a node rejoins with an empty disk, and then any one may be stopped"""
        cluster = self.cluster
        machines = list(cluster.machines.values())
        cluster.put("first")
        machines[2].run("systemctl stop dstnode; find /var/lib/dstorage -mindepth 1 -delete")
        machines[2].run(block("restart"), SECONDS_MAX)
        previous = "first"
        for index, machine in enumerate(machines):
            machine.run("systemctl stop dstnode")
            self.assertEqual(machine.show("dstnode", "Result"), {"Result": "success"})
            cluster.gateway = machines[index - 1].address
            cluster.check(previous)
            cluster.put(machine.name)
            previous = machine.name
            machine.run(block("restart"), SECONDS_MAX)
        cluster.wait_healthy()
