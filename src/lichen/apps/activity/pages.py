"""Activity in a browser: the list, the choice for a thread, notifications."""

import asyncio
from collections.abc import Mapping, Sequence
from itertools import islice

import msgspec

from lichen.apps.activity import hook, reading, telling, threads
from lichen.apps.activity.inbox import inbox_of
from lichen.apps.activity.news import PAUSE_S_MIN, news_after
from lichen.apps.activity.reading import PAGE_ITEMS
from lichen.apps.activity.rules import DEFAULT, KINDS
from lichen.feed.canonical import JsonValue
from lichen.feed.message import MsgId
from lichen.feed.refs import is_msg_id
from lichen.node.errors import ApiError
from lichen.node.page import Answer, Moved, Page, Sent, Shown, Visit, Watch
from lichen.node.paths import message_of, segment_of
from lichen.node.private.facts import FactsView
from lichen.people.circle import circle_of
from lichen.sdk.mutes import terms_of
from lichen.words import N_

COUNTED_MAX = 100
"""Unread events that are counted for the navigation, which shows "99+" from there on."""
NUMBER_DIGITS_MAX = 18
"""Digits of a number in an address: more than any ``received_no`` has."""


async def show_activity(visit: Visit) -> Answer:
    """Show a page of events. If all that are unread are on it, they count as read from now on."""
    peer, kind = visit.peer, visit.query.get("kind", "")
    kinds, before = reading.parse_kinds(kind), _number_in(visit.query, "before")
    shows_hidden = "hidden" in visit.query
    inbox = await inbox_of(peer, shows_hidden=shows_hidden)
    fresh = reading.unread_by_kind(peer, inbox)
    events = reading.newest(inbox.events, kinds, PAGE_ITEMS + 1, before)
    items = await asyncio.to_thread(
        reading.items_of, peer, events[:PAGE_ITEMS], fresh, shows_hidden=shows_hidden
    )
    causes = await asyncio.to_thread(reading.causes_of, peer, items) if shows_hidden else {}
    named = {feed for why in causes.values() for feed in why.named}
    circle = circle_of(peer, peer.id)
    counts = {each: len(fresh[each]) for each in KINDS}
    unread = sum(counts[each] for each in kinds)
    if inbox.is_whole and unread == sum(each.is_unread for each in items):
        reading.mark_read(peer, kinds, inbox.newest_no)
        # Counted again: for a script the marks have not moved.
        counts |= {each: len(list(reading.unread(peer, inbox, each, 0))) for each in kinds}
        unread = sum(counts[each] for each in kinds)
    return Shown(
        "activity/list.html",
        {
            "kind": kind,
            "items": items,
            "sentences": [telling.sentence(visit.words, each.kind, each.detail) for each in items],
            "counts": counts,
            "unread": unread,
            "newest_no": inbox.newest_no,
            "is_first": not before,
            "older": events[PAGE_ITEMS - 1].received_no if len(events) > PAGE_ITEMS else None,
            "causes": causes,
            "shows_hidden": shows_hidden,
            "may_hide": bool(circle.hidden or circle.choices.words or circle.choices.threads),
            "faces": await peer.faces(named.union(each.author for each in items)),
        },
    )


async def mark_read(visit: Visit) -> Answer:
    """Count as read what came up to a message: what came since was on no page yet."""
    kind = visit.form.get("kind", "")
    reading.mark_read(visit.peer, reading.parse_kinds(kind), _number_in(visit.form, "newest") or 0)
    return Moved(f"/activity?kind={kind}" if kind else "/activity")


async def show_settings(visit: Visit) -> Answer:
    """Show how one is notified, and the followed and muted threads."""
    peer, first = visit.peer, _number_in(visit.query, "after") or 0
    await peer.private.folded(FactsView.name)
    choices = await asyncio.to_thread(threads.choices_of, peer)
    end = first + PAGE_ITEMS
    shown = list(choices)[first:end]
    return Shown(
        "activity/settings.html",
        {
            "threads": {key: telling.state_words(visit.words, choices[key].state) for key in shown},
            "texts": await asyncio.to_thread(reading.excerpts, peer, shown),
            "next_first": end if end < len(choices) else None,
            "has_hook": bool(hook.command_of(peer)),
            "has_failed": peer.note(hook.FAILURE_NOTE) is not None,
        },
    )


async def show_choice(visit: Visit, fault: ApiError | None = None) -> Answer:
    """Show whether a thread is followed or muted, with the form that changes it."""
    thread = _thread_at(visit)
    state = await threads.state_of(visit.peer, thread)
    texts = await asyncio.to_thread(reading.excerpts, visit.peer, [thread])
    mute = circle_of(visit.peer, visit.peer.id).choices.threads.get(thread)
    return Shown(
        "activity/choice.html",
        {
            "thread": thread,
            "text": texts.get(thread, ""),
            "state": visit.form.get("state", state),
            "terms": {**terms_of(mute), **visit.form},
            "fault": fault,
            "saved": telling.state_words(visit.words, state) if "saved" in visit.query else "",
        },
        400 if fault else 200,
    )


async def choose(visit: Visit) -> Answer:
    """Follow or mute a thread, or neither."""
    thread = _thread_at(visit)
    try:
        await threads.choose(visit.peer, thread, visit.form)
    except ApiError as fault:
        return await show_choice(visit, fault)
    return Moved(f"/activity/thread/{segment_of(thread)}?saved")


async def send_news(visit: Visit) -> Answer:
    """Tell a browser what to notify of; without ``after``, only where the log ends."""
    asked = _number_in(visit.query, "after")
    after = visit.peer.log.last_no if asked is None else asked
    news, after = await news_after(visit.peer, visit.words, after, visit.now)
    told = {"news": news, "after": after, "pauseMs": PAUSE_S_MIN * 1000 if news else 0}
    return Sent(msgspec.json.encode(told), "application/json", {"cache-control": "no-store"})


async def watch_unread(visit: Visit) -> JsonValue:
    """Tell how many events are unread."""
    return await _count(visit, KINDS, 0)


async def watch_fresh(visit: Visit) -> JsonValue:
    """Tell how many events came since a page was made; null for none."""
    kind = visit.query.get("kind", "")
    after = _number_in(visit.query, "after") or 0
    count = await _count(visit, (kind,) if kind in KINDS else KINDS, after)
    if count == 0:
        return None
    shown = count if count < COUNTED_MAX else f"{COUNTED_MAX - 1}+"
    return {"text": visit.words.ngettext("{n} new", "{n} new", count).format(n=shown)}


async def watch_thread(visit: Visit) -> JsonValue:
    """Tell that a thread is followed or muted; null if it is neither."""
    thread = visit.query.get("thread")
    state = await threads.state_of(visit.peer, thread) if is_msg_id(thread) else DEFAULT
    return None if state == DEFAULT else {"text": telling.state_words(visit.words, state)}


async def _count(visit: Visit, kinds: Sequence[str], after: int) -> int:
    inbox = await inbox_of(visit.peer)
    events = (each for kind in kinds for each in reading.unread(visit.peer, inbox, kind, after))
    return len(list(islice(events, COUNTED_MAX)))


def _thread_at(visit: Visit) -> MsgId:
    try:
        return message_of(visit.path["message"])
    except ValueError as error:
        raise ApiError("not-found", N_("This page does not exist.")) from error


def _number_in(fields: Mapping[str, str], name: str) -> int | None:
    text = fields.get(name, "")
    is_number = text.isascii() and text.isdigit() and len(text) <= NUMBER_DIGITS_MAX
    return int(text) if is_number else None


PAGES = (
    Page("/activity", show_activity),
    Page("/activity/read", mark_read, "POST"),
    Page("/activity/settings", show_settings),
    Page("/activity/news", send_news),
    Page("/activity/thread/{message}", show_choice),
    Page("/activity/thread/{message}", choose, "POST"),
)
PRIVATE_PAGES = ("/activity/settings", "/activity/thread/{message}")
"""They show facts of the person."""
WATCHES = (
    Watch("activity.unread", watch_unread),
    Watch("activity.fresh", watch_fresh),
    Watch("activity.thread", watch_thread),
)
