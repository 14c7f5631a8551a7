"""Reads what a node serves at /metrics."""

import re

from cluster import http_get

SAMPLE = re.compile(r"^(\w+)\{(.*)\} (\S+)$", re.MULTILINE)
LABEL = re.compile(r'(\w+)="((?:[^"\\]|\\.)*)"')


class Scrape:
    def __init__(self, node):
        status, self.text = http_get(node.address, "/metrics", seconds=60)
        assert status == 200, f"{node.name}: /metrics responds with {status}"
        self.types = dict(re.findall(r"^# TYPE (\w+) (\w+)$", self.text, re.MULTILINE))
        self.helps = dict(re.findall(r"^# HELP (\w+) (.+)$", self.text, re.MULTILINE))
        self.samples = [
            (name, dict(LABEL.findall(labels)), float(value))
            for name, labels, value in SAMPLE.findall(self.text)
        ]

    def values(self, name, **labels):
        """Of the series that have at least these labels."""
        return [
            value
            for other, theirs, value in self.samples
            if other == name and labels.items() <= theirs.items()
        ]

    def value(self, name, **labels):
        """The sum of those series; None if there is none."""
        found = self.values(name, **labels)
        return sum(found) if found else None

    def signatures(self):
        """`name{label,…} type` of each metric, without the labels `node` and `le`."""
        found = set()
        for name, labels, _ in self.samples:
            family = name if name in self.types else name.rpartition("_")[0]
            own = sorted(labels.keys() - {"node", "le"})
            found.add(signature(family, own, self.types[family]))
        return found


def signature(name, labels, kind):
    return f"{name}{{{','.join(sorted(labels))}}} {kind}"
