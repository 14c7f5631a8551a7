"""Extracts the warnings and errors of a boot from a machine's serial console.

The user data writes each as a line `dstnode-boot: TEXT`. The text `started` begins a boot, and `ready`
makes the lines before it obsolete. Console text is untrusted. This module does no I/O.
"""

from __future__ import annotations

import re
from dataclasses import dataclass

PREFIX = "dstnode-boot: "
STARTED, READY = "started", "ready"
CONSOLE_CHARACTERS_MAX = 4 << 20
REASON_CHARACTERS_MAX = 600
REASONS_MAX = 10
ESCAPE_SEQUENCE = re.compile(r"\x1b(\[[0-?]*[ -/]*[@-~]|\][^\x07\x1b]*(\x07|\x1b\\))")
# An HTTP error status tells two reasons apart. Other numbers and identifiers vary between retries.
TOKEN = re.compile(
    r"(?P<status>(?:error:|HTTP|status)[ =][45]\d\d\b)"
    r"|(?P<identifier>[0-9a-f]{8}-[0-9a-f-]{27}|[\w-]{64,})"
    r"|\w+"
)


@dataclass(frozen=True)
class Boot:
    """What a console shows of its machine's latest boot."""

    # STARTED or READY. It is empty if the console's limited buffer holds neither line.
    stage: str = ""
    reasons: tuple[str, ...] = ()


def sanitize(text: str) -> str:
    """Returns one line of limited length, without escape sequences and control characters."""
    words = ESCAPE_SEQUENCE.sub("", text[:4 * REASON_CHARACTERS_MAX]).split()
    line = "".join(filter(str.isprintable, " ".join(words))).strip()
    return line if len(line) <= REASON_CHARACTERS_MAX else line[:REASON_CHARACTERS_MAX - 3] + "..."


def fingerprint(reason: str) -> str:
    """Is equal for reasons that differ only in timestamps, counters, addresses and identifiers."""

    def mask(token: re.Match[str]) -> str:
        is_variable = token["identifier"] or any(map(str.isdigit, token[0]))
        return "#" if is_variable and not token["status"] else token[0]

    return TOKEN.sub(mask, reason)


def latest_boot(console_text: str) -> Boot:
    lines = console_text[-CONSOLE_CHARACTERS_MAX:].split("\n")
    texts = [sanitize(line.partition(PREFIX)[2]) for line in lines if PREFIX in line]
    # The console may have been read while the machine was repeating a line.
    if PREFIX in lines[-1] and any(
        text != texts[-1] and text.startswith(texts[-1]) for text in (STARTED, READY, *texts)
    ):
        texts.pop()
    stage = ""
    # By fingerprint: the position and the text of the latest occurrence.
    found: dict[str, tuple[int, str]] = {}
    for position, text in enumerate(texts):
        if text in (STARTED, READY):
            stage, found = text, {}
        elif text:
            found[fingerprint(text)] = position, text
    recent = sorted(found.values())[-REASONS_MAX:]
    return Boot(stage, tuple(item[1] for item in found.values() if item in recent))


def reasons(console_text: str) -> list[str]:
    """The distinct warnings and errors since the latest `started` or `ready`, in order of appearance.

    A repeated reason has its latest wording. Of more than REASONS_MAX, the most recent are kept.
    """
    return list(latest_boot(console_text).reasons)
