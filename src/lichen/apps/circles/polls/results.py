"""Builds the results of the ``polls.*`` methods from tallies. Pages and commands show these."""

from collections import Counter
from collections.abc import Iterator, Sequence

from msgspec.structs import asdict

from lichen.apps.circles import (
    api,
    board,
    corrections,
    gatherings,
    pledges,
    proposals,
    queries,
    rota,
    rules,
)
from lichen.apps.circles.api import Note
from lichen.apps.circles.content import (
    DATE,
    PLEDGE,
    SIGN_UP,
    TASK,
    Outcome,
    Report,
    SignedAnswer,
    Vote,
    parse_report,
)
from lichen.apps.circles.membership.results import (
    circle_summary,
    feed_notes,
    fork_notes,
    name_of,
    seat_name,
)
from lichen.apps.circles.polls import changes, deadlines, seats
from lichen.apps.circles.polls.change_results import change_notes, correction_row, earlier_rows
from lichen.apps.circles.rules import CHECKED, INVALID, MET, OPEN, REPORTED, Tally
from lichen.apps.circles.view import POLLS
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
    unseen = Counter(index for each in tally.count.answers for index in each.unseen)
    return api.PollSummary(
        id=poll.key,
        kind=poll.kind,
        title=tally.text.title,
        asker=poll.asker,
        asked_ms=shown_ms(poll.statement),
        deadline_ms=poll.deadline_ms,
        circle=poll.circle,
        circle_name=name_of(tally.circle),
        is_private=bool(poll.statement.readers),
        options=[
            api.Option(
                label=label,
                number=poll.numbers[index] if poll.numbers else None,
                total=totals[index],
                maybe=totals[count + index] if poll.kind == DATE else 0,
                latest=tally.latest.totals[index],
                start_ms=poll.times[index] if poll.times else None,
                end_ms=poll.end_of(index),
                is_day=None if poll.days is None else index in poll.days,
                has_begun=index in begun,
                unseen=unseen[index],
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
        task=board.task_of(tally, now_ms) if poll.kind == TASK else None,
        is_answered=own is not None and own.vote is not None,
        duty=queries.duty_of(peer, tally, now_ms),
        is_withdrawn=tally.withdrawal is not None,
        next_shift=rota.next_shift(tally, peer.id, now_ms),
    )


def poll_details(peer: Peer, tally: Tally, now_ms: float) -> api.PollDetails:
    """Return a poll with its answers."""
    poll, electorate = tally.poll, tally.electorate
    applied, quorum = rules.rules_of(poll, electorate)
    given = (*tally.count.answers, *tally.latest.answers)
    answered = {rules.voter_of(poll, electorate, each.author) for each in given}
    # A counted answer that is missing here could be anybody's.
    knows_unanswered = poll.kind != TASK and tally.state != REPORTED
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
        answers=_answer_rows(peer, tally),
        unanswered=[
            feed
            for feed in (queries.electors(tally) if knows_unanswered else ())
            if rules.voter_of(poll, electorate, feed) not in answered
        ],
        outcome=_outcome_row(tally.outcome) if tally.outcome else None,
        notes=[
            *change_notes(tally, peer.id),
            *_state_notes(peer, tally, now_ms),
            *_late_notes(tally),
            *_copy_notes(peer, tally),
            *seats.notes(peer, tally),
            *feed_notes(peer, queries.electors(tally) if tally.state != CHECKED else ()),
        ],
        cannot_answer=refusal,
        if_chosen=_if_chosen(tally, peer.id, refusal, now_ms),
        passes_to=[circle_summary(child, peer.id)] if child else [],
        correction=correction_row(tally),
        earlier_texts=earlier_rows(tally),
        replaces=poll.replaces if tally.predecessor else None,
        replaced_by=tally.replaced_by,
        can_change=changes.allowed(tally, peer.id),
        gatherings=gatherings.announced(peer, tally),
        offers_gathering=gatherings.composer_fields(peer, tally) is not None,
    )


def _outcome_row(outcome: Outcome) -> api.OutcomeRow:
    key, author = outcome.statement.key, outcome.statement.author
    return api.OutcomeRow(key, author, [*outcome.choices], outcome.body, [*outcome.totals])


def _takes_pledges(tally: Tally, now_ms: float) -> bool:
    """Return whether a new pledge can still change the verdict of a poll."""
    poll = tally.poll
    is_deciding = poll.kind == PLEDGE and poll.origin is None
    return is_deciding and tally.state == OPEN and not queries.is_overdue(poll, now_ms)


def _if_chosen(tally: Tally, own: FeedId, refusal: str | None, now_ms: float) -> list[int | None]:
    if tally.poll.kind != PLEDGE or tally.poll.unit:
        return []
    would_count = refusal is None and _takes_pledges(tally, now_ms)
    return pledges.if_chosen(tally, own, would_count=would_count)


def _said(answer: SignedAnswer) -> object:
    """Return a key that is equal for answers with the same author, guest and vote."""
    return answer.author, answer.guest.casefold(), answer.vote


def _answer_rows(peer: Peer, tally: Tally) -> list[api.AnswerRow]:
    """Return the latest answers of members and the owner, and counted ones that they replaced."""
    poll, circle = tally.poll, tally.circle
    counted = set() if seats.is_left_out(peer, tally) else {*map(_said, tally.count.answers)}
    acting = {*map(_said, queries.acting(tally))}
    voters = {each.author for each in (*tally.count.answers, *tally.latest.answers)}
    voters |= {peer.id, *queries.electors(tally)}
    last = {(e.author, e.guest.casefold()): e for e in tally.messages.answers if e.author in voters}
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
        vote, said = each.vote or Vote(), _said(each)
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
                report=_compare(vote.report, copies) if vote.report else None,
                earlier_text=earlier.statement.key if earlier else None,
                unseen=[*each.unseen],
            )
        )
    return rows


def _compare(report: Report, copies: Sequence[Tally]) -> str:
    """Compare a report with the close of the child's copy, if that is stored here."""
    if report.totals is None:
        return "contests"
    closed = [e for e in copies if e.poll.circle == report.circle and e.close is not None]
    if not closed:
        return "unchecked"
    is_same = any(e.state != INVALID and e.count.totals == report.totals for e in closed)
    return "matches" if is_same else "differs"


def _state_notes(peer: Peer, tally: Tally, now_ms: float) -> Iterator[Note]:
    poll, close = tally.poll, tally.close
    closer = [tally.closer] if tally.closer else []
    if not queries.is_in_order(tally):
        yield Note("outsider" if tally.circle else "no-circle", [poll.asker])
    if tally.state == OPEN and closer and queries.is_overdue(poll, now_ms):
        yield Note("waiting" if poll.circle else "running", closer)
    if tally.state == REPORTED and close is not None:
        yield Note("unchecked", count=len(close.marks) - len(tally.count.answers))
    if tally.state == INVALID:
        yield Note(tally.problem, closer)
    if close and tally.count.verdict != rules.Verdict(MET, (len(poll.options) - 1,)):
        if not queries.is_overdue(poll, close.statement.claimed_ms + 1):
            yield Note("early", closer)
        elif deadlines.arrived_early(tally):
            yield Note("arrived-early", closer)
    if proposals.is_decided_by_change(tally):
        yield Note("rule-changed")
    if poll.kind == SIGN_UP:
        slots = zip(poll.numbers, tally.latest.totals, strict=True)
        if any(total > needed for needed, total in slots):
            yield Note("overfull")
    yield from fork_notes(peer, tally.closer if close else None)


def _late_notes(tally: Tally) -> Iterator[Note]:
    """Yield notes about late and withdrawn answers, and whether they would change the verdict."""
    if tally.state == INVALID or tally.latest is tally.count:
        return
    counted, verdict = {*map(_said, tally.count.answers)}, tally.verdict
    late = [each for each in tally.latest.answers if _said(each) not in counted]
    present = {each.author for each in tally.latest.answers}
    gone = [each.author for each in tally.count.answers if each.author not in present]
    is_final = tally.state == CHECKED and tally.poll.origin is None
    if gone:
        yield Note("withdrawn", gone)
    if tally.poll.kind == PLEDGE and verdict is not None and verdict.name == MET:
        step = verdict.choices[0] if is_final else None
        if step is not None and tally.latest.totals[step] < tally.poll.numbers[step]:
            yield Note("broken")
    elif late or gone:
        is_decisive = is_final and tally.latest.verdict != verdict
        count = len({*gone, *(each.author for each in late)})
        yield Note("would-change" if is_decisive else "not-counted", count=count)


def _copy_notes(peer: Peer, copy: Tally) -> Iterator[Note]:
    """Yield notes about a copy: who sees its totals, and whether its report and result are true."""
    poll, close = copy.poll, copy.close
    if poll.origin is None:
        return
    if copy.state == OPEN and copy.withdrawal is None:
        yield Note("totals-private" if poll.statement.readers else "totals-public")
    about = peer.statements(POLLS).read(close.statement.key, _reports) if close else ()
    for each in about:
        report = parse_report(poll, each.content.get("report"))
        is_ours = copy.circle is not None and each.author in copy.circle.ever_members
        if is_ours and report is not None and _compare(report, [copy]) == "differs":
            yield Note("report-differs", [each.author])
    top = queries.tally_of(peer, poll.origin)
    if copy.verdict is not None and copy.outcome is not None:
        code = "result-unchecked"
        if top is not None and top.state != OPEN:
            code = "result-matches" if top.verdict == copy.verdict else "result-differs"
        yield Note(code, [copy.outcome.statement.author])


def _reports(_close: str, statements: Sequence[Statement]) -> list[Statement]:
    """Return each author's latest report of a close."""
    audible = (each for each in statements if not each.is_silenced)
    return [*{e.author: e for e in sorted(audible, key=lambda e: e.sequence)}.values()]
