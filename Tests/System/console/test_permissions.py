"""The console offers a key only what the gateway allows it."""

import json
import re
from pathlib import Path

import boto3
from playwright.sync_api import expect

from console_case import FormCase

NAMES = "(buttons) => buttons.map((button) => button.ariaLabel ?? button.textContent)"
ALWAYS = re.compile("Refresh|Show them|Sort by .*|Size of .*|Folder size")
FULL_FOLDER = ("New folder", "Upload folder", "Upload files", "Download folder", "Download a", "Share a", "Delete a")


def allow(actions, resource="*", **fields):
    return {"Effect": "Allow", "Action": [f"s3:{name}" for name in actions.split()], "Resource": resource, **fields}


class Permissions(FormCase):
    def setUp(self):
        super().setUp()
        self.name = self.bucket()
        self.arn = f"arn:aws:s3:::{self.name}"
        self.main = self.page.get_by_role("main")
        self.s3.put_bucket_versioning(Bucket=self.name, VersioningConfiguration={"Status": "Enabled"})
        self.versions = [
            self.s3.put_object(Bucket=self.name, Key=key, Body=b"text")["VersionId"]
            for key in ("team/a", "team/a", "top")
        ]

    def sign_in_with(self, *statements):
        key = self.admin("POST", "/users/dstorage/keys", {"label": "", "policy": json.dumps({"Statement": statements})})
        self.sign_in(key["id"], key["secret"])

    def sign_in_to_bucket(self, *options):
        key = json.loads(self.cluster.dstnode("key", "create", "--bucket", self.name, *options, "--json").stdout)
        self.sign_in(key["id"], key["secret"])

    def assert_buttons(self, route, *names):
        """The loaded page has exactly these, beside those that only list and the switch for denied actions."""
        self.open(f"#/buckets/{self.name}/{route}" if route else "#/buckets")
        expect(self.main.get_by_role("heading", level=1)).to_be_visible()
        expect(self.main.locator(".loading")).to_have_count(0)
        found = self.main.get_by_role("button").evaluate_all(NAMES)
        self.assertCountEqual({name for name in found if not ALWAYS.fullmatch(name)}, names)

    def test_read_only_key(self):
        self.sign_in_to_bucket("--read-only")
        self.assert_buttons("", "Open by name")
        self.assert_buttons("objects", "Download folder", "Download team/", "Download top", "Share top")
        expect(self.page.locator(".drop-zone")).to_have_count(0)
        self.control("Select all on this page").check()
        expect(self.page.locator(".folder-footer").get_by_role("button")).to_have_text(["Download selected"])
        self.assert_accessible()
        self.assert_fits_phone()
        downloads = [f"Download version {version}" for version in self.versions[:2]]
        self.assert_buttons("objects?key=team/a", "Download", "Share", *downloads)
        self.assert_buttons("settings")
        expect(self.page.get_by_role("navigation", name="Settings").get_by_role("link")).to_have_text(["General"])
        self.assert_buttons("settings/policy")
        expect(self.main).to_contain_text("This key may not read these settings")

    def test_key_for_a_prefix(self):
        self.sign_in_to_bucket("--prefix", "team/")
        self.assert_buttons("", "Open by name", "Open a bucket")
        self.assert_buttons("objects")
        self.assert_buttons("objects?prefix=team/", *FULL_FOLDER)

    def test_user_under_a_bucket_policy(self):
        self.admin("POST", "/users", {"name": "visitor"})
        key = self.admin("POST", "/users/visitor/keys", {"label": ""})
        statements = [
            allow("ListBucket", self.arn, Principal={"AWS": "visitor"}),
            allow("GetObject DeleteObject", f"{self.arn}/team/*", Principal={"AWS": "visitor"}),
        ]
        self.s3.put_bucket_policy(Bucket=self.name, Policy=json.dumps({"Statement": statements}))
        self.sign_in(key["id"], key["secret"])
        self.assert_buttons("", "Open by name", "Create bucket")
        self.assert_buttons("objects", "Download team/", "Delete team/")
        expect(self.control("Show deleted")).to_be_hidden()
        self.assert_buttons("objects?key=team/a", "Download", "Share", "Delete")
        expect(self.main.get_by_role("heading", level=2)).to_have_text(["Preview", "Details", "Metadata"])
        expect(self.page.get_by_role("navigation", name="Bucket").get_by_role("link")).to_have_text(["Objects"])

    def test_settings_that_can_only_be_read(self):
        rule = {"AllowedOrigins": ["*"], "AllowedMethods": ["GET"]}
        self.s3.put_bucket_cors(Bucket=self.name, CORSConfiguration={"CORSRules": [rule]})
        policy = json.dumps({"Statement": allow("ListBucket", self.arn, Principal={"AWS": "dstorage"})})
        self.s3.put_bucket_policy(Bucket=self.name, Policy=policy)
        self.sign_in_with(allow("Get* PutLifecycleConfiguration CreateBucket"))
        self.press("Create bucket")
        expect(self.dialog.locator("input")).to_have_count(1)
        self.assert_buttons("settings/lifecycle", "Add rule")
        self.assert_buttons("settings/cors")
        self.assert_buttons("settings/policy")
        expect(self.control("Policy JSON")).to_have_value(policy)
        expect(self.control("Policy JSON")).not_to_be_editable()
        expect(self.control("Ignore public ACLs")).to_be_disabled()

    def test_permission_for_certain_names(self):
        self.sign_in_with(allow("ListBucket"), allow("PutObject", f"{self.arn}/2*"))
        self.assert_buttons("objects")
        self.press("Show them")
        self.press("New folder")
        self.control("Name").fill("2026")
        self.save()
        self.assertEqual(self.s3.head_object(Bucket=self.name, Key="2026/")["ContentLength"], 0)
        self.press("Hide them")
        self.assert_buttons("objects")

    def test_gateway_without_the_route(self):
        denial = "<Error><Code>AccessDenied</Code><Message>The admin API takes the root key only.</Message></Error>"
        self.page.route("**/v1/permissions", lambda route: route.fulfill(status=403, body=denial))
        self.sign_in_to_bucket("--read-only")
        self.assert_buttons("objects?prefix=team/", *FULL_FOLDER)

    def test_temporary_credentials(self):
        parent = self.admin("POST", "/keys", {"label": ""})
        session = boto3.Session(parent["id"], parent["secret"], region_name="us-east-1")
        issued = session.client("sts", endpoint_url=self.cluster.endpoint).assume_role(
            RoleArn="arn:aws:iam::dstorage:role/any", RoleSessionName="console",
            Policy=json.dumps({"Statement": allow("ListBucket GetObject")}))["Credentials"]
        self.open("#/buckets")
        self.control("Session token").fill("wrong")
        self.submit_key(issued["AccessKeyId"], issued["SecretAccessKey"])
        self.expect_error("Session token", "does not belong to the key")
        self.control("Session token").fill(issued["SessionToken"])
        self.sign_in(issued["AccessKeyId"], issued["SecretAccessKey"])
        self.assert_buttons("objects", "Download folder", "Download team/", "Download top", "Share top")
        with self.page.expect_download() as started:
            self.press("Download top")
        self.assertEqual(Path(started.value.path()).read_bytes(), b"text")

        def reword(route):
            response = route.fetch()
            route.fulfill(response=response, body=re.sub("<Message>[^<]*", "<Message>Other words.", response.text()))

        self.page.route(lambda url: "list-type" in url, reword)
        self.admin("POST", f"/keys/{parent['id']}/disable")
        self.press("Refresh")
        expect(self.page.get_by_role("alert")).to_contain_text("Your access key is no longer valid")
