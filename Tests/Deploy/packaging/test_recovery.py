"""The systemd procedures of docs/recover/lost-quorum.md, word for word."""

import shutil

from cluster import wait_until
from cluster_case import ClusterCase
from guide import block
from vm_cluster import VMCluster

COORDINATORS = ("c1", "c2", "c3")


class Recovery(ClusterCase):
    @classmethod
    def make_cluster(cls):
        return VMCluster()

    def dstnode(self, command):
        export = block("use").split("dstnode status")[0]
        return self.cluster.client(f"{export}\ndstnode {command}")

    def stop_coordinators(self):
        for name in COORDINATORS:
            self.cluster.machines[name].run("systemctl stop dstnode")

    def finish(self, *others):
        for name in others:
            self.cluster.machines[name].run(block("rejoin"))
        self.cluster.wait_ready()
        self.cluster.check("object")
        self.assertIn("on hold", self.dstnode("status || true"))
        self.dstnode("hold release")
        wait_until("the cluster is healthy", lambda: "all is well" in self.dstnode("status || true"))

    def test_procedures(self):
        """the guide recovers a survivor, and restores a backup after all disks are lost"""
        self.cluster.aws("s3 mb s3://mine")
        self.cluster.put("object")
        self.dstnode("backup create --to backups")
        self.stop_coordinators()
        self.cluster.machines["c3"].run(block("recover"))
        self.finish("c1", "c2")

        self.stop_coordinators()
        for name in COORDINATORS:
            self.cluster.machines[name].run("find /var/lib/dstorage -mindepth 1 -delete")
        machine = self.cluster.machines["c1"]
        shutil.copytree(self.cluster.keys / "backups", machine.root / "root/backups")
        machine.run(block("restore"))
        self.finish("c2", "c3")
