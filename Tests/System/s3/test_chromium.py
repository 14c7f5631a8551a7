"""Headless Chromium uploads from a page of another origin. scripts/test installs it."""

import contextlib
import http.server
import json
import os
import queue
import shutil
import signal
import subprocess
import tempfile
import threading
import unittest
import urllib.parse

from cluster import Cluster
from s3_case import S3Case

# Debian's. On Ubuntu the name belongs to a snap.
CHROMIUM = shutil.which("chromium")
SIZE = 1_500_000
# No host name resolves, so the browser reaches only the test's own servers.
FLAGS = [
    "--headless",
    "--no-sandbox",
    "--disable-gpu",
    "--disable-dev-shm-usage",
    "--no-first-run",
    "--no-proxy-server",
    "--disable-background-networking",
    "--disable-component-update",
    "--disable-sync",
    "--disable-crash-reporter",
] + ["--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1"]

PAGE = """<!doctype html><meta charset="utf-8">
<form method="post" enctype="multipart/form-data"></form>
<script type="module">
const plan = await (await fetch("/plan")).json();
const bytes = Uint8Array.from({length: plan.size}, (_, index) => index % 251);
const file = new File([bytes], "my phöto.png", {type: "image/png"});
const attempt = (url, options) => fetch(url, options).then(
    async response => ({
        status: response.status,
        etag: response.headers.get("ETag"),
        code: (await response.text()).match(/<Code>(.*?)</)?.[1] ?? null,
    }),
    () => "blocked");
const send = ({url, fields}) => {
    const body = new FormData();
    for (const [name, value] of Object.entries(fields)) body.append(name, value);
    body.append("file", file);
    return attempt(url, {method: "POST", body});
};
await fetch("/report", {method: "POST", body: JSON.stringify({
    put: await attempt(plan.put, {method: "PUT", body: file}),
    withoutCORS: await attempt(plan.withoutCORS, {method: "PUT", body: file}),
    script: await send(plan.script),
    tooLarge: await send(plan.tooLarge),
})});
const form = document.forms[0];
const input = properties => form.appendChild(Object.assign(document.createElement("input"), properties));
for (const [name, value] of Object.entries(plan.form.fields)) input({type: "hidden", name, value});
const chosen = new DataTransfer();
chosen.items.add(file);
input({type: "file", name: "file"}).files = chosen.files;
form.action = plan.form.url;
input({type: "submit", name: "send"}).click();
</script>"""


class Site(http.server.ThreadingHTTPServer):
    """The application: serves the page and its signed requests, and takes the results."""

    def __init__(self):
        super().__init__(("127.0.0.1", 0), Handler)
        self.origin = f"http://127.0.0.1:{self.server_port}"
        self.plan = {}
        self.results = queue.Queue()


class Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        path, _, query = self.path.partition("?")
        self.answer({"/": PAGE, "/plan": json.dumps(self.server.plan)}.get(path, ""))
        if path == "/done":
            self.server.results.put(dict(urllib.parse.parse_qsl(query)))

    def do_POST(self):
        self.server.results.put(json.loads(self.rfile.read(int(self.headers["Content-Length"]))))
        self.answer("")

    def answer(self, text):
        self.send_response(200)
        self.send_header("Content-Type", "text/html")
        self.end_headers()
        self.wfile.write(text.encode())

    def log_message(self, *_):
        pass


@unittest.skipUnless(CHROMIUM or os.environ.get("CI") == "true", "chromium is not installed")
class Chromium(S3Case):
    @classmethod
    def make_cluster(cls):
        return Cluster("chromium", coordinators=1, storage=1, gateways=1, REPLICATION_FACTOR=1)

    @contextlib.contextmanager
    def browser(self, url):
        self.assertTrue(CHROMIUM, "chromium is required where CI=true")
        home = tempfile.mkdtemp(dir=self.cluster.directory)
        with open(self.cluster.directory / "chromium.log", "wb") as log:
            process = subprocess.Popen(
                [CHROMIUM, *FLAGS, f"--user-data-dir={home}", url],
                env={"PATH": os.environ["PATH"], "HOME": home},
                stdout=log,
                stderr=log,
                start_new_session=True,
            )
        try:
            yield
        finally:
            with contextlib.suppress(ProcessLookupError):
                os.killpg(process.pid, signal.SIGKILL)
            process.wait()

    def plan(self, origin):
        signer = self.cluster.s3(signature_version="s3v4")

        def url(bucket):
            return signer.generate_presigned_url(
                "put_object", {"Bucket": bucket, "Key": "put", "ContentType": "image/png"}
            )

        def form(prefix, size, fields):
            conditions = [
                ["content-length-range", 1, size],
                *({name: value} for name, value in fields.items()),
            ]
            return signer.generate_presigned_post(self.name, prefix + "/${filename}", fields, conditions)

        return {
            "size": SIZE,
            "put": url(self.name),
            "withoutCORS": url(self.bucket("without-cors")),
            "script": form("script", SIZE, {"success_action_status": "201"}),
            "tooLarge": form("large", SIZE - 1, {}),
            "form": form("form", SIZE, {"success_action_redirect": origin + "/done"}),
        }

    def test_uploads_from_another_origin(self):
        site = Site()
        threading.Thread(target=site.serve_forever, daemon=True).start()
        self.addCleanup(site.server_close)
        self.addCleanup(site.shutdown)
        rule = {
            "AllowedOrigins": [site.origin],
            "AllowedMethods": ["PUT", "POST"],
            "AllowedHeaders": ["content-type"],
            "ExposeHeaders": ["ETag"],
        }
        self.s3.put_bucket_cors(Bucket=self.name, CORSConfiguration={"CORSRules": [rule]})
        site.plan = self.plan(site.origin)
        with self.browser(site.origin):
            report, redirect = site.results.get(timeout=180), site.results.get(timeout=180)

        etag = self.s3.head_object(Bucket=self.name, Key="put")["ETag"]
        self.assertEqual(report["put"], {"status": 200, "etag": etag, "code": None})
        self.assertEqual(report["script"], {"status": 201, "etag": etag, "code": None})
        self.assertEqual(report["tooLarge"], {"status": 400, "etag": None, "code": "EntityTooLarge"})
        self.assertEqual(report["withoutCORS"], "blocked")
        self.assertEqual(redirect, {"bucket": self.name, "key": "form/my phöto.png", "etag": etag})
        self.assertEqual(self.keys(), ["form/my phöto.png", "put", "script/my phöto.png"])
        self.assertEqual(self.read("form/my phöto.png"), (bytes(range(251)) * 6000)[:SIZE])
        self.assertEqual(self.s3.list_objects_v2(Bucket="without-cors")["KeyCount"], 0)


if __name__ == "__main__":
    unittest.main()
