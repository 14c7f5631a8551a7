"""Write load whose acknowledged writes are remembered."""

import random
import threading
import time

from botocore.exceptions import BotoCoreError, ClientError

from content import KIB, MIB, content, size_of

PART_BYTES = 5 * MIB
RANGED_BYTES_MIN = 64 * KIB
# Small, so that there are many borders between pages.
PAGE_KEYS = 50


class Writers:
    """Threads that put objects until told to stop.

    `acked` holds what the cluster has promised to keep; `begun` everything that was tried, of which
    each object must be there whole or not at all.
    `parts`: the largest come in parts. `delete`: some go again; `deleted` holds those of which the
    cluster has said that they are gone, and `going` all of which it was asked.
    """

    def __init__(
        self, cluster, bucket, count=8, large=True, overwrite=False, pause_seconds=0,
        read_timeout=60, parts=False, delete=False,
    ):
        self.pause_seconds, self.read_timeout = pause_seconds, read_timeout
        self.cluster, self.bucket, self.large, self.overwrite = cluster, bucket, large, overwrite
        self.acked, self.begun, self.errors = {}, {}, []
        self.parts, self.delete = parts, delete
        self.deleted, self.going = set(), set()
        self._stop = threading.Event()
        self._lock = threading.Lock()
        self._threads = [
            threading.Thread(target=self._write, args=(number,), daemon=True)
            for number in range(count)
        ]

    def __enter__(self):
        for thread in self._threads:
            thread.start()
        return self

    def __exit__(self, *_):
        self.stop()

    def stop(self):
        self._stop.set()
        for thread in self._threads:
            thread.join(120)
            assert not thread.is_alive(), "a writer hangs"

    def wait_for(self, more, seconds=60):
        """Until `more` further writes are acknowledged."""
        began = time.monotonic()
        start = len(self.acked)
        while len(self.acked) < start + more:
            if time.monotonic() - began > seconds:
                raise AssertionError(
                    f"{len(self.acked) - start} of {more} writes in {seconds} s; "
                    f"last errors: {self.errors[-3:]}"
                )
            time.sleep(0.02)

    def _write(self, thread):
        gateways = len(self.cluster.endpoints)
        clients = [
            self.cluster.s3(gateway=index, attempts=1, read_timeout=self.read_timeout)
            for index in range(gateways)
        ]
        number = 0
        while not self._stop.is_set():
            key = f"w{thread}/{number:06d}"
            size = size_of(number * 7 + thread, self.large)
            version = 1 if self.overwrite and number % 5 == 0 else 0
            for round in range(version + 1):
                with self._lock:
                    self.begun.setdefault(key, []).append((round, size))
                client = clients[(number + round) % gateways]
                if not self._attempt(key, self._put, client, key, content(f"{key}#{round}", size)):
                    break
                with self._lock:
                    self.acked[key] = (round, size)
            else:
                if self.delete and number % 6 == 3:
                    self.going.add(key)
                    client = clients[number // 6 % gateways]
                    if self._attempt(key, client.delete_object, Bucket=self.bucket, Key=key):
                        self.deleted.add(key)
            number += 1
            self._stop.wait(self.pause_seconds)

    def _attempt(self, key, call, *arguments, **named):
        """Whether it was answered well; if not, the object stays in doubt."""
        try:
            call(*arguments, **named)
        except (BotoCoreError, ClientError, OSError) as error:
            self.errors.append(f"{key}: {error}")
            # The next try is another key.
            time.sleep(0.05)
            return False
        return True

    def _put(self, client, key, body):
        where = {"Bucket": self.bucket, "Key": key}
        if not self.parts or len(body) <= PART_BYTES:
            client.put_object(**where, Body=body)
            return
        upload = {**where, "UploadId": client.create_multipart_upload(**where)["UploadId"]}
        parts = []
        for number, start in enumerate(range(0, len(body), PART_BYTES), 1):
            piece = body[start : start + PART_BYTES]
            etag = client.upload_part(**upload, PartNumber=number, Body=piece)["ETag"]
            parts.append({"PartNumber": number, "ETag": etag})
        client.complete_multipart_upload(**upload, MultipartUpload={"Parts": parts})


def verify(case, cluster, writers, gateway=0):
    """Every acknowledged write is there, byte for byte, also in part; what was deleted is not; what
    was in doubt is whole or absent."""
    client = cluster.s3(gateway=gateway)
    wrong = []
    for key, tries in writers.begun.items():
        acked = writers.acked.get(key)
        try:
            body = client.get_object(Bucket=writers.bucket, Key=key)["Body"].read()
        except ClientError as error:
            is_kept = acked and key not in writers.going
            if is_kept or error.response["Error"]["Code"] != "NoSuchKey":
                wrong.append(f"{key}: acked {acked}, but {error}")
            continue
        except BotoCoreError as error:
            # A download breaks off where a chunk other than its first is lost.
            wrong.append(f"{key}: acked {acked}, but {error}")
            continue
        if key in writers.deleted:
            wrong.append(f"{key}: deleted, but there")
        # A try after the acknowledged one may have come through without our hearing of it.
        first = acked[0] if acked else 0
        allowed = [content(f"{key}#{round}", size) for round, size in tries if round >= first]
        if body not in allowed:
            wrong.append(f"{key}: {len(body)} bytes that nobody wrote; acked {acked}")
        elif len(body) > RANGED_BYTES_MIN and not _reads_in_part(client, writers.bucket, key, body):
            wrong.append(f"{key}: a range is other bytes than the whole")
    case.assertEqual(wrong, [], f"{len(wrong)} of {len(writers.begun)} objects")
    listed = set()
    pages = client.get_paginator("list_objects_v2").paginate(
        Bucket=writers.bucket, PaginationConfig={"PageSize": PAGE_KEYS}
    )
    for page in pages:
        listed.update(item["Key"] for item in page.get("Contents", []))
    kept = set(writers.acked) - writers.going
    case.assertEqual(sorted(kept - listed), [], "acknowledged but not listed")
    case.assertEqual(sorted(listed - set(writers.begun)), [], "listed but never written")
    case.assertEqual(sorted(listed & writers.deleted), [], "deleted but listed")


def _reads_in_part(client, bucket, key, body):
    """A range over the border of blocks, drawn by the key."""
    draw = random.Random(key)
    start = draw.randrange(len(body))
    end = min(len(body), start + draw.randrange(1, 2 * RANGED_BYTES_MIN))
    answer = client.get_object(Bucket=bucket, Key=key, Range=f"bytes={start}-{end - 1}")
    return answer["Body"].read() == body[start:end]
