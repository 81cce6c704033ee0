"""The messages of a gathering, in the format of Patchwork and Manyverse (ssb-gathering-schema).

A ``gathering`` message provides the id of an event. ``about`` messages set its *fields*, such as
the title, or give an *answer*: whether their author attends. ``view.py`` stores what is parsed
here, and ``actions.py`` publishes what is encoded. Content is untrusted: a member of the wrong type
is treated as absent, so it leaves the field as it was.

Lichen adds ``circle`` and ``poll`` to the first message, which may also have fields and its
author's answer. It adds ``cancelled`` to ``about``: an object to cancel, or false to undo that.
Whose cancellation counts is decided later, in ``cancelling.py``.
"""

from collections.abc import Iterator, Mapping

import msgspec

from lichen.feed.boxes.links import parse_unbox_link
from lichen.feed.canonical import JsonValue
from lichen.feed.message import BlobId, FeedId, MsgId
from lichen.feed.refs import is_blob_id, is_msg_id
from lichen.text.lines import clean_line

START = "startDateTime"
END = "endDateTime"
CANCELLED = "cancelled"
RESTORED = "restored"
"""The field under which ``cancelled: false`` is stored.

It is a field of its own, so the view keeps an author's last cancellation beside their last undoing.
"""
LINE_CHARACTERS_MAX = 200
"""The greatest length of a title, a location, a reason or the description of a picture."""
EPOCH_MS_MAX = 32_503_680_000_000
"""The start of the year 3000. Any earlier time can be formatted in every time zone."""

Content = dict[str, JsonValue]


class Value(msgspec.Struct, frozen=True):
    """The value of a field. One with only defaults means that the field was removed."""

    text: str = ""
    """The text, the zone of a time, the description of a picture, or the reason for cancelling."""
    epoch_ms: int | None = None
    """The start or the end, in milliseconds since 1970."""
    link: str | None = None
    """The link of a picture, or the id of the message that a cancellation or undoing follows."""


def title_of(content: Mapping[str, JsonValue]) -> str:
    """Return the title in a content, or "". Other programs put none in the first message."""
    return _line(content.get("title"))


def parse_fields(content: Content) -> Iterator[tuple[str, Value]]:
    """Yield the name and the value of each field that a content sets or removes."""
    cancelled = content.get(CANCELLED) if content.get("type") == "about" else None
    if isinstance(cancelled, dict):
        yield CANCELLED, Value(_line(cancelled.get("reason")), link=_previous_id(content))
        return  # its title, "Cancelled: ...", is only for programs that know no cancelling
    if cancelled is False:
        yield RESTORED, Value(link=_previous_id(content))
    for field in ("title", "location", "description", START, END, "image"):
        value = _parse_value(field, content.get(field))
        if value is not None:
            yield field, value


def parse_answer(content: Content, author: FeedId) -> bool | None:
    """Return whether the author attends; None if it is not stated, or is about somebody else."""
    attendee = content.get("attendee")
    if not isinstance(attendee, dict) or attendee.get("link") != author:
        return None
    return not attendee.get("remove")


def blob_in(link: object) -> BlobId | None:
    """Return the blob id in a picture's link, or None if it is no such link.

    The link of an encrypted picture has a key after the id.
    """
    boxed = parse_unbox_link(link) if isinstance(link, str) else None
    target = link if boxed is None else boxed.target
    return target if is_blob_id(target) else None


def encode_answer(key: MsgId, own: FeedId, is_attending: bool) -> Content:
    """Return the content that states whether the owner attends."""
    attendee: Content = {"link": own} if is_attending else {"link": own, "remove": True}
    return {"type": "about", "about": key, "attendee": attendee}


def encode_update(key: MsgId, fields: Content, latest: MsgId) -> Content:
    """Return the content that sets fields of the gathering ``key``.

    ``latest`` is the change that this one follows, or the gathering itself if there is none.
    """
    return {"type": "about", "about": key, **fields, "branch": [latest]}


def _previous_id(content: Content) -> MsgId | None:
    """Return the message that a content follows. Its ``branch`` may be an id or a list of ids."""
    branch = content.get("branch")
    key = branch[0] if isinstance(branch, list) and branch else branch
    return key if is_msg_id(key) else None


def _parse_value(field: str, member: JsonValue) -> Value | None:
    """Return the value that a member gives to a field; None if it is absent or invalid."""
    parts = member if isinstance(member, dict) else {}
    if parts.get("remove"):
        return Value()
    if field in {START, END}:
        epoch = parts.get("epoch")
        if isinstance(epoch, bool) or not isinstance(epoch, int | float):  # a bool is an int
            return None
        return Value(_line(parts.get("tz")), int(epoch)) if 0 < epoch < EPOCH_MS_MAX else None
    if field == "image":
        # A picture is an object with a link, or just the link.
        link = parts.get("link", member)
        return Value(_line(parts.get("name")), link=str(link)) if blob_in(link) else None
    if not isinstance(member, str):
        return None
    return Value(member.strip() if field == "description" else _line(member))


def _line(value: JsonValue) -> str:
    return clean_line(value, LINE_CHARACTERS_MAX) if isinstance(value, str) else ""
