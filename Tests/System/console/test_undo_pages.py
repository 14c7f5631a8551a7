"""Recently deleted, Rewind and the deleted buckets."""

import json
import time
from datetime import datetime, timezone

from playwright.sync_api import expect

from cluster import Cluster
from console_case import FormCase
from iam_case import aws_client

MARKUP = "docs/<img src=x onerror=alert(1)> +&.txt"


def error(code, message):
    return f"<Error><Code>{code}</Code><Message>{message}</Message></Error>"


class Undo(FormCase):
    @classmethod
    def make_cluster(cls):
        """Its own, because other tests count the objects and buckets of the shared one."""
        return Cluster("console-undo", coordinators=1, storage=3, gateways=1)

    def setUp(self):
        super().setUp()
        self.name = self.bucket()
        self.main = self.page.get_by_role("main")
        self.status = self.dialog.get_by_role("status")
        self.rows = self.page.locator("tbody tr")

    def put(self, *keys, body=b"old"):
        for key in keys:
            self.s3.put_object(Bucket=self.name, Key=key, Body=body)

    def delete(self, *keys):
        self.s3.delete_objects(Bucket=self.name, Delete={"Objects": [{"Key": key} for key in keys]})

    def contents(self):
        keys = [entry["Key"] for entry in self.s3.list_objects_v2(Bucket=self.name).get("Contents", [])]
        return {key: self.s3.get_object(Bucket=self.name, Key=key)["Body"].read() for key in keys}

    def show(self, query=""):
        self.sign_in()
        self.open(f"#/buckets/{self.name}/deleted{query}")

    def choose(self, name):
        self.dialog.get_by_role("button", name=name, exact=True).click()

    def finish(self, verb):
        self.choose(verb)
        expect(self.status).to_have_text(f"The {verb.lower()} is done.")
        self.choose("Dismiss")

    def instant(self):
        """A whole second after all earlier writes and before all later ones, as the time field takes it."""
        second = int(time.time() + 0.1) + 1
        time.sleep(second + 0.1 - time.time())
        text = datetime.fromtimestamp(second, timezone.utc).strftime("%Y-%m-%dT%H:%M:%S")
        return text.removesuffix(":00")

    def plan_rewind(self, instant):
        self.fill_dialog("Rewind", {"Rewind to": instant})
        self.submit()

    def test_a_selection_and_a_folder_are_restored(self):
        self.put(MARKUP, "docs/a", "docs/b", "docs/kept", "other")
        self.put("docs/kept", body=b"new")
        self.delete(MARKUP, "docs/a", "docs/b", "other")
        self.sign_in()
        expect(self.page.get_by_role("group", name="Undo history")).to_contain_text("Complete since")
        self.open(f"#/buckets/{self.name}/objects?prefix=docs/")
        self.page.get_by_role("link", name="Recently deleted").click()
        expect(self.rows).to_contain_text([MARKUP, "docs/a", "docs/b", "Overwritten"])
        expect(self.control("Select docs/kept")).to_have_count(0)
        self.control(f"Select {MARKUP}").check()
        self.assert_accessible()
        self.assert_fits_phone()

        self.press("Restore selected")
        expect(self.dialog).to_contain_text(f"restore {MARKUP}")
        self.assert_accessible()
        self.assertEqual(self.contents(), {"docs/kept": b"new"})
        self.finish("Restore")
        self.assertEqual(self.contents(), {MARKUP: b"old", "docs/kept": b"new"})
        expect(self.rows).to_have_count(3)
        self.press("Restore all missing")
        self.finish("Restore")
        self.assertEqual(self.contents(), {MARKUP: b"old", "docs/a": b"old", "docs/b": b"old", "docs/kept": b"new"})

    def test_delete_markers_are_paged_filtered_and_restored(self):
        self.s3.put_bucket_versioning(Bucket=self.name, VersioningConfiguration={"Status": "Enabled"})
        keys = [f"logs/{number:03}" for number in range(101)]
        self.put("early", *keys)
        self.delete("early")
        instant = self.instant()
        self.delete(*keys)
        self.show()
        expect(self.rows).to_have_count(100)
        self.press("Next page")
        expect(self.rows).to_contain_text(["logs/099", "Delete marker"])
        self.control("Removed").select_option(label="Since a time")
        self.control("Since").fill(instant)
        self.press("Show")
        expect(self.rows.first).to_contain_text("logs/000")
        self.press("Restore all missing")
        expect(self.dialog).to_contain_text("101 objects")
        self.finish("Restore")
        self.assertEqual(list(self.contents()), keys)

    def test_a_folder_is_rewound(self):
        self.put("site/changed", "site/gone", "outside")
        instant = self.instant()
        self.put("site/changed", "site/added", "outside", body=b"new")
        self.delete("site/gone")
        self.show()
        self.rows.get_by_role("link", name="site/").first.click()
        expect(self.rows).to_have_count(2)
        self.plan_rewind("2001-01-01T00:00")
        expect(self.dialog.get_by_role("alert")).to_contain_text("did not exist then")
        expect(self.dialog.get_by_role("button", name="Accept")).to_have_count(0)
        self.choose("Change the time")
        self.control("Rewind to").fill(instant)
        self.submit()
        expect(self.dialog.get_by_role("listitem")).to_have_text(
            ["delete site/added", "replace site/changed", "restore site/gone"])
        self.finish("Rewind")
        self.assertEqual(self.contents(), {"site/changed": b"old", "site/gone": b"old", "outside": b"new"})

    def test_an_incomplete_history_must_be_accepted(self):
        self.put("unknown", "known")
        instant = self.instant()
        self.admin("PUT", f"/undo/{self.name}/window", {"window": "off"})
        self.put("unknown", body=b"new")
        self.show()
        expect(self.main).to_contain_text("Undo is off for this bucket")
        self.admin("PUT", f"/undo/{self.name}/window", {"window": "1h"})
        self.delete("known")
        self.plan_rewind(instant)
        expect(self.dialog.get_by_role("alert")).to_contain_text("complete only since")
        self.choose("Accept the incomplete history")
        expect(self.dialog).to_contain_text("1 object left unchanged")
        self.choose("Rewind")
        expect(self.status).to_have_text("The rewind has ended, but the history is incomplete.")
        self.assertEqual(self.contents(), {"known": b"old", "unknown": b"new"})

    def test_a_deleted_bucket_is_told_from_its_namesakes(self):
        for key in ("first", "second"):
            self.put(key)
            self.delete(key)
            self.s3.delete_bucket(Bucket=self.name)
            self.bucket()
        self.sign_in()
        self.open("#/buckets")
        self.page.get_by_role("link", name="Deleted buckets").click()
        expect(self.row(self.name)).to_have_count(2)
        self.assert_accessible()
        self.assert_fits_phone()
        self.row(self.name).last.get_by_role("link").click()
        self.press("Restore bucket")
        expect(self.dialog).to_contain_text("the new one gets copies")
        self.choose("Cancel")
        self.s3.delete_bucket(Bucket=self.name)
        self.admin("POST", "/users", {"name": "other"})
        key = self.admin("POST", "/users/other/keys", {"label": ""})
        other = aws_client("s3", self.cluster.endpoint, (key["id"], key["secret"]))
        other.create_bucket(Bucket=self.name)
        self.press("Restore bucket")
        expect(self.dialog.get_by_role("alert")).to_contain_text("Another bucket has the name")
        other.delete_bucket(Bucket=self.name)
        self.choose("Try again")
        expect(self.dialog).to_contain_text("private")
        self.finish("Restore")
        expect(self.main).to_contain_text("This bucket exists again")
        self.assertEqual(self.contents(), {"first": b"old"})

    def test_a_failure_is_never_reported_as_done(self):
        """with responses that are made up, after a real plan"""
        self.put("a")
        self.delete("a")
        self.show()
        with self.page.expect_response("**/restore") as planned:
            self.press("Restore all missing")
        plan = planned.value.json()
        failure = {"failed": 2, "failures": [{"key": MARKUP, "reason": "It is locked."}], "isIncomplete": True}
        responses = [
            {"json": {**plan, "restored": 0, "next": plan["start"]}},
            {"json": {**plan, **failure, "next": "second", "notes": ["A note."]}},
            {"status": 503, "body": error("SlowDown", "Busy.")},
            {"status": 403, "body": error("AccessDenied", "Refused.")},
            {"json": plan},
        ]
        cursors = []

        def respond(route):
            cursors.append(route.request.post_data_json.get("cursor"))
            route.fulfill(**responses.pop(0) if responses else {"status": 503})

        self.page.route("**/restore", respond)
        self.choose("Restore")
        expect(self.dialog).to_contain_text("Refused.")
        expect(self.status).to_contain_text("has not finished")
        self.choose("Continue")
        expect(self.status).to_contain_text("has not finished. Remove the causes")
        for text in ("2 objects", f"{MARKUP}: It is locked.", "and 1 more", "history is incomplete", "A note."):
            expect(self.dialog).to_contain_text(text)
        self.assertEqual(cursors, [plan["start"]] * 2 + ["second"] * 3)
        self.assert_accessible()
        self.choose("Dismiss")

        responses.append({"json": plan})
        self.press("Restore all missing")
        self.choose("Restore")
        self.choose("Stop")
        expect(self.page.get_by_role("alert")).to_contain_text("was stopped and has not finished")

    def test_only_the_right_to_undo_shows_it(self):
        self.put("a")
        self.delete("a")
        iam = aws_client("iam", self.cluster.endpoint, (self.cluster.access_key, self.cluster.secret_key))
        iam.create_user(UserName="helper")
        key = iam.create_access_key(UserName="helper")["AccessKey"]
        tabs = self.page.get_by_role("navigation", name="Bucket").get_by_role("link")
        for actions in (["s3:*"], ["s3:*", "admin:UndoChanges"]):
            may_undo = len(actions) == 2
            policy = {"Version": "2012-10-17", "Statement": {"Effect": "Allow", "Action": actions, "Resource": "*"}}
            iam.put_user_policy(UserName="helper", PolicyName="rights", PolicyDocument=json.dumps(policy))
            self.sign_in(key["AccessKeyId"], key["SecretAccessKey"])
            expect(self.main.get_by_role("heading", name="Buckets")).to_be_visible()
            expect(self.page.get_by_role("link", name="Deleted buckets")).to_have_count(int(may_undo))
            self.open(f"#/buckets/{self.name}/objects")
            expect(tabs).to_have_text(["Objects", *["Recently deleted"] * may_undo, "Settings"])
            self.open(f"#/buckets/{self.name}/deleted")
            expect(self.main).to_contain_text("Restore all missing" if may_undo else "needs further rights")
            if not may_undo:
                self.sign_out()
        self.press("Restore all missing")
        self.finish("Restore")
        self.assertEqual(self.contents(), {"a": b"old"})
