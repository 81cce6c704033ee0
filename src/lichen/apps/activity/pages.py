"""The activity pages: the list, the settings of a thread, and notifications."""

import asyncio
from itertools import chain, islice

import msgspec

from lichen.appkit.forms import form_page
from lichen.appkit.member_names import private_faces
from lichen.appkit.mutes import terms_of
from lichen.apps.activity import (
    chat_levels,
    hook,
    push_pages,
    queries,
    request_pages,
    requests,
    sentences,
    tabs,
    threads,
)
from lichen.apps.activity.inbox import Cursor, inbox_of
from lichen.apps.activity.news import cursor_now, news_after
from lichen.apps.activity.outlets import PAUSE_S_MIN
from lichen.apps.activity.rules import DEFAULT, KINDS
from lichen.feed.canonical import JsonValue
from lichen.feed.refs import is_msg_id
from lichen.sdk import ApiError, FactsView, network_of
from lichen.sdk.web import (
    Answer,
    Moved,
    Page,
    Sent,
    Shown,
    Visit,
    Watch,
    everyday,
    message_at,
    number_in,
    query_number,
    segment_of,
)

PAGE_ITEMS = 30
COUNTED_MAX = 100
"""The navigation counts unread events up to this number, then shows "99+"."""


async def show_activity(visit: Visit) -> Answer:
    """Show a page of events. If it includes all unread ones, mark them as read."""
    peer = visit.peer
    kind = visit.query.get("kind", "")
    kinds = queries.parse_kinds(kind)
    before = query_number(visit, "before")
    shows_hidden = "hidden" in visit.query
    inbox = await inbox_of(peer, shows_hidden=shows_hidden)
    fresh = queries.unread_by_kind(peer, inbox)
    arrange = dict if visit.is_twin else tabs.by_tab
    listed = arrange(inbox.events)
    events = queries.newest(listed, kinds, PAGE_ITEMS, before)
    last_no = events[-1].received_no if events else None
    items = await asyncio.to_thread(
        queries.items_of, peer, events, fresh, shows_hidden=shows_hidden
    )
    causes = await asyncio.to_thread(queries.causes_of, peer, items) if shows_hidden else {}
    named = {feed for why in causes.values() for feed in why.named}
    network = network_of(peer, peer.id)
    counts = {each: len(its) for each, its in arrange(fresh).items()}
    unread = sum(counts[each] for each in kinds)
    if inbox.is_whole and unread == sum(each.is_unread for each in items):
        await tabs.mark_read(peer, kinds, inbox.newest_no, inbox.newest_update_no)
        # Count again: a script's request does not move the read marks.
        left = arrange(queries.unread_by_kind(peer, inbox))
        counts |= {each: len(left[each]) for each in kinds}
        unread = sum(counts[each] for each in kinds)
    return Shown(
        "activity/list.html",
        {
            "kind": kind,
            "items": items,
            "sentences": [sentences.sentence(visit.words, each) for each in items],
            "counts": counts,
            "request_count": await requests.count_waiting(peer),
            "unread": unread,
            "newest_no": inbox.newest_no,
            "newest_update_no": inbox.newest_update_no,
            "is_first": not before,
            "older": last_no if events and queries.newest(listed, kinds, 1, last_no) else None,
            "causes": causes,
            "shows_hidden": shows_hidden,
            "may_hide": bool(network.hidden or network.choices.words or network.choices.threads),
            "faces": await peer.faces(named.union(each.author for each in items)),
        },
        template_only={
            "cards": await asyncio.to_thread(queries.cards_of, peer, events),
            "private_faces": await private_faces(
                peer, {each.key: each.author for each in items if each.is_private}
            ),
        },
    )


async def mark_read(visit: Visit) -> Answer:
    """Mark events as read up to the newest one that the page showed."""
    kind = visit.form.get("kind", "")
    newest = number_in(visit.form, "newest") or 0
    update_no = number_in(visit.form, "update")
    kinds = queries.parse_kinds(kind)
    if update_no is None:
        await queries.mark_read(visit.peer, kinds, newest, None)
    else:
        await tabs.mark_read(visit.peer, kinds, newest, update_no)
    return Moved(f"/activity?kind={kind}" if kind else "/activity")


async def show_settings(visit: Visit, error: ApiError | None = None) -> Answer:
    """Show the notification settings, and the followed and muted threads."""
    peer = visit.peer
    first = query_number(visit, "after") or 0
    await peer.private.folded(FactsView.name)
    choices = await asyncio.to_thread(threads.choices_of, peer)
    end = first + PAGE_ITEMS
    shown = list(choices)[first:end]
    return Shown(
        "activity/settings.html",
        {
            "threads": {
                key: sentences.state_words(visit.words, choices[key].state) for key in shown
            },
            "texts": await asyncio.to_thread(queries.excerpts, peer, shown),
            "next_first": end if end < len(choices) else None,
            "has_hook": bool(hook.command_of(peer)),
            "has_failed": peer.note(hook.FAILURE_NOTE) is not None,
            **await push_pages.state_of(visit, error),
        },
        400 if error else 200,
    )


async def show_choice(visit: Visit, error: ApiError | None = None) -> Answer:
    """Show whether a thread is followed or muted, with the form that changes it."""
    thread = message_at(visit)
    state = await threads.state_of(visit.peer, thread)
    texts = await asyncio.to_thread(queries.excerpts, visit.peer, [thread])
    mute = network_of(visit.peer, visit.peer.id).choices.threads.get(thread)
    return Shown(
        "activity/choice.html",
        {
            "thread": thread,
            "text": texts.get(thread, ""),
            "state": visit.form.get("state", state),
            "terms": {**terms_of(mute), **visit.form},
            "fault": error,
            "saved": sentences.state_words(visit.words, state) if "saved" in visit.query else "",
        },
        400 if error else 200,
    )


async def choose(visit: Visit) -> Answer:
    """Follow, mute or reset a thread."""
    thread = message_at(visit)
    fields = (visit.form.get(name, "") for name in ("state", "reason", "until"))
    await threads.choose(visit.peer, thread, *fields)
    return Moved(f"/activity/thread/{segment_of(thread)}?saved")


async def send_news(visit: Visit) -> Answer:
    """Send the browser its next notification; without ``after``, only the cursor."""
    after = _cursor_of(visit, cursor_now(visit.peer))
    news, after = await news_after(visit.peer, visit.words, after, visit.now)
    body = {
        "news": news,
        "after": after.received_no,
        "update": after.update_no,
        "pauseMs": PAUSE_S_MIN * 1000 if news else 0,
    }
    return Sent(msgspec.json.encode(body), "application/json", {"cache-control": "no-store"})


async def watch_unread(visit: Visit) -> JsonValue:
    """Return the number of unread events."""
    return await _count(visit, queries.START)


async def watch_fresh(visit: Visit) -> JsonValue:
    """Return a label for the events since the page was rendered; null if there are none."""
    kind = visit.query.get("kind", "")
    after = _cursor_of(visit, queries.START)
    count = await _count(visit, after, kind)
    if count == 0:
        return None
    shown = count if count < COUNTED_MAX else f"{COUNTED_MAX - 1}+"
    return {"text": visit.words.ngettext("{n} new", "{n} new", count).format(n=shown)}


async def watch_thread(visit: Visit) -> JsonValue:
    """Return a label for a followed or muted thread; null for any other."""
    thread = visit.query.get("thread")
    state = await threads.state_of(visit.peer, thread) if is_msg_id(thread) else DEFAULT
    return None if state == DEFAULT else {"text": sentences.state_words(visit.words, state)}


def _cursor_of(visit: Visit, default: Cursor) -> Cursor:
    received_no = query_number(visit, "after")
    update_no = query_number(visit, "update")
    return Cursor(
        default.received_no if received_no is None else received_no,
        default.update_no if update_no is None else update_no,
    )


async def _count(visit: Visit, after: Cursor, tab: str = "") -> int:
    """Count the unread events of a tab, or of all."""
    inbox = await inbox_of(visit.peer)
    unread = {kind: queries.unread(visit.peer, inbox, kind, after) for kind in KINDS}
    events = tabs.by_tab(unread)[tab] if tab in KINDS else chain(*unread.values())
    return len(list(islice(events, COUNTED_MAX)))


PAGES = everyday(
    Page("/activity", show_activity, needs_circles="without public network"),
    Page("/activity/read", mark_read, "POST"),
    *form_page(push_pages.PATH, show_settings, push_pages.submit),
    *push_pages.PAGES,
    Page("/activity/news", send_news),
    *form_page("/activity/thread/{message}", show_choice, choose),
    *chat_levels.PAGES,
    Page("/requests", request_pages.show_rows),
    Page("/requests", request_pages.dismiss, "POST"),
    Page("/requests/{feed}", request_pages.show_person),
    Page("/requests/{feed}", request_pages.dismiss, "POST"),
)
PRIVATE_PAGES = (
    "/activity",
    "/activity/settings",
    "/activity/thread/{message}",
    *chat_levels.PATHS,
    "/requests",
    "/requests/{feed}",
)
"""These pages show private facts or private updates."""
WATCHES = everyday(
    Watch("activity.unread", watch_unread, ignores_chat=True),
    Watch("activity.fresh", watch_fresh),
    Watch("activity.thread", watch_thread),
    Watch("activity.requests", request_pages.watch_count),
)
