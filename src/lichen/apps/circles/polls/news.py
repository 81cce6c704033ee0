"""The events of a poll that Activity lists."""

from collections.abc import Iterator

from lichen.apps.circles import board, pledges, queries, rules
from lichen.apps.circles.board import DAY_MS
from lichen.apps.circles.corrections import has_left
from lichen.apps.circles.departures import admitted_after
from lichen.apps.circles.dropouts import dropped_answers
from lichen.apps.circles.events import NAME, News, since
from lichen.apps.circles.polls import provisional
from lichen.apps.circles.polls.change_news import change_news
from lichen.apps.circles.polls.duties import GRACE_MS
from lichen.apps.circles.rules import Tally
from lichen.feed.circles import replaced_by
from lichen.feed.message import FeedId
from lichen.sdk import Peer
from lichen.words import N_

REMINDER_MS = DAY_MS
"""How long before a deadline, or the end of a claim, the owner is reminded."""


def poll_news(peer: Peer, tally: Tally, now_ms: float) -> Iterator[News]:
    """Yield the events and reminders of a poll that concern the owner."""
    poll = tally.poll
    own = peer.id
    asked = poll.statement
    deadline_ms = poll.deadline_ms
    if poll.circle and own not in queries.electors(tally) and not _has_answered(tally, own):
        return  # the owner is an observer, or joined after the close
    has_joined_late = own in admitted_after(tally.circle, deadline_ms)
    if not has_joined_late or _has_answered(tally, own):
        yield from change_news(tally, own)
    if tally.withdrawal is not None:
        return
    is_new = tally.state == rules.OPEN and tally.predecessor is None
    is_for_owner = poll.asker != own and not _is_left_over(tally, own)
    if is_new and is_for_owner and (poll.circle or asked.readers):
        if poll.kind.traits.is_on_board:
            yield since("asked", asked, N_("{name} put a task on the board", name=NAME))
        elif not (has_joined_late or queries.is_overdue(poll, asked.received_ms)):
            yield since("asked", asked, N_("{name} asks", name=NAME))
    if poll.kind.traits.is_on_board:
        if lapses_ms := board.task_of(tally, now_ms).lapses_ms.get(own):
            words = N_("A task that you took returns to the board unless you renew it")
            yield News(f"lapses {lapses_ms}", asked, words, lapses_ms - REMINDER_MS)
        return
    duty = queries.duty_of(peer, tally, now_ms)
    is_unanswered = duty == queries.ANSWER and not _has_answered(tally, own)
    if is_unanswered and deadline_ms and asked.received_ms < deadline_ms - REMINDER_MS:
        words = N_("A question ends within a day, and you have not answered")
        yield News("reminder", asked, words, deadline_ms - REMINDER_MS)
    if duty == queries.CLOSE and deadline_ms:
        words = N_("A question could not be closed automatically, and waits for you")
        yield News("due", asked, words, deadline_ms + GRACE_MS + DAY_MS / 24)
    if poll.kind.traits.has_slots:
        yield from _overfull(tally, own)
    yield from _companion_news(tally, own)
    yield from _reached_news(peer, tally)
    yield from _result_news(tally, own)
    yield from _shortfall_news(tally, own)


def _is_left_over(tally: Tally, own: FeedId) -> bool:
    """Return whether a poll was asked before the owner came, by somebody who has left."""
    poll = tally.poll
    if not has_left(poll.asker, tally.circle):
        return False
    return own in admitted_after(tally.circle, poll.statement.claimed_ms)


def _shortfall_news(tally: Tally, own: FeedId) -> Iterator[News]:
    """Yield that a met pledge has fallen short, for its asker and for those who are still in it."""
    cause = max(pledges.shortfall_causes(tally), key=lambda each: each.received_no, default=None)
    if cause is None or cause.author == own:
        return
    if own == tally.poll.asker or any(each.author == own for each in queries.acting(tally)):
        yield since(f"short {tally.poll.key}", cause, N_("A pledge that was met has fallen short"))


def _companion_news(tally: Tally, own: FeedId) -> Iterator[News]:
    """Yield the replacement of a key without which the owner's open pledge does not hold."""
    circle = tally.circle
    if circle is None or not circle.replaced or tally.state != rules.OPEN:
        return
    given = queries.own_answer(tally, own)
    awaited = circle.replaced.keys() & (given.vote.companions if given and given.vote else ())
    for entry in circle.minutes if awaited else ():
        if awaited & replaced_by(entry).keys():
            words = N_("Renew your pledge: somebody whom it names has a new identity")
            yield since(f"renew {tally.poll.key}", entry.statement, words)


def _reached_news(peer: Peer, tally: Tally) -> Iterator[News]:
    """Yield that enough have pledged, for those who are in the pledge, until it has a verdict."""
    if not provisional.is_reached(peer, tally):
        return
    pledgers = rules.pledgers(tally.latest.answers, len(tally.poll.options) - 1)
    is_in_it = any(answer.author == peer.id for answer in pledgers)
    top = provisional.deciding_poll(peer, tally)
    if is_in_it and top and (completing := pledges.completing_answer(top)):
        words = N_("Enough have pledged, and you are in it (not final yet)")
        # The answer is part of the id, so a pledge that falls short and recovers is news again.
        yield News(f"reached {completing.key}", tally.poll.statement, words, completing.received_ms)


def _result_news(tally: Tally, own: str) -> Iterator[News]:
    close = tally.close.statement if tally.close else None
    outcome = tally.outcome.statement if tally.outcome else None
    decided = outcome if tally.poll.origin else close
    if tally.verdict is not None and decided is not None:
        if any(each.author == own for each in queries.acting(tally)):
            yield since("met", decided, N_("A pledge is met, and you are in it"))
        elif _is_uncounted(tally, own):
            yield since("result", decided, N_("A question was closed without your answer"))
        elif _is_own_tie(tally, own):
            yield since("tie", decided, N_("Your question ended in a tie, which you can settle"))
        elif decided.author != own:
            yield since("result", decided, N_("A question has a result"))
    if tally.state == rules.INVALID and close is not None:
        yield since("invalid", close, N_("The result of a question is invalid"))
    if outcome is not None and outcome is not decided and outcome.author != own:
        yield since("outcome", outcome, N_("{name} wrote what follows from a question", name=NAME))


def _is_uncounted(tally: Tally, own: str) -> bool:
    is_listed = any(each.author == own for each in tally.count.answers)
    keys = [own, *(tally.circle.earlier_keys(FeedId(own)) if tally.circle else ())]
    given = [e for e in tally.latest.answers if e.author == own] or dropped_answers(tally)
    has_voted = any(each.author in keys and each.is_personal for each in given)
    return tally.state == rules.CHECKED and has_voted and not is_listed


def _is_own_tie(tally: Tally, own: str) -> bool:
    is_tie = tally.verdict is not None and tally.verdict.name == rules.TIE
    return is_tie and tally.outcome is None and tally.poll.asker == own


def _overfull(tally: Tally, own: str) -> Iterator[News]:
    for slot, needed in enumerate(tally.poll.numbers):
        if tally.latest.totals[slot] > needed:
            given = [e.statement for e in tally.latest.answers if e.vote and slot in e.vote.choices]
            if any(each.author == own for each in given):
                words = N_("More people than needed signed up for the same as you")
                yield since(f"overfull {slot}", max(given, key=lambda e: e.received_no), words)


def _has_answered(tally: Tally, own: str) -> bool:
    return any(each.author == own for each in tally.latest.answers)
