"""The page of a circle.

While the public network is switched off, the page of one circle is also Home. It has the *agenda*
(what is next), the polls, and *parts*, which are sections from other apps. A poll is shown from a
``Card``, which can take the owner's answer, or else from a summary. Tasks are on the *board*.

A deputy can *continue* a circle as a new one. Members see both as one *street*, or ``community``,
so the page also lists polls of the earlier circles.

An open page renews itself when ``watch_page`` returns another version than the page has. Scripts
can fetch a page's data as JSON, which is called its *twin*.
"""

import asyncio

import msgspec
from msgspec.structs import astuple, replace

from lichen.apps.circles import api, board, queries
from lichen.apps.circles.expiry import has_just_finished
from lichen.apps.circles.hierarchy import nest
from lichen.apps.circles.membership import results, stewardship
from lichen.apps.circles.pages.agenda import Agenda, read_agenda
from lichen.apps.circles.pages.frame import (
    circle_at,
    current_version,
    people_in,
    people_in_details,
    shown_page,
)
from lichen.apps.circles.pages.overview import FACES_MAX, summaries
from lichen.apps.circles.pages.switcher import Other, chosen_circle, others_of, switcher
from lichen.apps.circles.polls import moves
from lichen.apps.circles.polls.cards import Card, card_of, with_unheard
from lichen.apps.circles.read_marks import mark_read
from lichen.feed.message import FeedId, MsgId
from lichen.sdk import BLOCKS, ApiError, Circle, JsonValue, Peer, content_of
from lichen.sdk.web import (
    Answer,
    Shown,
    Visit,
    circle_parts,
    digest_of,
    faces_in,
    message_at,
)

CARDS_MAX = 10
"""How many open polls get a card."""
TASK_CARDS_MAX = 3
"""How many tasks get a card."""
ROWS_MAX = 20
"""How many more open polls, and how many more tasks, are listed after those with cards."""
CLOSED_ROWS_MAX = 5


class Polls(msgspec.Struct, frozen=True):
    """The polls on a circle's page. ``open`` and ``tasks`` have those that got no card."""

    open_cards: list[Card]
    open: list[api.PollSummary]
    task_cards: list[Card]
    tasks: list[api.PollSummary]
    has_closed: bool
    """The street has a closed poll, even if the page shows none."""
    left: list[api.PollSummary]
    """The open polls of an earlier circle that have yet to be asked again in this one."""
    staying: list[api.PollSummary]
    """The open polls and tasks that go on in an earlier circle, such as pledges."""
    just_finished: list[api.PollSummary]
    """The closed polls that the page shows.

    These are the pledges in which the owner has yet to do their part, and then the polls that have
    ended within the last week.
    """
    just_answered: list[MsgId]
    """The open polls that the owner answered a moment ago.

    If an answer can take several taps, as for dates or slots, the poll stays under "Waiting for
    you", so that it does not move away after the first.
    """

    def cards(self, *, are_waiting: bool) -> list[Card]:
        """Return the open cards under "Waiting for you", or the others."""

        def is_waiting(card: Card) -> bool:
            takes_taps = card.poll.id in self.just_answered and card.takes_further_taps
            return card.poll.is_waiting or takes_taps

        return [card for card in self.open_cards if is_waiting(card) == are_waiting]


async def show(visit: Visit) -> Answer:
    """Show what is next and what is open in a circle, and the sections of other apps."""
    version = await current_version(visit)
    try:
        circle = await circle_at(visit)
    except ApiError as error:
        return await _show_missing(visit, version, error)
    return await _show(visit, circle, version)


async def show_chosen(visit: Visit) -> Shown | None:
    """Return the page of the circle that stands for Home, if the owner has one."""
    version = await current_version(visit)
    circle = await asyncio.to_thread(chosen_circle, visit.peer)
    return await _show(visit, circle, version) if circle else None


async def watch_page(visit: Visit) -> JsonValue:
    """Return a version that changes with anything on the page of a circle, except its chat.

    The query ``circle`` names the circle. A watch must take any arguments, so an unknown or
    malformed id gives the general version instead of an error.
    """
    version = await current_version(visit)
    try:
        circle = await circle_at(replace(visit, path={"circle": visit.query.get("circle", "")}))
    except ApiError:
        return {"version": version}
    agenda = await read_agenda(visit, circle)
    parts = await circle_parts(visit, circle)
    return {"version": _page_version(version, agenda, parts, await others_of(visit, circle))}


def _page_version(version: str, agenda: Agenda, parts: list[Shown], others: list[Other]) -> str:
    """Combine the version of all circles and polls with what else an open page shows.

    The part with ``is_talk`` is the chat's row. It is left out.
    """
    versions = [part.data.get("version") for part in parts if not part.data.get("is_talk")]
    return digest_of([version, agenda.news, versions, [other.waiting for other in others]])


async def _show(visit: Visit, circle: Circle, version: str) -> Shown:
    peer = visit.peer
    agenda = await read_agenda(visit, circle)
    details = await asyncio.to_thread(results.circle_details, peer, circle)
    # This is false once the owner can no longer write there, as after leaving its group.
    is_open = await asyncio.to_thread(peer.circles.is_open, circle)
    is_member = is_open and details.role in ("steward", "member")
    polls = await asyncio.to_thread(_polls, peer, circle, visit.now * 1000, is_member=is_member)
    cards = [await with_unheard(peer, card, visit.now * 1000) for card in polls.open_cards]
    polls = replace(polls, open_cards=cards)
    # The founding message would otherwise count as unread in a private circle's chat.
    mark_read(peer, circle.minutes[0].statement)
    parts = await circle_parts(visit, circle)
    composer_places = ["circle", "private circle"] if circle.group else ["circle"]
    # There is only one member, or nothing to show: every field of ``polls`` is empty or false.
    is_new = details.remaining_count == 1 or not (agenda or any(astuple(polls)))
    data = {
        "version": version,
        "circle": circle,
        "details": details,
        "agenda": agenda,
        "polls": polls,
        # The wider and the smaller circles that are linked with this one by seats.
        "nesting": await asyncio.to_thread(nest, peer, [circle]),
        "parts": parts,
        # The owner has used a link or a poster, and waits to be let in.
        "pending": [wait for wait in peer.circles.pending() if wait.id == circle.id],
        "is_open": is_open,
        "is_member": is_member,
        # False once the owner has joined a continuation. The page then offers no actions.
        "is_current": not await asyncio.to_thread(stewardship.joined_continuation, peer, circle),
        "needs_first_step": is_member and is_new and not (details.moves or agenda.request_count),
        # A steward who has left is offered to hand the circle back to this person.
        "predecessor": _predecessor(circle),
        "composers": peer.composers(*composer_places),
    }
    people = [*people_in_details(details), *circle.members[:FACES_MAX], *faces_in(parts)]
    people += people_in([*polls.open, *polls.tasks, *polls.left, *polls.staying])
    people += people_in(polls.just_finished)
    if not visit.is_twin:
        # This also remembers the circle as the one that Home shows.
        others = await switcher(visit, circle)
        data |= {"others": others, "version": _page_version(version, agenda, parts, others)}
        data["invitation"] = peer.own_invitation(circle.id)
    return await shown_page(visit, "circle", data, people)


async def _show_missing(visit: Visit, version: str, error: ApiError) -> Answer:
    """Say how to get into a circle that cannot be read here.

    That is for an id whose message has not arrived, or cannot be decrypted. If the message can be
    read, it is no circle, and ``error`` is raised. The twin always gets ``error``.
    """
    peer = visit.peer
    circle_id = message_at(visit, "circle")
    stored = await asyncio.to_thread(peer.log.get, circle_id)
    # Encrypted content is a string.
    is_private = stored is not None and isinstance(content_of(stored), str)
    if visit.is_twin or (stored and not is_private) or peer.private.get(circle_id):
        raise error
    parts = await circle_parts(visit, None)
    # The owner has joined this circle, but its messages are gone. A block of its founder can cause
    # that.
    founder = (await asyncio.to_thread(peer.circles.awaited)).get(circle_id)
    data = {
        "version": version,
        "circle": None,
        "is_private": is_private,
        "blocked_founder": founder if founder and peer.relation(founder) == BLOCKS else None,
        "pending": [wait for wait in peer.circles.pending() if wait.id == circle_id],
        "parts": parts,
    }
    return await shown_page(visit, "missing", data, faces_in(parts), 404)


def _polls(peer: Peer, circle: Circle, now_ms: float, *, is_member: bool) -> Polls:
    """Return the polls of the page. Members get cards for the first ones, and others only rows.

    Somebody who waits to be admitted to a private circle gets none.
    """
    is_waiting = circle.group is not None and results.role_of(circle, peer.id) == "applicant"
    tallies = [] if is_waiting else queries.in_circle(peer, circle, now_ms)
    open_polls = queries.select(peer, tallies, "open", now_ms)
    all_tasks = queries.select(peer, tallies, "board", now_ms)
    street = [] if is_waiting else moves.in_street(peer, circle, now_ms, CLOSED_ROWS_MAX)
    closed = queries.select(peer, street, "closed", now_ms)
    unfinished = (board.NEEDED, board.TAKEN)
    tasks = [task for task in all_tasks if board.task_of(task, now_ms).status in unfinished]
    card_count = CARDS_MAX if is_member else 0
    task_card_count = TASK_CARDS_MAX if is_member else 0
    owed = [tally for tally in closed if queries.duty_of(peer, tally, now_ms) == queries.ACT]
    owed_ids = {tally.poll.key for tally in owed}
    just_finished = [
        tally
        for tally in closed
        if has_just_finished(tally, now_ms) and tally.poll.key not in owed_ids
    ]
    return Polls(
        just_finished=summaries(peer, [*owed[:ROWS_MAX], *just_finished[:CLOSED_ROWS_MAX]], now_ms),
        just_answered=[
            tally.poll.key
            for tally in open_polls[:card_count]
            if queries.is_just_answered(peer, tally, now_ms)
        ],
        open_cards=[card_of(peer, tally, now_ms) for tally in open_polls[:card_count]],
        open=summaries(peer, open_polls[card_count:][:ROWS_MAX], now_ms),
        task_cards=[card_of(peer, task, now_ms) for task in tasks[:task_card_count]],
        tasks=summaries(peer, tasks[task_card_count:][:ROWS_MAX], now_ms),
        has_closed=bool(closed),
        left=summaries(peer, moves.left_behind(peer, circle, now_ms) if is_member else (), now_ms),
        staying=summaries(peer, moves.staying(peer, circle, now_ms) if is_member else (), now_ms),
    )


def _predecessor(circle: Circle) -> FeedId | None:
    """Return who handed the circle to its steward, if they are still a member."""
    hand_over = stewardship.last_hand_over(circle)
    feed = hand_over.statement.author if hand_over else None
    return feed if feed in circle.remaining() else None
