"""The operations page, on a cluster of its own: one test removes a node."""

import re

from playwright.sync_api import expect

from cluster import Cluster, wait_until
from console_case import ConsoleCase


class Operations(ConsoleCase):
    @classmethod
    def make_cluster(cls):
        cluster = Cluster("operations", coordinators=1, storage=2, gateways=0, REPLICATION_FACTOR=1)
        cluster.add("gateway", "g1", BACKUP_TARGET=str(cluster.directory / "backups"))
        return cluster

    def show(self, title):
        """Opens the page, and returns the card with that title."""
        self.sign_in()
        self.open("#/operations")
        return self.page.locator("section", has=self.page.get_by_role("heading", name=title, exact=True))

    def click(self, name):
        self.page.get_by_role("button", name=name, exact=True).click()

    def confirm(self, name):
        self.page.get_by_role("dialog").get_by_role("button", name=name, exact=True).click()

    def test_backup(self):
        card = self.show("Backups")
        expect(card.get_by_role("row", name=re.compile("complete scheduled"))).to_be_visible()
        self.click("Start backup")
        expect(card.get_by_role("row", name=re.compile("complete manual"))).to_be_visible()
        newest = self.admin("GET", "/backups")["backups"][-1]
        self.assertTrue((self.cluster.directory / "backups" / newest["id"] / "manifest").is_file())
        self.assert_accessible()
        self.assert_fits_phone()

    def test_fsck_and_scrub(self):
        self.s3.put_object(Bucket=self.bucket(), Key="chunked", Body=bytes(100_000))
        card = self.show("Fsck")
        before = self.admin("GET", "/fsck")["request"]
        self.click("Start fsck")
        expect(self.page.get_by_text("The fsck has started.")).to_be_visible()
        self.assertGreater(self.admin("GET", "/fsck")["request"], before)
        expect(card).to_contain_text(re.compile(r"found no copy missing.*Objects checked\s*1\s*Copies"))

        def is_scrubbed():
            return all(node.get("last", {}).get("isRequested") for node in self.admin("GET", "/scrub")["nodes"])

        self.click("Start scrub")
        wait_until("the scrub", is_scrubbed, seconds=120)
        expect(self.page.get_by_role("row", name=re.compile("^s1 Finished"))).to_be_visible()

    def test_retire_a_node(self):
        card = self.show("Machines")
        row = card.get_by_role("row", name=re.compile("^s2 "))
        self.click("Drain s2")
        self.confirm("Drain")
        expect(row).to_contain_text(re.compile("draining|drained"))

        self.click("Drain s1")
        self.confirm("Drain")
        expect(self.page.get_by_role("dialog")).to_contain_text("add one first")
        self.confirm("Cancel")

        expect(row).to_contain_text("drained", timeout=300_000)
        expect(row.get_by_role("button")).to_have_text(["Undrain"])
        self.cluster.node("s2").terminate()
        self.click("Remove s2")
        self.confirm("Remove")
        expect(self.page.get_by_role("dialog")).to_contain_text("does not match")
        self.page.get_by_label("to confirm").fill("s2")
        self.confirm("Remove")
        expect(row).to_have_count(0)
        members = [node["label"] for node in self.admin("GET", "/status")["nodes"] if node["membership"] != "left"]
        self.assertCountEqual(members, ["c1", "s1", "g1"])

    def test_finalize_an_upgrade(self):
        """A pending upgrade needs an older binary, so the page is told of one. The request is real."""
        card = self.show("Upgrade")
        finalize = card.get_by_role("button", name="Finalize upgrade")
        expect(card).to_contain_text("No upgrade is pending")
        expect(finalize).to_be_disabled()

        upgrade = {**self.admin("GET", "/upgrade"), "isPending": True, "blockers": ["s1"]}
        self.page.route("**/-/admin/v1/upgrade", lambda route: route.fulfill(json=upgrade))
        expect(card).to_contain_text("Upgrade these nodes first: s1")
        expect(finalize).to_be_disabled()

        upgrade["blockers"] = []
        finalize.click()
        with self.page.expect_response("**/upgrade/finalize") as sent:
            self.confirm("Finalize")
        self.assertEqual((sent.value.request.method, sent.value.status), ("POST", 200))
        expect(self.page.get_by_text("The upgrade is finalized.")).to_be_visible()
