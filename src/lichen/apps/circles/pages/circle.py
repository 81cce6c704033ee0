"""The page of a circle, and its minutes."""

import asyncio

import msgspec
from msgspec.structs import astuple, replace

from lichen.apps.circles import api, board, lists, minutes, queries
from lichen.apps.circles.expiry import has_just_finished
from lichen.apps.circles.hierarchy import nest
from lichen.apps.circles.membership import access, results, stewardship
from lichen.apps.circles.pages.agenda import Agenda, read_agenda
from lichen.apps.circles.pages.frame import begin, circle_at, people_in, shown
from lichen.apps.circles.pages.members import by_name
from lichen.apps.circles.pages.overview import FACES_MAX, summaries
from lichen.apps.circles.pages.switcher import Other, chosen_circle, others_of, switcher
from lichen.apps.circles.polls import moves
from lichen.apps.circles.polls.cards import Card, card_of, with_unheard
from lichen.apps.circles.read_marks import mark_read
from lichen.apps.circles.view import folded
from lichen.apps.circles.wording import Wording
from lichen.feed.message import FeedId, MsgId
from lichen.sdk import BLOCKS, ApiError, Circle, JsonValue, Peer, content_of
from lichen.sdk.web import (
    Answer,
    Download,
    Shown,
    Visit,
    circle_parts,
    digest_of,
    faces_in,
    message_at,
    query_number,
)

CARDS_MAX = 10
TASK_CARDS_MAX = 3
ROWS_MAX = 20
"""The open polls, and the tasks, that are listed after their cards."""
CLOSED_ROWS_MAX = 5
TWIN_ROWS_MAX = {"open": 30, "closed": 5, board.NEEDED: 20, board.TAKEN: 20, board.FADED: 10}


class Polls(msgspec.Struct, frozen=True):
    """The polls on a circle's page. ``left`` and ``staying`` are in those that it continues."""

    open_cards: list[Card]
    open: list[api.PollSummary]
    task_cards: list[Card]
    tasks: list[api.PollSummary]
    closed: list[api.PollSummary]
    left: list[api.PollSummary]
    staying: list[api.PollSummary]
    just_finished: list[api.PollSummary]
    """The closed polls that the page shows. Only its JSON form has ``closed``."""
    just_answered: list[MsgId]
    """The open polls that keep their place among the waiting ones if they take further taps."""

    def cards(self, *, are_waiting: bool) -> list[Card]:
        """Return the open cards under "Waiting for you", or the others."""

        def is_waiting(card: Card) -> bool:
            takes_taps = card.poll.id in self.just_answered and card.takes_further_taps
            return card.poll.is_waiting or takes_taps

        return [card for card in self.open_cards if is_waiting(card) == are_waiting]


async def show(visit: Visit) -> Answer:
    """Show what is next and what is open in a circle, and the sections of other apps."""
    version = await begin(visit)
    try:
        circle = await circle_at(visit)
    except ApiError as error:
        return await _show_missing(visit, version, error)
    return await _show(visit, circle, version)


async def show_chosen(visit: Visit) -> Shown | None:
    """Return the page of the circle that stands for Home, if the owner has one."""
    version = await begin(visit)
    circle = await asyncio.to_thread(chosen_circle, visit.peer)
    return await _show(visit, circle, version) if circle else None


async def watch_page(visit: Visit) -> JsonValue:
    """Return a version that changes with anything on the page of a circle, except its chat."""
    version = await begin(visit)
    try:
        circle = await circle_at(replace(visit, path={"circle": visit.query.get("circle", "")}))
    except ApiError:
        return {"version": version}
    agenda = await read_agenda(visit, circle)
    parts = await circle_parts(visit, circle)
    return {"version": _page_version(version, agenda, parts, await others_of(visit, circle))}


def _page_version(version: str, agenda: Agenda, parts: list[Shown], others: list[Other]) -> str:
    versions = [each.data.get("version") for each in parts if not each.data.get("is_talk")]
    return digest_of([version, agenda.news, versions, [each.waiting for each in others]])


async def _show(visit: Visit, circle: Circle, version: str) -> Shown:
    peer = visit.peer
    agenda = await read_agenda(visit, circle)
    details = await asyncio.to_thread(results.circle_details, peer, circle)
    is_open = await asyncio.to_thread(peer.circles.is_open, circle)
    is_member = is_open and details.role in ("steward", "member")
    polls = await asyncio.to_thread(_polls, peer, circle, visit.now * 1000, is_member=is_member)
    cards = [await with_unheard(peer, each, visit.now * 1000) for each in polls.open_cards]
    polls = replace(polls, open_cards=cards)
    mark_read(peer, circle.minutes[0].statement)
    parts = await circle_parts(visit, circle)
    places = ["circle", "private circle"] if circle.group else ["circle"]
    is_new = details.remaining_count == 1 or not (agenda or any(astuple(polls)))
    data = {
        "version": version,
        "circle": circle,
        "details": details,
        "agenda": agenda,
        "polls": polls,
        "nesting": await asyncio.to_thread(nest, peer, [circle]),
        "parts": parts,
        "pending": [each for each in peer.circles.pending() if each.id == circle.id],
        "is_open": is_open,
        "is_member": is_member,
        "is_current": not await asyncio.to_thread(stewardship.followed, peer, circle),
        "needs_first_step": is_member and is_new and not (details.moves or agenda.request_count),
        "predecessor": _predecessor(circle),
        "composers": peer.composers(*places),
    }
    people = [*_named(details), *circle.members[:FACES_MAX], *faces_in(parts)]
    people += people_in([*polls.open, *polls.tasks, *polls.closed, *polls.left, *polls.staying])
    people += people_in(polls.just_finished)
    if visit.is_twin:
        listed = await asyncio.to_thread(_lists, peer, circle, visit.now * 1000)
        data |= {"lists": listed, "is_invited": "invited" in visit.query}
        people += people_in(poll for each in listed.values() for poll in each)
    else:
        others = await switcher(visit, circle)
        data |= {"others": others, "version": _page_version(version, agenda, parts, others)}
        data["invitation"] = peer.own_invitation(circle.id)
    return await shown(visit, "circle", data, people)


async def _show_missing(visit: Visit, version: str, error: ApiError) -> Answer:
    """Say how to get into a circle that cannot be read here. Raises ``error`` if it is none."""
    peer = visit.peer
    key = message_at(visit, "circle")
    stored = await asyncio.to_thread(peer.log.get, key)
    is_private = stored is not None and isinstance(content_of(stored), str)
    if visit.is_twin or (stored and not is_private) or peer.private.get(key):
        raise error
    parts = await circle_parts(visit, None)
    founder = (await asyncio.to_thread(peer.circles.awaited)).get(key)
    data = {
        "version": version,
        "circle": None,
        "is_private": is_private,
        "blocked_founder": founder if founder and peer.relation(founder) == BLOCKS else None,
        "pending": [each for each in peer.circles.pending() if each.id == key],
        "parts": parts,
    }
    return await shown(visit, "missing", data, faces_in(parts), 404)


async def show_minutes(visit: Visit) -> Answer:
    """Show the requests to join, the members, and a page of changes and decisions."""
    peer = visit.peer
    version = await begin(visit)
    circle = await circle_at(visit)
    details = await asyncio.to_thread(results.circle_details, peer, circle)
    before = query_number(visit, "before")
    start, rows = await asyncio.to_thread(minutes.page_of, peer, circle, before, visit.now * 1000)
    is_steward = circle.steward == peer.id
    readers = await asyncio.to_thread(access.outside_readers, peer, circle)
    listed = {*details.invited, *(each.feed for each in details.applicants)}
    members = await by_name(peer, circle.remaining())
    members.sort(key=lambda feed: (feed != circle.steward, feed != circle.deputy))
    community = await asyncio.to_thread(peer.circles.community, circle)
    data = {
        "version": version,
        "details": details,
        "members": members,
        "later_members": community.latest.remaining() if community.after(circle) else [],
        "asked_names": {} if visit.is_twin else circle.names,
        "rows": rows,
        "earlier": start,
        "is_steward": is_steward,
        "has_sites": bool(circle.sites()),
        "has_invited": "invited" in visit.query,
        "other_readers": [feed for feed in readers if feed not in listed],
        "keyless": [feed for feed in details.invited if circle.group and feed not in readers],
        "removable": await asyncio.to_thread(_removable, peer, circle) if is_steward else [],
    }
    people = [*_named(details), *members, *listed, *readers, *_authors(rows)]
    return await shown(visit, "minutes", data, people)


async def download_minutes(visit: Visit) -> Answer:
    """Send the minutes as CSV. A file is passed on, so it lacks the owner's private names."""
    peer = visit.peer
    now_ms = visit.now * 1000
    circle = await circle_at(visit)
    await folded(peer)
    rows = await asyncio.to_thread(minutes.rows_of, peer, circle, now_ms)
    faces = await peer.faces(_authors(rows))
    given = await asyncio.to_thread(peer.circles.names_in, circle)

    def name(feed: FeedId) -> str:
        public = faces[feed].public_name if feed in faces else None
        return given.get(feed) or public or f"{feed[:9]}…"

    wording = Wording(visit.words, name)
    lines = minutes.encode_csv(rows, visit.words, wording, now_ms)
    return Download((line.encode() for line in lines), "text/csv; charset=utf-8", "minutes.csv")


def _polls(peer: Peer, circle: Circle, now_ms: float, *, is_member: bool) -> Polls:
    """Return the polls of the page. Members get cards, visitors rows, and invited people wait."""
    is_waiting = circle.group is not None and results.role_of(circle, peer.id) == "applicant"
    tallies = [] if is_waiting else queries.in_circle(peer, circle, now_ms)
    asked, tasks = (queries.select(peer, tallies, which, now_ms) for which in ("open", "board"))
    street = [] if is_waiting else moves.in_street(peer, circle, now_ms, CLOSED_ROWS_MAX)
    closed = queries.select(peer, street, "closed", now_ms)
    tasks = [e for e in tasks if board.task_of(e, now_ms).status in (board.NEEDED, board.TAKEN)]
    cards, task_cards = (CARDS_MAX, TASK_CARDS_MAX) if is_member else (0, 0)
    just_finished = [each for each in closed if has_just_finished(each, now_ms)]
    return Polls(
        just_finished=summaries(peer, just_finished[:CLOSED_ROWS_MAX], now_ms),
        just_answered=[
            each.poll.key for each in asked[:cards] if queries.is_just_answered(peer, each, now_ms)
        ],
        open_cards=[card_of(peer, each, now_ms) for each in asked[:cards]],
        open=summaries(peer, asked[cards:][:ROWS_MAX], now_ms),
        task_cards=[card_of(peer, each, now_ms) for each in tasks[:task_cards]],
        tasks=summaries(peer, tasks[task_cards:][:ROWS_MAX], now_ms),
        closed=summaries(peer, closed[:CLOSED_ROWS_MAX], now_ms),
        left=summaries(peer, moves.left_behind(peer, circle, now_ms) if is_member else (), now_ms),
        staying=summaries(peer, moves.staying(peer, circle, now_ms) if is_member else (), now_ms),
    )


def _lists(peer: Peer, circle: Circle, now_ms: float) -> dict[str, list[api.PollSummary]]:
    """Return the polls of the twin, with those to ask again of a continued circle as ``left``."""
    found = {
        which: lists.page(lists.in_circle(peer, circle, which, now_ms), 0, TWIN_ROWS_MAX[which])
        for which in ("open", "closed")
    }
    for each in lists.in_circle(peer, circle, "board", now_ms):
        found.setdefault(board.task_of(each, now_ms).status, []).append(each)
    listed = {name: found.get(name, [])[:most] for name, most in TWIN_ROWS_MAX.items()}
    if circle.continues is not None:
        listed["left"] = moves.left_behind(peer, circle, now_ms)
    return {name: summaries(peer, each, now_ms) for name, each in listed.items()}


def _removable(peer: Peer, circle: Circle) -> list[FeedId]:
    """Return who is not a member, but can be removed for good."""
    return [] if access.removal_obstacle(peer, circle) else access.other_readers(peer, circle)


def _predecessor(circle: Circle) -> FeedId | None:
    """Return who handed the circle to its steward, if they are still a member."""
    handed = stewardship.last_hand_over(circle)
    feed = handed.statement.author if handed else None
    return feed if feed in circle.remaining() else None


def _named(details: api.CircleDetails) -> list[FeedId]:
    people = [details.steward, *(each.feed for each in details.applicants)]
    people += [feed for note in details.notes for feed in note.people]
    people += [feed for seat in details.seats for feed in seat.delegates]
    people += [details.deputy] if details.deputy else []
    return people + [each.new.steward for each in details.moves]


def _authors(rows: list[api.MinutesRow]) -> list[FeedId]:
    return [feed for row in rows for feed in (row.author, *row.people)]
