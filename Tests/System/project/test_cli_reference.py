"""Generates docs/reference/cli.md from the binary's help, and fails when the page is stale."""

import os
import re
import subprocess
import unittest
from pathlib import Path

from cluster import DSTNODE

PAGE = Path(__file__).resolve().parents[3] / "docs/reference/cli.md"
REGENERATE = "REWRITE=1 scripts/check integration cli_reference"
# Only the build with mutations has it.
TEST_ONLY = "mutations"
INTRODUCTION = f"""# CLI reference

This page is generated from `dstnode help`. To regenerate it, run
`{REGENERATE}`.

Commands that talk to a gateway need the root key or [admin rights](../access/admin-rights.md).
They take the endpoint and the key from flags, from
`--home`, from the `AWS_…` variables or, in a gateway's environment, from its own settings. They report
an unreachable endpoint within 5 s and exit with code 1; a gateway that still responds to `/health` gets
60 s per request. Invalid arguments exit with code 64. Sizes and durations are written as in the
[configuration reference](configuration.md).
"""


def help_of(command):
    text = subprocess.check_output(
        [DSTNODE, "help", *command], env={**os.environ, "COLUMNS": "100"}, text=True, timeout=30
    )
    text = re.sub(rf"^  {TEST_ONLY} .*\n(?: {{3,}}.*\n)*", "", text, flags=re.MULTILINE)
    return "".join(line.rstrip() + "\n" for line in text.strip().splitlines())


def sections(command, settings):
    """The section of `command` and those of its subcommands, as (title, help)."""
    text = help_of(command)
    if command != ["start"]:
        text = text.replace(settings, "  (and the settings flags of dstnode start)\n")
    if command[:1] in (["iam"], ["migrate"]):
        text = re.sub(r"(?ms)^  --endpoint .*?(?=^  --version)", "  (and the connection flags of dstnode status)\n", text)
    yield " ".join(["dstnode", *command]), text
    for name in re.findall(
        r"^  ([a-z-]+)(?: \(default\))?  ", text.partition("SUBCOMMANDS:")[2], re.MULTILINE
    ):
        yield from sections([*command, name], settings)


def page():
    settings = re.search(
        r"^  --config .*?(?=^  --version)", help_of(["start"]), re.MULTILINE | re.DOTALL
    )[0]
    parts = [f"## {title}\n\n```text\n{text}```\n" for title, text in sections([], settings)]
    return "\n".join([INTRODUCTION, *parts])


class Reference(unittest.TestCase):
    def test_the_page_is_current(self):
        """docs/reference/cli.md is what the binary's help says"""
        generated = page()
        self.assertIn("## dstnode node list\n", generated)
        if os.environ.get("REWRITE"):
            PAGE.write_text(generated)
        self.assertEqual(PAGE.read_text(), generated, f"regenerate it: {REGENERATE}")
