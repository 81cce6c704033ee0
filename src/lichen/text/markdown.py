"""Extraction of links and plain text from Markdown.

Most texts are paragraphs with little or no markup. Those skip the parser where the result is the
same; ``tests/text/test_markdown.py`` compares both paths on random texts.
"""

import re
from collections.abc import Iterator, Sequence
from itertools import chain, zip_longest
from typing import TYPE_CHECKING

import msgspec

from lichen.text.references import TEXT_CHARACTERS_MAX, Target, parse_target

if TYPE_CHECKING:
    from markdown_it.token import Token

_FENCED_CODE = re.compile(r"(?m)^```[^`|\n]*\n((?:(?! {0,3}```).*\n)*)```[ \t]*(?:\n|\Z)")
_BLANK_LINES = re.compile(r"\n(?:[ \t]*\n)+")
_WIDE_SIGNS = ("```", "~~~", "]:")
"""Markup that can span a blank line: unusual code fences and link definitions."""
_BLOCK_SIGN = re.compile(r"(?m)^[ \t]*(?:[-+=>|:#*_]|[0-9]+[.)])")
"""Markup that starts a block other than a paragraph."""
_INLINE_SIGN = re.compile(r"[\\`*_~\[&<@%]|ssb:|:[\w+-]+:")


class Link(msgspec.Struct, frozen=True):
    """A link or an image in a text: its target, the target as written, and its label."""

    target: Target
    href: str
    label: str


def links_in(text: str) -> Iterator[Link]:
    """Yield the links and pictures of a text in order; nothing in code is one."""
    if len(text) > TEXT_CHARACTERS_MAX:
        return
    for block in parse_text(text):
        yield from links_among(block.children or ())


def links_among(tokens: "Sequence[Token]") -> Iterator[Link]:
    """Yield the links and pictures among the tokens of one block."""
    for index, token in enumerate(tokens):
        if token.type not in {"link_open", "image"}:
            continue
        href = str(token.attrGet("src" if token.type == "image" else "href") or "")
        target = parse_target(href)
        if target is not None:
            yield Link(target, href, _label(tokens, index))


def _label(tokens: "Sequence[Token]", index: int) -> str:
    """Return the text between the brackets; empty for a bare reference."""
    token = tokens[index]
    if token.type == "image" or token.markup:
        return "" if token.markup else _words(token.children or ())
    end = next(i for i in range(index, len(tokens)) if tokens[i].type == "link_close")
    return _words(tokens[index + 1 : end])


def blocks_of(text: str) -> Iterator[str]:
    """Yield the plain text of each paragraph, heading, table row and code block, in order.

    Links give their label, bare ids their shortened form. Line breaks are preserved.
    """
    text = text[:TEXT_CHARACTERS_MAX].replace("\0", "\ufffd")
    if "\r" in text:
        text = text.replace("\r\n", "\n").replace("\r", "\n")
    parts = _FENCED_CODE.split(text) if "```" in text else [text]
    outside = [_BLANK_LINES.split(part.rstrip().lstrip("\n")) for part in parts[::2]]
    if any(map(_is_wide, chain.from_iterable(outside))):
        yield from parsed_blocks(text)
        return
    for paragraphs, code in zip_longest(outside, parts[1::2]):
        for lines in filter(None, paragraphs):
            yield from _blocks(lines)
        if code is not None:
            yield code


def _is_wide(lines: str) -> bool:
    """Return whether these lines may belong to a block that continues across a blank line."""
    return lines[:1] in {" ", "\t"} or any(sign in lines for sign in _WIDE_SIGNS)


def _blocks(lines: str) -> Iterator[str]:
    """Yield the blocks of self-contained lines that include no blank line."""
    if _BLOCK_SIGN.search(lines) is not None:
        yield from parsed_blocks(lines)
    elif _INLINE_SIGN.search(lines) is not None:
        (inline,) = parse_text(lines, words_only=True, is_inline=True)
        yield _words(inline.children or ())
    else:
        yield lines


def parsed_blocks(text: str) -> Iterator[str]:
    """Yield the blocks without the fast path; tests compare the fast path with this."""
    row: list[str] | None = None
    for token in parse_text(text, words_only=True):
        if token.type == "tr_open":
            row = []
        elif token.type == "tr_close":
            yield " ".join(row or ())
            row = None
        elif token.type in {"inline", "fence", "code_block"}:
            plain = _words(token.children) if token.children else token.content
            if row is None:
                yield plain
            else:
                row.append(plain)


def _words(tokens: "Sequence[Token]") -> str:
    return "".join(
        "\n" if token.type in {"softbreak", "hardbreak"} else token.content for token in tokens
    )


def parse_text(
    text: str, *, words_only: bool = False, is_inline: bool = False
) -> "Sequence[Token]":
    """Return the tokens of a text. ``words_only`` also accepts links with invalid targets."""
    from lichen.text.parser import parser_for  # noqa: PLC0415 (slow, and most commands need none)

    parser = parser_for(text, words_only=words_only)
    return parser.parseInline(text) if is_inline else parser.parse(text)
