"""S3 clients that reach a release through its Service's cluster address, and so through kube-proxy."""

import collections
import contextlib
import random
import re
import time
from concurrent.futures import ThreadPoolExecutor

import boto3
from botocore.config import Config
from botocore.exceptions import ClientError

from cluster import s3_client
from content import MIB, content
from writers import Writers, verify

WAIT_SECONDS = 600
# At the least memory limits, a gateway admits 10 to 14 large transfers.
FLOOD_CLIENTS = 24
FLOOD_OBJECT_BYTES = 4 * MIB
FLOOD_CLIENT = Config(
    region_name="us-east-1",
    retries={"total_max_attempts": 1},
    # This also limits each send.
    connect_timeout=WAIT_SECONDS,
    read_timeout=WAIT_SECONDS,
    max_pool_connections=FLOOD_CLIENTS,
    # An emulated CPU computes SHA-256 at a few MB/s.
    s3={"payload_signing_enabled": False},
)
# Longer than a request waits for memory, so that even a fast machine refuses some uploads.
STALL_SECONDS = 8


def stall_before_end(request, **_):
    """Makes the uploads of a burst pause before their last MiB, as slow clients do."""

    def pieces(body):
        yield body.read(FLOOD_OBJECT_BYTES - MIB)
        time.sleep(STALL_SECONDS)
        yield body.read()

    if "/burst/" in request.url:
        request.body = pieces(request.body)


class Service:
    """Has what `Writers` needs of a cluster. Each load has a bucket of its own."""

    def __init__(self, case, address, access_key, secret_key):
        self.case, self.keys = case, (access_key, secret_key)
        self.endpoints = [f"http://{address}:9000"]
        self.finished = []

    def s3(self, gateway=0, **options):
        return s3_client(self.endpoints[gateway], *self.keys, **options)

    @contextlib.contextmanager
    def writing(self, bucket):
        """Writes without retries, and prints how many requests failed. `verify` checks the writes."""
        self.s3().create_bucket(Bucket=bucket)
        began = time.monotonic()
        writers = Writers(self, bucket, count=2, large=False, overwrite=True, delete=True, pause_seconds=1)
        with writers:
            writers.wait_for(8, WAIT_SECONDS)
            yield writers
            writers.wait_for(8, WAIT_SECONDS)
        self.finished.append(writers)
        seconds, failed = time.monotonic() - began, len(writers.errors)
        print(f"{bucket}: {seconds:.0f} s, {len(writers.acked)} objects written, {failed} failed requests")
        reasons = collections.Counter(re.sub(r'^\S+ |"http.*"', "", error) for error in writers.errors)
        for reason, count in reasons.items():
            print(f"    {count} of: {reason}")

    def verify(self):
        """Checks every write that was acknowledged since the last call."""
        self.case.assertTrue(self.finished, "nothing was written")
        while self.finished:
            verify(self.case, self, self.finished.pop())


class Flood:
    """Large transfers to one pod. Each must succeed or get 503, and `outcomes` lists the error codes.

    SlowDown means that memory is short, and ServiceUnavailable that the emulated CPU delays the heartbeats.
    """

    def __init__(self, pod_address, bucket, access_key, secret_key):
        self.bucket, self.stored, self.outcomes = bucket, [], []
        self.client = boto3.client(
            "s3",
            endpoint_url=f"http://{pod_address}:9000",
            aws_access_key_id=access_key,
            aws_secret_access_key=secret_key,
            config=FLOOD_CLIENT,
        )
        self.client.meta.events.register("before-send.s3.PutObject", stall_before_end)

    def succeeds(self, request, key):
        try:
            request(key)
        except ClientError as error:
            if error.response["ResponseMetadata"]["HTTPStatusCode"] != 503:
                raise
            self.outcomes.append(error.response["Error"]["Code"])
            return False
        self.outcomes.append("OK")
        return True

    def put(self, key):
        self.client.put_object(Bucket=self.bucket, Key=key, Body=content(key, FLOOD_OBJECT_BYTES))
        self.stored.append(key)

    def get(self, key):
        body = self.client.get_object(Bucket=self.bucket, Key=key)["Body"].read()
        assert body == content(key, FLOOD_OBJECT_BYTES), f"{key} differs from what was written"

    def until_admitted(self, request, key):
        deadline = time.monotonic() + WAIT_SECONDS
        while not self.succeeds(request, key):
            assert time.monotonic() < deadline, f"{key}: still {self.outcomes[-1]} after {WAIT_SECONDS} s"
            time.sleep(2)

    def cache_one(self):
        """Stores an object and reads it, because large writes bypass the page cache."""
        key = f"single/{len(self.stored)}"
        self.until_admitted(self.put, key)
        self.until_admitted(self.get, key)

    def burst(self):
        """More uploads at once than the gateway has memory for, and then as many downloads."""
        with ThreadPoolExecutor(FLOOD_CLIENTS) as pool:
            keys = [f"burst/{number}" for number in range(FLOOD_CLIENTS)]
            list(pool.map(lambda key: self.succeeds(self.put, key), keys))
            keys = random.choices(self.stored, k=FLOOD_CLIENTS)
            list(pool.map(lambda key: self.succeeds(self.get, key), keys))

    def verify(self):
        for key in self.stored:
            self.until_admitted(self.get, key)
