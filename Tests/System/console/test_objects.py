"""The console's folders, uploads, previews, versions, links and deletes."""

import base64
import datetime
import gzip
import json
import os
import urllib.request
import zlib
from collections import Counter
from urllib.parse import parse_qs, urlsplit

from playwright.sync_api import expect

from cluster import wait_until
from objects_case import ObjectsCase

MIB = 1 << 20
PNG = base64.b64decode(
    "iVBORw0KGgoAAAANSUhEUgAAAAEAAAABCAYAAAAfFcSJAAAADUlEQVR42mP8z8DwHwAFBQIAX8jx0gAAAABJRU5ErkJggg=="
)
SCRIPT = "<script>sessionStorage.setItem('ran', 'yes')</script>"
SVG = f'<svg xmlns="http://www.w3.org/2000/svg" width="7" height="7">{SCRIPT}</svg>'


def crc32(content):
    return base64.b64encode(zlib.crc32(content).to_bytes(4, "big")).decode()


class UploadTests(ObjectsCase):
    def test_100_mb_go_up_while_the_page_changes_and_come_down_unchanged(self):
        content = os.urandom(100 * MIB)
        held, held_parts = [], {1}
        self.intercept_parts(lambda route, number: held.append(route) if number in held_parts else route.continue_())
        self.sign_in()
        self.browse()
        self.choose(self.file("large.bin", content))
        expect(self.uploads).to_contain_text("Uploading: 0 of 1 done")
        self.page.get_by_role("navigation", name="Main").get_by_role("link", name="Buckets").click()
        expect(self.uploads).to_contain_text("92 MiB of 100 MiB", timeout=300_000)
        # On a slow machine the console has timed out the earlier attempts.
        held_parts.clear()
        held[-1].continue_()
        expect(self.uploads).to_contain_text("Uploaded 1 file")

        head = self.head("large.bin")
        self.assertTrue(head["ETag"].endswith('-13"'), head["ETag"])
        self.assertEqual(head["ChecksumCRC32"], crc32(content))
        self.browse(key="large.bin")
        expect(self.page.get_by_text("No preview")).to_be_visible()
        name, downloaded = self.download()
        self.assertEqual(name, "large.bin")
        self.assertTrue(downloaded == content, "the download differs from the upload")

    def test_the_browser_s_cache_control_is_not_stored(self):
        self.sign_in()
        self.browse()
        self.choose([self.file("small", b"x"), self.file("large", bytes(9 * MIB))])
        expect(self.uploads).to_contain_text("Uploaded 2 files")
        self.browse(key="small")
        self.press("Edit metadata")
        self.dialog.get_by_label("Content type").fill("text/csv")
        self.confirm("Save")
        self.assertEqual(self.head("small")["ContentType"], "text/csv")
        self.assertEqual([self.head(key).get("CacheControl") for key in ("small", "large")], [None, None])

    def test_broken_upload_is_explained_and_resumed_or_cancelled(self):
        content = os.urandom(9 * MIB)
        attempts = Counter()
        broken = {2}

        def send(route, number):
            self.assertIn("x-amz-checksum-crc32", route.request.headers)
            attempts[number] += 1
            if number in broken:
                route.abort("connectionreset")
            else:
                route.continue_()

        self.intercept_parts(send)
        self.sign_in()
        self.browse()
        self.choose([self.file("kept.bin", content), self.file("dropped.bin", content)])
        expect(self.uploads.get_by_role("heading")).to_have_text("2 failed")
        expect(self.uploads).to_contain_text("The gateway cannot be reached. Check your connection")
        self.assertEqual((attempts[2], self.keys()), (8, []))
        self.assert_accessible()

        broken.clear()
        attempts.clear()
        self.press("Cancel dropped.bin")
        self.press("Retry kept.bin")
        expect(self.names).to_have_text(["kept.bin"])
        self.assertEqual(set(attempts), {2})
        self.assertTrue(self.get("kept.bin") == content)
        wait_until("the cancelled upload is aborted", lambda: not self.open_uploads())

    def test_upload_is_resumed_after_the_sign_in_has_expired(self):
        content = os.urandom(9 * MIB)
        held, held_parts = [], {2}
        self.intercept_parts(lambda route, number: held.append(route) if number in held_parts else route.continue_())
        self.sign_in()
        self.browse()
        self.choose(self.file("long.bin", content))
        expect(self.uploads).to_contain_text("8 MiB of 9 MiB")
        self.page.clock.set_system_time(datetime.datetime.now(datetime.UTC) + datetime.timedelta(hours=9))
        expect(self.page.get_by_role("alert")).to_contain_text("Your sign-in has expired")
        held_parts.clear()
        self.sign_in()
        expect(self.uploads).to_contain_text("The sign-in ended during the upload")
        self.press("Retry long.bin")
        expect(self.names).to_have_text(["long.bin"])
        self.assertTrue(self.get("long.bin") == content)

    def test_upload_succeeds_although_its_last_response_is_lost(self):
        contents = {"parts.bin": os.urandom(9 * MIB), "whole.bin": b"whole"}
        lost = set()

        def lose_once(route):
            request = route.request
            name = urlsplit(request.url).path.rpartition("/")[2]
            is_last = request.method == "PUT" if name == "whole.bin" else "uploadId=" in request.url
            if name in lost or not is_last or "partNumber=" in request.url:
                route.continue_()
                return
            lost.add(name)
            # Chromium does not show the content of a file to a route.
            body = contents[name] if name == "whole.bin" else request.post_data_buffer
            self.assertEqual(route.fetch(post_data=body).status, 200)
            route.abort("connectionreset")

        self.page.route(lambda url: urlsplit(url).path.endswith(".bin"), lose_once)
        self.sign_in()
        self.browse()
        self.choose([self.file(name, content) for name, content in contents.items()])
        expect(self.uploads.get_by_role("heading")).to_have_text("Uploaded 2 files")
        self.assertEqual(lost, set(contents))
        self.assertTrue({name: self.get(name) for name in contents} == contents)

    def test_dropped_and_chosen_folders_ask_before_they_overwrite(self):
        self.put("in/site/a.txt", b"old")
        self.put("in/site/css/b.css", b"old")
        for path in ("site/a.txt", "site/css/b.css", "site/c.txt", "loose.txt", "more/d/e.txt"):
            self.file(path, b"new")
        (self.files / "site/empty").mkdir()
        self.sign_in()
        self.browse(prefix="in/")
        expect(self.names).to_have_text(["site/"])

        devtools = self.context.new_cdp_session(self.page)
        paths = [str(self.files / "site"), str(self.files / "loose.txt")]
        drag = {"x": 600, "y": 400, "data": {"items": [], "files": paths, "dragOperationsMask": 1}}
        devtools.send("Input.dispatchDragEvent", {"type": "dragEnter", **drag})
        devtools.send("Input.dispatchDragEvent", {"type": "dragOver", **drag})
        expect(self.page.get_by_text("Drop to upload")).to_be_visible()
        devtools.send("Input.dispatchDragEvent", {"type": "drop", **drag})
        expect(self.uploads.get_by_role("heading")).to_have_text("3 uploaded, 2 already exist")
        self.press("Skip a.txt")
        self.press("Replace b.css")
        expect(self.uploads).to_contain_text("Uploaded 4 files")
        self.choose(self.files / "more", "Upload folder")
        expect(self.names).to_have_text(["more/", "site/", "loose.txt"])

        expected = {
            "in/loose.txt": b"new", "in/more/d/e.txt": b"new", "in/site/a.txt": b"old",
            "in/site/c.txt": b"new", "in/site/css/b.css": b"new", "in/site/empty/": b"",
        }
        self.assertEqual({key: self.get(key) for key in self.keys()}, expected)
        head = self.head("in/site/css/b.css")
        self.assertEqual((head["ContentType"], head["ChecksumCRC32"]), ("text/css", crc32(b"new")))


class BrowseTests(ObjectsCase):
    def test_folder_is_paged_searched_and_deleted(self):
        for number in range(102):
            self.put(f"logs/{number:03}")
        self.put("logs-old")
        self.put("stays")
        self.sign_in()
        self.browse(prefix="logs/")
        expect(self.names).to_have_count(100)
        self.press("Next page")
        expect(self.names).to_have_text(["100", "101"])
        self.names.first.click()
        expect(self.page.get_by_role("region", name="Content")).to_have_text("x")
        self.page.go_back()
        expect(self.names).to_have_text(["100", "101"])
        self.press("Previous page")
        expect(self.names).to_have_count(100)
        self.page.get_by_role("searchbox").fill("05")
        expect(self.names).to_have_text([f"05{digit}" for digit in range(10)])
        self.page.get_by_role("searchbox").fill("z")
        expect(self.page.get_by_text("No matches")).to_be_visible()

        self.press("New folder")
        self.dialog.get_by_label("Name").fill("new")
        self.confirm("Create")
        expect(self.page.get_by_text("This folder is empty")).to_be_visible()
        self.assertIn("logs/new/", self.keys())

        self.browse()
        self.page.get_by_label("Select logs/").check()
        self.assert_accessible()
        self.assert_fits_phone()
        self.press("Delete selected")
        self.press("Delete", self.dialog)
        expect(self.dialog).to_contain_text("does not match")
        self.assertEqual(len(self.keys()), 105)
        self.dialog.get_by_role("textbox").fill("delete")
        self.confirm("Delete")
        expect(self.names).to_have_text(["logs-old", "stays"])
        self.assertEqual(self.keys(), ["logs-old", "stays"])

    def test_hostile_names_and_content_are_only_text(self):
        markup = "<img src=x onerror=alert(1)>"
        shown_as = {
            " a+b %41?#&=é\"'\\ ": " a+b %41?#&=é\"'\\ ",
            markup: markup,
            "bell\x07\n": "bell⟨U+0007⟩⟨U+000A⟩",
            "x\u202egpj.exe": "x⟨U+202E⟩gpj.exe",
        }
        for key in shown_as:
            self.put(key, key.encode() + SCRIPT.encode(), ContentType="text/html", Metadata={"note": markup})
        self.put("z.svg", SVG.encode(), ContentType="image/svg+xml")
        self.sign_in()
        content = self.page.get_by_role("region", name="Content")
        for index, (key, shown) in enumerate(shown_as.items()):
            self.browse()
            expect(self.names).to_have_text([*shown_as.values(), "z.svg"])
            self.names.nth(index).click()
            expect(content).to_contain_text(SCRIPT)
            expect(self.page.get_by_role("navigation", name="Path")).to_contain_text(shown)
            expect(self.page.locator(".pairs")).to_contain_text(markup)
            name, downloaded = self.download()
            self.assertEqual(downloaded, key.encode() + SCRIPT.encode())
            self.assertNotIn("\u202e", name)
        expect(self.page.locator("main img, main script, iframe")).to_have_count(0)

        self.browse(key="z.svg")
        image = self.page.get_by_role("img", name="Preview")
        expect(image).to_have_js_property("naturalWidth", 7)
        self.assertTrue(image.get_attribute("src").startswith("data:"))
        self.assertIsNone(self.page.evaluate("sessionStorage.getItem('ran')"))

        self.put("d/../z.svg", b"not the image")
        self.browse(key="d/../z.svg")
        self.assertEqual(self.download()[1], b"not the image")
        self.press("Delete")
        self.confirm("Delete")
        self.assertEqual(self.keys(), [*shown_as, "z.svg"])

        self.put("..")
        self.browse()
        expect(self.names).to_have_count(6)
        self.page.get_by_label("Select all on this page").check()
        self.press("Delete selected")
        self.confirm("Delete")
        self.assertEqual(self.keys(), [])

    def test_object_is_previewed_edited_and_shared(self):
        self.put("dot.png", PNG, ContentType="image/png", ACL="public-read")
        text = b"line\n" * 50_000
        packed = gzip.compress(text)
        self.put("log", packed, ContentType="text/plain", ContentEncoding="gzip", Metadata={"a": "1"})
        self.sign_in()
        self.browse(key="dot.png")
        expect(self.page.get_by_role("img", name="Preview")).to_have_js_property("naturalWidth", 1)
        expect(self.page.locator(".facts .badge")).to_have_text("Public")

        self.browse(key="log")
        expect(self.page.get_by_text("Only the first 128 KiB are shown.")).to_be_visible()
        self.assertEqual(self.download(), ("log", packed))
        self.press("Edit tags")
        self.dialog.get_by_label("Name of tag").fill("team")
        self.dialog.get_by_label("Value of tag").fill("<web>")
        self.press("Save", self.dialog)
        expect(self.dialog.get_by_role("alert")).to_be_visible()
        self.dialog.get_by_label("Value of tag").fill("web")
        self.confirm("Save")

        self.press("Edit metadata")
        self.dialog.get_by_label("Cache control").fill("no-cache")
        self.dialog.get_by_label("Value of entry").fill("Zürich")
        self.assert_accessible()
        self.confirm("Save")
        expect(self.page.get_by_text("Zürich")).to_be_visible()
        head = self.head("log")
        self.assertEqual((head["CacheControl"], head["ContentEncoding"]), ("no-cache", "gzip"))
        tags = self.s3.get_object_tagging(Bucket=self.name, Key="log")["TagSet"]
        self.assertEqual(tags, [{"Key": "team", "Value": "web"}])

        self.press("Share")
        self.dialog.get_by_label("Expires after").select_option(label="7 days")
        link = self.dialog.get_by_label("Link", exact=True).input_value()
        self.assertEqual(parse_qs(urlsplit(link).query)["X-Amz-Expires"], ["604800"])
        with urllib.request.urlopen(link, timeout=60) as response:
            self.assertEqual(response.read(), packed)

    def test_versions_are_restored_and_deleted(self):
        self.s3.put_bucket_versioning(Bucket=self.name, VersioningConfiguration={"Status": "Enabled"})
        first = self.put("a+b c", b"first", Metadata={"n": "1"})["VersionId"]
        second = self.put("a+b c", b"second")["VersionId"]
        self.put("a+b c2")
        self.sign_in()
        self.browse()
        self.press("Delete a+b c")
        expect(self.dialog).to_contain_text("you can restore")
        self.confirm("Delete")
        expect(self.names).to_have_text(["a+b c2"])
        self.page.get_by_label("Show deleted").check()
        expect(self.names).to_have_text(["a+b c", "a+b c2"])
        self.names.first.click()
        rows = self.page.get_by_role("table", name="Versions").locator("tbody tr")
        expect(rows).to_have_count(3)
        expect(rows.first).to_contain_text("Delete marker")
        self.assertEqual(self.download(f"Download version {second}")[1], b"second")

        self.press(f"Restore version {first}")
        self.confirm("Restore")
        expect(self.page.get_by_role("region", name="Content")).to_have_text("first")
        self.assertEqual((self.get("a+b c"), self.head("a+b c")["Metadata"]), (b"first", {"n": "1"}))
        self.press(f"Delete version {second}")
        self.confirm("Delete")
        expect(rows).to_have_count(3)
        left = self.s3.list_object_versions(Bucket=self.name)["Versions"]
        self.assertNotIn(second, [version["VersionId"] for version in left])
        self.assert_accessible()
        self.assert_fits_phone()

    def test_read_only_key_reads_its_folder_and_is_told_what_it_may_not_do(self):
        self.put("team/notes.txt", b"hello")
        self.put("secret.txt")
        created = self.cluster.dstnode(
            "key", "create", "--bucket", self.name, "--prefix", "team/", "--read-only", "--json"
        )
        key = json.loads(created.stdout)
        self.sign_in(key["id"], key["secret"])
        self.browse()
        expect(self.page.get_by_role("alert")).to_contain_text("If your key is limited to a folder")
        self.page.get_by_role("searchbox").fill("team/")
        self.page.get_by_role("searchbox").press("Enter")
        expect(self.names).to_have_text(["notes.txt"])
        self.assertEqual(self.download("Download notes.txt"), ("notes.txt", b"hello"))

        self.press("Show them")
        self.choose(self.file("new.txt", b"new"))
        expect(self.uploads).to_contain_text("Ask an administrator")
        self.press("Close uploads")
        self.press("Delete notes.txt")
        self.press("Delete", self.dialog)
        expect(self.dialog.get_by_role("alert")).to_contain_text("Ask an administrator")
        self.assertEqual(self.keys(), ["secret.txt", "team/notes.txt"])
