"""Generates docs/reference/cli.md from the binary's help, and fails when the page is stale."""

import json
import os
import re
import subprocess
import unittest
from dataclasses import dataclass
from pathlib import Path

from cluster import DSTNODE

PAGE = Path(__file__).resolve().parents[3] / "docs/reference/cli.md"
REGENERATE = "REWRITE=1 scripts/check integration cli_reference"
# Only the build with mutations has it.
TEST_ONLY = "mutations"
FLAG = re.compile(r"--[\w-]+")
UNIVERSAL = {"--version", "-h, --help"}
# Described once, as this command's help does. A command with another description keeps its own.
SHARED = {
    "--json": "dstnode status",
    "--yes": "dstnode restore",
    "--account": "dstnode iam user list",
    "--key-ring": "dstnode restore",
    "--target": "dstnode replication status",
}
# A group is the flags that two commands have in common, without those that are shared already.
GROUPS = {
    "connection": ("dstnode status", "dstnode account list"),
    "setting": ("dstnode start", "dstnode config check"),
    "provider": ("dstnode iam provider create", "dstnode iam provider update"),
    "target": ("dstnode target add", "dstnode target update"),
    "recovery": ("dstnode restore", "dstnode recover"),
}
INTRODUCTION = f"""# CLI reference

<!-- Generated from `dstnode help` by {REGENERATE} -->

Each command lists its own arguments, and names the [shared flags](#shared-flags) that it also takes.
Invalid arguments exit with code 64. Sizes and durations are written as in the
[configuration reference](configuration.md#value-formats). You can write `ls` for `list`, `add` for `create`, and `rm`
for `delete`, `remove` or `revoke`."""
CONNECTION = """Commands that talk to a gateway need the root key or [admin rights](../access/admin-rights.md).
They take the endpoint and the key from flags, from `--home`, from the `AWS_…` variables or, in a
gateway's environment, from its own settings. They report an unreachable endpoint within 5 s and exit
with code 1; a gateway that still responds to `/health` gets 60 s per request."""


@dataclass
class Help:
    paragraphs: list[str]
    usage: str
    arguments: dict[str, str]
    subcommands: dict[str, list[str]]


def dstnode(*arguments):
    unwrapped = {**os.environ, "COLUMNS": "10000"}
    return subprocess.check_output([DSTNODE, *arguments], env=unwrapped, text=True, timeout=60)


def entries(section):
    """Label to description. A description starts in column 26, after a long label on the next line."""
    found = {}
    for entry in re.findall(r"(?m)^  (?!See ')\S.*(?:\n {3,}.*)*", section):
        label = re.match(r"  (?:\S+, )*\S+(?: <\S+>| \(default\))?", entry)[0]
        found[label.strip()] = " ".join(entry[len(label) :].split())
    return found


def name_in(label):
    return label.split()[0].rstrip(",")


def read_helps(command="dstnode"):
    """The help of `command` and of all commands below it, by name."""
    overview, rest = dstnode("help", *command.split()[1:]).split(f"USAGE: {command}")
    usage, *sections = re.split(r"(?m)^(\S.*):$", rest)
    paragraphs = [line.strip() for line in overview.removeprefix("OVERVIEW:").splitlines() if line.strip()]
    parsed = Help(paragraphs, usage.strip(), {}, {})
    helps = {command: parsed}
    for title, section in zip(sections[::2], sections[1::2]):
        if title.endswith("SUBCOMMANDS"):
            # A label lists the aliases too.
            labels = [label for label in entries(section) if label != TEST_ONLY]
            parsed.subcommands[title.removesuffix("SUBCOMMANDS").strip().capitalize()] = labels
            for label in labels:
                helps |= read_helps(f"{command} {name_in(label)}")
        else:
            parsed.arguments |= {k: v for k, v in entries(section).items() if k not in UNIVERSAL}
    return helps


def shared_flags(helps):
    """The single flags and the groups, each as {name: {label: description}}."""
    singles = {
        flag: {label: text for label, text in helps[command].arguments.items() if label.split()[0] == flag}
        for flag, command in SHARED.items()
    }
    groups = {}
    for name, (first, second) in GROUPS.items():
        taken = {entry for flags in (singles | groups).values() for entry in flags.items()}
        common = helps[second].arguments.items() - taken
        groups[name] = {k: v for k, v in helps[first].arguments.items() if k[0] == "-" and (k, v) in common}
    assert all((singles | groups).values()), "SHARED or GROUPS names a command that lacks those flags"
    return singles, groups


def markdown(text):
    """Flags, variables, URLs and Markdown's special characters become code."""
    word = r"(?<![^\s(])(?:--[\w-]+|[^\s`(]*(?:[_*<]|://)(?:[^\s`]*[^\s`.,;:)])?)"
    return re.sub(rf"(`[^`]*`)|{word}", lambda match: match[1] or f"`{match[0]}`", text)


def bullets(arguments):
    return "\n".join(f"- `{label}`: {markdown(text)}" for label, text in arguments.items())


def link(text, heading):
    return f"[{text}](#{heading.replace(' ', '-')})"


def shared_section(singles, groups):
    yield "## Shared flags"
    yield "Every command takes `--help` (`-h`) and `--version`. These apply where a command names them:"
    yield "\n".join(map(bullets, singles.values()))
    for name, flags in groups.items():
        yield f"### {name.capitalize()} flags"
        if name == "connection":
            yield CONNECTION
        if name == "setting":
            yield "The [configuration reference](configuration.md) describes them:"
            yield ",\n".join(f"`{flag}`" for label in flags for flag in FLAG.findall(label)) + "."
        else:
            yield bullets(flags)


def command_section(command, helps, singles, groups):
    parsed = helps[command]
    yield f"{'##' if command.count(' ') < 2 else '###'} {command}"
    twin = next(name for name, other in helps.items() if other == parsed)
    if twin != command:
        yield f"{markdown(parsed.paragraphs[0])} Used like {link(f'`{twin}`', twin)}."
        return
    yield from map(markdown, parsed.paragraphs)
    for title, labels in parsed.subcommands.items():
        links = ", ".join(link(label, f"{command} {name_in(label)}") for label in labels)
        yield f"{title or 'Commands'}: {links}."
    own, also = parsed.arguments, []
    for name, flags in (singles | groups).items():
        if flags.items() <= own.items():
            own = {label: text for label, text in own.items() if label not in flags}
            also.append(f"`{name}`" if name in singles else link(f"{name} flags", f"{name} flags"))
    # The usage line adds only what the list does not show: required flags and optional operands.
    listed = FLAG.findall(" ".join(parsed.arguments))
    usage = re.sub(r"\[(--[\w-]+)[^]]*]", lambda match: "" if match[1] in listed else match[0], parsed.usage)
    words = [word for word in usage.split() if word.strip("[]") not in ("<options>", "<subcommand>")]
    if words != [label for label in own if label[0] == "<"]:
        yield f"Usage: `{command} {' '.join(words)}`"
    yield "\n".join(filter(None, [bullets(own), also and f"- {', '.join(also)}"]))


def page():
    helps = read_helps()
    shared = shared_flags(helps)
    root, *others = (list(command_section(command, helps, *shared)) for command in helps)
    sections = [[INTRODUCTION], root, shared_section(*shared), *others]
    return "\n\n".join(block for section in sections for block in section if block) + "\n"


def declared(command, parent=""):
    """(name, flags) of the visible commands in ArgumentParser's JSON, which the generator does not read."""
    if command["commandName"] in ("help", TEST_ONLY) or not command["shouldDisplay"]:
        return
    name = f"{parent} {command['commandName']}".strip()
    names = [n for a in command.get("arguments", []) if a["shouldDisplay"] for n in a.get("names", [])]
    yield name, {f"--{n['name']}" for n in names if n["kind"] == "long"} - {"--help", "--version"}
    for subcommand in command.get("subcommands", []):
        yield from declared(subcommand, name)


def documented(heading, sections):
    """The flags that a section lists, with those of the groups and the command that it refers to."""
    text = sections[heading]
    labels = text if heading == "setting-flags" else " ".join(re.findall(r"(?m)^- [^:\n]*", text))
    referred = re.findall(r"(?: flags|Used like \[.*)]\(#([\w-]+)\)", text)
    return set(FLAG.findall(labels)).union(*(documented(other, sections) for other in referred))


class Reference(unittest.TestCase):
    def test_the_page_is_current(self):
        """docs/reference/cli.md is what the binary's help says, and has every command with its flags"""
        generated = page()
        pieces = re.split(r"(?m)^##+ (.*)$", generated)
        sections = {title.lower().replace(" ", "-"): text for title, text in zip(pieces[1::2], pieces[2::2])}
        commands = dict(declared(json.loads(dstnode("--experimental-dump-help"))["command"]))
        self.assertIn("dstnode node list", commands)
        for command, flags in commands.items():
            self.assertEqual(documented(command.replace(" ", "-"), sections), flags, command)
        if os.environ.get("REWRITE"):
            PAGE.write_text(generated)
        self.assertEqual(PAGE.read_text(), generated, f"regenerate it: {REGENERATE}")
