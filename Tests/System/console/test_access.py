"""The console's users, access keys and join tokens, checked through the admin API and the CLI."""

import json

from playwright.sync_api import expect

from console_case import FormCase
from raw_s3 import RawS3


class AccessTests(FormCase):
    def setUp(self):
        super().setUp()
        self.sign_in()

    def control(self, label):
        return self.dialog.get_by_label(label, exact=True)

    def listed(self, kind, field, value):
        return next((item for item in self.admin("GET", f"/{kind}")[kind] if item[field] == value), None)

    def test_a_user_is_created_disabled_deleted_and_its_name_reused(self):
        name = "carol+ci@team"
        self.open("#/access")
        self.press("Create account")
        self.control("Name").fill("no spaces")
        self.submit()
        self.expect_error("Name", "The name of a user")
        self.control("Name").fill(name)
        self.control("E-mail address").fill("nonsense")
        self.submit()
        self.expect_error("E-mail address", "local@domain")
        self.control("E-mail address").fill("carol@example.org")
        self.save()
        expect(self.row(name)).to_contain_text("carol@example.org")
        self.assert_accessible()
        self.assert_fits_phone()

        self.press(f"Disable {name}")
        self.save()
        self.assertFalse(self.listed("users", "name", name)["isEnabled"])
        self.press(f"Enable {name}")
        expect(self.row(name)).to_contain_text("Active")
        self.press(f"Delete {name}")
        self.dialog.get_by_role("textbox").fill(name)
        self.save()
        self.assertIsNone(self.listed("users", "name", name))

        self.press("Create account")
        self.control("Name").fill(name)
        self.submit()
        self.expect_error("Name", "A deleted account")
        self.control("Reuse the name").check()
        self.save()
        self.assertTrue(self.listed("users", "name", name)["isEnabled"])

    def test_a_key_is_shown_once_and_can_be_ended(self):
        label = "<img src=x onerror=alert(1)>"
        self.open("#/access/keys")
        self.press("Create key")
        self.control("Label").fill(label)
        self.control("Expires").select_option("days")
        self.control("How many").fill("2")
        self.submit()
        key = self.control("Access key ID").input_value()
        self.assert_accessible()
        client = RawS3(self.cluster.endpoint, key, self.take_secret("Secret key"))
        self.assertEqual(client.request("GET", "/").status, 200)
        expect(self.row(key)).to_contain_text(label)
        stored = self.listed("keys", "id", key)
        self.assertEqual(round((stored["expiresMilliseconds"] - stored["createdMilliseconds"]) / 86_400_000), 2)
        self.assert_accessible()
        self.assert_fits_phone()

        self.press(f"Change expiry {key}")
        self.control("Expires").select_option("years")
        self.control("How many").fill("101")
        self.submit()
        self.expect_error("How many", "100 years")
        self.control("Expires").select_option("never")
        self.save()
        self.assertNotIn("expiresMilliseconds", self.listed("keys", "id", key))
        self.press(f"Disable {key}")
        self.save()
        self.assertEqual(client.request("GET", "/").status, 403)
        self.press(f"Enable {key}")
        expect(self.row(key)).to_contain_text("Active")
        self.assertEqual(client.request("GET", "/").status, 200)
        self.press(f"Delete {key}")
        self.save()
        self.assertIsNone(self.listed("keys", "id", key))

    def test_a_restricted_key_has_the_policy_that_the_cli_gives(self):
        bucket = self.bucket()
        self.open("#/access/keys")
        for scope, prefix, flags in [("read", "a*$?/", ["--prefix", "a*$?/", "--read-only"]), ("write", "", [])]:
            self.press("Create key")
            self.control("Permissions").select_option(scope)
            self.submit()
            self.expect_error("Bucket", "3 to 63")
            self.control("Bucket").fill(bucket)
            self.control("Prefix").fill(prefix)
            self.submit()
            key = self.control("Access key ID").input_value()
            self.take_secret("Secret key")
            self.cluster.dstnode("key", "create", "--label", f"cli-{scope}", "--bucket", bucket, *flags)
            ids = [key, self.listed("keys", "label", f"cli-{scope}")["id"]]
            ours, theirs = (json.loads(self.admin("GET", f"/keys/{each}/policy")["policy"]) for each in ids)
            self.assertEqual(ours, theirs)

    def test_a_key_gets_a_user_and_a_policy_of_its_own(self):
        self.admin("POST", "/users", {"name": "dave"})
        self.open("#/access/users")
        self.press("Create a key for dave")
        self.control("Permissions").select_option("custom")
        self.submit()
        self.expect_error("Policy JSON", "Enter a policy")
        policy = '{"Statement":\n {"Effect": "Allow", "Action": "s3:%s", "Resource": "*"}}'
        self.control("Policy JSON").fill(policy % "Nothing")
        self.submit()
        self.expect_error("Policy JSON", "line 2, .*s3:Nothing")
        self.control("Policy JSON").fill(policy % "GetObject")
        self.submit()
        key = self.control("Access key ID").input_value()
        self.take_secret("Secret key")
        self.page.get_by_role("link", name="1 key of dave").click()
        self.press(f"Restricted: policy of {key}")
        self.assertEqual(self.dialog.locator("pre").text_content(), policy % "GetObject")

    def test_a_join_token_is_shown_once_and_revoked(self):
        self.open("#/access/tokens")
        self.press("Create token")
        self.control("Label").fill("edge\u202e")
        self.submit()
        self.expect_error("Label", "control characters")
        self.control("Label").fill("edge")
        self.control("Admits").select_option("gateway")
        self.submit()
        token = self.take_secret("Join token")
        stored = self.listed("tokens", "label", "edge")
        self.assertIn(stored["id"], token)
        self.assertEqual(stored["role"], "gateway")
        self.press(f"Revoke {stored['id']}")
        self.save()
        expect(self.row("edge")).to_contain_text("Revoked")
        self.assertEqual(self.listed("tokens", "label", "edge")["state"], "revoked")
        self.assert_accessible()

    def test_the_limits_of_an_account_are_set_and_removed(self):
        self.admin("POST", "/users", {"name": "noisy"})
        self.open("#/access/users")
        self.press("Limits of noisy")
        expect(self.dialog).to_contain_text("0 B used")
        values = {"Stored size": "2", "Requests per second": "500", "Transfer per second": "8"}
        for label, value in values.items():
            self.control(label).fill(value)
        self.control("Transfer per second: unit").select_option(label="B")
        self.submit()
        expect(self.dialog.get_by_role("alert")).to_be_visible()
        self.control("Transfer per second: unit").select_option(label="MiB")
        self.assert_accessible()
        self.save()
        expect(self.row("noisy")).to_contain_text("Limited")
        expected = {"bytes": 2 << 30, "requestsPerSecond": 500, "bytesPerSecond": 8 << 20}
        self.assertEqual(self.listed("users", "name", "noisy")["limits"], expected)
        self.press("Limits of noisy")
        for label, value in values.items():
            expect(self.control(label)).to_have_value(value)
            self.control(label).clear()
        self.save()
        self.assertEqual(self.listed("users", "name", "noisy")["limits"], {})

    def test_a_long_list_has_pages_and_a_filter(self):
        users = [{"name": f"user-{n:03}", "isEnabled": True, "keyCount": 0, "bucketCount": 0} for n in range(51)]
        self.page.route("**/-/admin/v1/users", lambda route: route.fulfill(json={"users": users}))
        names = self.page.locator("tbody td:first-child")
        self.open("#/access/users")
        expect(names).to_have_count(50)
        self.press("Next")
        expect(names).to_have_text(["user-050"])
        self.page.get_by_label("Filter accounts").fill("USER-007")
        expect(names).to_have_text(["user-007"])
