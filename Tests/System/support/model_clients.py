"""The client operations of test_model.py. Each makes a request, and changes the model to match."""

import datetime
import json
import time
from dataclasses import replace
from urllib.parse import urlencode

from botocore.exceptions import ClientError

from migration_case import put_parts
from model_state import PRIVATE, Principal, Version
from model_stores import CODED_BYTES_MIN, expect
from replication_case import rule

KEYS = ["a/b", "a/b/c", "a-b", "dir/", "dir/x", "with space", "plus+sign", "50%25 %", "ü/日本", PRIVATE + "q"]
NOT_IN_MINIO = ["x//y", "d/../e"]
FIRST_RETENTION = datetime.datetime(2100, 1, 1, tzinfo=datetime.timezone.utc)
PARENT_CACHE_SECONDS = 2
DENIED = ("AccessDenied", "InvalidAccessKeyId")


def refused(codes, request, **arguments):
    try:
        request(**arguments)
    except ClientError as error:
        assert error.response["Error"]["Code"] in codes, f"not refused with {codes}: {error}"
    else:
        raise AssertionError(f"not refused with {codes}: {request.__name__} {arguments}")


class ObjectClient:
    """Changes one bucket of a site or of the source. An operation returns False if nothing suits it."""

    def __init__(self, run, store, bucket):
        self.run, self.store, self.bucket, self.random = run, store, bucket, run.random
        self.s3, self.model, self.is_source = store.s3, store.state.buckets[bucket], store is run.source
        self.is_versioned = bucket == "photos" and run.is_versioned
        self.has_lock = bucket == "photos" and run.has_lock

    def operations(self):
        weights = {self.put: 6, self.put_multipart: 1, self.copy: 1, self.delete: 3, self.tag: 2}
        if self.is_versioned:
            weights |= {self.undelete: 4, self.delete_version: 3}
        if self.has_lock:
            weights |= {self.hold: 2, self.retain: 1, self.break_lock: 1}
        return weights if self.is_source else weights | {self.as_principal: 2}

    def where(self, key, version_id=None):
        return {"Bucket": self.store.names[self.bucket], "Key": key} | ({"VersionId": version_id} if version_id else {})

    def pick(self, condition):
        suitable = [v for v in self.model.listing() if condition(v) and self.run.may_change(self.store, self.bucket, v)]
        return self.random.choice(suitable) if suitable else None

    def pick_key(self):
        keys = self.run.keys
        if self.is_source:
            # MinIO keeps one null version of a folder, even in a versioned bucket.
            written = {key for key, _ in self.model.past if key.endswith("/") and self.is_versioned}
            # It also gives no time for the delete marker of a hidden key, whose place below a newer version is unknown.
            deleted = {v.key for v in self.model.listing() if v.is_marker and self.may_be_hidden(v.key)}
            keys = [key for key in keys if key not in (*NOT_IN_MINIO, *written, *deleted)]
        return self.random.choice(keys)

    def done(self, response, event, key, detail):
        self.run.note(f"{self.store.title} {self.bucket} {key!r} {detail}")
        if event and not self.is_source:
            self.run.changes.append((response["ResponseMetadata"]["RequestId"], self.bucket, key, event))

    def draft(self, key):
        """A version without its id, and the arguments that write it."""
        tick, draw = self.run.tick(), self.random.random
        size = 0 if key.endswith("/") else self.random.choice((0, 9, 900, 9_000, CODED_BYTES_MIN + 999))
        version = Version(key, "", tick, self.random.randbytes(size), f"t{tick}")
        arguments = {"ContentType": f"text/{version.label}", "Metadata": {"label": version.label}}
        if draw() < 0.3:
            version = replace(version, tags=(("at", str(tick)),))
            arguments["Tagging"] = urlencode(version.tags)
        if self.has_lock and not key.endswith("/") and draw() < 0.2:
            version = replace(version, retention=self.longer_retention(version))
            arguments |= dict(zip(("ObjectLockMode", "ObjectLockRetainUntilDate"), version.retention, strict=True))
        return version, arguments

    def longer_retention(self, version):
        mode = version.retention[0] if version.retention else self.random.choice(("GOVERNANCE", "COMPLIANCE"))
        return mode, FIRST_RETENTION + datetime.timedelta(days=self.run.tick())

    def written(self, response, event, version):
        version = replace(version, id=response.get("VersionId", "null"))
        self.model.add(version)
        size = "marker" if version.is_marker else f"{len(version.body)} bytes {version.retention or ''}"
        self.done(response, event, version.key, f"{version.id} {size}")
        if self.is_source:
            self.await_limits(version.key)

    def may_be_hidden(self, key):
        return any(key.startswith(other + "/") for other in self.run.keys)

    def await_limits(self, key):
        """Of hidden keys, as docs/minio/migrate.md gives them: only the clock ends these states."""
        if self.may_be_hidden(key):
            time.sleep(1 - time.time() % 1)
        is_parent = any(other.startswith(key + "/") for other in self.run.keys)
        if is_parent and len(self.model.history(key)) == 1 and self.run.active.state.is_migrating:
            time.sleep(PARENT_CACHE_SECONDS)

    def put(self, key=None, s3=None):
        version, arguments = self.draft(key or self.pick_key())
        if s3:
            version = replace(version, tags=(), retention=None)
            arguments = {name: arguments[name] for name in ("ContentType", "Metadata")}
        response = (s3 or self.s3).put_object(**self.where(version.key), Body=version.body, **arguments)
        self.written(response, "ObjectCreated:Put", version)

    def put_multipart(self):
        version, arguments = self.draft(self.pick_key())
        if version.key.endswith("/"):
            return False
        parts = [self.random.randbytes(5 << 20)] * (self.random.random() < 0.1) + [version.body + b"."]
        response = put_parts(self.s3, self.store.names[self.bucket], version.key, parts, **arguments)
        self.written(response, "ObjectCreated:CompleteMultipartUpload", replace(version, body=b"".join(parts)))

    def copy(self):
        key, original = self.pick_key(), self.pick(lambda version: not version.is_marker and len(version.body) < 1 << 20)
        if not original or key == original.key or key.endswith("/"):
            return False
        source = self.where(original.key, original.id if self.is_versioned else None)
        response = self.s3.copy_object(**self.where(key), CopySource=source)
        version = Version(key, "", self.run.tick(), original.body, original.label, original.tags)
        self.written(response, "ObjectCreated:Copy", version)

    def delete(self):
        key = self.pick_key()
        current = self.model.current(key)
        # MinIO adds a delete marker only on top of a version, and never to a folder.
        if self.is_source and (not current or current.is_marker or key.endswith("/")):
            return False
        response = self.s3.delete_object(**self.where(key))
        if self.is_versioned:
            self.written(response, "ObjectRemoved:DeleteMarkerCreated", Version(key, "", self.run.tick()))
        else:
            self.model.remove((key, "null"))
            self.done(response, current and "ObjectRemoved:Delete", key, "")

    def remove(self, version):
        if not version:
            return False
        where = self.where(*version.name)
        if self.is_hidden(version.key):
            # No listing leads to these versions, so the cluster knows only those that a client has named.
            history = self.model.history(version.key)
            for known in history:
                self.store.read(self.bucket, *known.name)
            has_parent = self.run.source.state.buckets[self.bucket].history(version.key.rpartition("/")[0])
            if history == [version] and has_parent:
                self.done(None, None, version.key, f"{version.id} is refused")
                return refused(["InvalidRequest"], self.s3.delete_object, **where)
        if self.random.random() < 0.25:
            response = self.s3.delete_objects(Bucket=where.pop("Bucket"), Delete={"Objects": [where]})
            expect(response.get("Errors"), None, "DeleteObjects")
        else:
            response = self.s3.delete_object(**where)
        self.model.remove(version.name)
        self.run.contested.add(version.name)
        self.done(response, "ObjectRemoved:Delete", version.key, version.id)

    def is_hidden(self, key):
        source = self.run.source.state.buckets[self.bucket]
        return self.store.state.is_migrating and key in source.hidden_keys()

    def undelete(self):
        return self.remove(self.pick(lambda version: version.is_marker and version is self.model.current(version.key)))

    def delete_version(self):
        return self.remove(self.pick(lambda version: not version.is_locked))

    def edit(self, attribute, choose, send):
        version = self.pick(lambda v: not v.is_marker and not (self.is_source and v.key.endswith("/")))
        if not version or (self.is_source and self.run.is_detached(self.bucket, version)):
            return False
        value = choose(version)
        response, event = send(self.where(version.key, version.id if self.is_versioned else None), value)
        self.model.edit(version.name, attribute, value, self.run.tick())
        if attribute != "tags":
            self.run.contested.add(version.name)
        self.done(response, f"ObjectCreated:{event}", version.key, f"{version.id} {value}")

    def tag(self):
        def choose(version):
            return () if version.tags and self.random.random() < 0.4 else (("at", str(self.run.tick())), ("b c", "+"))

        def send(where, tags):
            if not tags:
                return self.s3.delete_object_tagging(**where), "DeleteTagging"
            tagging = {"TagSet": [{"Key": key, "Value": value} for key, value in tags]}
            return self.s3.put_object_tagging(**where, Tagging=tagging), "PutTagging"

        return self.edit("tags", choose, send)

    def hold(self):
        def send(where, is_on):
            return self.s3.put_object_legal_hold(**where, LegalHold={"Status": "ON" if is_on else "OFF"}), "PutLegalHold"

        return self.edit("hold", lambda version: not version.hold, send)

    def retain(self):
        def send(where, retention):
            document = dict(zip(("Mode", "RetainUntilDate"), retention, strict=True))
            return self.s3.put_object_retention(**where, Retention=document), "PutRetention"

        return self.edit("retention", self.longer_retention, send)

    def break_lock(self):
        version = self.pick(lambda version: version.is_locked)
        if not version or self.is_source:
            return False
        where = self.where(*version.name)
        self.done(None, None, version.key, version.id)
        refused(["AccessDenied"], self.s3.delete_object, **where)
        if version.retention:
            shorter = {"Mode": version.retention[0], "RetainUntilDate": FIRST_RETENTION}
            refused(["AccessDenied"], self.s3.put_object_retention, **where, Retention=shorter)

    def as_principal(self):
        principal, key = self.random.choice(list(self.store.state.principals.values())), self.pick_key()
        self.run.note(f"{principal.kind} {principal.key}")
        s3 = self.store.client(principal)
        if principal.allows("write", self.bucket, key):
            self.put(key, s3)
        else:
            refused(DENIED, s3.put_object, **self.where(key))


def policy(*statements, targets=False):
    """Each statement is an effect and the resources on which it has every S3 action."""
    grants = [{"Effect": "Allow", "Action": "dstorage:UseTarget", "Resource": "*"}] if targets else []
    return json.dumps({"Version": "2012-10-17", "Statement": grants + [
        {"Effect": effect, "Action": "s3:*", "Resource": [f"arn:aws:s3:::{name}" for name in names]}
        for effect, names in statements
    ]})


class AccessClient:
    """Grants and revokes rights at a site, and tries to exceed them."""

    def __init__(self, run, site):
        self.run, self.site, self.random, self.principals = run, site, run.random, site.state.principals

    def operations(self):
        more = len(self.principals) < 6
        return {self.create_key: more, self.create_user: more, self.revoke: 1.5, self.enable_key: 1, self.use_target: 1.5}

    @property
    def iam(self):
        return self.site.client(self.site.root, "iam")

    def set(self, principal):
        self.principals[principal.key] = principal
        self.run.note(f"{self.site.title} {principal.kind} {principal.key} {principal.state}")

    def pick(self, *states):
        suitable = [principal for principal in self.principals.values() if principal.state in states]
        return self.random.choice(suitable) if suitable else None

    def create_key(self):
        bucket = ["--bucket", self.site.names["photos"]]
        kinds = {"unrestricted": [], "prefix": [*bucket, "--prefix", "a"], "reader": [*bucket, "--read-only"]}
        kind = self.random.choice(list(kinds))
        key = json.loads(self.site.run("key", "create", "--json", *kinds[kind]).stdout)
        self.set(Principal(kind, key["id"], key["secret"]))

    def create_user(self):
        photos, scratch = self.site.names["photos"], self.site.names["scratch"]
        only_scratch = ("Allow", [scratch, f"{scratch}/*"]), ("Deny", [photos, f"{photos}/*"])
        kinds = {
            "staff": policy(("Allow", ["*"]), ("Deny", [f"*/{PRIVATE}*"]), targets=True),
            "intern": policy(*only_scratch),
            "publisher": policy(*only_scratch, targets=True),
        }
        kind = self.random.choice(list(kinds))
        user = f"{kind}-{self.run.tick()}"
        self.iam.create_user(UserName=user)
        self.iam.put_user_policy(UserName=user, PolicyName="own", PolicyDocument=kinds[kind])
        key = self.iam.create_access_key(UserName=user)["AccessKey"]
        self.set(Principal(kind, key["AccessKeyId"], key["SecretAccessKey"], user))

    def revoke(self):
        if not (principal := self.pick("active")):
            return False
        state = self.random.choice(["disabled", "deleted"] + ["denied"] * bool(principal.user))
        if state == "denied":
            self.iam.put_user_policy(UserName=principal.user, PolicyName="stop", PolicyDocument=policy(("Deny", ["*"])))
        elif state == "disabled":
            self.site.admin("POST", f"keys/{principal.key}/disable")
        else:
            self.site.admin("DELETE", f"keys/{principal.key}")
        self.set(replace(principal, state=state))

    def enable_key(self):
        if not (principal := self.pick("disabled")):
            return False
        self.site.admin("POST", f"keys/{principal.key}/enable")
        self.set(replace(principal, state="active"))

    def use_target(self):
        """Rules on `scratch`, which stays empty. The replication rule would overwrite the peer's `photos`."""
        users = [principal for principal in self.principals.values() if principal.kind != "provisioned"]
        if not users:
            return False
        principal = self.random.choice(users)
        self.run.note(f"{self.site.title} {principal.kind} {principal.key}")
        s3, scratch = self.site.client(principal), self.site.names["scratch"]
        if principal.allows("notify", "scratch"):
            self.run.subscribe(s3, scratch)
            self.site.s3.put_bucket_notification_configuration(Bucket=scratch, NotificationConfiguration={})
        else:
            refused(DENIED, self.run.subscribe, s3=s3, bucket=scratch)
        rules = {"Role": "", "Rules": [rule("peer", self.site.names["photos"])]}
        # Putting a rule checks its destination.
        if not self.site.state.has_target or (self.run.peer and not self.run.peer.node.is_running):
            return None
        if principal.allows("replicate", "scratch"):
            s3.put_bucket_replication(Bucket=scratch, ReplicationConfiguration=rules)
            s3.delete_bucket_replication(Bucket=scratch)
        else:
            refused(DENIED, s3.put_bucket_replication, Bucket=scratch, ReplicationConfiguration=rules)
