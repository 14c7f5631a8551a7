"""Operators name machines by NODE_ID, and see one problem for each machine or disk that is down."""

import os
import re
import shutil

from all_in_one import AllInOneCluster
from cluster import wait_until
from cluster_case import OwnClusterCase
from terminal import on_terminal

INTERNALS = r"(?i)[0-9a-f]{8}-[0-9a-f]{4}|\b(term|voters?|learners?|ranges?|partitions?)\b|-storage|-gateway|docs/"


class MachineCase(OwnClusterCase):
    def start(self, count, disks=0, **settings):
        self.cluster = AllInOneCluster(self._testMethodName, count=count, DEFAULT_BUCKETS="data", **settings)
        for node in self.cluster.nodes if disks else []:
            node.environment.update(DATA_PATHS=f"{node.data}-disk{{1...{disks}}}", REQUIRE_MOUNTS="false")
        self.cluster.start(seconds=180)
        self.wait_healthy()

    def wait_healthy(self):
        wait_until("the cluster is healthy", lambda: self.cluster.status_code() == 0, seconds=180)

    def screen(self, *arguments):
        return on_terminal(self.cluster.client_environment(), *arguments)[1]

    def wait_for_problems(self, *texts):
        """Returns the screen of `dstnode status`, on one line."""

        def shown():
            text = self.screen("status")
            return re.findall(r"(?m)^  - (.*)", text) == list(texts) and text

        return " ".join(wait_until(f"the problems are {texts}", shown, seconds=120, pause=0.5).split())

    def succeed(self, *arguments):
        done = self.cluster.dstnode(*arguments)
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
        return done.stdout

    def refuse(self, text, *arguments):
        done = self.cluster.dstnode(*arguments)
        self.assertEqual(done.returncode, 1, done.stdout + done.stderr)
        self.assertIn(text, done.stderr)

    def members(self):
        return {node["label"].split("-")[0] for node in self.cluster.status()["nodes"] if node["membership"] != "left"}


class Outages(MachineCase):
    def test_dead_machines(self):
        """the remedy for one dead machine of three works; with two dead, no repair is promised"""
        self.start(3)
        body = os.urandom(2_000_000)
        self.assertNotRegex(self.screen("status") + self.screen("node", "ls"), INTERNALS)
        self.assertEqual(self.screen("node", "list", "--verbose").split()[0], self.succeed("node", "list").split()[0])
        self.assertRegex(self.screen("status", "-v"), r"(?s)\Acluster .*n1-storage.*TERM")

        third = self.cluster.node("n3")
        third.kill()
        text = self.wait_for_problems("n3 is down")
        self.assertIn("Needs attention: 1 problem", text)
        self.assertIn("Service: Reads and writes work.", text)
        self.assertIn("start a blank machine with NODE_ID=n3", text)
        self.assertNotRegex(text, INTERNALS + "|REPAIR_DELAY")
        self.cluster.s3().put_object(Bucket="data", Key="key", Body=body)
        status = self.cluster.status()
        self.assertGreater(status["space"]["usableBytes"], len(body))
        self.assertIn("n3-storage is down", [problem["text"] for problem in status["health"]["problems"]])
        repair = wait_until("repair notices", lambda: re.search(r".*n3-storage is down.*", self.cluster.dstnode("repair", "status").stdout))
        self.assertIn("no other disk can take its copies", repair[0])

        shutil.rmtree(third.data)
        third.start()
        self.wait_healthy()
        self.assertRegex(self.screen("status"), r"(?m)^n2 .* up .*\nn3 .* up .*\n\n")

        for name in ("n2", "n3"):
            self.cluster.node(name).kill()
        wait_until("the quorum is lost", lambda: "the quorum is lost" in self.screen("status"), seconds=120, pause=0.5)
        text = " ".join(self.screen("status").split())
        self.assertRegex(text, r"Unavailable: 3 problems - n2 is down .* - n3 is down .*`dstnode recover`")
        self.assertIn("Service: Reads and writes fail.", text)

    def test_a_pipe_promises_no_rebuild_without_a_spare_machine(self):
        self.start(3)
        self.cluster.node("n3").kill()
        self.wait_for_problems("n3 is down")
        piped = self.cluster.dstnode("status")
        self.assertEqual(piped.returncode, 2, piped.stdout + piped.stderr)
        self.assertRegex(piped.stdout, r"(?m)^  for .*n3-storage: .*NODE_ID=n3: no other can take over its data\.$")
        self.assertNotRegex(piped.stdout.partition("what to do:")[2], "rebuilt|REPAIR_DELAY|wait for repair|all is well")

        status = self.cluster.status()
        cause = next(problem for problem in status["summary"]["problems"] if problem["kind"] == "machineDown")
        line = next(problem for problem in status["health"]["problems"] if problem.get("subject") == "n3-storage")
        self.assertEqual((cause["subject"], line["kind"], line["remedy"]), ("n3", "nodeDown", cause["remedy"]))

    def test_a_rebuild_is_announced_if_a_machine_can_take_the_data(self):
        self.start(4)
        self.cluster.node("n4").kill()
        self.assertIn("its data is rebuilt elsewhere", self.wait_for_problems("n4 is down"))
        self.assertIn("its data is rebuilt elsewhere", self.cluster.dstnode("status").stdout)
        countdown = r"n4-storage is down, and its copies are rebuilt in about \d+ s"
        wait_until("the countdown", lambda: re.search(countdown, self.cluster.dstnode("repair", "status").stdout))

    def test_a_failed_disk_is_one_problem(self):
        self.start(1, disks=4)
        shutil.rmtree(f"{self.cluster.nodes[0].data}-disk2")

        def shows_one_problem():
            text = " ".join(self.screen("status").split())
            return re.search(r"1 problem - disk n1:\S+disk2 .* n1 degraded 3 of 4 ", text)

        self.assertIn("Reads and writes work.", wait_until("one problem", shows_one_problem, seconds=120, pause=0.5)[0])


class Names(MachineCase):
    def retire(self, name):
        self.assertIn(f"{name} is drained", self.succeed("drain", name))
        self.cluster.node(name).terminate()
        wait_until("the removal is accepted", lambda: self.cluster.dstnode("node", "rm", name).returncode == 0, pause=0.5)
        self.assertNotIn(name, self.members())
        self.refuse("'. See `dstnode node list`", "node", "remove", name)
        self.wait_healthy()

    def test_a_machine_with_one_disk(self):
        self.start(4)
        body = os.urandom(500_000)
        self.cluster.s3().put_object(Bucket="data", Key="key", Body=body)
        self.assertEqual(re.findall(r"n\d-storage", self.succeed("scrub", "start", "n4")), ["n4-storage"])
        self.assertEqual(set(re.findall(r"n\d-storage", self.succeed("disk", "list", "n4"))), {"n4-storage"})
        self.refuse("Did you mean n4?", "drain", "n44")
        self.refuse("is running", "node", "remove", "n4")
        self.assertIn("n4", self.members())
        self.retire("n4")
        self.assertEqual(self.cluster.s3().get_object(Bucket="data", Key="key")["Body"].read(), body)

    def test_a_machine_with_several_disks(self):
        """a script that goes on to remove the other roles by their names keeps working"""
        self.start(4, disks=2)
        self.retire("n4")
        self.succeed("node", "remove", "n4-gateway")

    def test_the_only_machine_stays(self):
        self.start(1)
        self.refuse("Without n1 ", "drain", "n1")
        self.refuse("the only machine that holds the metadata", "node", "remove", "--force", "n1")
        self.assertEqual(self.cluster.status_code(), 0)
