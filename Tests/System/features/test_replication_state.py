"""`replication wait` and `verify` when a destination is replaced, a rule is off, or keys collide."""

import json
import os
import shutil
import subprocess

import pytest

from all_in_one import AllInOneCluster
from bucket_record import version_listing
from cluster import DSTNODE, plain_environment, wait_until
from replication_case import OFF, ON, ReplicationCase, configure, rule, versioned
from targets import add_target, run
from test_bucket_replication import TAGS, governance, keys
from test_two_sites import RULES, SitesCase, tagging


def empty(s3, bucket):
    for entry in version_listing(s3, bucket):
        s3.delete_object(Bucket=bucket, Key=entry["Key"], VersionId=entry["VersionId"])


def back_up(site):
    """Returns a function that restores the backup into another site."""
    backups, key = site.directory / "backups", site.nodes[0].data / "secrets/encryption-key"
    run(site, "backup", "create", "--to", backups, "--with-data")

    def restore(other):
        command = [DSTNODE, "backup", "restore", backups, "--work-dir", other.directory]
        subprocess.run(command, env={**other.client_environment(), "ENCRYPTION_KEY_FILE": str(key)}, check=True, timeout=300)

    return restore


class Sites(SitesCase):
    def new_site(self):
        site = self.make_cluster()
        self.addCleanup(site.close)
        return site.start()

    def fill(self):
        self.link_both()
        versions = [self.put(self.east), self.put(self.west, "from west")]
        self.assert_converged(2)
        return versions

    def test_a_new_site_under_the_old_name(self):
        own, _ = self.fill()
        north = self.new_site()
        north.s3().create_bucket(Bucket=self.name)
        self.enable_lock(north)
        self.east.s3().delete_bucket_replication(Bucket=self.name)
        run(self.east, "target", "remove", self.name)
        self.link(self.east, north)
        self.replication(self.east, "wait")
        self.assertEqual(keys(north.s3(), self.name), ["from west", "k"])

        run(self.east, "target", "pause", self.name)
        run(self.east, "target", "update", self.name, "--url", self.west.endpoint, secrets=self.peer_key(self.west))
        self.assertEqual(self.east.s3().head_object(**own)["ReplicationStatus"], "PENDING")
        self.replication(self.east, "wait", code=1)

    def test_a_bucket_that_is_created_again(self):
        self.fill()
        self.west.s3().delete_bucket_replication(Bucket=self.name)
        empty(self.west.s3(), self.name)
        self.west.s3().delete_bucket(Bucket=self.name)
        self.assertIn("NoSuchBucket", run(self.east, "replication", "wait", self.name, "--timeout", "1s", code=1).stderr)
        self.west.s3().create_bucket(Bucket=self.name)
        self.enable_lock(self.west)
        # Without `wait`, and without a write.
        wait_until("it is filled", lambda: len(keys(self.west.s3(), self.name)) == 2, 90)

    def test_a_deletion_lifts_the_hold_before_it_but_not_a_later_one(self):
        def hold(site, version, status):
            site.s3().put_object_legal_hold(**version, LegalHold={"Status": status})

        self.link_both()
        versions = [self.put(self.east, key) for key in ("freed", "held again")]
        for version in versions:
            hold(self.east, version, "ON")
        self.assert_converged(2)
        for site in self.sites:
            run(site, "target", "pause", self.name)
        for version in versions:
            hold(self.east, version, "OFF")
            self.east.s3().delete_object(**version)
        hold(self.west, versions[1], "ON")
        run(self.east, "target", "resume", self.name)
        run(self.east, "replication", "wait", self.name, code=2)
        self.assertEqual(keys(self.west.s3(), self.name), ["held again"])
        run(self.west, "target", "resume", self.name)
        self.replication(self.west, "wait", code=2)

    def test_a_disk_that_is_rolled_back(self):
        old, _ = self.fill()
        data = self.west.nodes[0].data
        self.west.kill_all()
        shutil.copytree(data, f"{data}.old")
        self.west.start()
        self.put(self.east, "later")
        self.east.s3().delete_object(**old)
        self.assert_converged(2)
        self.west.kill_all()
        shutil.rmtree(data)
        os.rename(f"{data}.old", data)
        self.west.start()
        self.replication(self.east, "wait")
        self.assertEqual(keys(self.west.s3(), self.name), ["from west", "later"])

    def test_a_site_that_is_restored_from_an_older_backup(self):
        self.east = self.new_site()
        self.sites = (self.east, self.west)
        self.east.s3().create_bucket(Bucket=self.name)
        after, before = self.fill()
        run(self.east, "target", "pause", self.name)
        self.east.s3().delete_object(**before)
        restore = back_up(self.east)
        self.west.s3().delete_object(**after)
        self.put(self.west, "later")
        self.replication(self.west, "wait")
        self.east.kill_all()

        self.east = self.new_site()
        self.sites = (self.east, self.west)
        restore(self.east)
        run(self.west, "target", "update", self.name, "--url", self.east.endpoint, "--keep-secrets")
        # East refuses the version whose deletion it has yet to send.
        self.replication(self.west, "wait", code=2)
        run(self.east, "target", "resume", self.name)
        self.replication(self.east, "wait")
        self.assert_converged(1)

    def test_a_restore_does_not_undo_an_undelete_whose_marker_never_arrived(self):
        self.east = self.new_site()
        self.sites = (self.east, self.west)
        self.east.s3().create_bucket(Bucket=self.name)
        self.fill()
        run(self.east, "target", "pause", self.name)
        marker = self.east.s3().delete_object(**self.where)["VersionId"]
        restore = back_up(self.east)
        self.east.s3().delete_object(**self.where, VersionId=marker)
        run(self.east, "target", "resume", self.name)
        self.replication(self.east, "wait")
        self.east.kill_all()

        self.east = self.new_site()
        self.sites = (self.east, self.west)
        restore(self.east)
        run(self.west, "target", "update", self.name, "--url", self.east.endpoint, "--keep-secrets")
        self.replication(self.west, "wait")
        run(self.east, "target", "resume", self.name)
        self.assert_converged(2)
        self.assertEqual(keys(self.west.s3(), self.name), ["from west", "k"])

    def test_a_recovered_catalogue_that_lacks_only_a_marker(self):
        self.west = self.new_site()
        self.sites = (self.east, self.west)
        self.west.s3().create_bucket(Bucket=self.name)
        self.fill()
        backups, node = self.west.directory / "backups", self.west.nodes[0]
        run(self.west, "backup", "create", "--to", backups)
        self.east.s3().delete_object(**self.where)
        self.replication(self.east, "wait")
        node.kill()
        shutil.rmtree(node.data / "coordinator")
        environment = {**plain_environment(), **node.environment}
        subprocess.run([DSTNODE, "restore", "--from", backups, "--yes"], env=environment, check=True, timeout=120)
        self.west.start()
        self.replication(self.east, "wait")
        self.assertEqual(keys(self.west.s3(), self.name), ["from west", "k", "k"])

    def test_catching_up(self):
        own, replica = self.fill()
        new_only = {"ExistingObjectReplication": OFF}
        for count, turn_off in enumerate([
            lambda: self.put_rules(self.east, **OFF, **new_only),
            lambda: self.east.s3().delete_bucket_replication(Bucket=self.name),
            lambda: self.put_rules(self.east, Filter={"Prefix": "other"}, **new_only),
        ]):
            doomed = self.put(self.east, "doomed")
            self.assert_converged(3 + count)
            turn_off()
            self.put(self.east, "new")
            self.east.s3().delete_object(Bucket=self.name, Key="new")
            self.east.s3().delete_object(**doomed)
            for version in (own, replica):
                self.east.s3().put_object_tagging(**version, **tagging(str(count)))
            self.assertNotEqual(self.east.s3().head_object(**own).get("ReplicationStatus"), "COMPLETED")
            self.replication(self.east, "wait", code=0 if count == 2 else 1)
            self.put_rules(self.east, RULES, **new_only)
            self.replication(self.east, "wait")
            self.assert_converged(3 + count)


class Stores(ReplicationCase):
    @property
    def secrets(self):
        return {"access-key": self.store.access_key, "secret-key": self.store.secret_key}

    def new_site(self):
        site = AllInOneCluster("site")
        self.addCleanup(site.close)
        return site.start()

    def wait(self, code=0, site=None):
        return run(site or self.cluster, "replication", "wait", self.name, "--timeout", "90s", code=code)

    def differences(self, *flags):
        done = run(self.cluster, "replication", "verify", self.name, "--json", *flags, code=None)
        self.assertIn(done.returncode, (0, 2), done.stderr)
        found = [sorted((one["key"], one["kind"]) for one in each["differences"]) for each in json.loads(done.stdout)["destinations"]]
        self.assertEqual(done.returncode, 2 if any(found) else 0)
        return found

    def test_a_bucket_that_is_created_again(self):
        self.create()
        self.replicate(ExistingObjectReplication=OFF)
        for key in ("a", "a", "b"):
            self.put(key)
        for writes_first in (False, True):
            self.wait()
            for copy in self.copies.values():
                empty(self.remote, copy)
                self.remote.delete_bucket(Bucket=copy)
                versioned(self.remote, copy)
            if writes_first:
                self.put("c")
            self.wait()
            self.assert_equal()

    def test_a_restored_site_keeps_newer_tags_and_holds(self):
        old, new = self.new_site(), self.new_site()
        copies = {name: versioned(self.remote, f"{name}-{self.name}", lock=True) for name in self.TARGETS}
        for name, protocol in zip(self.TARGETS, ("minio", "s3"), strict=True):
            add_target(old, name, "s3", self.url, options={"protocol": protocol}, secrets=self.secrets)
        s3, where = old.s3(), {"Bucket": self.name, "Key": "k"}
        configure(s3, versioned(s3, self.name, lock=True), *(rule(*pair) for pair in copies.items()))
        s3.put_object(**where, Body=b"x", Tagging="by=old", ObjectLockLegalHoldStatus="OFF")

        def replicas(site):
            self.wait(site=site)
            return {
                (self.remote.head_object(Bucket=copy, Key="k")["ObjectLockLegalHoldStatus"],
                 self.remote.get_object_tagging(Bucket=copy, Key="k")["TagSet"][0]["Value"])
                for copy in copies.values()
            }

        self.assertEqual(replicas(old), {("OFF", "old")})
        restore = back_up(old)
        s3.put_object_legal_hold(**where, LegalHold={"Status": "ON"})
        s3.put_object_tagging(**where, **tagging("later"))
        self.assertEqual(replicas(old), {("ON", "later")})
        old.kill_all()
        restore(new)
        for name in self.TARGETS:
            run(new, "target", "resume", name)
        self.assertEqual(replicas(new), {("ON", "later")})
        run(new, "target", "update", "minio", "--url", self.url.replace("127.0.0.1", "localhost"), "--keep-secrets")
        self.assertEqual(replicas(new), {("ON", "later")})
        new.s3().put_object_tagging(**where, **tagging("new"))
        self.assertEqual(replicas(new), {("ON", "new")})
        run(new, "replication", "resync", self.name)
        self.assertEqual(replicas(new), {("OFF", "new")})

    def test_a_change_that_was_pending_in_a_backup_lifts_no_later_hold(self):
        old, new = self.new_site(), self.new_site()
        copy, s3, where = versioned(self.remote, self.name, lock=True), old.s3(), {"Bucket": self.name, "Key": "k"}
        add_target(old, "minio", "s3", self.url, secrets=self.secrets)
        configure(s3, versioned(s3, self.name, lock=True), rule("minio", copy))
        run(old, "target", "pause", "minio")
        s3.put_object(**where, Body=b"x", ObjectLockLegalHoldStatus="OFF")
        restore = back_up(old)
        s3.put_object_legal_hold(**where, LegalHold={"Status": "ON"})
        run(old, "target", "resume", "minio")
        self.wait(site=old)
        old.kill_all()
        restore(new)
        run(new, "target", "resume", "minio")
        self.wait(code=2, site=new)
        self.assertEqual(self.remote.head_object(**where)["ObjectLockLegalHoldStatus"], "ON")
        new.s3().put_object_legal_hold(**where, LegalHold={"Status": "ON"})
        run(new, "replication", "retry", self.name)
        self.wait(site=new)

    def test_a_change_from_a_mirror_reaches_the_other_destinations(self):
        east, west = self.new_site(), self.new_site()
        for s3 in (self.remote, east.s3(), west.s3()):
            versioned(s3, self.name, lock=True)
        add_target(east, "minio", "s3", self.url, secrets=self.secrets)
        both_ways = rule("peer", self.name, SourceSelectionCriteria={"ReplicaModifications": ON})
        for site, other, more in ((east, west, [rule("minio", self.name)]), (west, east, [])):
            add_target(site, "peer", "s3", other.endpoint, secrets={"access-key": other.access_key, "secret-key": other.secret_key})
            configure(site.s3(), self.name, both_ways, *more, deletes=True)
        versions = {key: east.s3().put_object(Bucket=self.name, Key=key, Body=b"x")["VersionId"] for key in ("held", "deleted")}
        self.wait(site=east)
        west.s3().put_object_legal_hold(Bucket=self.name, Key="held", LegalHold={"Status": "ON"})
        west.s3().delete_object(Bucket=self.name, Key="deleted", VersionId=versions["deleted"])
        for site in (west, east, west):
            self.wait(site=site)
        self.assertEqual(keys(self.remote, self.name), ["held"])
        run(east, "replication", "verify", self.name)

    @pytest.mark.early
    def test_catching_up_destroys_no_backup(self):
        self.create()
        self.replicate(ExistingObjectReplication=OFF)
        deleted, tagged = self.put("deleted"), self.put("tagged")
        self.wait()
        self.replicate(**OFF)
        self.s3.delete_object(**deleted)
        self.s3.put_object_tagging(**tagged, Tagging=TAGS)
        self.put("new")
        self.assertIn("disabled rule", self.wait(code=1).stderr)
        self.replicate(deletes=True, ExistingObjectReplication=OFF)
        self.command("replication", "resync", self.name)
        self.wait()
        self.assertEqual(self.differences(), [[("deleted", "extra")]] * 2)
        self.assertEqual(self.differences("--allow-extra"), [[], []])

    def test_keys_that_minio_merges_or_hides(self):
        self.create()
        self.replicate()
        kept = ["file", "folder/", "reports/1"]
        for key in kept:
            self.put(key, b"")
        self.wait()
        refused = [self.put(key) for key in ("/file", "file/a/b", "reports//1", "reports/../file", "folder__XLDIR__")]
        marker = {"Bucket": self.name, "Key": "reports"}
        refused.append(marker | {"VersionId": self.s3.delete_object(**marker)["VersionId"]})
        self.put("folder", b"")
        self.wait(code=2)
        self.drain(failed=2 * len(refused))
        for copy in self.copies.values():
            self.assertEqual(keys(self.remote, copy), sorted([*kept, "folder"]))
        for version in refused:
            self.s3.delete_object(**version)
        self.wait()
        self.assertEqual(self.differences(), [[], []])

    def test_related_keys_in_flight_together(self):
        self.create()
        for number in range(10):
            self.put(f"{number}")
            self.put(f"{number}/below")
        self.replicate()
        self.drain(failed=20)
        self.assertEqual([{kind for _, kind in each} for each in self.differences()], [{"missing"}] * 2)

    def test_verify_finds_each_difference(self):
        self.create(lock=True)
        self.replicate()
        size = 3 << 20
        for key in ("bytes", "current", "hold", "missing", "retention", "tags", "ü +%2F"):
            self.put(key, os.urandom(size if key == "bytes" else 10))
        for _ in range(110):
            self.put("pages")
        self.s3.delete_object(Bucket=self.name, Key="pages")
        self.put("z")
        self.wait()
        self.assertEqual(self.differences("--deep"), [[], []])
        for copy in self.copies.values():
            def replica(key, copy=copy):
                return {"Bucket": copy, "Key": key, "VersionId": self.remote.head_object(Bucket=copy, Key=key)["VersionId"]}

            self.remote.delete_object(**replica("missing"))
            self.remote.put_object_tagging(**replica("tags"), Tagging=TAGS)
            self.remote.put_object_legal_hold(**replica("hold"), LegalHold={"Status": "ON"})
            self.remote.put_object_retention(**replica("retention"), Retention=governance(1))
            self.remote.delete_object(Bucket=copy, Key="current")
            self.remote.put_object(Bucket=copy, Key="extra", Body=b"x")
        expected = [
            ("current", "current"), ("current", "extra"), ("extra", "extra"), ("hold", "legalHold"), ("missing", "missing"),
            ("retention", "retention"), ("tags", "tags"),
        ]
        self.assertEqual(self.differences(), [expected] * 2)

    def test_only_a_deep_verify_reads_the_bytes(self):
        self.create(["minio"])
        copy = self.copies["minio"]
        configure(self.s3, self.name, rule("minio", copy))
        data = os.urandom(3 << 20)
        self.put("key", data)
        self.wait()
        head = self.remote.head_object(Bucket=copy, Key="key")
        # MinIO's own replication may set the id and the ETag of other bytes.
        s3 = self.store.client()

        def forge(request, **_):
            request.url += f"?versionId={head['VersionId']}"
            request.headers["x-minio-source-etag"] = head["ETag"].strip('"')

        s3.delete_object(Bucket=copy, Key="key", VersionId=head["VersionId"])
        s3.meta.events.register_first("before-sign.s3.PutObject", forge)
        s3.put_object(Bucket=copy, Key="key", Body=data[:-1] + bytes([data[-1] ^ 1]))
        self.assertEqual((self.differences(), self.differences("--deep")), ([[]], [[("key", "content")]]))
