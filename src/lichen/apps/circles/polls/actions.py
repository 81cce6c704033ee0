"""The owner's actions on polls. Every message gets the readers of its poll."""

import asyncio
import re
import time
from collections.abc import Sequence
from contextlib import suppress
from typing import assert_never

from msgspec.structs import replace

from lichen.appkit.items import NotYetError, pending_item
from lichen.apps.circles import (
    api,
    board,
    content,
    pledges,
    proposals,
    queries,
    rota,
    rules,
    versions,
)
from lichen.apps.circles.board import DAY_MS
from lichen.apps.circles.codes import Refusal
from lichen.apps.circles.content import (
    Content,
    Poll,
    Report,
    SignedAnswer,
    Vote,
)
from lichen.apps.circles.input import (
    parse_amount,
    parse_choices,
    parse_guest,
    parse_new_poll,
    parse_people,
    repeated,
    with_deadline,
    zone_for,
)
from lichen.apps.circles.kinds import Kind
from lichen.apps.circles.membership.finality import check_not_undone
from lichen.apps.circles.own_keys import check_counted_once
from lichen.apps.circles.polls import deadlines, moves, seats
from lichen.apps.circles.queries import HEAD_START_MS
from lichen.apps.circles.read_marks import mark_poll_read
from lichen.apps.circles.rules import OPEN, Tally
from lichen.apps.circles.view import POLLS, folded
from lichen.apps.circles.wording import CANNOT_ANSWER, COMPLETES, DATES_CHANGED
from lichen.feed.message import FeedId, MsgId
from lichen.feed.statements import addressed
from lichen.sdk import ApiError, Circle, Peer, Zone, local_zone, parse_zone
from lichen.words import N_, Phrase

COMPANIONS_MAX = 20
CONFIRMATION_S = 5.0
"""How long an answer waits for the closer of another copy to confirm a withdrawal."""
RECENT_MS = 10 * 60_000
"""Before the deadline, a member counts as heard from if the feed was compared this recently."""


def now_ms() -> float:
    """Return the time of this machine."""
    return time.time() * 1000


async def ask(peer: Peer, request: api.Ask) -> api.Asked:
    """Open a poll."""
    poll = parse_new_poll(request, now_ms())
    done = await _ask(peer, poll, request)
    zone = zone_for(request)
    asked = await with_notices(done, poll.kind, request.options, zone, request.weeks)
    return await with_deadline_notices(asked, request.until, poll.deadline_ms, zone)


async def with_notices(
    done: api.Done, kind: Kind, typed: Sequence[str], zone: Zone, weeks: int = 1
) -> api.Asked:
    """Return a result that names the typed dates or slots whose reading is doubtful."""
    from lichen.apps.circles.freehand.lists import Reader  # noqa: PLC0415 (not for a start)

    reader = Reader(zone, now_ms(), is_weekly=weeks > 1)
    notices = await asyncio.to_thread(reader.doubts, kind, typed)
    return api.Asked(done.id, done.messages, [*map(str, notices)])


async def with_deadline_notices(
    asked: api.Asked, typed: str, deadline_ms: int | None, zone: Zone
) -> api.Asked:
    """Return a result that also says if the reading of a typed deadline is doubtful."""
    if not (typed.strip() and deadline_ms):
        return asked
    from lichen.appkit.freehand.reader import doubts_about  # noqa: PLC0415 (not for a start)

    notices = await asyncio.to_thread(doubts_about, typed, deadline_ms, zone, now_ms())
    return replace(asked, notices=[*asked.notices, *map(str, notices)])


async def _ask(peer: Peer, poll: Poll, request: api.Ask) -> api.Done:
    deadlines.check_ahead(peer, poll)
    people = parse_people(request.to)
    places = [request.circle is not None, request.group is not None, bool(people)]
    if places.count(True) > 1:
        raise ApiError("usage", N_("Choose one place: a circle, a group or a conversation."))
    if request.circle is not None:
        return await _ask_in(peer, poll, await peer.circles.find(request.circle))
    if request.group is not None and peer.groups.get(request.group) is None:
        raise ApiError("not-found", N_("You are not in this group."))
    readers = " ".join(sorted({peer.id, *people})) if people else request.group or ""
    return await _ask_outside(peer, poll, readers)


async def ask_again(peer: Peer, request: api.AskAgain) -> api.Done:
    """Open a copy of a poll. A date poll keeps the dates to come, and a rota is continued."""
    tally, now = await queries.open_tally(peer, request.id), now_ms()
    old = replace(proposals.without_copied_rules(tally), title=tally.title, body=tally.body)
    place = request.circle
    if place is None:
        place = await asyncio.to_thread(moves.place_again, peer, tally)
    circle = None if place is None else await peer.circles.find(place)
    keeps_shifts = await asyncio.to_thread(moves.keeps_shifts, peer, tally, circle)
    poll = repeated(old, now, keeps_shifts=keeps_shifts)
    poll = replace(poll, origin=None, replaces=None)
    zone = parse_zone(request.zone) if request.zone else local_zone(is_needed=True)
    is_moved = old.kind.traits.has_slots and place != old.circle and not old.starts
    if request.until or not (is_moved and old.deadline_ms and queries.is_open(tally, now)):
        poll = with_deadline(poll, request.until, zone, now)
    kept_ms = moves.kept_deadline_ms(tally, circle, now)
    if not request.until and kept_ms > (poll.deadline_ms or 0):
        poll = replace(poll, deadline_ms=kept_ms)
    deadlines.check_ahead(peer, poll)
    if circle is None:
        return await _ask_outside(peer, poll, old.statement.readers)
    check_readers(old, circle, is_chosen=bool(request.circle))
    counts_people = old.counts_people and bool(circle.seats)
    return await _ask_in(peer, replace(poll, counts_people=counts_people), circle)


def check_readers(poll: Poll, circle: Circle, *, is_chosen: bool) -> None:
    """Raise ApiError unless a poll may be copied into a circle.

    The circle must have the readers of the poll, or be a private one that the owner has chosen.
    """
    readers = poll.statement.readers
    if readers != circle.readers and not (is_chosen and circle.group):
        raise ApiError("refused", N_("This question does not have the readers of that circle."))


async def pass_down(peer: Peer, request: api.PassDown) -> api.Done:
    """Copy a parent's poll into the owner's own circle."""
    async with peer.circles.lock:
        above = await queries.open_tally(peer, request.id)
        poll = above.poll
        child = queries.passes_to(peer, above, now_ms())
        if child is None or poll.deadline_ms is None:
            raise ApiError(
                "refused",
                N_("You cannot pass this question down."),
                N_(
                    "A steward who is a delegate can do so once, if the question counts people and "
                    "has three days left. Both circles must be public, or both private."
                ),
            )
        copy = replace(
            poll,
            circle=child.id,
            origin=poll.origin or above.first_key,
            replaces=None,
            deadline_ms=poll.deadline_ms - HEAD_START_MS,
            counts_people=bool(child.seats),
        )
        stored = await peer.circles.publish(content.encode_poll(copy), child)
        return api.Done(stored.key, [stored.key])


async def answer(peer: Peer, request: api.AnswerPoll) -> api.Done:
    """Publish the owner's answer, unless it is the same as before. The poll counts as read."""
    reason = request.reason.replace("\r\n", "\n").strip()
    await _await_confirmation(peer, request.id)
    async with peer.circles.lock:
        tally = await queries.open_tally(peer, request.id)
        check_numbering(tally, request.id, [*request.choices, *request.maybe])
        guest = own_guest(tally, peer.id, request.guest)
        poll = tally.poll
        last = queries.own_answer(tally, peer.id, guest)
        if guest and not poll.kind.traits.takes_guests:
            raise ApiError("usage", N_("Only a sign-up takes guests."))
        vote = await asyncio.to_thread(_vote_of, peer, tally, request, last)
        if request.ask_back and vote is not None:
            _check_not_completing(tally, peer.id, vote)
        if poll.starts:
            vote = _with_begun_shifts(poll, vote, last)
        saw = _correction_seen(tally, request.saw)
        if last is not None and (request.done or request.withdraw):
            saw = last.saw
        if request.done and last is not None:
            reason = reason or last.reason
        new = SignedAnswer(poll.statement, vote, guest, reason, request.done, saw)
        mark_poll_read(peer, tally)
        return await publish_answer(peer, tally, new, last)


class CompletingError(ApiError):
    """An amount would complete a pledge, and the owner has yet to confirm it."""

    def __init__(self, amount: int) -> None:
        super().__init__("refused", COMPLETES)
        self.amount = amount


def _check_not_completing(tally: Tally, own: FeedId, vote: Vote) -> None:
    """Raise CompletingError if a slip in the amount could decide a pledge."""
    is_counted = not queries.is_overdue(tally.poll, now_ms())
    if is_counted and pledges.would_complete(tally, own, vote):
        raise CompletingError(vote.amount)


def own_guest(tally: Tally, own: FeedId, typed: str) -> str:
    """Return the name of a guest, in the spelling of the owner's earlier answers."""
    return parse_guest(typed, (each.guest for each in tally.messages.answers if each.author == own))


def check_numbering(tally: Tally, key: str, given: Sequence[int | str]) -> None:
    """Raise ApiError if dates are given by position, for a version that numbers them otherwise."""
    named = tally.versions.get(MsgId(key), tally.poll)
    shared = versions.shared_options(named, tally.poll)
    is_renumbered = any(shared.get(index) != index for index in range(len(named.options)))
    if is_renumbered and any(re.fullmatch(r"[\d\s,]+", str(each)) for each in given):
        command = f"lichen poll show {tally.poll.key[:9]}"
        raise ApiError("refused", DATES_CHANGED, N_("Next: {command}", command=command))


class ShiftError(ApiError):
    """A refusal that quotes the label of a shift, whose dates a page makes readable."""

    has_dates = True


def check_not_begun(poll: Poll, slots: set[int]) -> None:
    """Raise ApiError if one of some shifts is locked."""
    if begun := slots & rota.begun(poll, now_ms()):
        text = poll.options[min(begun)]
        if min(begun) in (poll.days or ()):
            raise ShiftError("refused", N_("“{text}” is over.", text=text))
        raise ShiftError("refused", N_("“{text}” has begun.", text=text))


def _with_begun_shifts(poll: Poll, vote: Vote | None, last: SignedAnswer | None) -> Vote | None:
    wanted = {*vote.choices} if vote else set()
    check_not_begun(poll, wanted - rota.slots_of(last))
    return rota.vote_for(poll, wanted, last, now_ms())


def _correction_seen(tally: Tally, named: str | None) -> MsgId | None:
    if named is None:
        return tally.correction_key
    return MsgId(named) if named in tally.texts else None


async def _await_confirmation(peer: Peer, key: str) -> None:
    """While connected, wait briefly until the owner's answer to another copy is omitted."""
    with suppress(TimeoutError):
        async with asyncio.timeout(CONFIRMATION_S):
            while peer.neighbours():
                grown, tally = peer.growth(), await queries.open_tally(peer, key)
                refusal = await asyncio.to_thread(queries.answered_elsewhere, peer, tally)
                if refusal != queries.ELSEWHERE_PENDING:
                    return
                await grown.wait()


async def publish_answer(
    peer: Peer, tally: Tally, new: SignedAnswer, last: SignedAnswer | None
) -> api.Done:
    """Publish an answer, unless it repeats ``last``. Its ``statement`` is not used.

    The answer to a task may be repeated after ``RECENT_MS``, which renews its trace on the board.
    A tap that has waited in an outbox replaces only an answer that its sender knew of.
    """
    poll = tally.poll
    if last is None:
        is_same = new.vote is None
    else:
        is_fresh = now_ms() - board.time_of(last.statement) < RECENT_MS
        is_same = replace(new, statement=last.statement) == last
        is_renewal = poll.kind.traits.is_on_board and not is_fresh
        is_same = is_same and not is_renewal and not tally.is_omitted(last)
    item = pending_item(peer.id)
    if item and not await asyncio.to_thread(peer.statements(POLLS).has_feed, peer.id):
        raise NotYetError("refused", N_("Some messages of this circle are not indexed yet."))
    if is_same:
        return api.Done(poll.key, [])
    if item and not item.may_replace(last.statement.key if last else None):
        raise ApiError("refused", N_("Another answer of yours arrived first."))
    branch = [last.statement.key] if last else []
    said = content.encode_answer(
        poll, new.vote, branch, reason=new.reason, guest=new.guest, is_done=new.is_done, saw=new.saw
    )
    return await publish_about(peer, poll, said)


async def publish_about(peer: Peer, poll: Poll, said: Content) -> api.Done:
    """Publish a content for the readers of a poll."""
    (stored,) = await peer.publish([addressed(said, poll.statement.readers)])
    return api.Done(poll.key, [stored.key])


async def _ask_in(peer: Peer, poll: Poll, circle: Circle) -> api.Done:
    await asyncio.to_thread(check_not_undone, peer, circle)
    if peer.id not in circle.members or not circle.has_joined(peer.id):
        raise ApiError("refused", N_("Only members can ask in this circle."))
    if poll.counts_people and (not circle.seats or not poll.kind.traits.can_pass_down):
        raise ApiError("usage", _NO_SEATS)
    if poll.counts_people and [*circle.seats] == seats.unreachable(peer, circle):
        raise ApiError("refused", CANNOT_ANSWER["seat-public"])
    if poll.counts_people and queries.is_overdue(poll, now_ms() + HEAD_START_MS + DAY_MS):
        words = N_("A question that is passed down needs at least four days.")
        raise ApiError("usage", words, N_("Each level of circles ends three days earlier."))
    poll = proposals.with_rules_of(poll, circle)
    said = content.encode_poll(poll)
    if circle.continues is not None:
        await folded(peer)
        if original := await asyncio.to_thread(moves.repeated_by, peer, poll, circle, now_ms()):
            said[content.REPEATS_FIELD] = original
    stored = await peer.circles.publish(said, circle)
    return api.Done(stored.key, [stored.key])


async def _ask_outside(peer: Peer, poll: Poll, readers: str) -> api.Done:
    if poll.counts_people:
        raise ApiError("usage", _NO_SEATS)
    if poll.quorum:
        raise ApiError("usage", N_("Only a question in a circle can require a share of answers."))
    (stored,) = await peer.publish([addressed(content.encode_poll(poll), readers)])
    return api.Done(stored.key, [stored.key])


_NO_SEATS = N_("Only votes, dates and pledges in a circle with seats can be passed down.")


def _vote_of(
    peer: Peer, tally: Tally, request: api.AnswerPoll, last: SignedAnswer | None
) -> Vote | None:
    """Return the vote of a request, or None for a withdrawal. Raises ApiError."""
    refusal = queries.why_not_answer(tally, peer.id, now_ms())
    # An answer that was given can be withdrawn or carried out, whatever has become of its circle.
    if refusal in (None, "delegate") and not (request.withdraw or request.done):
        _check_circle_holds(peer, tally)
    if request.contest:
        return _contest(tally, peer.id, refusal)
    if request.withdraw:
        _check_withdrawal(peer, tally, last, refusal)
        return None
    if refusal is not None:
        raise _refused(peer, tally, refusal)
    if request.done:
        return _fulfilled_vote(tally, last)
    return _new_vote(peer, tally, request, last)


def _refused(peer: Peer, tally: Tally, refusal: Refusal) -> ApiError:
    """Return the error for a refusal, with the more exact reason that other circles may give."""
    return ApiError("refused", CANNOT_ANSWER[seats.refusal_of(peer, tally, now_ms()) or refusal])


def _check_circle_holds(peer: Peer, tally: Tally) -> None:
    """Raise ApiError if a poll is decided elsewhere, or the owner has left the circle of a seat.

    The count reads only the poll's own circle, so it would accept such an answer.
    """
    if refusal := seats.street_refusal(peer, tally):
        check_not_undone(peer, tally.circle)  # its error also names the circle to return to
        raise ApiError("refused", CANNOT_ANSWER[refusal])


def _contest(tally: Tally, own: FeedId, refusal: Refusal | None) -> Vote:
    """Return the report without totals, which keeps that of the other delegate from counting."""
    seat = tally.circle.seats.get(own) if tally.circle else None
    # Exactly those who report are refused as "delegate". A close has fixed which reports count.
    if refusal != "delegate" or seat is None or tally.state != OPEN:
        raise ApiError("refused", N_("Only a delegate can contest a report, before the close."))
    return Vote(report=Report(seat, None, None))


def _check_withdrawal(
    peer: Peer, tally: Tally, last: SignedAnswer | None, refusal: Refusal | None
) -> None:
    """Raise ApiError unless the owner can withdraw the last answer."""
    # Reported totals are the answers of a whole circle, which its delegate cannot take back.
    if last and last.report and last.report.totals is not None:
        raise ApiError("refused", CANNOT_ANSWER[refusal or "delegate"])
    # Somebody who cannot answer can still free a slot for others, or as a delegate end a contest.
    is_release = tally.poll.kind.traits.has_slots or refusal == "delegate"
    if refusal is not None and not (is_release and tally.state == OPEN):
        raise _refused(peer, tally, refusal)


def _fulfilled_vote(tally: Tally, last: SignedAnswer | None) -> Vote | None:
    """Return the owner's pledge unchanged, since the answer that says "done" replaces it."""
    # Before the verdict, ``acting`` only tells who would act so far.
    if last is None or tally.verdict is None or last not in queries.acting(tally):
        raise ApiError("refused", N_("You have no part in a pledge that is met."))
    return last.vote


def _new_vote(peer: Peer, tally: Tally, request: api.AnswerPoll, last: SignedAnswer | None) -> Vote:
    """Return the options that a request chooses, unless the owner would then count twice."""
    check_counted_once(peer, tally)  # nobody else can tell that two keys are one person
    vote = _parse_vote(peer, tally, request)
    if tally.poll.kind.traits.has_slots:
        # An answer repeats the slots that the owner has, which stay even if full or late.
        _check_slots_open(tally, {*vote.choices} - rota.slots_of(last))
    # A wider circle may get only totals, in which it cannot find a person who answered two copies.
    if elsewhere := queries.answered_elsewhere(peer, tally):
        raise ApiError("refused", CANNOT_ANSWER[elsewhere], _way_to_answer(peer, tally))
    return vote


def _check_slots_open(tally: Tally, added: set[int]) -> None:
    """Raise ApiError unless some slots can still be taken."""
    # After its deadline, a rota takes answers only to fill the shifts that were given up.
    if added & queries.late_slots(tally, now_ms()):
        raise ApiError("refused", CANNOT_ANSWER["late"])
    # The count turns nobody away, as peers cannot agree on who came first. So the own peer does.
    free = queries.free_places(tally)
    if full := [slot for slot in added if not free[slot]]:
        raise ShiftError("refused", N_("“{text}” is full.", text=tally.poll.options[min(full)]))


def _way_to_answer(peer: Peer, tally: Tally) -> Phrase:
    other = queries.to_withdraw(peer, tally)
    if other is None:
        return N_("Each person counts once.")
    command = f"lichen poll answer {other[:9]} --withdraw"
    return N_("To answer here, withdraw that answer first: {command}", command=command)


def _parse_vote(peer: Peer, tally: Tally, request: api.AnswerPoll) -> Vote:
    poll = tally.poll
    now = now_ms()
    choices = parse_choices(poll, request.choices, now)
    maybe = parse_choices(poll, request.maybe, now)
    named = parse_people(request.companions)
    newest = map(tally.circle.newest_key, named) if tally.circle else named
    companions = [feed for feed in dict.fromkeys(newest) if feed != peer.id]
    if not _is_right_number(poll.kind, len(choices)):
        raise ApiError("usage", N_("Choose one of the options."))
    if maybe and not poll.kind.traits.takes_maybe:
        raise ApiError("usage", N_("Only a date can be possible “if need be”."))
    if (companions and not poll.kind.traits.takes_companions) or (request.amount and not poll.unit):
        raise ApiError("usage", N_("This question takes no such amount or condition."))
    if poll.unit and not request.amount.strip():
        raise ApiError("usage", N_("Say how much you give."))
    if len(companions) > COMPANIONS_MAX:
        raise ApiError("limit", N_("Name at most {most} people.", most=COMPANIONS_MAX))
    people = queries.electors(tally) if tally.circle is None else tally.circle.members
    voters = [f for f in people if rules.voter_of(poll, tally.circle, f) == f]
    if people and not {*companions} <= {*voters}:
        raise ApiError("usage", N_("Name only people who can answer this question."))
    amount = parse_amount(request.amount, poll.unit) if poll.unit else 1
    only_maybe = tuple(each for each in maybe if each not in choices)
    return Vote(choices, only_maybe, amount, tuple(companions))


def _is_right_number(kind: Kind, chosen: int) -> bool:
    """Return whether an answer can have so many options."""
    match kind:
        case Kind.PROPOSAL | Kind.CHOICE | Kind.PLEDGE | Kind.TASK:
            return chosen == 1
        case Kind.DATE:
            return True  # that no date suits is an answer too
        case Kind.SIGN_UP:
            return chosen >= 1
        case _:
            assert_never(kind)
