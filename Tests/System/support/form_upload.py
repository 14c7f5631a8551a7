"""Sends HTML forms as a browser does."""

import http.client
import re
import urllib.parse

BOUNDARY = "----FormBoundary7MA4YWxkTrZu0gW"
CONTENT_TYPE = f"multipart/form-data; boundary={BOUNDARY}"
END = f"\r\n--{BOUNDARY}--\r\n".encode()


def leading(fields, filename="photo.png"):
    """The body up to the file's first byte."""
    start = f"--{BOUNDARY}\r\nContent-Disposition: form-data; name="
    parts = [f'{start}"{name}"\r\n\r\n{value}\r\n' for name, value in fields.items()]
    return "".join(
        [*parts, f'{start}"file"; filename="{filename}"\r\nContent-Type: text/html\r\n\r\n']
    ).encode()


def begin(url, length=None):
    """A connection on which the head of a form's request has been sent; chunked without a length."""
    place = urllib.parse.urlsplit(url)
    connection = http.client.HTTPConnection(place.netloc, timeout=60)
    connection.putrequest("POST", place.path)
    connection.putheader("Content-Type", CONTENT_TYPE)
    connection.putheader(
        *(("Transfer-Encoding", "chunked") if length is None else ("Content-Length", str(length)))
    )
    connection.endheaders()
    return connection


def finish(connection):
    """The response, with its bytes in `body`, and in `outcome` its error code or else its status."""
    response = connection.getresponse()
    response.body = response.read()
    connection.close()
    code = re.search(b"<Code>(.*?)</Code>", response.body)
    response.outcome = code[1].decode() if code else response.status
    return response


def post(form, file=b"data", changes=None, filename="photo.png", end=END):
    """`form` is what boto3's generate_presigned_post returns; a change to None removes a field."""
    fields = {
        name: value for name, value in {**form["fields"], **(changes or {})}.items() if value is not None
    }
    body = leading(fields, filename) + file + end
    connection = begin(form["url"], len(body))
    connection.send(body)
    return finish(connection)
