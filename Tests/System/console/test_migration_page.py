"""The console during and after a migration from a real MinIO."""

import re
import subprocess

from playwright.sync_api import expect

from cluster import DSTNODE, Cluster
from console_case import FormCase
from iam_case import aws_client, create_user
from source_stores import MinIO, SourceProxy, needs_sources


@needs_sources
class Migration(FormCase):
    @classmethod
    def make_cluster(cls):
        return Cluster("console-migration", coordinators=1, storage=1, gateways=1, REPLICATION_FACTOR=1)

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.source = MinIO()
        cls.addClassCleanup(cls.source.close)
        cls.source.start()
        cls.old = cls.source.client()

    def setUp(self):
        super().setUp()
        self.proxy = SourceProxy(self.source.url)
        self.addCleanup(self.proxy.close)
        self.card = self.page.locator("section", has=self.page.get_by_role("heading", name="Migration"))

    def migrate(self, *arguments, code=0):
        done = subprocess.run(
            [DSTNODE, "migrate", *arguments], env={**self.cluster.client_environment(), **self.source.credentials},
            capture_output=True, text=True, timeout=300, check=False,
        )
        self.assertIn(code, (None, done.returncode), done.stdout + done.stderr)

    def start(self, bucket, *arguments, code=0):
        self.addCleanup(self.migrate, "cancel", "--yes", code=None)
        self.migrate("start", "--from", self.proxy.url, "--bucket", bucket, *arguments, code=code)

    def test_progress_failures_and_pause(self):
        self.old.create_bucket(Bucket="photos")
        for key in ("good", "bad<img src=x>\u202e"):
            self.old.put_object(Bucket="photos", Key=key, Body=bytes(1024))
        self.proxy.fail(r" /photos/bad|GET /photos/?\?tagging", 403, "AccessDenied")
        self.start("photos", "--wait", code=2)
        self.sign_in()
        self.card.get_by_role("link", name="Details").click()
        expect(self.card).to_contain_text(f"runningfrom {self.proxy.url}")
        expect(self.row("photos").get_by_role("cell")).to_have_text(
            [re.compile("Not carried over: .*tag"), "2 versions, 2 KiB", "100 %", "1 version, 1 KiB", "1"]
        )
        self.assert_accessible()
        self.assert_fits_phone()
        self.press("Show 1 failure")
        expect(self.dialog).to_contain_text("bad<img src=x>⟨U+202E⟩")
        self.page.keyboard.press("Escape")

        self.press("Pause migration")
        expect(self.card).to_contain_text("paused")
        self.assertTrue(self.admin("GET", "/migration")["isPaused"])
        self.press("Resume migration")
        expect(self.card.get_by_role("button", name="Pause migration")).to_be_visible()
        self.assertFalse(self.admin("GET", "/migration")["isPaused"])

    def test_a_viewer_sees_why_it_waits(self):
        self.old.create_bucket(Bucket="outage")
        self.start("outage", "--interval", "1s")
        self.proxy.fail("")
        iam = aws_client("iam", self.cluster.endpoint, (self.cluster.access_key, self.cluster.secret_key))
        self.sign_in(*create_user(iam, attach=["viewer"])["Key"])
        self.open("#/operations")
        expect(self.card).to_contain_text(re.compile("The migration is waiting.*source"))
        expect(self.card.get_by_role("button")).to_have_count(0)

    def test_versions_with_the_ids_of_the_source(self):
        where = {"Bucket": "history", "Key": "notes"}
        self.old.create_bucket(Bucket="history")
        self.old.put_bucket_versioning(Bucket="history", VersioningConfiguration={"Status": "Enabled"})
        ids = [self.old.put_object(**where, Body=f"draft {n}")["VersionId"] for n in range(22)]
        self.start("history", "--wait")
        self.sign_in()
        self.open("#/buckets/history/objects?key=notes")
        rows = self.page.get_by_role("table", name="Versions").locator("tbody tr")
        content = self.page.get_by_role("region", name="Content")
        self.press("Next page")
        expect(rows).to_have_text([re.compile(ids[n][-8:]) for n in (1, 0)])
        rows.last.get_by_role("link").click()
        expect(content).to_have_text("draft 0")
        self.press(f"Restore version {ids[10]}")
        self.save()
        expect(content).to_have_text("draft 10")

        self.migrate("finish")
        self.press(f"Delete version {ids[20]}")
        self.save()
        left = [one["VersionId"] for one in self.s3.list_object_versions(Bucket="history")["Versions"]]
        self.assertEqual(left[1:], [ids[21], *ids[19::-1]])
        self.open("#/operations")
        expect(self.card).to_contain_text("finished")
        expect(self.card.get_by_role("button")).to_have_count(0)
