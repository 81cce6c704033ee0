"""The text of a post as safe HTML.

``lichen.text`` reads it; here the tokens are led to this peer's pages. Headings begin at the third
level, below those of the page, and skip none. Images from elsewhere are never loaded: they become
links. At the end an exact list of tags and attributes decides what remains, whatever was parsed.
"""

import html
import re
import time
from collections.abc import Callable, Iterable, Iterator, Sequence
from typing import cast

import nh3
from markdown_it.rules_core import StateCore
from markdown_it.token import Token

from lichen.text.markdown import blocks_of
from lichen.text.parser import Parser, make_text, tables_fit
from lichen.text.pieces import readable_pieces
from lichen.text.references import TEXT_CHARACTERS_MAX, Links, parse_target

PICTURES_MAX = 16
"""Pictures of one post that are shown; further ones are links. To show one is to ask the people
near for it, and no stranger shall make me ask for hundreds by being displayed."""
LONG_TEXT_S_MAX = 0.6
"""Processor time for one long text. The longest article takes 0.4 s; a hostile one took 12 s."""

TAGS = frozenset(
    {"a", "blockquote", "br", "code", "em", "hr", "img", "p", "pre", "s", "strong"}
    | {"h3", "h4", "h5", "h6", "li", "ol", "ul"}
    | {"table", "tbody", "td", "th", "thead", "tr"}
)
ATTRIBUTES = {"a": {"href"}, "img": {"src", "alt", "loading"}, "ol": {"start"}}
MENTION_CLASS = "at"
SIDED = frozenset({"blockquote", "ol", "table", "ul"})
"""Blocks whose layout follows their script. The style sheet does that for paragraphs."""

_cleaner = nh3.Cleaner(
    tags=set(TAGS),
    clean_content_tags=set(),
    attributes=ATTRIBUTES,
    allowed_classes={"a": {MENTION_CLASS}},
    tag_attribute_values={tag: {"dir": {"auto"}} for tag in SIDED},
    # What may be wider than the page is scrolled, with the keyboard too.
    set_tag_attribute_values={"pre": {"tabindex": "0"}, "table": {"tabindex": "0"}},
    url_schemes={"http", "https", "mailto"},
    link_rel="noopener noreferrer nofollow",
)

# Marks that turn the direction of all that follows; the ones that isolate stay.
_TURNING = re.compile("[\u202a-\u202e]")
_RIGHT_TO_LEFT = re.compile("[\u0590-\u08ff\ufb1d-\ufdff\ufe70-\ufefc\U0001e800-\U0001efff]")
_SURROGATE = re.compile("[\ud800-\udfff]")
_HEADING = re.compile(r"<(/?)h([3-6])>")
_SPACES = re.compile(r"\s+")


def render(text: str, links: Links, *, is_piece: bool = False) -> str:
    """Return a text as HTML that can stand in a page; a piece after ``join_pieces``."""
    text = _readable(text)
    if len(text) > TEXT_CHARACTERS_MAX:
        return plain(text)
    parser = _PARSER if tables_fit(text) else _PARSER_WITHOUT_TABLES
    env = {"links": links, "pictures": iter(range(PICTURES_MAX)), "is_piece": is_piece}
    return _cleaner.clean(parser.render(text, env))


def render_long(text: str, render_piece: Callable[[str], str]) -> str:
    """Return a text of any length as HTML; what is left when its time is over stays plain."""
    end_s = time.thread_time() + LONG_TEXT_S_MAX
    return join_pieces(
        render_piece(piece) if time.thread_time() < end_s else plain(piece)
        for piece in readable_pieces(text)
    )


def join_pieces(pieces: Iterable[str]) -> str:
    """Join the HTML of the pieces of a long text; its headings then skip no level."""
    above: list[str] = []

    def place(found: re.Match[str]) -> str:
        above[:] = [level for level in above if level < found[2]] + [found[2]]
        return f"<{found[1]}h{len(above) + 2}>"

    return _HEADING.sub(place, "".join(pieces))


def plain(text: str) -> str:
    """Return a text as one paragraph of HTML, with nothing in it interpreted."""
    lines = html.escape(_readable(text).replace("\0", "\ufffd"), quote=False).split("\n")
    return f"<p>{'<br>'.join(lines)}</p>"


def first_words(text: str, characters: int) -> str:
    """Return the beginning of a text, without its Markdown, on one line."""
    # What stands far behind the part that is shown need not be read.
    blocks = blocks_of(_readable(text)[: 4 * characters + 400])
    words = _SPACES.sub(" ", " ".join(blocks)).strip()
    if len(words) <= characters:
        return words
    cut = words[: characters - 1]
    at_space = cut.rfind(" ")
    return (cut[:at_space] if at_space > characters // 2 else cut).rstrip() + "…"


def _readable(text: str) -> str:
    """Return a text that UTF-8 can write, and that cannot turn around what stands beside it."""
    return _SURROGATE.sub("\ufffd", _TURNING.sub("", text))


def _lower_headings(state: StateCore) -> None:
    """Put headings below those of the page; who listens to a page goes from level to level."""
    level = 2
    for token in state.tokens:
        if token.type == "heading_open":
            level = min(int(token.tag[1:]) + 2, 6 if state.env.get("is_piece") else level + 1, 6)
        if token.type in {"heading_open", "heading_close"}:
            token.tag = f"h{level}"


def _direct_blocks(state: StateCore) -> None:
    """Give each list, quote and table its own direction, where a text may have both."""
    if _RIGHT_TO_LEFT.search(state.src):
        for token in state.tokens:
            if token.level == 0 and token.nesting == 1 and token.tag in SIDED:
                token.attrSet("dir", "auto")


def _lead_links(state: StateCore) -> None:
    """Make every link and image lead where it may."""
    links = cast("Links", state.env["links"])
    for token in state.tokens:
        if token.type == "inline":
            token.children = _led(token.children or [], links, state.env["pictures"])


def _led(tokens: Sequence[Token], links: Links, pictures: Iterator[int]) -> list[Token]:
    led: list[Token] = []
    depth = 0
    for token in tokens:
        if token.type == "link_open":
            depth += 1
            led.append(_link_open(str(token.attrGet("href") or ""), links))
        elif token.type == "link_close":
            depth -= 1
            led.append(token)
        elif token.type == "image":
            led += _image(token, links, pictures, is_in_link=depth > 0)
        else:
            led.append(token)
    return led


def _link_open(href: str, links: Links) -> Token:
    target = parse_target(href)
    token = Token("link_open", "a", 1)
    if target is not None:
        token.attrSet("href", target.path(links))
        if target.kind == "feed":
            token.attrSet("class", MENTION_CLASS)
    return token


def _image(token: Token, links: Links, pictures: Iterator[int], *, is_in_link: bool) -> list[Token]:
    source = str(token.attrGet("src") or "")
    target = parse_target(source)
    is_picture = target is not None and target.kind == "blob"
    if is_picture and next(pictures, None) is not None:
        assert target is not None, "just looked"
        token.attrs = {"src": target.path(links), "alt": "", "loading": "lazy"}
        return [token]
    words = token.content.strip() or (target.short() if target is not None else source)
    if is_in_link:
        return [make_text(words)]
    return [_link_open(source, links), make_text(words), Token("link_close", "a", -1)]


class _PageParser(Parser):
    """Reads posts for this peer's pages."""

    def __init__(self, *, has_tables: bool) -> None:
        super().__init__(has_tables=has_tables)
        self.core.ruler.push("lower_headings", _lower_headings)
        self.core.ruler.push("direct_blocks", _direct_blocks)
        self.core.ruler.push("lead_links", _lead_links)


_PARSER = _PageParser(has_tables=True)
_PARSER_WITHOUT_TABLES = _PageParser(has_tables=False)
