"""Asking and answering polls as the *owner*, the person whose peer this is.

``service.py`` offers ``ask``, ``ask_again``, ``pass_down`` and ``answer`` as API methods.
``changes.py`` and ``closes.py`` change and end polls. Every message about a poll gets the poll's
*readers*: everybody (empty), a private group, or the people of a conversation.
``peer.circles.lock`` is held from reading a tally to publishing an answer, so that no other action
publishes in between. A ``Tally`` is a poll with its answers and its state.

- A wider circle gives smaller ones a *seat*, held by their *delegates*. If its poll has
  ``counts_people``, each smaller circle's steward *passes down* a *copy*, and the delegates answer
  the wider poll with a *report* of the copy's totals.
- A *continuation* is a new circle that carries on an old one, and asks its open polls again.
- A *sign-up* has slots to take, also for a *guest*, who has no peer. In a *rota* (``poll.starts``)
  the slots are shifts, which lock when they begin.
- A *pledge* is a promise to act if enough others do. Its options are totals, called steps.

No server can turn an answer away. So some rules, such as that a slot is full or that a person
answers only one copy, are enforced here, by the answering peer.

``tally.title`` and ``body`` are the latest corrected wording, and those of ``tally.poll`` the
original. The state ``OPEN`` means that a poll has no *close*, the message that ends it and lists
the counted answers. ``is_overdue(poll, time)`` says whether the deadline is before that time. A
*task* (``is_on_board``) is a job on the circle's board.
"""

import asyncio
import re
import time
from collections.abc import Sequence
from contextlib import suppress
from typing import assert_never

from msgspec.structs import replace

from lichen.appkit.items import NotYetError, OvertakenError, pending_item
from lichen.apps.circles import (
    api,
    content,
    pledges,
    proposals,
    queries,
    rota,
    rules,
    versions,
)
from lichen.apps.circles.codes import Refusal
from lichen.apps.circles.content import (
    DAY_MS,
    Content,
    Poll,
    Report,
    SignedAnswer,
    Vote,
    time_of,
)
from lichen.apps.circles.input import (
    parse_amount,
    parse_choices,
    parse_guest,
    parse_new_poll,
    parse_people,
    poll_to_ask_again,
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
from lichen.apps.circles.view import folded, has_feeds
from lichen.apps.circles.wording import CANNOT_ANSWER, COMPLETES, DATES_CHANGED
from lichen.feed.message import FeedId, MsgId
from lichen.feed.statements import addressed
from lichen.sdk import ApiError, Circle, Peer, Zone, local_zone, parse_zone
from lichen.words import N_, Phrase

COMPANIONS_MAX = 20
"""The most people whom a pledge can name in "only if these take part"."""
CONFIRMATION_S = 5.0
"""The longest wait in ``_await_confirmation``."""
RECENT_MS = 10 * 60_000
"""What counts as a moment ago.

Within it, the same answer to a task is not published again, and a feed that was compared with
another peer counts as up to date for an early close (``closes.py``).
"""


def now_ms() -> float:
    """Return the Unix time on this computer's clock."""
    return time.time() * 1000


async def ask(peer: Peer, request: api.Ask) -> api.Asked:
    """Open a poll. The result warns of typed dates that may have been misread."""
    poll = parse_new_poll(request, now_ms())
    done = await _ask(peer, poll, request)
    zone = zone_for(request)
    result = await with_notices(done, poll.kind, request.options, zone, request.weeks)
    return await with_deadline_notices(result, request.until, poll.deadline_ms, zone)


async def with_notices(
    done: api.Done, kind: Kind, typed: Sequence[str], zone: Zone, weeks: int = 1
) -> api.Asked:
    """Return ``done`` with a notice for each typed date or slot that may have been misread."""
    from lichen.apps.circles.freehand.lists import Reader  # noqa: PLC0415 (not needed at start-up)

    reader = Reader(zone, now_ms(), is_weekly=weeks > 1)
    notices = await asyncio.to_thread(reader.doubts, kind, typed)
    return api.Asked(done.id, done.messages, [*map(str, notices)])


async def with_deadline_notices(
    result: api.Asked, typed: str, deadline_ms: int | None, zone: Zone
) -> api.Asked:
    """Return ``result`` with a further notice if the typed deadline may have been misread."""
    if not (typed.strip() and deadline_ms):
        return result
    from lichen.appkit.freehand.reader import doubts_about  # noqa: PLC0415 (not needed at start-up)

    notices = await asyncio.to_thread(doubts_about, typed, deadline_ms, zone, now_ms())
    return replace(result, notices=[*result.notices, *map(str, notices)])


async def _ask(peer: Peer, poll: Poll, request: api.Ask) -> api.Done:
    """Publish a poll where the request says: in a circle, a group, a conversation or in public."""
    # This refuses a deadline that has passed by the clocks of the phones that are signed in here.
    deadlines.check_ahead(peer, poll)
    people = parse_people(request.to)
    destinations = [request.circle is not None, request.group is not None, bool(people)]
    if destinations.count(True) > 1:
        raise ApiError("usage", N_("Choose one place: a circle, a group or a conversation."))
    if request.circle is not None:
        return await _ask_in(peer, poll, await peer.circles.find(request.circle))
    if request.group is not None and peer.groups.get(request.group) is None:
        raise ApiError("not-found", N_("You are not in this group."))
    readers = request.group or ""
    # The readers of a conversation are the sorted ids of its people, including the owner.
    if people:
        readers = " ".join(sorted({peer.id, *people}))
    return await _ask_outside(peer, poll, readers)


async def ask_again(peer: Peer, request: api.AskAgain) -> api.Done:
    """Open a new poll like an earlier one, without its answers.

    A date poll keeps the dates that are still to come. A rota gets its next round of shifts, unless
    ``moves.keeps_shifts`` says that the present ones need people again.
    """
    tally = await queries.open_tally(peer, request.id)
    now = now_ms()
    # The rule and the quorum that came from the circle are dropped: ``_ask_in`` adds today's.
    old = replace(proposals.without_copied_rules(tally), title=tally.title, body=tally.body)
    circle_id = request.circle
    if circle_id is None:
        circle_id = await asyncio.to_thread(moves.circle_to_ask_again_in, peer, tally)
    circle = None if circle_id is None else await peer.circles.find(circle_id)
    keeps_shifts = await asyncio.to_thread(moves.keeps_shifts, peer, tally, circle)
    poll = poll_to_ask_again(old, now, keeps_shifts=keeps_shifts)
    # The new poll stands alone: it is no copy, and no version that would take the answers over.
    poll = replace(poll, origin=None, replaces=None)

    # With ``is_needed``, an invalid ``TZ`` variable is an error, instead of meaning UTC.
    zone = parse_zone(request.zone) if request.zone else local_zone(is_needed=True)
    # Unless a deadline is typed, an open sign-up without shifts takes its own to another circle.
    # Any other open poll that moves does so if that is later than the default, so that the move
    # does not shorten the time to answer.
    is_moved_sign_up = old.kind.traits.has_slots and circle_id != old.circle and not old.starts
    keeps_deadline = is_moved_sign_up and old.deadline_ms and queries.is_open(tally, now)
    if request.until or not keeps_deadline:
        poll = with_deadline(poll, request.until, zone, now)
    # This is 0 unless the poll is open and moves to another circle.
    kept_ms = moves.kept_deadline_ms(tally, circle, now)
    if not request.until and kept_ms > (poll.deadline_ms or 0):
        poll = replace(poll, deadline_ms=kept_ms)
    deadlines.check_ahead(peer, poll)
    if circle is None:
        return await _ask_outside(peer, poll, old.statement.readers)
    check_readers(old, circle, is_chosen=bool(request.circle))
    # ``_ask_in`` would refuse to count people in a circle without seats.
    counts_people = old.counts_people and bool(circle.seats)
    return await _ask_in(peer, replace(poll, counts_people=counts_people), circle)


def check_readers(poll: Poll, circle: Circle, *, is_chosen: bool) -> None:
    """Raise ApiError unless the text of a poll may be asked again in a circle.

    The circle must have the readers of the poll, so that a private text is not published by
    mistake. A private circle with other readers will do if the owner has named it (``is_chosen``).
    """
    readers = poll.statement.readers
    if readers != circle.readers and not (is_chosen and circle.group):
        raise ApiError("refused", N_("This question does not have the readers of that circle."))


async def pass_down(peer: Peer, request: api.PassDown) -> api.Done:
    """Copy a wider circle's poll into the circle whose steward and delegate the owner is."""
    async with peer.circles.lock:
        parent = await queries.open_tally(peer, request.id)
        poll = parent.poll
        # This is None unless the owner is both steward and delegate of a seated circle that has no
        # copy yet, and the hint's other conditions hold.
        child = queries.passes_to(peer, parent, now_ms())
        if child is None or poll.deadline_ms is None:
            raise ApiError(
                "refused",
                N_("You cannot pass this question down."),
                N_(
                    "A steward who is a delegate can do so once, if the question counts people and "
                    "has three days left. Both circles must be public, or both private."
                ),
            )
        # Copies at all levels name the first version of the top poll as their origin. Each ends
        # earlier than the poll above it, which leaves time to close it and report its totals. If
        # the child has seats too, the copy is passed down in turn.
        copy = replace(
            poll,
            circle=child.id,
            origin=poll.origin or parent.first_key,
            replaces=None,
            deadline_ms=poll.deadline_ms - HEAD_START_MS,
            counts_people=bool(child.seats),
        )
        stored = await peer.circles.publish(content.encode_poll(copy), child)
        return api.Done(stored.key, [stored.key])


async def answer(peer: Peer, request: api.AnswerPoll) -> api.Done:
    """Publish the owner's answer, unless that would change nothing. The poll counts as read.

    Besides choosing options, a request can ``withdraw`` the answer, say that a pledge is ``done``,
    or, from a delegate, ``contest`` the report of the seat's other delegate.
    """
    reason = request.reason.replace("\r\n", "\n").strip()
    # The wait comes before the lock, so that it holds up no other action.
    await _await_confirmation(peer, request.id)
    async with peer.circles.lock:
        # An answer from a browser's outbox is compared with the last one; see ``publish_answer``.
        if pending_item(peer.id):
            await check_own_answers_indexed(peer)
        tally = await queries.open_tally(peer, request.id)
        check_numbering(tally, request.id, [*request.choices, *request.maybe])
        guest = own_guest(tally, peer.id, request.guest)
        poll = tally.poll
        last_answer = queries.own_answer(tally, peer.id, guest)
        if guest and not poll.kind.traits.takes_guests:
            raise ApiError("usage", N_("Only a sign-up takes guests."))
        vote = await asyncio.to_thread(_vote_of, peer, tally, request, last_answer)
        # With ``ask_back``, an amount that would complete a pledge raises CompletingError, so that
        # the caller can have it confirmed first.
        if request.ask_back and vote is not None:
            _check_not_completing(tally, peer.id, vote)
        if poll.starts:
            vote = _with_begun_shifts(poll, vote, last_answer)
        # ``saw`` tells readers which correction of the wording was answered. Withdrawing, or
        # marking a promise as done, does not answer a newer one.
        saw = _correction_seen(tally, request.saw)
        if last_answer is not None and (request.done or request.withdraw):
            saw = last_answer.saw
        if request.done and last_answer is not None:
            reason = reason or last_answer.reason
        new_answer = SignedAnswer(
            poll.statement, vote, guest=guest, reason=reason, is_done=request.done, saw=saw
        )
        # Even a repeated answer, which publishes nothing, marks the poll as read.
        mark_poll_read(peer, tally)
        return await publish_answer(peer, tally, new_answer, last_answer)


async def check_own_answers_indexed(peer: Peer) -> None:
    """Raise NotYetError unless a tally that is read after this call has all the owner's answers.

    A tally waits only briefly for the index. Checking after the read would not do, since the index
    may catch up in between.
    """
    if not await has_feeds(peer, [peer.id]):
        raise NotYetError("refused", N_("Some messages of this circle are not indexed yet."))


class CompletingError(ApiError):
    """An amount would complete a pledge. Pages catch this, and ask whether it is meant."""

    def __init__(self, amount: int) -> None:
        super().__init__("refused", COMPLETES)
        self.amount = amount


def _check_not_completing(tally: Tally, own_id: FeedId, vote: Vote) -> None:
    """Raise CompletingError if an amount would bring a pledge to its highest step.

    The asker's peer closes such a pledge at once, so one mistyped amount could decide it. After the
    deadline an answer is not counted, and so decides nothing.
    """
    is_counted = not queries.is_overdue(tally.poll, now_ms())
    if is_counted and pledges.would_complete(tally, own_id, vote):
        raise CompletingError(vote.amount)


def own_guest(tally: Tally, own_id: FeedId, typed: str) -> str:
    """Return the name of a guest, in the spelling of the owner's earlier answers.

    Each guest has an answer of their own, found by name, so another spelling would add a second
    guest. "" stands for the owner.
    """
    earlier_names = (answer.guest for answer in tally.messages.answers if answer.author == own_id)
    return parse_guest(typed, earlier_names)


def check_numbering(tally: Tally, poll_id: str, choices: Sequence[int | str]) -> None:
    """Raise ApiError if options are given by position, and the positions have changed.

    ``poll_id`` is the version of the poll that the caller saw, and ``tally`` the current one. If
    dates or slots were changed in between, the same number could mean another option.
    """
    seen = tally.versions.get(MsgId(poll_id), tally.poll)
    # This maps the index of each unchanged option to its index in the current version.
    new_indexes = versions.shared_options(seen, tally.poll)
    is_renumbered = any(new_indexes.get(index) != index for index in range(len(seen.options)))
    # An option that is given by its text is looked up in the current version, and so is safe.
    if is_renumbered and any(re.fullmatch(r"[\d\s,]+", str(choice)) for choice in choices):
        command = f"lichen poll show {tally.poll.key[:9]}"
        raise ApiError("refused", DATES_CHANGED, N_("Next: {command}", command=command))


class ShiftError(ApiError):
    """A refusal that quotes the label of a shift, whose dates a page makes readable."""

    has_dates = True


def check_not_begun(poll: Poll, slots: set[int]) -> None:
    """Raise ApiError if one of ``slots`` is a locked shift.

    A shift locks when it begins, but one for a whole day (``poll.days``) only when that day ends.
    """
    if begun := slots & rota.begun(poll, now_ms()):
        text = poll.options[min(begun)]
        if min(begun) in (poll.days or ()):
            raise ShiftError("refused", N_("“{text}” is over.", text=text))
        raise ShiftError("refused", N_("“{text}” has begun.", text=text))


def _with_begun_shifts(poll: Poll, vote: Vote | None, last: SignedAnswer | None) -> Vote | None:
    """Return a vote that keeps the owner's locked shifts, even if it was a withdrawal.

    Readers ignore what an answer changes about a locked shift, so who had it stays on record.
    Raises ApiError if the vote would add a locked shift.
    """
    wanted = {*vote.choices} if vote else set()
    check_not_begun(poll, wanted - rota.slots_of(last))
    return rota.vote_for(poll, wanted, last, now_ms())


def _correction_seen(tally: Tally, correction_id: str | None) -> MsgId | None:
    """Return the correction that an answer was given to; None for the original wording.

    ``correction_id`` is what the request says. None stands for the latest, and "" for no
    correction.
    """
    if correction_id is None:
        return tally.correction_key
    # ``texts`` has the poll's corrections. An id that is not among them counts as none.
    return MsgId(correction_id) if correction_id in tally.texts else None


async def _await_confirmation(peer: Peer, poll_id: str) -> None:
    """Wait briefly until the owner's withdrawal from another copy of a poll is confirmed.

    Until that copy's closer confirms it with a ``poll-omit``, they might still count the old
    answer, and a new one here is refused. The wait ends at once if nothing is pending or no peer is
    connected.
    """
    with suppress(TimeoutError):
        async with asyncio.timeout(CONFIRMATION_S):
            while peer.neighbours():
                # Take the event before reading, so that no message in between is missed.
                grown = peer.growth()
                tally = await queries.open_tally(peer, poll_id)
                refusal = await asyncio.to_thread(queries.answered_elsewhere, peer, tally)
                if refusal != queries.ELSEWHERE_PENDING:
                    return
                await grown.wait()


async def publish_answer(
    peer: Peer, tally: Tally, new: SignedAnswer, last: SignedAnswer | None
) -> api.Done:
    """Publish ``new``, unless it repeats ``last``, the owner's answer for the same guest.

    The ``statement`` of ``new`` is not used. The result has no messages if nothing had to change.
    The caller holds ``peer.circles.lock``.
    """
    poll = tally.poll
    is_repeat = _is_repeat(tally, new, last)
    # A browser's outbox keeps a tap while the peer is out of reach, so it may arrive after a newer
    # answer. It replaces only an answer that its sender knew of. ``pending_item`` is None unless
    # this request comes from an outbox.
    outbox_item = pending_item(peer.id)
    # A repeat overwrites nothing, so it succeeds even if its sender did not know of ``last``.
    if is_repeat:
        return api.Done(poll.key, [])
    if outbox_item and not outbox_item.may_replace(last.statement.key if last else None):
        raise OvertakenError("refused", N_("Another answer of yours arrived first."))
    # In the message, ``branch`` names the answer that this one follows.
    branch = [last.statement.key] if last else []
    position = content.encode_answer(
        poll, new.vote, branch, reason=new.reason, guest=new.guest, is_done=new.is_done, saw=new.saw
    )
    return await publish_about(peer, poll, position)


def _is_repeat(tally: Tally, new: SignedAnswer, last: SignedAnswer | None) -> bool:
    """Return whether publishing ``new`` would change nothing."""
    if last is None:
        return new.vote is None  # there is nothing to withdraw
    is_fresh = now_ms() - time_of(last.statement) < RECENT_MS
    is_same = replace(new, statement=last.statement) == last
    # The answers to a task fade with age, so giving the same one again renews it.
    is_renewal = tally.poll.kind.traits.is_on_board and not is_fresh
    # The closer has promised not to count an omitted answer, so only a new message can count.
    return is_same and not is_renewal and not tally.is_omitted(last)


async def publish_about(peer: Peer, poll: Poll, message: Content) -> api.Done:
    """Publish a message for the readers of a poll. The result has the poll's id."""
    (stored,) = await peer.publish([addressed(message, poll.statement.readers)])
    return api.Done(poll.key, [stored.key])


async def _ask_in(peer: Peer, poll: Poll, circle: Circle) -> api.Done:
    """Publish a poll in a circle, with the circle's rule and quorum. Raises ApiError."""
    await asyncio.to_thread(check_not_undone, peer, circle)
    # Being listed is not enough: a steward can list anybody, and a leave may not be recorded yet.
    if peer.id not in circle.members or not circle.has_joined(peer.id):
        raise ApiError("refused", N_("Only members can ask in this circle."))
    if poll.counts_people and (not circle.seats or not poll.kind.traits.can_pass_down):
        raise ApiError("usage", _NO_SEATS)
    # No copy could be made if this circle is private, and only public circles have seats in it.
    # ``unreachable`` lists the delegates of those circles, and ``circle.seats`` all delegates.
    if poll.counts_people and [*circle.seats] == seats.unreachable(peer, circle):
        raise ApiError("refused", CANNOT_ANSWER["seat-public"])
    # A copy ends ``HEAD_START_MS`` earlier, and that must leave a day.
    if poll.counts_people and queries.is_overdue(poll, now_ms() + HEAD_START_MS + DAY_MS):
        problem = N_("A question that is passed down needs at least four days.")
        raise ApiError("usage", problem, N_("Each level of circles ends three days earlier."))
    # A proposal gets at least the circle's present quorum, and the circle's rule unless the asker
    # chose another. What it has copied still applies if the circle relaxes its rules later.
    poll = proposals.with_rules_of(poll, circle)
    message = content.encode_poll(poll)
    # A poll that repeats an open one of the old circle names it, so that only one of them is
    # closed.
    if circle.continues is not None:
        # Wait briefly until the index has the newest polls.
        await folded(peer)
        if original := await asyncio.to_thread(
            moves.original_of_new_poll, peer, poll, circle, now_ms()
        ):
            message[content.REPEATS_FIELD] = original
    stored = await peer.circles.publish(message, circle)
    return api.Done(stored.key, [stored.key])


async def _ask_outside(peer: Peer, poll: Poll, readers: str) -> api.Done:
    """Publish a poll outside circles, where there are no seats and no quorum.

    A quorum is the share of a circle's members who must answer, so it needs a list of members.
    """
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
    # ``why_not_answer`` reads only the poll's own circle. "delegate" means that the owner reports
    # for a seat instead of answering, and such a person may still contest a report. An answer that
    # was given can be withdrawn or carried out, whatever has become of its circle.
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
    """Raise ApiError if a poll is decided elsewhere, or the owner has left their seat's circle.

    The count reads only the poll's own circle, so it would accept such an answer.
    """
    if refusal := seats.street_refusal(peer, tally):
        check_not_undone(peer, tally.circle)  # its error also names the circle to return to
        raise ApiError("refused", CANNOT_ANSWER[refusal])


def _contest(tally: Tally, own_id: FeedId, refusal: Refusal | None) -> Vote:
    """Return the report without totals, which keeps that of the other delegate from counting.

    The wider circle may be unable to read the smaller one, so a seat's two delegates check each
    other.
    """
    seat = tally.circle.seats.get(own_id) if tally.circle else None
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
    """Return the owner's pledge unchanged, to send again in the answer that says "done".

    Only a person's latest answer counts, so that answer has to repeat the pledge.
    """
    # Before the verdict, ``acting_answers`` only tells who would act so far.
    if last is None or tally.verdict is None or last not in queries.acting_answers(tally):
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
        raise ApiError("refused", CANNOT_ANSWER[elsewhere], _hint_after_other_answer(peer, tally))
    return vote


def _check_slots_open(tally: Tally, added: set[int]) -> None:
    """Raise ApiError unless some slots can still be taken."""
    # After its deadline, a rota takes answers only to fill the shifts that were given up.
    if added & queries.late_slots(tally, now_ms()):
        raise ApiError("refused", CANNOT_ANSWER["late"])
    # The count turns nobody away, as peers cannot agree on who came first. So the own peer does.
    free_places = queries.free_places(tally)
    if full_slots := [slot for slot in added if not free_places[slot]]:
        raise ShiftError(
            "refused", N_("“{text}” is full.", text=tally.poll.options[min(full_slots)])
        )


def _hint_after_other_answer(peer: Peer, tally: Tally) -> Phrase:
    """Return how somebody who has answered another copy can answer this one, if at all."""
    other_copy_id = queries.to_withdraw(peer, tally)
    if other_copy_id is None:
        return N_("Each person counts once.")
    command = f"lichen poll answer {other_copy_id[:9]} --withdraw"
    return N_("To answer here, withdraw that answer first: {command}", command=command)


def _parse_vote(peer: Peer, tally: Tally, request: api.AnswerPoll) -> Vote:
    """Return the vote that a request describes. Raises ApiError if it does not fit the poll."""
    poll = tally.poll
    now = now_ms()
    choices = parse_choices(poll, request.choices, now)
    maybe = parse_choices(poll, request.maybe, now)
    named_people = parse_people(request.companions)
    # Companions are the people without whom a pledge does not hold. A key that the steward has
    # replaced by the same person's new one can no longer answer, so the pledge names the new one.
    newest = map(tally.circle.newest_key, named_people) if tally.circle else named_people
    companions = [feed for feed in dict.fromkeys(newest) if feed != peer.id]
    if not _is_valid_choice_count(poll.kind, len(choices)):
        raise ApiError("usage", N_("Choose one of the options."))
    if maybe and not poll.kind.traits.takes_maybe:
        raise ApiError("usage", N_("Only a date can be possible “if need be”."))
    has_stray_companions = companions and not poll.kind.traits.takes_companions
    if has_stray_companions or (request.amount and not poll.unit):
        raise ApiError("usage", N_("This question takes no such amount or condition."))
    if poll.unit and not request.amount.strip():
        raise ApiError("usage", N_("Say how much you give."))
    if len(companions) > COMPANIONS_MAX:
        raise ApiError("limit", N_("Name at most {most} people.", most=COMPANIONS_MAX))
    # A companion must answer as a person, and not for a seat. In public, or in a group without a
    # circle, ``people`` is empty, and anybody can be named.
    people = queries.electors(tally) if tally.circle is None else tally.circle.members
    # ``voter_of`` returns the feed itself only for somebody who answers as a person.
    voters = [feed for feed in people if rules.voter_of(poll, tally.circle, feed) == feed]
    if people and not {*companions} <= {*voters}:
        raise ApiError("usage", N_("Name only people who can answer this question."))
    # Without a unit, such as "EUR", a pledge counts people, so each answer adds 1.
    amount = parse_amount(request.amount, poll.unit) if poll.unit else 1
    only_maybe = tuple(index for index in maybe if index not in choices)
    return Vote(choices, only_maybe, amount, tuple(companions))


def _is_valid_choice_count(kind: Kind, choice_count: int) -> bool:
    """Return whether an answer to this kind of poll can choose so many options."""
    match kind:
        case Kind.PROPOSAL | Kind.CHOICE | Kind.PLEDGE | Kind.TASK:
            return choice_count == 1
        case Kind.DATE:
            return True  # that no date suits is an answer too
        case Kind.SIGN_UP:
            return choice_count >= 1
        case _:
            assert_never(kind)
