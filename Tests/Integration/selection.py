"""Chooses the tests of a run, by name and by the groups of Tests/groups.txt."""

import unittest

GROUPS = ("quick", "slow", "extended", "cpu")


def select(directory, wanted, unwanted, groups):
    """Tests by the name of their class. Those that groups.txt lists come first, in its order."""
    loader = unittest.TestLoader()
    tests = list(flatten(loader.discover(str(directory), pattern="test_*.py")))
    if loader.errors:
        raise SystemExit("\n".join(loader.errors))
    listed = listed_groups(directory)
    for name in listed:
        if not any(is_within(test, name) for test in tests):
            raise SystemExit(f"groups.txt lists {name}, which is no test in {directory}")

    ranks, classes = {}, {}
    for test in tests:
        entries = [name for name in listed if is_within(test, name)]
        entry = max(entries, key=len, default=None)
        if groups and listed.get(entry, "quick") not in groups:
            continue
        if wanted in test.id() and not (unwanted and unwanted in test.id()):
            name = test.id().rpartition(".")[0]
            classes.setdefault(name, []).append(test)
            ranks[name] = min(ranks.get(name, len(listed)), [*listed, None].index(entry))
    return {name: classes[name] for name in sorted(classes, key=ranks.get)}


def flatten(suite):
    for test in suite:
        if isinstance(test, unittest.TestSuite):
            yield from flatten(test)
        else:
            yield test


def is_within(test, name):
    return f"{test.id()}.".startswith(f"{name}.")


def listed_groups(directory):
    """The group of each module, class or test of this directory that groups.txt lists."""
    listed = {}
    for line in (directory.parent / "groups.txt").read_text().splitlines():
        words = line.partition("#")[0].split()
        if not words:
            continue
        if len(words) != 3 or words[0] not in GROUPS or not (directory.parent / words[1]).is_dir():
            raise SystemExit(f"groups.txt: expected a group, a directory and a name: {line}")
        if words[1] == directory.name:
            listed[words[2]] = words[0]
    return listed
