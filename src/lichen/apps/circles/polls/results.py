"""Builds the results of the ``polls.*`` methods from tallies. Pages and commands show these.

A ``Tally`` is a poll with its answers and its state. This module adds what depends on the time and
on the *owner*, the person whose peer this is. ``api/polls.py`` documents the fields. Thread-safe.

``tally.count`` has the answers that the poll's close lists, or while it is open those that a close
would list. ``tally.latest`` has everybody's latest answer, however late. A *dropped* answer was in
time, but its author left the circle or was removed or replaced before the close. A *rota*
(``poll.starts``) is a sign-up for shifts. A *pledge* (``has_steps``) is a promise to act if enough
others do. A *copy* was passed down by a wider circle (it has an ``origin``), to which a delegate
*reports* its totals for the circle's *seat*.

A *close* ends a poll. The poll is ``REPORTED`` while some messages to check its close are missing
here. A *correction* rewords a poll, and a *version* replaces it with other options or another
asker.

A poll is ``OPEN`` until it has a close, even after its deadline. Its *electorate* is the circle's
members and rules at the close, or at present while it is open. It is None outside circles, and
while the minutes that record these are missing here.

``rules.voter_of`` gives the feed itself for somebody who answers as a person, the id of their
circle for a delegate who answers for its seat, and None for a non-member.
"""

from collections import Counter

from msgspec.structs import asdict, replace

from lichen.apps.circles import (
    api,
    board,
    corrections,
    dropouts,
    gatherings,
    pledges,
    queries,
    rota,
    rules,
)
from lichen.apps.circles.codes import Refusal
from lichen.apps.circles.content import Outcome, SignedAnswer, Vote
from lichen.apps.circles.departures import new_people_after, unrecorded_leaves
from lichen.apps.circles.membership.results import circle_summary, name_of, seat_name
from lichen.apps.circles.polls import changes, moves, provisional, seats
from lichen.apps.circles.polls.change_results import (
    correction_row,
    earlier_rows,
    seen_correction_row,
)
from lichen.apps.circles.polls.notes import compare_report, essence_of, notes_of
from lichen.apps.circles.rules import OPEN, REPORTED, Tally
from lichen.feed.message import FeedId, MsgId
from lichen.sdk import Peer, Statement, believable_ms, network_of


def shown_ms(statement: Statement) -> float:
    """Return the time to show for a message: the claimed one, but no later than its receipt."""
    return believable_ms(statement.claimed_ms, statement.received_ms)


def poll_summary(peer: Peer, tally: Tally, now_ms: float) -> api.PollSummary:
    """Return the summary of a poll."""
    poll = tally.poll
    totals = tally.count.totals
    option_count = len(poll.options)
    own_answer = queries.own_answer(tally, peer.id)
    begun = rota.begun(poll, now_ms)
    ended = rota.ended(poll, now_ms)
    # An answer's ``unseen`` are the dates that were added to the poll after it.
    unseen = Counter(index for answer in tally.count.answers for index in answer.unseen)
    counts_by_host = peer.circles.count_by_host(
        [answer.statement for answer in tally.count.answers]
    )
    return api.PollSummary(
        id=poll.key,
        kind=poll.kind,
        # In a proposal, a choice or a pledge this stays the original wording, which is what is
        # decided. Pages show ``seen_correction`` in its place, if that is set.
        title=tally.text.title,
        asker=poll.asker,
        asked_ms=shown_ms(poll.statement),
        deadline_ms=poll.deadline_ms,
        circle=poll.circle,
        circle_name=name_of(tally.circle),
        is_in_old_circle=moves.is_in_old_circle(peer, tally),
        is_private=bool(poll.statement.readers),
        options=[
            api.Option(
                label=label,
                number=poll.numbers[index] if poll.numbers else None,
                total=totals[index],
                # A date poll's totals have "yes" for each date, and then "if need be" for each.
                maybe=totals[option_count + index] if poll.kind.traits.takes_maybe else 0,
                latest=tally.latest.totals[index],
                start_ms=poll.times[index] if poll.times else None,
                end_ms=poll.end_of(index),
                is_day=None if poll.days is None else index in poll.days,
                has_begun=index in begun,
                unseen=unseen[index],
                is_over=index in ended,
            )
            for index, label in enumerate(poll.options)
        ],
        unit=poll.unit,
        zone=poll.zone,
        state=tally.state,
        closer=tally.closer,
        verdict=tally.verdict,
        # These two are what the answers give, with and without the late ones. Only ``verdict`` is a
        # decision.
        outlook=tally.latest.verdict,
        so_far=tally.count.verdict,
        settled=tally.settled,
        need=pledges.need_of(tally) if _takes_pledges(tally, now_ms) else None,
        # A close may list answers that are not stored here.
        answer_count=len(tally.close.marks if tally.close else tally.count.answers),
        origin=poll.origin,
        task=board.task_of(tally, now_ms) if poll.kind.traits.is_on_board else None,
        is_answered=own_answer is not None and own_answer.vote is not None,
        duty=queries.duty_of(peer, tally, now_ms),
        is_withdrawn=tally.withdrawal is not None,
        next_shift=rota.next_shift(tally, peer.id, now_ms),
        hosts=[api.HostShare(host, count) for host, count in counts_by_host.items()],
        has_fallen_short=pledges.has_fallen_short(tally),
        is_cancelled=gatherings.is_cancelled(peer, tally),
        is_reached=provisional.is_reached(peer, tally),
        has_result_so_far=provisional.has_result_so_far(peer, tally, now_ms),
        seen_correction=seen_correction_row(tally),
    )


def poll_details(peer: Peer, tally: Tally, now_ms: float) -> api.PollDetails:
    """Return a poll with its answers."""
    poll = tally.poll
    electorate = tally.electorate
    pass_rules, quorum = rules.rules_of(poll, electorate)
    dropped = dropouts.dropped_answers(tally)
    child = queries.passes_to(peer, tally, now_ms)
    refusal = seats.refusal_of(peer, tally, now_ms)
    return api.PollDetails(
        **asdict(poll_summary(peer, tally, now_ms)),
        body=tally.text.body,
        rules=sorted(pass_rules),
        quorum=quorum,
        counts_people=poll.counts_people,
        has_seats=electorate is not None and bool(electorate.seats),
        electorate=len(rules.voters_of(poll, electorate)) if electorate else None,
        closed_ms=shown_ms(tally.close.statement) if tally.close else None,
        answers=_answer_rows(peer, tally, dropped),
        unanswered=_unanswered(tally, dropped),
        outcome=_outcome_row(tally.outcome) if tally.outcome else None,
        notes=notes_of(peer, tally, now_ms),
        cannot_answer=refusal,
        if_chosen=_if_chosen(tally, peer.id, refusal, now_ms),
        passes_to=[circle_summary(peer, child)] if child else [],
        correction=correction_row(tally),
        earlier_texts=earlier_rows(tally),
        # A poll can claim to replace any other, so only a valid claim is passed on. A poll that is
        # asked again in a deputy's new circle counts as replaced too.
        replaces=poll.replaces if tally.predecessor else None,
        replaced_by=tally.replaced_by or queries.asked_again(peer, tally),
        can_change=changes.allowed(tally, peer.id),
        gatherings=gatherings.announced(peer, tally),
        offers_gathering=gatherings.composer_fields(peer, tally) is not None,
    )


def _unanswered(tally: Tally, dropped: list[SignedAnswer]) -> list[FeedId]:
    """Return the members who have not answered. A seat has answered if one of its delegates has."""
    poll = tally.poll
    # A task waits for nobody. While a poll is ``REPORTED``, its close lists answers that may be
    # missing here, and these could be anybody's.
    if poll.kind.traits.is_on_board or tally.state == REPORTED:
        return []
    electorate = tally.electorate
    answers = (*tally.count.answers, *tally.latest.answers)
    answered = {rules.voter_of(poll, electorate, answer.author) for answer in answers}
    # After the close, an old key's dropped answer stands for its person. Until then, the new key
    # should answer again.
    if tally.circle and tally.state != OPEN:
        answered.update(tally.circle.newest_key(answer.author) for answer in dropped)
    # No answer is expected of those who came after the deadline, or who have left. The new key of
    # an earlier member does not count as a newcomer. A leaver is among the electors until the
    # steward has recorded the leave.
    unasked = new_people_after(tally.circle, poll.deadline_ms)
    if tally.state == OPEN:
        unasked.update(unrecorded_leaves(tally.circle))
    return [
        feed
        for feed in queries.electors(tally)
        if rules.voter_of(poll, electorate, feed) not in answered and feed not in unasked
    ]


def _outcome_row(outcome: Outcome) -> api.OutcomeRow:
    return api.OutcomeRow(
        message=outcome.statement.key,
        author=outcome.statement.author,
        choices=[*outcome.choices],
        body=outcome.body,
        totals=[*outcome.totals],
    )


def _takes_pledges(tally: Tally, now_ms: float) -> bool:
    """Return whether a new pledge can still change the verdict of a poll.

    A copy has no verdict of its own. After the deadline people can still join a pledge, but that
    changes no verdict.
    """
    poll = tally.poll
    is_deciding = poll.kind.traits.has_steps and poll.origin is None
    return is_deciding and tally.state == OPEN and not queries.is_overdue(poll, now_ms)


def _if_chosen(
    tally: Tally, own_id: FeedId, refusal: Refusal | None, now_ms: float
) -> list[int | None]:
    """Return, for each step of a pledge, the step that is met if the owner picks it.

    None stands for no step. The list is empty for a pledge of amounts, and for other kinds of poll.
    """
    # A pledge of amounts is one with a ``unit``, such as "EUR".
    if not tally.poll.kind.traits.has_steps or tally.poll.unit:
        return []
    would_count = refusal is None and _takes_pledges(tally, now_ms)
    return pledges.if_chosen(tally, own_id, would_count=would_count)


def _answer_rows(peer: Peer, tally: Tally, dropped: list[SignedAnswer]) -> list[api.AnswerRow]:
    """Return the latest answers of members and the owner, and counted ones that they replaced.

    So somebody who has changed their vote too late has two rows. The rows are in the order of time.
    The dropped answers of former members come without their reasons, as do those of hidden people.
    """
    poll = tally.poll
    circle = tally.circle
    # If the wider circle has closed without this copy's totals, none of its answers was counted.
    counted = set() if seats.is_left_out(peer, tally) else {*map(essence_of, tally.count.answers)}
    # The acting answers take part in a pledge at the step that is met, or would be so far. The
    # *essence* of an answer is its author, guest and vote, so a changed reason does not matter.
    acting = {*map(essence_of, queries.acting_answers(tally))}
    last_by_person = _last_answers(tally, peer.id, dropped)
    # These are the counted answers that their authors have changed or withdrawn too late.
    superseded = {
        _person_of(answer): answer
        for answer in tally.count.answers
        if last_by_person[_person_of(answer)].vote != answer.vote
    }
    # A withdrawal is listed only beside the counted answer that it withdraws.
    latest = [
        answer for person, answer in last_by_person.items() if answer.vote or person in superseded
    ]
    # These people are hidden by the owner's block or mute, or by the blocks of others. Their votes
    # show, but not their reasons.
    hidden = network_of(peer, peer.id).hidden
    # A delegate's report is compared with the close of their circle's copy, if that is stored here.
    copies = queries.copies_of(peer, poll) if poll.counts_people else []
    answers = [*superseded.values(), *latest]
    answers.sort(key=lambda answer: shown_ms(answer.statement))
    rows = []
    for answer in answers:
        vote = answer.vote or Vote()
        essence = essence_of(answer)
        # The voter is the author, or the id of the circle whose seat the author answers for.
        voter = rules.voter_of(poll, tally.electorate, answer.author)
        seat_id = MsgId(voter) if voter and voter != answer.author else None
        earlier_text = corrections.earlier_text(tally, answer)
        rows.append(
            api.AnswerRow(
                message=answer.statement.key,
                author=answer.author,
                guest=answer.guest,
                at_ms=shown_ms(answer.statement),
                choices=[*vote.choices],
                maybe=[*vote.maybe],
                amount=vote.amount if poll.unit and vote.choices else None,
                companions=[*vote.companions],
                reason="" if answer.author in hidden else answer.reason,
                is_counted=essence in counted,
                is_latest=last_by_person[_person_of(answer)] is answer,
                is_withdrawn=answer.vote is None,
                is_acting=essence in acting,
                is_done=answer.is_done,
                seat=seat_name(peer, circle, seat_id) if circle and seat_id else None,
                totals=[*vote.report.totals] if vote.report and vote.report.totals else None,
                report=compare_report(vote.report, copies) if vote.report else None,
                earlier_text=earlier_text.statement.key if earlier_text else None,
                unseen=[*answer.unseen],
            )
        )
    return rows


def _last_answers(
    tally: Tally, own_id: FeedId, dropped: list[SignedAnswer]
) -> dict[tuple[FeedId, str], SignedAnswer]:
    """Return the last answer, even a withdrawal, of each person who may get a row."""
    voters = {answer.author for answer in (*tally.count.answers, *tally.latest.answers)}
    # A rota's count also has former members, for their past shifts. They are added below.
    if tally.poll.starts and tally.circle:
        voters.intersection_update(tally.circle.members)
    # A withdrawal is in neither count, so the members are added. So is the owner, who sees their
    # own answer even if it does not count.
    voters |= {own_id, *queries.electors(tally)}
    last_by_person = {
        _person_of(answer): answer for answer in tally.messages.answers if answer.author in voters
    }
    if tally.poll.starts:
        # Former members keep only their past shifts, so their answers come from the count, where
        # they are cut down to these, and not as they were signed.
        last_by_person |= {_person_of(answer): answer for answer in tally.latest.answers}
    for answer in dropped:
        # A dropped answer gets a row only if its person has none yet.
        last_by_person.setdefault(_person_of(answer), replace(answer, reason=""))
    return last_by_person


def _person_of(answer: SignedAnswer) -> tuple[FeedId, str]:
    """Return who an answer is for: its author, and the author's guest ("" for none)."""
    return answer.author, answer.guest.casefold()
