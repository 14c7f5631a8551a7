"""Commands, flags, settings and admin routes that scripts rely on stay as Tests/Fixtures/interfaces.txt has them.

REWRITE=1 adds new ones to the file, and removes none. test_metrics.py does the same for metric names.
"""

import json
import os
from pathlib import Path

from iam_case import create_user
from test_access_matrix import ADMIN_ROUTES
from test_admin_rights import RightsCase

RECORD = Path(__file__).resolve().parents[2] / "Fixtures/interfaces.txt"


def flags(command, parents=()):
    """Each setting is a flag of `start`."""
    names = {
        ("--" if name["kind"] == "long" else "-") + name["name"] + ("=" if argument["kind"] == "option" else "")
        for argument in command.get("arguments", [])
        for name in argument.get("names", [])
    }
    for word in [command["commandName"], *command.get("aliases", [])]:
        path = (*parents, word)
        yield " ".join(path), names
        for child in command.get("subcommands", []):
            yield from flags(child, path)


class Interfaces(RightsCase):
    def routes(self):
        """The audit name and the right of each, from the record of a denied request."""
        key = create_user(self.root_iam)["Key"]
        sent = [self.request(key, f"{method} {path.replace('{id}', 'A1')}") for method, path in ADMIN_ROUTES]
        for response in sent:
            record = self.record(requestId=response.getheader("x-amz-request-id"))
            yield record["operation"], {record["action"]}

    def test_nothing_recorded_is_gone(self):
        current = dict(flags(json.loads(self.cli("--experimental-dump-help"))["command"])) | dict(self.routes())
        rows = (line.split("\t") for line in RECORD.read_text().splitlines())
        recorded = {name: set(values.split()) for name, values in rows}
        gone = {name: values - current.get(name, set()) for name, values in recorded.items()}
        self.assertEqual({name: values for name, values in gone.items() if values}, {})
        if os.environ.get("REWRITE"):
            RECORD.write_text("".join(f"{name}\t{' '.join(sorted(current[name]))}\n" for name in sorted(current)))
        else:
            self.assertIn("Admin GET /status", recorded)
