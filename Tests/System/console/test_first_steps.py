"""From a new key to its bucket: client settings, policy templates, and whose bucket it is."""

import ast
import json
import os
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

from playwright.sync_api import expect

from cluster import plain_environment, s3_client
from console_case import CONSOLE, FormCase
from objects_case import refuse


class FirstSteps(FormCase):
    def setUp(self):
        super().setUp()
        self.name = self.bucket()
        self.main = self.page.get_by_role("main")
        self.home = Path(self.enterContext(tempfile.TemporaryDirectory()))

    def settings(self, client):
        self.control("Settings for").select_option(label=client)
        return self.control("Client settings").text_content()

    def shell(self, script, **variables):
        environment = {**plain_environment(), "HOME": str(self.home), "AWS_EC2_METADATA_DISABLED": "true", **variables}
        done = subprocess.run(
            ["sh", "-ec", script],
            env=environment,
            cwd=self.home,
            capture_output=True,
            text=True,
            timeout=120,
            check=False,
        )
        self.assertEqual(done.returncode, 0, done.stderr)
        return done.stdout

    def create_bucket_key(self, prefix=""):
        self.sign_in()
        self.open("#/access/keys")
        self.fill_dialog(
            "Create key", {"Permissions": "Read and write in one bucket", "Bucket": self.name, "Prefix": prefix}
        )
        self.submit()
        expect(self.control("Endpoint")).to_have_value(self.cluster.endpoint)

    def test_the_settings_of_a_new_key_work_as_shown(self):
        self.create_bucket_key()
        self.assert_accessible()
        (self.home / "file").write_text("hello")
        # Without the endpoint, a client would turn to AWS.
        (self.home / "put.py").write_text(
            f"import os\nassert s3.meta.endpoint_url == {self.cluster.endpoint!r}\n"
            f"s3.upload_file('file', {self.name!r}, os.environ['KEY'])\n"
        )
        (self.home / "plain.py").write_text("import boto3\ns3 = boto3.client('s3')\n")
        python = f'{sys.executable} -c "$(cat plain.py put.py)"'
        mc = os.environ.get("MINIO_CLIENT", "mc")
        # For each key: the program, the label, and the script, in which `settings` is the shown text.
        clients = {
            "shell": ("sh", "Environment variables", f". ./settings; {python}"),
            "file": ("sh", "Env file for Docker", f"env $(cat settings) {python}"),
            "aws": ("sh", "AWS CLI", f"AWS_CONFIG_FILE=settings AWS_PROFILE=dstorage {python}"),
            "boto3": ("sh", "Python (boto3)", f"cat settings put.py | {sys.executable}"),
            "rclone": ("rclone", "rclone", f"rclone --config settings copyto file dstorage:{self.name}/rclone"),
            "s3cmd": ("s3cmd", "s3cmd", f"s3cmd -c settings put file s3://{self.name}/s3cmd"),
            "mc": (
                mc,
                "MinIO Client (mc)",
                f'mc() {{ command {mc} "$@"; }}; . ./settings; mc cp file dstorage/{self.name}/mc',
            ),
        }
        for key, (program, label, script) in clients.items():
            with self.subTest(key):
                if not shutil.which(program):
                    self.skipTest(f"{program} is not installed")
                text = self.settings(label)
                self.assertIn(self.cluster.endpoint.removeprefix("http://"), text)
                (self.home / "settings").write_text(text)
                self.shell(script, KEY=key)
                self.assertEqual(self.s3.get_object(Bucket=self.name, Key=key)["Body"].read(), b"hello")
        self.take_secret("Secret key")

    def test_settings_quote_their_values(self):
        odd = "-a'b\"c $(touch ran) `x` \\ ~;ü"
        self.open("#/")
        texts = self.page.evaluate(
            f"""async (to) => {{
                const {{CLIENTS}} = await import('{CONSOLE}pages/access/client-settings.js');
                return Object.fromEntries(Object.keys(CLIENTS).map((id) => [id, CLIENTS[id].lines(to).join('\\n')]));
            }}""",
            {"endpoint": "http://[::1]:9000", "region": "r", "id": "~id", "secret": odd},
        )
        printed = self.shell(texts["shell"] + '\nprintf "%s\\n" "$AWS_ACCESS_KEY_ID" "$AWS_SECRET_ACCESS_KEY"')
        self.assertEqual(printed.splitlines(), ["~id", odd])
        printed = self.shell('mc() { printf "%s\\n" "$@"; }\n' + texts["mc"])
        self.assertEqual(printed.splitlines()[-3:], ["http://[::1]:9000", "~id", odd])
        self.assertIn(
            odd, [node.value for node in ast.walk(ast.parse(texts["boto3"])) if isinstance(node, ast.Constant)]
        )

    def test_a_key_for_one_bucket_finds_it(self):
        self.bucket("not-for-this-key")
        key = json.loads(self.cluster.dstnode("key", "create", "--bucket", self.name, "--json").stdout)
        self.sign_in(key["id"], key["secret"])
        expect(self.page.locator(".bucket-name")).to_have_text([self.name])
        self.assert_accessible()
        self.page.get_by_role("link", name=self.name, exact=True).click()
        expect(self.main).to_contain_text("This folder is empty")
        self.page.route("**/accountinfo", lambda route: refuse(route, 503, "ServiceUnavailable"))
        self.open("#/buckets")
        expect(self.main.get_by_role("alert")).to_contain_text("Refused by the test")

    def test_a_key_for_a_prefix_gets_a_link_to_its_folder(self):
        self.s3.put_object(Bucket=self.name, Key="a b/file", Body=b"x")
        self.create_bucket_key("a b/")
        link, key = (self.control(label).input_value() for label in ("Console link", "Access key ID"))
        secret = self.take_secret("Secret key")
        self.sign_out()
        self.page.goto(link)
        self.sign_in(key, secret)
        expect(self.page.locator(".entry a")).to_have_text(["file"])

    def test_an_iam_user_gets_a_policy_from_templates_and_a_key_with_settings(self):
        other, inbox = self.bucket("read-by-a-template"), self.bucket("written-by-a-template")
        self.sign_in()
        self.open("#/iam/users")
        self.change("Create user", {"Name": "templated"})
        self.page.get_by_role("link", name="templated", exact=True).click()
        self.fill_dialog("Add inline policy", {"Name": "own", "Policy JSON": "{broken"})
        template = self.dialog.get_by_role("button", name="Add from a template")
        template.click()
        self.expect_error("Policy JSON", "not valid JSON")
        self.control("Policy JSON").fill("")
        for kind, bucket, prefix in (("write", self.name, "team/"), ("read", other, ""), ("upload", inbox, "")):
            template.click()
            self.control("Template").select_option(kind)
            self.control("Bucket").fill(bucket)
            self.control("Prefix").fill(prefix)
            self.dialog.get_by_role("button", name="Add to the text").click()
            expect(self.dialog).to_have_count(1)
        self.assert_accessible()
        self.save()
        self.press("Add key")
        key = self.control("Access key ID").input_value()
        shown = self.settings("rclone")
        secret = self.take_secret("Secret key")
        self.assertIn(f"access_key_id = {key}\nsecret_access_key = {secret}\n", shown)

        client = s3_client(self.cluster.endpoint, key, secret)
        client.put_object(Bucket=self.name, Key="team/a", Body=b"x")
        client.put_object(Bucket=inbox, Key="a", Body=b"x")
        client.list_objects_v2(Bucket=other)
        for call, bucket in ((client.put_object, self.name), (client.put_object, other), (client.get_object, inbox)):
            with self.assertRaisesRegex(client.exceptions.ClientError, "AccessDenied"):
                call(Bucket=bucket, Key="a")
        self.sign_out()
        self.sign_in(key, secret)
        expect(self.page.locator(".bucket-name")).to_have_text([other, inbox, f"{self.name}/team/"])
        self.page.get_by_role("link", name=f"{self.name}/team/").click()
        expect(self.page.locator(".entry a")).to_have_text(["a"])

    def test_the_root_key_is_told_whose_bucket_it_is(self):
        self.admin("POST", "/users", {"name": "tenant"})
        key = self.admin("POST", "/users/tenant/keys", {"label": ""})
        s3_client(self.cluster.endpoint, key["id"], key["secret"]).create_bucket(Bucket="of-a-tenant")
        self.sign_in()
        self.open("#/buckets/of-a-tenant/objects?key=a")
        expect(self.main.get_by_role("alert")).to_contain_text("Admin rights do not override a bucket's owner")
        self.open("#/buckets/of-a-tenant/objects")
        expect(self.main.get_by_role("alert")).to_contain_text("This bucket belongs to the account tenant")
        expect(self.main).not_to_contain_text("Ask an administrator")
        self.assert_accessible()
        self.page.get_by_role("link", name="Edit the bucket policy").click()
        self.fill_dialog("Add a grant", {"Account": "dstorage"})
        self.save()
        self.press("Save policy")
        expect(self.page.get_by_text("Saved the policy.")).to_be_visible()
        self.open("#/buckets/of-a-tenant/objects")
        expect(self.main).to_contain_text("This folder is empty")
