"""“Show deleted”, and restoring folders in a versioned bucket."""

import datetime
import re

from playwright.sync_api import expect

from objects_case import ObjectsCase, allow


class Deleted(ObjectsCase):
    def setUp(self):
        super().setUp()
        self.set_versioning()
        self.toggle = self.page.get_by_label("Show deleted")

    def delete(self, *keys):
        for start in range(0, len(keys), 1000):
            self.s3.delete_objects(
                Bucket=self.name, Delete={"Objects": [{"Key": key} for key in keys[start : start + 1000]]}
            )

    def expect_plan(self, text):
        expect(self.dialog.locator("dd").first).to_have_text(text)
        expect(self.dialog.get_by_role("progressbar")).to_have_count(0)

    def test_show_deleted_stays_on_in_subfolders_and_on_the_way_back(self):
        self.put("invoices/2026/first.txt")
        self.delete("invoices/2026/first.txt")
        self.sign_in()
        self.browse()
        expect(self.page.get_by_text("Deleted objects are hidden")).to_be_visible()
        self.toggle.check()
        for name in ("invoices/", "2026/", "first.txt"):
            self.page.get_by_role("link", name=name, exact=True).click()
        expect(self.page.get_by_role("table", name="Versions")).to_contain_text("Delete marker")
        self.page.get_by_role("navigation", name="Path").get_by_role("link", name="invoices").click()
        expect(self.names).to_have_text(["2026/"])
        self.page.reload()
        expect(self.toggle).to_be_checked()
        self.page.get_by_role("searchbox").fill("irst")
        self.page.get_by_role("searchbox").press("Enter")
        expect(self.names).to_have_text(["2026/first.txt"])
        self.toggle.uncheck()
        expect(self.page.get_by_text("No matches")).to_be_visible()
        self.page.get_by_role("navigation", name="Path").get_by_role("link").click()
        expect(self.page.get_by_text("This folder is empty")).to_be_visible()

    def test_a_folder_is_restored_at_once(self):
        self.put("f/back", b"old")
        self.delete("f/back")
        self.put_all(["f/a", "f/sub/<b>+ &\x01", "f/twice", "f-other", "one", "one-more"])
        self.put("f/a", b"newest")
        self.put("f/back", b"live")
        for key in ("f/a", "f/sub/<b>+ &\x01", "f/twice", "f/twice", "f/never-written", "f-other", "one", "one-more"):
            self.s3.delete_object(Bucket=self.name, Key=key)
        self.sign_in()
        self.browse(deleted="1")
        self.page.get_by_label("Select f/").check()
        self.page.get_by_label("Select one", exact=True).check()
        self.press("Restore selected")
        self.expect_plan("4 objects")
        self.assertEqual(self.keys(), ["f/back"])
        self.assert_accessible()
        self.confirm("Restore")
        expect(self.page.get_by_text("Restored 4 objects.", exact=True)).to_be_visible()
        expected = {"f/a": b"newest", "f/back": b"live", "f/sub/<b>+ &\x01": b"x", "f/twice": b"x", "one": b"x"}
        self.assertEqual({key: self.get(key) for key in self.keys()}, expected)
        self.press("Restore f/")
        expect(self.dialog).to_contain_text("No deleted object here has a version to restore")
        self.assert_fits_phone()

    def test_a_restore_spans_pages_and_batches(self):
        keys = [f"f/{number:04}" for number in range(1001)]
        self.put_all(keys)
        # The extra marker puts the end of each page between a marker and its object.
        self.delete(keys[0])
        self.delete(*keys)
        self.sign_in()
        self.browse(prefix="f/", deleted="1")
        self.press("Restore folder")
        self.expect_plan("1,001 objects")
        self.confirm("Restore")
        pages = self.s3.get_paginator("list_objects_v2").paginate(Bucket=self.name)
        self.assertEqual(list(pages.search("Contents[].Key")), keys)

    def test_earlier_deletions_can_be_left_out(self):
        self.put_all(["f/earlier", "f/later"])
        self.delete("f/earlier", "f/later")
        past = (datetime.datetime.now(datetime.UTC) - datetime.timedelta(days=2)).strftime("%Y-%m-%dT%H:%M:%SZ")

        def backdate(route):
            response = route.fetch()
            route.fulfill(
                response=response,
                body=re.sub("(earlier</Key>.*?<LastModified>)[^<]*", rf"\g<1>{past}", response.text()),
            )

        self.page.route(lambda url: "max-keys=1000" in url, backdate)
        self.sign_in()
        self.browse(deleted="1")
        self.press("Restore f/")
        self.expect_plan("2 objects")
        self.dialog.get_by_label("Deleted", exact=True).select_option(label="In the last 24 hours")
        self.expect_plan("1 object")
        self.confirm("Restore")
        self.assertEqual(self.keys(), ["f/later"])

    def test_what_stays_deleted_is_named(self):
        self.put_all(["f/a", "f/denied", "f/suspended"])
        self.delete("f/a", "f/denied")
        self.set_versioning("Suspended")
        self.delete("f/suspended")
        self.sign_in_with(allow("*"), allow("DeleteObjectVersion", "arn:aws:s3:::*/f/denied", "Deny"))
        self.browse(deleted="1")
        self.press("Restore f/")
        self.expect_plan("2 objects")
        expect(self.dialog.locator(".notice")).to_contain_text(re.compile("1 object will stay deleted.*f/suspended"))
        self.press("Restore", self.dialog)
        expect(self.dialog.get_by_role("alert")).to_contain_text("“f/denied” could not be restored")
        expect(self.dialog).to_contain_text("1 restored so far")
        self.assertEqual(self.keys(), ["f/a"])
