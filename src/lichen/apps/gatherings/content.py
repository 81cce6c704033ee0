"""The messages of a gathering, in the format of Patchwork and Manyverse (ssb-gathering-schema).

A ``gathering`` message provides the id. ``about`` messages set its fields, or state that their
author attends. Content is untrusted: a member of the wrong type is treated as absent.

Lichen adds ``circle`` and ``poll`` to the first message, which may also have fields and its
author's answer. It adds ``cancelled`` to ``about``: an object to cancel, or false to undo that.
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
"""The field under which ``cancelled: false`` is stored."""
LINE_CHARACTERS_MAX = 200
"""The length of a title, a location or the description of a picture."""
EPOCH_MS_MAX = 32_503_680_000_000
"""The start of the year 3000. Any earlier time can be formatted in every time zone."""

Content = dict[str, JsonValue]


class Value(msgspec.Struct, frozen=True):
    """The value of a field; empty if it was removed.

    ``text`` is the text, the zone of a time, or the description of a picture.
    """

    text: str = ""
    epoch_ms: int | None = None
    link: str | None = None


def title_of(content: Mapping[str, JsonValue]) -> str:
    """Return the title in a content. Other apps put none in the first message."""
    return _line(content.get("title"))


def parse_fields(content: Content) -> Iterator[tuple[str, Value]]:
    """Yield the fields that a content sets or removes."""
    cancelled = content.get(CANCELLED) if content.get("type") == "about" else None
    if isinstance(cancelled, dict):
        yield CANCELLED, Value(_line(cancelled.get("reason")), link=_previous(content))
        return  # its title is only for programs that know no cancelling
    if cancelled is False:
        yield RESTORED, Value(link=_previous(content))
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
    """Return the blob of a picture's link, which has a key if the picture is encrypted."""
    boxed = parse_unbox_link(link) if isinstance(link, str) else None
    target = link if boxed is None else boxed.target
    return target if is_blob_id(target) else None


def encode_answer(key: MsgId, own: FeedId, is_attending: bool) -> Content:
    """Return the content that states whether the owner attends."""
    attendee: Content = {"link": own} if is_attending else {"link": own, "remove": True}
    return {"type": "about", "about": key, "attendee": attendee}


def encode_update(key: MsgId, fields: Content, latest: MsgId) -> Content:
    """Return the content that sets fields. ``latest`` is the previous change."""
    return {"type": "about", "about": key, **fields, "branch": [latest]}


def _previous(content: Content) -> MsgId | None:
    branch = content.get("branch")
    key = branch[0] if isinstance(branch, list) and branch else branch
    return key if is_msg_id(key) else None


def _parse_value(field: str, given: JsonValue) -> Value | None:
    members = given if isinstance(given, dict) else {}
    if members.get("remove"):
        return Value()
    if field in {START, END}:
        epoch = members.get("epoch")
        if isinstance(epoch, bool) or not isinstance(epoch, int | float):
            return None
        return Value(_line(members.get("tz")), int(epoch)) if 0 < epoch < EPOCH_MS_MAX else None
    if field == "image":
        link = members.get("link", given)
        return Value(_line(members.get("name")), link=str(link)) if blob_in(link) else None
    if not isinstance(given, str):
        return None
    return Value(given.strip() if field == "description" else _line(given))


def _line(value: JsonValue) -> str:
    return clean_line(value, LINE_CHARACTERS_MAX) if isinstance(value, str) else ""
