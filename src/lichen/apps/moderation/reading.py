"""Who and what is hidden, with the reasons that were given."""

import asyncio
from collections.abc import Sequence

import msgspec

from lichen.feed.message import FeedId, MsgId
from lichen.node.peer import Peer
from lichen.node.private.facts import FactsView
from lichen.people.circle import BLOCKS, Circle, circle_of, public_blockers
from lichen.people.hiding.choices import Mute
from lichen.people.hiding.rules import BLOCK, CIRCLE, LIST, MUTE, Cause, hidden_people
from lichen.sdk.blocks import own_contacts, public_contacts
from lichen.store.views.private import PrivateView
from lichen.store.views.rows import decode_row
from lichen.text.lines import clean_line

TITLE_CHARACTERS_MAX = 100
"""Characters by which a muted thread is recognised."""
ORDER = (MUTE, BLOCK, CIRCLE, LIST)
"""Own decisions are listed first: a list may hide thousands."""
NEW, HIDDEN, SPARED = "new", "hidden", "spared"
"""What a list does to somebody: hides them; nothing, as they are hidden; nothing, by own choice."""


class Person(msgspec.Struct, frozen=True, rename="camel"):
    """Somebody who is hidden. ``reasons``: what each of those who decided it gave as a reason."""

    feed: FeedId
    cause: Cause
    reasons: dict[FeedId, str]
    is_private: bool = False
    until_ms: float | None = msgspec.field(default=None, name="until")


class Listed(msgspec.Struct, frozen=True):
    """Somebody on a block list, and what the list does to them here."""

    feed: FeedId
    effect: str
    reason: str


async def own_circle(peer: Peer) -> Circle:
    """Return the owner's circle with the latest choices. Raises ApiError without private data."""
    await peer.private.folded(FactsView.name, PrivateView.name)
    await peer.folded("contacts")
    return await asyncio.to_thread(circle_of, peer, peer.id)


def causes_in(circle: Circle) -> list[Cause]:
    """Return the cause of everybody who is hidden, in the order of the list."""
    causes = filter(None, map(circle.cause_of, sorted(circle.hidden)))
    return sorted(causes, key=lambda each: ORDER.index(each.kind))


def explain(peer: Peer, circle: Circle, causes: Sequence[Cause]) -> list[Person]:
    """Read the reasons for which people are hidden."""
    blocked = {each.feed for each in causes if each.feed and each.kind == BLOCK}
    own = {each.target: each for each in own_contacts(peer, blocked)} if blocked else {}
    people = []
    for cause in causes:
        feed = cause.feed
        assert feed is not None, "these are causes of people"
        if cause.kind == MUTE:
            mute = circle.choices.people[feed]
            people.append(Person(feed, cause, {peer.id: mute.reason}, True, mute.until_ms))
        elif feed in own:
            people.append(Person(feed, cause, {peer.id: own[feed].reason}, own[feed].is_private))
        else:
            said = public_contacts(peer, cause.by, [feed])
            people.append(Person(feed, cause, {each.source: each.reason for each in said}))
    return people


def effects_of(peer: Peer, circle: Circle, owner: FeedId) -> dict[FeedId, str]:
    """Return what somebody's list does, or would do, to each on it; those it hides come first."""
    blockers = public_blockers(peer, [owner])
    alone = msgspec.structs.replace(circle.choices, lists=frozenset({owner}))
    hidden = hidden_people(circle.viewer, circle.follows, alone, blockers)

    def effect(feed: FeedId) -> str:
        if circle.cause_of(feed) not in {None, Cause(LIST, feed, (owner,))}:
            return HIDDEN
        return NEW if feed in hidden else SPARED

    effects = ((feed, effect(feed)) for feed in sorted(blockers))
    return dict(sorted(effects, key=lambda each: each[1] != NEW))


def with_reasons(peer: Peer, owner: FeedId, effects: Sequence[tuple[FeedId, str]]) -> list[Listed]:
    """Read why the owner of a list blocks these people."""
    said = public_contacts(peer, [owner], [feed for feed, _ in effects])
    reasons = {each.target: each.reason for each in said if each.value == BLOCKS}
    return [Listed(feed, effect, reasons.get(feed, "")) for feed, effect in effects]


def muted_threads(peer: Peer, circle: Circle) -> list[tuple[MsgId, str, Mute]]:
    """Return the muted threads, each with its first words unless these are hidden, too."""
    titles = {}
    for key, stored in peer.log.with_keys(circle.choices.threads).items():
        content = decode_row(stored).content
        if isinstance(content, dict) and not circle.cause_of(stored.feed, content):
            said = map(content.get, ("contentWarning", "title", "text"))
            title = next((each for each in said if isinstance(each, str) and each), "")
            titles[key] = clean_line(title, TITLE_CHARACTERS_MAX)
    return [(key, titles.get(key, ""), mute) for key, mute in circle.choices.threads.items()]
