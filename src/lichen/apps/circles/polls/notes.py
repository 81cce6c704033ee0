"""The notes on a poll: what a reader should know before relying on its count. Thread-safe.

A ``Note`` is a code with some people or a number. ``results.py`` puts them into a poll's details,
and ``wording.py`` has the sentence for each code. Notes change no count.

The *closer* ends a poll with a *close*, which lists the counted answers. ``tally.count`` has these,
or while the poll is ``OPEN`` those that a close would list. ``tally.latest`` has everybody's latest
answer, however late. A closed poll is ``REPORTED`` while some messages to check it are missing
here, and then ``CHECKED`` or ``INVALID``.

A *copy* is a poll that a wider circle has passed down; its ``origin`` is the top poll. A delegate
*reports* its totals upwards, and its steward brings the verdict back as its *outcome*. A *pledge*
(``has_steps``) is a promise to act if enough others do. The *owner* is the person whose peer this
is.

``tally.verdict`` is the decision, and the ``verdict`` of a count is what its answers would give.
The ``electors`` are the members of a poll's circle or conversation. The steward can *replace* a
member's key by the same person's new one, which ``newest_key`` returns.
"""

from collections.abc import Iterator, Sequence

from lichen.apps.circles import corrections, dropouts, pledges, proposals, queries, rules
from lichen.apps.circles.api import Note
from lichen.apps.circles.codes import PollNote
from lichen.apps.circles.content import Report, SignedAnswer, parse_report
from lichen.apps.circles.membership.results import feed_notes, fork_notes
from lichen.apps.circles.membership.stewardship import can_write, vacancy_notes
from lichen.apps.circles.polls import absences, deadlines, moves, seats
from lichen.apps.circles.polls.change_results import change_notes
from lichen.apps.circles.rules import CHECKED, INVALID, MET, OPEN, REPORTED, Tally
from lichen.apps.circles.tallies import read_beside
from lichen.feed.message import FeedId
from lichen.sdk import Peer, Statement


def notes_of(peer: Peer, tally: Tally, now_ms: float) -> list[Note]:
    """Return all notes on a poll."""
    # The notes on feeds say why somebody's messages may not arrive. A checked poll has all its
    # counted answers, so it gets none on its voters. ``not_back`` has those who have yet to join
    # the new circle in which the poll was asked again.
    electors = queries.electors(tally) if tally.state != CHECKED else ()
    not_back = moves.not_back(peer, tally) if tally.state == OPEN else ()
    return [
        *_stranded_notes(peer, tally),
        *change_notes(tally, peer.id),
        *moves.notes(peer, tally),
        *_state_notes(peer, tally, now_ms),
        *_uncounted_notes(tally),
        *_unreliable_notes(peer, tally),
        *_companion_notes(tally, peer.id),
        *_copy_notes(peer, tally),
        *seats.notes(peer, tally),
        *feed_notes(peer, [*dict.fromkeys([*electors, *not_back])]),
        *fork_notes(peer, [tally.closer, *electors]),
    ]


def essence_of(answer: SignedAnswer) -> object:
    """Return a key that is equal for answers with the same author, guest and vote.

    So an answer that changes only its reason is still the one that was counted.
    """
    return answer.author, answer.guest.casefold(), answer.vote


def compare_report(report: Report, copies: Sequence[Tally]) -> str:
    """Compare a delegate's report with the close of its circle's copy among ``copies``.

    Returns "matches" or "differs", or "unchecked" if no such close is stored here. A report without
    totals disputes that of the seat's other delegate, and gives "contests".
    """
    if report.totals is None:
        return "contests"
    closed = [
        copy for copy in copies if copy.poll.circle == report.circle and copy.close is not None
    ]
    if not closed:
        return "unchecked"
    is_same = any(copy.state != INVALID and copy.count.totals == report.totals for copy in closed)
    return "matches" if is_same else "differs"


def _state_notes(peer: Peer, tally: Tally, now_ms: float) -> Iterator[Note]:
    """Yield what an overdue poll waits for, and what is doubtful about a close or a count."""
    poll = tally.poll
    close = tally.close
    closer = [tally.closer] if tally.closer else []
    # The asker was never a member of the circle that the poll names, or that circle is not stored
    # here.
    if not queries.is_in_order(tally):
        yield Note("outsider" if tally.circle else "no-circle", [poll.asker])
    # If the poll needs a steward who is gone, that note takes the place of "waiting". A copy can
    # have the wider circle's verdict while it is still open, and is then not "waiting". There is no
    # closer for a sign-up, a task, a withdrawn poll, or one whose asker would close it but has
    # left.
    if vacancy := _vacancy_notes(peer, tally):
        yield from vacancy
    elif tally.state == OPEN and not tally.verdict and closer and queries.is_overdue(poll, now_ms):
        # Outside circles the asker may never close it, and it then stays a running count.
        yield Note("waiting" if poll.circle else "running", closer)
        # This is False if the deadline is fixed because the poll spans circles, or if all its dates
        # have passed.
        is_extendable = corrections.is_worth_extending(poll, now_ms)
        absence_notes = absences.missing(peer, tally, now_ms) if is_extendable else []
        # The note advises a later deadline. That alone does not help those whom a fork of the
        # closer's feed cuts off, who have a note of their own.
        helped = [note for note in absence_notes if note.code != "unreached"]
        if missing := [feed for note in helped for feed in note.people]:
            yield Note("answers-missing", missing)
    if tally.state == REPORTED and close is not None:
        # A mark is the short id of an answer that the close lists, so this counts the listed
        # answers that are missing here.
        yield Note("unchecked", count=len(close.marks) - len(tally.count.answers))
    # The close is invalid, and the problem, such as "wrong-totals", is the code.
    if tally.problem:
        yield Note(tally.problem, closer)
    # A pledge at its highest step is meant to close before its deadline.
    if close and tally.count.verdict != rules.Verdict(MET, (len(poll.options) - 1,)):
        # With the 1 ms, a close that is dated exactly at the deadline is not early.
        if not queries.is_overdue(poll, close.statement.claimed_ms + 1):
            yield Note("early", closer)
        elif deadlines.arrived_early(tally):  # its date may be false
            yield Note("arrived-early", closer)
    # The circle's rules at the time of asking would give another verdict.
    if proposals.is_decided_by_change(tally):
        yield Note("rule-changed")
    # So would counting those who left after the deadline, or have a new key.
    if dropouts.is_decided_by_departure(tally):
        yield Note("members-changed")
    # People can take the last place of a slot while their peers are apart, and the count turns
    # nobody away. ``numbers`` has how many people each slot needs.
    if poll.kind.traits.has_slots:
        slots = zip(poll.numbers, tally.latest.totals, strict=True)
        if any(total > needed for needed, total in slots):
            yield Note("overfull")


def _stranded_notes(peer: Peer, tally: Tally) -> list[Note]:
    """Return the note that the asker, who would close the poll, has left the circle.

    "asker-left" adds that the steward can take the poll over. "asker-gone" is for a steward who
    cannot.
    """
    circle = tally.circle
    if circle is None or not tally.is_stranded:
        return []
    # To the others, the steward of a circle that the deputy has continued as a new one is out of
    # office. A steward who has left the circle's private group cannot write to it.
    is_in_office = circle.steward == peer.id or not peer.circles.is_continued(circle)
    if is_in_office and can_write(peer, circle, circle.steward):
        return [Note("asker-left", [circle.steward])]
    return [Note("asker-gone")]


def _unreliable_notes(peer: Peer, tally: Tally) -> list[Note]:
    """Return whose pledge counts in an old circle, although its continuation has lost the key.

    A continuation is the new circle with which a deputy carries on. Pledges stay in the old one.
    "counted-replaced" names those who have a new key, and "counted-former" those who are gone.
    """
    gone_keys = moves.pledged_but_gone(peer, tally)
    if tally.circle is None or not gone_keys:
        return []
    community = peer.circles.community(tally.circle)
    # "here" means that the person, under their newest key, has neither left nor been removed.
    renewed = [key for key in gone_keys if community.member(key).standing == "here"]
    former = [key for key in gone_keys if key not in renewed]
    notes = Note("counted-former", former), Note("counted-replaced", renewed)
    return [note for note in notes if note.people]


def _vacancy_notes(peer: Peer, tally: Tally) -> list[Note]:
    """Return who can go on if an open poll needs a steward who has left or has a new identity."""
    # A poll is *stranded* if its asker would close it but has left, so that the steward has to take
    # it over. The steward also closes a circle's proposals, choices and copies.
    needs_steward = tally.is_stranded or rules.is_closed_by_steward(tally.poll)
    if tally.circle is None or tally.state != OPEN or tally.withdrawal or not needs_steward:
        return []
    return vacancy_notes(peer, tally.circle)


def _companion_notes(tally: Tally, own_id: FeedId) -> Iterator[Note]:
    """Yield a note if the owner's pledge holds only with somebody who cannot answer.

    A *companion* is a person whom a pledge names as having to take part too. They must answer as
    themselves, so a former member or a delegate who answers for a seat will not do. If the
    companion has a new key, the owner can renew the pledge.
    """
    own_answer = queries.own_answer(tally, own_id)
    if own_answer and own_answer.vote and tally.circle and tally.state == OPEN:
        companions = own_answer.vote.companions
        # ``voter_of`` gives None for a non-member, and a circle's id for somebody who answers for a
        # seat.
        absent = [
            feed for feed in companions if rules.voter_of(tally.poll, tally.circle, feed) != feed
        ]
        renewable = [feed for feed in absent if feed in tally.circle.replaced]
        if gone := [feed for feed in absent if feed not in renewable]:
            yield Note("companion-gone", gone)
        if renewable:
            yield Note("companion-replaced", renewable)


def _uncounted_notes(tally: Tally) -> Iterator[Note]:
    """Yield notes on late, withdrawn and dropped answers, and whether they change the verdict.

    A *dropped* answer was in time, but its author left or was removed or replaced before the close.

        withdrawn           these people are counted, but have withdrawn since
        counted-former      they are counted, but have left the circle since
        counted-replaced    their pledge is counted under a key that has been replaced since
        broken              a met pledge has fallen short
        not-counted         the latest answers of this many people are not what was counted
        would-change        the same, and they would give another verdict
    """
    dropped = dropouts.dropped_answers(tally)
    # ``latest`` is the same object as ``count`` while the poll is open and no answer is late.
    if tally.state == INVALID or (tally.latest is tally.count and not dropped):
        return
    counted = {*map(essence_of, tally.count.answers)}
    verdict = tally.verdict
    late = [answer for answer in tally.latest.answers if essence_of(answer) not in counted]
    latest_authors = {answer.author for answer in tally.latest.answers}
    counted_but_gone = [
        answer.author for answer in tally.count.answers if answer.author not in latest_authors
    ]
    # "would-change" needs a checked close. A copy has no verdict of its own to change.
    is_final = tally.state == CHECKED and tally.poll.origin is None
    former = [feed for feed in counted_but_gone if corrections.has_left(feed, tally.circle)]
    if withdrawers := [feed for feed in counted_but_gone if feed not in former]:
        yield Note("withdrawn", withdrawers)
    newest_keys = {feed: tally.circle.newest_key(feed) for feed in former if tally.circle}
    # Somebody who has answered again with their new key is still in it.
    missing = [feed for feed in former if newest_keys[feed] not in latest_authors]
    is_pledge = tally.poll.kind.traits.has_steps
    # Only a pledge tells apart those who are still here with a new key: their promise may hold.
    # ``remaining`` are the members who have neither left nor been removed for good.
    staying = tally.circle.remaining() if is_pledge and missing and tally.circle else ()
    if without_key := [feed for feed in missing if newest_keys[feed] not in staying]:
        yield Note("counted-former", without_key)
    if with_new_key := [feed for feed in missing if newest_keys[feed] in staying]:
        yield Note("counted-replaced", with_new_key)
    # A met pledge stays met, and latecomers simply take part. It matters only whether enough are
    # left.
    if tally.poll.kind.traits.has_steps and verdict is not None and verdict.name == MET:
        if pledges.has_fallen_short(tally):
            yield Note("broken")
    elif late or counted_but_gone or dropped:
        # ``latest`` lacks the dropped answers, so ``would_change`` counts again with them.
        differs = tally.latest.verdict != verdict or (dropped and dropouts.would_change(tally))
        count = len({*counted_but_gone, *(answer.author for answer in (*late, *dropped))})
        yield Note("would-change" if is_final and differs else "not-counted", count=count)


def _copy_notes(peer: Peer, copy: Tally) -> Iterator[Note]:
    """Yield notes about a copy: who sees its totals, and whether its report and result are true."""
    poll = copy.poll
    close = copy.close
    if poll.origin is None:
        return
    # Totals can give answers away, as when all agree. So people learn who will see them while they
    # can still answer.
    if copy.state == OPEN and copy.withdrawal is None:
        yield Note("totals-private" if poll.statement.readers else "totals-public")
    if close is not None:
        # ``read_beside`` reads the messages that name the close, which are the reports of its
        # totals.
        for statement in read_beside(peer, copy, close.statement.key, _latest_reports):
            report = parse_report(poll, statement.content.get("report"))
            # Anybody can name the close, but only a member's report is worth a warning.
            is_by_member = copy.circle is not None and statement.author in copy.circle.ever_members
            if is_by_member and report is not None and compare_report(report, [copy]) == "differs":
                yield Note("report-differs", [statement.author])
    # The steward's word on the verdict can be checked only if the closed top poll is stored here.
    top_poll = queries.tally_of(peer, poll.origin)
    if copy.verdict is not None and copy.outcome is not None:
        code: PollNote = "result-unchecked"
        if top_poll is not None and top_poll.state != OPEN:
            code = "result-matches" if top_poll.verdict == copy.verdict else "result-differs"
        yield Note(code, [copy.outcome.statement.author])


def _latest_reports(_close: str, statements: Sequence[Statement]) -> list[Statement]:
    """Return each author's latest report of a close.

    Silenced messages, such as those written after a removal for good, are left out.
    """
    reports = (statement for statement in statements if not statement.is_silenced)
    in_order = sorted(reports, key=lambda statement: statement.sequence)
    return [*{statement.author: statement for statement in in_order}.values()]
