"""Finds polls, and tells what each asks of the owner. Everything here is thread-safe."""

import asyncio
from bisect import bisect_right
from collections.abc import Collection, Iterable, Iterator, Sequence
from operator import attrgetter
from typing import Final

from msgspec.structs import replace

from lichen.appkit.own_circles import own_earlier_keys
from lichen.apps.circles import board, copies, current, repeats, rota, rules
from lichen.apps.circles.board import DAY_MS
from lichen.apps.circles.codes import Refusal
from lichen.apps.circles.content import (
    Poll,
    SignedAnswer,
    mark_of,
    read_poll_messages,
)
from lichen.apps.circles.current import poll_keys
from lichen.apps.circles.expiry import STALE_MS
from lichen.apps.circles.membership.stewardship import continued_circles, is_undone
from lichen.apps.circles.rules import MET, OPEN, Tally
from lichen.apps.circles.tallies import Versions, versions_of
from lichen.apps.circles.view import POLLS, contacts_of, folded, reused
from lichen.feed.message import FeedId, MsgId
from lichen.feed.refs import is_feed_id
from lichen.sdk import ApiError, Circle, Peer, check_message_id, is_request_among
from lichen.words import N_

HEAD_START_MS = 3 * DAY_MS
"""How much earlier a copy ends than the poll above it."""
JUST_ANSWERED_MS = 15 * 60_000
"""How long the row of dates or slots keeps its place on Home after an answer."""
LISTS = ("all", "waiting", "promises", "open", "closed", "board")
CURRENT_LISTS = ("waiting", "promises", "open")
"""The lists that never have an old poll."""

# The duties that a poll can give the owner
ANSWER = "answer"
CLOSE = "close"
PASS_DOWN = "pass-down"  # noqa: S105 (not a password)
TAKE_OVER = "take-over"
ACT = "act"

# The owner's answer counts in another circle; or it is given up, which the closer has to confirm
ELSEWHERE: Final = "elsewhere"
ELSEWHERE_PENDING: Final = "elsewhere-pending"


async def open_tally(peer: Peer, key: str) -> Tally:
    """Return the state of a poll after waiting for the newest messages. Raises ApiError."""
    await folded(peer)
    found = await asyncio.to_thread(tally_of, peer, check_message_id(key))
    if found is None:
        raise ApiError(
            "not-found",
            N_("There is no such question here."),
            N_("It may not have arrived yet, or be of a kind that Lichen cannot count."),
        )
    return found


def tally_of(peer: Peer, key: str) -> Tally | None:
    """Return the state of a poll, or of the one that has replaced it."""
    tally = _cached_tally(peer, MsgId(key))
    return _counted_once(peer, tally) if tally else None


def _cached_tally(peer: Peer, key: MsgId) -> Tally | None:
    return versions_of(peer, key).get(key)


def _counted_once(peer: Peer, tally: Tally) -> Tally:
    if not (twice := _counted_twice(peer, tally)):
        return tally
    once = rules.tally(tally.messages, tally.circle, twice)
    return replace(tally, count=once.count, latest=once.latest)


def _counted_twice(peer: Peer, tally: Tally) -> set[FeedId]:
    """Return who has answered an open poll, and is in a stored close that a seat has reported."""
    poll = tally.poll
    if not poll.counts_people or tally.state != OPEN:
        return set()
    read = peer.statements(POLLS).read
    reported = {each.report.close for each in tally.count.answers if each.report}
    found = set()
    origins = _origins(peer, poll) if reported else ()
    for key in {key for origin in origins for key in read(origin, poll_keys)}:
        if (copy := read(key, read_poll_messages)) and copy.poll.origin:
            closes = [each for each in copy.closes if each.statement.key in reported]
            marks = {mark for each in closes for mark in each.marks}
            listed = (each for each in copy.answers if mark_of(each.statement.key) in marks)
            found |= {each.author for each in listed if each.is_personal}
    return found & {each.author for each in tally.count.answers if each.is_personal}


def in_circle(peer: Peer, circle: Circle, now_ms: float) -> list[Tally]:
    """Return the polls of a circle, except those that are old."""
    return of_circle(peer, circle, current.keys_in(peer, [circle.id], now_ms))


def latest_old(peer: Peer, circle: Circle, now_ms: float, count: int) -> list[Tally]:
    """Return the newest of the polls that ``in_circle`` leaves out, except tasks."""
    return of_circle(peer, circle, current.latest_old(peer, circle.id, now_ms)[:count])


def similar_in(peer: Peer, circle: Circle, tally: Tally) -> list[Tally]:
    """Return the polls of a circle, however old, that may repeat a poll or be its original."""
    headings = peer.statements(POLLS).read(circle.id, repeats.read_headings)
    return of_circle(peer, circle, repeats.similar(tally, headings))


def of_circle(peer: Peer, circle: Circle, keys: Iterable[MsgId]) -> list[Tally]:
    """Count some polls, and return those of a circle."""
    return [each for each in tallies_of(peer, keys) if is_in(each, circle)]


def is_in(tally: Tally, circle: Circle) -> bool:
    """Return whether a present or former member has opened a poll in a circle."""
    return tally.poll.circle == circle.id and is_in_order(tally)


def concerning_owner(peer: Peer, now_ms: float) -> list[Tally]:
    """Return the polls of the owner's circles, groups and conversations, and answered ones.

    Those that are old are left out.
    """
    return reused(peer, _concerning_owner, now_ms // DAY_MS, now_ms)


def _concerning_owner(peer: Peer, now_ms: float) -> list[Tally]:
    found = tallies_of(peer, current.keys_in(peer, own_places(peer), now_ms))
    return [each for each in found if is_valid(peer, each)]


def own_places(peer: Peer) -> list[str]:
    """Return the ids under which the polls that concern the owner are filed."""
    groups = [info.id for info in peer.groups.all() if not info.is_left]
    return [*(each.id for each in peer.circles.joined()), *groups, peer.id]


def is_valid(peer: Peer, tally: Tally) -> bool:
    """Return whether a poll is in order, and not void."""
    return is_in_order(tally) and not is_void(peer, tally)


def is_void(peer: Peer, tally: Tally) -> bool:
    """Return whether a poll was still open when its circle, a continuation, was undone."""
    return tally.close is None and is_undone(peer, tally.circle)


def without_requests(peer: Peer, now_ms: float) -> list[Tally]:
    """Return the owner's polls, except those of strangers outside the owner's circles and groups.

    Anybody can name a circle as ``origin``, or list the owner as a member of their own circle.
    """
    return reused(peer, _without_requests, (contacts_of(peer), now_ms // DAY_MS), now_ms)


def _without_requests(peer: Peer, now_ms: float) -> list[Tally]:
    return [*wanted(peer, concerning_owner(peer, now_ms))]


def wanted(peer: Peer, tallies: Iterable[Tally]) -> Iterator[Tally]:
    """Return those of the owner's polls that are not requests."""
    places = {each.id for each in peer.circles.joined()}
    groups = {info.id for info in peer.groups.all() if not info.is_left}
    known = peer.known()

    def is_wanted(tally: Tally) -> bool:
        poll = tally.poll
        readers = tally.poll.statement.readers
        is_own_place = poll.circle in places or readers in groups
        if is_own_place or poll.asker in known or own_answer(tally, peer.id):
            return True
        return bool(readers) and not is_request_among(peer, poll.asker, readers.split())

    return filter(is_wanted, tallies)


def copies_of(peer: Peer, poll: Poll) -> list[Tally]:
    """Return the top poll and the copies that stewards have passed down, as far as known."""
    origins = _origins(peer, poll)
    keys = (key for origin in origins for key in peer.statements(POLLS).read(origin, poll_keys))
    return [
        each
        for each in tallies_of(peer, keys)
        if each.circle is not None
        and _is_alike(each.poll, poll)
        and each.replaced_by is None
        and (each.poll.key in origins or (each.poll.origin in origins and _is_passed(each)))
    ]


def _origins(peer: Peer, poll: Poll) -> Collection[MsgId]:
    """Return the ids by which copies name the top poll: those of all its versions."""
    origin = poll.origin or poll.key
    top = _cached_tally(peer, origin)
    return top.versions if top else (origin,)


def above(peer: Peer, copy: Tally) -> Tally | None:
    """Return the poll to which the totals of a copy are reported, if it is stored here."""
    found = copies_of(peer, copy.poll) if copy.poll.origin else []
    if not any(each.poll.key == copy.poll.key for each in found):
        return None
    return next((each for each in found if _is_passed_from(each, copy.poll)), None)


def asked_again(peer: Peer, tally: Tally) -> MsgId | None:
    """Return what repeats an open poll in a deputy's continuation of its circle."""
    if tally.circle is None or tally.state != OPEN or tally.poll.kind.traits.is_on_board:
        return None
    if not peer.circles.is_continued(tally.circle):
        return None
    circles = peer.circles.community(tally.circle).after(tally.circle)
    later = (each for new in circles for each in similar_in(peer, new, tally))
    found = repeats.repetition(tally, later)
    return found.poll.key if found else None


def originals(peer: Peer, tally: Tally) -> list[Tally]:
    """Return the poll that a poll repeats, and then the one which that repeats in turn."""
    found = [tally]
    while (circle := found[-1].circle) and (key := repeats.original_key(found[-1])):
        old = tally_of(peer, key)
        if old is None or old.circle is None or old.circle.group != circle.group:
            break
        # Whether the continuation holds does not matter: an undone one must not decide again.
        continued = {earlier.id for earlier in continued_circles(peer, circle)}
        if old.poll.kind != tally.poll.kind or old.circle.id not in continued:
            break
        found.append(old)
    return found[1:]


def is_closed_before(peer: Peer, tally: Tally) -> bool:
    """Return whether an open poll repeats one that has got a verdict since."""
    return tally.state == OPEN and any(each.verdict for each in originals(peer, tally))


def is_in_order(tally: Tally) -> bool:
    """Return whether a poll is outside circles, or its asker is or was a member of its circle."""
    if tally.poll.circle is None:
        return True
    return tally.circle is not None and tally.poll.asker in tally.circle.ever_members


def electors(tally: Tally) -> Sequence[FeedId]:
    """Return the members of a poll's circle or conversation; empty for any other poll."""
    if tally.electorate is not None:
        return tally.electorate.members
    return [each for each in tally.poll.statement.readers.split() if is_feed_id(each)]


# The owner


def own_answer(tally: Tally, own: FeedId, guest: str = "") -> SignedAnswer | None:
    """Return the owner's latest answer, which may be a withdrawal."""
    mine = (each for each in reversed(tally.messages.answers) if each.author == own)
    return next((each for each in mine if each.guest.casefold() == guest.casefold()), None)


def is_just_answered(peer: Peer, tally: Tally, now_ms: float) -> bool:
    """Return whether an undecided poll waited for the owner's answer until a moment ago."""
    poll = tally.poll
    if poll.kind.traits.is_on_board or not (poll.circle or poll.statement.readers):
        return False  # these wait for nobody
    if tally.withdrawal or tally.verdict:
        return False
    answer = own_answer(tally, peer.id)
    is_recent = answer is not None and now_ms - board.time_of(answer.statement) < JUST_ANSWERED_MS
    return is_recent and not asked_again(peer, tally)


def why_not_answer(tally: Tally, own: FeedId, now_ms: float) -> Refusal | None:
    """Return why the owner cannot answer, or None.

    A pledge can be joined at any time, and a shift that was given up can be taken until it begins.
    """
    poll = tally.poll
    circle = tally.circle
    if tally.withdrawal is not None:
        return "withdrawn"
    if poll.circle is not None and circle is None:
        return "no-circle"
    if circle is not None and not (own in circle.members and circle.has_joined(own)):
        return "not-a-member"
    if circle is None and electors(tally) and own not in electors(tally):
        return "not-a-member"  # of a conversation whose ``recps`` omit this reader
    if circle is not None and poll.counts_people and own in circle.seats:
        return "delegate"
    if poll.kind.traits.can_join_late and tally.state != rules.INVALID:
        return None
    if tally.state != OPEN:
        return "closed"
    return "late" if is_overdue(poll, now_ms) and not _freed_shifts(tally, now_ms) else None


def answered_elsewhere(peer: Peer, tally: Tally) -> Refusal | None:
    """Return the refusal that the owner's answer to another copy causes, if it may count there."""
    poll = tally.poll
    own = peer.id
    for other in copies_of(peer, poll) if poll.origin or poll.counts_people else ():
        if other.poll.circle == poll.circle or other.circle is None or is_void(peer, other):
            continue
        earlier = own_earlier_keys(peer, [tally.circle, other.circle])
        if any(copies.may_count(other, feed) for feed in earlier):
            return ELSEWHERE
        if copies.may_count(other, own):
            is_meant = copies.is_counted(other, own) and other.circle.has_joined(own)
            return ELSEWHERE if is_meant or other.close else ELSEWHERE_PENDING
    return None


def to_withdraw(peer: Peer, tally: Tally) -> MsgId | None:
    """Return another open copy of a poll, in which the owner must withdraw to answer this one."""
    poll = tally.poll
    for other in copies_of(peer, poll) if poll.origin or poll.counts_people else ():
        is_other = other.poll.circle != poll.circle and not is_void(peer, other)
        if is_other and other.state == OPEN and copies.is_counted(other, peer.id):
            return other.poll.key
    return None


def is_overdue(poll: Poll, now_ms: float) -> bool:
    """Return whether the deadline of a poll has passed."""
    return poll.deadline_ms is not None and poll.deadline_ms < now_ms


def is_open(tally: Tally, now_ms: float) -> bool:
    """Return whether a poll still needs answers or a close."""
    poll = tally.poll
    if tally.state != OPEN or poll.kind.traits.is_on_board or tally.withdrawal:
        return False
    if poll.kind.traits.closer is None:
        return not is_overdue(poll, now_ms)
    return poll.circle is not None or not is_overdue(poll, now_ms - STALE_MS)


def acting(tally: Tally) -> list[SignedAnswer]:
    """Return the answers that take part in a pledge at the step that is met, or would be so far."""
    verdict = tally.verdict or (tally.count.verdict if tally.state == OPEN else None)
    if verdict is None or verdict.name != MET or not verdict.choices or tally.withdrawal:
        return []
    count = tally.latest if tally.verdict else tally.count
    return rules.pledgers(count.answers, verdict.choices[0])


def passes_to(peer: Peer, tally: Tally, now_ms: float) -> Circle | None:
    """Return the circle to which the owner still has to pass a poll down."""
    poll = tally.poll
    parent = tally.circle
    if not poll.counts_people or parent is None or not is_open(tally, now_ms):
        return None
    child = peer.circles.get(parent.seats.get(peer.id, ""))
    if child is None or child.steward != peer.id or bool(child.group) != bool(parent.group):
        return None
    if is_undone(peer, child):
        return None
    is_passed = any(each.poll.circle == child.id for each in copies_of(peer, poll))
    return None if is_passed or is_overdue(poll, now_ms + HEAD_START_MS) else child


def duty_of(peer: Peer, tally: Tally, now_ms: float) -> str | None:
    """Return the owner's duty in a poll, such as ``ANSWER``, or None."""
    poll = tally.poll
    own = peer.id
    if tally.withdrawal is not None or (poll.origin is None and asked_again(peer, tally)):
        return None
    if is_void(peer, tally) or is_closed_before(peer, tally):
        return None
    if tally.is_stranded and tally.circle and tally.circle.steward == own != poll.asker:
        return TAKE_OVER
    if poll.kind.traits.is_on_board:
        return ACT if own in board.task_of(tally, now_ms).lapses_ms else None
    if tally.verdict is not None:
        return ACT if any(e.author == own and not e.is_done for e in acting(tally)) else None
    if not is_open(tally, now_ms):
        return None
    if is_overdue(poll, now_ms):
        return CLOSE if tally.closer == own else None
    if passes_to(peer, tally, now_ms):
        return PASS_DOWN
    is_asked = bool(poll.circle or poll.statement.readers)
    is_full = poll.kind.traits.has_slots and not open_slots(tally, now_ms)
    if is_asked and not is_full and why_not_answer(tally, own, now_ms) is None:
        last = _last_of(tally, own)
        is_answered = last is not None and not tally.is_omitted(last) and not last.unseen
        if not (is_answered or answered_elsewhere(peer, tally) or asked_again(peer, tally)):
            return ANSWER
    return None


def _last_of(tally: Tally, feed: FeedId) -> SignedAnswer | None:
    """Return a person's last answer, also one for a guest. Answers are sorted by author."""
    answers = tally.messages.answers
    end = bisect_right(answers, feed, key=attrgetter("author"))
    return answers[end - 1] if end and answers[end - 1].author == feed else None


def free_places(tally: Tally) -> list[int]:
    """Return how many people each slot of a sign-up still needs."""
    pairs = zip(tally.poll.numbers, tally.latest.totals, strict=True)
    return [max(0, needed - total) for needed, total in pairs]


def open_slots(tally: Tally, now_ms: float) -> set[int]:
    """Return the slots of a sign-up that need somebody, and are neither locked nor late."""
    return _unfilled(tally, now_ms) - late_slots(tally, now_ms)


def late_slots(tally: Tally, now_ms: float) -> set[int]:
    """Return the other shifts of a rota that takes answers after its deadline for freed ones."""
    freed = _freed_shifts(tally, now_ms) if is_overdue(tally.poll, now_ms) else set()
    return {*range(len(tally.poll.options))} - freed if freed else set()


def _unfilled(tally: Tally, now_ms: float) -> set[int]:
    free = {slot for slot, places in enumerate(free_places(tally)) if places}
    return free - rota.begun(tally.poll, now_ms)


def _freed_shifts(tally: Tally, now_ms: float) -> set[int]:
    """Return the shifts that somebody has given up, and that need somebody."""
    unfilled = _unfilled(tally, now_ms) if tally.poll.starts else set()
    releases = rota.releases(tally) if unfilled else ()
    return {slot for _cause, slots in releases for slot in slots & unfilled}


def select(peer: Peer, tallies: Iterable[Tally], which: str, now_ms: float) -> list[Tally]:
    """Filter and sort polls for the list ``which``, one of ``LISTS``."""
    found = sorted(tallies, key=newest_first)
    match which:
        case "waiting":
            found = [each for each in found if duty_of(peer, each, now_ms) not in (None, ACT)]
            found.sort(key=lambda each: each.poll.deadline_ms or float("inf"))
        case "promises":
            found = [each for each in found if _is_promise(peer, each, now_ms)]
        case "open" | "closed":
            asked = [each for each in found if not each.is_on_board]
            found = [each for each in asked if is_open(each, now_ms) == (which == "open")]
        case "board":
            found = [each for each in found if each.is_on_board]
            found.sort(key=lambda each: board.task_of(each, now_ms).rank())
    return found


def newest_first(tally: Tally) -> float:
    """Return the key that sorts polls by the time of asking."""
    return -board.time_of(tally.poll.statement)


def _is_promise(peer: Peer, tally: Tally, now_ms: float) -> bool:
    poll = tally.poll
    if not poll.kind.traits.is_promise or tally.withdrawal:
        return False
    if poll.starts:
        return rota.next_shift(tally, peer.id, now_ms) is not None
    if poll.kind.traits.is_on_board or tally.verdict is not None:
        return duty_of(peer, tally, now_ms) == ACT
    is_stale = is_overdue(poll, now_ms - STALE_MS) or tally.state == rules.INVALID
    answers = tally.latest.answers
    return not is_stale and any(e.author == peer.id and e.vote and e.vote.choices for e in answers)


def tallies_of(peer: Peer, keys: Iterable[MsgId]) -> list[Tally]:
    """Return what some ids stand for, each poll once."""
    read: Versions = {}
    found = {}
    for key in keys:
        if key not in read:
            read |= versions_of(peer, key)
        if tally := read.get(key):
            found[tally.poll.key] = tally
    return [_counted_once(peer, each) for each in found.values()]


def has_been_steward(tally: Tally, feed: FeedId) -> bool:
    """Return whether somebody is or was the steward of a poll's circle."""
    minutes = tally.circle.minutes if tally.circle else ()
    return any(entry.state.steward == feed for entry in minutes)


def _is_passed(copy: Tally) -> bool:
    return has_been_steward(copy, copy.poll.asker)


def _is_passed_from(parent: Tally, copy: Poll) -> bool:
    """Return whether the asker of a copy has held its circle's seat in that of a poll."""
    circle = parent.circle
    if circle is None or not parent.poll.counts_people:
        return False
    if copy.asker != circle.founder and copy.asker not in circle.requests:
        return False  # anybody can found a circle that lists a seat, and put a copy into it
    return any(entry.state.seats.get(copy.asker) == copy.circle for entry in circle.minutes)


def _is_alike(one: Poll, other: Poll) -> bool:
    def basis(poll: Poll) -> object:
        is_private = bool(poll.statement.readers)
        return poll.kind, poll.title, poll.options, poll.unit, is_private

    return basis(one) == basis(other)
