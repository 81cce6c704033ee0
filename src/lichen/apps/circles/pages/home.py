"""The top of Home: for each circle, what is next and the polls that wait for the owner.

The *owner* is the person who uses this peer. ``app.py`` gives ``show_part`` to Home, which renders
``home.html`` above its posts. A circle gets a *section* if it has an *agenda* (dates, a pinned
notice, the steward's tasks) or waiting polls. A ``Tally`` is a poll with its answers counted, and a
``Card`` is a poll as it is shown, with buttons for answering.

An open Home offers to reload when the part's ``version`` changes. So the version covers what other
people change, and the owner's own answer must leave it as it is.

A deputy can *continue* a circle as a new one; ``community`` joins such circles, and Home shows them
as one. A key is *replaced* when the steward admits another in its place.
"""

import asyncio
import math
from collections.abc import Sequence
from functools import partial
from typing import NamedTuple

import msgspec
from msgspec.structs import replace

from lichen.appkit.chat_list import chat_items
from lichen.apps.circles import api, queries
from lichen.apps.circles.content import time_of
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
"""The highest number of unread messages that is shown as it is."""
QUIET_MAX = 3
"""How many circles Home links to while none has a section, so that they stay in reach."""


class Listed(NamedTuple):
    """A poll that waits for the owner, or did so a moment ago."""

    tally: Tally
    is_waiting: bool


class Section(msgspec.Struct, frozen=True):
    """What Home shows of one circle. The section without a circle has the polls outside circles."""

    circle: api.CircleSummary | None
    agenda: Agenda | None
    cards: Sequence[Card]
    more: int
    """How many waiting polls have no row."""


async def show_part(visit: Visit) -> Shown | None:
    """Return the part of Home; None if the owner has no circle, and there is nothing to show.

    Besides the sections, it has the circles that the owner waits to enter (``pending``), the
    owner's open invitations on the local network (``inviting``), and the circles that have
    ``removed`` the owner. Without the public network, Home is the page of a circle, so no circle
    gets a section or a link.
    """
    peer = visit.peer
    # ``recent`` reuses its result for a short time, and gives None while the peer catches up.
    polls_by_circle = await recent(peer, _listed_polls, visit.now * 1000) or {}
    joined = await asyncio.to_thread(peer.circles.current)
    shown_circles = joined if visit.has_public_network else []
    sections = []
    for circle in [*shown_circles, None]:
        agenda = await read_agenda(visit, circle) if circle else None
        polls = polls_by_circle.get(circle.id if circle else None, [])
        if agenda or polls:
            section = await asyncio.to_thread(_section, visit, circle, agenda, polls)
            cards = [await with_unheard(peer, card, visit.now * 1000) for card in section.cards]
            sections.append(replace(section, cards=cards))
    # ``_section`` may have dropped all polls, if they were just answered and take no further taps.
    sections = [section for section in sections if section.agenda or section.cards]
    pending = peer.circles.pending()
    removed = await asyncio.to_thread(_removed_from, peer, visit.now * 1000)
    if not (sections or joined or pending or removed):
        return None
    chat_rows = await chat_items(visit) if shown_circles or removed else []
    chats = {circle_id: chat for chat in chat_rows for circle_id in chat.circles}
    by_activity = sorted(
        shown_circles, key=lambda circle: -chats[circle.id].at_ms if circle.id in chats else 0
    )
    quiet = [] if sections else await asyncio.to_thread(_quiet_links, peer, by_activity)
    linked_ids = [wait.id for wait in pending], [circle.id for circle in (*quiet, *removed)]
    circle_ids = [*(circle.id for circle in shown_circles), None]
    # These include the polls just answered, so that Home does not announce an own answer as news.
    # The id of a poll's first version stays when its options are changed.
    poll_ids = [
        listed.tally.first_key
        for circle_id in circle_ids
        for listed in polls_by_circle.get(circle_id, ())
    ]
    agendas = [section.agenda.news for section in sections if section.agenda is not None]
    missing = [[*card.missing, *card.unheard] for section in sections for card in section.cards]
    inviters = [wait.inviter for wait in pending]
    data = {
        "sections": sections,
        "pending": pending,
        "inviting": [
            (circle, invitation)
            for circle in shown_circles
            if (invitation := peer.own_invitation(circle.id))
        ],
        "quiet": quiet,
        "removed": removed,
        "is_quiet": not sections,
        "chats": chats,
        "faces": await peer.faces(inviters, is_private=True),
        "version": digest_of([bool(joined), poll_ids, agendas, missing, *map(sorted, linked_ids)]),
    }
    return Shown("circles/home.html", data)


async def watch_unread(visit: Visit) -> JsonValue:
    """Return the label for the unread messages in the chat of each circle, by the circle's id.

    An open Home runs this query as messages arrive. ``mayChange`` keeps a label subscribed to it.
    """
    return {
        segment_of(circle_id): {"text": _unread_label(chat.unread), "mayChange": True}
        for chat in await chat_items(visit)
        for circle_id in chat.circles
    }


def _unread_label(unread: int) -> str:
    return f"{COUNT_MAX}+" if unread > COUNT_MAX else str(unread or "")


def _removed_from(peer: Peer, now_ms: float) -> list[api.CircleSummary]:
    """Return the circles that lately removed or replaced the owner, who has not asked again.

    The notice ends ``STALE_MS`` after the entry reached this peer.
    """
    return [
        circle_summary(peer, circle)
        for circle in own_circles_and_continuations(peer)
        if (entry := _removal(peer, circle))
        if now_ms < entry.received_ms + STALE_MS
    ]


def _removal(peer: Peer, circle: Circle) -> Statement | None:
    """Return the entry of a circle's minutes that removed or replaced the owner.

    It is None if there is none, or if the owner has asked to join this circle or a continuation
    after an ordinary removal or a replacement.
    """
    own = peer.id
    # Somebody who was removed for good cannot come back, so no later request matters.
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


def _quiet_links(peer: Peer, circles: Sequence[Circle]) -> list[api.CircleSummary]:
    return [circle_summary(peer, circle) for circle in circles[:QUIET_MAX]]


def _listed_polls(peer: Peer, now_ms: float) -> dict[MsgId | None, list[Listed]]:
    """Return the polls to list, by circle id (None outside circles), the nearest deadline first.

    An answer changes no order. Requests, which are polls that strangers have sent unasked, are left
    out.
    """
    hidden = network_of(peer, peer.id).hidden
    polls_by_circle: dict[MsgId | None, list[Listed]] = {}
    for tally in queries.without_requests(peer, now_ms):
        # ``ACT`` is a promise to keep, which does not count as waiting.
        is_waiting = queries.duty_of(peer, tally, now_ms) not in (None, queries.ACT)
        # Hiding a person does not hide what their circle decides.
        is_shown = tally.circle is not None or tally.poll.asker not in hidden
        if is_shown and (is_waiting or queries.is_just_answered(peer, tally, now_ms)):
            polls_by_circle.setdefault(shown_in(peer, tally), []).append(Listed(tally, is_waiting))
    return {
        circle_id: sorted(polls, key=partial(_rank, now_ms))
        for circle_id, polls in polls_by_circle.items()
    }


def _rank(now_ms: float, listed: Listed) -> tuple[bool, float, float]:
    """Return a sort key that puts a poll whose deadline has passed after the others."""
    poll = listed.tally.poll
    is_over = queries.is_overdue(poll, now_ms)
    return is_over, poll.deadline_ms or math.inf, time_of(poll.statement)


def _section(
    visit: Visit, circle: Circle | None, agenda: Agenda | None, polls: Sequence[Listed]
) -> Section:
    peer = visit.peer
    waiting = [listed.tally.poll.key for listed in polls if listed.is_waiting]
    cut_ids = {*waiting[WAITING_MAX:]}
    tallies = (listed.tally for listed in polls if listed.tally.poll.key not in cut_ids)
    cards = (card_of(peer, tally, visit.now * 1000) for tally in tallies)
    return Section(
        circle=circle_summary(peer, circle) if circle else None,
        agenda=agenda,
        # A poll that was just answered stays only if the answer can take more taps, as for dates.
        cards=[card for card in cards if card.poll.is_waiting or card.takes_further_taps],
        more=len(cut_ids),
    )
