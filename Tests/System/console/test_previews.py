"""Previews of PDF, audio and video, and the plain URL of a public object."""

import json
import urllib.request

from playwright.sync_api import expect

from media_samples import pdf, wav, webm
from objects_case import ObjectsCase, refuse

SCRIPT = "<script>top.sessionStorage.setItem('ran', 'yes')</script>"


class Previews(ObjectsCase):
    def setUp(self):
        super().setUp()
        self.main = self.page.get_by_role("main")

    def viewer(self):
        """The frame of Chromium's PDF viewer."""

        def find():
            return next((frame for frame in self.page.frames if frame.url.startswith("chrome-extension:")), None)

        while not find():
            self.page.wait_for_event("framenavigated")
        return find()

    def test_a_pdf_is_shown_by_the_viewer_from_a_copy(self):
        self.put("paper.PDF", pdf("Hello", script="app.launchURL('javascript:sessionStorage.ran=1')"))
        self.sign_in()
        self.browse(key="paper.PDF")
        expect(self.viewer().locator("#pagelength")).to_have_text("1")
        source = self.page.locator("iframe").get_attribute("src")
        self.assertRegex(source, r"^blob:[^?]*$")
        self.assertIsNone(self.page.evaluate("sessionStorage.getItem('ran')"))
        self.assert_fits_phone()

    def test_markup_that_claims_to_be_a_pdf_or_a_video_does_not_run(self):
        self.put("page", SCRIPT, ContentType="application/pdf")
        self.put("both", f"<!doctype html><!-- %PDF-1.4 -->{SCRIPT}", ContentType="application/pdf; x=y, text/html")
        self.put("page.pdf", SCRIPT, ContentType="text/html")
        self.put("xml", SCRIPT, ContentType="video/x+xml")
        self.put("film", SCRIPT, ContentType="video/mp4")
        self.put("huge.pdf", b"%PDF-" + bytes(50 << 20))
        self.sign_in()
        for key, text in [
            ("page", "The content is not a PDF"),
            ("page.pdf", SCRIPT),
            ("xml", SCRIPT),
            ("film", "This browser could not play the content"),
            ("huge.pdf", "The PDF is larger than 50 MiB"),
        ]:
            self.browse(key=key)
            expect(self.main).to_contain_text(text)
            expect(self.page.locator("iframe")).to_have_count(0)
        self.browse(key="both")
        self.viewer()
        self.assertEqual(self.page.main_frame.child_frames[0].evaluate("document.contentType"), "application/pdf")
        self.assertIsNone(self.page.evaluate("sessionStorage.getItem('ran')"))

    def test_audio_and_video_play(self):
        self.set_versioning()
        first = self.put("sound.wav", wav(2))["VersionId"]
        self.put("sound.wav", wav(3))
        self.put("film", webm(self.context), ContentType="video/webm; codecs=vp8")
        self.sign_in()
        self.browse(key="sound.wav")
        expect(self.page.locator("audio")).to_have_js_property("duration", 3)
        self.browse(key="sound.wav", version=first)
        expect(self.page.locator("audio")).to_have_js_property("duration", 2)
        self.browse(key="film")
        video = self.page.locator("video")
        expect(video).to_have_js_property("videoWidth", 320)
        video.evaluate("(video) => video.play()")
        expect(video).to_have_js_property("ended", True)
        self.assert_accessible()
        self.assert_fits_phone()

    def test_a_player_reports_why_it_failed(self):
        self.put("sound.wav", wav(1))
        self.sign_in()

        def delete_first(route):
            self.s3.delete_object(Bucket=self.name, Key="sound.wav")
            route.continue_()

        self.page.route(lambda url: "response-content-type" in url, delete_first, times=1)
        self.browse(key="sound.wav")
        expect(self.page.locator(".preview-player")).to_contain_text("does not exist, or was deleted")
        self.put("sound.wav", wav(1))
        self.press("Try again", self.page.locator(".preview-player"))
        expect(self.page.locator("audio")).to_have_js_property("duration", 1)


class PublicUrl(ObjectsCase):
    def test_the_url_is_shown_only_if_it_works_without_a_key(self):
        url, private = self.page.get_by_label("Public URL"), self.page.get_by_text("Not public: a request")
        odd = "open/a b+ü?#%41/../c"
        self.put_all([odd, "open/denied", "closed"])
        self.put("by-acl", ACL="public-read")
        self.put("signed-in-only", ACL="authenticated-read")
        read = {"Principal": "*", "Action": "s3:GetObject"}
        self.s3.put_bucket_policy(
            Bucket=self.name,
            Policy=json.dumps(
                {
                    "Statement": [
                        {**read, "Effect": "Allow", "Resource": f"arn:aws:s3:::{self.name}/open/*"},
                        {
                            **read,
                            "Effect": "Deny",
                            "Resource": f"arn:aws:s3:::{self.name}/open/denied",
                            "Condition": {"Null": {"s3:signatureversion": "true"}},
                        },
                    ]
                }
            ),
        )
        self.sign_in()
        for key in ("closed", "open/denied", "signed-in-only"):
            self.browse(key=key)
            expect(private).to_be_visible()
            expect(url).to_have_count(0)
        for key in (odd, "by-acl"):
            self.browse(key=key)
            with urllib.request.urlopen(url.input_value(), timeout=60) as response:
                self.assertEqual(response.read(), b"x")
        self.assert_accessible()
        self.press("Share")
        expect(self.dialog.get_by_label("Public URL")).to_have_value(f"{self.cluster.endpoint}/{self.name}/by-acl")

        self.s3.put_public_access_block(Bucket=self.name, PublicAccessBlockConfiguration={"IgnorePublicAcls": True})
        self.browse(key="by-acl")
        expect(private).to_be_visible()

    def test_a_failed_check_is_neither_public_nor_private(self):
        self.put("a", ACL="public-read")
        self.sign_in()
        for answer in (lambda route: refuse(route, 503), lambda route: route.fulfill(body="a proxy's sign-in page")):
            self.page.route(
                f"**/{self.name}/a",
                lambda route, _, answer=answer: (
                    route.continue_() if "authorization" in route.request.headers else answer(route)
                ),
            )
            self.browse(key="a")
            expect(self.page.locator(".public-url")).to_contain_text("Could not check whether it is public")
