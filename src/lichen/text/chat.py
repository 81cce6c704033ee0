"""A chat message as plain text, for quotes, previews, search and the terminal.

It is made from the same tokens as the message's HTML. Lists, quotations and struck words keep their
signs, because the text would say something else without them.
"""

import re
from collections.abc import Iterator, Sequence
from functools import lru_cache
from typing import TYPE_CHECKING

from lichen.text.excerpts import shorten
from lichen.text.lines import join_lines
from lichen.text.markdown import Link, links_among
from lichen.text.references import TEXT_CHARACTERS_MAX

if TYPE_CHECKING:
    from markdown_it.token import Token

WORDS_KEPT = 500
"""Previews that are cached: those of the longest page of a chat."""

_NEEDS_PARSER = re.compile(r"[\0\r\n*_~`\[@%&]|ssb:|:[\w+-]+:")
_SIGNS = {"softbreak": "\n", "hardbreak": "\n", "s_open": "~~", "s_close": "~~"}


def chat_text(text: str, *, with_targets: bool = False) -> str:
    """Return the lines that a chat shows.

    ``with_targets`` is for a terminal: it adds where each link leads, except for mentions.
    """
    if len(text) > TEXT_CHARACTERS_MAX or not _NEEDS_PARSER.search(text):
        return text.rstrip()
    return "".join(_blocks(_parse(text), with_targets)).strip("\n")


@lru_cache(maxsize=WORDS_KEPT)
def chat_words(text: str) -> str:
    """Return the start of what a chat shows, as one line."""
    return shorten(join_lines(chat_text(text)))


def chat_links(text: str) -> Iterator[Link]:
    """Yield the links and pictures that a chat shows, in order."""
    for block in _parse(text) if len(text) <= TEXT_CHARACTERS_MAX else ():
        yield from links_among(block.children or ())


def _parse(text: str) -> "Sequence[Token]":
    from lichen.text.chat_parser import chat_parser  # noqa: PLC0415 (slow, and few texts need it)
    from lichen.text.parser import tables_fit  # noqa: PLC0415 (the same)

    return chat_parser(has_tables=tables_fit(text)).parse(text)


def _blocks(tokens: "Sequence[Token]", with_targets: bool) -> Iterator[str]:
    margins: list[str] = []  # what each open item or quotation puts before its next line
    cells: list[str] = []
    for token in tokens:
        if token.type == "inline":
            cells.append("".join(_words(token.children or (), with_targets)))
        elif token.type in {"list_item_open", "blockquote_open"}:
            margins.append(f"{token.info}{token.markup} ")
        elif token.type in {"list_item_close", "blockquote_close"}:
            margins.pop()
        elif token.type in {"paragraph_close", "heading_close", "tr_close", "fence", "hr"}:
            text = "---" if token.type == "hr" else token.content.rstrip() or " | ".join(cells)
            for line in text.split("\n"):
                yield f"{''.join(margins)}{line}\n"
                margins = [margin if margin == "> " else " " * len(margin) for margin in margins]
            cells = []
        if token.level == 0 and token.nesting < 1 and token.type != "inline":
            yield "\n"


def _words(tokens: "Sequence[Token]", with_targets: bool) -> Iterator[str]:
    href = ""
    is_bare_id = False
    for token in tokens:
        if token.type == "image":
            label = "".join(_words(token.children or (), with_targets=False))
            source = str(token.attrs["src"])
            if with_targets:
                yield f"{label} ({source})".lstrip()
            else:
                yield re.sub("^(audio|video):", "", label) or (source if "://" in source else "")
        elif token.type == "link_open" and with_targets:
            href = str(token.attrs["href"])
            is_bare_id = bool(token.markup) and href.startswith(("@", "%", "&", "ssb:"))
        elif token.type == "link_close" and with_targets:
            is_bare_id = False
            if not token.markup and not href.startswith(("@", "#")):
                yield f" ({href})"
        else:
            yield href if is_bare_id else _SIGNS.get(token.type, token.content)
