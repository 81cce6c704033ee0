"""The pages for reading: Home, threads, channels and single messages.

``queries/`` reads the data for the owner's *network*, which says whom they follow and what they
hide. ``?hidden`` shows the hidden messages too, each with its *cause*, such as a mute. Lists show
each thread as a *card*, and ``?before`` is their cursor. That cursor, and any number that ends in
``_no``, is a position in this peer's log. A *face* is the name and picture of a person.

Home also has *parts*, sections that other apps supply. It leaves out *requests*: posts that
strangers address to the owner unasked, which have a page of their own. A script that asks for a
page as JSON, its *twin*, gets no parts.

The ``watch_`` functions are queries that an open page repeats. Most return either a ``version``, at
whose change the page reloads that section, or a ``text`` to show.
"""

import asyncio
from collections.abc import Callable, Iterable
from functools import partial
from urllib.parse import quote

from lichen.apps.social.api import ALL, FILTERS, Subscribe
from lichen.apps.social.home import subscribe
from lichen.apps.social.pages.composer import composer_of
from lichen.apps.social.pages.private_home import show_private_home
from lichen.apps.social.pages.reactions import reactions_on, show_reactions
from lichen.apps.social.pages.undo import held_posts
from lichen.apps.social.queries import cards, channels, threads, timeline
from lichen.apps.social.queries.entries import Hidden, Item, causes_of, named_by
from lichen.apps.social.queries.reactions import reactions
from lichen.feed.canonical import JsonValue, encode_indented, parse_json
from lichen.feed.message import FeedId, MsgId
from lichen.feed.posts import is_of_repository
from lichen.feed.refs import is_msg_id
from lichen.sdk import ApiError, Opened, Peer, SocialNetwork, network_of
from lichen.sdk.web import (
    Answer,
    Entry,
    Moved,
    Shown,
    Visit,
    digest_of,
    faces_in,
    home_parts,
    message_at,
    message_of,
    query_number,
    read_entry,
)
from lichen.text.references import channel_meant
from lichen.words import N_

WELCOMED = "welcomed"
"""The note, a value stored on this machine, that says that the welcome is over."""
REQUEST_PAGES_MAX = 30
"""The most pages of nothing but requests that Home skips at once."""
UNCHECKED_ASKED_MAX = 300
"""The most unverified messages that one page can watch: more than any page shows."""


async def show_home(visit: Visit) -> Answer:
    """Show the sections of other apps, then the threads of the owner's network and channels."""
    peer = visit.peer
    own = visit.peer.id
    # Somebody new is welcomed first, unless a host runs their peer or they have published.
    if not (peer.host or peer.note(WELCOMED) or peer.log.received(own)):
        return Moved("/welcome")
    if not visit.has_public_network:
        return await show_private_home(visit)
    await visit.peer.folded()
    show = _filter_in(visit)
    near = visit.peer.neighbours()
    network, suggested = await asyncio.to_thread(timeline.network_with_suggestions, peer, own)
    # ``near`` are the connected peers. A suggested person is shown with two of their followers.
    feeds = {
        *near,
        *(feed for suggestion in suggested for feed in (suggestion.feed, *suggestion.by[:2])),
    }
    is_top = show == ALL and query_number(visit, "before") is None
    parts = await home_parts(visit) if is_top else []
    data = {
        **await _cards(visit, network, partial(_home_page, peer, show), {*feeds, *faces_in(parts)}),
        "show": show,
        "suggested": suggested,
        "has_people": bool(network.follows),
        "near": near,
        "held": held_posts(visit),
        "near_version": digest_of(near),
    }
    if not visit.is_twin:
        data |= {
            "parts": parts,
            "parts_version": _version_of(parts),
            "is_quiet": all(part.data.get("is_quiet") for part in parts),
        }
    # Only a Home with neither circles nor people offers the ways into a circle.
    invitations = [] if parts or network.follows else await visit.peer.nearby_invitations()
    template_only = {"invitations": invitations}
    # Parts may show private text, which browsers must not cache.
    return Shown("social/home.html", data, is_private=bool(parts), template_only=template_only)


def _version_of(parts: Iterable[Shown]) -> str:
    return digest_of([part.data.get("version") for part in parts])


def _home_page(peer: Peer, show: str, before: int | None, network: SocialNetwork) -> cards.Timeline:
    """Return the first page of Home that has more than requests, without its requests.

    It is empty if ``REQUEST_PAGES_MAX`` pages have nothing else.
    """
    newest_no = 0
    for _ in range(REQUEST_PAGES_MAX):
        page = timeline.home_page(peer, peer.id, before=before, network=network, show=show)
        # New threads are counted from the first page that was read, even if that is skipped.
        newest_no = newest_no or page.newest_no
        before = page.older_before
        shown_cards = tuple(
            filter(None, (cards.without_requests(card, peer) for card in page.cards))
        )
        if shown_cards or not page.cards or before is None:
            break
    return cards.Timeline(shown_cards, before, newest_no)


def _filter_in(visit: Visit) -> str:
    return show if (show := visit.query.get("show", "")) in FILTERS else ALL


async def _cards(
    visit: Visit, network: SocialNetwork, read: Callable[..., cards.Timeline], named: set[FeedId]
) -> dict[str, object]:
    """Return the template data for a page of cards; ``?hidden`` adds hidden ones with causes.

    ``read`` returns the page, which is then cut to a size that suits a browser. ``named`` are
    further people whose faces the template needs.
    """
    before = query_number(visit, "before")
    shows_hidden = "hidden" in visit.query
    query_network = network.showing_all() if shows_hidden else network
    page = cards.cut_to_page_size(
        await asyncio.to_thread(read, before=before, network=query_network)
    )
    causes = cards.causes_on(network, page) if shows_hidden else {}
    return {
        "page": page,
        "before": before,
        "is_first": before is None,
        "likes": await reactions_on(visit, page),
        "causes": causes,
        "shows_hidden": shows_hidden,
        "may_hide": bool(network.hidden or network.choices.words or network.choices.threads),
        "faces": await visit.peer.faces(
            named | cards.people_of(page) | named_by(causes.values()), is_private=False
        ),
    }


async def watch_fresh(visit: Visit) -> JsonValue:
    """Return a label for what has changed on Home; null if nothing has.

    The label is a link that reloads the page, so that nothing moves while somebody reads.
    """
    shown_version = visit.query.get("parts")
    if shown_version and shown_version != _version_of(await home_parts(visit)):
        return {"text": visit.words.gettext("Show what is new")}
    return _new_count_label(visit, await _count_fresh(visit), timeline.FRESH_MAX)


async def watch_home(visit: Visit) -> JsonValue:
    """Return a version that changes when an empty Home has something to show."""
    version = _version_of(await home_parts(visit))
    count = await _count_fresh(visit)
    return {"version": f"{version}+{count}" if count else version}


async def _count_fresh(visit: Visit) -> int:
    """Return how many threads of Home have had a post by others since the position ``?after``."""
    after = query_number(visit, "after") or 0
    peer = visit.peer
    show = _filter_in(visit)
    return await asyncio.to_thread(
        lambda: timeline.count_fresh(peer, peer.id, after, show=show, known=peer.known())
    )


async def watch_near(visit: Visit) -> JsonValue:
    """Return a version that changes when a peer connects or disconnects."""
    return {"version": digest_of(visit.peer.neighbours())}


async def watch_replies(visit: Visit) -> JsonValue:
    """Return a label for the number of new replies in a thread; null if there are none."""
    after = query_number(visit, "after") or 0
    thread = visit.query.get("thread", "")
    if not is_msg_id(thread):
        return None
    peer = visit.peer
    own = visit.peer.id
    count = await asyncio.to_thread(threads.count_replies_after, peer, own, MsgId(thread), after)
    return _new_count_label(visit, count, threads.FRESH_MAX)


async def watch_unchecked(visit: Visit) -> JsonValue:
    """Return the outcome for messages with unverified signatures, each given as ``NUMBER:ID``.

    A message can be shown before its signature is verified in the background, and is removed if
    that fails. The outcome is null if the signature is valid, and a label if the message was
    removed. Pending messages are left out. The number, a position in the log, is needed because a
    removed message may have arrived again under the same id.
    """
    watched = visit.query.get("of", "").split(",")[:UNCHECKED_ASKED_MAX]
    return await asyncio.to_thread(_verification_outcomes, visit, watched)


def _verification_outcomes(visit: Visit, watched: list[str]) -> dict[str, JsonValue]:
    log = visit.peer.log
    words = visit.words
    outcomes: dict[str, JsonValue] = {}
    for watched_id in watched:
        number, _, segment = watched_id.partition(":")
        try:
            stored = log.get(message_of(segment))
        except ValueError:
            continue
        if stored is None or str(stored.received_no) != number:
            outcomes[watched_id] = {
                "text": words.gettext("removed"),
                "title": words.gettext("The author did not sign this, so it was removed."),
            }
        elif log.is_checked(stored):
            outcomes[watched_id] = None
    return outcomes


def _new_count_label(visit: Visit, count: int, count_max: int) -> JsonValue:
    """Return the label "3 new", or null for none. Counting has stopped at ``count_max``."""
    if count == 0:
        return None
    words = visit.words
    if count >= count_max:
        return {"text": words.gettext("{n} new and more").format(n=count_max - 1)}
    return {"text": words.ngettext("{n} new", "{n} new", count).format(n=count)}


async def show_thread(visit: Visit) -> Answer:
    """Show a part of the thread of any message, in causal order.

    ``?after`` is the position in the thread at which the part begins, and ``?since`` a position in
    the log after which replies are new. With ``?side``, a reply is the root of its own side thread.
    The thread is marked as read, unless a later part has unread replies.
    """
    peer = visit.peer
    own = visit.peer.id
    key = message_at(visit)
    # A private message is shown by the app that has its chat, if there is one.
    if opened := peer.private.get(key):
        if private_path := await peer.private.path_of(key):
            return Moved(private_path)
        _refuse_repository(opened)
    await visit.peer.folded()
    page = await asyncio.to_thread(
        threads.open_thread,
        peer,
        own,
        key,
        after=query_number(visit, "after"),
        since_no=query_number(visit, "since") or 0,
        shows_hidden="hidden" in visit.query,
        is_side="side" in visit.query,
    )
    if page.total == 0 and page.hidden_count == 0:
        return await show_missing(visit, key)
    items: list[Item] = [page.root, *page.items]
    feeds = {feed for item in items if isinstance(item, Entry) for feed in cards.named_in(item)}
    feeds.update(feed for item in items if isinstance(item, Hidden) for feed in item.feeds)
    feeds.update(participant.feed for participant in page.participants)
    causes = causes_of(network_of(peer, own), items) if "hidden" in visit.query else {}
    feeds |= named_by([*causes.values(), *page.causes.values()])
    composer = composer_of(visit, page.thread)
    if composer.answered is not None:
        feeds.add(composer.answered.author)
    keys = [item.key for item in items if isinstance(item, Entry)]
    answer = Shown(
        "social/thread.html",
        {
            "page": page,
            "faces": await visit.peer.faces(feeds, is_private=False),
            "likes": await asyncio.to_thread(reactions, peer, own, keys),
            "composer": composer,
            "causes": causes,
            "shows_hidden": "hidden" in visit.query,
        },
    )
    # The read mark is a single position, so it would also cover unread replies in later parts.
    if not page.has_unread_later:
        peer.mark_read(page.thread, page.newest_no)
    return answer


def _refuse_repository(opened: Opened) -> None:
    """Raise ApiError for a message of a circle's repository, which has no page without git.

    As a thread it would be unreadable, and have a form for a public reply.
    """
    if opened.group and is_of_repository(opened.content):
        raise ApiError("not-found", N_("This is part of a repository, which cannot be shown here."))


async def show_missing(visit: Visit, key: MsgId) -> Answer:
    """Show that a message is missing, and how to get it."""
    return Shown("social/missing.html", {"key": key, "faces": {}}, 404)


async def show_channel(visit: Visit) -> Answer:
    """Show the threads with posts in a channel."""
    name = channel_meant(visit.path["channel"])
    if name is None:
        raise ApiError("not-found", visit.words.gettext("This cannot be the name of a channel."))
    await visit.peer.folded()
    peer = visit.peer
    own = visit.peer.id
    network = await asyncio.to_thread(network_of, peer, own)
    return Shown(
        "social/channel.html",
        {
            **await _cards(visit, network, partial(timeline.channel_page, peer, own, name), set()),
            "channel": name,
            "is_subscribed": name in await asyncio.to_thread(channels.subscriptions_of, peer, own),
        },
    )


async def show_channels(visit: Visit, error: ApiError | None = None) -> Answer:
    """Show the subscribed channels, and the others."""
    await visit.peer.folded()
    before = query_number(visit, "before")
    network = await asyncio.to_thread(network_of, visit.peer, visit.peer.id)
    page = await asyncio.to_thread(channels.list_channels, visit.peer, network, before)
    typed = visit.form.get("channel", "")
    data = {"page": page, "is_first": not before, "fault": error, "typed": typed}
    return Shown("social/channels.html", data, 400 if error else 200)


async def choose_channel(visit: Visit) -> Answer:
    """Subscribe to a channel, or unsubscribe if the field ``subscribed`` is empty.

    With ``?stay``, return to that channel instead of the list.
    """
    form = {**visit.query, **visit.form}
    request = Subscribe(form.get("channel", ""), bool(form.get("subscribed", True)))
    await subscribe(visit.peer, request)
    name = quote(channel_meant(request.channel) or "", safe="")
    return Moved(f"/channel/{name}" if "stay" in visit.query else "/channels")


async def show_message(visit: Visit) -> Answer:
    """Show a message as it was signed, or with ``?reactions`` its reactions."""
    key = message_at(visit)
    await visit.peer.folded()
    stored = await asyncio.to_thread(visit.peer.log.get, key)
    if stored is None:
        return await show_missing(visit, key)
    if "reactions" in visit.query:
        return await show_reactions(visit, key)
    entry = read_entry(stored)
    cause = network_of(visit.peer, visit.peer.id).cause_of(entry.author, entry.content)
    text = "" if entry.change == "deleted" else encode_indented(parse_json(stored.signed.data))
    return Shown(
        "social/message.html",
        {
            "stored": stored,
            "cause": cause,
            # A stranger's JSON can have lone surrogates, which UTF-8 cannot encode.
            "text": text.encode("utf-8", "backslashreplace").decode(),
            "faces": await visit.peer.faces(
                [*cards.named_in(entry), *(cause.named if cause else ())]
            ),
        },
    )
