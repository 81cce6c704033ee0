"""Points the links to circles in a text at this peer's pages.

A *circle* is a group of people who decide together. Its id is that of its first message. People
link one in three ways, none of which would lead to the reader's own page for it:

- The address of its page on the writer's peer, copied from their browser (``local_path``).
- An *invite*, as an ``ssb:`` link or a short ``https:`` one (``local_path``). It leads to the page
  for connecting, which contacts nobody before the user confirms it.
- Its id, which is rendered as a link to a thread, like any message id (``show_circles``).

``markdown.py`` uses ``local_path`` and ``read_invite`` while it parses. ``web/rendering.py``
applies ``show_circles`` to the cached HTML for each page, since that depends on the stored
messages.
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
"""A message id as paths have it: 32 bytes in URL-safe base64, which limits the last character."""
_INVITE = re.compile(r"ssb:experimental\?action=add-friend&[\w%&=+~.*-]*[\w=]", re.ASCII)
"""A full invite. Its last character is no punctuation, which belongs to the sentence around it."""
_SHORT_INVITE = re.compile(rf"https?://[^/?#]+{short_links.PATH}#\w+")
_INVITE_TEXTS = re.compile(r"&(?:title|note)=[^&]*")
"""The parameters of an invite that hold its title and its note."""
_PAGE = re.compile(rf"https?://[^/?#]+(/circles/{_SEGMENT})(?:[/?#].*)?")
_THREAD = re.compile(rf'<a href="/thread/({_SEGMENT})"([^>]*>)(%[\w+/]+…(?=</a>))?')
"""A link to a message in the sanitiser's output.

The groups are the id's segment, the rest of the tag, and the label if that is a shortened id.
"""


def local_path(href: str) -> str | None:
    """Return this peer's page for an invite or a circle's page elsewhere; None for other links."""
    if page := _PAGE.fullmatch(href):
        return page[1]
    if not (_INVITE.fullmatch(href) or _SHORT_INVITE.fullmatch(href)):
        return None
    # An invite with a group is to a private circle, which a browser's history must not name.
    if "&group=" in href:
        href = _INVITE_TEXTS.sub("", href)
    return f"/network/connect?{urlencode({'address': href})}"


def read_invite(state: StateInline, silent: bool) -> bool:
    """Make a link of a bare invite; an inline rule of markdown-it. Return whether there is one.

    The parser calls this at the colon, when the scheme is already in its ``pending`` text.
    """
    # With ``silent``, the parser only looks ahead and wants no tokens. A ``linkLevel`` means that
    # this is the label of a link, which can hold no other.
    if silent or state.linkLevel or not state.pending.endswith(_SCHEME):
        return False
    invite = _INVITE.match(state.src, state.pos - len(_SCHEME), state.posMax)
    if invite is None:
        return False
    state.pending = state.pending.removesuffix(_SCHEME)
    state.push("link_open", "a", 1).attrSet("href", invite[0])
    state.push("text", "", 0).content = invite[0]
    state.push("link_close", "a", -1)
    state.pos = invite.end()
    return True


def show_circles(markup: str, find_message: Callable[[MsgId], Stored | None]) -> str:
    """Point links to the first message of a public circle at the circle's page.

    A link whose label is only the shortened id gets the name in that message instead. A link stays
    as it is if ``find_message`` returns None, or if the message is encrypted.
    """

    def to_circle(link: re.Match[str]) -> str:
        segment, attributes, label = link.groups("")
        stored = find_message(message_of(segment))
        content = content_of(stored) if stored else None
        # Later entries of a circle's record have the same type, and name the previous one in
        # "after".
        if not isinstance(content, dict) or content.get("type") != CIRCLE or "after" in content:
            return link[0]
        if label and isinstance(name := content.get("name"), str):
            label = f"<bdi>{html.escape(clean_line(name, NAME_CHARACTERS_MAX)) or label}</bdi>"
        return f'<a href="/circles/{segment}"{attributes}{label}'

    return _THREAD.sub(to_circle, markup)
