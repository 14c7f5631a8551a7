"""What the tests of the console's object browser share."""

import json
import tempfile
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from urllib.parse import parse_qs, quote, urlsplit

from playwright.sync_api import expect

from console_case import ConsoleCase


def refuse(route, status=403, code="AccessDenied"):
    route.fulfill(status=status, body=f"<Error><Code>{code}</Code><Message>Refused by the test.</Message></Error>")


def allow(actions, resource="*", effect="Allow"):
    return {"Effect": effect, "Action": [f"s3:{name}" for name in actions.split()], "Resource": resource}


class ObjectsCase(ConsoleCase):
    def setUp(self):
        super().setUp()
        self.name = self.bucket()
        self.files = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.dialog = self.page.get_by_role("dialog")
        self.uploads = self.page.get_by_role("region", name="Uploads")
        self.names = self.page.locator(".entry a")

    def put(self, key, body=b"x", **options):
        return self.s3.put_object(Bucket=self.name, Key=key, Body=body, **options)

    def get(self, key):
        return self.s3.get_object(Bucket=self.name, Key=key)["Body"].read()

    def head(self, key):
        return self.s3.head_object(Bucket=self.name, Key=key, ChecksumMode="ENABLED")

    def keys(self):
        listed = self.s3.list_objects_v2(Bucket=self.name).get("Contents", [])
        return [entry["Key"] for entry in listed]

    def open_uploads(self):
        return self.s3.list_multipart_uploads(Bucket=self.name).get("Uploads", [])

    def browse(self, **query):
        search = "&".join(f"{name}={quote(value)}" for name, value in query.items())
        self.open(f"#/buckets/{self.name}/objects?{search}")

    def press(self, name, within=None):
        (within or self.page).get_by_role("button", name=name, exact=True).click()

    def confirm(self, name):
        self.press(name, self.dialog)
        expect(self.dialog).to_have_count(0)

    def file(self, path, content):
        target = self.files / path
        target.parent.mkdir(parents=True, exist_ok=True)
        target.write_bytes(content)
        return target

    def choose(self, paths, button="Upload files"):
        with self.page.expect_file_chooser() as chooser:
            self.press(button)
        chooser.value.set_files(paths)

    def download(self, button="Download"):
        """The file's name and content."""
        with self.page.expect_download() as started:
            self.press(button)
        return started.value.suggested_filename, Path(started.value.path()).read_bytes()

    def intercept_parts(self, handler):
        """Calls `handler(route, part_number)` for each UploadPart."""
        self.page.route(
            lambda url: "partNumber=" in url,
            lambda route: handler(route, int(parse_qs(urlsplit(route.request.url).query)["partNumber"][0])),
        )

    def put_all(self, keys):
        with ThreadPoolExecutor(8) as pool:
            list(pool.map(self.put, keys))

    def set_versioning(self, status="Enabled"):
        self.s3.put_bucket_versioning(Bucket=self.name, VersioningConfiguration={"Status": status})

    def sign_in_with(self, *statements):
        key = self.admin("POST", "/users/dstorage/keys", {"label": "", "policy": json.dumps({"Statement": statements})})
        self.sign_in(key["id"], key["secret"])

    def intercept_scans(self, handler):
        """Calls `handler(route, token)` for each page of a search, sort, sum or archive. The first has no token."""
        self.page.route(
            lambda url: "list-type=2" in url and "max-keys=1000" in url,
            lambda route: handler(
                route, parse_qs(urlsplit(route.request.url).query).get("continuation-token", [""])[0]
            ),
        )

    def fake_listing(self, per_page, pages=None, size=1):
        """Answers scans with keys that do not exist, by default endlessly. Returns the list of pages requested."""
        requested = []

        def answer(route, token):
            page = int(token or 0)
            requested.append(page)
            entries = "".join(
                f"<Contents><Key>fake-{page:04}-{index:05}</Key><Size>{size}</Size></Contents>"
                for index in range(per_page)
            )
            more = "" if page + 1 == pages else f"<NextContinuationToken>{page + 1}</NextContinuationToken>"
            route.fulfill(body=f"<ListBucketResult>{entries}{more}</ListBucketResult>")

        self.intercept_scans(answer)
        return requested
