"""Checks a package's dependencies against the operating system of the default image."""

from __future__ import annotations

import operator
import re

from .console import Failure, warn

NAME = "Ubuntu 24.04"
# As in packaging/systems.json: upstream versions, which updates keep. libssl3t64 provides libssl3.
VERSIONS = {
    "ca-certificates": "20240203",
    "init-system-helpers": "1.66",
    "libatomic1": "14.2.0",
    "libc6": "2.39",
    "libgcc-s1": "14.2.0",
    "libisal2": "2.31.0",
    "libsqlite3-0": "3.45.1",
    "libssl3": "3.0.13",
    "libssl3t64": "3.0.13",
    "libstdc++6": "14.2.0",
    "systemd": "255.4",
    "zlib1g": "1:1.3",
}
RELATIONS = {"<<": operator.lt, "<=": operator.le, "=": operator.eq, ">=": operator.ge, ">>": operator.gt}
DEPENDENCY = re.compile(r"([\w.+-]+)(?::\w+)? *(?:\( *(<<|<=|=|>=|>>) *(\d[^ )]*) *\))?")


def _numbers(version: str) -> list[int]:
    """The epoch and the leading numbers of the upstream version."""
    epoch, upstream = re.findall(r"(?:(\d+):)?(\d+(?:\.\d+)*)", version)[0]
    return [int(epoch or 0), *map(int, upstream.split("."))]


def _is_met(alternative: str) -> bool | None:
    """None if VERSIONS cannot tell."""
    found = DEPENDENCY.fullmatch(alternative.strip())
    if not found or found[1] not in VERSIONS:
        return None
    name, relation, version = found.groups()
    if not relation:
        return True
    present, wanted = _numbers(VERSIONS[name]), _numbers(version)
    # The Debian revision makes 2.39-0ubuntu8 later than 2.39.
    return bool(RELATIONS[relation](present, wanted)) or (relation == ">>" and present == wanted)


def _results(depends: str) -> dict[str, set[bool | None]]:
    entries = filter(None, map(str.strip, depends.split(",")))
    return {entry: set(map(_is_met, entry.split("|"))) for entry in entries}


def unmet(depends: str) -> list[str]:
    return [entry for entry, results in _results(depends).items() if results == {False}]


def check(depends: str, is_custom_image: bool) -> None:
    for entry, results in _results(depends).items():
        if None in results and True not in results:
            warn(f"the package needs {entry}, which is not checked against {NAME}")
    if missing := unmet(depends):
        problem = f"the package needs {', '.join(missing)}, which {NAME} does not have"
        if not is_custom_image:
            raise Failure(
                f"{problem}; build it with `packaging/build-deb --container`, or name another --image"
            )
        warn(f"{problem}; the machines fail to install it unless your --image does")
