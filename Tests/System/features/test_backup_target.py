"""A gateway's BACKUP_TARGET: its identity, the read-back, its free space and the order of its backups."""

import json
import secrets
import shutil
import subprocess
import time

import pytest

from all_in_one import AllInOneCluster
from chunk_counts import chunk_counts
from cluster import DSTNODE, clock_ahead, plain_environment, wait_until
from content import MIB, content
from disk_case import SIZE
from exposition import Scrape
from iam_case import allow, aws_client, create_user
from mounts import Mounts
from sqlite_files import flip_bit
from stored_v5 import backup_manifests, layer_chains
from takeover_case import contents
from test_backup import digests, small_cluster
from test_backup_data import DataCase, packs

DAY = 86400


def finished(target):
    return {path.parent.name for path in target.glob("*/manifest")}


def marker(target):
    (path,) = target.glob("target-*.json")
    return json.loads(path.read_text())["id"]


def one_node(name, **settings):
    return AllInOneCluster(name, METADATA_RANGES=1, ENCRYPTION_KEY=secrets.token_hex(32), **settings)


class TargetCase(DataCase):
    """The first gateway has the schedule."""

    @property
    def gateway(self):
        return self.cluster.of("gateway")[0]

    @property
    def key(self):
        return {"ENCRYPTION_KEY": self.gateway.environment["ENCRYPTION_KEY"]}

    @property
    def target(self):
        return self.cluster.directory / "nas"

    def stop(self):
        self.assertEqual(self.gateway.terminate(), 0, self.gateway.tail())

    def restart(self, **settings):
        self.stop()
        self.gateway.environment.update({name: str(value) for name, value in settings.items()})
        self.cluster.start()

    def complete(self):
        return [record for record in self.records() if record["state"] == "complete"]

    def next_backup(self):
        """Returns the ID of a backup that began after this call."""
        known = {record["id"] for record in wait_until("the records", lambda: [self.records()])[0]}

        def new():
            return [record["id"] for record in self.complete() if record["id"] not in known]

        return wait_until("a new backup", new, 120)[0]

    def wait_for_problem(self, text):
        wait_until(f"the problem '{text}'", lambda: text in self.problems())
        status = self.cluster.dstnode("status")
        self.assertEqual((status.returncode, text in status.stdout), (2, True), status.stdout)
        self.assertGreater(Scrape(self.gateway).value("dst_backup_problems"), 0)

    def wait_for_health(self):
        wait_until("the cluster is healthy", lambda: self.cluster.status_code() == 0, 120)
        wait_until("the metric", lambda: Scrape(self.gateway).value("dst_backup_problems") == 0)

    def assert_schedule_waits(self, finding):
        """For a schedule with BACKUP_INTERVAL=1s."""
        self.wait_for_problem(finding)
        files, records = digests(self.target), [(one["id"], one["pin"]) for one in self.complete()]
        self.assertIn(finding, self.backup("start", code=1))
        time.sleep(2)  # Eight rounds of the scheduler, which leave no trace to wait for.
        self.assertEqual(digests(self.target), files)
        self.assertEqual([(one["id"], one["pin"]) for one in self.complete()], records)

    def restored(self, target, bucket, *flags):
        """The objects that a restore of the bucket brings back."""
        name = f"restored-{secrets.token_hex(4)}"
        self.backup("restore", target, "--bucket", bucket, "--as", name, *flags, settings=self.key)
        return contents(self.cluster.s3(), name)

    def assert_restores(self, target, bucket, keys, *flags):
        found = self.restored(target, bucket, *flags)
        self.assertEqual(sorted(found), sorted(keys))
        self.assertTrue(found == {key: content(key, SIZE) for key in keys})

    def mounts(self):
        """Takes effect at the gateway's next start."""
        mounts, command = Mounts(self.cluster.directory), self.gateway.command
        self.addCleanup(mounts.close)
        self.addCleanup(self.gateway.kill)
        self.gateway.command = mounts.inside + command
        return mounts


@pytest.mark.early
class AbsentTarget(TargetCase):
    @classmethod
    def make_cluster(cls):
        return small_cluster("backup-absent", METADATA_RANGES=1, BACKUP_INTERVAL="1s", BACKUP_KEEP=2)

    def test_an_empty_mount_point_gets_no_backup_and_costs_no_pin(self):
        bucket, share = self.bucket("data"), self.cluster.directory / "share"
        self.put(bucket, "deleted")
        self.restart(BACKUP_TARGET=self.target)
        wait_until("two backups", lambda: len(self.complete()) >= 2)
        self.stop()
        self.target.rename(share)
        self.target.mkdir()
        self.cluster.start()
        self.cluster.s3().delete_object(Bucket=bucket, Key="deleted")

        self.assert_schedule_waits("is absent")
        self.assertEqual(list(self.target.iterdir()), [])
        report = self.cluster.dstnode("status").stdout
        self.assertIn("backup: no good one", report)
        self.assertNotIn("Read the node's log", report)
        kept = [record for record in self.complete() if record["id"] in finished(share)]
        self.assertGreaterEqual(len(kept), 2)
        self.assertEqual({(record["pin"], record["pinnedBytes"]) for record in kept}, {("held", SIZE)})
        self.assertEqual(chunk_counts(self.cluster), {"s1": 1})

        identity = marker(share)
        share.rename(self.target)
        self.next_backup()
        self.wait_for_health()
        self.assertEqual(marker(self.target), identity)


class EmptiedAndReplacedTarget(TargetCase):
    @classmethod
    def make_cluster(cls):
        return small_cluster(
            "backup-emptied",
            gateways=2,
            METADATA_RANGES=1,
            BACKUP_INTERVAL="1s",
            BACKUP_KEEP=2,
            BACKUP_WITH_DATA="true",
        )

    def test_only_an_administrator_starts_over(self):
        bucket, old, new = self.bucket("data"), self.cluster.directory / "old", self.cluster.directory / "new"
        self.put(bucket, "kept")
        self.restart(BACKUP_TARGET=self.target)
        self.next_backup()
        self.assertIn("nothing to accept", self.backup("accept-target", code=1))
        self.stop()
        self.target.rename(old)
        self.target.mkdir()
        shutil.copy(*old.glob("target-*.json"), self.target)
        self.cluster.start()

        self.assert_schedule_waits("was emptied")
        wait_until(
            "the gateway without a target reports it too",
            lambda: "was emptied" in self.cluster.dstnode("status", gateway=1).stdout,
        )
        self.check_restricted_key()
        accepted = json.loads(self.backup("accept-target", "--json"))["id"]
        self.gateway.wait_for_log(accepted)
        self.wait_for_health()
        self.assertNotEqual(marker(self.target), marker(old))
        wait_until(
            "the records of the lost backups are pruned",
            lambda: not finished(old) & {record["id"] for record in self.complete()},
        )

        self.stop()
        self.target.rename(new)
        old.rename(self.target)
        before = digests(self.target)
        self.cluster.start()
        self.assert_schedule_waits("was replaced")
        self.assertEqual(digests(self.target), before)
        self.assert_restores(new, bucket, ["kept"])

        self.target.rename(old)
        new.rename(self.target)
        self.next_backup()
        self.wait_for_health()

    def check_restricted_key(self):
        iam = aws_client("iam", self.cluster.endpoint, (self.cluster.access_key, self.cluster.secret_key))
        key = create_user(iam, allow(["admin:StartBackup", "admin:ListBackups"]))["Key"]
        settings = {"AWS_ACCESS_KEY_ID": key[0], "AWS_SECRET_ACCESS_KEY": key[1]}
        before = digests(self.target)
        self.assertIn("was emptied", self.backup("start", code=1, settings=settings))
        self.assertIn("denied", self.backup("accept-target", code=1, settings=settings))
        self.assertEqual(digests(self.target), before)
        self.assertIn("was emptied", self.problems())


class ReadBack(TargetCase):
    @classmethod
    def make_cluster(cls):
        return small_cluster("backup-read-back", METADATA_RANGES=1, BACKUP_WITH_DATA="true")

    def start_backup(self):
        return json.loads(self.backup("start", "--json"))["id"]

    def wait_until_good(self, backup):
        wait_until(
            "it is good", lambda: self.cluster.status()["backup"].get("lastGood", {}).get("id") == backup
        )
        self.wait_for_health()

    def test_a_damaged_or_missing_backup_is_not_good(self):
        bucket = self.bucket("data")
        self.put(bucket, "kept")
        self.assertIsNone(Scrape(self.gateway).value("dst_backup_read_back_age_seconds"))
        # The next scheduled backup is due in a day.
        self.restart(BACKUP_TARGET=self.target)
        wait_until("a read-back", lambda: "readBackAgeSeconds" in self.cluster.status()["backup"], 120)
        self.assertRegex(self.cluster.dstnode("status").stdout, r"a sample was read back \d+[sm] ago")
        self.assertIsNotNone(Scrape(self.gateway).value("dst_backup_read_back_age_seconds"))

        (pack,) = packs(self.target)
        flip_bit(pack, SIZE // 2)
        damaged = self.start_backup()
        self.wait_for_problem(f"backup {damaged} cannot be read back")
        # The earlier backup has the same pack.
        self.assertNotIn("lastGood", self.cluster.status()["backup"])
        self.wait_until_good(self.start_backup())
        self.assert_restores(self.target, bucket, ["kept"])

        missing = self.start_backup()
        self.wait_until_good(missing)
        (self.target / missing / "system.db.enc").unlink()
        self.wait_for_problem(f"backup {missing}")
        self.assertNotEqual(self.cluster.status()["backup"].get("lastGood", {}).get("id"), missing)

        self.target.rename(self.cluster.directory / "elsewhere")
        self.wait_for_problem("is absent")


class ReportedByOthers(TargetCase):
    """The schedule itself would notice none of this until its next backup, in a day."""

    @classmethod
    def make_cluster(cls):
        return one_node("backup-reported", BACKUP_WITH_DATA="true")

    def test_a_new_target_a_failed_verify_and_a_failed_start(self):
        bucket, mounts = self.bucket("data"), self.mounts()
        self.put(bucket, "kept")
        self.restart(BACKUP_TARGET=self.target)
        wait_until("a backup", self.complete, 120)
        mounts.blank("new", 20)
        target = mounts.seen("new")
        self.restart(BACKUP_TARGET=mounts.path("new"))
        (backup,) = wait_until("a backup in the new target", lambda: finished(target), 120)
        wait_until("its read-back", lambda: len(self.complete()) == 2 and "read back" in self.report())
        self.assertNotIn("not checked", self.report())

        (pack,) = packs(target)
        flip_bit(pack, SIZE // 2)
        self.verify(target, code=1)
        self.wait_for_problem(f"backup {backup}")
        self.assertIn("failed `backup verify`", self.problems())
        self.assertIn("that is not BACKUP_TARGET, so it is not checked", self.report())
        flip_bit(pack, SIZE // 2)
        self.verify(target)
        self.wait_for_health()

        self.put(bucket, "large", 24 * MIB)
        failed = json.loads(self.backup("start", "--json"))["id"]
        wait_until("the failure", lambda: "the one that was started last has failed" in self.report())
        self.assertRegex(self.backup("list"), rf"{failed}: .*is full")
        waited = self.cluster.dstnode("backup", "start", "--wait")
        self.assertEqual(waited.returncode, 1, waited.stdout)
        self.assertIn("is full", waited.stderr)

    def report(self):
        return self.cluster.dstnode("status").stdout


class Placement(TargetCase):
    @classmethod
    def make_cluster(cls):
        return one_node("backup-placement")

    def test_a_target_that_is_lost_with_the_data_gets_a_warning(self):
        mounts = self.mounts()
        # A mount of its own, like a container's volume, although on the disk of the data.
        mounts.run("mount", "--bind", mounts.path("folder"), mounts.path("same"))
        mounts.blank("memory", 20)
        for name, warning in (("same", "on the same disk as the data"), ("memory", "is in memory")):
            self.restart(BACKUP_TARGET=mounts.path(name) / "backups")
            wait_until(name, lambda warning=warning: warning in self.cluster.dstnode("status").stdout)
            self.gateway.wait_for_log(warning)
            self.wait_for_health()

        mounts.blank("other", 20, ext4=True)
        self.restart(BACKUP_TARGET=mounts.path("other"), BACKUP_INTERVAL="5s")
        wait_until("a backup", lambda: finished(mounts.seen("other")), 120)
        self.assertNotIn("the backup target", self.cluster.dstnode("status").stdout)


class FullTarget(TargetCase):
    @classmethod
    def make_cluster(cls):
        return small_cluster(
            "backup-full",
            METADATA_RANGES=1,
            BACKUP_INTERVAL="3s",
            BACKUP_KEEP=3,
            BACKUP_WITH_DATA="true",
            BACKUP_INCREMENTAL_SIZE="4KiB",
        )

    def test_failed_runs_leave_no_packs_or_layers(self):
        bucket, s3, mounts = self.bucket("data"), self.cluster.s3(), self.mounts()
        mounts.blank("nas", 40)
        target = mounts.seen("nas")
        self.put(bucket, "kept")
        self.restart(BACKUP_TARGET=mounts.path("nas"))
        first = self.next_backup()
        before = packs(target)

        # Two packs, of which the one of 8 MiB fits.
        self.put(bucket, "mistake", 72 * MIB)
        self.wait_for_problem("is full")
        needed = {
            one for manifest in backup_manifests(target) for chain in layer_chains(manifest) for one in chain
        }
        self.assertTrue(needed)

        def has_only_needed_files():
            layers = {path.stem[-len(first) :] for path in target.glob("data/*/catalogue/*.layer")}
            assert (layers, packs(target)) == (needed, before), (layers - needed, packs(target) - before)
            return True

        wait_until("the files of the failed runs are deleted", has_only_needed_files, pause=0.01)

        s3.delete_object(Bucket=bucket, Key="mistake")
        self.put(bucket, "fits", 33 * MIB)
        self.next_backup()
        self.wait_for_health()
        self.restart(BACKUP_TARGET="")
        expected = {"kept": content("kept", SIZE), "fits": content("fits", 33 * MIB)}
        self.assertTrue(self.restored(target, bucket) == expected)


class OrderCase(TargetCase):
    def newest(self):
        return json.loads(self.verify(self.target, "--json"))["id"]

    def assert_no_choice(self, bucket, candidates):
        restore = ("restore", self.target, "--bucket", bucket, "--as", "guessed")
        refusals = [self.verify(self.target, code=1), self.backup(*restore, code=1, settings=self.key)]
        blank = self.cluster.directory / "blank"
        settings = {
            **self.cluster.secrets(),
            "NODE_TYPE": "coordinator",
            "DATA_PATH": str(blank),
            "SEED_NODES": self.gateway.address,
            "BOOTSTRAP_EXPECT": "1",
        }
        offline = subprocess.run(
            [DSTNODE, "restore", "--from", self.target, "--yes"],
            env={**plain_environment(), **self.gateway.environment, **settings},
            capture_output=True,
            text=True,
            timeout=120,
            check=False,
        )
        self.assertEqual(offline.returncode, 1, offline.stdout + offline.stderr)
        for refusal in (*refusals, offline.stderr):
            for text in ("cannot tell which backup", "--id", "of data", *candidates):
                self.assertIn(text, refusal)
        self.assertEqual(list(blank.glob("catalogue/*")), [])
        self.assertNotIn("guessed", [one["Name"] for one in self.cluster.s3().list_buckets()["Buckets"]])


class WrongClock(OrderCase):
    @classmethod
    def make_cluster(cls):
        return one_node("backup-clock", BACKUP_INTERVAL="3s", BACKUP_KEEP=30, BACKUP_WITH_DATA="true")

    def run_schedule(self, seconds_ahead=0):
        """Until it has added a backup. Returns the IDs of the new ones."""
        known, offset = finished(self.target), self.gateway.log.stat().st_size
        # No request is sent under the wrong clock, because its signature would have expired.
        self.restart(BACKUP_TARGET=self.target, **clock_ahead(self.cluster.directory, seconds_ahead))
        wait_until(
            "a backup", lambda: b"scheduled backup complete" in self.gateway.log.read_bytes()[offset:], 120
        )
        self.restart(BACKUP_TARGET="", CLOCK_AHEAD_SECONDS=0)
        return sorted(finished(self.target) - known)

    def test_a_backup_from_the_future_is_not_the_newest(self):
        bucket = self.bucket("data")
        self.put(bucket, "old")
        first = self.run_schedule()[-1]
        future = self.run_schedule(400 * DAY)[-1]
        self.assertGreater(future[:4], first[:4])
        self.assert_no_choice(bucket, [first, future])
        self.assert_restores(self.target, bucket, ["old"], "--id", future)

        self.put(bucket, "new")
        later = self.run_schedule()
        self.assertIn(future, finished(self.target))
        self.assertEqual(self.newest(), later[-1])
        listed = [one["id"] for one in self.stored(self.target) if one["state"] == "complete"]
        self.assertEqual(listed[-1], later[-1])
        self.assertIn(self.cluster.status()["backup"]["lastGood"]["id"], later)
        self.assert_restores(self.target, bucket, ["old", "new"])

        self.restart(BACKUP_TARGET=self.target, BACKUP_KEEP=2)
        wait_until("it is pruned in its turn", lambda: future not in finished(self.target), 120)
        self.restart(BACKUP_TARGET="")
        self.assertGreaterEqual(len(finished(self.target)), 2)
        self.assert_restores(self.target, bucket, ["old", "new"])


class RolledBackMachine(OrderCase):
    @classmethod
    def make_cluster(cls):
        return one_node("backup-rollback")

    def test_a_later_date_does_not_hide_a_backup_with_more_changes(self):
        bucket, snapshot = self.bucket("data"), self.cluster.directory / "snapshot"
        self.put(bucket, "old")
        self.stop()
        subprocess.run(["cp", "-a", "--sparse=always", self.gateway.data, snapshot], check=True)
        self.cluster.start()
        self.put(bucket, "new")
        for number in range(50):
            self.bucket(f"more-{number}")
        ahead = self.create(self.target, "--with-data")["id"]
        self.stop()
        shutil.rmtree(self.gateway.data)
        snapshot.rename(self.gateway.data)
        self.cluster.start()

        behind = self.create(self.target, "--with-data")["id"]
        self.assert_no_choice(bucket, [ahead, behind])
        self.assert_restores(self.target / ahead, bucket, ["old", "new"])


class TrailingComment(TargetCase):
    @classmethod
    def make_cluster(cls):
        return one_node("backup-comment", BACKUP_INTERVAL="3s")

    def test_a_first_start_refuses_it(self):
        for setting in ("BACKUP_TARGET", "AUDIT_LOG"):
            with self.subTest(setting):
                path = self.cluster.directory / f"{setting}  # nightly"
                node = self.cluster.add("all", f"first-{setting[0].lower()}", **{setting: str(path)})
                self.cluster.nodes.remove(node)
                self.addCleanup(node.kill)
                self.assertEqual(node.start().process.wait(60), 78, node.tail())
                self.assertRegex(node.log.read_text(), f"{setting}.*contains a comment")
                self.assertEqual([path.exists(), list(node.data.glob("*"))], [False, []])

    def test_an_existing_node_starts_and_reports_it(self):
        bucket, path = self.bucket("data"), self.cluster.directory / "nas  # nightly"
        self.put(bucket, "kept")
        self.restart(BACKUP_TARGET=path)
        self.assertEqual(list(contents(self.cluster.s3(), bucket)), ["kept"])
        wait_until("a problem", lambda: "contains a comment" in self.cluster.dstnode("status").stdout)
        status = self.cluster.dstnode("status")
        self.assertEqual(status.returncode, 2)
        self.assertIn(f"BACKUP_TARGET: '{path}' contains a comment", status.stdout)
        # Earlier backups may be at that path.
        wait_until("a backup at the literal path", lambda: finished(path))
        self.restart(BACKUP_TARGET=self.target)
        self.wait_for_health()
