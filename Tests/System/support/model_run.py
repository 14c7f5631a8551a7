"""One seed of test_model.py: its stores, its random choices and its checks."""

import collections
import random
import secrets
import shutil
import tempfile
from pathlib import Path
from urllib.parse import unquote_plus

from cluster import scratch
from event_receivers import Webhook
from model_clients import KEYS, NOT_IN_MINIO, AccessClient, ObjectClient
from model_state import PRIVATE, SiteState, falling_sequencers
from model_steps import MIGRATED, Backups, Migration, Replication, Upkeep
from model_stores import Site, Store, expect
from model_undo import Undo, distinct_instant
from raw_s3 import RawS3
from replication_case import versioned

STEPS = 10
# Of the operator steps, the part that an undo step follows.
UNDO_SHARE = 0.7


class Run:
    """Clients use the site `active`. Once a `peer` exists, the two replicate `photos` to each other."""

    def __init__(self, seed, minio, minio_client):
        self.seed, self.minio, self.random = seed, minio, random.Random(seed)
        suffix = secrets.token_hex(4)
        self.names = {bucket: f"{bucket}-{suffix}" for bucket in SiteState().buckets}
        raw = RawS3(minio.url, minio.access_key, minio.secret_key)
        self.source = Store("minio", minio_client, raw, self.names, SiteState())
        self.keys = ["a", PRIVATE + "p", *self.random.sample(KEYS + NOT_IN_MINIO, 4)]
        self.has_lock, self.is_versioned = self.random.random() < 0.5, True
        self.disks, self.ranges = self.random.choice((1, 1, 1, 3)), self.random.choice((1, 2))
        self.active = self.peer = self.backup = None
        self.sites, self.log, self.counts, self.time = [], [], collections.Counter(), 0
        # Where the actions in progress are in the log.
        self.lines = []
        # Request id, bucket, key and event name of each change that a client made.
        self.changes = []
        # Versions that were locked or deleted, and those of them that `active` has not heard of.
        self.contested, self.unsettled = set(), set()
        # The ETag and Last-Modified of each version by its time, which must be the same at every site.
        self.stamps = {}
        # The tick and name of each operator step, and the length of the log at the tick of each moment.
        self.operator_steps, self.line_at = [], {}
        self.undo = Undo(self)
        self.directory = Path(tempfile.mkdtemp(prefix="dst-model-", dir=scratch()))
        self.webhook = Webhook().start()

    def close(self, keep):
        for site in self.sites:
            site.cluster.close(keep=keep)
        self.webhook.close()
        shutil.rmtree(self.directory)

    def tick(self):
        self.time += 1
        return self.time

    def note(self, text):
        self.log[self.lines[-1]] += f": {text}"

    def perform(self, weights, prefix=""):
        """Runs one of the weighted actions; another if that returns False. Returns its name."""
        weights = {action: weight for action, weight in weights.items() if weight}
        while weights:
            (action,) = self.random.choices(list(weights), list(weights.values()))
            self.lines.append(len(self.log))
            self.log.append(prefix + action.__name__)
            outcome = action()
            self.lines.pop()
            if outcome is not False:
                self.counts[prefix.lstrip() + action.__name__] += 1
                return action.__name__
            self.log.pop()
            del weights[action]
        return None

    def play(self):
        self.active = self.new_site().start()
        migration = Migration(self)
        if self.random.random() < 0.7:
            self.fill_source()
            self.perform({migration.migrate_start: 1})
        self.set_up(self.active)
        groups = [migration, Replication(self), Backups(self), Upkeep(self)]
        # Each seed favours some steps, so that it gets far with them.
        bias = collections.defaultdict(lambda: self.random.choice((0.3, 1, 1, 3)))
        for number in range(STEPS):
            # How much a cancelled migration has copied changes the draws of one step only.
            self.random.seed(f"{self.seed}/{number}")
            self.use(self.random.randint(1, 8))
            step = self.perform({step: weight * bias[step] for group in groups for step, weight in group.steps().items()})
            self.operator_steps.append((self.tick(), step))
            self.check(self.active)
            self.random.seed(f"{self.seed}/{number}/undo")
            if self.random.random() < UNDO_SHARE:
                self.perform(self.undo.steps())
                self.check(self.active)
        self.log.append("the end")
        if self.active.state.is_migrating:
            self.perform({migration.migrate_finish: 1})
            self.check(self.active)
        if self.peer:
            self.perform({Replication(self).fail_over: 1})
        self.check_events()

    def new_site(self, provisioned=True):
        disks = 1 if self.active and provisioned else self.disks
        self.sites.append(Site(f"site{len(self.sites) + 1}", self.names, disks, self.ranges, provisioned))
        return self.sites[-1]

    def set_up(self, site):
        if site.state.migration == "none":
            versioned(site.s3, self.names["photos"], self.has_lock)
            site.s3.create_bucket(Bucket=self.names["plain"])
        versioned(site.s3, self.names["scratch"])
        site.admin("PUT", "targets/hook", type="webhook", url=self.webhook.url)
        for bucket in MIGRATED:
            self.subscribe(site.s3, self.names[bucket])

    def subscribe(self, s3, bucket):
        queue = {"QueueArn": "arn:minio:sqs::hook:webhook", "Events": ["s3:ObjectCreated:*", "s3:ObjectRemoved:*"]}
        s3.put_bucket_notification_configuration(Bucket=bucket, NotificationConfiguration={"QueueConfigurations": [queue]})

    def fill_source(self):
        s3, photos = self.source.s3, self.names["photos"]
        s3.create_bucket(Bucket=self.names["plain"])
        s3.create_bucket(Bucket=photos, **({"ObjectLockEnabledForBucket": True} if self.has_lock else {}))
        if not self.has_lock:
            self.is_versioned = False
            self.use_source("photos")
            s3.put_bucket_versioning(Bucket=photos, VersioningConfiguration={"Status": "Enabled"})
            self.is_versioned = True
        for bucket in ["photos"] * 10 + ["plain"] * 4:
            self.use_source(bucket)

    def use_source(self, bucket):
        self.perform(ObjectClient(self, self.source, bucket).operations(), "  source ")
        if self.active.state.is_migrating:
            self.active.state.buckets[bucket].follow(self.source.state.buckets[bucket])

    def use(self, count):
        for _ in range(count):
            bucket, draw = self.random.choice(["photos"] * 4 + ["plain"]), self.random.random()
            if draw < 0.2:
                self.perform(AccessClient(self, self.active).operations(), "  ")
            elif draw < 0.45 and self.active.state.migration not in ("none", "finished"):
                self.use_source(bucket)
            else:
                self.perform(ObjectClient(self, self.active, bucket).operations(), "  ")
            self.remember(self.active)

    def remember(self, site):
        self.add_moment(site)
        for bucket in () if site.state.is_migrating else MIGRATED:
            self.check_stamps(site, bucket)

    def add_moment(self, site):
        """To the site's undo history. No replica may be in flight to the site."""
        instant, tick = distinct_instant(), self.tick()
        self.line_at[tick] = len(self.log)
        for bucket, history in site.state.histories.items():
            history.remember(instant, tick, site.state.buckets[bucket])
            if site.state.is_migrating:
                history.restart()

    def check_stamps(self, site, bucket):
        stamps = site.stamps(bucket)
        for version in site.state.buckets[bucket].listing():
            if not version.is_marker:
                found = stamps.get(version.name)
                expect(found, self.stamps.setdefault(version.time, found), f"{site.title}: {bucket}: {version.name}")

    def put(self, site):
        self.perform({ObjectClient(self, site, "photos").put: 1}, "  ")

    def may_change(self, store, bucket, version):
        """A lock at one site and a deletion at the other conflict, which only an operator can resolve."""
        return store is self.source or bucket != "photos" or version.name not in self.unsettled

    def is_detached(self, bucket, version):
        """Whether a site keeps its own state of this version of the source."""
        states = [site.state for site in self.sites] + ([self.backup.state] if self.backup else [])
        copies = (state.buckets[bucket].versions.get(version.name) for state in states)
        return any(copy and not copy.follows_source for copy in copies)

    def check(self, site):
        for bucket in MIGRATED:
            hidden = self.source.state.buckets[bucket].hidden_keys() if site.state.is_migrating else ()
            site.check_contents(bucket, hidden)
        if site.state.has_copy:
            site.check_contents("copy")
            self.check_stamps(site, "copy")
        site.check_rights()
        self.remember(site)

    def retire(self, site):
        """Queued events are lost with a site, so it delivers them first."""
        site.wait_for_events()
        site.node.kill()

    def check_events(self):
        for site in filter(None, (self.active, self.peer)):
            site.wait_for_events()
        records = [event["Records"][0] for event in self.webhook.events()]
        by_request = {record["responseElements"]["x-amz-request-id"]: record for record in records}
        sequencers = []
        for request, bucket, key, event in self.changes:
            assert request in by_request, f"no event {event} for {bucket}/{key}"
            record = by_request[request]
            described = record["s3"]["object"]
            expect((record["eventName"], unquote_plus(described["key"])), (f"s3:{event}", key), "an event")
            if event == "ObjectCreated:Put":
                label = described.get("userMetadata", {}).get("X-Amz-Meta-Label")
                expect(described.get("contentType"), f"text/{label}", f"the metadata in {described}")
            sequencers.append((bucket, key, described["sequencer"]))
        expect(falling_sequencers(sequencers), [], "sequencers that do not rise")
