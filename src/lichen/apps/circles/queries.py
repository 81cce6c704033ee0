"""Finds polls, and tells what each asks of the owner. Everything here is thread-safe.

The pages, methods, duties and news of the app get their polls here, each as a ``Tally``: its state
and count, from the cache in ``tallies.py``. This module adds what depends on the owner (the person
who uses this peer), on the clock, or on other polls. It publishes nothing.

    close          the message that ends a poll and lists the counted answers
    old            finished for about a month; see ``expiry.py``
    readers        empty for a public poll, else its private group or the people of its conversation
    steward        the member who writes a circle's *minutes*, its record of members
    seat           a circle's place in a wider circle, held by one or two *delegates*
    copy           a wider circle's poll, passed down to a seated circle if it *counts people*.
                   Its ``origin`` is the *top* poll, and a delegate *reports* its totals upwards
    continuation   a new circle that carries on an earlier one, usually started by the steward's
                   deputy. It *repeats* open polls, and is *undone* if the old steward removes
                   the deputy for good
    board          the list of a circle's tasks
    rota           a sign-up whose slots are shifts, which *lock* when they begin

Anybody can publish a poll that names any circle or origin, so such claims are checked here.
"""

import asyncio
from bisect import bisect_right
from collections.abc import Collection, Iterable, Iterator, Sequence
from operator import attrgetter
from typing import Final

from msgspec.structs import replace

from lichen.appkit.own_circles import own_earlier_keys
from lichen.apps.circles import board, copies, current, repeats, rota, rules
from lichen.apps.circles.codes import Refusal
from lichen.apps.circles.content import (
    DAY_MS,
    Poll,
    SignedAnswer,
    mark_of,
    read_poll_messages,
    time_of,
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
"""How much earlier a copy ends than the poll above it, to leave time to close and report it."""
JUST_ANSWERED_MS = 15 * 60_000
"""How long a poll keeps its place among the waiting ones after the owner has answered it."""
LISTS = ("all", "waiting", "promises", "open", "closed", "board")
CURRENT_LISTS = ("waiting", "promises", "open")
"""The lists that never have an old poll."""

# The duties that a poll can give the owner
ANSWER = "answer"
CLOSE = "close"
PASS_DOWN = "pass-down"  # noqa: S105 (not a password)
TAKE_OVER = "take-over"
"""As steward, take over a poll whose asker would close it, but has left."""
ACT = "act"
"""Do a task that the owner has taken, or their part of a pledge that was met."""
ELSEWHERE: Final = "elsewhere"
"""The owner's answer counts in another circle's copy of the poll, or may."""
ELSEWHERE_PENDING: Final = "elsewhere-pending"
"""The owner has given up that answer, but whoever closes that copy has yet to confirm it."""


async def open_tally(peer: Peer, key: str) -> Tally:
    """Return the state of a poll after waiting for the newest messages. Raises ApiError."""
    await folded(peer)
    tally = await asyncio.to_thread(tally_of, peer, check_message_id(key))
    if tally is None:
        raise ApiError(
            "not-found",
            N_("There is no such question here."),
            N_("It may not have arrived yet, or be of a kind that Lichen cannot count."),
        )
    return tally


def tally_of(peer: Peer, key: str) -> Tally | None:
    """Return the state of a poll, or of the one that has replaced it; None if it cannot be read."""
    tally = _cached_tally(peer, MsgId(key))
    return _without_double_votes(peer, tally) if tally else None


def _cached_tally(peer: Peer, key: MsgId) -> Tally | None:
    return versions_of(peer, key).get(key)


def _without_double_votes(peer: Peer, tally: Tally) -> Tally:
    """Return a tally without the direct answers of those who also count in a seat's totals."""
    if not (double_voters := _double_voters(peer, tally)):
        return tally
    recounted = rules.tally(tally.messages, tally.circle, double_voters)
    # Only the counts are taken over. The recount lacks the fields that ``corrections.py`` and
    # ``versions.py`` add afterwards, such as ``withdrawal`` and ``versions``.
    return replace(tally, count=recounted.count, latest=recounted.latest)


def _double_voters(peer: Peer, tally: Tally) -> set[FeedId]:
    """Return who counts twice in an open poll: directly, and in the totals that a seat reported.

    A report gives totals and the id of the copy's close, but no names. So a double vote is found
    only if this peer also stores that close and the answers that it lists.
    """
    poll = tally.poll
    if not poll.counts_people or tally.state != OPEN:
        return set()
    read = peer.statements(POLLS).read
    reported_close_ids = {answer.report.close for answer in tally.count.answers if answer.report}
    in_reports = set()
    origins = _origins(peer, poll) if reported_close_ids else ()
    for key in {key for origin in origins for key in read(origin, poll_keys)}:
        if (copy := read(key, read_poll_messages)) and copy.poll.origin:
            closes = [close for close in copy.closes if close.statement.key in reported_close_ids]
            marks = {mark for close in closes for mark in close.marks}
            listed = (answer for answer in copy.answers if mark_of(answer.statement.key) in marks)
            in_reports |= {answer.author for answer in listed if answer.is_personal}
    return in_reports & {answer.author for answer in tally.count.answers if answer.is_personal}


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
    """Return the tallies of those polls among ``keys`` that belong to a circle."""
    return [tally for tally in tallies_of(peer, keys) if is_in(tally, circle)]


def is_in(tally: Tally, circle: Circle) -> bool:
    """Return whether a present or former member has opened a poll in a circle."""
    return tally.poll.circle == circle.id and is_in_order(tally)


def concerning_owner(peer: Peer, now_ms: float) -> list[Tally]:
    """Return the polls of the owner's circles, groups and conversations, and answered ones.

    Those that the owner has asked are included, and old ones are left out. The result is reused
    until the day, a poll, a circle or a group changes.
    """
    return reused(peer, _concerning_owner, now_ms // DAY_MS, now_ms)


def _concerning_owner(peer: Peer, now_ms: float) -> list[Tally]:
    tallies = tallies_of(peer, current.keys_in(peer, own_places(peer), now_ms))
    return [tally for tally in tallies if is_valid(peer, tally)]


def own_places(peer: Peer) -> list[str]:
    """Return the ids under which the polls that concern the owner are filed."""
    groups = [info.id for info in peer.groups.all() if not info.is_left]
    return [*(circle.id for circle in peer.circles.joined()), *groups, peer.id]


def is_valid(peer: Peer, tally: Tally) -> bool:
    """Return whether a poll's asker may ask in its circle, and the poll is not void."""
    return is_in_order(tally) and not is_void(peer, tally)


def is_void(peer: Peer, tally: Tally) -> bool:
    """Return whether a poll was still open when its circle, a continuation, was undone."""
    return tally.close is None and is_undone(peer, tally.circle)


def without_requests(peer: Peer, now_ms: float) -> list[Tally]:
    """Return the owner's polls, except the *requests*: those that strangers have sent unasked.

    Concerning the owner is not enough: anybody can name the owner's circle as ``origin``, or list
    the owner as a member of their own circle.
    """
    return reused(peer, _without_requests, (contacts_of(peer), now_ms // DAY_MS), now_ms)


def _without_requests(peer: Peer, now_ms: float) -> list[Tally]:
    return [*filter_out_requests(peer, concerning_owner(peer, now_ms))]


def filter_out_requests(peer: Peer, tallies: Iterable[Tally]) -> Iterator[Tally]:
    """Return those of the owner's polls that are not requests.

    A poll is wanted in a circle or group that the owner has joined, from somebody whom the owner
    knows, once the owner has answered it, or in a conversation to which the owner has written.
    """
    circle_ids = {circle.id for circle in peer.circles.joined()}
    group_ids = {info.id for info in peer.groups.all() if not info.is_left}
    known_people = peer.known()

    def is_wanted(tally: Tally) -> bool:
        poll = tally.poll
        readers = tally.poll.statement.readers
        is_own_place = poll.circle in circle_ids or readers in group_ids
        if is_own_place or poll.asker in known_people or own_answer(tally, peer.id):
            return True
        return bool(readers) and not is_request_among(peer, poll.asker, readers.split())

    return filter(is_wanted, tallies)


def copies_of(peer: Peer, poll: Poll) -> list[Tally]:
    """Return the top poll and the copies that stewards have passed down, as far as known.

    ``poll`` can be any of them. A poll that only names the same origin is left out: a copy must ask
    the same, and its asker must be or have been the steward of its circle.
    """
    origins = _origins(peer, poll)
    keys = (key for origin in origins for key in peer.statements(POLLS).read(origin, poll_keys))

    def is_top_or_copy(tally: Tally) -> bool:
        if tally.circle is None or not _is_alike(tally.poll, poll) or tally.replaced_by is not None:
            return False
        if tally.poll.key in origins:
            return True
        return tally.poll.origin in origins and _is_asked_by_steward(tally)

    return [tally for tally in tallies_of(peer, keys) if is_top_or_copy(tally)]


def _origins(peer: Peer, poll: Poll) -> Collection[MsgId]:
    """Return the ids by which copies name the top poll: those of all its versions."""
    origin = poll.origin or poll.key
    top = _cached_tally(peer, origin)
    return top.versions if top else (origin,)


def parent_poll(peer: Peer, copy: Tally) -> Tally | None:
    """Return the poll to which the totals of a copy are reported, if it is stored here.

    With several levels of circles, that is another copy. None also if ``copy`` is no genuine copy.
    """
    related = copies_of(peer, copy.poll) if copy.poll.origin else []
    if not any(tally.poll.key == copy.poll.key for tally in related):
        return None
    return next((tally for tally in related if _is_passed_from(tally, copy.poll)), None)


def asked_again(peer: Peer, tally: Tally) -> MsgId | None:
    """Return the id of the poll that repeats an open one in a deputy's continuation, or None."""
    if tally.circle is None or tally.state != OPEN or tally.poll.kind.traits.is_on_board:
        return None
    if not peer.circles.is_continued(tally.circle):
        return None
    circles = peer.circles.community(tally.circle).after(tally.circle)
    later = (
        candidate for continuation in circles for candidate in similar_in(peer, continuation, tally)
    )
    repetition = repeats.repetition(tally, later)
    return repetition.poll.key if repetition else None


def originals(peer: Peer, tally: Tally) -> list[Tally]:
    """Return the poll of an earlier circle that a poll repeats, then the one that this repeats.

    The list goes on like that, and ends at a poll that is missing, of another kind or group, or not
    in a circle that was continued.
    """
    chain = [tally]
    while (circle := chain[-1].circle) and (key := repeats.original_key(chain[-1])):
        old = tally_of(peer, key)
        if old is None or old.circle is None or old.circle.group != circle.group:
            break
        # This includes the circles before a continuation that was undone: a poll that was repeated
        # there must not get a second verdict either.
        continued = {earlier.id for earlier in continued_circles(peer, circle)}
        if old.poll.kind != tally.poll.kind or old.circle.id not in continued:
            break
        chain.append(old)
    return chain[1:]


def is_closed_before(peer: Peer, tally: Tally) -> bool:
    """Return whether an open poll repeats one that has got a verdict since.

    The question must not get a second verdict, so the repetition then waits for nobody.
    """
    return tally.state == OPEN and any(original.verdict for original in originals(peer, tally))


def is_in_order(tally: Tally) -> bool:
    """Return whether a poll is outside circles, or its asker is or was a member of its circle."""
    if tally.poll.circle is None:
        return True
    return tally.circle is not None and tally.poll.asker in tally.circle.ever_members


def electors(tally: Tally) -> Sequence[FeedId]:
    """Return the members of a poll's circle or conversation; empty for any other poll."""
    if tally.electorate is not None:
        return tally.electorate.members
    return [reader for reader in tally.poll.statement.readers.split() if is_feed_id(reader)]


# The owner


def own_answer(tally: Tally, own: FeedId, guest: str = "") -> SignedAnswer | None:
    """Return the owner's latest answer, which may be a withdrawal; with ``guest``, that guest's."""
    own_answers = (answer for answer in reversed(tally.messages.answers) if answer.author == own)
    return next(
        (answer for answer in own_answers if answer.guest.casefold() == guest.casefold()), None
    )


def is_just_answered(peer: Peer, tally: Tally, now_ms: float) -> bool:
    """Return whether the owner has answered an undecided poll within ``JUST_ANSWERED_MS``."""
    poll = tally.poll
    if poll.kind.traits.is_on_board or not (poll.circle or poll.statement.readers):
        return False  # tasks, and public polls outside circles, wait for nobody's answer
    if tally.withdrawal or tally.verdict:
        return False
    answer = own_answer(tally, peer.id)
    is_recent = answer is not None and now_ms - time_of(answer.statement) < JUST_ANSWERED_MS
    return is_recent and not asked_again(peer, tally)


def why_not_answer(tally: Tally, own: FeedId, now_ms: float) -> Refusal | None:
    """Return why the owner cannot answer, or None. ``polls/seats.py`` adds further reasons.

    A pledge can be joined at any time, and a shift that was given up can be taken until it begins.
    """
    poll = tally.poll
    circle = tally.circle
    if tally.withdrawal is not None:
        return "withdrawn"
    if poll.circle is not None and circle is None:
        return "no-circle"
    # The owner must be in the minutes as a member, and also have joined themselves: a steward can
    # record anybody as a member, and may not have recorded yet that the owner has left.
    if circle is not None and not (own in circle.members and circle.has_joined(own)):
        return "not-a-member"
    if circle is None and electors(tally) and own not in electors(tally):
        return "not-a-member"  # of a conversation whose ``recps`` omit this reader
    # A delegate answers the copy in their own circle, and only reports its totals here.
    if circle is not None and poll.counts_people and own in circle.seats:
        return "delegate"
    if poll.kind.traits.can_join_late and tally.state != rules.INVALID:
        return None
    if tally.state != OPEN:
        return "closed"
    return "late" if is_overdue(poll, now_ms) and not _freed_shifts(tally, now_ms) else None


def answered_elsewhere(peer: Peer, tally: Tally) -> Refusal | None:
    """Return the refusal that the owner's answer to another copy causes, if it may count there.

    Reports have no names, so only the owner's peer can keep them from counting twice.
    """
    poll = tally.poll
    own = peer.id
    if not (poll.origin or poll.counts_people):
        return None
    for other in copies_of(peer, poll):
        if other.poll.circle == poll.circle or other.circle is None or is_void(peer, other):
            continue
        # An answer with one of the owner's earlier identities is the same person's.
        earlier_keys = own_earlier_keys(peer, [tally.circle, other.circle])
        if any(copies.may_count(other, feed) for feed in earlier_keys):
            return ELSEWHERE
        if copies.may_count(other, own):
            is_standing = copies.is_counted(other, own) and other.circle.has_joined(own)
            return ELSEWHERE if is_standing or other.close else ELSEWHERE_PENDING
    return None


def to_withdraw(peer: Peer, tally: Tally) -> MsgId | None:
    """Return another open copy of a poll, in which the owner must withdraw to answer this one."""
    poll = tally.poll
    if not (poll.origin or poll.counts_people):
        return None
    for other in copies_of(peer, poll):
        is_other = other.poll.circle != poll.circle and not is_void(peer, other)
        if is_other and other.state == OPEN and copies.is_counted(other, peer.id):
            return other.poll.key
    return None


def is_overdue(poll: Poll, now_ms: float) -> bool:
    """Return whether the deadline of a poll has passed."""
    return poll.deadline_ms is not None and poll.deadline_ms < now_ms


def is_open(tally: Tally, now_ms: float) -> bool:
    """Return whether a poll still needs answers or a close.

    Unlike the state ``OPEN``, which only means that there is no close, this goes by the clock too.
    A sign-up ends at its deadline. An unclosed poll outside circles ends ``STALE_MS`` after it.
    Tasks are neither open nor closed.
    """
    poll = tally.poll
    if tally.state != OPEN or poll.kind.traits.is_on_board or tally.withdrawal:
        return False
    if poll.kind.traits.closer is None:
        return not is_overdue(poll, now_ms)
    return poll.circle is not None or not is_overdue(poll, now_ms - STALE_MS)


def acting_answers(tally: Tally) -> list[SignedAnswer]:
    """Return the answers that take part in a pledge at the step that is met, or would be so far."""
    verdict = tally.verdict or (tally.count.verdict if tally.state == OPEN else None)
    if verdict is None or verdict.name != MET or not verdict.choices or tally.withdrawal:
        return []
    # People can join a met pledge or withdraw from it after its close.
    count = tally.latest if tally.verdict else tally.count
    return rules.pledgers(count.answers, verdict.choices[0])


def passes_to(peer: Peer, tally: Tally, now_ms: float) -> Circle | None:
    """Return the circle to which the owner still has to pass a poll down, or None.

    The owner must be both its delegate and its steward, and there must be time left for a copy.
    """
    poll = tally.poll
    parent = tally.circle
    if not poll.counts_people or parent is None or not is_open(tally, now_ms):
        return None
    child = peer.circles.get(parent.seats.get(peer.id, ""))
    if child is None or child.steward != peer.id:
        return None
    # Totals can give answers away, so no poll passes between a public and a private circle.
    if bool(child.group) != bool(parent.group):
        return None
    if is_undone(peer, child):
        return None
    is_passed = any(copy.poll.circle == child.id for copy in copies_of(peer, poll))
    return None if is_passed or is_overdue(poll, now_ms + HEAD_START_MS) else child


def duty_of(peer: Peer, tally: Tally, now_ms: float) -> str | None:
    """Return the owner's duty in a poll, such as ``ANSWER``, or None."""
    poll = tally.poll
    own = peer.id
    # A poll that was asked again is decided in the continuation. But a copy in the old circle may
    # still have to be closed, so that its totals are reported.
    if tally.withdrawal is not None or (poll.origin is None and asked_again(peer, tally)):
        return None
    if is_void(peer, tally) or is_closed_before(peer, tally):
        return None
    if tally.is_stranded and tally.circle and tally.circle.steward == own != poll.asker:
        return TAKE_OVER
    if poll.kind.traits.is_on_board:
        return ACT if own in board.task_of(tally, now_ms).lapses_ms else None
    if tally.verdict is not None:
        return (
            ACT
            if any(answer.author == own and not answer.is_done for answer in acting_answers(tally))
            else None
        )
    if not is_open(tally, now_ms):
        return None
    if is_overdue(poll, now_ms):
        return CLOSE if tally.closer == own else None
    if passes_to(peer, tally, now_ms):
        return PASS_DOWN
    # A public poll outside circles waits for nobody in particular.
    is_addressed = bool(poll.circle or poll.statement.readers)
    is_full = poll.kind.traits.has_slots and not open_slots(tally, now_ms)
    if is_addressed and not is_full and why_not_answer(tally, own, now_ms) is None:
        last = _last_answer_of(tally, own)
        # An answer has to be given again if whoever closes the poll has left it out for good
        # (``is_omitted``), or if the poll has got further dates since (``unseen``).
        is_answered = last is not None and not tally.is_omitted(last) and not last.unseen
        if not (is_answered or answered_elsewhere(peer, tally) or asked_again(peer, tally)):
            return ANSWER
    return None


def _last_answer_of(tally: Tally, feed: FeedId) -> SignedAnswer | None:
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
    """Return the shifts that cannot be taken because the deadline has passed, while others can.

    After its deadline, a rota takes answers only for shifts that were given up. If there are none,
    the result is empty, and ``why_not_answer`` refuses any answer.
    """
    freed = _freed_shifts(tally, now_ms) if is_overdue(tally.poll, now_ms) else set()
    return {*range(len(tally.poll.options))} - freed if freed else set()


def _unfilled(tally: Tally, now_ms: float) -> set[int]:
    """Return the slots that need somebody, and are not locked."""
    free = {slot for slot, free_count in enumerate(free_places(tally)) if free_count}
    return free - rota.begun(tally.poll, now_ms)


def _freed_shifts(tally: Tally, now_ms: float) -> set[int]:
    """Return the shifts that somebody has given up, and that need somebody."""
    unfilled = _unfilled(tally, now_ms) if tally.poll.starts else set()
    releases = rota.releases(tally) if unfilled else ()
    return {slot for _cause, slots in releases for slot in slots & unfilled}


def select(peer: Peer, tallies: Iterable[Tally], which: str, now_ms: float) -> list[Tally]:
    """Filter and sort polls for the list ``which``, one of ``LISTS``.

    "waiting" has the nearest deadline first, and "board" the most wanted task. The others have the
    newest poll first.
    """
    selected = sorted(tallies, key=newest_first)
    match which:
        case "waiting":
            selected = [
                tally for tally in selected if duty_of(peer, tally, now_ms) not in (None, ACT)
            ]
            selected.sort(key=lambda tally: tally.poll.deadline_ms or float("inf"))
        case "promises":
            selected = [tally for tally in selected if _is_promise(peer, tally, now_ms)]
        case "open" | "closed":
            off_board = [tally for tally in selected if not tally.is_on_board]
            selected = [tally for tally in off_board if is_open(tally, now_ms) == (which == "open")]
        case "board":
            selected = [tally for tally in selected if tally.is_on_board]
            selected.sort(key=lambda tally: board.task_of(tally, now_ms).rank())
    return selected


def newest_first(tally: Tally) -> float:
    """Return the key that sorts polls by the time of asking, the newest first."""
    return -time_of(tally.poll.statement)


def _is_promise(peer: Peer, tally: Tally, now_ms: float) -> bool:
    """Return whether the owner has a coming shift, a task, a slot or a pledge to keep in a poll."""
    poll = tally.poll
    if not poll.kind.traits.is_promise or tally.withdrawal:
        return False
    if poll.starts:
        return rota.next_shift(tally, peer.id, now_ms) is not None
    if poll.kind.traits.is_on_board or tally.verdict is not None:
        return duty_of(peer, tally, now_ms) == ACT
    is_stale = is_overdue(poll, now_ms - STALE_MS) or tally.state == rules.INVALID
    answers = tally.latest.answers
    return not is_stale and any(
        answer.author == peer.id and answer.vote and answer.vote.choices for answer in answers
    )


def tallies_of(peer: Peer, keys: Iterable[MsgId]) -> list[Tally]:
    """Return the tallies that some ids stand for, each poll once, without those that are unknown.

    The id of a replaced poll stands for its current version, unless it was closed.
    """
    versions: Versions = {}
    by_id = {}
    for key in keys:
        if key not in versions:
            versions |= versions_of(peer, key)
        if tally := versions.get(key):
            by_id[tally.poll.key] = tally
    return [_without_double_votes(peer, tally) for tally in by_id.values()]


def has_been_steward(tally: Tally, feed: FeedId) -> bool:
    """Return whether somebody is or was the steward of a poll's circle."""
    minutes = tally.circle.minutes if tally.circle else ()
    return any(entry.state.steward == feed for entry in minutes)


def _is_asked_by_steward(copy: Tally) -> bool:
    return has_been_steward(copy, copy.poll.asker)


def _is_passed_from(parent: Tally, copy: Poll) -> bool:
    """Return whether the asker of a copy has held its circle's seat in the circle of ``parent``."""
    circle = parent.circle
    if circle is None or not parent.poll.counts_people:
        return False
    # Anybody can found a circle whose minutes name somebody as a delegate, and put a copy into it.
    # So the delegate must have taken part themselves: as the wider circle's founder, or with a
    # message that asks to join or leave it (``Circle.requests``).
    if copy.asker != circle.founder and copy.asker not in circle.requests:
        return False
    return any(entry.state.seats.get(copy.asker) == copy.circle for entry in circle.minutes)


def _is_alike(first: Poll, second: Poll) -> bool:
    """Return whether two polls ask the same, and are both public or both private."""

    def basis(poll: Poll) -> object:
        is_private = bool(poll.statement.readers)
        return poll.kind, poll.title, poll.options, poll.unit, is_private

    return basis(first) == basis(second)
