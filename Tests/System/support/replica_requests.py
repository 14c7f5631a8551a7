"""The requests by which one cluster stores versions in another, encoded independently of the product."""

import hashlib


def varint(number):
    return bytes([number]) if number < 128 else bytes([number & 127 | 128]) + varint(number >> 7)


def message(fields):
    """Protocol Buffers from {number: value}. A list is a repeated field."""
    encoded = b""
    for number, values in fields.items():
        for value in values if isinstance(values, list) else [values]:
            if isinstance(value, int):
                encoded += varint(number << 3) + varint(value)
            else:
                data = message(value) if isinstance(value, dict) else value
                data = data.encode() if isinstance(data, str) else data
                encoded += varint(number << 3 | 2) + varint(len(data)) + data
    return encoded


def send(raw, action, path, version, data=b"data", head=None, fields=None, headers=None):
    """`head` and `fields` replace fields of ObjectHead and Replica. The version's time is in 2001."""
    md5 = hashlib.md5(data)
    content = {} if action == "marker" else {1: len(data), 2: md5.hexdigest()}
    body = message({1: {**content, 3: 10**12, **(head or {})}, 3: 7, 7: md5.digest(), **(fields or {})})
    if action == "put":
        headers = {"x-amz-dst-description": f"{len(body)}:{hashlib.sha256(body).hexdigest()}", **(headers or {})}
        body += data
    return raw.request("POST", f"/{path}?dst-replica={action}&versionId={version}", headers, body)
