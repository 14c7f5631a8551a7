"""The manual agrees with the repository. These tests need no binary."""

import re
import subprocess
import unittest
from collections import Counter
from pathlib import Path
from urllib.parse import unquote

from swift_strings import VALUE, literals

ROOT = Path(__file__).resolve().parents[3]
DOCS = ROOT / "docs"
# In a table whose first heading is "message", each code span of that column is a quotation.
TROUBLESHOOTING = [DOCS / "operate/troubleshooting.md"]
MAIN_TASKS = {
    "install one container": "deploy/single-node.md#start-it",
    "install on Kubernetes": "deploy/kubernetes.md#install",
    "install on machines": "deploy/systemd.md",
    "connect an application": "applications/connect.md#configure-the-client",
    "replace a disk": "operate/nodes.md#replace-a-storage-node",
    "restore": "recover/lost-quorum.md#rebuild-the-quorum",
    "upgrade": "operate/upgrade.md",
}
FENCE = re.compile(r"^ *```.*?^ *```$", re.MULTILINE | re.DOTALL)
CODE = re.compile(r"(`+)(.+?)\1", re.DOTALL)


def files(*patterns):
    """Tracked and new files, without those that git ignores."""
    command = ["git", "-c", f"safe.directory={ROOT}", "ls-files", "-z", "--cached", "--others"]
    listed = subprocess.run(
        [*command, "--exclude-standard", "--", *patterns],
        cwd=ROOT, check=True, capture_output=True, text=True,
    )
    paths = {ROOT / name for name in listed.stdout.split("\0") if name}
    return sorted(path for path in paths if path.is_file())


def read(path):
    return path.read_text(encoding="utf-8")


def links(text):
    """The targets of a page's links within the repository."""
    prose = CODE.sub("code", FENCE.sub("", text))
    targets = re.findall(r"\]\(([^)\s]+)\)", prose)
    return [unquote(target) for target in targets if not re.match(r"[a-z]+:", target)]


def anchors(text):
    """The anchors that GitHub gives to a page's headings."""
    seen, found = Counter(), set()
    for heading in re.findall(r"^#+ +(.+)$", FENCE.sub("", text), re.MULTILINE):
        slug = re.sub(r"[^\w\- ]", "", heading.strip().lower()).replace(" ", "-")
        found.add(f"{slug}-{seen[slug]}" if seen[slug] else slug)
        seen[slug] += 1
    return found


def resolves(page, link):
    name, _, anchor = link.partition("#")
    target = (page.parent / name).resolve() if name else page
    if not target.exists() or not target.is_relative_to(ROOT):
        return False
    return not anchor or (target.suffix == ".md" and anchor in anchors(read(target)))


def linked_from(page):
    return {(page.parent / link.partition("#")[0]).resolve() for link in links(read(page))}


def quotations(text):
    found = []
    for table in re.findall(r"^\| message \|.*\n(?:\|.*\n)+", text, re.MULTILINE):
        for row in table.splitlines()[2:]:
            found += [span for _, span in CODE.findall(row.split("|")[1])]
    return found


def is_quoted(quotation, messages):
    """Whether one message contains the quotation, in which an ellipsis stands for any text."""
    pattern = re.compile(".*".join(re.escape(part) for part in quotation.split(VALUE)))
    return any(pattern.search(message) for message in messages)


class Manual(unittest.TestCase):
    maxDiff = None

    def test_links(self):
        """every link in a Markdown file leads to an existing file and heading"""
        broken = [
            f"{page.relative_to(ROOT)}: {link}"
            for page in files("*.md")
            for link in links(read(page))
            if not resolves(page, link)
        ]
        self.assertEqual(broken, [])

    def test_references(self):
        """every page of docs/ that code, scripts or packaging mention exists"""
        missing = [
            f"{path.relative_to(ROOT)}: {name}"
            for path in files(":!Tests/Fixtures")
            for name in re.findall(
                r"(?:\bdocs|/usr/share/doc/dstnode)/([\w/-]+\.md)",
                path.read_text(encoding="utf-8", errors="replace"),
            )
            if not (DOCS / name).is_file()
        ]
        self.assertEqual(missing, [])

    def test_index(self):
        """the README links to the index, and the index to every page of the manual"""
        index = DOCS / "README.md"
        self.assertIn(index, linked_from(ROOT / "README.md"))
        pages = set(files("docs/*.md")) - set(files("docs/decisions/0*")) - {index}
        self.assertEqual(pages - linked_from(index), set())

    def test_main_tasks(self):
        """the README has few links, and leads to each main task in at most two clicks"""
        readme = ROOT / "README.md"
        self.assertLessEqual(len([link for link in links(read(readme)) if ".md" in link]), 14)
        first = {page for page in linked_from(readme) if page.suffix == ".md"}
        reached = first.union(*map(linked_from, first))
        for task, link in MAIN_TASKS.items():
            with self.subTest(task):
                self.assertTrue(resolves(DOCS / "README.md", link), link)
                self.assertIn(DOCS / link.partition("#")[0], reached)

    def test_dev_settings(self):
        """the configuration reference lists exactly the settings that dstnode dev passes on"""
        source = read(ROOT / "Sources/Program/CLI/Dev/DevCommand.swift")
        cases = re.findall(r"\.(\w+\.\w+)", re.search(r"handedOn: \[Setting\] = \[([^]]+)", source)[1])
        names = {
            f"{path.stem.removesuffix('Declarations').lower()}.{member}": name
            for path in files("Sources/Base/NodeSettings/Declarations/*.swift")
            for member, name in re.findall(r'let (\w+) = \S+\(\s*"(\w+)"', read(path))
        }
        page = read(DOCS / "reference/configuration.md")
        table = re.search(r"\| area \| settings \|\n(?:\|.*\n)+", page)[0]
        self.assertCountEqual(re.findall(r"`([A-Z]\w+)`", table), [names[case] for case in cases])

    def test_decisions(self):
        """the index lists every decision, with its number and title"""
        expected, numbers = [], []
        for page in files("docs/decisions/0*.md"):
            number = int(page.name[:4])
            title = read(page).splitlines()[0].removeprefix(f"# {number}. ")
            expected.append(f"| {number} | [{title}]({page.name}) |")
            numbers.append(number)
        listed = re.findall(r"^\| \d.*$", read(DOCS / "decisions/README.md"), re.MULTILINE)
        self.assertEqual(listed, expected)
        self.assertEqual(len(numbers), len(set(numbers)), "two decisions share a number")

    def test_messages(self):
        """every message quoted under troubleshooting is in the source"""
        sources = files("Sources/*.swift", ":!Sources/Simulation", ":!Sources/*.pb.swift")
        messages = [text for path in sources for text in literals(read(path))]
        for page in TROUBLESHOOTING:
            with self.subTest(page.name):
                quoted = quotations(read(page))
                self.assertTrue(quoted, "the page has no table of messages")
                self.assertEqual([text for text in quoted if not is_quoted(text, messages)], [])

    def test_messages_name_pages_by_title(self):
        """the image has no manual, so a message cites a page's title and no path"""
        sources = files("Sources/*.swift", ":!Sources/Simulation", ":!Sources/*.pb.swift")
        text = "\n".join(text for path in sources for text in literals(read(path)))
        self.assertEqual(re.findall(r"\bdocs/\S+\.md", text), [])
        cited = set(re.findall(r'"([^"\n]+)" in the manual', text))
        self.assertIn("Troubleshooting", cited)
        self.assertEqual(cited - {read(page).splitlines()[0].removeprefix("# ") for page in files("docs/*.md")}, set())

    def test_mutations(self):
        """Tests/mutations.tsv describes exactly the mutations that exist"""
        source = read(ROOT / "Sources/Base/Core/Mutation.swift")
        names = re.findall(r'case \w+ =\s+"([\w-]+)"', source)
        described = re.findall(r"^([\w-]+)\t\S", read(ROOT / "Tests/mutations.tsv"), re.MULTILINE)
        self.assertCountEqual(described[1:], names)

    def test_mutation_detectors(self):
        """the tables of detectors, which only the mutation build compiles, name every mutation"""
        cases = re.findall(r'case (\w+) =\s+"', read(ROOT / "Sources/Base/Core/Mutation.swift"))
        tables = "".join(map(read, (ROOT / "Sources/Simulation/Scenarios").glob("KnownMutation*.swift")))
        self.assertEqual(set(cases) - set(re.findall(r"\.(\w+)", tables)), set())


class Checks(unittest.TestCase):
    """The checks above fail when they should."""

    def test_literals(self):
        """literals are joined and unescaped, and comments are skipped"""
        source = r'''
            // "a comment"
            log("node \(name(of: "x")) is "
                + "\"down\"", "see http://host")
            let help = """
                one \
                line
                """
            let raw = #"a \(b) "c" \#(d)"#
        '''
        self.assertEqual(
            literals(source),
            ["x", 'node … is "down"', "see http://host", "one line", r'a \(b) "c" …'],
        )

    def test_quotations(self):
        """a quotation must match one message, in order"""
        page = "| message | remedy |\n|---|---|\n| `disk … full`, `no leader` | `df` |\n"
        self.assertEqual(quotations(page), ["disk … full", "no leader"])
        self.assertTrue(is_quoted("disk … full", ["the disk … is full"]))
        self.assertFalse(is_quoted("disk … full", ["the disk is", "full", "a full disk "]))

    def test_broken_links(self):
        """a missing file or heading is a broken link, and code holds no links"""
        page = DOCS / "limits.md"
        self.assertTrue(resolves(page, "guarantees.md#an-acknowledged-write"))
        self.assertFalse(resolves(page, "guarantees.md#no-such-heading"))
        self.assertFalse(resolves(page, "no-such-page.md"))
        self.assertEqual(links("[`a`](b.md) `[c](d)` [e](https://f)"), ["b.md"])


if __name__ == "__main__":
    unittest.main()
