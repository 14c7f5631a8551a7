"""An object's retention and legal hold, and a bucket's tags."""

import datetime

from playwright.sync_api import expect

from console_case import FormCase
from objects_case import ObjectsCase, allow, refuse


def in_days(days):
    return (datetime.datetime.now(datetime.UTC) + datetime.timedelta(days=days)).replace(second=1, microsecond=0)


class Locks(ObjectsCase):
    def setUp(self):
        super().setUp()
        self.set_versioning()
        self.s3.put_object_lock_configuration(
            Bucket=self.name, ObjectLockConfiguration={"ObjectLockEnabled": "Enabled"}
        )
        self.card = self.page.locator(".card").filter(has=self.page.get_by_role("heading", name="Object lock"))

    def lock(self, **version):
        head = self.s3.head_object(Bucket=self.name, Key="a", **version)
        return head.get("ObjectLockMode"), head.get("ObjectLockRetainUntilDate"), head.get("ObjectLockLegalHoldStatus")

    def edit(self, mode, until=None):
        self.press("Edit retention")
        self.dialog.get_by_label("Mode").select_option(mode)
        if until:
            self.dialog.get_by_label("Keep until").fill(until.strftime("%Y-%m-%dT%H:%M:%S"))
        self.press("Save")

    def expect_saved(self, text):
        expect(self.dialog).to_have_count(0)
        expect(self.card.locator(".busy")).to_have_count(0)
        expect(self.card).to_contain_text(text)

    def test_governance_is_set_shortened_and_removed(self):
        shown = self.put("a")["VersionId"]
        later, sooner = in_days(9), in_days(2)
        self.sign_in()
        self.browse(key="a")
        expect(self.card.locator("dd")).to_contain_text(["None", "Off"])
        self.put("a")
        self.edit("GOVERNANCE", in_days(-1))
        expect(self.dialog).to_contain_text("Choose a time in the future")
        self.assert_accessible()
        self.confirm("Cancel")
        self.edit("GOVERNANCE", later)
        self.expect_saved("Governance, until")
        self.assertEqual((self.lock(VersionId=shown), self.lock()), (("GOVERNANCE", later, None), (None, None, None)))
        self.edit("GOVERNANCE", sooner)
        self.press("Shorten retention")
        self.expect_saved("Governance, until")
        self.assertEqual(self.lock(VersionId=shown)[1], sooner)
        self.edit("none")
        self.press("Remove retention")
        self.expect_saved("None")
        self.assertEqual(self.lock(VersionId=shown), (None, None, None))

    def test_compliance_needs_a_typed_confirmation_and_can_only_be_extended(self):
        until = in_days(2) + datetime.timedelta(milliseconds=250)
        self.put("a")
        # In an upload's header, boto3 would drop the milliseconds.
        retention = {"Mode": "GOVERNANCE", "RetainUntilDate": until}
        self.s3.put_object_retention(Bucket=self.name, Key="a", Retention=retention)
        self.sign_in()
        self.browse(key="a")
        self.edit("COMPLIANCE")
        expect(self.dialog.last).to_contain_text("This cannot be undone")
        self.press("Lock until then")
        expect(self.dialog.last).to_contain_text("does not match")
        self.assertEqual(self.lock()[0], "GOVERNANCE")
        self.dialog.last.get_by_role("textbox").fill("compliance")
        self.press("Lock until then")
        self.expect_saved("Compliance, until")
        self.assertEqual(self.lock(), ("COMPLIANCE", until, None))
        self.edit("COMPLIANCE", in_days(1))
        expect(self.dialog).to_contain_text("can only be extended")
        expect(self.dialog.get_by_role("option")).to_have_count(1)

    def test_a_legal_hold_is_turned_on_and_off(self):
        self.put("a")
        self.sign_in()
        self.browse(key="a")
        for word in ("on", "off"):
            self.press(f"Turn {word} legal hold")
            self.confirm(f"Turn {word}")
            self.assertEqual(self.lock()[2], word.upper())
        expect(self.card.locator("dd").last).to_contain_text("Off")
        self.assert_accessible()
        self.assert_fits_phone()

    def test_denials_failures_and_other_changes_are_shown(self):
        until, extended = in_days(2), in_days(5)
        self.put("a", ObjectLockMode="GOVERNANCE", ObjectLockRetainUntilDate=until, ObjectLockLegalHoldStatus="ON")
        self.sign_in_with(allow("ListBucket GetObject GetObjectRetention PutObjectRetention"))
        self.browse(key="a")
        expect(self.card.locator("dd").last).to_have_text("Not visible to this key")
        self.edit("none")
        self.press("Remove retention")
        expect(self.dialog.get_by_role("alert")).to_be_visible()
        self.assertEqual(self.lock()[1], until)
        self.s3.put_object_retention(
            Bucket=self.name, Key="a", Retention={"Mode": "GOVERNANCE", "RetainUntilDate": extended}
        )
        self.press("Remove retention")
        expect(self.dialog.get_by_role("alert")).to_contain_text("changed elsewhere")

        self.page.route(lambda url: "retention=" in url, lambda route: refuse(route, 503, "ServiceUnavailable"))
        self.browse(key="a")
        expect(self.card.get_by_role("alert")).to_contain_text("Refused by the test")

    def test_a_bucket_without_object_lock_has_no_card(self):
        self.name = self.bucket("versioned-without-a-lock")
        self.set_versioning()
        self.put("a")
        self.sign_in()
        self.browse(key="a")
        expect(self.page.get_by_role("table", name="Versions")).to_be_visible()
        expect(self.page.locator(".loading")).to_have_count(0)
        expect(self.page.get_by_role("heading", name="Object lock")).to_have_count(0)


class BucketTags(FormCase):
    def test_tags_are_added_kept_from_other_changes_and_removed(self):
        name = self.bucket()
        self.sign_in()
        self.open(f"#/buckets/{name}/settings")
        expect(self.page.get_by_text("No tags.")).to_be_visible()
        self.fill_dialog("Edit tags", {"Name of tag": "cost centre", "Value of tag": "<b>"})
        self.submit()
        expect(self.dialog.get_by_role("alert")).to_be_visible()
        self.control("Value of tag").fill("Zürich")
        self.save()
        expect(self.page.locator(".pairs")).to_have_text("cost centreZürich")
        self.assertEqual(self.s3.get_bucket_tagging(Bucket=name)["TagSet"], [{"Key": "cost centre", "Value": "Zürich"}])
        self.assert_accessible()

        self.fill_dialog("Edit tags", {"Value of tag": "Bern"})
        self.s3.put_bucket_tagging(Bucket=name, Tagging={"TagSet": [{"Key": "other", "Value": "1"}]})
        self.submit()
        expect(self.dialog.get_by_role("alert")).to_contain_text("changed elsewhere")
        self.dialog.get_by_role("button", name="Cancel").click()
        expect(self.page.locator(".pairs")).to_have_text("other1")
        self.press("Edit tags")
        self.dialog.get_by_role("button", name="Remove tag").click()
        self.save()
        expect(self.page.get_by_text("No tags.")).to_be_visible()
        with self.assertRaisesRegex(self.s3.exceptions.ClientError, "NoSuchTagSet"):
            self.s3.get_bucket_tagging(Bucket=name)
