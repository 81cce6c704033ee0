"""Querying and publishing tags, and one-line summaries of messages for lists.

A *tag* is a public label. One message creates it and gives it its id, and an ``about`` message
names it, so several tags can have the same name. A *use* is a message by which somebody adds a tag
to a message or removes it again, for themselves alone.

The table ``bookmarks_tags`` (``view.py``) has each author's latest use for each tag and message.
Its ``feed`` is the author's *mark*, an integer made from their id, and ``received_no`` is the
position of the use in this peer's log. Lists and counts leave out the uses by people whom the owner
hides, such as by a mute. In the SQL, ``+`` before a column keeps SQLite from using an index on it.
"""

import asyncio
from collections.abc import Sequence
from typing import cast

from lichen.apps.bookmarks.api import Line, Tag
from lichen.apps.bookmarks.view import TYPE
from lichen.feed.canonical import JsonValue
from lichen.feed.message import MsgId
from lichen.feed.refs import is_msg_id
from lichen.people.abouts import encode_name
from lichen.people.rules import named_as
from lichen.sdk import EVERYTHING, ApiError, Peer, SqlValue, Stored, feed_mark, names_of, network_of
from lichen.sdk.web import find_entry, read_entry, title_of
from lichen.text.lines import clean_line
from lichen.words import N_

NAME_CHARACTERS_MAX = 40
"""The maximum length of a name, which has to fit on a phone."""
USES_MAX = 200
"""How many recent uses by others ``recent_tags`` reads, and the most tags of one message."""
PAGE_LINES = 50


def own_tags(peer: Peer) -> list[Tag]:
    """Return the tags that the owner ever used, each with how many messages they have it on."""
    sql = "SELECT tag, sum(is_tagged), 1 FROM bookmarks_tags WHERE feed = ? GROUP BY tag"
    return _named_tags(peer, peer.views.read(sql, (feed_mark(peer.id),)))


def recent_tags(peer: Peer) -> list[Tag]:
    """Return the tags among the latest uses by other people, each with its count among those."""
    rows = peer.views.read(
        "SELECT tag, count(*), 0 FROM (SELECT tag FROM bookmarks_tags WHERE is_tagged = 1"
        " AND feed != ? AND feed NOT IN (SELECT value FROM json_each(?))"
        " ORDER BY received_no DESC LIMIT ?) GROUP BY tag",
        (feed_mark(peer.id), network_of(peer, peer.id).hidden_marked, USES_MAX),
    )
    return _named_tags(peer, rows)


def tags_on(peer: Peer, key: MsgId) -> list[Tag]:
    """Return the tags of a message, each with the number of people who added it.

    If there are too many, the owner's and then the most used ones are taken.
    """
    rows = peer.views.read(
        "SELECT tag, count(*), max(feed = ?) FROM bookmarks_tags WHERE message = ? AND is_tagged"
        " AND feed NOT IN (SELECT value FROM json_each(?)) GROUP BY +tag"
        " ORDER BY 3 DESC, 2 DESC LIMIT ?",
        (feed_mark(peer.id), key, network_of(peer, peer.id).hidden_marked, USES_MAX),
    )
    return _named_tags(peer, rows)


def name_of(peer: Peer, tag: MsgId) -> str:
    """Return the name of a tag, or the start of its id if it has none."""
    return _named_tags(peer, [(tag, 0, 0)])[0].name


def tagged_with(peer: Peer, tag: MsgId, before: int | None) -> tuple[list[Line], int | None]:
    """Return a page of a tag's messages, last tagged first, and the cursor of the next page.

    A message that several people tagged appears once, at its latest use. ``before`` is None or 0
    for the first page, and the returned cursor is None after the last.
    """
    rows_and_next = peer.views.read(
        "SELECT message, received_no FROM bookmarks_tags t WHERE tag = ?1 AND received_no < ?2"
        " AND received_no = (SELECT max(+received_no) FROM bookmarks_tags"
        "  WHERE message = t.message AND +tag = ?1 AND is_tagged"
        "  AND feed NOT IN (SELECT value FROM json_each(?3)))"
        " ORDER BY received_no DESC LIMIT ?4",
        (tag, before or EVERYTHING, network_of(peer, peer.id).hidden_marked, PAGE_LINES + 1),
    )
    rows = cast("list[tuple[MsgId, int]]", rows_and_next[:PAGE_LINES])
    older = rows[-1][1] if len(rows_and_next) > PAGE_LINES else None
    return lines_of(peer, [key for key, _number in rows]), older


def find_tag(tags: Sequence[Tag], id_or_name: str) -> MsgId | None:
    """Return the id of the first of ``tags`` with a name, ignoring case; None if none has it.

    An id is returned as it is, unchecked. Raises ApiError for an invalid name.
    """
    if is_msg_id(id_or_name):
        return id_or_name
    return next(iter(named_as(_parse_name(id_or_name), [(tag.name, tag.id) for tag in tags])), None)


async def set_tag(peer: Peer, key: MsgId, id_or_name: str, *, is_set: bool) -> Stored | None:
    """Add a tag to the message ``key``, or remove the owner's. Raises ApiError.

    A new name creates a tag. Returns the published use, or None if there was nothing to change.
    """
    if is_set and (await find_entry(peer, key)).is_private:
        raise ApiError(
            "usage", N_("This message is private, and a tag would be public. Use a bookmark.")
        )
    async with peer.lock("bookmarks.tags"):
        await peer.folded()
        on_message = await asyncio.to_thread(tags_on, peer, key)
        own_on_message = [listed for listed in on_message if listed.is_mine]
        # A name means the owner's tag on this message, else any of theirs, else somebody else's on
        # this message. A name that others use only elsewhere creates a new tag.
        candidates = [*own_on_message, *await asyncio.to_thread(own_tags, peer), *on_message]
        tag = find_tag(candidates, id_or_name)
        is_set_already = any(listed.id == tag for listed in own_on_message)
        if is_set_already == is_set:
            return None
        use: dict[str, JsonValue] = {"type": TYPE, "version": 1, "tagged": is_set, "message": key}
        if tag is None:
            return await _use_new_tag(peer, _parse_name(id_or_name), use)
        # An id from the caller could be that of any message.
        if is_set and is_msg_id(id_or_name) and (await find_entry(peer, tag)).type != TYPE:
            raise ApiError("not-found", N_("There is no tag {name}.", name=tag))
        return (await peer.publish([{**use, "root": tag, "branch": [_last_use_id(peer, tag)]}]))[0]


async def _use_new_tag(peer: Peer, name: str, use: dict[str, JsonValue]) -> Stored:
    """Create a tag, name it and use it; return the use.

    All three are one transaction, so that a crash cannot leave a tag without a name. Each function
    gets the messages signed before it, since the tag's id is not known until then.
    """
    *_, stored = await peer.publish(
        [
            {"type": TYPE, "version": 1},
            lambda signed: encode_name(signed[0].key, name),
            lambda signed: {**use, "root": signed[0].key, "branch": [signed[0].key]},
        ]
    )
    return stored


def _last_use_id(peer: Peer, tag: MsgId) -> MsgId:
    """Return the id of a tag's last received use, which a new use names as its ``branch``.

    For an unused tag, that is the tag itself.
    """
    rows = peer.views.read("SELECT max(received_no) FROM bookmarks_tags WHERE tag = ?", (tag,))
    uses = peer.log.at_numbers([number for (number,) in rows if isinstance(number, int)])
    return uses[0].key if uses else tag


def _parse_name(typed_name: str) -> str:
    """Return a typed name as one line without a leading "#". Raises ApiError."""
    # ``clean_line`` shortens to its limit. A larger one lets an overlong name be refused.
    name = clean_line(typed_name.strip().removeprefix("#"), 2 * NAME_CHARACTERS_MAX)
    if not 0 < len(name) <= NAME_CHARACTERS_MAX:
        raise ApiError("usage", N_("A tag has 1 to {most} characters.", most=NAME_CHARACTERS_MAX))
    return name


def _named_tags(peer: Peer, raw_rows: Sequence[tuple[SqlValue, ...]]) -> list[Tag]:
    """Return tags sorted by name, from rows of id, count and whether it is the owner's."""
    rows = cast("Sequence[tuple[MsgId, int, int]]", raw_rows)
    names = names_of(peer, peer.id, [row[0] for row in rows])
    tags = [
        Tag(
            key, clean_line(names.get(key, ""), NAME_CHARACTERS_MAX) or key[:8], count, bool(is_own)
        )
        for key, count, is_own in rows
    ]
    return sorted(tags, key=lambda tag: (tag.name.casefold(), tag.id))


def lines_of(peer: Peer, keys: Sequence[MsgId]) -> list[Line]:
    """Return a line for each message, in the given order, for a list of bookmarks or of a tag.

    A message that is missing, hidden, encrypted or deleted gets no title; its state says why.
    """
    hidden = network_of(peer, peer.id).hidden
    lines = {key: Line(key, "missing") for key in keys}
    for key, stored in peer.log.with_keys(lines).items():
        entry = read_entry(stored)
        if entry.author in hidden:
            lines[key] = Line(key, "hidden")
        elif entry.is_private or entry.change == "deleted":
            lines[key] = Line(
                key, "private" if entry.is_private else "deleted", entry.author, entry.shown_ms
            )
        else:
            lines[key] = Line(
                key, "shown", entry.author, entry.shown_ms, type=entry.type, title=title_of(entry)
            )
    return list(lines.values())
