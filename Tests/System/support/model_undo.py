"""The undo steps of test_model.py. They run between the other operator steps, and within a failover."""

import datetime
import json
import time
from collections import namedtuple
from urllib.parse import unquote_plus

from cluster import wait_until
from model_clients import ObjectClient, refused
from model_history import visible
from model_state import PRIVATE, Version
from model_steps import Replication, Steps, command
from model_stores import described, expect

TIME_FLAGS = {"rewind": "--at", "restore": "--since"}
# `index` is that of a moment, and `into` the bucket that is changed.
Request = namedtuple("Request", "verb bucket prefix index into")


def now():
    return datetime.datetime.now(datetime.timezone.utc).strftime("%Y-%m-%dT%H:%M:%S.%fZ")


def distinct_instant():
    """No change shares its millisecond, which is the resolution of the history."""
    time.sleep(0.002)
    instant = now()
    time.sleep(0.002)
    return instant


def mismatch(where, found, allowed):
    return f"{where} is {found}, not one of {[described(version) for version in allowed]}"


class Undo(Steps):
    def steps(self):
        if self.state.is_migrating:
            return {self.undo_while_migrating: 1}
        return {
            self.undo_rewind: 6, self.undo_restore: 3, self.undo_into_copy: 2, self.undo_too_far: 2,
            self.undo_purge: 0.7, self.undo_deleted_bucket: 1.5 * (self.state.migration != "interrupted"),
        }

    def path(self, bucket, prefix=""):
        return f"{self.run.names[bucket]}/{prefix}"

    def pick_bucket(self):
        return self.random.choice(("photos", "photos", "plain"))

    def pick_prefix(self):
        return self.random.choice(["", "", "", "", "a", self.random.choice([PRIVATE, *self.run.keys])])

    def draw(self, verb, bucket, into=None):
        """Prefers the moments for which the undo has something to do."""
        history, prefix = self.state.histories[bucket], self.pick_prefix()
        indexes = range(history.complete_from if verb == "rewind" else 0, len(history.moments))
        present = {version.key: version.time for version in self.state.buckets[bucket].objects()}

        def weight(index):
            then = {version.key: version.time for version in history.moments[index].bucket.objects()}
            return 10 if (then != present if verb == "rewind" else then.keys() - present.keys()) else 1

        (index,) = self.random.choices(indexes, [weight(index) for index in indexes])
        return Request(verb, bucket, prefix, index, into or bucket)

    def undo_rewind(self):
        self.in_place(self.draw("rewind", self.pick_bucket()))

    def undo_restore(self):
        bucket = self.pick_bucket()
        self.run.perform({ObjectClient(self.run, self.site, bucket).delete: 1}, "  ")
        self.run.remember(self.site)
        self.in_place(self.draw("restore", bucket))

    def in_place(self, request):
        run, name = self.run, self.run.names[request.bucket]
        # Only without events and replication does an undo remove delete markers.
        if request.bucket == "photos" and not self.state.has_replicated and self.random.random() < 0.4:
            run.note("without notifications")
            self.site.wait_for_events()
            self.site.s3.put_bucket_notification_configuration(Bucket=name, NotificationConfiguration={})
            self.undo(request, has_events=False)
            run.subscribe(self.site.s3, name)
        elif self.undo(request) and request.bucket == "photos" and self.state.rule == "Enabled":
            run.counts["undo_replicated"] += 1
            Replication(run).replication_wait()

    def rewind_with_backlog(self):
        """While the other site is down or its target is paused."""
        self.undo(self.draw("rewind", "photos"))

    def undo_into_copy(self):
        verb = self.random.choice(("rewind", "rewind", "restore"))
        self.state.has_copy = True
        self.undo(self.draw(verb, self.pick_bucket(), "copy"), has_events=False)

    def undo_deleted_bucket(self):
        must_stay = self.state.has_replicated or any(v.is_locked for v in self.state.buckets["photos"].listing())
        bucket = "plain" if must_stay else self.pick_bucket()
        run, s3, name = self.run, self.site.s3, self.run.names[bucket]
        request = self.draw(self.random.choice(list(TIME_FLAGS)), bucket)
        grant = {"Effect": "Allow", "Principal": "*", "Action": "s3:GetObject", "Resource": f"arn:aws:s3:::{name}/*"}
        s3.put_bucket_policy(Bucket=name, Policy=json.dumps({"Version": "2012-10-17", "Statement": [grant]}))
        self.delete_bucket(bucket)
        self.refuse(["was deleted at"], "rewind", self.path(bucket), "--at", distinct_instant())
        run.add_moment(self.site)
        self.undo(request, has_events=False)
        refused(["NoSuchBucketPolicy"], s3.get_bucket_policy, Bucket=name)
        versioning = s3.get_bucket_versioning(Bucket=name).get("Status")
        expect(versioning, "Enabled" if bucket == "photos" else None, "the versioning of a bucket that has returned")
        if bucket == "photos" and run.has_lock:
            s3.get_object_lock_configuration(Bucket=name)
        run.subscribe(s3, name)

    def delete_bucket(self, bucket):
        model, name = self.state.buckets[bucket], self.run.names[bucket]
        is_forced = not (bucket == "photos" and self.run.has_lock) and self.random.random() < 0.5
        self.run.note(f"forced={is_forced}")
        for version_name in list(model.versions):
            if is_forced:
                model.remove(version_name)
            else:
                self.run.perform({ObjectClient(self.run, self.site, bucket).delete_version: 1}, "  ")
        self.site.wait_for_events()
        response = self.site.raw.request("DELETE", f"/{name}", {"x-minio-force-delete": "true"} if is_forced else {})
        expect(response.status, 204, f"DELETE {name}: {response.body}")
        self.state.has_deleted_bucket = True

    def refuse(self, reasons, *arguments):
        """The check that follows each step finds any change."""
        message = command(self.site, {}, "undo", *arguments, "--yes", codes=(1,)).stderr
        assert any(reason in message for reason in reasons), f"{arguments} is not refused with {reasons}: {message}"
        return message

    def undo_while_migrating(self):
        verb, bucket = self.random.choice(list(TIME_FLAGS)), self.pick_bucket()
        flags = self.random.choice(([], ["--accept-incomplete"], ["--to", self.run.names["copy"]]))
        instant = self.random.choice(self.state.histories[bucket].moments).instant
        self.refuse(["until its migration has ended"], verb, self.path(bucket), TIME_FLAGS[verb], instant, *flags)

    def undo_too_far(self):
        """To before the end of a migration or a restore, a purged removal, or the bucket's creation."""
        bucket = self.pick_bucket()
        history, reasons = self.state.histories[bucket], ["is complete only since", "did not exist then"]
        if not history.refused_before:
            self.refuse(reasons, "rewind", self.path(bucket), "--at", "1d")
            return
        index = self.random.choice((history.refused_before - 1, self.random.randrange(history.refused_before)))
        self.run.note(f"{bucket} at {history.moments[index].instant}")
        message = self.refuse(reasons, "rewind", self.path(bucket), "--at", history.moments[index].instant)
        if "--accept-incomplete" in message and self.random.random() < 0.5:
            self.in_place(Request("rewind", bucket, self.pick_prefix(), index, bucket))

    def undo_purge(self):
        bucket, prefix = self.pick_bucket(), self.pick_prefix()
        self.run.note(f"{self.site.title} {bucket}/{prefix}")
        self.site.run("undo", "purge", self.path(bucket, prefix), "--yes")
        self.state.histories[bucket].purge(prefix)
        listed = json.loads(self.site.run("undo", "list", self.path(bucket, prefix), "--json").stdout)["objects"]
        expect([entry for entry in listed if entry["cause"] != "deleteMarker"], [], "the history after a purge")

    def outcomes(self, request, key):
        """What may be the key's object afterwards."""
        history, present = self.state.histories[request.bucket], visible(self.state.buckets[request.into], key)
        if not key.startswith(request.prefix):
            return [present]
        stores = [self.run.source, *self.run.sites]
        known = [v for store in stores for states in store.state.buckets[request.bucket].past.values() for v in states]
        if request.verb == "rewind":
            return history.rewound(request.index, key, known) + [present] * (request.index < history.complete_from)
        if present or visible(self.state.buckets[request.bucket], key):
            return [present]
        return history.restored(request.index, key, known, request.bucket == "photos")

    def undo(self, request, has_events=True):
        """Returns the keys that it has changed."""
        run, site, history = self.run, self.site, self.state.histories[request.bucket]
        moment, outcomes = history.moments[request.index], {key: self.outcomes(request, key) for key in run.keys}
        arguments = [request.verb, self.path(request.bucket, request.prefix), TIME_FLAGS[request.verb], moment.instant]
        arguments += ["--to", run.names[request.into]] * (request.into != request.bucket)
        arguments += ["--accept-incomplete"] * (request.index < history.complete_from)
        run.note(f"{site.title} {' '.join(arguments)}, after line {run.line_at[moment.tick]}")
        first_event, started = len(run.webhook.events()), now()
        report = json.loads(site.run("undo", *arguments, "--yes", "--json").stdout)
        changes = {change["key"]: change["action"] for change in report["changes"]}
        run.note(changes)
        assert changes.keys() <= outcomes.keys(), f"changes of unknown keys: {changes}"
        for key, allowed in outcomes.items():
            if key not in changes:
                self.check_unchanged(request.into, key, allowed)
                continue
            version = self.adopt(request.into, key, allowed, has_events, started)
            if has_events:
                self.check_event(request.into, key, version, first_event)
        run.check(site)
        if changes:
            run.counts[f"{request.verb}_with_changes"] += 1
            for step in {step for tick, step in run.operator_steps if tick > moment.tick}:
                run.counts[f"undo_across_{step}"] += 1
        return changes

    def is_replicated(self, bucket):
        return bucket == "photos" and self.state.has_replicated

    def check_unchanged(self, bucket, key, allowed):
        present, stamps = visible(self.state.buckets[bucket], key), self.run.stamps

        def is_as_good(wanted):
            if not (wanted and present):
                return wanted is present
            if (wanted.body, wanted.label) != (present.body, present.label) or wanted.time not in stamps:
                return False
            old, new = stamps[wanted.time], stamps[present.time]
            return old == new or (self.is_replicated(bucket) and (old.etag, wanted.tags) == (new.etag, present.tags))

        assert any(map(is_as_good, allowed)), mismatch(f"{bucket}: unchanged {key!r}", described(present), allowed)

    def adopt(self, bucket, key, allowed, has_events, started):
        """Checks what an undo has made of a key, and changes the model to match. Returns the new version."""
        run, model, where = self.run, self.state.buckets[bucket], f"{self.site.title}: {bucket}: {key!r}"
        present, found = visible(model, key), self.site.read(bucket, key)
        assert any((v and v.time) != (present and present.time) for v in allowed), f"{where} must not change"
        listed = [(name[1], stamp) for name, stamp in self.site.stamps(bucket).items() if name[0] == key]
        version_id, stamp = listed[0] if listed else (None, None)
        if not found:
            assert present and None in allowed, mismatch(where, None, allowed)
            if bucket != "photos":
                return model.remove(present.name)
            model.add(Version(key, version_id, run.tick()))
            return model.current(key)
        newest = next((version for version in model.history(key) if not version.is_marker), None)
        can_unhide = bucket == "photos" and not (has_events or present or self.is_replicated(bucket))
        if can_unhide and newest and newest.id == version_id:
            assert newest in allowed, mismatch(where, found, allowed)
            run.counts["undo_removed_markers"] += 1
            while model.current(key).is_marker:
                model.remove(model.current(key).name)
            return None
        assert bucket != "photos" or (key, version_id) not in model.past, f"{where} has an old id, {version_id}"
        has_new_time = self.is_replicated(bucket)
        assert not has_new_time or stamp.modified >= started[:19], f"{where} has an old time, {stamp}"
        tick, expected = run.tick(), []
        for wanted, lock in self.with_locks(bucket, allowed):
            version = Version(key, version_id, tick, wanted.body, wanted.label, wanted.tags, *lock)
            # The stamp is unknown if no listing of a site has had the version.
            old = run.stamps.get(wanted.time, stamp)
            expected.append((described(version), old._replace(modified=stamp.modified) if has_new_time else old))
            if expected[-1] == (found, stamp):
                model.add(version)
                return version
        raise AssertionError(f"{where} is {found, stamp}, not one of {expected}")

    def with_locks(self, bucket, allowed):
        """A version that an earlier undo has brought back returns with the lock that it has got since."""
        for wanted in filter(None, allowed):
            if bucket == "copy":
                yield wanted, (False, None)
                continue
            versions = self.state.buckets[bucket].history(wanted.key)
            is_gone = all(version.time != wanted.time for version in versions)
            for holder in [wanted, *(v for v in versions if is_gone and (v.body, v.label) == (wanted.body, wanted.label))]:
                yield wanted, (holder.hold, holder.retention)

    def check_event(self, bucket, key, version, first_event):
        kind = "s3:ObjectCreated:" if version and not version.is_marker else "s3:ObjectRemoved:"
        wanted = self.run.names[bucket], key, version.id if version else "null"

        def find():
            for event in self.run.webhook.events()[first_event:]:
                record = event["Records"][0]
                name, fields = record["s3"]["bucket"]["name"], record["s3"]["object"]
                found = name, unquote_plus(fields["key"]), fields.get("versionId") or "null"
                if found == wanted and record["eventName"].startswith(kind):
                    return record
            return None

        wait_until(f"the event {kind}* for {wanted}", find, pause=0.02)
