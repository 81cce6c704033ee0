"""Decides which Markdown blocks of a chat message are clearly formatting.

All other lines become paragraphs with every character that was typed. Fenced code and tables count
in any message. Headings, lists, quotations and rules count only in a longer text.
"""

import re
from collections.abc import Iterator, Sequence
from itertools import groupby

from markdown_it.rules_core import StateCore
from markdown_it.token import Token

from lichen.text.parser import NESTING_MAX

_LONGER = re.compile(r"\n[ \t]*\n(?!!?\[.*\]\(&)\S|^#{2,6} .+\n.", re.MULTILINE)
"""A second paragraph that is no attachment, or a subheading above more text."""
_WORDS = re.compile(r"""[*_~`"'“„«¿¡(@#]*(?:[^\W\d_]|!?\[|[\U0001f000-\U0001faff])""")
"""The start of a sentence. Before a number or a sign, ``-``, ``>`` and ``#`` have a meaning."""
_LANGUAGE = re.compile(r"[a-z0-9+#-]*")
_CELL_END = re.compile(r"(?<!\\)\|")
_PLUS = re.compile(r"^\+ ", re.MULTILINE)
_IN_LONGER = frozenset({"blockquote", "hr", "ol", "ul", "h1", "h2", "h3", "h4", "h5", "h6"})


def keep_clear_blocks(state: StateCore) -> None:
    """Replace the blocks that may be ordinary typing with their source."""
    lines = state.src.split("\n")
    done = 0
    excluded = set() if _LONGER.search(state.src.strip()) else {*_IN_LONGER}
    if _PLUS.search(state.src):
        excluded.add("ul")  # plus and minus stand for pros and cons
    tokens: list[Token] = []
    for block in _blocks(state.tokens):
        if block[0].tag not in {"p", *excluded} and _is_clear(block, lines):
            start, end = block[0].map or (done, done)
            tokens += [*_paragraphs(lines[done:start]), *block]
            done = end
    state.tokens = [*tokens, *_paragraphs(lines[done:])]


def _blocks(tokens: Sequence[Token]) -> Iterator[Sequence[Token]]:
    """Yield the tokens of each outermost block."""
    start = depth = 0
    for end, token in enumerate(tokens, 1):
        depth += token.nesting
        if depth == 0:
            yield tokens[start:end]
            start = end


def _paragraphs(lines: Sequence[str]) -> Iterator[Token]:
    for has_text, run in groupby(map(str.rstrip, lines), bool):
        if has_text:
            yield Token("paragraph_open", "p", 1, block=True)
            yield Token("inline", "", 0, content="\n".join(run), children=[])
            yield Token("paragraph_close", "p", -1, block=True)


def _is_clear(block: Sequence[Token], lines: Sequence[str]) -> bool:
    """Return whether a block and all blocks within it are formatting."""
    first = block[0]
    inner = block[1:-1]
    start, end = first.map or (0, 0)
    source = lines[start:end]
    match first.type:
        case "paragraph_open":
            return True
        case "fence":
            is_closed = len(source) == first.content.count("\n") + 2 and "```" in source[-1]
            is_code = first.content.endswith("\n") and not first.content.isspace()
            return is_closed and is_code and bool(_LANGUAGE.fullmatch(first.info.strip()))
        case "table_open":
            return _keeps_cells(source)
        case "heading_open":
            is_clear = _has_words(inner) and not source[0].rstrip().endswith("#")
            return is_clear and first.markup.startswith("#")
        case "hr":
            return start > 0 and end < len(lines) - 1 and not lines[start - 1] + lines[end]
    # The parser drops what is nested too deeply.
    is_clear = first.level < NESTING_MAX - 1 and _is_container(first, inner, source)
    return is_clear and all(_is_clear(child, lines) for child in _blocks(inner))


def _is_container(first: Token, inner: Sequence[Token], source: Sequence[str]) -> bool:
    """Return whether the signs of a quotation, a list or an item are formatting."""
    items = [*_blocks(inner)]
    is_list = len(items) > 1 or first.level > 0
    match first.type:
        case "blockquote_open":
            is_marked = all(line.split()[:1] == [">"] for line in source)
            return is_marked and _has_words(inner)
        case "bullet_list_open":
            return is_list and all(map(_has_words, items))
        case "ordered_list_open":
            # A browser counts the items itself.
            numbers = enumerate((item[0].info for item in items), int(inner[0].info))
            return is_list and first.markup == "." and all(str(n) == typed for n, typed in numbers)
    return first.type == "list_item_open" and bool(inner)


def _has_words(tokens: Sequence[Token]) -> bool:
    return bool(_WORDS.match(next((token.content for token in tokens if token.content), "")))


def _keeps_cells(rows: Sequence[str]) -> bool:
    """Return whether a table has a body, and no row with more cells than its head."""
    inner = (row.strip().removeprefix("|").removesuffix("|") for row in rows)
    _head, columns, *body = (len(_CELL_END.findall(row)) for row in inner)
    return bool(body) and max(body) <= columns
