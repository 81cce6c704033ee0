"""The lists of gatherings, the page of one, and what open pages ask about them."""

import asyncio
from collections.abc import Iterable

from lichen.apps.gatherings import reminders, times
from lichen.apps.gatherings.content import LINE_CHARACTERS_MAX
from lichen.apps.gatherings.pages.shared import gathering_at, key_in
from lichen.apps.gatherings.reading import (
    LISTS,
    Gathering,
    attendees_of,
    cause_of,
    folded,
    host_version,
    list_gatherings,
    open_gathering,
    read_gatherings,
)
from lichen.feed.canonical import JsonValue
from lichen.feed.message import MsgId
from lichen.node.attachments.files import label_of
from lichen.node.page import Answer, Shown, Visit, digest_of
from lichen.node.paths import segment_of
from lichen.people.circle import BLOCKS, circle_of
from lichen.words import Words

PAGE_ROWS = 30
"""Gatherings on a page."""
ATTENDEES_SHOWN_MAX = 200
"""Attendees with name and picture on a page; the rest is counted."""


async def show_list(visit: Visit) -> Answer:
    """Show the reminders that are due, and a page of a list."""
    peer, query, now_ms = visit.peer, visit.query, visit.now * 1000
    which = query["list"] if query.get("list") in LISTS else "upcoming"
    await folded(peer)
    after = await open_gathering(peer, key_in(query["after"])) if "after" in query else None
    found = await asyncio.to_thread(list_gatherings, peer, which, now_ms, PAGE_ROWS + 1, after)
    due = await asyncio.to_thread(reminders.due, peer, now_ms)
    return Shown(
        "gatherings/all.html",
        {
            "which": which,
            "gatherings": found[:PAGE_ROWS],
            "has_more": len(found) > PAGE_ROWS,
            "due": due,
            "spans": await asyncio.to_thread(_spans, visit.words, [*found, *due]),
            "faces": await peer.faces(each.host for each in found),
        },
    )


async def show_one(visit: Visit) -> Answer:
    """Show a gathering and who attends."""
    peer, words, now_ms = visit.peer, visit.words, visit.now * 1000
    one = await gathering_at(visit)
    attendees = (await asyncio.to_thread(attendees_of, peer, one.id))[:ATTENDEES_SHOWN_MAX]
    due = await asyncio.to_thread(reminders.due, peer, now_ms)
    cause = cause_of(circle_of(peer, peer.id), one)
    named = cause.named if cause else ()
    hosts = await asyncio.to_thread(host_version, peer, one)
    return Shown(
        "gatherings/one.html",
        {
            "gathering": one,
            "spans": await asyncio.to_thread(_spans, words, [one]),
            "local_span": times.tell_span(words, one.start_ms, one.end_ms, times.local_zone()),
            "hosts": hosts,
            "hosts_span": times.tell_span(words, hosts.start_ms, hosts.end_ms, hosts.zone),
            "picture": _picture(visit, one),
            "attendees": attendees,
            "is_due": any(each.id == one.id for each in due),
            "is_blocked": peer.relation(one.host) == BLOCKS,
            "cause": cause,
            "version": digest_of([one]),
            "faces": await peer.faces([one.host, *one.editors, *attendees, *named]),
        },
    )


async def watch_one(visit: Visit) -> JsonValue:
    """Tell the version of the gathering ``of``."""
    return {"version": digest_of(await _asked(visit))}


async def watch_lines(visit: Visit) -> JsonValue:
    """Tell title, time and place of the gatherings ``of``, for their messages on other pages."""
    found = await _asked(visit)
    spans = await asyncio.to_thread(_spans, visit.words, found)
    return {
        segment_of(each.id): {
            "text": " · ".join(filter(None, (each.title, spans[each.id], each.location))),
            "mayChange": True,
        }
        for each in found
    }


async def _asked(visit: Visit) -> list[Gathering]:
    keys = set(filter(None, map(key_in, visit.query.get("of", "").split(",")[:PAGE_ROWS])))
    return list((await asyncio.to_thread(read_gatherings, visit.peer, keys)).values())


def _picture(visit: Visit, one: Gathering) -> str:
    """Return the picture as Markdown; nothing if showing it would fetch a file for a stranger."""
    if one.image is None:
        return ""
    peer, source = visit.peer, visit.peer.log.get(one.sources["image"])
    if peer.blobs.size(one.image) is None and not (source and peer.is_kept(source.feed)):
        return ""
    label = label_of(one.image_name or visit.words.gettext("Picture"), LINE_CHARACTERS_MAX)
    return f"![{label}]({one.image})"


def _spans(words: Words, gatherings: Iterable[Gathering]) -> dict[MsgId, str]:
    return {
        each.id: times.tell_span(words, each.start_ms, each.end_ms, each.zone)
        for each in gatherings
    }
