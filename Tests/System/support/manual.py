"""The examples of the manual, for tests that run them as written."""

import re
import subprocess
from pathlib import Path

DOCS = Path(__file__).resolve().parents[3] / "docs"


def examples(page: str, heading: str) -> list[str]:
    """The code blocks between this heading and the next."""
    section = re.split(rf"(?m)^##+ {re.escape(heading)}\n", (DOCS / page).read_text())[1]
    return re.findall(r"(?ms)^```\w*\n(.*?)^```$", re.split(r"(?m)^##+ ", section)[0])


def adapt(example: str, replacements: dict[str, object]) -> str:
    for old, new in replacements.items():
        assert old in example, f"the example no longer has {old}"
        example = example.replace(old, str(new))
    return example


def run_example(script: str, directory: Path, environment: dict[str, str], **programs: object) -> str:
    """Runs shell commands, with the paths of the programs that they name. Returns their output."""
    functions = "".join(f'{name}() {{ "{path}" "$@"; }}\n' for name, path in programs.items())
    command = ["bash", "-euc", functions + script]
    done = subprocess.run(command, cwd=directory, env=environment, capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout
