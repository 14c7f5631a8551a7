"""Stored content against the headers that the binary sends. DST_CONSOLE_ASSETS is ignored here."""

from playwright.sync_api import expect

from console_case import CONSOLE, POLICY, TIMEOUT_MILLISECONDS, ConsoleCase, shared_browser

SCRIPT = "document.documentElement.setAttribute('data-ran', 'yes')"
PAGE = f"<!doctype html><p>stored</p><script>{SCRIPT}</script>"
IMAGE = f'<svg xmlns="http://www.w3.org/2000/svg" width="7" height="7"><script>{SCRIPT}</script></svg>'
PIXEL = bytes.fromhex("47494638396101000100800000000000ffffff2c00000000010001000002024401003b")
LOADERS = {
    "script": "import(url).catch(() => {})",
    "style": "document.head.append(Object.assign(document.createElement('link'), {rel: 'stylesheet', href: url}))",
    "frame": "document.body.append(Object.assign(document.createElement('iframe'), {src: url}))",
}


class Isolation(ConsoleCase):
    def setUp(self):
        """Unlike other tests, these provoke violations of the policy."""
        self.url = self.cluster.endpoint + CONSOLE
        self.context = shared_browser().new_context()
        self.addCleanup(self.context.close)
        self.context.set_default_timeout(TIMEOUT_MILLISECONDS)
        self.page = self.context.new_page()
        self.name = self.bucket()

    def store(self, key, body, content_type, **overrides):
        """Returns a link to the new object."""
        where = {"Bucket": self.name, "Key": key}
        self.s3.put_object(**where, Body=body, ContentType=content_type)
        return self.s3.generate_presigned_url("get_object", {**where, **overrides})

    def test_stored_documents_neither_run_nor_share_the_origin(self):
        self.sign_in()
        for url in [
            self.store("page", PAGE, "text/html"),
            self.store("image", IMAGE, "image/svg+xml"),
            self.store("xml", IMAGE, "text/xml"),
            self.store("list", PAGE, "application/pdf, text/html"),
            self.store("paper", PAGE, "application/pdf", ResponseContentType="text/html"),
        ]:
            with self.subTest(url):
                self.assertEqual(self.page.goto(url).status, 200)
                seen = self.page.evaluate("[origin, document.documentElement.getAttribute('data-ran')]")
                self.assertEqual(seen, ["null", None])

    def test_the_other_tests_copy_the_policy_of_the_binary(self):
        self.assertEqual(self.page.goto(self.url).headers["content-security-policy"], POLICY)

    def test_stored_images_are_shown(self):
        self.page.goto(self.store("pixel", PIXEL, "image/gif"))
        expect(self.page.locator("img")).to_have_js_property("naturalWidth", 1)

    def test_the_console_cannot_load_a_stored_script_style_frame_or_worker(self):
        self.page.goto(self.url)
        expect(self.page.get_by_label("Access key ID")).to_be_visible()
        urls = {
            "script": self.store("x.js", SCRIPT, "text/javascript"),
            "style": self.store("x.css", "p {}", "text/css"),
            "frame": self.store("x.html", PAGE, "text/html"),
        }
        for kind, load in LOADERS.items():
            directive = self.page.evaluate(
                f"""(url) => new Promise((resolve) => {{
                    addEventListener('securitypolicyviolation', (event) => resolve(event.effectiveDirective));
                    setTimeout(resolve, {TIMEOUT_MILLISECONDS}, 'no violation');
                    {load};
                }})""",
                urls[kind],
            )
            self.assertEqual(directive, "frame-src" if kind == "frame" else f"{kind}-src-elem")
        outcome = self.page.evaluate(
            "(url) => navigator.serviceWorker.register(url).then(() => 'registered', (error) => error.name)",
            urls["script"],
        )
        self.assertIn(outcome, ("TypeError", "SecurityError"))
        self.assertIsNone(self.page.locator("html").get_attribute("data-ran"))
