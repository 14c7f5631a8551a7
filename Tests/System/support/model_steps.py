"""The operator steps of test_model.py. Each class has `steps`, the weights of those that are possible now."""

import json
import os
import shutil
import subprocess
from collections import namedtuple

from cluster import DSTNODE, wait_until
from model_clients import NOT_IN_MINIO, ObjectClient, refused
from model_stores import CODED_BYTES_MIN, Store, expect
from replication_case import rule, versioned
from test_two_sites import POLICY, RULES

MIGRATED = ("photos", "plain")
TIMEOUT = ("--timeout", "60s")
Backup = namedtuple("Backup", "location variables site peer state")


def command(site, variables, *arguments, codes=(0,)):
    done = subprocess.run(
        [DSTNODE, *map(str, arguments)], env=site.cluster.client_environment() | variables,
        stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=300, check=False,
    )
    assert done.returncode in codes, f"{site.title}: {arguments} exited with {done.returncode}: {done.stdout}{done.stderr}"
    return done


class Steps:
    def __init__(self, run):
        self.run, self.random, self.photos = run, run.random, run.names["photos"]

    @property
    def site(self):
        return self.run.active

    @property
    def state(self):
        return self.site.state

    def interrupt_migration(self, site):
        site.state.migration = "interrupted"
        for bucket in MIGRATED:
            site.adopt_copies(bucket, self.run.source.state.buckets[bucket])


class Migration(Steps):
    def steps(self):
        if self.state.has_deleted_bucket:
            # The bucket has returned without the record of its migration.
            return {}
        if not self.state.is_migrating:
            return {self.migrate_start_again: {"none": 0, "interrupted": 6, "finished": 0.5}[self.state.migration]}
        toggle = self.migrate_pause if self.state.migration == "running" else self.migrate_resume
        return {toggle: 2, self.migrate_cancel: 3, self.migrate_verify: 2, self.migrate_finish: 3}

    def migrate(self, *arguments, **options):
        return command(self.site, self.run.minio.credentials, "migrate", *arguments, **options)

    def pairs(self):
        return [(self.state.buckets[bucket], self.run.source.state.buckets[bucket]) for bucket in MIGRATED]

    def start(self, wait, **options):
        buckets = [word for bucket in MIGRATED for word in ("--bucket", self.run.names[bucket])]
        flags = ["--wait", *TIMEOUT] if wait else []
        return self.migrate("start", "--from", self.run.minio.url, *buckets, *flags, **options)

    def started(self, has_waited):
        self.state.migration = "running"
        for here, source in self.pairs():
            here.follow(source)
            if has_waited:
                here.copied |= {name for name in source.versions if name[0] not in source.hidden_keys()}

    def migrate_start(self):
        for bucket in MIGRATED:
            self.run.source.check_contents(bucket, self.run.source.state.buckets[bucket].hidden_keys())
        wait = self.random.random() < 0.5
        self.run.note(f"wait={wait}")
        self.start(wait)
        self.started(wait)

    def migrate_start_again(self):
        if self.state.rule:
            self.run.note("not while it has a rule")
            self.migrate("start", "--from", self.run.minio.url, "--bucket", self.photos, codes=(1,))
            Replication(self.run).remove_rule()
        adopted = []
        for bucket, (here, source) in zip(MIGRATED, self.pairs(), strict=True):
            has_replicated = self.state.has_replicated and bucket == "photos"
            if has_replicated or self.state.migration == "finished":
                here.adopt(source)
                adopted += [] if here.versions else [bucket]
        self.migrate_start()
        for bucket in adopted:
            self.delete_again(bucket)

    def delete_again(self, bucket):
        """As `start` warns, deleted versions may return to a bucket that is empty."""
        here, source = self.state.buckets[bucket], self.run.source.state.buckets[bucket]
        deleted = sorted(here.overridden - here.versions.keys(), key=lambda name: source.versions[name].time)
        returned = [name for name in deleted if self.site.read(bucket, *name)]
        here.overridden -= set(returned)
        here.follow(source)
        client = ObjectClient(self.run, self.site, bucket)
        for name in returned:
            self.run.counts["deleted_again"] += 1
            if not here.versions[name].is_locked:
                client.remove(here.versions[name])
            elif self.run.peer:
                # The peer remembers the deletion, and would refuse this version for ever.
                self.run.retire(self.run.peer)
                Replication(self.run).forget_peer()
                self.run.peer = None

    def migrate_pause(self):
        self.migrate("pause")
        self.state.migration = "paused"

    def migrate_resume(self):
        self.migrate("resume")
        self.state.migration = "running"

    def migrate_cancel(self):
        self.migrate("cancel", "--yes", *TIMEOUT)
        self.interrupt_migration(self.site)

    def migrate_verify(self):
        self.start(wait=True)
        self.started(has_waited=True)
        report = json.loads(self.migrate("verify", "--deep", "--json", codes=(0, 2)).stdout)
        for difference in report["differences"]:
            assert difference["kind"] == "notCompared" and difference["key"] in self.suspects(), difference

    def suspects(self):
        return {folder for _, source in self.pairs() for folder in source.suspect_folders()}

    def migrate_finish(self):
        if self.state.migration == "paused":
            self.migrate_resume()
        # A hidden key is copied only if a client has read it.
        self.run.check(self.site)
        if self.migrate("finish", *TIMEOUT, codes=(0, 2)).returncode:
            for failure in self.site.admin("GET", "migration/failures")["failures"]:
                assert failure.get("key") in self.suspects(), failure
            self.run.note("with hidden keys")
            self.migrate("finish", "--accept-hidden-keys", *TIMEOUT)
        self.state.migration = "finished"
        for here, _ in self.pairs():
            here.detach()


class Replication(Steps):
    """Follows docs/recover/failover.md."""

    def steps(self):
        if self.state.is_migrating:
            return {self.replicate_while_migrating: 0.5}
        if not self.run.peer:
            return {self.add_peer: 8, self.replicate_to_minio: 0.5}
        steps = {self.resync: 1, self.replace_peer: 1, self.fail_over: 2, self.replicate_to_minio: 0.5}
        if self.state.rule != "Enabled":
            return steps | {self.put_rule_back: 4, self.wait_without_rule: 2}
        return steps | {
            self.disable_rule: 1.5, self.remove_rule: 1.5, self.replication_wait: 1,
            self.replication_verify: 1, self.fail_over_with_backlog: 1,
        }

    def rules(self, status):
        found = json.loads(RULES.replace("photos", self.photos))["Rules"]
        return [entry | {"Status": status} for entry in found] if status else []

    def configure(self, site, rules):
        if rules:
            site.s3.put_bucket_replication(Bucket=self.photos, ReplicationConfiguration={"Role": "", "Rules": rules})
            site.state.has_replicated = True
        else:
            site.s3.delete_bucket_replication(Bucket=self.photos)

    def set_rule(self, site, status):
        self.configure(site, self.rules(status))
        site.state.rule = status

    def point(self, site, other):
        """Makes `other` the target `peer` of `site`."""
        key = other.admin("POST", "users/dstorage/keys", label="peer", policy=POLICY.replace("photos", self.photos))
        secrets = {"access-key": key["id"], "secret-key": key["secret"]}
        if site.state.has_target:
            site.admin("POST", "targets/peer/update", url=other.cluster.endpoint, secrets=secrets)
        else:
            site.admin("PUT", "targets/peer", type="s3", url=other.cluster.endpoint, secrets=secrets)
        site.state.has_target = True

    def wait(self, site, other):
        done = site.run("replication", "wait", self.photos, *TIMEOUT, code=None)
        if done.returncode:
            failures = site.run("replication", "failures", self.photos, code=None).stdout
            raise AssertionError(f"{site.title}: wait exited with {done.returncode}: {done.stdout}{done.stderr}{failures}")
        other.state.buckets["photos"].receive(site.state.buckets["photos"])

    def add_peer(self):
        self.run.peer = peer = self.run.new_site().start()
        self.run.note(peer.title)
        self.run.set_up(peer)
        for site, other in ((self.site, peer), (peer, self.site)):
            self.point(site, other)
            self.set_rule(site, "Enabled")

    def forget_peer(self):
        self.remove_rule()
        self.site.admin("DELETE", "targets/peer")
        self.state.has_target = False

    def replace_peer(self):
        self.run.retire(self.run.peer)
        if self.random.random() < 0.5:
            self.run.note("the target is removed first")
            self.forget_peer()
        self.add_peer()
        self.replication_wait()

    def disable_rule(self):
        self.set_rule(self.site, "Disabled")

    def remove_rule(self):
        self.set_rule(self.site, None)

    def put_rule_back(self):
        self.set_rule(self.site, "Enabled")
        self.replication_wait()

    def replication_wait(self):
        self.wait(self.site, self.run.peer)
        self.run.check(self.run.peer)

    def wait_without_rule(self):
        if command(self.site, {}, "replication", "wait", self.photos, *TIMEOUT, codes=(0, 1, 2)).returncode == 0:
            self.run.peer.state.buckets["photos"].receive(self.state.buckets["photos"])
            self.run.check(self.run.peer)

    def resync(self):
        """From either site. The peer may lack the latest changes, and must not undo them."""
        site = self.random.choice((self.site if self.state.rule == "Enabled" else self.run.peer, self.run.peer))
        self.run.note(f"from {site.title}")
        site.run("replication", "resync", self.photos)
        self.settle()

    def settle(self):
        """A version that was deleted here is a failure at the peer, until the deletion arrives there."""
        command(self.run.peer, {}, "replication", "wait", self.photos, *TIMEOUT, codes=(0, 2))
        if self.state.rule == "Enabled":
            self.wait(self.site, self.run.peer)
            self.wait(self.run.peer, self.site)
            self.run.check(self.run.peer)

    def replication_verify(self):
        """It must also report a version that is held back."""
        self.replication_wait()
        verify = ("replication", "verify", self.photos, *["--deep"] * self.random.randint(0, 1))
        self.site.run(*verify)
        self.site.admin("POST", "targets/peer/pause")
        self.run.put(self.site)
        self.site.run(*verify, code=2)
        self.site.admin("POST", "targets/peer/resume")

    def switch(self):
        self.run.active, self.run.peer = self.run.peer, self.run.active
        self.run.log.append(f"  clients use {self.site.title}")

    def fail_over(self):
        if self.state.rule != "Enabled":
            self.set_rule(self.site, "Enabled")
        self.replication_wait()
        self.switch()

    def fail_over_with_backlog(self):
        run, failed = self.run, self.site
        self.replication_wait()
        failed.admin("POST", "targets/peer/pause")
        run.contested.clear()
        run.use(4)
        run.perform({run.undo.rewind_with_backlog: self.random.randint(0, 1)}, "  ")
        failed.node.kill()
        self.switch()
        run.unsettled = set(run.contested)
        run.use(4)
        run.perform({run.undo.rewind_with_backlog: self.random.randint(0, 1)}, "  ")
        run.check(self.site)
        run.unsettled = set()
        failed.start().admin("POST", "targets/peer/resume")
        self.settle()

    def replicate_while_migrating(self):
        if not self.state.has_target:
            return False
        refused(["InvalidRequest", "InvalidBucketState"], self.configure, site=self.site, rules=self.rules("Enabled"))

    def replicate_to_minio(self):
        """`wait` may fail only if MinIO cannot hold a key, and then the other keys must arrive."""
        run, model, target = self.run, self.state.buckets["photos"], f"minio-{self.run.tick()}"
        minio, name = run.minio, f"{self.photos}-{target}"
        versioned(run.source.s3, name, run.has_lock)
        secrets = {"access-key": minio.access_key, "secret-key": minio.secret_key}
        self.site.admin("PUT", f"targets/{target}", type="s3", url=minio.url, secrets=secrets)
        self.configure(self.site, [*self.rules(self.state.rule), rule(target, name, Priority=9)])
        if len(run.sites) > 1:
            # Only a resync sends the replicas from another site.
            self.site.admin("POST", f"replication/{self.photos}/resync?target={target}")
        keys, hidden = {key for key, _ in model.versions}, model.hidden_keys()
        unfit = {k for k in keys if k in NOT_IN_MINIO or k.endswith("/") or any(h.startswith(k + "/") for h in hidden)}
        unfit |= hidden
        wait = ("replication", "wait", self.photos, "--target", target, *TIMEOUT)
        exempt = unfit if command(self.site, {}, *wait, codes=(0, 2) if unfit else (0,)).returncode else ()
        listed = Store(target, None, run.source.raw, {"photos": name}, None).listing("photos", "versions", "Size")
        expect(
            [(key, int(size or 0)) for key, size in listed if key not in exempt],
            [(v.key, len(v.body or b"")) for v in model.listing() if v.key not in exempt], "the replicas in MinIO",
        )
        self.configure(self.site, self.rules(self.state.rule))
        self.site.admin("DELETE", f"targets/{target}")


class Backups(Steps):
    """Follows docs/recover/restore.md."""

    def steps(self):
        return {self.restore_drill: 0.3, self.restore: 2.5, self.back_up: 0.5} if self.run.backup else {self.back_up: 3}

    def back_up(self):
        run, location, variables = self.run, self.run.directory / self.site.title, {}
        if self.random.random() < 0.3:
            location = f"s3://{versioned(run.source.s3, f'{self.photos}-backup-{run.tick()}')}/backups"
            values = run.minio.url, run.minio.access_key, run.minio.secret_key
            variables = {f"BACKUP_S3_{n}": v for n, v in zip(("ENDPOINT", "ACCESS_KEY", "SECRET_KEY"), values, strict=True)}
        run.note(f"{self.site.title} to {location}")
        created = json.loads(command(self.site, variables, "backup", "create", "--to", location, "--with-data", "--json").stdout)
        variables["ENCRYPTION_KEY"] = self.site.node.environment["ENCRYPTION_KEY"]
        run.backup = Backup((location, "--id", created["id"]), variables, self.site, run.peer, self.state.snapshot())

    def restored_site(self):
        backup, site = self.run.backup, self.run.new_site(provisioned=False).start()
        self.run.note(f"{backup.site.title} as {site.title}")
        command(site, backup.variables, "backup", "restore", *backup.location)
        site.state = backup.state.snapshot()
        for history in site.state.histories.values():
            history.restart()
        if site.state.is_migrating:
            self.interrupt_migration(site)
        self.run.check(site)
        return site

    def restore_drill(self):
        self.restored_site().node.kill()

    def restore(self):
        """The site that was backed up is lost. So is its peer, unless that is still the one of the backup."""
        run, backup, replication = self.run, self.run.backup, Replication(self.run)
        has_survivor = backup.peer and {backup.site, backup.peer} == {run.active, run.peer}
        has_survivor = has_survivor and not self.state.is_migrating and not backup.state.is_migrating
        if has_survivor and backup.site is run.active:
            replication.fail_over()
        elif has_survivor:
            replication.set_rule(self.site, "Enabled")
        for lost in filter(None, [run.peer] if has_survivor else [run.active, run.peer]):
            run.retire(lost)
        if has_survivor:
            run.use(3)
        site = self.restored_site()
        site.run("fsck")
        site.admin("DELETE", "hold")
        site.node.kill()
        site.provision()
        site.start().admin("POST", "targets/hook/resume")
        if has_survivor:
            self.fail_back(site)
            return
        run.active, run.peer = site, None
        if site.state.has_target:
            replication.forget_peer()

    def fail_back(self, restored):
        replication = Replication(self.run)
        self.run.counts["fail_back_to_restored"] += 1
        self.run.peer = restored
        replication.point(restored, self.site)
        replication.set_rule(restored, "Enabled")
        replication.point(self.site, restored)
        self.site.run("replication", "resync", self.photos)
        replication.wait(self.site, restored)
        restored.admin("POST", "targets/peer/resume")
        replication.wait(restored, self.site)
        self.run.check(self.site)
        replication.fail_over()


class Upkeep(Steps):
    def steps(self):
        has_disks = self.site.disks > 1
        return {self.restart: 0.4, self.rotate_key: 1, self.convert: 2.5 * has_disks, self.drain: 1.5 * has_disks}

    def restart(self):
        self.site.restart()

    def rotate_key(self):
        """Follows docs/operate/secrets.md."""
        site, new = self.site, self.random.randbytes(32).hex()
        site.restart(ENCRYPTION_KEY=f"{new},{site.node.environment['ENCRYPTION_KEY']}")
        wait_until("the rotation", lambda: site.admin("GET", "encryption")["ring"]["isRotationComplete"], pause=0.05)
        site.restart(ENCRYPTION_KEY=new)

    def drain(self):
        """Replaces a disk other than the first, which has the catalogue."""
        site, old = self.site, self.site.paths[1]
        site.paths.append(f"{site.cluster.directory}/added{self.run.tick()}")
        os.mkdir(site.paths[-1])
        site.restart(DATA_PATHS=",".join(site.paths))

        def has_joined():
            return (site.paths[-1], "up") in [(n.get("disk"), n["state"]) for n in site.admin("GET", "status")["nodes"]]

        wait_until("the new disk", has_joined, pause=0.05)
        site.run("disk", "drain", f"{site.node.name}:{old}", "--wait", "120s")
        site.run("disk", "remove", f"{site.node.name}:{old}")
        site.paths.remove(old)
        site.restart(DATA_PATHS=",".join(site.paths))
        shutil.rmtree(old)
        # The other disks would mask a missing copy in a read.
        site.run("fsck")

    def convert(self):
        site = self.site
        before = site.admin("GET", "erasure")["conversion"]["convertedChunks"]
        stored = [v for bucket in MIGRATED for v in self.state.buckets[bucket].listing() if not v.follows_source]
        site.profile = "2+1" if site.profile == "off" else "off"
        self.run.note(site.profile)
        site.run("erasure", "set", site.profile)
        after = json.loads(site.run("erasure", "--wait", "--json", *TIMEOUT).stdout)["conversion"]["convertedChunks"]
        if site.profile != "off" and any(len(version.body or b"") > CODED_BYTES_MIN for version in stored):
            assert after > before, "no chunk was converted"
