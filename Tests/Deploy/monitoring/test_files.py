"""The rules, their runbook, the Alertmanager example and the dashboards. These tests need no binary."""

import itertools
import json
import re
import tempfile
import unittest
from pathlib import Path

import pytest

from shipped import ALERTMANAGER, DASHBOARDS, MONITORING, PROMETHEUS, ROOT, RULES, alerts, queries, tool

TESTS = sorted((PROMETHEUS / "tests").glob("*.yml"))


class Rules(unittest.TestCase):
    def test_rules_are_valid(self):
        """promtool accepts the rules, and finds the alerts that these tests find"""
        output = tool("promtool", "check", "rules", "--lint-fatal", *RULES)
        self.assertEqual(sum(map(int, re.findall(r"(\d+) rules found", output))), len(alerts()))

    @pytest.mark.early
    def test_unit_tests(self):
        """promtool test rules passes"""
        self.assertEqual(tool("promtool", "test", "rules", *TESTS).count("SUCCESS"), len(RULES))

    def test_every_alert_is_tested(self):
        """every alert has a case in which it fires and one in which it does not"""
        text = "".join(path.read_text() for path in TESTS)
        names = {name for name, _ in alerts()}
        self.assertEqual(set(re.findall(r"alertname: (\w+)\n +exp_alerts:\n", text)), names)
        self.assertEqual(set(re.findall(r"alertname: (\w+), exp_alerts: \[\]", text)), names)

    def test_runbook(self):
        """every alert links to its runbook entry, which gives its severity, and no entry is left over"""
        expected = []
        for name, rule in alerts():
            page, anchor = re.search(r"runbook_url: file:///usr/share/doc/dstnode/(.+)#(.+)", rule).groups()
            self.assertEqual(anchor, name.lower())
            expected.append((page, name, re.search(r"severity: (warning|critical)", rule)[1]))
        entries = [
            (f"operate/{path.name}", name, severity.lower())
            for path in (ROOT / "docs/operate").glob("runbook*.md")
            for name, severity in re.findall(r"^### (\w+)\n\n(\w+)", path.read_text(), re.MULTILINE)
        ]
        self.assertCountEqual(entries, expected)


class Alertmanager(unittest.TestCase):
    def test_routes(self):
        """amtool accepts the example, which pages for critical alerts only"""
        tool("amtool", "check-config", ALERTMANAGER)
        for severity, receiver in (("critical", "pager"), ("warning", "tickets")):
            routed = tool(
                "amtool", "config", "routes", "test", f"--config.file={ALERTMANAGER}", f"severity={severity}"
            )
            self.assertEqual(routed.strip(), receiver)

    def test_inhibitions(self):
        """the inhibit rules name alerts that exist"""
        named = set()
        for name, choices in re.findall(r'alertname=~?"(\w+)(?:\((.+)\))?"', ALERTMANAGER.read_text()):
            named |= {name + choice for choice in choices.split("|")}
        self.assertIn("DstorageRangeLeaderless", named)
        self.assertEqual(named - {name for name, _ in alerts()}, set())


class Dashboards(unittest.TestCase):
    def test_current(self):
        """the dashboards are what monitoring/grafana/generate writes"""
        with tempfile.TemporaryDirectory() as directory:
            tool(MONITORING / "grafana/generate", directory)
            generated = {path.name: path.read_text() for path in Path(directory).iterdir()}
        committed = {path.name: path.read_text() for path in DASHBOARDS}
        self.assertTrue(generated == committed, "run monitoring/grafana/generate")

    def test_layout(self):
        """panels have unique IDs, fit the grid and do not overlap"""
        for path in DASHBOARDS:
            panels = json.loads(path.read_text())["panels"]
            self.assertEqual(len({panel["id"] for panel in panels}), len(panels), path.name)
            cells = [
                cell
                for box in (panel["gridPos"] for panel in panels)
                for cell in itertools.product(
                    range(box["x"], box["x"] + box["w"]), range(box["y"], box["y"] + box["h"])
                )
            ]
            self.assertEqual(len(set(cells)), len(cells), path.name)
            self.assertEqual(max(x for x, _ in cells), 23, path.name)

    def test_one_cluster(self):
        """every metric of every query is limited to the chosen cluster"""
        for place, target in queries():
            selectors = re.findall(r"\b(?:dst_\w+|process_\w+|up\b)(\{.*?\})?", target["expr"])
            self.assertTrue(selectors, place)
            for selector in selectors:
                self.assertIn('cluster="$cluster"', selector, place)
