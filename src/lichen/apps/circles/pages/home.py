"""The top of Home: for each circle, what is next and the polls that wait for the owner."""

import asyncio
import math
from collections.abc import Sequence
from functools import partial
from typing import NamedTuple

import msgspec
from msgspec.structs import replace

from lichen.appkit.chat_list import chat_items
from lichen.apps.circles import api, board, queries
from lichen.apps.circles.departures import last_departures, removal_from
from lichen.apps.circles.expiry import STALE_MS
from lichen.apps.circles.membership.results import circle_summary
from lichen.apps.circles.membership.stewardship import own_circles_and_continuations
from lichen.apps.circles.pages.agenda import Agenda, read_agenda
from lichen.apps.circles.polls.cards import Card, card_of, with_unheard
from lichen.apps.circles.polls.moves import shown_in
from lichen.apps.circles.rules import Tally
from lichen.apps.circles.view import recent
from lichen.feed.circles import replaced_by
from lichen.feed.message import MsgId
from lichen.sdk import Circle, JsonValue, Peer, Statement, network_of
from lichen.sdk.web import Shown, Visit, digest_of, segment_of

WAITING_MAX = 5
"""The waiting polls of one circle that get a row. The others are counted."""
COUNT_MAX = 99
QUIET_MAX = 3
"""The circles that Home links to while none has a section."""


class Listed(NamedTuple):
    """A poll that waits for the owner, or did so a moment ago."""

    tally: Tally
    is_waiting: bool


class Section(msgspec.Struct, frozen=True):
    """What Home shows of one circle. The one without a circle has the polls of other chats."""

    circle: api.CircleSummary | None
    agenda: Agenda | None
    cards: Sequence[Card]
    more: int
    """The waiting polls that have no row."""


async def show_part(visit: Visit) -> Shown | None:
    """Return the sections that have something to show or else links, and the awaited circles.

    Without the public network, Home is the page of a circle, so no circle gets a section or a link.
    """
    peer = visit.peer
    listed = await recent(peer, _listed, visit.now * 1000) or {}
    joined = await asyncio.to_thread(peer.circles.current)
    shown = joined if visit.has_public_network else []
    sections = []
    for circle in [*shown, None]:
        agenda = await read_agenda(visit, circle) if circle else None
        polls = listed.get(circle.id if circle else None, [])
        if agenda or polls:
            section = await asyncio.to_thread(_section, visit, circle, agenda, polls)
            cards = [await with_unheard(peer, each, visit.now * 1000) for each in section.cards]
            sections.append(replace(section, cards=cards))
    sections = [each for each in sections if each.agenda or each.cards]
    pending = peer.circles.pending()
    removed = await asyncio.to_thread(_removed_from, peer, visit.now * 1000)
    if not (sections or joined or pending or removed):
        return None
    items = await chat_items(visit) if shown or removed else []
    chats = {key: chat for chat in items for key in chat.circles}
    by_activity = sorted(shown, key=lambda each: -chats[each.id].at_ms if each.id in chats else 0)
    quiet = [] if sections else await asyncio.to_thread(_quiet, peer, by_activity)
    linked = [each.id for each in pending], [each.id for each in (*quiet, *removed)]
    places = [*(each.id for each in shown), None]
    # These include the polls just answered, so that Home does not announce an own answer as news.
    keys = [each.tally.first_key for key in places for each in listed.get(key, ())]
    agendas = [each.agenda.news for each in sections if each.agenda is not None]
    missing = [[*card.missing, *card.unheard] for each in sections for card in each.cards]
    named = [each.inviter for each in pending]
    data = {
        "sections": sections,
        "pending": pending,
        "inviting": [
            (circle, invitation)
            for circle in shown
            if (invitation := peer.own_invitation(circle.id))
        ],
        "quiet": quiet,
        "removed": removed,
        "is_quiet": not sections,
        "chats": chats,
        "faces": await peer.faces(named, is_private=True),
        "version": digest_of([bool(joined), keys, agendas, missing, *map(sorted, linked)]),
    }
    return Shown("circles/home.html", data)


async def watch_unread(visit: Visit) -> JsonValue:
    """Return the label for the unread messages in the chat of each circle."""
    return {
        segment_of(key): {"text": _count(chat.unread), "mayChange": True}
        for chat in await chat_items(visit)
        for key in chat.circles
    }


def _count(unread: int) -> str:
    return f"{COUNT_MAX}+" if unread > COUNT_MAX else str(unread or "")


def _removed_from(peer: Peer, now_ms: float) -> list[api.CircleSummary]:
    """Return the circles that lately removed or replaced the owner, who has not asked again."""
    return [
        circle_summary(peer, each)
        for each in own_circles_and_continuations(peer)
        if (entry := _removal(peer, each))
        if now_ms < entry.received_ms + STALE_MS
    ]


def _removal(peer: Peer, circle: Circle) -> Statement | None:
    own = peer.id
    if own in circle.removals.excluded and own not in circle.replaced:
        return last_departures(circle).get(own)
    if circle.has_joined(own):
        return None
    community = peer.circles.community(circle)
    if any(later.has_joined(own) for later in community.after(circle)):
        return None
    if own in community.replaced:
        replacing = (entry for entry in reversed(circle.minutes) if own in replaced_by(entry))
        return next((entry.statement for entry in replacing), None)
    return removal_from(community, circle, own)


def _quiet(peer: Peer, circles: Sequence[Circle]) -> list[api.CircleSummary]:
    return [circle_summary(peer, each) for each in circles[:QUIET_MAX]]


def _listed(peer: Peer, now_ms: float) -> dict[MsgId | None, list[Listed]]:
    """Return the polls of each circle, the nearest deadline first. An answer changes no order."""
    hidden = network_of(peer, peer.id).hidden
    found: dict[MsgId | None, list[Listed]] = {}
    for tally in queries.without_requests(peer, now_ms):
        is_waiting = queries.duty_of(peer, tally, now_ms) not in (None, queries.ACT)
        is_shown = tally.circle is not None or tally.poll.asker not in hidden
        if is_shown and (is_waiting or queries.is_just_answered(peer, tally, now_ms)):
            found.setdefault(shown_in(peer, tally), []).append(Listed(tally, is_waiting))
    return {circle: sorted(polls, key=partial(_rank, now_ms)) for circle, polls in found.items()}


def _rank(now_ms: float, listed: Listed) -> tuple[bool, float, float]:
    """Return a sort key that puts a poll whose deadline has passed after the others."""
    poll = listed.tally.poll
    is_over = queries.is_overdue(poll, now_ms)
    return is_over, poll.deadline_ms or math.inf, board.time_of(poll.statement)


def _section(
    visit: Visit, circle: Circle | None, agenda: Agenda | None, polls: Sequence[Listed]
) -> Section:
    peer = visit.peer
    waiting = [each.tally.poll.key for each in polls if each.is_waiting]
    cut = {*waiting[WAITING_MAX:]}
    shown = (each.tally for each in polls if each.tally.poll.key not in cut)
    cards = (card_of(peer, tally, visit.now * 1000) for tally in shown)
    return Section(
        circle=circle_summary(peer, circle) if circle else None,
        agenda=agenda,
        cards=[card for card in cards if card.poll.is_waiting or card.takes_further_taps],
        more=len(cut),
    )
