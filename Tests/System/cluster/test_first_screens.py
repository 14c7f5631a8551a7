"""What a person sees first: the help, and `dstnode status` on a terminal."""

import re

from cluster import Cluster, wait_until
from cluster_case import ClusterCase
from terminal import on_terminal


class FirstScreens(ClusterCase):
    @classmethod
    def make_cluster(cls):
        return Cluster("first-screens", coordinators=1, storage=1, gateways=1, REPLICATION_FACTOR=1)

    def on_terminal(self, *arguments):
        return on_terminal(self.cluster.client_environment(), *arguments)

    def test_help_groups_the_commands(self):
        text = self.cluster.dstnode("--help").stdout
        groups = dict(re.findall(r"(?m)^([A-Z ]*)SUBCOMMANDS:\n((?:  .*\n)+)", text))
        self.assertNotIn("", groups)
        self.assertIn("  start ", groups["SETUP "])
        self.assertIn("  salvage ", groups["BACKUP AND RECOVERY "])
        self.assertRegex(self.cluster.dstnode("help", "account").stdout, r"`dstnode\s+iam`")
        self.assertRegex(self.cluster.dstnode("help", "iam").stdout, r"`dstnode\s+account`")

    def test_status_opens_with_the_verdict_only_on_a_terminal(self):
        wait_until("status exits 0", lambda: self.cluster.status_code() == 0)
        self.assertRegex(self.cluster.dstnode("status").stdout, r"\Acluster ")
        self.assertRegex(self.on_terminal("status", "--json")[1], r"\A\{\n")
        code, text = self.on_terminal("status")
        self.assertEqual((code, text.splitlines()[-1]), (0, "all is well"))
        self.assertRegex(text, r"(?s)\AHealthy\n\nSpace: .* objects\nRedundancy: +none\nUndo: +window 3d, .+\nNext: .+\n\nMACHINE ")

        self.cluster.node("s1").terminate()
        wait_until("data is unavailable", lambda: self.cluster.status()["failuresTolerated"]["storageNodes"] < 0)
        code, text = self.on_terminal("status")
        self.assertEqual(code, 2)
        self.assertRegex(text, r"(?s)\ASome data is unavailable: 1 problem\n  - s1 is stopped\n    Start it")
        self.assertNotRegex(text, "all is well|wait for repair|(are|is) rebuilt")
