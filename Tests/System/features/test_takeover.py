"""A node takes over the volume of a real MinIO."""

import json
import shutil
import subprocess

import pytest
from botocore.exceptions import BotoCoreError, ClientError

import minio_sample as sample
from bucket_record import differences, record
from cluster import DSTNODE, plain_environment, s3_client, wait_until
from content import MIB, content
from mounts import Mounts
from openapi import CheckedClient
from source_stores import MinIO
from takeover_case import TakeoverCase, contents, minio_files, put_all

BODIES = {"small": b"hello", "dir/large": content("large", MIB), "deleted": b"old", "replaced": b"old"}


def damage(path):
    """Flips a bit; a second call repairs it."""
    data = bytearray(path.read_bytes())
    data[len(data) // 2] ^= 1
    path.write_bytes(data)


class Takeover(TakeoverCase):
    def restic(self, url, *arguments, stdin=b""):
        key = dict(zip(("AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY"), sample.SERVICE_ACCOUNT, strict=True))
        done = subprocess.run(
            ["restic", "--no-cache", "--repo", f"s3:{url}/restic", *arguments], input=stdin,
            env={**plain_environment(), **key, "RESTIC_PASSWORD": "repository", "AWS_EC2_METADATA_DISABLED": "true"},
            capture_output=True, timeout=300, check=False,
        )
        self.assertEqual(done.returncode, 0, done.stderr)

    def test_everything_across_kills(self):
        nested = {"a": b"parent", "a/b": b"child", "a/c/d": content("deep", MIB)}
        self.fill(restic={}, nested=nested)
        sample.fill_plain(self.old, "plain")
        sample.fill_history(self.old, "history")
        sample.fill_locked(self.old, "locked")
        sample.fill_expiring(self.old, "expiring")
        sample.add_users(self.minio, "restic")
        self.minio.mc("quota", "set", "source/nested", "--size", "1KiB")
        self.restic(self.minio.url, "init")
        self.restic(self.minio.url, "backup", "--stdin", stdin=content("backup", 3 * MIB))
        expected = {bucket: record(self.old, bucket) for bucket in ("plain", "history", "locked")}
        self.minio.kill()
        files = minio_files(self.minio.data)

        self.prepare(MINIO_DEFAULT_BUCKETS="locked,extra")
        reader = s3_client(self.cluster.endpoint, *sample.USER, attempts=1)
        statuses = set()

        def is_served():
            try:
                return reader.get_object(Bucket="nested", Key="a/b")["Body"].read() == b"child"
            except ClientError as error:
                statuses.add(error.response["ResponseMetadata"]["HTTPStatusCode"])
            except BotoCoreError:
                self.assertTrue(self.node.is_running, self.node.tail())
            return False

        for stage in ((self.node.data / ".takeover").exists, is_served):
            self.node.start()
            wait_until("the moment to kill", stage, pause=0.002)
            self.node.kill()
        self.assertLessEqual(statuses, {503})
        self.assertNotIn("migration ended", self.node.log.read_text())
        self.restart()
        self.assertEqual(contents(self.new, "nested"), nested)
        self.assertEqual(self.error(reader.put_object, Bucket="plain", Key="no"), 403)
        self.assertEqual(self.migrate("status", "--wait", "--json")["state"], "finished")
        self.migrate("verify")
        self.migrate("reclaim", "--dry-run")
        self.assertEqual(minio_files(self.minio.data), files)

        self.assertTrue(self.migrate("reclaim", "--yes", "--json")["isComplete"])
        self.assertEqual([path.name for path in self.minio.data.iterdir()], [".dstorage"])
        self.restart()
        for bucket, before in expected.items():
            self.assertEqual(differences(before, record(self.new, bucket)), [])
        self.assertEqual(contents(self.new, "nested"), nested)
        self.assertRaisesRegex(ClientError, "Quota", self.new.put_object, Bucket="nested", Key="more", Body=b"x")
        self.assertEqual(self.new.get_bucket_lifecycle_configuration(Bucket="expiring")["Rules"][0]["Status"], "Enabled")
        self.restic(self.cluster.endpoint, "check", "--read-data")

    def assert_refused(self, code, cause):
        self.assertEqual(self.node.start().process.wait(60), code)
        self.assertRegex(self.node.tail(1), cause + ".*dstnode migrate start")
        self.assertFalse(self.node.data.exists())

    def test_refusals(self):
        self.fill(data=BODIES)
        self.prepare()
        self.assert_refused(75, "still using")
        self.minio.kill()
        path = self.minio.data / ".minio.sys/format.json"
        path.write_text(json.dumps(json.loads(path.read_text()) | {"format": "future"}))
        files = minio_files(self.minio.data)
        self.assert_refused(78, "future")
        self.assertEqual(minio_files(self.minio.data), files)

    def test_idle_minio_that_proc_does_not_show(self):
        self.fill(data=BODIES)
        self.prepare()
        container = ["unshare", "--pid", "--kill-child", "--mount-proc", "sh", "-c", '"$@"; exit', "sh"]
        if subprocess.run([*container, "true"], check=False).returncode:
            self.skipTest("needs the right to create a PID namespace")
        self.node.command[:0] = container
        self.assert_refused(75, "still using.*has just written")
        self.restart()
        self.assertEqual(contents(self.new, "data"), BODIES)

    def test_four_drives(self):
        self.minio.command[-1] = f"{self.minio.data}/{{1...4}}"
        self.fill(data=BODIES, gateway={"node.json": b"not ours"})
        self.minio.kill()
        self.prepare()
        self.node.command[-1], self.node.data = self.minio.data / "1", self.minio.data / "1/.dstorage"
        self.assert_refused(78, "drives")
        self.take_over()
        self.assertEqual(contents(self.new, "data"), BODIES)
        self.migrate("status", "--wait")
        system, aside = self.minio.data / "4/.minio.sys", self.minio.directory / "aside"
        system.rename(aside)
        self.assertIn("drives is missing", self.migrate("reclaim", "--yes", code=1))
        for bucket in ("data", "gateway"):
            shutil.rmtree(self.minio.data / "4" / bucket)
        self.restart()
        self.assertIn(str(system.parent), self.migrate("reclaim", "--yes", code=1))
        self.migrate("reclaim", "--yes", "--accept-failures")
        self.assertEqual(minio_files(self.minio.data), {})
        self.restart()
        self.assertEqual(contents(self.new, "data"), BODIES)

    def test_damage_is_reported_and_kept(self):
        self.fill(data=BODIES, broken={"key": b"x"})
        self.minio.mc("admin", "user", "add", "source", *sample.USER)
        self.minio.mc("version", "enable", "source/broken", "--exclude-folders")
        self.minio.kill()
        system = self.minio.data / ".minio.sys"
        files = [
            next(self.minio.data.glob("data/dir/large/*/part.1")), system / "buckets/broken/.metadata.bin/xl.meta",
            system / "config/iam/users/reader/identity.json/xl.meta",
        ]
        for path in files:
            damage(path)
        self.take_over()
        self.assertEqual(self.error(self.new.get_object, Bucket="broken", Key="key"), 503)
        self.assertEqual(self.failures(), {"data/dir/large", "broken/", ".minio.sys/config/iam #1"})
        self.assertGreaterEqual(self.error(self.new.get_object, Bucket="data", Key="dir/large"), 500)
        self.assertIn("3 failures", " ".join(self.cluster.status()["problems"]))
        self.migrate("finish", code=2)

        root = {"ROOT_ACCESS_KEY": self.cluster.access_key, "ROOT_SECRET_KEY": self.cluster.secret_key}
        gateway = self.cluster.join("g2", "gateway", **root).start()
        wait_until("the other gateway is ready", gateway.is_ready)
        other = self.cluster.s3(gateway=1, attempts=1)
        self.assertEqual(self.error(other.get_object, Bucket="data", Key="dir/large"), 503)
        self.assertEqual(self.error(other.list_objects_v2, Bucket="data"), 503)
        wait_until("it knows the bucket", lambda: self.error(other.list_objects_v2, Bucket="broken") == 503)
        self.assertEqual(self.cluster.dstnode("migrate", "reclaim", "--yes", gateway=1).returncode, 1)

        self.assertIn("Nothing was deleted", self.migrate("reclaim", "--yes", "--wait", code=1))
        self.migrate("reclaim", "--yes", "--wait", "--accept-failures", code=2)
        shutil.rmtree(files.pop().parent)
        for path in files:
            damage(path)
        self.restart()
        self.migrate("status", "--wait")
        self.assertEqual((contents(other, "data"), contents(self.new, "broken")), (BODIES, {"key": b"x"}))
        self.node.wait_for_log("ExcludeFolders is not supported")

    def test_missing_volume_and_cancel(self):
        self.fill(data=BODIES)
        damage(part := next(self.minio.data.glob("data/dir/large/*/part.1")))
        self.take_over()
        self.new.delete_object(Bucket="data", Key="deleted")
        self.assertEqual(self.failures(), {"data/dir/large"})
        self.node.kill()
        aside = (self.minio.data / ".minio.sys").rename(self.minio.directory / "aside")
        self.restart()
        self.assertEqual(self.error(self.new.get_object, Bucket="data", Key="dir/large"), 503)
        self.assertIn("no gateway can read", self.migrate("status"))
        aside.rename(self.minio.data / ".minio.sys")
        self.restart()
        source = self.migrate("cancel", "--yes", "--json")["source"]
        self.assertIn("cancelled", self.migrate("reclaim", "--yes", code=1))
        self.assertIn("take-over was cancelled", " ".join(self.cluster.status()["problems"]))
        call = CheckedClient(self.cluster)
        for url in (source, str(self.minio.data), f"file://{self.minio.data}"):
            call("migration_start", {"url": url, "accessKey": "a", "secretKey": "b"}, error="InvalidRequest")
        damage(part)
        self.restart()
        self.migrate("status", "--wait")
        self.assertEqual(set(contents(self.new, "data")), set(BODIES) - {"deleted"})


class Rollback(TakeoverCase):
    def roll_back_and_forward(self):
        self.new.delete_object(Bucket="data", Key="deleted")
        put_all(self.new, "data", {"replaced": b"ours", "ours": b"ours"})
        self.minio.start()
        self.assertEqual(self.node.process.wait(60), 75)
        self.assertIn("still using", self.node.tail(1))
        self.assertEqual(contents(self.old, "data"), BODIES)
        put_all(self.old, "data", {"replaced": b"theirs", "small": b"theirs", "theirs": b"theirs"})
        self.old.create_bucket(Bucket="later")
        self.minio.mc("admin", "user", "add", "source", "later", "later-password")
        self.minio.mc("admin", "policy", "attach", "source", "readwrite", "--user", "later")
        self.restart()
        self.assertEqual(contents(self.new, "later"), {})
        self.assertEqual(contents(self.new, "data"), {
            "replaced": b"ours", "ours": b"ours", "small": b"theirs", "theirs": b"theirs", "dir/large": BODIES["dir/large"],
        })

    def test_before_the_finish(self):
        self.fill(data=BODIES, stuck={"key": content("stuck", MIB)})
        damage(next(self.minio.data.glob("stuck/key/*/part.1")))
        self.take_over()
        self.assertEqual(self.failures(), {"stuck/key"})
        self.roll_back_and_forward()
        self.assertEqual(self.failures(), {"stuck/key", "data/replaced"})
        later = s3_client(self.cluster.endpoint, "later", "later-password")
        later.put_object(Bucket="data", Key="replaced", Body=b"merged")
        later.delete_object(Bucket="stuck", Key="key")
        self.migrate("finish")
        self.assertTrue(self.migrate("reclaim", "--yes", "--json")["isComplete"])

    def test_lock_that_minio_got_after_the_finish(self):
        self.fill()
        sample.fill_locked(self.old, "locked")
        self.take_over()
        self.migrate("status", "--wait")
        self.new.put_object_legal_hold(Bucket="locked", Key="held", LegalHold={"Status": "OFF"})
        self.new.put_object(Bucket="locked", Key="both", Body=b"ours")
        retention = {"Mode": "GOVERNANCE", "RetainUntilDate": "2100-01-01T00:00:00Z"}
        self.new.put_object_retention(Bucket="locked", Key="held-later", Retention=retention)
        self.node.kill()
        self.minio.start()
        hold = {"Bucket": "locked", "Key": "held-later", "LegalHold": {"Status": "ON"}}
        self.old.put_object_legal_hold(**hold)
        self.old.put_object_legal_hold(**hold | {"Key": "free"})
        self.old.put_object(Bucket="locked", Key="both", Body=b"theirs")
        self.restart()
        self.assertEqual(self.failures(), {"locked/both"})
        self.assertEqual(self.new.head_object(Bucket="locked", Key="free")["ObjectLockLegalHoldStatus"], "ON")
        self.assertEqual(self.new.head_object(Bucket="locked", Key="held-later")["ObjectLockMode"], "GOVERNANCE")
        self.new.put_object(Bucket="locked", Key="both", Body=b"merged")
        self.migrate("finish", "--accept-failures", code=2)
        self.assertEqual(self.failures(), {"locked/held-later"})
        self.assertEqual(self.migrate("reclaim", "--dry-run", "--accept-failures", "--json", code=2)["keptCount"], 1)
        self.new.put_object_legal_hold(**hold)
        self.migrate("finish")

    def test_backdated_replicas_do_not_count_as_deleted(self):
        self.fill(data={"deleted": b"x"}, plain={"replaced": b"x"})
        self.old.put_bucket_versioning(Bucket="data", VersioningConfiguration={"Status": "Enabled"})
        self.take_over()
        self.migrate("status", "--wait")
        self.new.delete_object(Bucket="data", Key="deleted", VersionId="null")
        self.node.kill()
        replicator = self.minio.start().client()
        replicator.meta.events.register(
            "before-sign", lambda request, **_: request.headers.add_header("x-minio-source-mtime", "2020-01-01T00:00:00Z")
        )
        put_all(replicator, "data", {"alone": b"replica", "covered": b"replica"})
        put_all(replicator, "plain", {"replaced": b"replica"})
        put_all(self.old, "data", {"covered": b"newer"})
        self.restart()
        self.assertEqual(self.failures(), {"data/alone", "data/covered", "plain/replaced"})
        self.assertEqual(self.migrate("reclaim", "--dry-run", "--accept-failures", "--json", code=2)["keptCount"], 3)

    def test_beside_a_network_migration(self):
        self.fill(data=BODIES)
        other = MinIO()
        self.addCleanup(other.close)
        other.start().client().create_bucket(Bucket="remote")
        source = {"url": other.url, "accessKey": other.access_key, "secretKey": other.secret_key}
        self.take_over()
        client = CheckedClient(self.cluster)
        wait_until("the finish", lambda: self.migrate("status", "--json")["state"] == "finished", pause=0)
        client("migration_start", source)
        self.assertEqual(self.migrate("status", "--json")["problems"], [])
        self.node.kill()
        put_all(self.minio.start().client(), "data", {"theirs": b"x"})
        self.restart()
        self.assertEqual(contents(self.new, "data"), BODIES)
        self.assertIn("not served until", " ".join(self.cluster.status()["problems"]))
        self.assertIn("until its take-over continues", self.migrate("finish"))
        wait_until("the merge", lambda: "minio-volume" in self.migrate("status") and self.node.is_ready())
        self.assertEqual(contents(self.new, "data"), BODIES | {"theirs": b"x"})

    def test_changes_on_both_sides(self):
        def change(s3, team):
            s3.put_bucket_tagging(Bucket="data", Tagging={"TagSet": [{"Key": "team", "Value": team}]})
            s3.put_object(Bucket="data", Key="mirrored", Body=b"same")

        self.fill(data=BODIES)
        self.take_over()
        self.migrate("status", "--wait")
        change(self.new, "ours")
        self.node.kill()
        change(self.minio.start().client(), "theirs")
        self.restart()
        self.assertEqual(self.failures(), {"data/"})
        change(self.new, "theirs")
        self.migrate("finish")

    @pytest.mark.core("migrate-rollback")
    def test_after_the_finish(self):
        self.fill(data=BODIES, emptied={"key": b"x"}, gone={"key": b"x"})
        sample.add_users(self.minio, "data")
        self.take_over()
        self.migrate("status", "--wait")
        for bucket in ("emptied", "gone"):
            self.new.delete_object(Bucket=bucket, Key="key")
        self.new.delete_bucket(Bucket="gone")
        CheckedClient(self.cluster)("keys_delete", id=sample.USER[0])
        self.restart()
        self.roll_back_and_forward()
        self.assertEqual(self.failures(), {"data/replaced", ".minio.sys/config/iam #1"})
        self.assertEqual(contents(self.new, "emptied"), {})
        self.assertEqual(self.error(self.new.head_bucket, Bucket="gone"), 404)
        reader = s3_client(self.cluster.endpoint, *sample.USER)
        self.assertEqual(self.error(reader.get_object, Bucket="data", Key="small"), 403)
        self.migrate("finish", "--accept-failures")
        files = minio_files(self.minio.data)
        self.assertRegex(self.migrate("reclaim", "--yes", code=1), "(?s)kept data/replaced.*Nothing was deleted")
        self.assertEqual(minio_files(self.minio.data), files)
        kept = self.migrate("reclaim", "--yes", "--accept-failures", "--json", code=2)["kept"]
        self.assertEqual({one["key"] for one in kept}, {"replaced", "deleted"})

        # The manual's way to read what was kept.
        copy = self.minio.directory / "copy"
        shutil.copytree(self.minio.data, copy, ignore=shutil.ignore_patterns(".dstorage"))
        layout = copy / ".minio.sys/format.json"
        layout.write_text(layout.read_text().replace("reclaimed-by-dstorage:", ""))
        self.minio.command[-1] = str(copy)
        self.assertEqual(contents(self.minio.start().client(), "data"), {"replaced": b"theirs", "deleted": BODIES["deleted"]})


class Reclaim(TakeoverCase):
    @pytest.mark.early
    def test_in_steps_on_a_full_disk(self):
        mounts = Mounts(self.minio.directory)
        self.addCleanup(mounts.close)
        mounts.blank("disk", megabytes=600)
        self.minio.command = [*mounts.inside, *self.minio.command[:-1], mounts.path("disk")]
        bodies = {f"{number:03}": content(str(number), 2 * MIB) for number in range(150)}
        self.fill(data=bodies)
        self.prepare()
        self.node.command[:0] = mounts.inside
        self.restart()
        wait_until("the copy waits", lambda: "too full" in " ".join(self.cluster.status()["problems"]))
        bodies["149"] = content("replaced", 20 * MIB)
        self.new.put_object(Bucket="data", Key="149", Body=bodies["149"])
        self.new.delete_object(Bucket="data", Key="148")
        del bodies["148"]

        ballast = mounts.seen("disk") / "ballast"
        ballast.write_bytes(bytes(90 * MIB))
        self.assertIn("none were deleted", self.migrate("reclaim", "--yes", code=1))
        ballast.unlink()

        command = subprocess.Popen([DSTNODE, "migrate", "reclaim", "--yes"], env=self.cluster.client_environment())
        self.addCleanup(command.wait)
        self.addCleanup(command.kill)
        wait_until("the first deletion", lambda: not (mounts.seen("disk") / "data/000/xl.meta").exists(), pause=0.001)
        self.node.kill()
        self.assertRaisesRegex(RuntimeError, "exited", self.minio.start)
        self.restart()
        self.assertEqual(command.wait(90), 1)
        self.assertIn("reclaimed", self.migrate("cancel", "--yes", code=1))
        self.assertTrue(contents(self.new, "data") == bodies)
        self.migrate("reclaim", "--yes", "--wait")
        self.assertEqual([path.name for path in mounts.seen("disk").iterdir()], [".dstorage"])
        self.assertTrue(contents(self.new, "data") == bodies)

    @pytest.mark.core("reclaim")
    def test_edited_copies_and_foreign_files(self):
        self.fill(data=BODIES)
        (self.minio.data / "data/foreign").write_text("not an object")
        self.take_over()
        self.migrate("status", "--wait")
        for key in BODIES:
            self.new.copy_object(Bucket="data", Key=key, CopySource=f"data/{key}", MetadataDirective="REPLACE")
        (kept,) = self.migrate("reclaim", "--yes", "--json", code=2)["kept"]
        self.assertRegex(kept["reason"], "foreign belongs to no object.*delete the bucket's directory")
        shutil.rmtree(self.minio.data / "data")
        self.assertTrue(self.migrate("reclaim", "--yes", "--json")["isComplete"])
        self.assertEqual(contents(self.new, "data"), BODIES)

    def assert_survives(self, back_up, restore):
        """The older catalogue has the copies, but not the record that MinIO's files are gone."""
        self.fill(data=BODIES, stuck={"key": content("stuck", MIB)})
        sample.fill_history(self.old, "history")
        expected = record(self.old, "history")
        damage(next(self.minio.data.glob("stuck/key/*/part.1")))
        self.take_over()
        self.assertEqual(self.failures(), {"stuck/key"})
        back_up(self.minio.directory / "backup")
        self.assertEqual(self.migrate("reclaim", "--yes", "--accept-failures", "--json")["pending"]["versions"], 1)
        self.assertEqual(differences(expected, record(self.new, "history")), [])
        self.node.kill()
        restore(self.minio.directory / "backup")
        self.assertEqual(contents(self.new, "data"), BODIES)
        self.assertEqual(self.failures(), {"stuck/key", ".minio.sys/reclaim"})
        self.assertEqual(differences(expected, record(self.new, "history")), [])

    def test_older_copy_of_the_directory(self):
        def back_up(path):
            self.node.terminate()
            shutil.copytree(self.node.data, path)
            self.restart()

        def restore(path):
            shutil.rmtree(self.node.data)
            path.rename(self.node.data)
            self.restart()

        self.assert_survives(back_up, restore)

    def test_restored_catalogue(self):
        def back_up(path):
            path.mkdir()
            self.cluster.dstnode("backup", "create", "--to", path).check_returncode()

        def restore(path):
            shutil.rmtree(self.node.data / "coordinator")
            environment = plain_environment() | self.node.environment | {"NODE_TYPE": "all", "DATA_PATH": self.node.data}
            subprocess.run([DSTNODE, "restore", "--from", path, "--yes"], env=environment, check=True, timeout=60)
            self.restart()
            self.assertIn("hold", self.migrate("reclaim", "--yes", code=1))
            wait_until("the hold ends", lambda: self.cluster.dstnode("hold", "release").returncode == 0)

        self.assert_survives(back_up, restore)
