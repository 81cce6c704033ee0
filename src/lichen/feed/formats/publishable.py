"""Checks on own content before it is signed, which cannot be undone.

Content that the network would read differently than intended is refused. A content with ``recps``
is encrypted or not published, never sent in clear. A lone surrogate is refused because peers with
the older validator pass it on, while ssb-validate2 rejects the feed from there on.

``recps`` follows ssb-db (autobox): a single id counts as a list of one, an empty list is an error,
and nothing is published unless it can be encrypted for every recipient. As in ssb-tribes, a private
group comes first and up to fifteen people may follow it.
"""

import re
from collections.abc import Iterator

from lichen.feed.boxes.curves import curve_public
from lichen.feed.boxes.envelope import SLOTS_MAX
from lichen.feed.boxes.groups import GroupId
from lichen.feed.boxes.private_box import RECIPIENTS_MAX
from lichen.feed.canonical import JsonValue
from lichen.feed.formats import ContentError
from lichen.feed.formats.classic_rules import find_content_error
from lichen.feed.message import FeedId, Reason
from lichen.feed.refs import is_cloaked_id, is_feed_id

BEFORE_CHARACTERS = 20
"""Characters quoted before a broken one, to help find it."""

_SURROGATE = re.compile("[\ud800-\udfff]")


def N_(text: str, /) -> str:  # noqa: N802 (gettext's name for it)
    """Mark a text for translation; it is translated where the reader is known."""
    return text


_PRIVATE = N_("it has “recps”, but would not be encrypted here")
_BROKEN = N_("“{member}” has a broken character after “{before}”")
_BROKEN_BEGINNING = N_("“{member}” begins with a broken character")
_BROKEN_PRIVATE = N_("it has a broken character")
_NO_LIST = N_("“recps” must be a list with at least one feed id")
_GROUP = N_("a private group must be the first in “recps”, and the only one")
_NO_FEED = N_("recipient {number} in “recps” is not a feed id")
NO_KEY = N_("nobody can write in private to one of the recipients: that id allows no encryption")
_TOO_MANY = N_("a private message can be for {most} people at most, including you")
_TOO_MANY_FOR_GROUP = N_("a message to a private group can name {most} people at most")


def is_private(content: JsonValue) -> bool:
    """Return whether a content is private: whether its ``recps`` is truthy in JavaScript.

    An empty list counts, too.
    """
    return isinstance(content, dict) and content.get("recps") not in (None, False, 0, "")


def group_of(content: JsonValue) -> GroupId | None:
    """Return the private group that a content is addressed to, or None."""
    recps = content.get("recps") if isinstance(content, dict) else None
    first = recps[0] if isinstance(recps, list) and recps else recps
    link = first.get("link") if isinstance(first, dict) else first
    return GroupId(str(link)) if is_cloaked_id(link) else None


def recipients_of(content: dict[str, JsonValue], own: FeedId) -> tuple[FeedId, ...]:
    """Return the people among the recipients, including oneself unless it is for a group.

    Raises ``ContentError``.
    """
    recps = content["recps"]
    recp_list = [recps] if isinstance(recps, str) else recps
    if not isinstance(recp_list, list) or not recp_list:
        raise ContentError(Reason.CONTENT, _NO_LIST)
    is_for_group = group_of(content) is not None
    feeds: dict[FeedId, None] = {}
    for number, recp in enumerate(recp_list[is_for_group:], 1 + is_for_group):
        link = recp.get("link") if isinstance(recp, dict) else recp
        if not is_feed_id(link):
            if is_cloaked_id(link):
                raise ContentError(Reason.CONTENT, _GROUP)
            raise ContentError(Reason.CONTENT, _NO_FEED, {"number": str(number)})
        feeds[link] = None
    if not is_for_group:
        feeds[own] = None
    most = SLOTS_MAX - 1 if is_for_group else RECIPIENTS_MAX
    if len(feeds) > most:
        template = _TOO_MANY_FOR_GROUP if is_for_group else _TOO_MANY
        raise ContentError(Reason.CONTENT, template, {"most": str(most)})
    if any(curve_public(feed) is None for feed in feeds):
        raise ContentError(Reason.CONTENT, NO_KEY)
    return tuple(feeds)


def check_content(content: JsonValue) -> None:
    """Raise ``ContentError`` if the format does not allow a content, whatever its length."""
    reason = find_content_error(content)
    if reason is not None:
        raise ContentError(reason)


def check_publishable(content: JsonValue, own: FeedId | None = None) -> None:
    """Raise ``ContentError`` if a content must not be published, whatever its length.

    With ``own``, its author, a content with ``recps`` passes if it can be encrypted. Without
    ``own`` it would be published as it is, and is refused.
    """
    check_content(content)
    is_sealed = is_private(content)
    if is_sealed:
        if own is None or not isinstance(content, dict):
            raise ContentError(Reason.CONTENT, _PRIVATE)
        recipients_of(content, own)
    for member, text in _texts(content, ""):
        broken = None if text.isascii() else _SURROGATE.search(text)
        if broken is not None and is_sealed:
            raise ContentError(Reason.CONTENT, _BROKEN_PRIVATE)  # errors may be logged
        if broken is not None:
            before = text[max(0, broken.start() - BEFORE_CHARACTERS) : broken.start()]
            raise ContentError(
                Reason.CONTENT,
                _BROKEN if before else _BROKEN_BEGINNING,
                {"member": _SURROGATE.sub("\ufffd", member) or "content", "before": before},
            )


def _texts(value: JsonValue, path: str) -> Iterator[tuple[str, str]]:
    """Yield the path and text of every string in a value, including keys."""
    if isinstance(value, str):
        yield path, value
    elif isinstance(value, list):
        for index, item in enumerate(value):
            yield from _texts(item, f"{path}[{index}]")
    elif isinstance(value, dict):
        for name, item in value.items():
            inner = f"{path}.{name}" if path else name
            yield inner, name
            yield from _texts(item, inner)
