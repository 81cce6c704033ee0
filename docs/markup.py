"""Builds the Markdown blocks of the generated pages."""

# ruff: noqa: INP001 (part of a script)

import inspect
import re
import textwrap
from collections.abc import Iterable

_MARKUP = re.compile(r"[\\`*|]|\b_|_\b|\](?=[(\[])|^#")


def escape(text: str) -> str:
    """Return plain text as one line of Markdown, with its options set as code."""
    parts = re.split(r"((?<![\w-])--[a-z][a-z-]*)", " ".join(text.split()))
    parts[1::2] = [f"`{option}`" for option in parts[1::2]]
    parts[::2] = [_MARKUP.sub(r"\\\g<0>", part).replace("<", "&lt;") for part in parts[::2]]
    return "".join(parts)


def table(header: Iterable[str], rows: Iterable[Iterable[str]]) -> str:
    """Return a Markdown table, or an empty string if there are no rows."""
    body = [f"| {' | '.join(row)} |" for row in rows]
    names = list(header)
    return "\n".join([f"| {' | '.join(names)} |", "|---" * len(names) + "|", *body]) if body else ""


def code_block(lines: Iterable[str], language: str) -> str:
    """Return a fenced code block, or an empty string if there are no lines."""
    text = "\n".join(lines)
    return f"```{language}\n{text}\n```" if text else ""


def markdown(doc: str) -> str:
    """Return a docstring as Markdown, with one line for each paragraph. Indented ones are code."""
    return "\n\n".join(map(_paragraph, inspect.cleandoc(doc).split("\n\n")))


def _paragraph(text: str) -> str:
    if text.startswith("    "):
        return code_block(textwrap.dedent(text).splitlines(), "python")
    return re.sub(r"``(.+?)``|((?:(?!``)\S)+)", _span, " ".join(text.split()))


def _span(match: re.Match[str]) -> str:
    return f"`{match[1]}`" if match[1] else escape(match[2])


def anchor(title: str) -> str:
    """Return the anchor of a heading."""
    return re.sub(r"[^\w -]", "", title.lower()).replace(" ", "-")
