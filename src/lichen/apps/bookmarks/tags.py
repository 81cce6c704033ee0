"""Querying and publishing tags, and one-line summaries of messages.

Tags added by hidden people are ignored.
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
"""The number of latest uses by other people from which a list is built."""
PAGE_LINES = 50


def own_tags(peer: Peer) -> list[Tag]:
    """Return the tags that the owner ever used, each with the number of its messages."""
    sql = "SELECT tag, sum(is_tagged), 1 FROM bookmarks_tags WHERE feed = ? GROUP BY tag"
    return _named(peer, peer.views.read(sql, (feed_mark(peer.id),)))


def recent_tags(peer: Peer) -> list[Tag]:
    """Return the tags that other people used recently."""
    rows = peer.views.read(
        "SELECT tag, count(*), 0 FROM (SELECT tag FROM bookmarks_tags WHERE is_tagged = 1"
        " AND feed != ? AND feed NOT IN (SELECT value FROM json_each(?))"
        " ORDER BY received_no DESC LIMIT ?) GROUP BY tag",
        (feed_mark(peer.id), network_of(peer, peer.id).hidden_marked, USES_MAX),
    )
    return _named(peer, rows)


def tags_on(peer: Peer, key: MsgId) -> list[Tag]:
    """Return the tags of a message, each with the number of people who added it."""
    rows = peer.views.read(
        "SELECT tag, count(*), max(feed = ?) FROM bookmarks_tags WHERE message = ? AND is_tagged"
        " AND feed NOT IN (SELECT value FROM json_each(?)) GROUP BY +tag"
        " ORDER BY 3 DESC, 2 DESC LIMIT ?",
        (feed_mark(peer.id), key, network_of(peer, peer.id).hidden_marked, USES_MAX),
    )
    return _named(peer, rows)


def name_of(peer: Peer, tag: MsgId) -> str:
    """Return the name of a tag."""
    return _named(peer, [(tag, 0, 0)])[0].name


def tagged_with(peer: Peer, tag: MsgId, before: int | None) -> tuple[list[Line], int | None]:
    """Return a page of a tag's messages, last tagged first, and the cursor of the next page."""
    found = peer.views.read(
        "SELECT message, received_no FROM bookmarks_tags t WHERE tag = ?1 AND received_no < ?2"
        " AND received_no = (SELECT max(+received_no) FROM bookmarks_tags"
        "  WHERE message = t.message AND +tag = ?1 AND is_tagged"
        "  AND feed NOT IN (SELECT value FROM json_each(?3)))"
        " ORDER BY received_no DESC LIMIT ?4",
        (tag, before or EVERYTHING, network_of(peer, peer.id).hidden_marked, PAGE_LINES + 1),
    )
    rows = cast("list[tuple[MsgId, int]]", found[:PAGE_LINES])
    older = rows[-1][1] if len(found) > PAGE_LINES else None
    return lines_of(peer, [key for key, _number in rows]), older


def find_tag(tags: Sequence[Tag], given: str) -> MsgId | None:
    """Return the tag with this id, or the first with this name, ignoring case. Raises ApiError."""
    if is_msg_id(given):
        return given
    return next(iter(named_as(_parse_name(given), [(tag.name, tag.id) for tag in tags])), None)


async def set_tag(peer: Peer, key: MsgId, given: str, *, is_set: bool) -> Stored | None:
    """Add or remove a tag by id or name; a new name creates one. None if nothing changed."""
    if is_set and (await find_entry(peer, key)).is_private:
        raise ApiError(
            "usage", N_("This message is private, and a tag would be public. Use a bookmark.")
        )
    async with peer.lock("bookmarks.tags"):
        await peer.folded()
        there = await asyncio.to_thread(tags_on, peer, key)
        mine = [each for each in there if each.is_mine]
        tag = find_tag([*mine, *await asyncio.to_thread(own_tags, peer), *there], given)
        if any(each.id == tag for each in mine) == is_set:
            return None
        use: dict[str, JsonValue] = {"type": TYPE, "version": 1, "tagged": is_set, "message": key}
        if tag is None:
            return await _use_new_tag(peer, _parse_name(given), use)
        if is_set and is_msg_id(given) and (await find_entry(peer, tag)).type != TYPE:
            raise ApiError("not-found", N_("There is no tag {name}.", name=tag))
        return (await peer.publish([{**use, "root": tag, "branch": [_last_use(peer, tag)]}]))[0]


async def _use_new_tag(peer: Peer, name: str, use: dict[str, JsonValue]) -> Stored:
    *_, stored = await peer.publish(
        [
            {"type": TYPE, "version": 1},
            lambda made: encode_name(made[0].key, name),
            lambda made: {**use, "root": made[0].key, "branch": [made[0].key]},
        ]
    )
    return stored


def _last_use(peer: Peer, tag: MsgId) -> MsgId:
    rows = peer.views.read("SELECT max(received_no) FROM bookmarks_tags WHERE tag = ?", (tag,))
    found = peer.log.at_numbers([number for (number,) in rows if isinstance(number, int)])
    return found[0].key if found else tag


def _parse_name(given: str) -> str:
    name = clean_line(given.strip().removeprefix("#"), 2 * NAME_CHARACTERS_MAX)
    if not 0 < len(name) <= NAME_CHARACTERS_MAX:
        raise ApiError("usage", N_("A tag has 1 to {most} characters.", most=NAME_CHARACTERS_MAX))
    return name


def _named(peer: Peer, found: Sequence[tuple[SqlValue, ...]]) -> list[Tag]:
    rows = cast("Sequence[tuple[MsgId, int, int]]", found)
    names = names_of(peer, peer.id, [row[0] for row in rows])
    tags = [
        Tag(key, clean_line(names.get(key, ""), NAME_CHARACTERS_MAX) or key[:8], count, bool(mine))
        for key, count, mine in rows
    ]
    return sorted(tags, key=lambda tag: (tag.name.casefold(), tag.id))


def lines_of(peer: Peer, keys: Sequence[MsgId]) -> list[Line]:
    """Return a line for each message."""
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
                key, "shown", entry.author, entry.shown_ms, entry.type, title_of(entry)
            )
    return list(lines.values())
