"""The pages of Activity, the list of what concerns the owner, and the app's table of routes.

The list shows the *events* of the inbox, such as replies and follows, and *updates*, which are the
items of other apps. A page carries two positions, so that marking it as read leaves out what came
later: a ``received_no`` (a position in the log) and the number of an update, since an update can
appear without a message.

A ``Visit`` is one request for a page. A page's *twin* is its data as JSON, for scripts. A ``Watch``
is a query that an open page runs again as the log grows. ``everyday`` opens routes to paired
devices, such as the owner's phone.
"""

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
    """Show a page of events. If it includes all unread ones of its tab, mark them as read.

    The query's ``kind`` chooses a tab, ``before`` an older page, and ``hidden`` adds what the owner
    has blocked or muted.
    """
    peer = visit.peer
    kind = visit.query.get("kind", "")
    kinds = queries.parse_kinds(kind)
    before = query_number(visit, "before")
    shows_hidden = "hidden" in visit.query
    inbox = await inbox_of(peer, shows_hidden=shows_hidden)
    unread_events = queries.unread_by_kind(peer, inbox)
    # The tabs put the mentions and replies in chats with the public ones.
    listed = tabs.by_tab(inbox.events)
    events = queries.newest(listed, kinds, PAGE_ITEMS, before)
    last_no = events[-1].received_no if events else None
    items = await asyncio.to_thread(
        queries.items_of, peer, events, unread_events, shows_hidden=shows_hidden
    )
    causes = await asyncio.to_thread(queries.causes_of, peer, items) if shows_hidden else {}
    named_in_causes = {feed for cause in causes.values() for feed in cause.named}
    network = network_of(peer, peer.id)
    counts = {tab: len(tab_events) for tab, tab_events in tabs.by_tab(unread_events).items()}
    unread = sum(counts[tab] for tab in kinds)
    # While the log has gaps, a mark would also cover unread events that are yet to be found.
    if inbox.is_whole and unread == sum(item.is_unread for item in items):
        await tabs.mark_read(peer, kinds, inbox.newest_no, inbox.newest_update_no)
        # Count again: a script's request does not move the read marks.
        still_unread = tabs.by_tab(queries.unread_by_kind(peer, inbox))
        counts |= {tab: len(still_unread[tab]) for tab in kinds}
        unread = sum(counts[tab] for tab in kinds)
    return Shown(
        "activity/list.html",
        {
            "kind": kind,
            "items": items,
            "sentences": [sentences.sentence(visit.words, item) for item in items],
            "counts": counts,
            "request_count": await requests.count_waiting(peer),
            "unread": unread,
            "newest_no": inbox.newest_no,
            "newest_update_no": inbox.newest_update_no,
            "is_first": not before,
            # The ``before`` of the next page; None if there are no older events.
            "older": last_no if events and queries.newest(listed, kinds, 1, last_no) else None,
            "causes": causes,
            "shows_hidden": shows_hidden,
            # The link that shows hidden events is offered only if the owner hides anything.
            "may_hide": bool(network.hidden or network.choices.words or network.choices.threads),
            "faces": await peer.faces(named_in_causes.union(item.author for item in items)),
        },
        template_only={
            # The private messages that are drawn in place of an update's text, with their buttons.
            "cards": await asyncio.to_thread(queries.cards_of, peer, events),
            # Private items show the name and picture that the author has in the circle.
            "private_faces": await private_faces(
                peer, {item.key: item.author for item in items if item.is_private}
            ),
        },
    )


async def mark_read(visit: Visit) -> Answer:
    """Mark events as read up to the newest one that the page showed."""
    kind = visit.form.get("kind", "")
    newest = number_in(visit.form, "newest") or 0
    update_no = number_in(visit.form, "update")
    kinds = queries.parse_kinds(kind)
    # Without the number of an update, the ``received_no`` limits the updates too.
    if update_no is None:
        await queries.mark_read(visit.peer, kinds, newest, None)
    else:
        await tabs.mark_read(visit.peer, kinds, newest, update_no)
    return Moved(f"/activity?kind={kind}" if kind else "/activity")


async def show_settings(visit: Visit, error: ApiError | None = None) -> Answer:
    """Show the notification settings, and a page of the followed and muted threads.

    The program that runs for notifications, the *hook*, is only reported on: no page can set it.
    """
    peer = visit.peer
    start = query_number(visit, "after") or 0
    await peer.private.folded(FactsView.name)
    choices = await asyncio.to_thread(threads.choices_of, peer)
    end = start + PAGE_ITEMS
    thread_ids = list(choices)[start:end]
    return Shown(
        "activity/settings.html",
        {
            "threads": {
                key: sentences.state_words(visit.words, choices[key].state) for key in thread_ids
            },
            "texts": await asyncio.to_thread(queries.excerpts, peer, thread_ids),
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
            # The reason and last day of a mute. What was typed into a refused form comes first.
            "terms": {**terms_of(mute), **visit.form},
            "fault": error,
            "saved": sentences.state_words(visit.words, state) if "saved" in visit.query else "",
        },
        400 if error else 200,
    )


async def choose(visit: Visit) -> Answer:
    """Follow, mute or reset a thread."""
    thread = message_at(visit)
    form = visit.form
    await threads.choose(
        visit.peer,
        thread,
        state=form.get("state", ""),
        reason=form.get("reason", ""),
        until=form.get("until", ""),
    )
    return Moved(f"/activity/thread/{segment_of(thread)}?saved")


async def send_news(visit: Visit) -> Answer:
    """Send ``notify.js`` its next notification, or null, and the cursor to ask with next time.

    A browser that has no cursor yet begins at the present. ``pauseMs`` is how long it waits before
    it asks again.
    """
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
    """Return the number of unread events for the navigation, up to ``COUNTED_MAX``."""
    return await _count_unread(visit, queries.START)


async def watch_fresh(visit: Visit) -> JsonValue:
    """Return a label for the events since the page was rendered; null if there are none."""
    kind = visit.query.get("kind", "")
    after = _cursor_of(visit, queries.START)
    count = await _count_unread(visit, after, kind)
    if count == 0:
        return None
    count_text = count if count < COUNTED_MAX else f"{COUNTED_MAX - 1}+"
    return {"text": visit.words.ngettext("{n} new", "{n} new", count).format(n=count_text)}


async def watch_thread(visit: Visit) -> JsonValue:
    """Return a label for a followed or muted thread; null for any other."""
    thread = visit.query.get("thread")
    state = await threads.state_of(visit.peer, thread) if is_msg_id(thread) else DEFAULT
    return None if state == DEFAULT else {"text": sentences.state_words(visit.words, state)}


def _cursor_of(visit: Visit, default: Cursor) -> Cursor:
    """Return the cursor in the query's ``after`` and ``update``; ``default`` fills the gaps."""
    received_no = query_number(visit, "after")
    update_no = query_number(visit, "update")
    return Cursor(
        default.received_no if received_no is None else received_no,
        default.update_no if update_no is None else update_no,
    )


async def _count_unread(visit: Visit, after: Cursor, tab: str = "") -> int:
    """Count the unread events after a cursor, in one tab or in all, up to ``COUNTED_MAX``."""
    inbox = await inbox_of(visit.peer)
    unread = {kind: queries.unread(visit.peer, inbox, kind, after) for kind in KINDS}
    events = tabs.by_tab(unread)[tab] if tab in KINDS else chain(*unread.values())
    return len(list(islice(events, COUNTED_MAX)))


PAGES = everyday(
    # Without the public network, a progress bar takes the list's place until the circles arrive.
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
"""These pages show private choices or private updates, so browsers must not cache them."""
WATCHES = everyday(
    Watch("activity.unread", watch_unread, ignores_chat=True),
    Watch("activity.fresh", watch_fresh),
    Watch("activity.thread", watch_thread),
    Watch("activity.requests", request_pages.watch_count),
)
