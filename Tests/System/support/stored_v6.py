"""The features of release 0.5.0 (feature version 6): one binary stores data, another checks it.

The release fixtures hold what `write` stored, so `Check` must keep accepting that record.
"""

from botocore.exceptions import ClientError

import features_v3
from bucket_record import differences, record
from content import KIB, content
from event_receivers import Webhook
from migration_case import put_parts
from replication_case import versioned
from targets import run, subscribe, wait_drained
from undo_case import delete_bucket, instant, undo

CHANGED, VERSIONED, DELETED, EVENTS = "v6-changed", "v6-versioned", "v6-deleted", "v6-events"
WITH_HISTORY = (CHANGED, VERSIONED, DELETED)
CHUNKED = 9 * KIB
# They declare TARGET. It is paused, and gets a real address when it resumes.
MINIO_VARIABLES = {"MINIO_NOTIFY_WEBHOOK_ENABLE_A": "on", "MINIO_NOTIFY_WEBHOOK_ENDPOINT_A": "http://127.0.0.1:1"}
TARGET, TARGET_ARN = "minio-webhook-A", "arn:minio:sqs::A:webhook"


def current(s3, bucket):
    """The record of the current objects, as JSON values."""
    return features_v3.plain({"objects": record(s3, bucket, versions=False)})["objects"]


def write(cluster):
    """Returns the record for `Check`. The node must have MINIO_VARIABLES."""
    return {**write_history(cluster), **write_event_and_upload(cluster)}


def write_history(cluster):
    """Leaves the deletion hold set, so that the history does not expire however late it is read."""
    s3 = cluster.s3()

    def put(bucket, key, size, **options):
        return s3.put_object(Bucket=bucket, Key=key, Body=content(f"{bucket} {key} {size}", size), **options)

    run(cluster, "hold", "set")
    for bucket in (CHANGED, DELETED):
        s3.create_bucket(Bucket=bucket)
    versioned(s3, VERSIONED)
    run(cluster, "undo", "window", CHANGED, "30d")
    for key in ("kept", "deleted/inline", "overwritten/inline", "restored"):
        put(CHANGED, key, 100, Tagging="state=first", Metadata={"note": "two words"})
    for key in ("deleted/chunked", "overwritten/chunked"):
        put(CHANGED, key, CHUNKED, ChecksumAlgorithm="SHA256")
    put_parts(s3, CHANGED, "deleted/parts", [content("parts", CHUNKED)])
    put(VERSIONED, "hidden", 100)
    version = put(VERSIONED, "deleted", CHUNKED)["VersionId"]
    put(DELETED, "inline", 100)
    put(DELETED, "chunked", CHUNKED)
    before, at = {bucket: current(s3, bucket) for bucket in WITH_HISTORY}, instant()

    for key in ("deleted/inline", "deleted/chunked", "deleted/parts", "restored"):
        s3.delete_object(Bucket=CHANGED, Key=key)
    undo(cluster, "restore", f"{CHANGED}/restored", "--since", at)
    put(CHANGED, "overwritten/inline", CHUNKED + 1)
    put(CHANGED, "overwritten/chunked", 101)
    put(CHANGED, "added", 100)
    s3.delete_object(Bucket=VERSIONED, Key="hidden")
    s3.delete_object(Bucket=VERSIONED, Key="deleted", VersionId=version)
    delete_bucket(s3, DELETED)
    return {
        "instant": at,
        "before": before,
        "after": {bucket: current(s3, bucket) for bucket in (CHANGED, VERSIONED)},
        "removed": {bucket: undo(cluster, "list", bucket, "--since", at)["objects"] for bucket in WITH_HISTORY},
    }


def write_event_and_upload(cluster):
    """Leaves an event queued in MinIO's format, and an open upload with a condition that no longer holds."""
    s3, where = cluster.s3(), {"Bucket": EVENTS, "Key": "taken"}
    s3.create_bucket(Bucket=EVENTS)
    run(cluster, "target", "pause", TARGET)
    conditional = cluster.s3()
    conditional.meta.events.register(
        "before-sign.s3.CreateMultipartUpload", lambda request, **_: request.headers.add_header("If-None-Match", "*")
    )
    upload = {**where, "UploadId": conditional.create_multipart_upload(**where)["UploadId"]}
    part = {"PartNumber": 1, "ETag": s3.upload_part(**upload, PartNumber=1, Body=b"part")["ETag"]}
    subscribe(s3, EVENTS, TARGET_ARN)
    s3.put_object(**where, Body=b"first")
    return {"completion": {**upload, "MultipartUpload": {"Parts": [part]}}}


class Check:
    """Checks a record. Only `history` leaves the cluster's content unchanged."""

    assert_contains = features_v3.Check.assert_contains

    def __init__(self, test, cluster, stored):
        self.test, self.cluster, self.stored, self.s3 = test, cluster, stored, cluster.s3()

    def history(self):
        for bucket, expected in self.stored["after"].items():
            self.test.assertEqual(differences(expected, current(self.s3, bucket)), [])
        listed = {one: undo(self.cluster, "list", one, "--since", self.stored["instant"]) for one in WITH_HISTORY}
        self.assert_contains({name: one["objects"] for name, one in listed.items()}, self.stored["removed"], "removed")
        self.test.assertEqual(listed[CHANGED]["bucket"]["windowMilliseconds"], 30 * 86_400_000)

    def bring_back(self):
        undo(self.cluster, "rewind", CHANGED, "--at", self.stored["instant"])
        for bucket in (VERSIONED, DELETED):
            undo(self.cluster, "restore", bucket, "--since", self.stored["instant"])
        self.earlier_objects()

    def earlier_objects(self):
        for bucket, expected in self.stored["before"].items():
            self.test.assertEqual(differences(expected, current(self.s3, bucket)), [])

    def deliver_event(self):
        with Webhook() as hook:
            run(self.cluster, "target", "update", TARGET, "--url", hook.url, "--keep-secrets")
            run(self.cluster, "target", "resume", TARGET)
            wait_drained(self.cluster, "notification", target=TARGET)
        found = {(event["Key"], event["Records"][0]["eventSource"]) for event in hook.events()}
        self.test.assertEqual(found, {(f"{EVENTS}/taken", "minio:s3")})

    def complete_upload(self):
        completion = self.stored["completion"]
        self.test.assertRaisesRegex(ClientError, "PreconditionFailed", self.s3.complete_multipart_upload, **completion)
        self.s3.delete_object(Bucket=EVENTS, Key=completion["Key"])
        self.s3.complete_multipart_upload(**completion)
        self.test.assertEqual(self.s3.get_object(Bucket=EVENTS, Key=completion["Key"])["Body"].read(), b"part")
