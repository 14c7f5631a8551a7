"""Take-overs of volumes with a history: stored settings, rollbacks, moved data, and crashes in a reclaim."""

import http.client
import io
import itertools
import json
import shutil
import subprocess
from pathlib import Path

import minio_sample as sample
from all_in_one import AllInOneCluster
from cluster import http_get, s3_client, wait_until
from content import MIB, content
from event_receivers import Redis, Webhook
from minio_admin_case import encrypted
from source_stores import MinIO
from takeover_case import TakeoverCase, contents, put_all

SUPPORT = Path(__file__).resolve().parents[1] / "support"


def by_link(s3, call, body=None, headers=()):
    """Sends headers as bytes, which boto3 cannot. Returns those of the response."""
    _, _, address, target = s3.generate_presigned_url(call, {"Bucket": "data", "Key": "key"}).split("/", 3)
    connection = http.client.HTTPConnection(address, timeout=60)
    connection.request("PUT" if body else "GET", "/" + target, body, dict(headers))
    response = connection.getresponse()
    connection.close()
    assert response.status == 200
    return response.headers


class StoredSettings(TakeoverCase):
    def test_each_is_carried_over_refused_or_logged(self):
        with Webhook() as hook, Redis() as redis:
            self.fill(data={})
            self.minio.mc("admin", "config", "set", "source", "notify_webhook:Main", f"endpoint={hook.url}", "auth_token=t")
            self.minio.mc("admin", "config", "set", "source", "notify_redis", f"address=127.0.0.1:{redis.port}", "key=k")
            self.minio.mc("admin", "config", "set", "source", "audit_webhook:log", f"endpoint={hook.url}/audit")
            self.minio.mc("admin", "config", "set", "source", "api", "requests_max=7")
            self.minio.environment["MINIO_AUDIT_WEBHOOK_ENABLE_log"] = "off"
            self.minio.restart()
            self.minio.await_targets(2)
            self.minio.mc("event", "add", "source/data", "arn:minio:sqs::Main:webhook", "--suffix", ".jpg")
            self.minio.mc("event", "add", "source/data", "arn:minio:sqs::_:redis", "--event", "put")
            self.minio.mc("event", "add", "source/data", "arn:minio:sqs::_:redis", "--event", "get", "--prefix", "x")
            self.minio.kill()
            self.prepare()
            self.assertEqual(self.node.start().process.wait(60), 78)
            self.assertIn("MINIO_AUDIT_WEBHOOK_ENABLE_log=off", self.node.tail(1))
            hook.requests.clear()

            self.take_over(MINIO_AUDIT_WEBHOOK_ENABLE_log="off")
            logged = [line for line in self.node.log.read_text().splitlines() if "a stored setting of MinIO" in line]
            self.assertRegex("\n".join(logged), r"\A.*api requests_max.*\Z")
            self.assertNotIn("environment MINIO_AUDIT", self.node.log.read_text())
            put_all(self.new, "data", {"a.txt": b"", "b.jpg": b""})
            self.assertEqual([event["Key"] for event in hook.wait_for(1)], ["data/b.jpg"])
            self.assertEqual(hook.requests[0].headers["authorization"], "Bearer t")
            wait_until("the hash has both", lambda: sorted(redis.call("HKEYS k")) == [b"data/a.txt", b"data/b.jpg"])
            partial, dropped = self.migrate("status", "--wait", "--json")["buckets"][0]["omissions"]
            self.assertRegex(partial["reason"], "Rule 1 is copied, but reads")
            self.assertRegex(dropped["reason"], "Rule 3 is not copied.*never sent")

    def test_a_target_of_variables_keeps_its_stored_token_across_a_restart(self):
        with Webhook() as hook:
            self.fill(data={})
            self.minio.mc("admin", "config", "set", "source", "notify_webhook:a", f"endpoint={hook.url}", "auth_token=t")
            self.take_over(MINIO_NOTIFY_WEBHOOK_ENABLE_a="on", MINIO_NOTIFY_WEBHOOK_ENDPOINT_a=hook.url)
            self.migrate("status", "--wait")
            self.restart()
            self.assertIn("set MINIO_NOTIFY_WEBHOOK_AUTH_TOKEN_a", self.node.log.read_text())
            hook.requests.clear()
            self.assertEqual(self.cluster.dstnode("target", "test", "minio-webhook-a").returncode, 0)
            self.assertEqual(hook.requests[0].headers["authorization"], "Bearer t")


class OverTheNetwork(TakeoverCase):
    def test_finish_reports_a_header_that_lost_characters(self):
        self.fill(data={"other": b"x"})
        by_link(self.old, "put_object", b"x", {"Content-Disposition": 'attachment; filename="résumé.pdf"'})
        self.cluster = AllInOneCluster("latin-1")
        self.addCleanup(self.cluster.close)
        source = {"SOURCE_ACCESS_KEY": self.minio.access_key, "SOURCE_SECRET_KEY": self.minio.secret_key}
        done = self.cluster.start().dstnode("migrate", "start", "--from", self.old.meta.endpoint_url, "--wait", **source)
        self.assertEqual(done.returncode, 0, done.stderr)
        self.migrate("finish", code=2)
        (failure,) = self.migrate("failures", "--json")["failures"]
        self.assertRegex(f"{failure['key']}: {failure['reason']}", "key: .*content-disposition is not UTF-8")
        self.migrate("finish", "--accept-failures")
        self.assertEqual(contents(self.cluster.s3(), "data"), {"key": b"x", "other": b"x"})


class IntactVolumes(TakeoverCase):
    def test_headers_moved_bucket_and_former_root(self):
        other = MinIO()
        self.addCleanup(other.close)
        other.start().client().create_bucket(Bucket="moved")
        sample.set_versioning(other.client(), "moved", "Enabled")
        ids = [other.client().put_object(Bucket="moved", Key="key", Body=body)["VersionId"] for body in (b"1", b"2")]
        other.kill()
        self.fill(data={})
        disposition = 'attachment; filename="résumé.pdf"'
        by_link(self.old, "put_object", b"x", {"Content-Disposition": disposition, "X-Minio-Meta-Team": "data"})
        self.minio.mc("admin", "user", "svcacct", "add", "source", self.minio.access_key, "--access-key", "forgotten")
        self.minio.kill()
        shutil.copytree(other.data / "moved", self.minio.data / "moved")
        self.minio.access_key = "another-root"
        self.take_over()
        self.migrate("status", "--wait")
        self.assertTrue(self.migrate("reclaim", "--yes", "--json")["isComplete"])
        headers = by_link(self.new, "get_object")
        self.assertEqual(headers["content-disposition"].encode("latin-1").decode(), disposition)
        self.assertEqual(headers["x-minio-meta-team"], "data")
        bodies = [self.new.get_object(Bucket="moved", Key="key", VersionId=one)["Body"].read() for one in ids]
        self.assertEqual(bodies, [b"1", b"2"])

    def test_many_versions_of_one_key(self):
        self.fill(data={})
        sample.set_versioning(self.old, "data", "Enabled")
        bodies = [content(str(number), 200_000 if number % 50 == 0 else 10) for number in range(120)]
        ids = [self.old.put_object(Bucket="data", Key="key", Body=body)["VersionId"] for body in bodies]
        self.take_over()
        self.migrate("reclaim", "--yes", "--wait")
        self.assertTrue(bodies == [self.new.get_object(Bucket="data", Key="key", VersionId=one)["Body"].read() for one in ids])

    def test_compressed_parts_after_a_decommission(self):
        first, second = (f"{self.minio.directory}/{pool}{{1...2}}" for pool in "ab")
        body = b"".join(b"line %d\n" % number for number in range(900_000))
        self.minio.environment["MINIO_COMPRESSION_ENABLE"] = "on"
        self.minio.command[-1] = first
        self.fill(data={})
        self.old.upload_fileobj(io.BytesIO(body), "data", "a.txt")
        self.minio.command.append(second)
        self.minio.restart().mc("admin", "decommission", "start", "source", first)
        wait_until("the move", lambda: "Complete" in self.minio.mc("admin", "decommission", "status", "source"), pause=1)
        self.minio.command.remove(first)
        self.minio.restart()
        self.take_over()
        self.migrate("status", "--wait")
        self.assertTrue(contents(self.new, "data") == {"a.txt": body})

    def test_user_that_is_encrypted_with_the_root_credentials(self):
        self.fill(data={"key": b"x"})
        self.minio.mc("admin", "user", "add", "source", "app", "replaced-below")
        self.minio.mc("admin", "policy", "attach", "source", "readonly", "--user", "app")
        identity = {"version": 1, "credentials": {"accessKey": "app", "secretKey": "app-secret", "status": "on"}}
        password = f"{self.minio.access_key}:{self.minio.secret_key}"
        self.old.put_object(Bucket="data", Key="file", Body=encrypted(json.dumps(identity).encode(), password, 1))
        self.minio.kill()
        path = self.minio.data / ".minio.sys/config/iam/users/app/identity.json"
        shutil.rmtree(path)
        (self.minio.data / "data/file").rename(path)
        self.assertEqual(self.minio.start().client("app", "app-secret").get_object(Bucket="data", Key="key")["Body"].read(), b"x")
        self.take_over()
        app = s3_client(self.cluster.endpoint, "app", "app-secret")
        self.assertEqual(app.get_object(Bucket="data", Key="key")["Body"].read(), b"x")


class Rollbacks(TakeoverCase):
    def in_minio(self, change):
        self.node.kill()
        self.minio.start()
        change()
        self.restart()

    def test_headers_and_tags_follow_minio_each_time(self):
        def tag(s3, key, value):
            s3.put_object_tagging(Bucket="data", Key=key, Tagging={"TagSet": [{"Key": "by", "Value": value}]})

        def tags(key):
            return self.new.get_object_tagging(Bucket="data", Key=key)["TagSet"][0]["Value"]

        self.fill(data=dict.fromkeys(["1", "2", "tagged-1", "tagged-2", "ours"], b"same"))
        self.take_over()
        self.migrate("status", "--wait")
        tag(self.new, "ours", "node")
        for turn in "12":
            self.in_minio(lambda turn=turn: (
                self.old.put_object(Bucket="data", Key=turn, Body=b"same", ContentType="text/html"),
                tag(self.old, f"tagged-{turn}", "minio"),
            ))
            self.migrate("status", "--wait")
            self.assertEqual(self.new.head_object(Bucket="data", Key=turn)["ContentType"], "text/html")
            self.assertEqual((tags(f"tagged-{turn}"), tags("ours")), ("minio", "node"))
        self.assertTrue(self.migrate("reclaim", "--yes", "--json")["isComplete"])

    def test_deletions_are_failures_and_a_deleted_bucket_is_not_public(self):
        self.fill(data={"kept": b"x", "deleted": b"x"}, leaked={"key": b"x"})
        self.minio.mc("anonymous", "set", "download", "source/leaked")
        self.take_over()
        self.migrate("status", "--wait")
        self.assertEqual(http_get(self.node.address, "/leaked/key")[0], 200)

        def delete():
            self.minio.mc("rb", "--force", "source/leaked")
            self.minio.mc("rm", "source/data/deleted")
            self.minio.kill()
            # A MinIO that is still starting can leave the empty directory behind.
            shutil.rmtree(self.minio.data / "leaked", ignore_errors=True)

        self.in_minio(delete)
        self.assertEqual(http_get(self.node.address, "/leaked/key")[0], 403)
        self.assertEqual(self.failures(), {"data/deleted", ".minio.sys/buckets/leaked"})
        self.new.delete_object(Bucket="data", Key="deleted")
        self.migrate("finish", "--accept-failures")
        self.assertEqual(contents(self.new, "leaked"), {"key": b"x"})


class Crashes(TakeoverCase):
    """The node is killed after each change that a reclaim makes to MinIO's files."""

    def assert_survives_each_crash(self, bodies):
        library, saved = self.minio.directory / "crash_at.so", self.minio.directory / "saved"
        subprocess.run(["gcc", "-shared", "-fPIC", "-o", library, SUPPORT / "crash_at.c", "-ldl"], check=True)
        self.take_over()
        self.migrate("status", "--wait")
        wait_until("the end is recorded", lambda: "take-over finished" in self.node.log.read_text())
        self.node.terminate()
        shutil.copytree(self.minio.data, saved)
        originals = [path.relative_to(saved) for path in saved.glob("data/**/*") if path.is_file()]
        reclaim = ("reclaim", "--yes", "--delete-plain-files")
        for point in itertools.count(1):
            self.node.environment |= {"LD_PRELOAD": str(library), "CRASH_AT": str(point)}
            self.restart()
            command = subprocess.Popen([self.node.command[0], "migrate", *reclaim], env=self.cluster.client_environment())
            wait_until("the crash or the end", lambda command=command: not self.node.is_running or command.poll() is not None)
            command.kill()
            has_ended = command.wait() == 0
            layout = self.minio.data / ".minio.sys/format.json"
            if not all((self.minio.data / path).exists() for path in originals):
                self.assertTrue(not layout.exists() or "reclaimed-by" in layout.read_text(), point)
            del self.node.environment["LD_PRELOAD"]
            self.restart()
            self.assertTrue(contents(self.new, "data") == bodies, point)
            if layout.exists():
                self.migrate(*reclaim)
            self.assertEqual([path.name for path in self.minio.data.iterdir()], [".dstorage"], point)
            self.assertTrue(contents(self.new, "data") == bodies, point)
            # The rest only empties the trash directory.
            if has_ended or not layout.exists() and point > 16:
                break
            self.node.kill()
            shutil.rmtree(self.minio.data)
            shutil.copytree(saved, self.minio.data)
        self.assertGreater(point, 8)

    def test_erasure_format(self):
        bodies = {"small": b"x", "dir/large": content("large", MIB)}
        self.fill(data=bodies)
        self.assert_survives_each_crash(bodies)

    def test_file_system_format(self):
        files = {
            ".minio.sys/format.json": '{"version":"1","format":"fs","fs":{"version":"2"}}',
            ".minio.sys/buckets/data/dir/a/fs.json": '{"version":"1.0.2","meta":{"content-type":"text/html"}}',
            "data/dir/a": "a", "data/b": "b",
        }
        for name, text in files.items():
            (self.minio.data / name).parent.mkdir(parents=True, exist_ok=True)
            (self.minio.data / name).write_text(text)
        self.assert_survives_each_crash({"dir/a": b"a", "b": b"b"})
