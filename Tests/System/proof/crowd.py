"""Many clients at once, for the moments in which it matters what is under way."""

import itertools
import threading
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager

from botocore.exceptions import BotoCoreError, ClientError

from content import KIB, content

CLIENTS = 12
# More than the catalogue keeps itself: each has a chunk.
OBJECT_BYTES = 20 * KIB
OBJECTS_MAX = 3_000
PAUSE_SECONDS = 0.25


class Crowd:
    """Each object is put once, on condition that it is not there, and stays. So no refusal is
    right, and no later write covers up what became of it."""

    def __init__(self, clients, bucket):
        self.clients, self.bucket = clients, bucket
        self.begun, self.acked, self.refused = [], set(), []
        self._numbers = itertools.count()

    @contextmanager
    def writing(self):
        stop = threading.Event()
        with ThreadPoolExecutor(CLIENTS) as pool:
            clients = itertools.islice(itertools.cycle(self.clients), CLIENTS)
            writers = [pool.submit(self._write, client, stop) for client in clients]
            try:
                yield
            finally:
                stop.set()
        for writer in writers:
            writer.result()

    def _write(self, client, stop):
        while not stop.is_set() and len(self.begun) < OBJECTS_MAX:
            key = f"once-{next(self._numbers):05d}"
            self.begun.append(key)
            try:
                body = content(key, OBJECT_BYTES)
                client.put_object(Bucket=self.bucket, Key=key, Body=body, IfNoneMatch="*")
                self.acked.add(key)
            except ClientError as error:
                if error.response["ResponseMetadata"]["HTTPStatusCode"] < 500:
                    self.refused.append(f"{key}: {error}")
            except (BotoCoreError, OSError):
                # It stays in doubt.
                pass
            stop.wait(PAUSE_SECONDS)

    def verify(self, client):
        """What was acknowledged is there; what is in doubt is whole or absent."""
        assert not self.refused, f"the only writers of their keys were refused: {self.refused[:2]}"
        for key in self.begun:
            try:
                body = client.get_object(Bucket=self.bucket, Key=key)["Body"].read()
            except client.exceptions.NoSuchKey:
                assert key not in self.acked, f"{key} was acknowledged, and is not there"
            except (BotoCoreError, ClientError) as error:
                raise AssertionError(f"{key} can't be read: {error}") from error
            else:
                assert body == content(key, OBJECT_BYTES), f"{key} has bytes that nobody wrote"
