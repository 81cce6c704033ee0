"""The Markdown dialect of the JavaScript clients.

It is CommonMark with tables, strikethrough and bare links; line breaks are preserved and HTML is
text. Bare references become link tokens too, so that consumers handle all links alike. Names
such as ``:smile:`` become emoji.

A hostile text can be slow to parse, so its length, nesting depth and table cells are limited.
Beyond the limits it is read as plain text, or without tables.
"""

import re
from collections.abc import Iterator, Sequence
from functools import cache

from markdown_it import MarkdownIt
from markdown_it.rules_core import StateCore, linkify
from markdown_it.rules_inline import StateInline
from markdown_it.token import Token

from lichen.text.emoji_names import replace_names
from lichen.text.references import URI, find_references, parse_target

NESTING_MAX = 20
"""Levels of quotes, lists and emphasis; people use three, and time grows with each."""
TABLE_CELLS_MAX = 4000
"""Empty cells are filled in, so that 8 kB of text can ask for 60,000; beyond, no tables."""
BARE = "bare"
"""The markup of a link made from a bare reference, whose label is generated."""

_DELIMITER_ROW = re.compile(r"^[ \t>]*[|:-][|: \t-]*$", re.MULTILINE)
_match_uri = re.compile(URI).match


class Parser(MarkdownIt):
    """CommonMark as posts use it; ids and channels are valid link targets."""

    def __init__(self, *, has_tables: bool = True) -> None:
        super().__init__(
            "commonmark",
            {"html": False, "linkify": True, "breaks": True, "maxNesting": NESTING_MAX},
        )
        self.enable(["strikethrough", "linkify", *(["table"] if has_tables else [])])
        assert self.linkify is not None, "linkify-it-py is installed"
        # Not every word with a dot is an address: notes.md would lead to Moldova.
        self.linkify.set({"fuzzy_link": False, "fuzzy_email": False, "fuzzy_ip": False})
        self.core.ruler.at("linkify", _find_addresses)
        self.inline.ruler.before("linkify", "ssb_uri", _keep_uri)
        # Before escapes are merged into the surrounding text: \#word is not a channel.
        self.core.ruler.before("text_join", "references", _link_references)
        self.core.ruler.before("text_join", "emoji", _show_emoji)

    def validateLink(self, url: str) -> bool:  # noqa: N802 (the parser's name)
        """Return whether this may be a link at all."""
        return parse_target(url) is not None

    def normalizeLink(self, url: str) -> str:  # noqa: N802 (the parser's name)
        """Escape a web address; leave other targets unchanged."""
        target = parse_target(url)
        is_foreign = target is not None and target.kind == "foreign"
        return super().normalizeLink(url) if is_foreign else url


class WordsParser(Parser):
    """Accepts links with any target, for when only their labels are wanted."""

    def __init__(self, *, has_tables: bool = True) -> None:
        super().__init__(has_tables=has_tables)
        self.disable("linkify")

    def validateLink(self, url: str) -> bool:  # noqa: N802 (the parser's name)
        """Accept every link."""
        return True

    def normalizeLink(self, url: str) -> str:  # noqa: N802 (the parser's name)
        """Return the link's target unchanged."""
        return url


def parser_for(text: str, *, words_only: bool = False) -> Parser:
    """Return the parser by which a text is read."""
    return _parser(WordsParser if words_only else Parser, tables_fit(text))


@cache
def _parser(kind: type[Parser], has_tables: bool) -> Parser:
    return kind(has_tables=has_tables)


def tables_fit(text: str) -> bool:
    """Return whether the tables of a text are small enough to parse."""
    rows = [row.count("|") + 1 for row in _DELIMITER_ROW.findall(text)]
    return max(rows, default=0) * (text.count("\n") + 1) <= TABLE_CELLS_MAX


def make_text(content: str) -> Token:
    """Return the token of a plain text."""
    token = Token("text", "", 0)
    token.content = content
    return token


def _find_addresses(state: StateCore) -> None:
    """Link bare addresses. Most texts have none, and the library's search is slow."""
    if "//" in state.src or "mailto:" in state.src.casefold():
        linkify(state)


def _keep_uri(state: StateInline, silent: bool) -> bool:
    """Consume a URI whole, so that underscores in its key are not emphasis."""
    begin = state.pos - len("ssb")
    if state.src[state.pos] != ":" or begin < 0 or not state.pending.endswith("ssb"):
        return False
    match = _match_uri(state.src, begin)
    if silent or match is None:
        return False
    state.pending += state.src[state.pos : match.end()]
    state.pos = match.end()
    return True


def _show_emoji(state: StateCore) -> None:
    """Replace the names of emoji, outside code and links."""
    for block in state.tokens:
        if block.children and ":" in block.content:
            depth = 0
            for token in block.children:
                depth += token.nesting if token.tag == "a" else 0
                if token.type == "text" and depth == 0:
                    token.content = replace_names(token.content)


def _link_references(state: StateCore) -> None:
    for token in state.tokens:
        if token.type == "inline" and token.children:
            token.children = list(_linked(token.children))


def _linked(tokens: Sequence[Token]) -> Iterator[Token]:
    depth = 0
    for token in tokens:
        depth += token.nesting if token.type in {"link_open", "link_close"} else 0
        if token.type != "text" or depth > 0:
            yield token
            continue
        for piece, target in find_references(token.content):
            if target is None:
                yield make_text(piece)
                continue
            opened = Token("link_open", "a", 1, attrs={"href": piece}, markup=BARE)
            # A channel keeps the letters that the author gave it; of an id, a part is enough.
            label = piece if target.kind == "channel" else target.short()
            yield from (opened, make_text(label), Token("link_close", "a", -1, markup=BARE))
