"""The Overview follows a cluster that serves requests, loses a node and loses its quorum."""

import re

import pytest
from playwright.sync_api import expect

from all_in_one import AllInOneCluster
from cluster import Cluster, wait_until
from console_case import ASSETS, CONSOLE, ConsoleCase
from terminal import on_terminal

FIRST_LOAD_BYTES_MAX = 100_000


class Overview(ConsoleCase):
    @classmethod
    def make_cluster(cls):
        return Cluster("console-overview", coordinators=3, storage=3, gateways=1)

    def setUp(self):
        super().setUp()
        self.cluster.start(seconds=180)
        self.health = self.page.get_by_role("region", name="Health")

    def group(self, name):
        return self.page.get_by_role("group", name=name, exact=True)

    def node(self, name):
        return self.page.get_by_role("listitem", name=name, exact=True)

    def expect_healthy(self):
        expect(self.health).to_contain_text("The cluster is healthy", timeout=180_000)

    def test_a_first_load_is_small(self):
        """compressed, from the sign-in form to the Overview"""
        if ASSETS:
            self.skipTest("only the binary compresses the assets")
        responses = []
        self.page.on("response", lambda response: responses.append(response))
        self.sign_in()
        self.expect_healthy()
        sizes = {one.url: one.request.sizes()["responseBodySize"] for one in responses[:] if CONSOLE in one.url}
        self.assertGreater(sizes[self.url + "pages/overview/index.js"], 0)
        print("first load:", sum(sizes.values()), "bytes")
        self.assertLess(sum(sizes.values()), FIRST_LOAD_BYTES_MAX, sizes)

    @pytest.mark.early
    def test_a_healthy_cluster_shows_its_nodes_and_traffic(self):
        bucket = self.bucket()
        self.sign_in()
        self.expect_healthy()
        expect(self.group("zone-2").get_by_role("listitem", name="s2")).to_contain_text("free of 4 GiB")
        expect(self.group("Coordinators")).to_contain_text("1 can fail")
        expect(self.group("Storage nodes")).to_contain_text("2 can fail")
        expect(self.group("May fail")).to_contain_text("Metadata included: 1 disk, 1 machine or 1 zone.")
        expect(self.group("Erasure coding")).to_contain_text("off")
        expect(self.group("Last backup")).to_contain_text("Never")

        def shows_traffic():
            self.s3.put_object(Bucket=bucket, Key="object", Body=bytes(100_000))
            with self.assertRaises(self.s3.exceptions.NoSuchKey):
                self.s3.get_object(Bucket=bucket, Key="absent")
            values = self.page.locator(".chart-legend div:first-child dd").all_inner_texts()
            return len(values) == 4 and all(re.search("[1-9]", value) for value in values)

        wait_until("all four charts show the requests", shows_traffic, seconds=120, pause=0.2)
        expect(self.group("Stored")).to_contain_text("in 1 object")
        expect(self.group("Repair")).to_contain_text("Nothing is left to copy")
        expect(self.group("Scrub")).to_contain_text(re.compile("round|% done"))
        expect(self.group("Fsck")).to_contain_text(re.compile("checked|No run"))
        self.assert_accessible()
        self.assert_fits_phone()

    def test_a_killed_node_appears_with_its_remedy(self):
        self.sign_in()
        self.expect_healthy()
        self.cluster.node("s2").kill()
        expect(self.node("s2")).to_contain_text("down", timeout=180_000)
        problem = self.health.get_by_role("listitem").filter(has_text="s2 is down")
        expect(problem).to_contain_text("Start it")
        expect(self.group("Storage nodes")).to_contain_text("1 can fail")

        def agrees_with_the_command():
            shown = self.health.locator(".problem").all_inner_texts()
            code, text = on_terminal(self.cluster.client_environment(), "status")
            return code == 2 and shown == re.findall(r"(?m)^  - (.*)", text) == ["s2 is down"]

        wait_until("the problems are those of dstnode status", agrees_with_the_command, seconds=120)
        self.assert_accessible()
        self.cluster.node("s2").start()
        self.expect_healthy()

    def test_the_loss_of_a_gateway_in_another_region_is_shown(self):
        # By its name this runs after the tests that need a healthy cluster: g2 may stay listed as down.
        gateway = self.cluster.add("gateway", "g2", S3_REGION="eu-central-1").start()
        self.addCleanup(self.cluster.nodes.remove, gateway)
        self.addCleanup(gateway.terminate)
        self.cluster.wait_ready([gateway], seconds=180)
        self.url = f"http://{gateway.address}{CONSOLE}"
        self.sign_in()
        self.expect_healthy()
        gateway.terminate()
        expect(self.page.get_by_role("alert")).to_contain_text("The gateway cannot be reached")
        expect(self.health).to_be_hidden()
        expect(self.page.get_by_role("button", name="Try again")).to_be_visible()

    def test_without_a_quorum_one_can_sign_in_and_see_why(self):
        for name in ("c1", "c2"):
            self.cluster.node(name).kill()
        self.sign_in()
        expect(self.health).to_contain_text("The cluster has no quorum", timeout=180_000)
        expect(self.health.get_by_role("listitem").first).to_contain_text("c1 is down")
        expect(self.node("c1")).to_contain_text("down")
        expect(self.node("c3")).to_contain_text("up")
        expect(self.node("s1")).to_contain_text("unknown")
        expect(self.node("s1")).not_to_contain_text("free of")
        self.open("#/buckets")
        expect(self.page.get_by_role("alert")).to_contain_text("lost its quorum", timeout=180_000)


class OverviewOfThreeMachines(ConsoleCase):
    @classmethod
    def make_cluster(cls):
        return AllInOneCluster("console-three", count=3)

    def test_a_dead_machine_is_one_problem(self):
        self.sign_in()
        main = self.page.get_by_role("main")
        health = main.get_by_role("region", name="Health")
        expect(health).to_contain_text("The cluster is healthy", timeout=180_000)
        expect(main.get_by_role("listitem").filter(has_text="all roles")).to_contain_text(["n1", "n2", "n3"])
        expect(main.get_by_role("group", name="Machines")).to_contain_text("1 can fail", timeout=180_000)
        self.cluster.node("n3").kill()
        expect(health.locator(".problem")).to_have_text(["n3 is down"], timeout=180_000)
        expect(health).to_contain_text("Reads and writes work.")
        expect(main.get_by_role("group", name="Space for objects")).not_to_contain_text(re.compile(r"\b0 B"))
        expect(main.get_by_role("group", name="Repair")).to_contain_text("no other disk can take its copies")
        self.assert_accessible()
        self.assert_fits_phone()

        self.open("#/operations")
        expect(main.get_by_role("table", name="Machines", exact=True).locator("tbody tr")).to_have_count(3)
        main.get_by_role("button", name="Remove n3").click()
        dialog = self.page.get_by_role("dialog")
        dialog.get_by_role("textbox").fill("n3")
        dialog.get_by_role("button", name="Remove").click()
        expect(dialog).to_contain_text("is still a replica node")


class SingleMachineCase(ConsoleCase):
    def check_machine(self, size, redundancy, disks):
        self.sign_in()
        main = self.page.get_by_role("main")
        expect(main).to_contain_text("This machine is healthy")
        expect(main).to_contain_text(size)
        expect(main.get_by_role("group", name="Redundancy")).to_contain_text(redundancy, timeout=180_000)
        expect(main.get_by_role("listitem").filter(has_text="free of")).to_contain_text(disks)
        expect(main.get_by_role("group", name="Scrub")).to_contain_text(re.compile("round|% done"))
        expect(main).not_to_contain_text(re.compile(r"\d nodes?|Nodes|None can fail|range|quorum|[Cc]oordinator"))
        self.assert_accessible()
        self.assert_fits_phone()
        self.open("#/operations")
        rows = main.get_by_role("table", name="Disks").locator("tbody tr")
        expect(rows).to_have_count(len(disks))
        expect(rows).to_contain_text(disks)


class OverviewOfOneContainer(SingleMachineCase):
    @classmethod
    def make_cluster(cls):
        return AllInOneCluster("console-single")

    def test_one_disk_has_no_redundancy(self):
        self.check_machine("1 machine · 1 disk", "No redundancy", ["Data directory"])


class OverviewOfOneMachineWithDisks(SingleMachineCase):
    @classmethod
    def make_cluster(cls):
        cluster = AllInOneCluster("console-single-disks")
        node = cluster.nodes[0]
        node.environment.update(DATA_PATHS=f"{node.data}-disk{{1...3}}", REQUIRE_MOUNTS="false")
        return cluster

    def test_the_catalogue_limits_three_copies_to_one_failure(self):
        self.check_machine("1 machine · 3 disks", "1 disk can fail", ["disk1", "disk2", "disk3"])


class OverviewWithDisks(ConsoleCase):
    @classmethod
    def make_cluster(cls):
        cluster = Cluster("console-disks", coordinators=1, storage=3, gateways=1, ERASURE_CODING="4+2")
        for node in cluster.of("storage"):
            node.environment.update(DATA_PATHS=f"{node.data}-disk{{1...2}}", REQUIRE_MOUNTS="false")
        return cluster

    def test_the_profile_and_the_disks_of_each_machine_are_shown(self):
        def group(name):
            return self.page.get_by_role("group", name=name, exact=True)

        self.sign_in()
        expect(group("Erasure coding")).to_contain_text("4+2", timeout=180_000)
        expect(group("May fail")).to_contain_text("Object data alone: 2 disks, 1 machine or 1 zone.", timeout=180_000)
        expect(group("May fail")).to_contain_text("Metadata included: no disk.")
        expect(group("zone-2").get_by_role("listitem", name="s2:")).to_have_count(2)
        expect(group("Conversion")).to_contain_text("0 B left")
        self.cluster.node("s2").terminate()
        expect(group("Erasure coding")).to_contain_text("New 4+2 chunks are stored as copies")
        expect(group("May fail")).to_contain_text("Object data alone: no disk.")
        self.assert_accessible()
        self.assert_fits_phone()
