"""The files of monitoring/, and the tools that read them."""

import json
import re
import subprocess
from pathlib import Path

from cluster import plain_environment

ROOT = Path(__file__).resolve().parents[3]
MONITORING = ROOT / "monitoring"
PROMETHEUS = MONITORING / "prometheus"
RULES = sorted((PROMETHEUS / "rules").glob("*.yml"))
ALERTMANAGER = MONITORING / "alertmanager/alertmanager.yml"
DASHBOARDS = sorted((MONITORING / "grafana/dashboards").glob("*.json"))


def tool(*command, **environment):
    """Runs a command that must succeed, and returns its standard output."""
    done = subprocess.run(
        [str(word) for word in command], env={**plain_environment(), **environment},
        capture_output=True, text=True, timeout=300, check=False,
    )
    assert done.returncode == 0, f"{command}: {done.returncode}\n{done.stdout}{done.stderr}"
    return done.stdout


def edited(text, *replacements):
    """Applies pairs of a regular expression and its replacement; each must match."""
    for pattern, replacement in replacements:
        text, count = re.subn(pattern, replacement, text, flags=re.MULTILINE)
        assert count, f"nothing matches {pattern}"
    return text


def alerts():
    """The text of each alert rule, by name."""
    text = "".join(path.read_text() for path in RULES)
    return re.findall(r"^ {6}- alert: (\w+)\n((?: {8}.*\n)+)", text, re.MULTILINE)


def queries():
    """Every query of the dashboards, as (where it is, its target)."""
    return [
        (f"{path.stem}: {panel['title']} {target['refId']}", target)
        for path in DASHBOARDS
        for panel in json.loads(path.read_text())["panels"]
        for target in panel.get("targets", [])
    ]
