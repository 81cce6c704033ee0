"""For whom an own content is: ``recps`` names the people, and it is sealed for them and oneself.

The rules are those of ssb-db (autobox): a single id counts as a list of one, an empty list is a
mistake, and what cannot be sealed for everybody named is not published at all. As with ssb-tribes,
a private group comes first, and up to fifteen people can be named beside it.
"""

from lichen.feed.boxes.curves import curve_public
from lichen.feed.boxes.envelope import SLOTS_MAX
from lichen.feed.boxes.groups import GroupId
from lichen.feed.boxes.private_box import RECIPIENTS_MAX
from lichen.feed.canonical import JsonValue
from lichen.feed.formats import ContentError
from lichen.feed.message import FeedId, Reason
from lichen.feed.refs import is_cloaked_id, is_feed_id


def N_(text: str, /) -> str:  # noqa: N802 (gettext's name for it)
    """Mark a text for translation; it is translated where the reader is known."""
    return text


_NO_LIST = N_("“recps” must be a list with at least one feed id")
_GROUP = N_("a private group must be the first in “recps”, and the only one")
_NO_FEED = N_("recipient {number} in “recps” is not a feed id")
NO_KEY = N_("nobody can write in private to one of the recipients: that id allows no encryption")
_TOO_MANY = N_("a private message can be for {most} people at most, including you")
_TOO_MANY_BESIDE = N_("a message to a private group can name {most} people at most")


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
    named = [recps] if isinstance(recps, str) else recps
    if not isinstance(named, list) or not named:
        raise ContentError(Reason.CONTENT, _NO_LIST)
    is_for_group = group_of(content) is not None
    feeds: dict[FeedId, None] = {}
    for number, each in enumerate(named[is_for_group:], 1 + is_for_group):
        link = each.get("link") if isinstance(each, dict) else each
        if not is_feed_id(link):
            if is_cloaked_id(link):
                raise ContentError(Reason.CONTENT, _GROUP)
            raise ContentError(Reason.CONTENT, _NO_FEED, {"number": str(number)})
        feeds[link] = None
    if not is_for_group:
        feeds[own] = None
    most = SLOTS_MAX - 1 if is_for_group else RECIPIENTS_MAX
    if len(feeds) > most:
        words = _TOO_MANY_BESIDE if is_for_group else _TOO_MANY
        raise ContentError(Reason.CONTENT, words, {"most": str(most)})
    if any(curve_public(feed) is None for feed in feeds):
        raise ContentError(Reason.CONTENT, NO_KEY)
    return tuple(feeds)
