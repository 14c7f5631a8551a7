"""Stock S3 clients that write and read through the pods that a Service would route to."""

import contextlib
import random
import threading
import uuid
from concurrent.futures import ThreadPoolExecutor

import boto3
from botocore.config import Config

BUCKET = "data"


def content(key):
    generator = random.Random(key)
    return generator.randbytes(generator.choice([100, 20_000, 200_000]))


class Traffic:
    def __init__(self, serving, access_key, secret_key):
        self.keys = []
        self.client = boto3.client(
            "s3",
            endpoint_url="http://127.0.0.1:9000",
            region_name="us-east-1",
            aws_access_key_id=access_key,
            aws_secret_access_key=secret_key,
            config=Config(retries={"mode": "standard"}),
        )

        def route(request, **_):
            request.url = request.url.replace("127.0.0.1", random.choice(serving()).address, 1)

        self.client.meta.events.register("before-sign.s3", route)

    def write(self, count=1):
        for key in (uuid.uuid4().hex for _ in range(count)):
            self.client.put_object(Bucket=BUCKET, Key=key, Body=content(key))
            self.keys.append(key)

    def read(self, key):
        assert self.client.get_object(Bucket=BUCKET, Key=key)["Body"].read() == content(key), f"{key} differs"

    def read_all(self):
        assert self.keys, "nothing was written"
        for key in self.keys:
            self.read(key)

    @contextlib.contextmanager
    def running(self):
        """Raises if a request fails after the client's standard three attempts."""
        stop = threading.Event()

        def work():
            while not stop.wait(0.2):
                self.write()
                self.read(random.choice(self.keys))

        with ThreadPoolExecutor() as pool:
            workers = [pool.submit(work) for _ in range(2)]
            try:
                yield
            finally:
                stop.set()
        for worker in workers:
            worker.result()
