"""The untrusted Markdown of a post or chat message as safe HTML.

``lichen.text`` parses it with markdown-it, and this module adds rules that adapt the tokens to a
page. A ``Links`` object says where references to people, messages, channels and *blobs* (files)
lead: ``PATHS`` for this peer's pages, others for Atom feeds, the archive and a room's website.
Headings start at the third level, below those of the page, and skip none. External images are never
loaded: they become links. Finally, an allowlist of tags and attributes filters the result, so that
it is safe even if the parser has a bug.

The parser takes at most ``TEXT_CHARACTERS_MAX``, the size of a message, which bounds the time that
a hostile text costs. A longer text, such as an article, is rendered in *pieces* by ``render_long``.

``web/rendering.py`` keeps the results in a ``RenderCache``, and adapts them to each page
afterwards.
"""

import html
import re
import threading
import time
from collections import OrderedDict
from collections.abc import Callable, Iterable, Iterator, Sequence
from math import ceil
from typing import cast
from urllib.parse import quote

import nh3
from markdown_it.rules_core import StateCore
from markdown_it.token import Token

from lichen.feed.message import BlobId, FeedId, MsgId
from lichen.node.interface.paths import segment_of
from lichen.text.chat_parser import ChatParser
from lichen.text.contact_details import contact_details, phone_like_spans
from lichen.text.parser import Parser, make_text, tables_fit
from lichen.text.pieces import readable_pieces
from lichen.text.references import TEXT_CHARACTERS_MAX, Links, parse_target
from lichen.web.text.circle_links import local_path, read_invite

PICTURES_MAX = 16
"""The most pictures shown in one post. Further ones become links.

Showing a picture requests it from peers, and a stranger's post must not trigger hundreds of
requests.
"""
LONG_TEXT_S_MAX = 0.6
"""Processor time for one long text. The longest article takes 0.4 s; a hostile one took 12 s."""

TAGS = frozenset(
    {"a", "bdo", "blockquote", "br", "code", "em", "hr", "img", "p", "pre", "s", "strong"}
    | {"h3", "h4", "h5", "h6", "li", "ol", "ul"}
    | {"table", "tbody", "td", "th", "thead", "tr"}
)
ATTRIBUTES = {"a": {"href"}, "img": {"src", "alt", "loading"}, "ol": {"start"}}
MENTION_CLASS = "at"
"""The class of a link to a person."""
SIDED = frozenset({"blockquote", "ol", "table", "ul"})
"""Blocks whose layout has a side, and so follows the direction of their script.

For paragraphs, the style sheet does that.
"""
LINES_MAX = 15
"""The most lines shown in full. A collapsed text shows 12, so expanding always adds a few."""
LINE_CHARACTERS = {"wide": 70, "narrow": 34}
"""Latin letters in a line of a post, in a wide window and on a phone. The wider comes first."""
PICTURE_LINES = 8
"""The lines that each picture after the first counts as. A single one never collapses a text."""
GRID_PICTURES = 6
"""So many pictures count as one if ``web/files.py`` has put them into a grid."""


_cleaner = nh3.Cleaner(
    tags=set(TAGS),
    clean_content_tags=set(),
    attributes=ATTRIBUTES,
    allowed_classes={"a": {MENTION_CLASS}},
    tag_attribute_values={tag: {"dir": {"auto"}} for tag in SIDED},
    set_tag_attribute_values={
        "bdo": {"dir": "ltr"},
        # Blocks that may be wider than the page must be scrollable by keyboard.
        "pre": {"tabindex": "0"},
        "table": {"tabindex": "0"},
    },
    url_schemes={"http", "https", "mailto", "tel"},
    link_rel="noopener noreferrer nofollow",
)

# Direction overrides and embeddings, which affect all that follows. Isolates are kept.
_TURNING = re.compile("[\u202a-\u202e]")
_RIGHT_TO_LEFT = re.compile("[\u0590-\u08ff\ufb1d-\ufdff\ufe70-\ufefc\U0001e800-\U0001efff]")
_SURROGATE = re.compile("[\ud800-\udfff]")
_HEADING = re.compile(r"<(/?)h([3-6])>")
_TAG = re.compile(r"<(?:/t[dh]>\n|[^>]*>)")
"""Any tag. The end of a table cell includes its line break, so that a row counts as one line."""
_GRID = re.compile(r'<div class="photos">.*?</div>', re.DOTALL)
_BROAD = re.compile("[\u2e80-\ud7a3\uff01-\uff60\U0001f300-\U0001faff]+")
"""East Asian characters and emoji, which are as wide as two Latin letters."""


def render(text: str, links: Links, *, is_piece: bool = False, is_chat: bool = False) -> str:
    """Render a text as safe HTML. One that is too long to parse stays plain.

    With ``is_piece``, the text is a part of a longer one. Its headings may then skip levels, so
    pass the results to ``join_pieces``. ``is_chat`` selects the dialect of chats, which also links
    phone numbers and e-mail addresses.
    """
    text = _readable(text)
    if len(text) > TEXT_CHARACTERS_MAX:
        return plain(text)
    # Huge tables would cost too much time, so they stay text.
    parser = _PARSERS[is_chat, tables_fit(text)]
    # Each picture that is shown uses up one element of "pictures".
    env = {"links": links, "pictures": iter(range(PICTURES_MAX)), "is_piece": is_piece}
    return _cleaner.clean(parser.render(text, env))


def render_long(text: str, render_piece: Callable[[str], str]) -> str:
    """Render a text of any length. What is left when the time limit is reached stays plain."""
    end_s = time.thread_time() + LONG_TEXT_S_MAX
    return join_pieces(
        render_piece(piece) if time.thread_time() < end_s else plain(piece)
        for piece in readable_pieces(text)
    )


def join_pieces(pieces: Iterable[str]) -> str:
    """Join the rendered pieces of a long text, so that its headings skip no level."""
    # The levels, as written, of the current heading and of those whose sections contain it.
    open_levels: list[str] = []

    def renumber(tag: re.Match[str]) -> str:
        slash, level = tag.groups()
        open_levels[:] = [outer for outer in open_levels if outer < level] + [level]
        return f"<{slash}h{len(open_levels) + 2}>"

    return _HEADING.sub(renumber, "".join(pieces))


def plain(text: str) -> str:
    """Return a text as one paragraph of HTML, with nothing in it interpreted."""
    lines = html.escape(_readable(text).replace("\0", "\ufffd"), quote=False).split("\n")
    return f"<p>{'<br>'.join(lines)}</p>"


def folded_at(markup: str) -> str:
    """Return the widest layout in which rendered HTML is long enough to be collapsed.

    That is ``wide`` for all windows, ``narrow`` for phones only, or "" for none. Lines are
    estimated here, so that a page needs no script and does not shift after loading.
    """
    text = _TAG.sub("", markup)
    line_widths = [
        len(line) if line.isascii() else 2 * len(line) - len(_BROAD.sub("", line))
        for line in text.split("\n")
        if line
    ]
    grid_sizes = [grid.count("<img ") for grid in _GRID.findall(markup)]
    pictures = markup.count("<img ") - sum(
        count - ceil(count / GRID_PICTURES) for count in grid_sizes
    )
    # The space between paragraphs counts as a third of a line.
    other_lines = PICTURE_LINES * max(0, pictures - 1) + markup.count("<p>") // 3
    for layout, characters in LINE_CHARACTERS.items():
        text_lines = sum(-(-width // characters) for width in line_widths)  # each rounded up
        if other_lines + text_lines > LINES_MAX:
            return layout
    return ""


def _readable(text: str) -> str:
    """Replace lone surrogates, and remove marks that would reverse the surrounding text."""
    return _SURROGATE.sub("\ufffd", _TURNING.sub("", text))


def _lower_headings(state: StateCore) -> None:
    """Put headings below those of the page, without gaps: screen readers navigate by level."""
    level = 2
    for token in state.tokens:
        if token.type == "heading_open":
            # A piece does not know the headings before it, so ``join_pieces`` closes its gaps.
            deepest = 6 if state.env.get("is_piece") else level + 1
            level = min(int(token.tag[1:]) + 2, deepest, 6)
        if token.type in {"heading_open", "heading_close"}:
            token.tag = f"h{level}"


def _direct_blocks(state: StateCore) -> None:
    """Give each list, quote and table its own direction, if the text has right-to-left parts."""
    if _RIGHT_TO_LEFT.search(state.src):
        for token in state.tokens:
            # The opening tag of a block that is not inside another.
            if token.level == 0 and token.nesting == 1 and token.tag in SIDED:
                token.attrSet("dir", "auto")


def _rewrite_links(state: StateCore) -> None:
    """Rewrite the target of every link and image."""
    links = cast("Links", state.env["links"])
    for token in state.tokens:
        if token.type == "inline":
            token.children = _rewritten(token.children or [], links, state.env["pictures"])


def _rewritten(tokens: Sequence[Token], links: Links, pictures: Iterator[int]) -> list[Token]:
    rewritten: list[Token] = []
    link_depth = 0
    for token in tokens:
        if token.type == "link_open":
            link_depth += 1
            rewritten.append(_link_open(str(token.attrGet("href") or ""), links))
        elif token.type == "image":
            rewritten += _image(token, links, pictures, is_in_link=link_depth > 0)
        else:
            link_depth -= token.type == "link_close"
            rewritten.append(token)
    return rewritten


def _link_open(href: str, links: Links) -> Token:
    """Return the opening token of a link. Without a valid target, it has no ``href``."""
    target = parse_target(href)
    token = Token("link_open", "a", 1)
    # Invites and links to circles get local paths only on this peer's own pages. Elsewhere, as on a
    # room's website, a web address stays as it is, and an ``ssb:`` invite gets no ``href``.
    if links is PATHS and (path := local_path(href)):
        token.attrSet("href", path)
    elif target is not None:
        token.attrSet("href", target.path(links))
        if target.kind == "feed":
            token.attrSet("class", MENTION_CLASS)
    return token


def _image(token: Token, links: Links, pictures: Iterator[int], *, is_in_link: bool) -> list[Token]:
    """Return the tokens for an image: a picture if it is a blob and ``pictures`` is not used up.

    Any other becomes a link, or only its label if it is inside a link already.
    """
    source = str(token.attrGet("src") or "")
    target = parse_target(source)
    if target is not None and target.kind == "blob" and next(pictures, None) is not None:
        # markdown-it fills in ``alt`` from the token's children.
        token.attrs = {"src": target.path(links), "alt": "", "loading": "lazy"}
        return [token]
    label = token.content.strip() or (target.short() if target is not None else source)
    if is_in_link:
        return [make_text(label)]
    return [_link_open(source, links), make_text(label), Token("link_close", "a", -1)]


def _link_contact_details(state: StateCore) -> None:
    """Link phone numbers and e-mail addresses, outside code and other links."""
    unlinked_tokens = _with_ordered_numbers if _RIGHT_TO_LEFT.search(state.src) else _as_text
    for block in state.tokens:
        if block.children:
            linked: list[Token] = []
            link_depth = 0
            for token in block.children:
                link_depth += token.nesting if token.tag == "a" else 0
                is_text = token.type == "text" and link_depth == 0
                linked += (
                    _with_contact_details(token.content, unlinked_tokens) if is_text else [token]
                )
            block.children = linked


def _with_contact_details(
    text: str, unlinked_tokens: Callable[[str], Iterator[Token]]
) -> Iterator[Token]:
    """Yield links for the contact details in a text, and ``unlinked_tokens`` for the rest."""
    position = 0
    for start, end, href in contact_details(text):
        yield from unlinked_tokens(text[position:start])
        yield Token("link_open", "a", 1, attrs={"href": href})
        yield make_text(text[start:end])
        yield Token("link_close", "a", -1)
        position = end
    yield from unlinked_tokens(text[position:])


def _with_ordered_numbers(text: str) -> Iterator[Token]:
    """Yield a text with its phone numbers forced to run from left to right.

    Right-to-left text would otherwise show their groups of digits backwards.
    """
    position = 0
    for start, end in phone_like_spans(text):
        yield make_text(text[position:start])
        yield Token("bdo_open", "bdo", 1)
        yield make_text(text[start:end])
        yield Token("bdo_close", "bdo", -1)
        position = end
    yield make_text(text[position:])


def _as_text(text: str) -> Iterator[Token]:
    yield make_text(text)


class _PageParser(Parser):
    """Parses posts, with the rules of this module."""

    def __init__(self, *, has_tables: bool) -> None:
        super().__init__(has_tables=has_tables)
        self.core.ruler.push("lower_headings", _lower_headings)
        self.core.ruler.push("direct_blocks", _direct_blocks)
        self.core.ruler.push("rewrite_links", _rewrite_links)
        self.inline.ruler.before("ssb_uri", "invite", read_invite)

    def validateLink(self, url: str) -> bool:  # noqa: N802 (the parser's name)
        """Accept invites too, which the base class does not take for links."""
        return super().validateLink(url) or local_path(url) is not None


class _ChatPageParser(_PageParser, ChatParser):
    """Parses chat messages, with the rules of this module."""

    def __init__(self, *, has_tables: bool) -> None:
        super().__init__(has_tables=has_tables)
        self.core.ruler.push("contact_details", _link_contact_details)


_PARSERS = {
    (is_chat, has_tables): (_ChatPageParser if is_chat else _PageParser)(has_tables=has_tables)
    for is_chat in (False, True)
    for has_tables in (False, True)
}


class PathLinks:
    """Maps references to the paths of this peer's pages."""

    __slots__ = ()

    def feed(self, feed: FeedId, /) -> str:
        """Return the path of a person's page."""
        return f"/people/{segment_of(feed)}"

    def message(self, key: MsgId, /) -> str:
        """Return the path of the thread around a message."""
        return f"/thread/{segment_of(key)}"

    def blob(self, blob: BlobId, unbox: str = "", /) -> str:
        """Return the path of a blob. ``unbox`` is its key if it is encrypted."""
        query = f"?unbox={quote(unbox, safe='')}.boxs" if unbox else ""
        return f"/blob/{segment_of(blob)}{query}"

    def channel(self, name: str, /) -> str:
        """Return the path of a channel's page."""
        return f"/channel/{quote(name.encode('utf-8', 'replace'), safe='')}"


PATHS: Links = PathLinks()


CACHED_TEXTS_MAX = 4000
"""Enough for a few hundred pages."""
CACHED_CHARACTERS_MAX = 8_000_000
"""Some 16 MB at most; a typical page of 30 messages needs 40,000."""


class RenderCache:
    """A cache of messages' HTML by their id and text, which drops the least recently used.

    Threads may share it.
    """

    __slots__ = ("_cached", "_characters", "_characters_max", "_entries_max", "_lock", "_render")

    def __init__(
        self,
        render: Callable[[str], str],
        entries_max: int = CACHED_TEXTS_MAX,
        characters_max: int = CACHED_CHARACTERS_MAX,
    ) -> None:
        self._render = render
        self._entries_max = entries_max
        self._characters_max = characters_max
        self._characters = 0
        self._cached: OrderedDict[tuple[str, int], str] = OrderedDict()
        self._lock = threading.Lock()

    def html(self, key: str, text: str) -> str:
        """Return the HTML of a message's text, rendering it if it is not cached."""
        version = (key, hash(text))  # an edit changes the text and keeps the key
        with self._lock:
            cached = self._cached.get(version)
            if cached is not None:
                self._cached.move_to_end(version)
                return cached
        # Render outside the lock: two threads may repeat the work, but neither waits.
        markup = self._render(text)
        with self._lock:
            self._store(version, markup)
        return markup

    def _store(self, version: tuple[str, int], markup: str) -> None:
        self._characters += len(markup) - len(self._cached.pop(version, ""))
        self._cached[version] = markup
        while len(self._cached) > self._entries_max or self._characters > self._characters_max:
            _version, dropped = self._cached.popitem(last=False)
            self._characters -= len(dropped)
