"""A client of the admin API that checks each request and response against the OpenAPI file."""

import json
from pathlib import Path
from urllib.parse import quote

from jsonschema import Draft202012Validator

from raw_s3 import RawS3


def closed(schema):
    """The file allows fields of later releases. This binary must send none."""
    return {**schema, "additionalProperties": False} if "properties" in schema else schema


FILE = Path(__file__).resolve().parents[3] / "docs/reference/openapi.json"
DOCUMENT = json.loads(FILE.read_text(), object_hook=closed)
OPERATIONS = {
    operation["operationId"]: (method.upper(), path, operation)
    for path, methods in DOCUMENT["paths"].items()
    for method, operation in methods.items()
}


def validate(value, message):
    schema = message["content"]["application/json"]["schema"]
    Draft202012Validator({**schema, "components": DOCUMENT["components"]}).validate(value)


class CheckedClient:
    def __init__(self, cluster):
        self.raw = RawS3(cluster.endpoint, cluster.access_key, cluster.secret_key)
        self.called = set()

    def __call__(self, operation_id, body=None, error=None, **arguments):
        """Expects the declared success, or the S3 error code `error`."""
        method, path, operation = OPERATIONS[operation_id]
        places = {parameter["name"]: parameter["in"] for parameter in operation.get("parameters", [])}
        arguments = {name: quote(value, safe="") for name, value in arguments.items()}
        query = "&".join(f"{name}={value}" for name, value in arguments.items() if places[name] == "query")
        if isinstance(body, dict):
            validate(body, operation["requestBody"])
            body = json.dumps(body).encode()
        assert body is not None or not operation.get("requestBody", {}).get("required"), operation_id
        response = self.raw.request(method, path.format(**arguments) + (query and "?" + query), body=body or b"")
        self.called.add(operation_id)
        context = operation_id, response.status, response.body[:500]
        if error:
            assert response.status >= 400 and f"<Code>{error}<".encode() in response.body, context
            declared = DOCUMENT["components"]["responses"]["Error"]
        else:
            assert str(response.status) in operation["responses"], context
            declared = operation["responses"][str(response.status)]
        media_type = response.getheader("Content-Type")
        assert media_type in declared.get("content", [None]), context
        if media_type != "application/json":
            return response.body
        validate(json.loads(response.body), declared)
        return json.loads(response.body)
