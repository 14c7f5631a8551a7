"""Targets and their queues in the console."""

from playwright.sync_api import expect

from cluster import Cluster
from console_case import FormCase
from event_receivers import Webhook
from iam_case import aws_client, create_user
from targets import add_target, subscribe


class Delivery(FormCase):
    @classmethod
    def make_cluster(cls):
        return Cluster("console-delivery", coordinators=1, storage=1, gateways=1, REPLICATION_FACTOR=1)

    def section(self, title):
        return self.page.locator("section", has=self.page.get_by_role("heading", name=title))

    def test_failures_pause_and_retry(self):
        hook = self.enterContext(Webhook())
        subscribe(self.s3, self.bucket("photos"), add_target(self.cluster, "thumbs", "webhook", hook.url)["arn"])
        hook.status = 413
        self.s3.put_object(Bucket="photos", Key="bad<img src=x>\u202e")
        self.sign_in()
        self.section("Targets").get_by_role("link", name="Details").click()
        card = self.section("Notifications")
        expect(card).to_contain_text("target thumbs has refused changes of photos")
        self.assert_accessible()
        self.assert_fits_phone()
        self.press("Show failures")
        expect(self.dialog).to_contain_text("photos/bad<img src=x>⟨U+202E⟩")
        self.page.keyboard.press("Escape")
        self.press("Pause")
        expect(card).to_contain_text("pausedbacklog 0")
        hook.status = 200
        self.press("Retry failures")
        expect(card).to_contain_text("pausedbacklog 1")
        self.press("Resume")
        expect(card).to_contain_text("activebacklog 0")
        expect(self.row("photos").locator("td").nth(3)).to_have_text("1")

    def test_a_viewer_has_no_controls(self):
        key = {"access-key": self.cluster.access_key, "secret-key": self.cluster.secret_key}
        add_target(self.cluster, "site", "s3", self.cluster.endpoint, secrets=key)
        self.addCleanup(self.cluster.dstnode, "target", "remove", "site")
        iam = aws_client("iam", self.cluster.endpoint, tuple(key.values()))
        self.sign_in(*create_user(iam, attach=["viewer"])["Key"])
        self.open("#/operations")
        card = self.section("Bucket replication")
        expect(card).to_contain_text("siteunused")
        expect(card.get_by_role("button")).to_have_count(0)
