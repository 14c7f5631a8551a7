"""What a person sees first: the help, and `dstnode status` on a terminal."""

import errno
import os
import pty
import re
import subprocess

from cluster import DSTNODE, Cluster, wait_until
from cluster_case import ClusterCase


class FirstScreens(ClusterCase):
    @classmethod
    def make_cluster(cls):
        return Cluster("first-screens", coordinators=1, storage=1, gateways=1, REPLICATION_FACTOR=1)

    def on_terminal(self, *arguments):
        """The exit code and the output of a command."""
        ours, theirs = pty.openpty()
        self.addCleanup(os.close, ours)
        output = b""
        with subprocess.Popen([DSTNODE, *arguments], env=self.cluster.client_environment(), stdout=theirs) as process:
            os.close(theirs)
            try:
                while part := os.read(ours, 1 << 16):
                    output += part
            except OSError as error:
                # A terminal reports its end this way.
                self.assertEqual(error.errno, errno.EIO)
        return process.returncode, output.decode().replace("\r\n", "\n")

    def test_help_groups_the_commands(self):
        text = self.cluster.dstnode("--help").stdout
        groups = dict(re.findall(r"(?m)^([A-Z ]*)SUBCOMMANDS:\n((?:  .*\n)+)", text))
        self.assertNotIn("", groups)
        self.assertIn("  start ", groups["SETUP "])
        self.assertIn("  salvage ", groups["BACKUP AND RECOVERY "])
        self.assertRegex(self.cluster.dstnode("help", "user").stdout, r"`dstnode\s+iam`")
        self.assertRegex(self.cluster.dstnode("help", "iam").stdout, r"`dstnode\s+user`")

    def test_status_opens_with_the_verdict_only_on_a_terminal(self):
        wait_until("status exits 0", lambda: self.cluster.status_code() == 0)
        self.assertRegex(self.cluster.dstnode("status").stdout, r"\Acluster ")
        self.assertRegex(self.on_terminal("status", "--json")[1], r"\A\{\n")
        code, text = self.on_terminal("status")
        self.assertEqual((code, text.splitlines()[-1]), (0, "all is well"))
        self.assertRegex(text, r"\AHealthy\nSpace: .* free for objects\nRedundancy: +none\nUndo: +window 3d, .+\nNext: .+\n\ncluster ")

        self.cluster.node("s1").terminate()
        wait_until("data is unavailable", lambda: self.cluster.status()["failuresTolerated"]["storageNodes"] < 0)
        code, text = self.on_terminal("status")
        self.assertEqual(code, 2)
        self.assertRegex(text, r"(?s)\ASome data is unavailable: .*\nNext: +Bring back s1")
        self.assertNotRegex(text, "all is well|wait for repair|are rebuilt")
