"""The commands of the systemd guide and the pages it links to, by the names that stand before their blocks."""

import re
from pathlib import Path

ROOT = Path(__file__).resolve().parents[3]
PAGES = [
    "deploy/systemd.md",
    "deploy/https.md",
    "operate/secrets.md",
    "operate/upgrade.md",
    "recover/lost-quorum.md",
]
BLOCK = re.compile(r"^<!-- run: (\w+) -->\n```sh\n(.*?)^```$", re.MULTILINE | re.DOTALL)


def blocks():
    return dict(BLOCK.findall("".join((ROOT / "docs" / page).read_text() for page in PAGES)))


def block(name):
    """A block of the guide, word for word."""
    return blocks()[name]
