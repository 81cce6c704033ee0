"""Ending a poll: its close, the reasons to wait with it, and its outcome.

Peers have different answers at any moment, so one person decides which count. This *closer* is the
steward for a circle's proposals, choices and copies, and otherwise the asker. Their *close* lists
the counted answers and the totals. Only the first close counts, so an answer that it misses has no
part in the verdict. That is why there are reasons to wait, each a ``Note`` with a code:

- ``cautions`` make ``close`` refuse, unless the request says ``anyway``.
- ``reasons_to_wait`` has these and more, and holds back the automatic close (``duties.py``).
- ``with_remarks`` adds what a person should know before closing by hand.

An *outcome* is the asker's message on what follows from a poll. A *copy* is a poll that a wider
circle has passed down (it has an ``origin``). Its close gives only totals, and its outcome brings
back the wider circle's verdict. The *owner* is the person whose peer this is, and ``now`` is a Unix
time in milliseconds. See "Closing automatically" in docs/reference/circle-rules.md.

The state ``OPEN`` means that a poll has no close, even if it is overdue. The *electors* are the
members of its circle or conversation; any other poll has none. ``tally.count`` has the answers that
a close would list. The *steward* writes the circle's *minutes*, and the *deputy* can take that
place by starting a new circle.
"""

import asyncio

from lichen.appkit.indexing import has_own_minutes
from lichen.apps.circles import api, content, dropouts, gatherings, proposals, queries, rules
from lichen.apps.circles.api import Note
from lichen.apps.circles.content import Content
from lichen.apps.circles.corrections import has_left
from lichen.apps.circles.input import parse_choices
from lichen.apps.circles.membership.actions import STILL_INDEXING, TRY_LATER, stewarded
from lichen.apps.circles.membership.blocks import stopped_by_block, withholding
from lichen.apps.circles.membership.wording import join_sentences
from lichen.apps.circles.polls import absences, deadlines, moves, seats
from lichen.apps.circles.polls.actions import RECENT_MS, now_ms, publish_about
from lichen.apps.circles.rules import COUNTED_MAX, OPEN, Tally
from lichen.apps.circles.view import has_feeds
from lichen.apps.circles.wording import ASKER_LEFT, CANNOT_ANSWER, caution
from lichen.feed.message import FeedId
from lichen.sdk import ApiError, Peer
from lichen.words import N_


async def close(peer: Peer, request: api.ClosePoll) -> api.Done:
    """Close a poll with each member's latest answer that is dated before the deadline.

    Closing it again is no error, and publishes nothing.
    """
    async with peer.circles.lock:
        tally = await queries.open_tally(peer, request.id)
        if tally.state != OPEN:
            return api.Done(tally.poll.key, [])
        check_closer(tally, peer.id, now_ms())
        # A message that is stored but not indexed could be an answer, or the owner's earlier close.
        feeds = {
            peer.id,
            *queries.electors(tally),
            *(answer.author for answer in tally.messages.answers),
        }
        if not (await has_own_minutes(peer) and await has_feeds(peer, feeds)):
            raise ApiError("refused", STILL_INDEXING, TRY_LATER)
        tally = await queries.open_tally(peer, request.id)  # now with all that was indexed
        if tally.state != OPEN:
            return api.Done(tally.poll.key, [])
        # Even ``anyway`` must not give a second verdict to a question that was asked in two
        # circles: an old one, and the new one with which its deputy carries on.
        await asyncio.to_thread(moves.check_close, peer, tally)
        if not request.anyway:
            await _check_doubts(peer, tally, request)
        if tally.circle and rules.is_closed_by_steward(tally.poll):
            # The steward's close is an entry of the minutes, the circle's record of members and
            # decisions. This raises unless they are indexed, and still name the owner as steward.
            await stewarded(peer, tally.circle.id)
        # Those who are members at the last entry of the minutes are the voters.
        last_entry_id = tally.circle.last if tally.circle else None
        count = tally.count
        closing = content.encode_close(tally.poll, last_entry_id, count.answers, count.totals)
        return await publish_about(peer, tally.poll, closing)


async def _check_doubts(peer: Peer, tally: Tally, request: api.ClosePoll) -> None:
    """Raise ApiError with all that the owner should know before closing a poll by hand.

    Missing answers refuse by themselves only with ``await_absent``, and remarks only with
    ``strict``. The command sets these only for a person at a terminal, so that they stop no script.
    Once there is any other doubt, the error names them too.
    """
    doubts = cautions(peer, tally, now_ms())
    if doubts or request.await_absent:
        doubts += await asyncio.to_thread(absences.missing, peer, tally, now_ms())
        doubts += _unmet_besides(doubts, peer, tally, now_ms())
    if doubts or request.strict:
        doubts = await asyncio.to_thread(with_remarks, peer, tally, doubts)
    if doubts:
        hint = N_("To close it all the same, add: --anyway")
        raise ApiError("refused", join_sentences(map(caution, doubts)), hint)


def check_closer(tally: Tally, own_id: FeedId, now: float) -> None:
    """Raise ApiError unless the owner can close an open poll."""
    poll = tally.poll
    if poll.kind.traits.closer is None:
        raise ApiError("usage", N_("A sign-up or a task is never closed."))
    # The poll names a circle that is not stored here, so its voters are unknown.
    if poll.circle is not None and tally.circle is None:
        raise ApiError("refused", CANNOT_ANSWER["no-circle"])
    if tally.withdrawal is not None:
        raise ApiError("refused", CANNOT_ANSWER["withdrawn"])
    # The asker, who would close it, has left the circle.
    if tally.is_stranded:
        raise ApiError("refused", ASKER_LEFT)
    if tally.closer != own_id and rules.is_closed_by_steward(poll):
        raise ApiError("refused", N_("Only the steward of the circle can do this."))
    if tally.closer != own_id:
        raise ApiError("refused", N_("Only the person who asked can do this."))
    if poll.origin is not None and not queries.is_overdue(poll, now):
        raise ApiError("refused", N_("A question that was passed down is never closed early."))
    # The list has to fit into one message. The limit is also the most members that a circle can
    # have.
    if len(tally.count.answers) > COUNTED_MAX:
        raise ApiError(
            "limit",
            N_("A result can list at most {most} answers.", most=COUNTED_MAX),
            N_("The running count stays. For more people, use a circle of circles."),
        )


def cautions(peer: Peer, tally: Tally, now: float) -> list[Note]:
    """Return the reasons not to close a poll yet, even by hand. Call it in the event loop.

    The codes mean:

        closer-blocks       the owner's block keeps some members' answers from arriving
        unheard             some feeds may not be up to date
        deputy-unheard      one of these is the deputy's, who may have asked again in a new circle
        unreported          some smaller circles have not reported the totals of their copies
        asked-again         the poll is asked again in the deputy's new circle
        rule-changed        the circle's rules at the time of asking would give another verdict
        members-changed     so would counting those who left after the deadline, or have a new key
        leave-unrecorded    the quorum is missed only because a leave is not in the minutes yet
        not-due             the deadline has not passed
        clock               it has passed here, but by other clocks it has not
    """
    poll = tally.poll
    blocked = stopped_by_block(peer, queries.electors(tally))
    unheard = unheard_from(peer, tally, now)
    notes = []
    if blocked:
        notes.append(Note("closer-blocks", blocked))
    if unheard.people:
        notes.append(unheard)
    # The two cautions about a new circle spare a copy, whose close gives no verdict that could
    # conflict with one there.
    if tally.circle and tally.circle.deputy in unheard.people and poll.origin is None:
        notes.append(Note("deputy-unheard"))
    if delegates := seats.unreported(peer, tally, now):
        notes.append(Note("unreported", delegates))
    if poll.origin is None and queries.asked_again(peer, tally):
        notes.append(Note("asked-again"))
    if proposals.is_decided_by_change(tally):
        notes.append(Note("rule-changed"))
    if dropouts.is_decided_by_departure(tally):
        notes.append(Note("members-changed"))
    if dropouts.lacks_quorum_by_leave(tally):
        notes.append(Note("leave-unrecorded"))
    if not queries.is_overdue(poll, now):
        notes.append(Note("not-due"))
    elif deadlines.is_contradicted(peer, tally):
        notes.append(Note("clock"))
    return notes


def unheard_from(peer: Peer, tally: Tally, now: float) -> Note:
    """Return the note on whose answers may still be on their way. Call it in the event loop.

    Somebody is *heard* once this peer has compared their feed with another peer, and has all of it.
    That must be since the deadline, or before the deadline within ``RECENT_MS``. The note's
    ``people`` are empty if all are heard, and its ``count`` is how many were checked.
    """
    poll = tally.poll
    # Outside circles and conversations there is no list of voters, so those who answered stand in.
    # ``awaited`` gives the electors, except keys that the steward of a new circle has replaced.
    people = moves.awaited(peer, tally) or [*{answer.author for answer in tally.count.answers}]
    # A feed arrives in order, so all answers before a notice of leaving are here.
    people = [feed for feed in people if not has_left(feed, tally.circle)]
    since_ms = now - RECENT_MS
    if queries.is_overdue(poll, now):
        since_ms = poll.deadline_ms or now
    return Note("unheard", list(peer.replication.unheard(people, since_ms / 1000)), len(people))


def awaited_people(peer: Peer, tally: Tally, now: float) -> list[FeedId]:
    """Return everybody whose answer may not have arrived yet. Call it in the event loop."""
    notes = unheard_from(peer, tally, now), *absences.unmet(peer, tally, now)
    return list(dict.fromkeys(feed for note in notes for feed in note.people))


def with_remarks(peer: Peer, tally: Tally, doubts: list[Note]) -> list[Note]:
    """Return ``doubts`` and notes on whose answers a close may miss, whatever their effect.

    These are members who block the owner in public, and people who answered in an old circle or
    with an old key and have not repeated that.
    """
    blockers = withholding(peer, queries.electors(tally))
    not_kept = moves.not_answered_again(peer, tally)
    remarks = Note("blocks-closer", blockers), Note("not-kept", not_kept)
    # ``absences.missing`` may have given the same "not-kept" note already.
    return doubts + [remark for remark in remarks if remark.people and remark not in doubts]


def reasons_to_wait(peer: Peer, tally: Tally, now: float) -> list[Note]:
    """Return why the owner's peer does not close a poll by itself. Call it in the event loop."""
    reasons = cautions(peer, tally, now)
    # For a close by hand it is enough that no clock contradicts. An automatic one needs a second
    # clock that confirms the deadline, so that one wrong clock cannot end a poll.
    has_time_reason = Note("clock") in reasons or Note("not-due") in reasons
    if not has_time_reason and not deadlines.is_confirmed(peer, tally):
        # "clock" stands here for a missing confirmation: no phone, other computer or voter's
        # message is known to be past the deadline.
        reasons.append(Note("clock"))
    reasons += absences.missing(peer, tally, now)
    return reasons + _unmet_besides(reasons, peer, tally, now)


def _unmet_besides(doubts: list[Note], peer: Peer, tally: Tally, now: float) -> list[Note]:
    """Return the note on computers that have not connected since the deadline, if any.

    It is left out if ``doubts`` name all its people already.
    """
    named_people = {feed for doubt in doubts for feed in doubt.people}
    notes = absences.unmet(peer, tally, now)
    return [note for note in notes if not named_people.issuperset(note.people)]


async def write_outcome(peer: Peer, request: api.WriteOutcome) -> api.Done:
    """Publish the outcome of a poll. Without a choice, the verdict's winner is repeated.

    The asker settles a tie by choosing one of the tied options. For a copy, the outcome is the
    wider circle's verdict, and the request gives only the text.
    """
    async with peer.circles.lock:
        tally = await queries.open_tally(peer, request.id)
        poll = tally.poll
        verdict = tally.verdict
        body = request.body.replace("\r\n", "\n").strip()
        choices = parse_choices(poll, request.choices, now_ms())
        if poll.origin is not None:
            return await _write_result(peer, tally, body)
        if poll.asker != peer.id:
            raise ApiError("refused", N_("Only the person who asked can do this."))
        # A sign-up or a task has no closer and is never closed, so it can get an outcome at any
        # time. ``is_open`` also ends for a withdrawn poll, and outside circles about a month after
        # the deadline, so these need no close first.
        if poll.kind.traits.closer and queries.is_open(tally, now_ms()):
            raise ApiError("refused", N_("This question is not closed yet."))
        # In a tie, ``verdict.choices`` has the tied options. Otherwise it has the winner or the met
        # step of a pledge, if there is one.
        if verdict and verdict.name == rules.TIE and not {*choices} <= {*verdict.choices}:
            raise ApiError("usage", N_("Choose one of the options that are tied."))
        if not choices and verdict is not None and verdict.name != rules.TIE:
            choices = verdict.choices
        # The request itself must have a text or a choice; a winner filled in above is not enough.
        if not (body or request.choices):
            raise ApiError("usage", N_("Write what follows from the result, or choose an option."))
        if tally.outcome and (tally.outcome.choices, tally.outcome.body) == (choices, body):
            return api.Done(poll.key, [])
        # Gatherings that were made of the chosen date move first. If that fails, the request can be
        # repeated, whereas after the outcome it would return early above.
        await gatherings.move(peer, tally, choices)
        return await publish_about(peer, poll, content.encode_outcome(poll, choices, body))


async def _write_result(peer: Peer, copy: Tally, body: str) -> api.Done:
    """Publish the verdict of the wider circle's poll as the outcome of its copy.

    The members of the copy's circle may be unable to read the wider one. A former steward can do
    this too, since they may still hold the seat there.
    """
    if not queries.has_been_steward(copy, peer.id):
        raise ApiError("refused", N_("Only the steward of the circle can do this."))
    # The parent is the poll to which the copy's totals are reported; None if it is not stored here.
    parent = await asyncio.to_thread(queries.parent_poll, peer, copy)
    if parent is None or parent.verdict is None:
        raise ApiError("refused", N_("The wider circle has no result yet."))
    close_id = parent.close.statement.key if parent.close else None
    totals = parent.count.totals
    # If the parent is a copy too, pass on the close and the totals of the poll that has decided.
    if parent.poll.origin is not None and parent.outcome is not None:
        close_id = parent.outcome.close
        totals = parent.outcome.totals
    outcome = content.encode_outcome(copy.poll, parent.verdict.choices, body)
    result: Content = {"close": close_id, "verdict": parent.verdict.name, "totals": [*totals]}
    # This is the option with which the asker has settled a tie.
    if parent.settled is not None:
        result["settled"] = parent.settled
    # ``counted: false`` tells the members that the wider circle decided without their totals. While
    # the parent is ``REPORTED``, some messages of its count are not here, so a missing report
    # proves nothing.
    if parent.state != rules.REPORTED and seats.is_missing_in(parent, copy):
        result["counted"] = False
    return await publish_about(peer, copy.poll, outcome | {"result": result})
