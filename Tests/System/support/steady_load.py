"""GETs and PUTs at a fixed rate, without retries.

Latency counts from when a request was due, so a stall also shows in the requests that it delays.
"""

import http.client
import itertools
import os
import threading
import time
from concurrent.futures import ThreadPoolExecutor

KEYS = 64
IN_FLIGHT_MAX = 512


class SteadyLoad:
    """Runs within `with`. Two of three requests are GETs, whose bytes are compared."""

    def __init__(self, cluster, bucket, size, rate, keys=()):
        """PUTs go beside `keys`, if there are any."""
        s3 = cluster.s3(signature_version="s3v4")
        self.address, self.rate, self.body = cluster.of("gateway")[0].address, rate, os.urandom(size)
        self.paths = {"GET": [], "PUT": []}
        for number in range(KEYS):
            s3.put_object(Bucket=bucket, Key=f"steady/GET/{number}", Body=self.body)
            for method, paths in self.paths.items():
                target = {"Bucket": bucket, "Key": f"steady/{method}/{number}"}
                url = s3.generate_presigned_url(f"{method.lower()}_object", target, ExpiresIn=86400)
                paths.append(url.removeprefix(cluster.endpoint))
        targets = ({"Bucket": bucket, "Key": f"{key}-steady"} for key in keys)
        urls = (s3.generate_presigned_url("put_object", target, ExpiresIn=86400) for target in targets)
        self.paths["PUT"] = [url.removeprefix(cluster.endpoint) for url in urls] or self.paths["PUT"]

    def __enter__(self):
        self.latencies, self.errors, self._idle = {"GET": [], "PUT": []}, [], []
        self._stop = threading.Event()
        self._thread = threading.Thread(target=self._run)
        self._thread.start()
        return self

    def __exit__(self, *_):
        self._stop.set()
        self._thread.join()
        for connection in self._idle:
            connection.close()

    def summary(self):
        result = {"errors": len(self.errors)}
        for method, times in self.latencies.items():
            times = sorted(times)
            result[f"{method} p99, ms"] = round(1000 * times[len(times) * 99 // 100])
            result[f"{method} max, ms"] = round(1000 * times[-1])
        return result

    def _run(self):
        start = time.monotonic()
        with ThreadPoolExecutor(IN_FLIGHT_MAX) as pool:
            for number in itertools.count():
                due = start + number / self.rate
                if self._stop.wait(max(0, due - time.monotonic())):
                    return
                method = "GET" if number % 3 else "PUT"
                paths = self.paths[method]
                pool.submit(self._request, method, paths[number % len(paths)], due)

    def _request(self, method, path, due):
        try:
            connection = self._idle.pop()
        except IndexError:
            connection = http.client.HTTPConnection(self.address, timeout=60)
        if due - getattr(connection, "used", due) > 30:
            connection.close()  # Before the gateway closes it as idle.
        connection.used = due
        try:
            connection.request(method, path, self.body if method == "PUT" else None)
            response = connection.getresponse()
            content = response.read()
            if response.status != 200 or (method == "GET" and content != self.body):
                self.errors.append(f"{method}: {response.status} {content[:300]!r}")
        except (OSError, http.client.HTTPException) as error:
            connection.close()
            self.errors.append(f"{method}: {error!r}")
        self.latencies[method].append(time.monotonic() - due)
        self._idle.append(connection)
