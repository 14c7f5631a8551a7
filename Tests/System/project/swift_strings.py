"""The string literals of Swift source, as the text that they produce at run time."""

import re

# Stands for an interpolation.
VALUE = "…"
ESCAPES = {"n": "\n", "t": "\t", "r": "\r", "0": "\0"}
OPENING = re.compile(r'(#*)("""|")')
COMMENT = re.compile(r"//[^\n]*|/\*.*?\*/", re.DOTALL)
PLUS = re.compile(r"\s*\+\s*")


def literals(source):
    """Every literal, with runs of whitespace collapsed. Literals joined by `+` count as one."""
    found = []
    _read_code(source, 0, found, nested=False)
    return [" ".join(text.split()) for text in found]


def _read_code(source, at, found, nested):
    """Reads to the end, or, if nested, past the parenthesis that closes an interpolation."""
    depth = 0
    while at < len(source):
        if comment := COMMENT.match(source, at):
            at = comment.end()
        elif OPENING.match(source, at):
            text, at = _read_literal(source, at, found)
            while (plus := PLUS.match(source, at)) and OPENING.match(source, plus.end()):
                more, at = _read_literal(source, plus.end(), found)
                text += more
            found.append(text)
        else:
            depth += {"(": 1, ")": -1}.get(source[at], 0)
            at += 1
            if nested and depth < 0:
                break
    return at


def _read_literal(source, at, found):
    """The literal's text and the offset after it. Literals in interpolations go to `found`."""
    opening = OPENING.match(source, at)
    hashes, quotes = opening.groups()
    closing, escape = quotes + hashes, "\\" + hashes
    text, at = "", opening.end()
    while at < len(source) and not source.startswith(closing, at):
        if not source.startswith(escape, at):
            text += source[at]
            at += 1
            continue
        kind = source[at + len(escape)]
        at += len(escape) + 1
        if kind == "(":
            at = _read_code(source, at, found, nested=True)
            text += VALUE
        elif kind == "\n":
            # A continued line: what follows it is indentation.
            at = re.compile(" *").match(source, at).end()
        else:
            text += ESCAPES.get(kind, kind)
    return text, at + len(closing)
