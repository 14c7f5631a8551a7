"""Signing in and out, and what a sign-in leaves in the browser."""

import datetime
import re
import time

from playwright.sync_api import expect

from cluster import wait_until
from console_case import LAN_HOST, ConsoleCase
from raw_s3 import RawS3

HOUR = 3600


class SignIn(ConsoleCase):
    def storage(self, name):
        return self.page.evaluate(f"JSON.stringify({{...{name}}})")

    def set_clock(self, seconds_ahead):
        moment = datetime.datetime.fromtimestamp(time.time() + seconds_ahead, datetime.timezone.utc)
        self.page.clock.set_system_time(moment)

    def test_a_wrong_key_or_secret_is_reported_at_its_field(self):
        self.submit_key("no-such-key", "secret")
        key = self.page.get_by_label("Access key ID")
        expect(key).to_have_accessible_description(re.compile("unknown, disabled or expired"))
        expect(key).to_be_focused()
        self.submit_key(self.cluster.access_key, "not the secret")
        secret = self.page.get_by_label("Secret access key")
        expect(secret).to_have_accessible_description(re.compile("secret does not match"))
        self.assertEqual(self.storage("sessionStorage"), "{}")
        self.assert_accessible()
        self.assert_fits_phone()

    def test_the_secret_is_neither_sent_nor_stored(self):
        requests = []
        self.page.on("request", lambda request: requests.append(request))
        self.open("#/buckets")
        expect(self.page.get_by_label("Access key ID")).to_be_focused()
        self.page.keyboard.insert_text(self.cluster.access_key)
        self.page.keyboard.press("Tab")
        self.page.keyboard.insert_text(self.cluster.secret_key)
        self.page.keyboard.press("Enter")
        heading = self.page.get_by_role("heading", name="Buckets", exact=True, level=1)
        expect(heading).to_be_visible()
        self.page.get_by_role("button", name="Dark theme").click()
        self.page.reload()
        expect(heading).to_be_visible()
        expect(self.page.locator("html")).to_have_css("color-scheme", "dark")

        self.assertIn("signingKeys", self.storage("sessionStorage"))
        self.assertNotIn(self.cluster.secret_key, self.storage("sessionStorage"))
        self.assertEqual(self.storage("localStorage"), '{"dstorage.theme":"dark"}')
        self.assertEqual(self.context.cookies(), [])
        self.assertTrue(any("authorization" in request.headers for request in requests))
        for request in requests:
            self.assertTrue(request.url.startswith(self.cluster.endpoint + "/"), request.url)
            self.assertNotIn(self.cluster.secret_key, f"{request.url} {request.headers} {request.post_data}")

        self.page.get_by_role("button", name="Sign out").click()
        expect(self.page.get_by_label("Secret access key")).to_be_empty()
        self.assertEqual(self.storage("sessionStorage"), "{}")

    def test_a_sign_in_expires_and_resumes_on_the_same_page(self):
        self.sign_in()
        self.open("#/access")
        self.set_clock(8 * HOUR + 600)
        expect(self.page.get_by_role("alert")).to_contain_text("Your sign-in has expired")
        self.assertEqual(self.storage("sessionStorage"), "{}")
        self.sign_in()
        expect(self.page).to_have_url(self.url + "#/access")

    def test_a_wrong_clock_and_plain_http_do_not_matter(self):
        bucket = self.bucket()
        # Chromium lets no page from DST_CONSOLE_ASSETS reach a loopback address under this name.
        self.context.unroute_all()
        self.url = self.url.replace("127.0.0.1", LAN_HOST)
        self.set_clock(-72 * HOUR)
        self.open("#/buckets")
        expect(self.page.get_by_text("This connection is not encrypted")).to_be_visible()
        self.sign_in()
        expect(self.page.get_by_role("link", name=bucket, exact=True)).to_be_visible()

    def test_another_key_sees_only_its_account_until_it_is_disabled(self):
        self.admin("POST", "/users", {"name": "sign-in-user"})
        key = self.admin("POST", "/users/sign-in-user/keys", {"label": "sign-in"})
        self.sign_in(key["id"], key["secret"])
        self.expect_areas("Buckets", "IAM")
        self.open("#/overview")
        expect(self.page.get_by_text("This page needs further rights")).to_be_visible()
        for unknown in ("#/nowhere", "#/%E0"):
            self.open(unknown)
            expect(self.page.get_by_text("Page not found")).to_be_visible()

        self.admin("POST", f"/keys/{key['id']}/disable")
        self.open("#/buckets")
        expect(self.page.get_by_role("alert")).to_contain_text("Your access key is no longer valid")
        self.submit_key(key["id"], key["secret"])
        expect(self.page.get_by_text("unknown, disabled or expired")).to_be_visible()

    def test_an_expired_key_and_a_disabled_user_cannot_sign_in(self):
        self.admin("POST", "/users", {"name": "departed"})
        departed = self.admin("POST", "/users/departed/keys", {"label": ""})
        self.admin("POST", "/users/departed/disable")
        expired = self.admin("POST", "/keys", {"label": "", "expiresSeconds": 1})
        client = RawS3(self.cluster.endpoint, expired["id"], expired["secret"])
        wait_until("the key's expiry", lambda: client.request("GET", "/").status == 403)
        for key in (departed, expired):
            self.submit_key(key["id"], key["secret"])
            expect(self.page.get_by_text("unknown, disabled or expired")).to_be_visible()
            self.assertEqual(self.storage("sessionStorage"), "{}")
