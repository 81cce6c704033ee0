"""The Markdown dialect of chats, in which no character disappears unless it clearly is formatting.

Emphasis and code must enclose whole words on one line. Backslashes and entities are text, except in
the label of a link, where programs write them. ``chat_blocks.py`` has the rules for blocks.
"""

import re
from collections.abc import Iterator
from functools import cache

from markdown_it import MarkdownIt, rules_inline
from markdown_it.rules_core import StateCore
from markdown_it.rules_inline import StateInline
from markdown_it.token import Token

from lichen.text.chat_blocks import keep_clear_blocks
from lichen.text.parser import BARE, Parser, make_text

_OPENING = "([\"'“„«¿¡"
_WORD_END = r"""(?=[)\]"'”“».,:;!?…،؟*_~]{0,9}(?:\s|$))"""
_EMPHASIS = re.compile(
    r"(\*{1,3}(?!\*)|__?(?!_)|~~(?!~))(?![\s.,/\\])"
    # Stopping at the next opening mark keeps the time linear.
    rf"((?:(?![\s{re.escape(_OPENING)}]\1(?!\1)\S)(?>\1\1|.))+?)"
    rf"(?<![\s/\\])\1(?!\1){_WORD_END}"
)
_CODE = re.compile(rf"(`{{1,3}})(?!\s)([^`\n]+)(?<!\s)\1{_WORD_END}")
_TAGS = {
    "*": ("em",),
    "_": ("em",),
    "**": ("strong",),
    "__": ("strong",),
    "***": ("em", "strong"),
    "~~": ("s",),
}
_WORD = re.compile(r"[^\W\d_]{2}|^[^\W\d_]$")
_LABEL = r"\[(?:\\.|[^\[\]\\]|\[[^\[\]]*\])*+\]"
_LINK = re.compile(rf"(?<!\\)(?!\[\s*\]\((?!&)){_LABEL}(?:\(\s*[^\s)]|\[)")
_PICTURE = re.compile(rf"!{_LABEL}(?:\(\s*<?(?:&|http|ssb:(?://)?blob)|\[)")
_ADDRESS = re.compile(
    r"(?<![a-z0-9@/])(?:https?://|mailto:|(?P<www>www\.)(?=[\w-]+\.\w))\S+", re.IGNORECASE
)


class ChatParser(Parser):
    """Parses the text of a private post."""

    def __init__(self, *, has_tables: bool = True) -> None:
        super().__init__(has_tables=has_tables)
        self.options["inline_definitions"] = True
        self.disable(["autolink", "entity", "image", "strikethrough"])
        self.inline.ruler.disable("linkify")
        self.inline.ruler.at("newline", _line_break)
        self.inline.ruler.at("escape", _escape)
        self.inline.ruler.at("backticks", _code)
        self.inline.ruler.at("emphasis", _emphasis)
        self.inline.ruler.at("link", _link)
        self.core.ruler.after("block", "clear_blocks", keep_clear_blocks)
        self.core.ruler.at("linkify", _link_addresses)


@cache
def chat_parser(*, has_tables: bool) -> ChatParser:
    """Return the shared parser."""
    return ChatParser(has_tables=has_tables)


def _line_break(state: StateInline, silent: bool) -> bool:
    """Break the line, and keep the indentation of the next."""
    if state.src[state.pos] != "\n":
        return False
    if not silent:
        state.push("softbreak", "br", 0)
    state.pos += 1
    return True


def _escape(state: StateInline, silent: bool) -> bool:
    if not state.env.get("is_label"):
        return False
    return rules_inline.escape(state, silent) or rules_inline.entity(state, silent)


def _link(state: StateInline, silent: bool) -> bool:
    """Read a link or picture with a target. An exclamation mark before a mention is text."""
    is_picture = _PICTURE.match(state.src, state.pos, state.posMax)
    if not is_picture and not _LINK.match(state.src, state.pos, state.posMax):
        return False
    outer = state.env.get("is_label")
    state.env["is_label"] = True
    is_read = (rules_inline.image if is_picture else rules_inline.link)(state, silent)
    state.env["is_label"] = outer
    return is_read


def _enclosed(state: StateInline, pattern: re.Pattern[str]) -> re.Match[str] | None:
    """Match a pair of marks, if a word can begin here."""
    before = state.src[state.pos - 1] if state.pos else " "
    is_first = not state.pending and bool(state.tokens) and state.tokens[-1].nesting == 1
    if is_first or before.isspace() or before in _OPENING:
        return pattern.match(state.src, state.pos, state.posMax)
    return None


def _code(state: StateInline, silent: bool) -> bool:
    match = _enclosed(state, _CODE)
    if match is None:
        return False
    if not silent:
        state.push("code_inline", "code", 0).content = match[2]
    state.pos = match.end()
    return True


def _emphasis(state: StateInline, silent: bool) -> bool:
    match = None if silent else _enclosed(state, _EMPHASIS)
    if match is None or not _is_emphasis(match[1], match[2]):
        return False
    tags = _TAGS[match[1]]
    end = state.posMax
    for tag in tags:
        state.push(f"{tag}_open", tag, 1)
    state.pos, state.posMax = match.span(2)
    state.md.inline.tokenize(state)
    for tag in reversed(tags):
        state.push(f"{tag}_close", tag, -1)
    state.pos = match.end()
    state.posMax = end
    return True


def _is_emphasis(mark: str, text: str) -> bool:
    """Tell emphasis from ``2 *3* 4``, ``*^o^*`` and ``__init__``."""
    if len(mark) == 1:
        return _WORD.search(text) is not None
    return any(map(str.isalnum, text)) and (mark != "__" or " " in text)


def _link_addresses(state: StateCore) -> None:
    for block in state.tokens:
        if block.children and _ADDRESS.search(block.content):
            linked = list[Token]()
            depth = 0
            for token in block.children:
                depth += token.nesting if token.tag == "a" else 0
                is_text = token.type == "text" and depth == 0
                linked += _with_addresses(state.md, token.content) if is_text else [token]
            block.children = linked


def _with_addresses(parser: MarkdownIt, text: str) -> Iterator[Token]:
    """Yield a text with links for its web addresses, which are shown as they were typed."""
    assert parser.linkify is not None, "linkify-it-py is installed"
    done = position = 0
    while match := _ADDRESS.search(text, position):
        scheme = "https://" if match["www"] else ""
        position = match.end()
        if link := parser.linkify.match_at_start(scheme + match[0]):
            typed = link.raw.removeprefix(scheme)
            href = parser.normalizeLink(link.url)
            yield make_text(text[done : match.start()])
            yield Token("link_open", "a", 1, attrs={"href": href}, markup=BARE)
            yield make_text(typed)
            yield Token("link_close", "a", -1, markup=BARE)
            done = position = match.start() + len(typed)
    yield make_text(text[done:])
