"""Builds the results of the ``polls.*`` methods from tallies. Pages and commands show these."""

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
from lichen.apps.circles.content import (
    Outcome,
    SignedAnswer,
    Vote,
)
from lichen.apps.circles.departures import new_people_after, unrecorded_leaves
from lichen.apps.circles.membership.results import (
    circle_summary,
    name_of,
    seat_name,
)
from lichen.apps.circles.polls import changes, provisional, seats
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
    """Return the time to show for a message."""
    return believable_ms(statement.claimed_ms, statement.received_ms)


def poll_summary(peer: Peer, tally: Tally, now_ms: float) -> api.PollSummary:
    """Return the summary of a poll."""
    poll = tally.poll
    totals = tally.count.totals
    count = len(poll.options)
    own = queries.own_answer(tally, peer.id)
    begun = rota.begun(poll, now_ms)
    ended = rota.ended(poll, now_ms)
    unseen = Counter(index for each in tally.count.answers for index in each.unseen)
    shares = peer.circles.count_by_host([each.statement for each in tally.count.answers])
    return api.PollSummary(
        id=poll.key,
        kind=poll.kind,
        title=tally.text.title,
        asker=poll.asker,
        asked_ms=shown_ms(poll.statement),
        deadline_ms=poll.deadline_ms,
        circle=poll.circle,
        circle_name=name_of(tally.circle),
        is_in_old_circle=bool(tally.circle and peer.circles.is_continued(tally.circle)),
        is_private=bool(poll.statement.readers),
        options=[
            api.Option(
                label=label,
                number=poll.numbers[index] if poll.numbers else None,
                total=totals[index],
                maybe=totals[count + index] if poll.kind.traits.takes_maybe else 0,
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
        outlook=tally.latest.verdict,
        so_far=tally.count.verdict,
        settled=tally.settled,
        need=pledges.need_of(tally) if _takes_pledges(tally, now_ms) else None,
        answer_count=len(tally.close.marks if tally.close else tally.count.answers),
        origin=poll.origin,
        task=board.task_of(tally, now_ms) if poll.kind.traits.is_on_board else None,
        is_answered=own is not None and own.vote is not None,
        duty=queries.duty_of(peer, tally, now_ms),
        is_withdrawn=tally.withdrawal is not None,
        next_shift=rota.next_shift(tally, peer.id, now_ms),
        hosts=[api.HostShare(*each) for each in shares.items()],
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
    applied, quorum = rules.rules_of(poll, electorate)
    given = (*tally.count.answers, *tally.latest.answers)
    answered = {rules.voter_of(poll, electorate, each.author) for each in given}
    dropped = dropouts.dropped_answers(tally)
    if tally.circle and tally.state != OPEN:  # until then, a new key should answer again
        answered.update(tally.circle.newest_key(each.author) for each in dropped)
    # A counted answer that is missing here could be anybody's.
    knows_unanswered = not poll.kind.traits.is_on_board and tally.state != REPORTED
    unasked = new_people_after(tally.circle, poll.deadline_ms)
    if tally.state == OPEN:
        unasked.update(unrecorded_leaves(tally.circle))
    child = queries.passes_to(peer, tally, now_ms)
    refusal = seats.refusal_of(peer, tally, now_ms)
    return api.PollDetails(
        **asdict(poll_summary(peer, tally, now_ms)),
        body=tally.text.body,
        rules=sorted(applied),
        quorum=quorum,
        counts_people=poll.counts_people,
        has_seats=electorate is not None and bool(electorate.seats),
        electorate=len(rules.voters_of(poll, electorate)) if electorate else None,
        closed_ms=shown_ms(tally.close.statement) if tally.close else None,
        answers=_answer_rows(peer, tally, dropped),
        unanswered=[
            feed
            for feed in (queries.electors(tally) if knows_unanswered else ())
            if rules.voter_of(poll, electorate, feed) not in answered and feed not in unasked
        ],
        outcome=_outcome_row(tally.outcome) if tally.outcome else None,
        notes=notes_of(peer, tally, now_ms),
        cannot_answer=refusal,
        if_chosen=_if_chosen(tally, peer.id, refusal, now_ms),
        passes_to=[circle_summary(peer, child)] if child else [],
        correction=correction_row(tally),
        earlier_texts=earlier_rows(tally),
        replaces=poll.replaces if tally.predecessor else None,
        replaced_by=tally.replaced_by or queries.asked_again(peer, tally),
        can_change=changes.allowed(tally, peer.id),
        gatherings=gatherings.announced(peer, tally),
        offers_gathering=gatherings.composer_fields(peer, tally) is not None,
    )


def _outcome_row(outcome: Outcome) -> api.OutcomeRow:
    key = outcome.statement.key
    author = outcome.statement.author
    return api.OutcomeRow(key, author, [*outcome.choices], outcome.body, [*outcome.totals])


def _takes_pledges(tally: Tally, now_ms: float) -> bool:
    """Return whether a new pledge can still change the verdict of a poll."""
    poll = tally.poll
    is_deciding = poll.kind.traits.has_steps and poll.origin is None
    return is_deciding and tally.state == OPEN and not queries.is_overdue(poll, now_ms)


def _if_chosen(
    tally: Tally, own: FeedId, refusal: Refusal | None, now_ms: float
) -> list[int | None]:
    if not tally.poll.kind.traits.has_steps or tally.poll.unit:
        return []
    would_count = refusal is None and _takes_pledges(tally, now_ms)
    return pledges.if_chosen(tally, own, would_count=would_count)


def _answer_rows(peer: Peer, tally: Tally, dropped: list[SignedAnswer]) -> list[api.AnswerRow]:
    """Return the latest answers of members and the owner, and counted ones that they replaced.

    The dropped answers of former members come without their reasons.
    """
    poll = tally.poll
    circle = tally.circle
    counted = set() if seats.is_left_out(peer, tally) else {*map(essence_of, tally.count.answers)}
    acting = {*map(essence_of, queries.acting(tally))}
    voters = {each.author for each in (*tally.count.answers, *tally.latest.answers)}
    if poll.starts and circle:
        voters.intersection_update(circle.members)
    voters |= {peer.id, *queries.electors(tally)}
    last = {(e.author, e.guest.casefold()): e for e in tally.messages.answers if e.author in voters}
    if poll.starts:  # former members have only their past shifts
        last |= {(e.author, e.guest.casefold()): e for e in tally.latest.answers}
    for each in dropped:
        last.setdefault((each.author, each.guest.casefold()), replace(each, reason=""))
    replaced = {
        place: each
        for each in tally.count.answers
        if last[place := (each.author, each.guest.casefold())].vote != each.vote
    }
    latest = [each for place, each in last.items() if each.vote or place in replaced]
    hidden = network_of(peer, peer.id).hidden
    copies = queries.copies_of(peer, poll) if poll.counts_people else []
    rows = []
    for each in sorted([*replaced.values(), *latest], key=lambda e: shown_ms(e.statement)):
        vote = each.vote or Vote()
        said = essence_of(each)
        seat = rules.voter_of(poll, tally.electorate, each.author)
        earlier = corrections.earlier_text(tally, each)
        rows.append(
            api.AnswerRow(
                message=each.statement.key,
                author=each.author,
                guest=each.guest,
                at_ms=shown_ms(each.statement),
                choices=[*vote.choices],
                maybe=[*vote.maybe],
                amount=vote.amount if poll.unit and vote.choices else None,
                companions=[*vote.companions],
                reason="" if each.author in hidden else each.reason,
                is_counted=said in counted,
                is_latest=last[each.author, each.guest.casefold()] is each,
                is_withdrawn=each.vote is None,
                is_acting=said in acting,
                is_done=each.is_done,
                seat=seat_name(peer, circle, MsgId(seat))
                if circle and seat not in (None, each.author) and seat
                else None,
                totals=[*vote.report.totals] if vote.report and vote.report.totals else None,
                report=compare_report(vote.report, copies) if vote.report else None,
                earlier_text=earlier.statement.key if earlier else None,
                unseen=[*each.unseen],
            )
        )
    return rows
