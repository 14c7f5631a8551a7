"""The console's list of buckets and a bucket's settings, checked through S3 and the admin API."""

import datetime
import json
import re

from playwright.sync_api import expect

from console_case import FormCase

ALL_USERS = "http://acs.amazonaws.com/groups/global/AllUsers"
CORS_RULE = "<AllowedOrigin>*</AllowedOrigin><AllowedMethod>GET</AllowedMethod>"


class BucketsTests(FormCase):
    def settings(self, bucket, section="general"):
        self.open(f"#/buckets/{bucket}/settings/{section}")

    def expect_text(self, text):
        expect(self.page.get_by_text(text).first).to_be_visible()

    def pretend(self, bucket, resource, document):
        """Plays a newer gateway that knows more elements. Returns the bodies that are put."""
        bodies = []

        def respond(route):
            if route.request.method == "PUT":
                bodies.append(route.request.post_data)
            route.fulfill(body=document if route.request.method == "GET" else "")

        self.page.route(re.compile(rf"/{bucket}\?{resource}=?$"), respond)
        return bodies

    def test_a_bucket_is_created_filled_limited_and_deleted(self):
        self.bucket("taken-name")
        self.sign_in()
        self.open("#/buckets")
        self.press("Create bucket")
        self.control("Versioning").check()
        for name, error in [("Photos", "^Use 3 to 63"), ("a..b", "cannot be"), ("taken-name", "already exists")]:
            self.control("Name").fill(name)
            self.submit()
            self.expect_error("Name", error)
        self.assertNotIn("Status", self.s3.get_bucket_versioning(Bucket="taken-name"))
        self.control("Name").fill("short-lived")
        self.save()
        self.assertEqual(self.s3.get_bucket_versioning(Bucket="short-lived")["Status"], "Enabled")

        version = self.s3.put_object(Bucket="short-lived", Key="a", Body=bytes(2048))["VersionId"]
        self.admin("PUT", "/buckets/short-lived/quota", {"bytes": 2**30 + 1})
        self.settings("short-lived")
        expect(self.page.get_by_role("group", name="Size")).to_contain_text("2 KiB")
        self.control("Object limit").fill("-1")
        self.press("Save quota")
        self.expect_error("Object limit", "0")
        self.control("Object limit").fill("1")
        self.press("Save quota")
        self.expect_text("The quota is reached")
        self.assertEqual(self.admin("GET", "/buckets/short-lived")["quota"], {"bytes": 2**30 + 1, "objects": 1})
        self.assert_accessible()
        self.assert_fits_phone()
        self.control("Size limit").fill("")
        self.control("Object limit").fill("")
        self.press("Save quota")
        expect(self.page.get_by_text("The quota is reached")).to_have_count(0)
        self.assertEqual(self.admin("GET", "/buckets/short-lived")["quota"], {})

        self.press("Delete bucket")
        self.dialog.get_by_role("textbox").fill("short-lived")
        self.submit()
        expect(self.dialog).to_contain_text("not empty")
        self.s3.delete_object(Bucket="short-lived", Key="a", VersionId=version)
        self.save()
        expect(self.page.get_by_role("heading", name="Buckets")).to_be_visible()
        self.assertNotIn("short-lived", [bucket["Name"] for bucket in self.s3.list_buckets()["Buckets"]])

    def test_versioning_and_lock_are_enabled(self):
        bucket = self.bucket()
        self.sign_in()
        self.settings(bucket)
        for action, status in [("Enable", "Enabled"), ("Suspend", "Suspended"), ("Enable", "Enabled")]:
            self.press(f"{action} versioning")
            self.save()
            self.assertEqual(self.s3.get_bucket_versioning(Bucket=bucket)["Status"], status)
        self.press("Enable object lock")
        self.dialog.get_by_role("textbox").fill(bucket)
        self.save()
        self.expect_text("Object lock keeps versioning enabled")
        self.control("Default retention").select_option("COMPLIANCE")
        self.control("Unit").select_option("Years")
        self.control("Period").fill("101")
        self.press("Save retention")
        self.expect_error("Period", "100")
        self.control("Period").fill("2")
        self.press("Save retention")
        expect(self.dialog).to_contain_text("Not even the root key")
        self.dialog.get_by_role("textbox").fill(bucket)
        self.save()
        rule = self.s3.get_object_lock_configuration(Bucket=bucket)["ObjectLockConfiguration"]["Rule"]
        self.assertEqual(rule, {"DefaultRetention": {"Mode": "COMPLIANCE", "Years": 2}})

    def test_lifecycle_rules_survive_editing(self):
        bucket = self.bucket()
        conditions = {"Prefix": " a&<b>/", "Tags": [{"Key": "k", "Value": ""}], "ObjectSizeGreaterThan": 1025}
        rules = [
            {"ID": "old", "Status": "Disabled", "Prefix": "", "Expiration": {"ExpiredObjectDeleteMarker": True}},
            {
                "ID": "<img src=x>",
                "Status": "Enabled",
                "Filter": {"And": conditions},
                "Expiration": {"Date": datetime.datetime(2099, 1, 31, tzinfo=datetime.UTC)},
                "NoncurrentVersionExpiration": {"NoncurrentDays": 7, "NewerNoncurrentVersions": 3},
            },
            {"ID": "lines", "Status": "Enabled", "Filter": {"Prefix": "a\nb"}, "Expiration": {"Days": 1}},
        ]

        def put():
            self.s3.put_bucket_lifecycle_configuration(Bucket=bucket, LifecycleConfiguration={"Rules": rules})

        def stored():
            return self.s3.get_bucket_lifecycle_configuration(Bucket=bucket)["Rules"]

        put()
        self.sign_in()
        self.settings(bucket, "lifecycle")
        for rule, label in zip(rules, ["Prefix", "Prefix", "Rule XML"], strict=True):
            self.press(f"Edit {rule['ID']}")
            expect(self.control(label)).to_be_visible()
            self.save()
            self.assertEqual(stored(), rules)

        self.press("Add rule")
        self.control("Name").fill("old")
        self.submit()
        self.expect_error("Name", "Another rule")
        self.control("Name").fill("new")
        self.submit()
        self.expect_error("Current versions", "at least one action")
        self.control("Current versions").select_option("Days")
        self.control("Days after writing").fill("30")
        self.control("Prefix").fill("logs/")
        self.dialog.get_by_role("button", name="Add tag").click()
        self.control("Tag key").fill("tier")
        expect(self.dialog).to_contain_text("Expire current versions after 30 days")
        self.control("Abort uploads after (days)").fill("2")
        self.submit()
        self.expect_error("Abort uploads after (days)", "cannot be combined")
        self.assert_accessible()
        self.control("Abort uploads after (days)").fill("")
        # Another client changes a rule while the dialog is open.
        rules[0]["Status"] = "Enabled"
        put()
        self.save()
        added = {"And": {"Prefix": "logs/", "Tags": [{"Key": "tier", "Value": ""}]}}
        self.assertEqual(
            stored(), [*rules, {"ID": "new", "Status": "Enabled", "Filter": added, "Expiration": {"Days": 30}}]
        )

        self.press("Delete new")
        put()
        self.submit()
        expect(self.dialog).to_contain_text("changed elsewhere")
        self.assertEqual(stored(), rules)

    def test_cors_rules_are_added_edited_and_deleted(self):
        bucket = self.bucket()
        self.sign_in()
        self.settings(bucket, "cors")
        self.press("Add rule")
        self.control("Allowed origins").fill("https://app.example.com/")
        self.submit()
        self.expect_error("Allowed origins", "would never match")
        self.control("Allowed origins").fill("https://app.example.com\nhttps://*.example.org")
        self.control("GET").uncheck()
        self.submit()
        expect(self.dialog).to_contain_text("Choose at least one method")
        self.control("PUT").check()
        self.control("Exposed response headers").fill("ETag")
        self.control("Preflight cache in seconds").fill("0")
        self.save()
        self.press("Edit Rule 1")
        self.control("GET").check()
        self.save()
        expected = {
            "AllowedOrigins": ["https://app.example.com", "https://*.example.org"],
            "AllowedMethods": ["PUT", "GET"],
            "ExposeHeaders": ["ETag"],
            "MaxAgeSeconds": 0,
        }
        self.assertEqual(self.s3.get_bucket_cors(Bucket=bucket)["CORSRules"], [expected])
        self.expect_text("PUT, GET")
        self.press("Delete Rule 1")
        self.save()
        self.expect_text("No CORS rules")

    def test_unknown_parts_of_a_configuration_are_kept(self):
        bucket = self.bucket()
        future = f'<CORSRule>{CORS_RULE}<Future kind="a&quot;b"><Inner>x</Inner></Future></CORSRule>'
        document = f"<CORSConfiguration>{future}<Extra>1</Extra><CORSRule>{CORS_RULE}</CORSRule></CORSConfiguration>"
        rules = self.pretend(bucket, "cors", document)
        root = "PublicAccessBlockConfiguration"
        blocks = self.pretend(bucket, "publicAccessBlock", f"<{root}><Future>true</Future></{root}>")
        lock = "<ObjectLockEnabled>Enabled</ObjectLockEnabled><Future>1</Future>"
        self.pretend(bucket, "object-lock", f"<ObjectLockConfiguration>{lock}</ObjectLockConfiguration>")
        self.sign_in()
        self.settings(bucket, "cors")
        self.expect_text("Also has: Future, Inner")
        for name, label in [("Edit Rule 1", "Rule XML"), ("Edit Rule 2", "Allowed origins")]:
            self.press(name)
            expect(self.control(label)).to_be_visible()
            self.save()
        self.assertEqual(rules, [document, document])

        self.settings(bucket, "policy")
        self.press("Save block")
        self.expect_text("Saved the public access block")
        self.assertIn("<Future>true</Future>", blocks[0])
        repeated = '{"Statement": [], "Statement": []}'
        self.control("Policy JSON").fill(repeated)
        self.press("Add a grant")
        self.expect_error("Policy JSON", "repeats a name")
        expect(self.control("Policy JSON")).to_have_value(repeated)

        self.settings(bucket)
        self.expect_text("This configuration cannot be edited here")

    def test_a_public_policy_marks_the_bucket(self):
        bucket = self.bucket()
        heading = self.page.get_by_role("heading", level=1)
        self.sign_in()
        self.settings(bucket, "policy")
        self.expect_text("This bucket is not public")
        deny = {"Effect": "Deny", "Principal": "*", "Action": "s3:Get", "Resource": f"arn:aws:s3:::{bucket}/x"}
        self.control("Policy JSON").fill(json.dumps({"Id": "kept", "Statement": deny}, indent=1))
        self.press("Save policy")
        self.expect_error("Policy JSON", "line 6, .*s3:Get")
        selected = self.control("Policy JSON").evaluate("(e) => e.value.slice(e.selectionStart, e.selectionEnd)")
        self.assertEqual(selected.strip(), '"Action": "s3:Get",')

        deny["Action"] = "s3:GetObject"
        self.control("Policy JSON").fill(json.dumps({"Id": "kept", "Statement": deny}))
        for grant in ["public", "write"]:
            self.press("Add a grant")
            self.control("Grant").select_option(grant)
            if grant == "write":
                self.control("Account").fill("dstorage")
            self.control("Prefix").fill(f"{grant}/")
            self.save()
        self.press("Save policy")
        expect(heading.get_by_text("Public", exact=True)).to_be_visible()
        self.expect_text("This bucket is public")
        policy = json.loads(self.s3.get_bucket_policy(Bucket=bucket)["Policy"])
        public = {**deny, "Effect": "Allow", "Action": ["s3:GetObject"]}
        public["Resource"] = f"arn:aws:s3:::{bucket}/public/*"
        self.assertEqual((policy["Id"], policy["Statement"][:2]), ("kept", [deny, public]))
        self.assert_accessible()
        self.assert_fits_phone()

        self.control("Disable a public policy").check()
        self.control("Ignore public ACLs").check()
        self.press("Save block")
        expect(heading).to_contain_text("Public, blocked")
        self.press("Delete policy")
        self.save()
        self.expect_text("This bucket is not public")

    def test_a_public_acl_marks_the_bucket_in_the_list(self):
        bucket = self.bucket()
        self.bucket(f"{bucket}-not")
        self.s3.put_bucket_acl(Bucket=bucket, GrantRead=f'uri="{ALL_USERS}"', GrantFullControl='id="dstorage"')
        self.sign_in()
        self.open("#/buckets")
        self.control("Filter buckets").fill(bucket)
        expect(self.page.locator("tbody td:nth-child(2)")).to_have_text(["Public", "Not public"])
        self.assert_accessible()
        self.assert_fits_phone()
        self.settings(bucket, "policy")
        self.press("Remove public grants")
        self.save()
        self.expect_text("This bucket is not public")
        grants = self.s3.get_bucket_acl(Bucket=bucket)["Grants"]
        self.assertEqual([(g["Grantee"]["ID"], g["Permission"]) for g in grants], [("dstorage", "FULL_CONTROL")])

    def test_other_keys_see_what_they_may_do(self):
        others = self.bucket()
        self.admin("POST", "/users", {"name": "bucket-owner"})
        full = self.admin("POST", "/users/bucket-owner/keys", {"label": ""})
        self.sign_in(full["id"], full["secret"])
        self.expect_text("No buckets yet")
        self.press("Create bucket")
        self.control("Name").fill(others)
        self.submit()
        self.expect_error("Name", "Choose another name")
        self.control("Name").fill("owned-by-a-user")
        self.control("Object lock").check()
        self.save()
        self.assertTrue(self.admin("GET", "/buckets/owned-by-a-user")["hasObjectLock"])
        self.open("#/buckets")
        expect(self.page.locator("tbody td:first-child")).to_have_text(["owned-by-a-user"])
        self.page.get_by_role("button", name="Sign out").click()

        allow = {"Effect": "Allow", "Action": ["s3:ListBucket", "s3:GetBucketVersioning"], "Resource": "*"}
        narrow = self.admin("POST", "/users/dstorage/keys", {"label": "", "policy": json.dumps({"Statement": allow})})
        self.sign_in(narrow["id"], narrow["secret"])
        self.press("Open by name")
        self.control("Bucket").last.fill(others)
        self.save()
        self.page.get_by_role("link", name="Settings").click()
        expect(self.page.get_by_role("heading", level=2)).to_have_text(["Versioning"])
        self.press("Show them")
        self.expect_text("This key may not read this setting")
        self.press("Enable versioning")
        self.submit()
        expect(self.dialog).to_contain_text("Ask an administrator")
