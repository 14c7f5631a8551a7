"""Runs the real cloud/up against the stand-ins, whose machines have the given serial logs.

    python3 cloud/tests/up_with_consoles.py aws|gcp|azure LOG...

Each log is one machine, named after its file. The cluster never becomes ready, so cloud/up fails after a
second. This prints its output. It needs botocore.
"""

import sys
from pathlib import Path

from up_case import status_report
from up_stand_in_case import StandInCase


class ConsoleCase(StandInCase):
    def up(self, *arguments: str, **expected: int) -> str:
        options = ("--region=eu-west-1", "--skip-quota-check") if self.cloud == "aws" else ()
        return super().up(*options, *arguments, **expected)

    def attach(self, logs: list[Path]) -> None:
        self.change(consoles={log.stem: str(log.resolve(strict=True)) for log in logs})

    def up_until_timeout(self) -> str:
        self.gateway.report = status_report(gateway=0)
        return self.up(self.package(), "--timeout=1", code=1)


def run(cloud: str, logs: list[Path]) -> str:
    """Returns the output of cloud/up, after checking that it has exited with code 1."""
    case = ConsoleCase()
    case.cloud = cloud
    try:
        case.setUp()
        case.environment["DST_CONSOLE_PAUSE"] = "0"
        case.attach(logs)
        return case.up_until_timeout()
    finally:
        case.doCleanups()


if __name__ == "__main__":
    if len(sys.argv) < 3 or sys.argv[1] not in ("aws", "gcp", "azure"):
        sys.exit(__doc__)
    print(run(sys.argv[1], [Path(argument) for argument in sys.argv[2:]]), end="")
