"""Signing in through the login page of a real OIDC provider."""

import datetime
import json
from urllib.parse import parse_qsl, urlsplit

from playwright.sync_api import expect

from console_case import CONSOLE, FormCase
from iam_case import aws_client, iam_call
from oidc_provider import CLIENT_SECRET, CONFIDENTIAL_CLIENT, PASSWORD, PUBLIC_CLIENT, OIDCProvider

USERS = {"alice": ["staff", "admins"], "bob": ["staff"], "carol": ["guests"]}
MAPPINGS = [
    {"claim": "groups", "value": "admins", "policies": ["administrator"]},
    {"claim": "groups", "value": "staff", "policies": ["viewer", "readonly"]},
]
NAME = "<b>Example</b>"


class SingleSignOn(FormCase):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.provider = OIDCProvider(USERS, [cls.cluster.endpoint + CONSOLE]).start()
        cls.addClassCleanup(cls.provider.close)
        cls.root_key = (cls.cluster.access_key, cls.cluster.secret_key)

    def setUp(self):
        super().setUp()
        self.alert = self.page.get_by_role("alert")
        self.addCleanup(self.unregister, self.root_key)

    def register(self, key=None, **settings):
        key = key or self.root_key
        settings = settings or {
            "mappings": MAPPINGS,
            "console": {"clientId": PUBLIC_CLIENT, "displayName": NAME},
        }
        iam = aws_client("iam", self.cluster.endpoint, key)
        created = iam.create_open_id_connect_provider(Url=self.provider.issuer, ClientIDList=[PUBLIC_CLIENT])
        fields = {
            "OpenIDConnectProviderArn": created["OpenIDConnectProviderArn"],
            "Settings": json.dumps(settings),
        }
        iam_call(self.cluster.endpoint, key, "PutOpenIDConnectProviderSettings", **fields)

    def unregister(self, key):
        iam = aws_client("iam", self.cluster.endpoint, key)
        for provider in iam.list_open_id_connect_providers()["OpenIDConnectProviderList"]:
            iam.delete_open_id_connect_provider(OpenIDConnectProviderArn=provider["Arn"])

    def begin(self, route="#/"):
        """Goes to the login page, and returns the parameters of the authorization request."""
        self.open(route)
        with self.page.expect_request(f"{self.provider.issuer}/auth?**") as request:
            self.press(f"Continue with {NAME}")
        expect(self.page.locator("#username")).to_be_visible()
        return dict(parse_qsl(urlsplit(request.value.url).query))

    def log_in(self, user):
        self.page.locator("#username").fill(user)
        self.page.locator("#password").fill(PASSWORD)
        self.page.locator("#loginbut").click()
        self.page.get_by_role("button", name="Continue").click()

    def stored(self):
        return self.page.evaluate("({...sessionStorage})")

    def test_a_user_gets_the_rights_of_its_group(self):
        self.register()
        bucket = self.bucket()
        self.s3.put_object(Bucket=bucket, Key="report", Body=b"figures", ContentType="text/plain")
        route = f"#/buckets/{bucket}/objects?key=report"
        request = self.begin(route)
        self.assertEqual((request["response_type"], request["code_challenge_method"]), ("code", "S256"))
        self.assertLessEqual({"state", "nonce", "code_challenge"}, set(request))
        self.log_in("bob")
        expect(self.page.get_by_text("figures")).to_be_visible()
        expect(self.page).to_have_url(self.url + route)
        expect(self.page.locator(".account")).to_contain_text("bob")
        (session,) = self.stored().values()
        self.assertNotIn("secret", " ".join(json.loads(session)).lower())

        self.page.reload()
        self.expect_areas("Overview", "Buckets", "Access", "IAM", "Operations")
        self.open("#/operations")
        expect(self.page.get_by_role("table", name="Machines", exact=True)).to_be_visible()
        expect(self.page.get_by_role("main").get_by_role("button")).to_have_count(0)
        self.open("#/buckets")
        self.press("Show them")
        self.fill_dialog("Create bucket", {"Name": "not-for-staff"})
        self.submit()
        expect(self.alert).to_contain_text("Ask an administrator")
        self.page.keyboard.press("Escape")
        self.sign_out()
        expect(self.alert).to_contain_text("sign out at your identity provider")
        self.assertEqual(self.stored(), {})
        expect(self.page.get_by_role("button", name=NAME)).to_be_visible()
        self.assert_accessible()
        self.assert_fits_phone()

    def test_a_confidential_client_is_set_up_used_and_deleted(self):
        self.sign_in()
        self.open("#/iam/providers")
        self.change("Create provider", {"Issuer URL": self.provider.issuer, "Client ID": CONFIDENTIAL_CLIENT})
        self.page.get_by_role("link", name="/api/oidc").click()
        self.change(
            "Edit console sign-in", {"Client ID": CONFIDENTIAL_CLIENT, "Client secret": CLIENT_SECRET}
        )
        # Both keep the secret.
        self.change("Edit console sign-in", {"Display name": NAME})
        self.change("Add mapping", {"Value": "admins", "Policies": "administrator"})
        self.assertNotIn(CLIENT_SECRET, self.page.content())
        self.sign_out()

        self.begin("#/access")
        self.log_in("alice")
        self.change("Create account", {"Name": "created-by-alice"})
        expect(self.row("created-by-alice")).to_be_visible()
        self.open("#/iam/providers")
        self.page.get_by_role("link", name="/api/oidc").click()
        self.change("Delete provider")
        expect(self.alert).to_contain_text("Your sign-in is no longer valid")

    def test_a_user_chooses_among_accounts_and_the_sign_in_expires(self):
        self.register()
        self.admin("POST", "/users", {"name": "research"})
        created = self.admin("POST", "/users/research/keys", {"label": ""})
        key = (created["id"], created["secret"])
        self.addCleanup(self.unregister, key)
        self.register(key, mappings=[{"claim": "groups", "value": "staff", "policies": ["readwrite"]}])
        self.begin()
        self.log_in("alice")
        self.press("Use the account research")
        self.expect_areas("Buckets")
        self.page.clock.set_system_time(
            datetime.datetime.now(datetime.timezone.utc) + datetime.timedelta(hours=9)
        )
        expect(self.alert).to_contain_text("Your sign-in has expired")

    def test_each_failure_is_explained(self):
        self.register()

        def expect_failure(text):
            expect(self.alert).to_contain_text("Single sign-on failed")
            expect(self.alert).to_contain_text(text)
            self.assertEqual((urlsplit(self.page.url).query, self.stored()), ("", {}))

        self.begin()
        self.page.goto(f"{self.url}?code=any&state=another")
        expect_failure("not started in this tab")
        self.page.goto(f"{self.url}?error=denied&error_description=<i>No</i>&state={self.begin()['state']}")
        expect_failure("The provider refused: <i>No</i>")

        state = self.begin()["state"]
        self.provider.stop()
        try:
            self.page.goto(f"{self.url}?code=any&state={state}")
            expect_failure(f"127.0.0.1:{self.provider.port}")
        finally:
            self.provider.resume()

    def test_a_user_without_a_mapping_is_refused(self):
        self.register()
        self.begin()
        self.log_in("carol")
        expect(self.alert.filter(has_text="Single sign-on failed")).to_contain_text("Ask an administrator")
        self.assertEqual(self.stored(), {})
