"""The stores of test_model.py, and their comparison with the model."""

import hashlib
import json
from collections import namedtuple
from urllib.parse import quote, unquote_plus
from xml.etree import ElementTree

import boto3
from botocore.config import Config

import targets
from all_in_one import AllInOneCluster
from cluster import wait_until
from model_state import PRIVATE, Principal, SiteState
from raw_s3 import RawS3

PROVISIONED = [Principal("provisioned", f"provisioned-{n}", f"provisioned-secret-{n}") for n in (1, 2)]
# 2+1 codes only chunks of more than one block.
CODED_BYTES_MIN = 64 << 10
# A retry would hide an error, or add a version.
CLIENT_CONFIG = Config(retries={"total_max_attempts": 1}, s3={"addressing_style": "path"}, proxies={})
Stamp = namedtuple("Stamp", "etag modified")


def expect(found, expected, what):
    assert found == expected, f"{what}:\n  found    {found}\n  expected {expected}"


def described(version):
    """What `Store.read` must return for it."""
    if version is None or version.is_marker:
        return version and "marker"
    retention = version.retention and (version.retention[0], version.retention[1].date().isoformat())
    digest = hashlib.sha256(version.body).hexdigest()[:16]
    return version.id, digest, f"text/{version.label}", version.label, version.tags, version.hold, retention


class Store:
    """Reads without boto3, which takes several times the CPU. `names` maps the model's buckets to real ones."""

    def __init__(self, title, s3, raw, names, state):
        self.title, self.s3, self.raw, self.names, self.state = title, s3, raw, names, state

    def path(self, bucket, key):
        return f"/{self.names[bucket]}/{quote(key)}"

    def document(self, target):
        response = self.raw.request("GET", target)
        assert response.status == 200, f"{self.title}: GET {target}: {response.status} {response.body}"
        return ElementTree.fromstring(response.body)

    def listing(self, bucket, query, *fields):
        root = self.document(f"/{self.names[bucket]}?encoding-type=url&{query}")
        expect(root.findtext("{*}IsTruncated"), "false", "a truncated listing")
        return [
            (unquote_plus(entry.findtext("{*}Key")), *(entry.findtext("{*}" + name) for name in fields))
            for entry in root if entry.find("{*}Key") is not None
        ]

    def stamps(self, bucket):
        """By the names of the versions, in the order of the listing. Only migrated buckets list milliseconds."""
        listed = self.listing(bucket, "versions", "VersionId", "ETag", "LastModified")
        return {(key, version_id): Stamp(etag, modified[:19]) for key, version_id, etag, modified in listed}

    def read(self, bucket, key, version_id=None):
        """None if there is no such version."""
        path = self.path(bucket, key)
        response = self.raw.request("GET", path + (f"?versionId={version_id}" if version_id else ""))
        header = response.headers.get
        if response.status in (404, 405):
            return "marker" if response.status == 405 else None
        assert response.status == 200, f"{self.title}: GET {path} {version_id}: {response.status} {response.body}"
        found_id, tags = header("x-amz-version-id", "null"), ()
        if header("x-amz-tagging-count", "0") != "0":
            listed = self.document(f"{path}?tagging&versionId={found_id}").iterfind(".//{*}Tag")
            tags = tuple(sorted((tag.findtext("{*}Key"), tag.findtext("{*}Value")) for tag in listed))
        mode = header("x-amz-object-lock-mode")
        return (
            found_id, hashlib.sha256(response.body).hexdigest()[:16], header("content-type"),
            header("x-amz-meta-label"), tags, header("x-amz-object-lock-legal-hold") == "ON",
            mode and (mode, header("x-amz-object-lock-retain-until-date")[:10]),
        )

    def check_contents(self, bucket, unlisted=()):
        """The keys in `unlisted` must be readable, but listings may leave them out."""
        model, where = self.state.buckets[bucket], f"{self.title}: {bucket}"
        versions = [(version, version is model.current(version.key)) for version in model.listing()]
        listings = {
            ("versions", "VersionId", "IsLatest"): [(*v.name, json.dumps(is_current)) for v, is_current in versions],
            ("list-type=2", "Size"): [(v.key, str(len(v.body))) for v in model.objects()],
        }
        for request, expected in listings.items():
            sides = self.listing(bucket, *request), expected
            expect(*([entry for entry in side if entry[0] not in unlisted] for side in sides), f"{where}?{request[0]}")
        for version, is_current in versions:
            if is_current:
                expected = None if version.is_marker else described(version)
                expect(self.read(bucket, version.key), expected, f"{where}: the current {version.key!r}")
            if version.key in unlisted or not (is_current or version.is_marker):
                expect(self.read(bucket, *version.name), described(version), f"{where}: {version.name}")

    def adopt_copies(self, bucket, source):
        """An interrupted migration has copied an unknown part. Checks it, and makes it the model's."""
        model = self.state.buckets[bucket]
        listed = set(self.listing(bucket, "versions", "VersionId"))
        for name in sorted(listed | model.versions.keys()):
            found = self.read(bucket, *name) if name in listed else None
            possible = {described(state): state for state in model.possible_copies(source, name)}
            assert found in possible, f"{self.title}: {bucket}: {name} is {found}, not one of {list(possible)}"
            model.versions.pop(name, None)
            if found:
                model.versions[name] = possible[found]
                model.removed.discard(name)
        model.copied = set(model.versions)


class Site(Store):
    """One process with all roles, not started."""

    def __init__(self, title, names, disks, ranges, provisioned=True):
        self.cluster = AllInOneCluster(
            f"model-{title}", METADATA_RANGES=ranges, DST_TEST_CODED_BYTES_MIN=CODED_BYTES_MIN, DST_TESTS=1,
            ENCRYPTION_KEY=hashlib.sha256(title.encode()).hexdigest(), UNDO_WINDOW="1d",
        )
        self.node, self.disks, self.profile, self._clients = self.cluster.nodes[0], disks, "off", {}
        self.paths = [f"{self.cluster.directory}/disk{number}" for number in range(1, disks + 1)]
        if disks > 1:
            self.node.environment.update(DATA_PATHS=",".join(self.paths), REQUIRE_MOUNTS="false", REPLICATE_CATALOGUE="false")
        self.root = Principal("unrestricted", self.cluster.access_key, self.cluster.secret_key)
        super().__init__(title, self.client(self.root), self.signer(self.root), names, SiteState())
        if provisioned:
            self.provision()
            self.state.principals = {principal.key: principal for principal in PROVISIONED}

    def provision(self):
        """Takes effect at the next start."""
        keys = [{"access_key": p.key, "secret": p.secret, "bucket": self.names["photos"]} for p in PROVISIONED]
        self.node.environment["PROVISION_FILE"] = self.write("provision.json", json.dumps({"keys": keys}))

    def write(self, name, text):
        (self.cluster.directory / name).write_text(text)
        return str(self.cluster.directory / name)

    def start(self):
        self.node.start()
        wait_until(f"{self.title} is ready", self.node.is_ready, pause=0.05)
        return self

    def restart(self, **settings):
        self.node.kill()
        self.node.environment.update(settings)
        self.start()

    def run(self, *arguments, **options):
        return targets.run(self.cluster, *arguments, **options)

    def admin(self, method, path, **fields):
        """For what does not need the CLI, whose start takes more CPU than most requests."""
        response = self.raw.request(method, f"/-/admin/v1/{path}", body=json.dumps(fields).encode() if fields else b"")
        assert response.status < 300, f"{self.title}: {method} {path}: {response.status} {response.body}"
        return json.loads(response.body or "{}")

    def wait_for_events(self):
        def is_drained():
            total = self.admin("GET", "notifications/status")["total"]
            return total["backlog"] == 0

        wait_until(f"{self.title} delivers its events", is_drained, pause=0.05)

    def client(self, principal, service="s3"):
        if (principal.key, service) not in self._clients:
            self._clients[principal.key, service] = boto3.client(
                service, endpoint_url=self.cluster.endpoint, region_name="us-east-1", config=CLIENT_CONFIG,
                aws_access_key_id=principal.key, aws_secret_access_key=principal.secret,
            )
        return self._clients[principal.key, service]

    def signer(self, principal):
        return RawS3(self.cluster.endpoint, principal.key, principal.secret)

    def check_rights(self):
        """Changes nothing: a write is sent only if it must be denied. Client operations send the others."""
        for principal in self.state.principals.values():
            raw, probes = self.signer(principal), [("photos", "a"), ("photos", PRIVATE + "p"), ("plain", "a")]
            for bucket, key in probes if principal.state == "active" else probes[:1]:
                where = f"{self.title}: {principal.kind} {principal.key}, {principal.state}: {bucket}/{key}"
                current = self.state.buckets[bucket].current(key)
                status = raw.request("HEAD", self.path(bucket, key)).status
                if not principal.allows("read", bucket, key):
                    expect(status, 403, f"{where}: HEAD")
                elif current and not current.is_marker:
                    expect(status, 200, f"{where}: HEAD")
                if not principal.allows("write", bucket, key):
                    expect(raw.request("DELETE", self.path(bucket, key)).status, 403, f"{where}: DELETE")
