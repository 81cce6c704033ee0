"""The lists of bookmarks and tags, and their forms on the page of a message.

A bookmark is private to the owner (``service.py``). A tag is a public label, whose id is that of
the message that created it (``tags.py``). In a path, ``{message}`` is the id of a message or tag.
"""

import asyncio

from lichen.apps.bookmarks import tags
from lichen.apps.bookmarks.api import REASONS, Line
from lichen.apps.bookmarks.service import bookmarks_of, is_bookmarked, set_bookmark
from lichen.apps.bookmarks.tags import PAGE_LINES, lines_of
from lichen.sdk import Peer, Stored
from lichen.sdk.web import (
    Answer,
    Moved,
    Page,
    Shown,
    Visit,
    everyday,
    message_at,
    query_number,
    segment_of,
)


def message_part(peer: Peer, stored: Stored) -> Shown:
    """Return the forms for the bookmark and the tags of a message.

    This is the hook ``App.message_part``, with which the app adds to the page of every message.
    """
    data = {
        "is_bookmarked": is_bookmarked(peer, stored.key),
        "tags": tags.tags_on(peer, stored.key),
        "own_tags": tags.own_tags(peer),
        "most": tags.NAME_CHARACTERS_MAX,
    }
    return Shown("bookmarks/message.html", data)


async def show_bookmarks(visit: Visit) -> Answer:
    """List the bookmarks, from the index ``?start`` on."""
    await visit.peer.folded()
    keys = await bookmarks_of(visit.peer)
    start = query_number(visit, "start") or 0
    end = start + PAGE_LINES
    lines = await asyncio.to_thread(lines_of, visit.peer, keys[start:end])
    return await _show_lines(visit, lines, None, f"start={end}" if keys[end:] else "")


async def send_bookmark(visit: Visit) -> Answer:
    """Add a bookmark, or remove it if the form has the field ``remove``.

    The button in the list of bookmarks sends ``remove=list``, and returns to that list.
    """
    key = message_at(visit)
    await set_bookmark(visit.peer, key, is_set="remove" not in visit.form)
    is_in_list = visit.form.get("remove") == "list"
    return Moved("/bookmarks" if is_in_list else _return_path(visit, "bookmark"))


async def show_tags(visit: Visit) -> Answer:
    """List the owner's tags, and those that others used recently."""
    await visit.peer.folded()
    # A tag that the owner has removed from all messages has the count 0.
    own = [tag for tag in await asyncio.to_thread(tags.own_tags, visit.peer) if tag.count]
    recent = await asyncio.to_thread(tags.recent_tags, visit.peer)
    return Shown("bookmarks/tags.html", {"own": own, "recent": recent})


async def show_tag(visit: Visit) -> Answer:
    """List the messages with a tag."""
    peer = visit.peer
    tag = message_at(visit)
    await peer.folded()
    lines, older = await asyncio.to_thread(
        tags.tagged_with, peer, tag, query_number(visit, "before")
    )
    name = await asyncio.to_thread(tags.name_of, peer, tag)
    return await _show_lines(visit, lines, name, f"before={older}" if older else "")


async def send_tag(visit: Visit) -> Answer:
    """Add the tag in the field ``name`` to a message, or remove the one in ``remove``."""
    key = message_at(visit)
    removed_tag = visit.form.get("remove")
    id_or_name = removed_tag or visit.form.get("name", "")
    await tags.set_tag(visit.peer, key, id_or_name, is_set=not removed_tag)
    return Moved(_return_path(visit, "tags"))


def _return_path(visit: Visit, part: str) -> str:
    """Return the path of the page that had the form: the message's, or with ``?menu`` its menu.

    ``part`` names the section to show there, ``bookmark`` or ``tags``.
    """
    path = f"/message/{segment_of(message_at(visit))}"
    return f"{path}/menu?{part}" if "menu" in visit.query else f"{path}#{part}"


async def _show_lines(visit: Visit, lines: list[Line], tag: str | None, older: str) -> Shown:
    """Show a page of messages: those of the tag with the name ``tag``, or for None the bookmarks.

    ``older`` is the query of the next page; empty if there is none.
    """
    faces = await visit.peer.faces(line.author for line in lines if line.author)
    data = {"lines": lines, "tag": tag, "older": older, "reasons": REASONS, "faces": faces}
    return Shown("bookmarks/lines.html", data)


# ``everyday`` opens routes to paired devices, such as a phone.
PAGES = everyday(
    Page("/bookmarks", show_bookmarks),
    Page("/message/{message}/bookmark", send_bookmark, "POST"),
    Page("/tags", show_tags),
    Page("/tags/{message}", show_tag),
    Page("/message/{message}/tag", send_tag, "POST"),
)
