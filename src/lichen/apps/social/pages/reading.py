"""Pages to read: home, a thread, channels, a message as it is."""

import asyncio
from collections.abc import Callable
from functools import partial
from urllib.parse import quote

from lichen.apps.social.home import subscribe
from lichen.apps.social.pages.composing.undoing import held_posts
from lichen.apps.social.pages.reacting import reactions_on, show_reactions
from lichen.apps.social.pages.shared import folded, message_at, number_in, viewer_of
from lichen.apps.social.pages.writing import composer_of
from lichen.apps.social.reading import cards, channels, threads, timeline
from lichen.apps.social.reading.entries import Entry, Hidden, Item
from lichen.apps.social.reading.hidden import causes_of, named_by
from lichen.apps.social.reading.reactions import reactions
from lichen.apps.social.reading.reasons import ALL, FILTERS
from lichen.feed.canonical import JsonValue, encode_indented, parse_json
from lichen.feed.message import FeedId, MsgId
from lichen.feed.refs import is_msg_id
from lichen.node.errors import ApiError
from lichen.node.page import Answer, Moved, Shown, Visit, digest_of
from lichen.node.paths import message_of
from lichen.people.circle import Circle, circle_of
from lichen.sdk.entries import read_entry
from lichen.text.references import channel_meant

WELCOMED = "welcomed"
UNCHECKED_ASKED_MAX = 300
"""Messages of whose signatures one open page asks: more than any shows."""


async def show_home(visit: Visit) -> Answer:
    """Show the threads of the people near me and of my channels, newest activity first."""
    store, own = visit.peer, viewer_of(visit)
    if not store.note(WELCOMED) and not store.log.received(own):
        return Moved("/welcome")
    await folded(visit)
    show, near = _filter_in(visit), visit.peer.neighbours()
    circle = await asyncio.to_thread(circle_of, store, own)
    suggested = await asyncio.to_thread(timeline.suggested, store, circle)
    named = {*near, *(feed for each in suggested for feed in (each.feed, *each.by[:2]))}
    read = partial(timeline.home_page, store, own, show=show)
    return Shown(
        "social/home.html",
        {
            **await _cards(visit, circle, read, named),
            "show": show,
            "suggested": suggested,
            "has_people": bool(circle.follows),
            "near": near,
            "held": held_posts(visit),
            "near_version": digest_of(near),
        },
    )


def _filter_in(visit: Visit) -> str:
    return show if (show := visit.query.get("show", "")) in FILTERS else ALL


async def _cards(
    visit: Visit, circle: Circle, read: Callable[..., cards.Timeline], named: set[FeedId]
) -> dict[str, object]:
    """Return the data of a page of cards; with ``?hidden`` it has all, and their causes."""
    before, shows_hidden = number_in(visit, "before"), "hidden" in visit.query
    seen = circle.showing_all() if shows_hidden else circle
    page = cards.fitted(await asyncio.to_thread(read, before=before, circle=seen))
    causes = cards.causes_on(circle, page) if shows_hidden else {}
    return {
        "page": page,
        "before": before,
        "is_first": before is None,
        "likes": await reactions_on(visit, page),
        "causes": causes,
        "shows_hidden": shows_hidden,
        "may_hide": bool(circle.hidden or circle.choices.words or circle.choices.threads),
        "faces": await visit.peer.faces(named | cards.people_of(page) | named_by(causes.values())),
    }


async def watch_fresh(visit: Visit) -> JsonValue:
    """Tell in how many threads of home there is something new; null for none."""
    after = number_in(visit, "after") or 0
    store, show = visit.peer, _filter_in(visit)
    count = await asyncio.to_thread(timeline.count_fresh, store, viewer_of(visit), after, show=show)
    return _new_words(visit, count, timeline.FRESH_MAX)


async def watch_near(visit: Visit) -> JsonValue:
    """Tell that somebody came near or went away."""
    return {"version": digest_of(visit.peer.neighbours())}


async def watch_replies(visit: Visit) -> JsonValue:
    """Tell how many replies are new in a thread; null for none."""
    after, thread = number_in(visit, "after") or 0, visit.query.get("thread", "")
    if not is_msg_id(thread):
        return None
    store, own = visit.peer, viewer_of(visit)
    count = await asyncio.to_thread(threads.count_replies_after, store, own, MsgId(thread), after)
    return _new_words(visit, count, threads.FRESH_MAX)


async def watch_unchecked(visit: Visit) -> JsonValue:
    """Tell what became of messages whose signatures were not checked yet, each ``NUMBER:ID``.

    null: the signature holds. Words: the message was taken back. What still waits is left out. The
    number of receipt says which text is asked of: one that was taken back may have come again, and
    then it has the id of the one that is shown.
    """
    asked = visit.query.get("of", "").split(",")[:UNCHECKED_ASKED_MAX]
    return await asyncio.to_thread(_settled, visit, asked)


def _settled(visit: Visit, asked: list[str]) -> dict[str, JsonValue]:
    log, words = visit.peer.log, visit.words
    told: dict[str, JsonValue] = {}
    for shown in asked:
        number, _, segment = shown.partition(":")
        try:
            stored = log.get(message_of(segment))
        except ValueError:
            continue
        if stored is None or str(stored.received_no) != number:
            told[shown] = {
                "text": words.gettext("removed"),
                "title": words.gettext("The author did not sign this, so it was removed."),
            }
        elif log.is_checked(stored):
            told[shown] = None
    return told


def _new_words(visit: Visit, count: int, count_max: int) -> JsonValue:
    if count == 0:
        return None
    words = visit.words
    if count >= count_max:
        return {"text": words.gettext("{n} new and more").format(n=count_max - 1)}
    return {"text": words.ngettext("{n} new", "{n} new", count).format(n=count)}


async def show_thread(visit: Visit) -> Answer:
    """Show a thread in causal order, from where it was read to."""
    peer, own, key = visit.peer, viewer_of(visit), message_at(visit)
    if private := await peer.private.path_of(key):
        return Moved(private)
    await folded(visit)
    page = await asyncio.to_thread(
        threads.open_thread,
        peer,
        own,
        key,
        after=number_in(visit, "after"),
        since_no=number_in(visit, "since") or 0,
        shows_hidden="hidden" in visit.query,
        is_side="side" in visit.query,
    )
    if page.total == 0 and page.hidden_count == 0:
        return await show_missing(visit, key)
    items: list[Item] = [page.root, *page.items]
    feeds = {feed for item in items for feed in feeds_in(item)}
    feeds.update(each.feed for each in page.participants)
    causes = causes_of(circle_of(peer, own), items) if "hidden" in visit.query else {}
    feeds |= named_by([*causes.values(), *page.causes.values()])
    composer = composer_of(visit, page.thread)
    if composer.answered is not None:
        feeds.add(composer.answered.feed)
    keys = [item.key for item in items if isinstance(item, Entry)]
    answer = Shown(
        "social/thread.html",
        {
            "page": page,
            "faces": await visit.peer.faces(feeds),
            "likes": await asyncio.to_thread(reactions, peer, own, keys),
            "composer": composer,
            "causes": causes,
            "shows_hidden": "hidden" in visit.query,
        },
    )
    if not page.has_unread_later:
        peer.desk.mark_read(page.thread, page.newest_no)
    return answer


def feeds_in(item: Item) -> set[FeedId]:
    """Return the feeds that a place of a thread names."""
    if isinstance(item, Entry):
        return set(cards.named_in(item))
    return set(item.feeds) if isinstance(item, Hidden) else set()


async def show_missing(visit: Visit, key: MsgId) -> Answer:
    """Say that a message is not here, and what brings it."""
    return Shown("social/missing.html", {"key": key, "faces": {}}, 404)


async def show_channel(visit: Visit) -> Answer:
    """Show the threads with posts in a channel."""
    name = channel_meant(visit.path["channel"])
    if name is None:
        raise ApiError("not-found", visit.words.gettext("This cannot be the name of a channel."))
    await folded(visit)
    peer, own = visit.peer, viewer_of(visit)
    circle = await asyncio.to_thread(circle_of, peer, own)
    return Shown(
        "social/channel.html",
        {
            **await _cards(visit, circle, partial(timeline.channel_page, peer, own, name), set()),
            "channel": name,
            "is_subscribed": name in await asyncio.to_thread(channels.subscriptions_of, peer, own),
        },
    )


async def show_channels(visit: Visit, fault: ApiError | None = None) -> Answer:
    """Show the channels that I subscribe to, and the others."""
    await folded(visit)
    before = number_in(visit, "before")
    circle = await asyncio.to_thread(circle_of, visit.peer, viewer_of(visit))
    page = await asyncio.to_thread(channels.list_channels, visit.peer, circle, before)
    typed = visit.form.get("channel", "")
    data = {"page": page, "is_first": not before, "fault": fault, "typed": typed}
    return Shown("social/channels.html", data, 400 if fault else 200)


async def choose_channel(visit: Visit) -> Answer:
    """Subscribe to a channel, or no longer."""
    try:
        made = await subscribe(visit.peer, {**visit.query, **visit.form})
    except ApiError as fault:
        return await show_channels(visit, fault)
    name = quote(str(made.content["channel"]), safe="")
    return Moved(f"/channel/{name}" if "stay" in visit.query else "/channels")


async def show_message(visit: Visit) -> Answer:
    """Show a message as it was signed, or with ``?reactions`` those."""
    key = message_at(visit)
    await visit.peer.folded()
    stored = await asyncio.to_thread(visit.peer.log.get, key)
    if stored is None:
        return await show_missing(visit, key)
    if "reactions" in visit.query:
        return await show_reactions(visit, key)
    entry = read_entry(stored)
    cause = circle_of(visit.peer, viewer_of(visit)).cause_of(entry.feed, entry.content)
    text = "" if entry.change == "deleted" else encode_indented(parse_json(stored.signed.data))
    return Shown(
        "social/message.html",
        {
            "stored": stored,
            "cause": cause,
            "text": text.encode("utf-8", "backslashreplace").decode(),
            "faces": await visit.peer.faces(
                [*cards.named_in(entry), *(cause.named if cause else ())]
            ),
        },
    )
