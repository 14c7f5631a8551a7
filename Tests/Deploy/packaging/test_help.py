"""The package's man page, shell completions and monitoring examples, read by the programs that use them."""

import os
import re
import select
import shlex
import subprocess
import tempfile
import unittest
from pathlib import Path

from cluster import DSTNODE, plain_environment, wait_until
from guide import ROOT
from machines import call
from package import OLD, package

# A command line up to the cursor, and its only completion.
COMPLETIONS = {
    "dstnode enc": "encryption",
    "dstnode node undr": "undrain",
    "dstnode start --advertise-a": "--advertise-address",
    "dstnode discover --output j": "json",
}
PATH_LINE, FILE = "dstnode start --config set", "settings.yaml"


def helps(*command):
    """The help of a command and of all below it, as (their words, the text)."""
    text = call(DSTNODE, "help", *command, env={**plain_environment(), "COLUMNS": "1000"})
    yield command, text
    for name in re.findall(
        r"^  ([a-z][a-z-]*)(?:, [a-z]+)*(?: \(default\))?  ", text.partition("SUBCOMMANDS:")[2], re.MULTILINE
    ):
        yield from helps(*command, name)


class Help(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        directory = tempfile.TemporaryDirectory(prefix="dst-unpacked-")
        cls.addClassCleanup(directory.cleanup)
        cls.root = Path(directory.name)
        call("dpkg-deb", "--extract", str(package(OLD)), str(cls.root))
        cls.share = cls.root / "usr/share"
        cls.page = str(cls.share / "man/man1/dstnode.1.gz")
        (cls.root / FILE).touch()

    def test_man_page_is_valid(self):
        """mandoc finds nothing to warn of"""
        self.assertEqual(call("mandoc", "-Tlint", "-Wwarning", self.page), "")

    def test_man_page_is_complete(self):
        """the man page has every command, with its summary and each option that its help shows"""
        text = re.sub(".\b", "", call("mandoc", "-Tutf8", "-Owidth=1000", self.page))
        parts = re.split(r"^(?:   (dstnode .+)|([A-Z ]+))\n", text, flags=re.MULTILINE)[1:]
        sections = {(a or b): " ".join(body.split()) for a, b, body in zip(*[iter(parts)] * 3)}
        commands = list(helps())[1:]
        self.assertIn(("node", "drain"), dict(commands))
        for command, usage in commands:
            with self.subTest(" ".join(command)):
                section = sections[" ".join(["dstnode", *command])]
                self.assertIn(" ".join(re.match("OVERVIEW: (.*)", usage)[1].split()), section)
                if "[node settings]" in section:
                    section += sections["NODE SETTINGS"]
                options = set(re.findall(r"^  (?:-\S+, )*(--[\w-]+)", usage, re.MULTILINE))
                self.assertIn("--help", options)
                self.assertLessEqual(options - set(re.findall(r"--[\w-]+", section)), {"--help", "--version"})
        self.assertEqual(text.count("\n       --advertise-address "), 1)

    def environment(self):
        return {"PATH": f"{self.root}/usr/bin:{os.environ['PATH']}", "HOME": str(self.root), "TERM": "vt100"}

    def check_tab(self, shell, setup):
        """Types each line into an interactive shell, presses Tab, and has the shell print the result."""
        terminal, child = os.openpty()
        process = subprocess.Popen(
            ["setsid", "--ctty", *shell],
            stdin=child,
            stdout=child,
            stderr=child,
            cwd=self.root,
            env=self.environment(),
        )
        os.close(child)
        self.addCleanup(os.close, terminal)
        self.addCleanup(process.wait)
        self.addCleanup(process.kill)

        def type_until(keys, pattern):
            os.write(terminal, keys.encode())
            output = bytearray()

            def found():
                while select.select([terminal], [], [], 0)[0]:
                    output.extend(os.read(terminal, 65536))
                match = re.search(pattern, output.decode(errors="replace"), re.DOTALL)
                assert match, output
                return match

            return wait_until(f"{shell[0]} prints {pattern}", found, 120, 0.02)

        # Keys that arrive before the prompt would be edited by the terminal instead of the shell.
        type_until(f"{setup}; PS1='ready''> '\n", "ready> ")
        for line, word in {**COMPLETIONS, PATH_LINE: FILE}.items():
            # Ctrl-A moves to the start of the line.
            result = type_until(f"{line}\t\x01printf '<%s>' \n", r"<dstnode>.*?<([^<>]*)>[^<]*ready> ")
            self.assertEqual(result[1], word, line)

    def test_bash(self):
        """bash completes commands, options, values and file names"""
        script = self.share / "bash-completion/completions/dstnode"
        self.check_tab(["bash", "--norc", "-i"], f". {script}")

    def test_zsh(self):
        """zsh completes commands, options, values and file names"""
        directory = self.share / "zsh/vendor-completions"
        self.check_tab(
            ["zsh", "-f", "-i"], f"fpath=({directory} $fpath); bindkey -e; autoload compinit; compinit -u -D"
        )

    def test_fish(self):
        """fish completes commands, options, values and file names"""
        script = self.share / "fish/vendor_completions.d/dstnode.fish"
        for line, word in {**COMPLETIONS, PATH_LINE: FILE}.items():
            offered = call(
                "fish",
                "--no-config",
                "-c",
                f"source {script}; complete -C {shlex.quote(line)}",
                cwd=self.root,
                env=self.environment(),
            )
            self.assertEqual([row.split("\t")[0] for row in offered.splitlines()], [word], line)

    def test_monitoring_examples(self):
        """the monitoring files are installed uncompressed, and each runbook_url leads to an installed page"""
        installed = self.share / "doc/dstnode/examples/monitoring"
        for name in ("prometheus/static.yml", "prometheus/rules/data.yml", "grafana/dashboards/s3.json"):
            self.assertEqual((installed / name).read_text(), (ROOT / "monitoring" / name).read_text())
        rules = "".join(path.read_text() for path in installed.glob("prometheus/rules/*"))
        pages = set(re.findall(r"runbook_url: file:///(.+)#", rules))
        self.assertTrue(pages)
        self.assertEqual([page for page in pages if not (self.root / page).is_file()], [])
