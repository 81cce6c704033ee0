"""The messages of a gathering, in the format of Patchwork and Manyverse (ssb-gathering-schema).

A message of the type ``gathering`` gives the id. Messages of the type ``about`` set its fields or
say that their author attends. Strangers write them: a member of the wrong kind counts as absent.
"""

from collections.abc import Iterator, Mapping

import msgspec

from lichen.feed.canonical import JsonValue
from lichen.feed.message import FeedId, MsgId
from lichen.feed.refs import is_blob_id
from lichen.people.abouts import link_of
from lichen.text.lines import clean_line

START, END = "startDateTime", "endDateTime"
LINE_CHARACTERS_MAX = 200
"""Characters of a title, a place or the description of a picture: one line."""
EPOCH_MS_MAX = 32_503_680_000_000
"""The year 3000 begins: every earlier time can be written in every time zone."""

Content = dict[str, JsonValue]


class Value(msgspec.Struct, frozen=True):
    """The value of a field; empty if it was removed.

    ``text`` is the text, the zone of a time, or the description of a picture.
    """

    text: str = ""
    epoch_ms: int | None = None
    link: str | None = None


def title_of(content: Mapping[str, JsonValue]) -> str:
    """Return the title in a content; the first message of other apps has none."""
    return _line(content.get("title"))


def parse_fields(content: Content) -> Iterator[tuple[str, Value]]:
    """Yield the fields that a content sets or removes."""
    for field in ("title", "location", "description", START, END, "image"):
        value = _parse_value(field, content.get(field))
        if value is not None:
            yield field, value


def parse_answer(content: Content, author: FeedId) -> bool | None:
    """Tell whether the author attends; None if the content does not say, or speaks for others."""
    attendee = content.get("attendee")
    if not isinstance(attendee, dict) or attendee.get("link") != author:
        return None
    return not attendee.get("remove")


def encode_answer(key: MsgId, own: FeedId, is_attending: bool) -> Content:
    """Return the content that says whether the owner attends."""
    attendee: Content = {"link": own} if is_attending else {"link": own, "remove": True}
    return {"type": "about", "about": key, "attendee": attendee}


def encode_update(key: MsgId, fields: Content, latest: MsgId) -> Content:
    """Return the content that sets fields; ``latest`` is the change that it follows."""
    return {"type": "about", "about": key, **fields, "branch": [latest]}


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
        link = link_of(given)
        return Value(_line(members.get("name")), link=link) if is_blob_id(link) else None
    if not isinstance(given, str):
        return None
    return Value(given.strip() if field == "description" else _line(given))


def _line(value: JsonValue) -> str:
    return clean_line(value, LINE_CHARACTERS_MAX) if isinstance(value, str) else ""
