"""Drives the web console in headless Chromium, against a cluster of real processes.

All tests share one browser and, unless their class overrides `make_cluster`, one cluster. Each test
has its own browser profile. An uncaught exception or a CSP violation in a page fails the test.

With DST_CONSOLE_ASSETS=Sources/Server/CConsole/Assets the console's files come from that folder instead of
the binary, so an edit needs no build.
"""

import atexit
import functools
import json
import os
import re
import shutil
import unittest
from importlib import resources
from pathlib import Path
from urllib.parse import urlsplit

from playwright.sync_api import expect, sync_playwright

from cluster import Cluster
from raw_s3 import RawS3

ASSETS = os.environ.get("DST_CONSOLE_ASSETS")
CONSOLE = "/-/console/"
DESKTOP = {"width": 1280, "height": 800}
PHONE = {"width": 375, "height": 740}
TIMEOUT_MILLISECONDS = 60_000
# The only name that resolves. Unlike 127.0.0.1, it is not a secure context.
LAN_HOST = "console.test"
FLAGS = [
    "--disable-gpu",
    "--no-proxy-server",
    f"--host-resolver-rules=MAP {LAN_HOST} 127.0.0.1, MAP * ~NOTFOUND, EXCLUDE 127.0.0.1",
]
# For DST_CONSOLE_ASSETS only: a copy of ConsoleSite.policy.
POLICY = (
    "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self' blob: data:; "
    "media-src 'self'; frame-src blob:; "
    "connect-src 'self'; worker-src 'none'; base-uri 'none'; form-action 'none'; "
    "frame-ancestors 'none'; require-trusted-types-for 'script'; trusted-types xml, "
    "script-src http://*:*/-/console/ https://*:*/-/console/; "
    "style-src http://*:*/-/console/ https://*:*/-/console/"
)
MEDIA_TYPES = {".html": "text/html", ".css": "text/css", ".js": "text/javascript", ".svg": "image/svg+xml"}
REPORT_VIOLATIONS = f"""
if (location.pathname.startsWith('{CONSOLE}')) {{
    document.addEventListener('securitypolicyviolation', (event) =>
        console.error(`CSP violation: ${{event.violatedDirective}} ${{event.blockedURI}} ${{event.sample}}`));
}}"""
RUN_AXE = """async (options) => (await axe.run(document, {resultTypes: ['violations'], ...options}))
    .violations.filter(({impact}) => impact === 'serious' || impact === 'critical')
    .flatMap(({id, nodes}) => nodes.map((node) => `${id}: ${node.html} ${node.failureSummary}`))"""

expect.set_options(timeout=TIMEOUT_MILLISECONDS)


@functools.cache
def shared_browser():
    chromium = shutil.which("chromium")
    assert chromium, "chromium is not installed; scripts/test installs it"
    playwright = sync_playwright().start()
    atexit.register(playwright.stop)
    browser = playwright.chromium.launch(executable_path=chromium, args=FLAGS)
    atexit.register(browser.close)
    return browser


@functools.cache
def shared_cluster():
    cluster = Cluster("console", coordinators=1, storage=3, gateways=1)
    atexit.register(lambda: cluster.close(keep=cluster in ConsoleCase.failed_clusters))
    return start(cluster)


def start(cluster):
    try:
        return cluster.start(seconds=180)
    except BaseException:
        cluster.close(keep=True)
        raise


def serve_asset(route):
    path = Path(ASSETS, urlsplit(route.request.url).path.removeprefix(CONSOLE) or "index.html")
    if path.is_file():
        content_type = f"{MEDIA_TYPES[path.suffix]}; charset=utf-8"
        route.fulfill(path=path, content_type=content_type, headers={"Content-Security-Policy": POLICY})
    else:
        route.fulfill(status=404, content_type=MEDIA_TYPES.get(path.suffix))


class ConsoleCase(unittest.TestCase):
    """Gives a test `cluster`, `s3` (boto3 with the root key), `context` and `page`.

    The console's CSP forbids `page.wait_for_function`; use `expect` or `cluster.wait_until`.
    """

    failed_clusters = set()  # noqa: RUF012

    @classmethod
    def make_cluster(cls):
        """A class whose tests damage the cluster returns its own here, not started."""

    @classmethod
    def setUpClass(cls):
        own = cls.make_cluster()
        cls.cluster = start(own) if own else shared_cluster()
        if own:
            cls.addClassCleanup(lambda: own.close(keep=own in cls.failed_clusters))
        cls.s3 = cls.cluster.s3()

    def run(self, result=None):
        before = len(result.failures) + len(result.errors)
        outcome = super().run(result)
        if len(result.failures) + len(result.errors) > before:
            self.failed_clusters.add(self.cluster)
        return outcome

    def setUp(self):
        self.url = self.cluster.endpoint + CONSOLE
        self.page_errors = []
        self.context = shared_browser().new_context(
            viewport=DESKTOP, locale="en-US", timezone_id="UTC", reduced_motion="reduce"
        )
        self.addCleanup(lambda: self.assertEqual(self.page_errors, []))
        self.addCleanup(self.context.close)
        self.context.set_default_timeout(TIMEOUT_MILLISECONDS)
        self.context.add_init_script(REPORT_VIOLATIONS)
        if ASSETS:
            self.context.route(f"**{CONSOLE}**", serve_asset)
        self.page = self.context.new_page()
        self.page.on("pageerror", lambda error: self.page_errors.append(error.stack or error.message))
        self.page.on("console", self._note_console_error)

    def _note_console_error(self, message):
        # Chromium logs each failed request, and tests provoke those.
        is_ours = CONSOLE in self.page.url and not message.text.startswith("Failed to load resource")
        if message.type == "error" and is_ours:
            self.page_errors.append(message.text)

    @classmethod
    def admin(cls, method, path, body=None):
        """Calls the admin API with the root key, and returns the response's JSON."""
        root = RawS3(cls.cluster.endpoint, cls.cluster.access_key, cls.cluster.secret_key)
        payload = b"" if body is None else json.dumps(body).encode()
        response = root.request(method, "/-/admin/v1" + path, body=payload)
        assert response.status < 300, response.body
        return json.loads(response.body or "{}")

    def bucket(self, name=None):
        """Creates a bucket, by default named after the test."""
        name = name or self.id().split(".")[-1].replace("_", "-").lower()[:60].strip("-")
        self.s3.create_bucket(Bucket=name)
        return name

    def submit_key(self, key, secret):
        """Fills in the sign-in form and submits it."""
        if not self.page.url.startswith(self.url):
            self.page.goto(self.url)
        self.page.get_by_label("Access key ID").fill(key)
        self.page.get_by_label("Secret access key").fill(secret)
        self.page.get_by_role("button", name="Sign in").click()

    def sign_in(self, key=None, secret=None):
        """Signs in, by default with the root key."""
        self.submit_key(key or self.cluster.access_key, secret or self.cluster.secret_key)
        expect(self.page.get_by_role("button", name="Sign out")).to_be_visible()

    def sign_out(self):
        self.page.get_by_role("button", name="Sign out").click()

    def expect_areas(self, *names):
        expect(self.page.get_by_role("navigation", name="Main").get_by_role("link")).to_have_text(list(names))

    def open(self, fragment):
        """Opens a route, such as `#/buckets`. The current one is rendered again."""
        fragment = "#" + fragment.removeprefix("#")
        if not self.page.url.startswith(self.url):
            self.page.goto(self.url + fragment)
            return
        self.page.evaluate(
            """(fragment) => {
                history.pushState(null, '', fragment);
                dispatchEvent(new HashChangeEvent('hashchange'));
            }""",
            fragment,
        )

    def assert_accessible(self):
        """axe finds nothing serious or critical in the page as it is now, in either theme."""
        if not self.page.evaluate("'axe' in window"):
            source = resources.files("axe_playwright_python").joinpath("axe.min.js").read_text("utf-8")
            self.page.evaluate(f"() => {{ {source}\n }}")
        # No preloading: it fetches style sheets. Only the colours depend on the theme.
        self.page.emulate_media(color_scheme="dark")
        rules = ["color-contrast", "link-in-text-block"]
        found = self.page.evaluate(RUN_AXE, {"preload": False, "runOnly": rules})
        self.page.emulate_media(color_scheme="light")
        found += self.page.evaluate(RUN_AXE, {"preload": False})
        self.assertEqual(found, [])

    def assert_fits_phone(self):
        """At a phone's width the page does not scroll sideways."""
        self.page.set_viewport_size(PHONE)
        width = self.page.evaluate("document.documentElement.scrollWidth")
        self.page.set_viewport_size(DESKTOP)
        self.assertLessEqual(width, PHONE["width"])

    def screenshot(self, path, dark=False, phone=False, full_page=True):
        self.page.emulate_media(color_scheme="dark" if dark else "light")
        self.page.set_viewport_size(PHONE if phone else DESKTOP)
        self.page.screenshot(path=path, full_page=full_page)
        self.page.emulate_media(color_scheme="light")
        self.page.set_viewport_size(DESKTOP)


class FormCase(ConsoleCase):
    """For pages that edit through forms and dialogs."""

    def setUp(self):
        super().setUp()
        self.dialog = self.page.get_by_role("dialog")

    def press(self, name):
        self.page.get_by_role("main").get_by_role("button", name=name, exact=True).click()

    def submit(self):
        self.page.locator("dialog [type=submit]").click()

    def save(self):
        self.submit()
        expect(self.dialog).to_have_count(0)

    def control(self, label):
        return self.page.get_by_label(label, exact=True)

    def row(self, text):
        return self.page.get_by_role("row").filter(has_text=text)

    def take_secret(self, label):
        """Reads the secret and closes its dialog, after which the page must not hold it."""
        secret = self.control(label).input_value()
        self.dialog.get_by_role("button", name="Done").click()
        expect(self.page.locator("dialog")).to_have_count(0)
        state = self.page.evaluate("JSON.stringify([location.href, {...localStorage}, {...sessionStorage}])")
        self.assertNotIn(secret, state + self.page.content())
        return secret

    def fill_dialog(self, button, values=None):
        """Presses the button, and enters values by label. For a select, a value is an option's label."""
        self.press(button)
        for label, value in (values or {}).items():
            control = self.dialog.get_by_label(label, exact=True)
            if control.evaluate("(control) => control.matches('select')"):
                control.select_option(label=value)
            else:
                control.fill(value)

    def change(self, button, values=None):
        """Saves a dialog, and waits until the page shows the result."""
        self.fill_dialog(button, values)
        self.save()
        expect(self.page.locator(".busy")).to_have_count(0)

    def expect_error(self, label, text):
        expect(self.control(label)).to_have_attribute("aria-invalid", "true")
        expect(self.control(label)).to_have_accessible_description(re.compile(text))
