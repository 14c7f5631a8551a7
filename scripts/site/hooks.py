"""MkDocs hooks that build the site from pages written for a git host.

The navigation comes from docs/README.md. A file outside docs/ that a page links to becomes a page
under repository/, so the site needs no repository URL.
"""

import os
import re
from pathlib import Path

from mkdocs.config.defaults import MkDocsConfig
from mkdocs.structure.files import File, Files, InclusionLevel
from mkdocs.structure.pages import Page

ROOT = Path(__file__).resolve().parents[2]
DOCS = ROOT / "docs"
# Matches code too, so that text inside it is not taken for a link.
CODE_OR_LINK = re.compile(r"(?s)(`+).+?\1|(?<=\]\()(?![a-z]+:)(?P<path>[^)#\s]+)")
LIST_ITEM = re.compile(r"(?m)^(- |\d+\. )(.*)((?:\n+  .*)*)")
FENCE = re.compile(r"(?ms)(^```.*?^```+$)")


def site_path(path: Path) -> str:
    if path.is_relative_to(DOCS):
        return str(path.relative_to(DOCS))
    # MkDocs leaves out names that begin with a dot.
    return f"repository/{path.relative_to(ROOT)}".replace("/.", "/dot-").removesuffix(".md") + ".md"


def as_markdown(path: Path) -> str:
    title = f"---\nsearch: {{exclude: true}}\n---\n# `{path.relative_to(ROOT)}`\n\n"
    if path.is_dir():
        # Not a listing: a directory may hold untracked files, such as generated secrets.
        return f"{title}This is a directory of dstorage's source tree.\n"
    text = path.read_text(encoding="utf-8")
    if path.suffix == ".md":
        return re.sub(r"<doc:(\w+)>", r"[\1](\1.md)", text)
    return f"{title}`````{path.suffix[1:]}\n{text}\n`````\n"


def relink(page: Path) -> tuple[str, set[Path]]:
    """The page with its links as the site needs them, and their targets."""
    targets = set()

    def replace(match: re.Match[str]) -> str:
        target = (page.parent / (match["path"] or "")).resolve()
        if not match["path"] or not target.exists() or not target.is_relative_to(ROOT):
            return match[0]  # MkDocs reports a broken link.
        targets.add(target)
        return os.path.relpath(site_path(target), Path(site_path(page)).parent)

    return CODE_OR_LINK.sub(replace, as_markdown(page)), targets


def indent_item(item: re.Match[str]) -> str:
    """Python-Markdown needs four spaces under a list item, and a blank line after its last block."""
    marker, first_line, rest = item.groups()
    rest = rest.replace("\n" + " " * len(marker), "\n    ")
    return marker + first_line + rest + ("\n" if "\n\n" in rest else "")


def on_config(config: MkDocsConfig) -> None:
    """Each heading of the index is a section, with the pages that it is the first to link to."""
    config.nav = [{"Contents": "README.md"}]
    listed = set()
    for section in relink(DOCS / "README.md")[0].split("\n## ")[1:]:
        pages = []
        for title, path in re.findall(r"\[([^]]+)]\(([^):#]+\.md)\)", section):
            if path not in listed:
                listed.add(path)
                pages.append({title: path})
        config.nav.append({section.splitlines()[0]: pages})


def on_files(files: Files, config: MkDocsConfig) -> None:
    pending = {DOCS / file.src_uri for file in files.documentation_pages()}
    done = set()
    while pending:
        page = pending.pop()
        done.add(page)
        text, targets = relink(page)
        pending |= {target for target in targets - done if not target.is_relative_to(DOCS)}
        if page.is_relative_to(DOCS):
            files.get_file_from_path(site_path(page)).content_string = text
        else:
            files.append(
                File.generated(config, site_path(page), content=text, inclusion=InclusionLevel.NOT_IN_NAV)
            )


def on_page_markdown(markdown: str, page: Page, **_: object) -> str:
    if page.file.src_uri.startswith(("decisions/", "repository/Sources/", "repository/Tests/")):
        page.meta.setdefault("search", {"boost": 0.1})
    parts = FENCE.split(markdown)
    parts[::2] = [LIST_ITEM.sub(indent_item, prose) for prose in parts[::2]]
    return "".join(parts)
