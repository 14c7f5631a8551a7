"""The model of test_model.py: what each site must hold and allow. No I/O."""

import copy
from dataclasses import dataclass, field, replace

from model_history import History

PRIVATE = "private/"
ATTRIBUTES = ("tags", "hold", "retention")


@dataclass(frozen=True)
class Version:
    """`body` is None for a delete marker. `time` and `edited` are ticks of one clock for the whole run."""

    key: str
    id: str
    time: int
    body: bytes | None = None
    label: str = ""
    tags: tuple = ()
    hold: bool = False
    retention: tuple | None = None
    edited: dict = field(default_factory=dict)
    is_imported: bool = False
    follows_source: bool = False

    @property
    def name(self):
        return self.key, self.id

    @property
    def is_marker(self):
        return self.body is None

    @property
    def is_locked(self):
        return self.hold or self.retention is not None

    def merged(self, other):
        """The later change of each attribute wins."""
        newer = [name for name in ATTRIBUTES if other.edited.get(name, 0) > self.edited.get(name, 0)]
        edited = self.edited | {name: other.edited[name] for name in newer}
        return replace(self, edited=edited, **{name: getattr(other, name) for name in newer})


class Bucket:
    """Versions by name, which is the pair of key and id. An unversioned object has the id `null`."""

    def __init__(self):
        self.versions = {}
        self.removed = set()
        # Of a migration: names that clients have deleted here, and names that a pass has copied.
        self.overridden, self.copied = set(), set()
        # Every state that a client or an undo has given each version here.
        self.past = {}
        # How often changes have arrived from another site.
        self.receipts = 0

    def contents(self):
        """A copy with only what the undo history needs."""
        bucket = Bucket()
        bucket.versions, bucket.receipts = dict(self.versions), self.receipts
        return bucket

    def listing(self):
        """By key, and newest first. Versions that were written here are above all imported ones."""
        return sorted(self.versions.values(), key=lambda v: (v.key.encode(), v.is_imported, -v.time))

    def history(self, key):
        return [version for version in self.listing() if version.key == key]

    def current(self, key):
        return next(iter(self.history(key)), None)

    def objects(self):
        """What a listing without versions shows."""
        heads = (self.current(key) for key in dict.fromkeys(version.key for version in self.listing()))
        return [version for version in heads if not version.is_marker]

    def add(self, version):
        self.versions[version.name] = version
        self.past[version.name] = (*self.past.get(version.name, ()), version)

    def edit(self, name, attribute, value, time):
        old = self.versions[name]
        self.add(replace(old, edited=old.edited | {attribute: time}, follows_source=False, **{attribute: value}))

    def remove(self, name):
        """A version that this makes current no longer depends on the source."""
        was_current = name in self.versions and self.current(name[0]).name == name
        self.versions.pop(name, None)
        self.removed.add(name)
        self.overridden.add(name)
        if was_current and (exposed := self.current(name[0])) and not exposed.is_marker:
            self.versions[exposed.name] = replace(exposed, follows_source=False)

    def hidden_keys(self):
        """Of a source: MinIO leaves `a/b` out of a bucket's listing while `a` has a version."""
        keys = {key for key, _ in self.versions}
        return {key for key in keys if any(key.startswith(other + "/") for other in keys)}

    def suspect_folders(self):
        """Of a source: the objects that may hide keys, for all that a migration can know."""
        keys = {key for key, _ in self.past}
        empty = {key for (key, _), states in self.past.items() if any(not state.body for state in states)}
        return {key + "/" for key in keys if key in empty or any(other.startswith(key + "/") for other in keys)}

    def follow(self, source):
        """During a migration, clients see the source's present versions below their own changes."""
        for name, version in list(self.versions.items()):
            if version.follows_source and name not in source.versions:
                del self.versions[name]
                self.copied.discard(name)
                self.removed.add(name)
        for name, version in source.versions.items():
            if name not in self.overridden and (name not in self.versions or self.versions[name].follows_source):
                self.versions[name] = imported(version)

    def detach(self):
        self.versions = {name: replace(version, follows_source=False) for name, version in self.versions.items()}

    def adopt(self, source):
        """A migration starts again without a complete record of changes: all that is here stays."""
        self.detach()
        self.overridden &= source.versions.keys()

    def possible_copies(self, source, name):
        """The states in which an interrupted migration may leave a name; None stands for no version."""
        present = self.versions.get(name)
        if name in self.overridden or (present and not present.follows_source):
            return [present]
        states = [imported(version) for version in source.past.get(name, ())]
        return states if name in self.copied else [*states, None]

    def receive(self, other):
        """Takes all changes of the other site's bucket."""
        before = dict(self.versions), set(self.removed)
        for name in sorted(other.removed - self.removed - other.versions.keys()):
            self.remove(name)
        for name, version in other.versions.items():
            if name in self.versions:
                self.versions[name] = self.versions[name].merged(version)
            elif name not in self.removed:
                self.versions[name] = replace(version, follows_source=False)
        self.receipts += before != (self.versions, self.removed)


def imported(version):
    return replace(version, is_imported=True, follows_source=True)


@dataclass(frozen=True)
class Principal:
    """`state` is active, disabled, denied (by a further policy) or deleted."""

    kind: str
    key: str
    secret: str
    user: str | None = None
    state: str = "active"

    def allows(self, action, bucket, key=""):
        """`action` is read, write, notify or replicate, and `bucket` is photos, plain or scratch."""
        if self.state != "active":
            return False
        if action in ("notify", "replicate"):
            return self.kind == "unrestricted" or (self.kind, action) == ("publisher", "notify")
        return {
            "unrestricted": True,
            "prefix": bucket == "photos" and key.startswith("a"),
            "reader": bucket == "photos" and action == "read",
            "provisioned": bucket == "photos",
            "staff": not key.startswith(PRIVATE),
            "intern": bucket == "scratch",
            "publisher": bucket == "scratch",
        }[self.kind]


class SiteState:
    """`migration` is none, running, paused, interrupted or finished. `rule` is None, Enabled or Disabled."""

    def __init__(self):
        self.buckets = {name: Bucket() for name in ("photos", "plain", "scratch", "copy")}
        self.histories = {name: History() for name in ("photos", "plain")}
        # Whether an undo has created `copy`, and whether one has brought back a deleted bucket.
        self.has_copy = self.has_deleted_bucket = False
        self.principals = {}
        self.migration, self.rule, self.has_target = "none", None, False
        self.has_replicated = False

    @property
    def is_migrating(self):
        return self.migration in ("running", "paused")

    def snapshot(self):
        return copy.deepcopy(self)


def falling_sequencers(changes):
    """`changes` are triples of bucket, key and sequencer, in the order in which clients made them."""
    last, found = {}, []
    for bucket, key, sequencer in changes:
        if sequencer <= last.get((bucket, key), ""):
            found.append(f"{bucket}/{key}: {sequencer} follows {last[bucket, key]}")
        last[bucket, key] = sequencer
    return found
