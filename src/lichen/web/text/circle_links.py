"""Points the links to circles in a text at this peer's pages.

A circle is linked by its id, by the address of its page on somebody else's peer, or by an invite.
The page of an invite contacts nobody before the user confirms it.
"""

import html
import re
from collections.abc import Callable
from urllib.parse import urlencode

from markdown_it.rules_inline import StateInline

from lichen.feed import short_links
from lichen.feed.circles import CIRCLE, NAME_CHARACTERS_MAX
from lichen.feed.message import MsgId
from lichen.node.interface.paths import message_of
from lichen.node.runtime.hub import content_of
from lichen.store.log import Stored
from lichen.text.lines import clean_line

_SCHEME = "ssb"
_SEGMENT = r"[A-Za-z0-9_-]{42}[AEIMQUYcgkosw048]"
_INVITE = re.compile(r"ssb:experimental\?action=add-friend&[\w%&=+~.*-]*[\w=]", re.ASCII)
_SHORT_INVITE = re.compile(rf"https?://[^/?#]+{short_links.PATH}#\w+")
_INVITE_TEXTS = re.compile(r"&(?:title|note)=[^&]*")
_PAGE = re.compile(rf"https?://[^/?#]+(/circles/{_SEGMENT})(?:[/?#].*)?")
_THREAD = re.compile(rf'<a href="/thread/({_SEGMENT})"([^>]*>)(%[\w+/]+…(?=</a>))?')
"""A link in the sanitiser's output, with its label if that is a shortened id."""


def local_path(href: str) -> str | None:
    """Return this peer's page for an invite, or for a circle's page elsewhere."""
    if page := _PAGE.fullmatch(href):
        return page[1]
    if not (_INVITE.fullmatch(href) or _SHORT_INVITE.fullmatch(href)):
        return None
    if "&group=" in href:  # a browser's history must not name a private circle
        href = _INVITE_TEXTS.sub("", href)
    return f"/network/connect?{urlencode({'address': href})}"


def read_invite(state: StateInline, silent: bool) -> bool:
    """Make a link of a bare invite. The parser calls this at the colon, after the scheme."""
    if silent or state.linkLevel or not state.pending.endswith(_SCHEME):
        return False
    found = _INVITE.match(state.src, state.pos - len(_SCHEME), state.posMax)
    if found is None:
        return False
    state.pending = state.pending.removesuffix(_SCHEME)
    state.push("link_open", "a", 1).attrSet("href", found[0])
    state.push("text", "", 0).content = found[0]
    state.push("link_close", "a", -1)
    state.pos = found.end()
    return True


def show_circles(markup: str, find_message: Callable[[MsgId], Stored | None]) -> str:
    """Point links to the first message of a public circle at its page, and name bare ones."""

    def show(link: re.Match[str]) -> str:
        segment, attributes, label = link.groups("")
        stored = find_message(message_of(segment))
        content = content_of(stored) if stored else None
        if not isinstance(content, dict) or content.get("type") != CIRCLE or "after" in content:
            return link[0]
        if label and isinstance(name := content.get("name"), str):
            label = f"<bdi>{html.escape(clean_line(name, NAME_CHARACTERS_MAX)) or label}</bdi>"
        return f'<a href="/circles/{segment}"{attributes}{label}'

    return _THREAD.sub(show, markup)
