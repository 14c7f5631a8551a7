"""The compose procedures of docs/recover/lost-quorum.md, word for word."""

import re

from compose_case import ComposeCase
from content import KIB, content
from engine import CHECKOUT, run
from project import Project

BLOCK = re.compile(r"^<!-- compose: (\w+) -->\n```sh\n(.*?)^```$", re.MULTILINE | re.DOTALL)
SIZES = {"inline": 100, "chunk": 300 * KIB}


class Recovery(ComposeCase):
    @classmethod
    def make_cluster(cls):
        return Project("recovery", ["compose.yaml"])

    def follow(self, procedure, bucket):
        blocks = dict(BLOCK.findall((CHECKOUT / "docs/recover/lost-quorum.md").read_text()))
        self.assertEqual(sorted(blocks), ["recover", "rejoin", "restore"])
        cluster = self.cluster
        for name in (procedure, "rejoin"):
            run("bash", "-euc", blocks[name], env=cluster.environment, cwd=cluster.directory)
        cluster.container_names.clear()
        cluster.wait_ready()
        s3 = cluster.s3(attempts=10)
        for key, size in SIZES.items():
            self.assertEqual(s3.get_object(Bucket=bucket, Key=key)["Body"].read(), content(key, size))
        self.assertEqual(cluster.status()["hold"]["cause"], procedure)
        cluster._dstnode("hold", 0, "release")
        cluster.wait_well()

    def test_procedures(self):
        """the guide recovers a survivor, and restores a backup after all volumes are lost"""
        cluster, bucket = self.cluster, self.bucket()
        for key, size in SIZES.items():
            cluster.s3().put_object(Bucket=bucket, Key=key, Body=content(key, size))
        backups = cluster.directory / "backups"
        cluster._dstnode("backup", 0, "create", "--to", backups)
        run("chown", "-R", "10001", backups)
        self.follow("recover", bucket)
        for node in cluster.nodes("coordinator"):
            cluster.lose_volume(node.service)
        self.follow("restore", bucket)
