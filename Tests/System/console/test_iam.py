"""The IAM pages and admin rights, checked through the IAM API."""

import json

from playwright.sync_api import expect

from access_case import policy
from console_case import FormCase
from iam_case import allow, aws_client, create_role, create_user, iam_call, trust, unique
from raw_s3 import RawS3

HOSTILE = "<img src=x onerror=alert(1)>"
LISTING = policy(allow("s3:ListAllMyBuckets"))
ODD_POLICY = policy(allow("s3:GetObject", f"arn:aws:s3:::any/{HOSTILE} 100% a+b"))


class IAMPages(FormCase):
    def setUp(self):
        super().setUp()
        self.main = self.page.get_by_role("main")
        self.account = unique("team")
        self.admin("POST", "/users", {"name": self.account})
        key = self.admin("POST", f"/users/{self.account}/keys", {"label": ""})
        self.key = (key["id"], key["secret"])
        self.root_key = (self.cluster.access_key, self.cluster.secret_key)
        self.iam = aws_client("iam", self.cluster.endpoint, self.key)
        self.root_iam = aws_client("iam", self.cluster.endpoint, self.root_key)

    def follow(self, *names):
        for name in names:
            self.main.get_by_role("link", name=name, exact=True).click()

    def assert_sound(self):
        expect(self.page.locator("img")).to_have_count(0)
        self.assert_accessible()
        self.assert_fits_phone()

    def buttons(self, route=None):
        """The first word of each button's name."""
        if route:
            self.open(route)
        expect(self.main.get_by_role("heading", level=1)).to_be_visible()
        expect(self.main.locator(".loading")).to_have_count(0)
        expect(self.main.locator(".state.tone-danger")).to_have_count(0)
        names = self.main.get_by_role("button").evaluate_all(
            "(all) => all.map((b) => b.ariaLabel ?? b.textContent)"
        )
        return {name.split()[0] for name in names}

    def test_a_user_gets_a_key_a_group_and_policies(self):
        self.sign_in(*self.key)
        self.open("#/iam/groups")
        self.change("Create group", {"Name": "dev"})
        self.follow("Users")
        self.fill_dialog("Create user", {"Name": HOSTILE})
        self.submit()
        expect(self.dialog.get_by_role("alert")).to_contain_text("letters")
        self.control("Name").fill("ci+a=b,c@d")
        self.save()
        self.follow("ci+a=b,c@d")
        self.change("Rename", {"Name": "ci"})
        self.press("Add key")
        key = self.control("Access key ID").input_value()
        client = RawS3(self.cluster.endpoint, key, self.take_secret("Secret key"))
        self.change("Add group", {"Group": "dev"})
        self.assertEqual(client.request("GET", "/").status, 403)
        self.follow("Groups", "dev")
        self.change("Add policy", {"Policy": "readonly (built in)"})
        self.assertEqual(client.request("GET", "/").status, 200)
        self.change("Remove ci")
        self.assertEqual(client.request("GET", "/").status, 403)
        self.change("Add member", {"User": "ci"})
        self.change("Remove readonly")

        self.follow("Users", "ci")
        self.change("Add inline policy", {"Name": "own", "Policy JSON": ODD_POLICY})
        expect(self.main.locator("pre")).to_have_text(ODD_POLICY)
        self.assert_sound()
        self.fill_dialog("Add inline policy", {"Name": "own", "Policy JSON": LISTING})
        self.submit()
        expect(self.dialog).to_contain_text("Another inline policy has this name")
        self.page.keyboard.press("Escape")
        self.change("Edit own", {"Policy JSON": LISTING})
        self.assertEqual(client.request("GET", "/").status, 200)
        self.press(f"Disable {key}")
        expect(self.row(key)).to_contain_text("Inactive")
        self.assertEqual(client.request("GET", "/").status, 403)
        for name in (key, "dev", "own"):
            self.change(f"Remove {name}")
        self.change("Delete user")
        expect(self.main).to_contain_text("No users")
        self.follow("Groups", "dev")
        self.change("Delete group")
        self.assertEqual(self.iam.list_groups()["Groups"], [])

    def test_an_administrator_edits_a_policy_and_a_role_of_another_account(self):
        self.sign_in(*create_user(self.root_iam, attach=["administrator"])["Key"])
        self.open("#/iam/policies")
        self.follow("readonly")
        expect(self.main.locator("pre")).to_contain_text("s3:Get*")
        self.assertEqual(self.buttons(), {"Copy"})
        self.main.get_by_role("combobox").select_option(self.account)
        self.fill_dialog("Create policy", {"Name": "reports", "Policy JSON": policy(allow("s3:Nothing"))})
        self.submit()
        self.expect_error("Policy JSON", "s3:Nothing")
        self.control("Policy JSON").fill(ODD_POLICY)
        self.save()
        expect(self.row("reports")).to_be_visible()
        self.assert_sound()
        self.follow("reports")
        self.change("Add version", {"Policy JSON": LISTING})
        self.assertEqual(self.iam.list_policies(Scope="Local")["Policies"][0]["DefaultVersionId"], "v2")
        self.press("Show v1")
        expect(self.dialog).to_contain_text(ODD_POLICY)
        self.page.keyboard.press("Escape")
        self.press("Use v1")
        expect(self.main.locator("pre")).to_have_text(ODD_POLICY)
        self.assert_sound()
        self.change("Remove v2")
        self.change("Delete policy")
        self.assertEqual(self.iam.list_policies(Scope="Local")["Policies"], [])

        self.follow("Roles")
        self.change(
            "Create role", {"Name": "deploy", "Trust policy JSON": trust("arn:aws:iam::dstorage:root")}
        )
        self.follow("deploy")
        self.change("Edit settings", {"Description": HOSTILE, "Longest session": "7200"})
        own = trust(f"arn:aws:iam::{self.account}:root")
        self.change("Edit trust policy", {"Policy JSON": own})
        expect(self.main).to_contain_text(HOSTILE)
        self.assert_sound()
        role = self.iam.get_role(RoleName="deploy")["Role"]
        self.assertEqual(
            (role["MaxSessionDuration"], role["AssumeRolePolicyDocument"]), (7200, json.loads(own))
        )
        self.change("Delete role")
        self.assertEqual(self.iam.list_roles()["Roles"], [])

    def test_a_provider_keeps_the_settings_that_a_dialog_does_not_show(self):
        url = self.cluster.endpoint + "/issuer"
        created = self.root_iam.create_open_id_connect_provider(Url=url, ClientIDList=["first"])
        arn = {"OpenIDConnectProviderArn": created["OpenIDConnectProviderArn"]}
        self.addCleanup(self.root_iam.delete_open_id_connect_provider, **arn)

        def settings(verb, **more):
            action = f"{verb}OpenIDConnectProviderSettings"
            return iam_call(self.cluster.endpoint, self.root_key, action, **arn, **more).findtext(
                ".//{*}Settings"
            )

        self.sign_in()
        self.open("#/iam/providers")
        self.follow(url.removeprefix("http://"))
        self.change("Add audience", {"Client ID": HOSTILE})
        self.change("Remove first")
        self.assertEqual(self.root_iam.get_open_id_connect_provider(**arn)["ClientIDList"], [HOSTILE])
        self.change("Edit policy claim", {"Claim": "policy"})
        self.change("Edit connection", {"JWKS URL": url + "/keys"})
        for value in ("old", HOSTILE):
            self.change("Add mapping", {"Value": value, "Policies": "readonly"})
        self.change(f"Edit groups = {HOSTILE}", {"Policies": "viewer  writeonly"})
        self.assert_sound()
        self.change("Remove groups = old")
        mapping = {"claim": "groups", "value": HOSTILE, "policies": ["viewer", "writeonly"], "groups": []}
        expected = {"policyClaim": "policy", "jwksUrl": url + "/keys", "mappings": [mapping]}
        self.assertEqual(json.loads(settings("Get")), expected)
        settings("Put", Settings="{}")
        self.fill_dialog("Edit policy claim")
        self.submit()
        expect(self.dialog).to_contain_text("changed elsewhere")

    def test_a_list_is_read_to_its_last_page(self):
        for name in "abc":
            self.iam.create_user(UserName=name)

        def small_pages(route):
            source = route.fetch().text()
            self.assertIn("MaxItems: 1000", source)
            route.fulfill(
                body=source.replace("MaxItems: 1000", "MaxItems: 2"), content_type="text/javascript"
            )

        self.page.route("**/pages/iam/api.js", small_pages)
        self.sign_in(*self.key)
        self.open("#/iam")
        expect(self.main.locator("tbody td:first-child")).to_have_text(["a", "b", "c"])

    def test_buttons_follow_admin_rights(self):
        routes = ["#/operations", "#/access/users", f"#/access/keys?user={self.account}", "#/iam/users"]
        expected = {
            "viewer": ["", "Limits", "", ""],
            "operator": ["Drain Start Finalize", "Limits", "", ""],
            "administrator": [
                "Drain Start Finalize",
                "Limits Create Disable Delete",
                "Create Change Disable Delete",
                "Create",
            ],
        }
        for name, pages in expected.items():
            user = create_user(self.root_iam, attach=[name])
            self.sign_in(*user["Key"])
            expect(self.page.locator(".account")).to_contain_text(user["UserName"])
            expect(self.page.get_by_role("region", name="Health")).to_be_visible()
            for route, words in zip(routes, pages, strict=True):
                # Other tests leave disabled accounts.
                self.assertEqual(self.buttons(route) - {"Enable"}, set(words.split()), (name, route))
            self.follow(user["UserName"])
            expect(self.row(user["Key"][0])).to_be_visible()
            self.assertEqual(self.buttons() != {"Copy"}, name == "administrator")
            self.sign_out()

    def test_areas_follow_rights_after_a_reload(self):
        user = create_user(self.root_iam, allow("admin:ListJoinTokens"))
        self.sign_in(*user["Key"])
        self.expect_areas("Buckets", "Access")
        self.assertEqual(self.buttons("#/access"), set())
        expect(self.main.get_by_role("navigation").get_by_role("link")).to_have_text(["Join tokens"])
        self.root_iam.delete_user_policy(UserName=user["UserName"], PolicyName="inline")
        self.page.reload()
        self.expect_areas("Buckets")

    def test_a_decision_is_explained_for_a_user_and_a_role(self):
        user = create_user(self.iam, attach=["readonly"])
        role = create_role(self.iam, trust(user["Arn"]))
        RawS3(self.cluster.endpoint, *self.key).request("PUT", f"/{self.account}")
        self.sign_in()
        self.open("#/access/explain")
        self.control("Account").fill(self.account)
        self.control("Resource").fill(f"{self.account}/{HOSTILE}")
        for caller, name, verdict in (
            ("role", role["RoleName"], "Denied"),
            ("iamUser", user["UserName"], "Allowed"),
        ):
            self.control("Caller").select_option(caller)
            self.control("Name").fill(name)
            self.press("Explain")
            expect(self.main.get_by_role("status").locator("strong")).to_have_text(verdict)
        expect(self.main.get_by_role("status")).to_contain_text("policy readonly")
        self.assert_sound()
