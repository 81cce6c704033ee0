"""The notes on a poll: what a reader should know before relying on its count. Thread-safe."""

from collections.abc import Iterator, Sequence

from lichen.apps.circles import (
    corrections,
    dropouts,
    pledges,
    proposals,
    queries,
    rules,
)
from lichen.apps.circles.api import Note
from lichen.apps.circles.codes import PollNote
from lichen.apps.circles.content import (
    Report,
    SignedAnswer,
    parse_report,
)
from lichen.apps.circles.membership.results import (
    feed_notes,
    fork_notes,
)
from lichen.apps.circles.membership.stewardship import can_write, vacancy_notes
from lichen.apps.circles.polls import absences, deadlines, moves, seats
from lichen.apps.circles.polls.change_results import change_notes
from lichen.apps.circles.rules import CHECKED, INVALID, MET, OPEN, REPORTED, Tally
from lichen.apps.circles.tallies import read_beside
from lichen.feed.message import FeedId
from lichen.sdk import Peer, Statement


def notes_of(peer: Peer, tally: Tally, now_ms: float) -> list[Note]:
    """Return all notes on a poll."""
    electors = queries.electors(tally) if tally.state != CHECKED else ()
    not_back = moves.not_back(peer, tally) if tally.state == OPEN else ()
    return [
        *_stranded_notes(peer, tally),
        *change_notes(tally, peer.id),
        *moves.notes(peer, tally),
        *_state_notes(peer, tally, now_ms),
        *_late_notes(tally),
        *_unreliable_notes(peer, tally),
        *_companion_notes(tally, peer.id),
        *_copy_notes(peer, tally),
        *seats.notes(peer, tally),
        *feed_notes(peer, [*dict.fromkeys([*electors, *not_back])]),
        *fork_notes(peer, [tally.closer, *electors]),
    ]


def essence_of(answer: SignedAnswer) -> object:
    """Return a key that is equal for answers with the same author, guest and vote."""
    return answer.author, answer.guest.casefold(), answer.vote


def compare_report(report: Report, copies: Sequence[Tally]) -> str:
    """Compare a report with the close of the child's copy, if that is stored here."""
    if report.totals is None:
        return "contests"
    closed = [e for e in copies if e.poll.circle == report.circle and e.close is not None]
    if not closed:
        return "unchecked"
    is_same = any(e.state != INVALID and e.count.totals == report.totals for e in closed)
    return "matches" if is_same else "differs"


def _state_notes(peer: Peer, tally: Tally, now_ms: float) -> Iterator[Note]:
    poll = tally.poll
    close = tally.close
    closer = [tally.closer] if tally.closer else []
    if not queries.is_in_order(tally):
        yield Note("outsider" if tally.circle else "no-circle", [poll.asker])
    if vacancy := _vacancy_notes(peer, tally):
        yield from vacancy
    elif tally.state == OPEN and not tally.verdict and closer and queries.is_overdue(poll, now_ms):
        yield Note("waiting" if poll.circle else "running", closer)
        can_wait = corrections.is_worth_extending(poll, now_ms)
        missing = absences.missing(peer, tally, now_ms) if can_wait else []
        # More time alone does not help those whom a fork cuts off. They have their own note.
        if late := [feed for each in missing if each.code != "unreached" for feed in each.people]:
            yield Note("answers-missing", late)
    if tally.state == REPORTED and close is not None:
        yield Note("unchecked", count=len(close.marks) - len(tally.count.answers))
    if tally.problem:
        yield Note(tally.problem, closer)
    if close and tally.count.verdict != rules.Verdict(MET, (len(poll.options) - 1,)):
        if not queries.is_overdue(poll, close.statement.claimed_ms + 1):
            yield Note("early", closer)
        elif deadlines.arrived_early(tally):
            yield Note("arrived-early", closer)
    if proposals.is_decided_by_change(tally):
        yield Note("rule-changed")
    if dropouts.is_decided_by_departure(tally):
        yield Note("members-changed")
    if poll.kind.traits.has_slots:
        slots = zip(poll.numbers, tally.latest.totals, strict=True)
        if any(total > needed for needed, total in slots):
            yield Note("overfull")


def _stranded_notes(peer: Peer, tally: Tally) -> list[Note]:
    """Return that a poll's asker is gone, with the take-over only if the steward can do that."""
    circle = tally.circle
    if circle is None or not tally.is_stranded:
        return []
    # To the others, the steward of a continued circle is out of office.
    is_in_office = circle.steward == peer.id or not peer.circles.is_continued(circle)
    if is_in_office and can_write(peer, circle, circle.steward):
        return [Note("asker-left", [circle.steward])]
    return [Note("asker-gone")]


def _unreliable_notes(peer: Peer, tally: Tally) -> list[Note]:
    """Return whose pledge counts in an old circle, although the street no longer has the key."""
    keys = moves.pledged_but_gone(peer, tally)
    if tally.circle is None or not keys:
        return []
    community = peer.circles.community(tally.circle)
    renewed = [key for key in keys if community.member(key).standing == "here"]
    former = [key for key in keys if key not in renewed]
    notes = Note("counted-former", former), Note("counted-replaced", renewed)
    return [note for note in notes if note.people]


def _vacancy_notes(peer: Peer, tally: Tally) -> list[Note]:
    """Return the way on for an open poll that needs a steward who has left or moved."""
    needs_steward = tally.is_stranded or rules.is_closed_by_steward(tally.poll)
    if tally.circle is None or tally.state != OPEN or tally.withdrawal or not needs_steward:
        return []
    return vacancy_notes(peer, tally.circle)


def _companion_notes(tally: Tally, own: FeedId) -> Iterator[Note]:
    """Yield a note if the owner's pledge waits for somebody who has no vote."""
    given = queries.own_answer(tally, own)
    if given and given.vote and tally.circle and tally.state == OPEN:
        named = given.vote.companions
        absent = [f for f in named if rules.voter_of(tally.poll, tally.circle, f) != f]
        renewable = [feed for feed in absent if feed in tally.circle.replaced]
        if gone := [feed for feed in absent if feed not in renewable]:
            yield Note("companion-gone", gone)
        if renewable:
            yield Note("companion-replaced", renewable)


def _late_notes(tally: Tally) -> Iterator[Note]:
    """Yield notes on late, withdrawn and dropped answers, and whether they change the verdict."""
    dropped = dropouts.dropped_answers(tally)
    if tally.state == INVALID or (tally.latest is tally.count and not dropped):
        return
    counted = {*map(essence_of, tally.count.answers)}
    verdict = tally.verdict
    late = [each for each in tally.latest.answers if essence_of(each) not in counted]
    present = {each.author for each in tally.latest.answers}
    gone = [each.author for each in tally.count.answers if each.author not in present]
    is_final = tally.state == CHECKED and tally.poll.origin is None
    former = [feed for feed in gone if corrections.has_left(feed, tally.circle)]
    if withdrawn := [feed for feed in gone if feed not in former]:
        yield Note("withdrawn", withdrawn)
    newest_keys = {feed: tally.circle.newest_key(feed) for feed in former if tally.circle}
    # Somebody who has answered again with their new key is still in it.
    missing = [feed for feed in former if newest_keys[feed] not in present]
    is_pledge = tally.poll.kind.traits.has_steps
    staying = tally.circle.remaining() if is_pledge and missing and tally.circle else ()
    if without_key := [feed for feed in missing if newest_keys[feed] not in staying]:
        yield Note("counted-former", without_key)
    if with_new_key := [feed for feed in missing if newest_keys[feed] in staying]:
        yield Note("counted-replaced", with_new_key)
    if tally.poll.kind.traits.has_steps and verdict is not None and verdict.name == MET:
        if pledges.has_fallen_short(tally):
            yield Note("broken")
    elif late or gone or dropped:
        differs = tally.latest.verdict != verdict or (dropped and dropouts.would_change(tally))
        count = len({*gone, *(each.author for each in (*late, *dropped))})
        yield Note("would-change" if is_final and differs else "not-counted", count=count)


def _copy_notes(peer: Peer, copy: Tally) -> Iterator[Note]:
    """Yield notes about a copy: who sees its totals, and whether its report and result are true."""
    poll = copy.poll
    close = copy.close
    if poll.origin is None:
        return
    if copy.state == OPEN and copy.withdrawal is None:
        yield Note("totals-private" if poll.statement.readers else "totals-public")
    about = read_beside(peer, copy, close.statement.key, _reports) if close else ()
    for each in about:
        report = parse_report(poll, each.content.get("report"))
        is_ours = copy.circle is not None and each.author in copy.circle.ever_members
        if is_ours and report is not None and compare_report(report, [copy]) == "differs":
            yield Note("report-differs", [each.author])
    top = queries.tally_of(peer, poll.origin)
    if copy.verdict is not None and copy.outcome is not None:
        code: PollNote = "result-unchecked"
        if top is not None and top.state != OPEN:
            code = "result-matches" if top.verdict == copy.verdict else "result-differs"
        yield Note(code, [copy.outcome.statement.author])


def _reports(_close: str, statements: Sequence[Statement]) -> list[Statement]:
    """Return each author's latest report of a close."""
    audible = (each for each in statements if not each.is_silenced)
    return [*{e.author: e for e in sorted(audible, key=lambda e: e.sequence)}.values()]
