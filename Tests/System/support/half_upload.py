"""An upload that takes its time."""

import http.client


class HalfUpload:
    """A PUT whose bytes come when the test says so."""

    def __init__(self, cluster, bucket, key, body, gateway):
        self.rest = body
        url = cluster.s3(gateway).generate_presigned_url(
            "put_object", {"Bucket": bucket, "Key": key}, ExpiresIn=600
        )
        host, path = url.removeprefix("http://").split("/", 1)
        self.connection = http.client.HTTPConnection(host, timeout=60)
        self.connection.putrequest("PUT", "/" + path)
        self.connection.putheader("Content-Length", str(len(body)))
        self.connection.endheaders()

    def send(self, count):
        self.connection.send(self.rest[:count])
        self.rest = self.rest[count:]

    def finish(self):
        self.send(len(self.rest))
        return self.answer()

    def answer(self):
        answer = self.connection.getresponse()
        return answer.status, answer.read().decode()

    def close(self):
        self.connection.close()
