"""The events of a poll that Activity lists for the *owner*, the person whose peer this is.

Nothing is stored: the app's ``news.py`` calls ``poll_news`` for each poll, and an item is listed
for as long as it is yielded. The short key of an event, such as "asked", and the id of its message
make the item's id, to which read marks refer. A reminder is dated for the time at which it is due,
which may be in the future.

A poll ends with a *close*, which lists the counted answers and gives the *verdict*. The asker's
*outcome* says what follows from it. A *copy* was passed down by a wider circle (it has an
``origin``), and gets its verdict from an outcome. A *pledge* is a promise to act if enough others
do: it is *reached* while enough have pledged for its highest step, and *met* once the verdict says
that there were enough for some step. A *task* is on the circle's board, and a *claim* to it lapses
unless it is renewed.

``tally.count`` has the answers that count, and ``tally.latest`` everybody's latest, however late.
The *electors* are the members who may answer. ``since`` dates an event by the arrival of its
message.

A poll is ``OPEN`` until it has a close, even after its deadline. ``queries.acting_answers`` are
those that take part in a pledge at the step that is met. The *minutes* are the steward's record of
members, in which a person's new key can *replace* their old one.
"""

from collections.abc import Iterator

from lichen.apps.circles import board, pledges, queries, rules
from lichen.apps.circles.content import DAY_MS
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
from lichen.sdk import Peer, Statement
from lichen.words import N_

REMINDER_MS = DAY_MS
"""How long before a deadline, or the end of a claim, the owner is reminded."""


def poll_news(peer: Peer, tally: Tally, now_ms: float) -> Iterator[News]:
    """Yield the events and reminders of a poll that concern the owner."""
    poll = tally.poll
    own_id = peer.id
    opening = poll.statement
    deadline_ms = poll.deadline_ms
    # The electors of a closed poll are those who were members at its close.
    if poll.circle and own_id not in queries.electors(tally) and not _has_answered(tally, own_id):
        return  # the owner is an observer, or joined after the close
    # Somebody who was admitted after the deadline could not answer, so the poll is no news to them.
    has_joined_late = own_id in admitted_after(tally.circle, deadline_ms)
    if not has_joined_late or _has_answered(tally, own_id):
        yield from change_news(tally, own_id)
    if tally.withdrawal is not None:
        # The poll was withdrawn, which ``change_news`` tells to those who answered.
        return
    # A new version is told as a change, above. A public poll outside circles, which has no
    # ``readers``, asks nobody by name. Nor is a poll announced that arrived only after its
    # deadline.
    is_new = tally.state == rules.OPEN and tally.predecessor is None
    is_for_owner = poll.asker != own_id and not _is_left_over(tally, own_id)
    if is_new and is_for_owner and (poll.circle or opening.readers):
        if poll.kind.traits.is_on_board:
            yield since("asked", opening, N_("{name} put a task on the board", name=NAME))
        elif not (has_joined_late or queries.is_overdue(poll, opening.received_ms)):
            yield since("asked", opening, N_("{name} asks", name=NAME))
    if poll.kind.traits.is_on_board:
        # ``lapses_ms`` has the end of each claim that still holds, and is empty once the task is
        # done.
        if lapses_ms := board.task_of(tally, now_ms).lapses_ms.get(own_id):
            sentence = N_("A task that you took returns to the board unless you renew it")
            # The key has the time, so that a renewed claim gets a reminder of its own.
            yield News(f"lapses {lapses_ms}", opening, sentence, lapses_ms - REMINDER_MS)
        return
    duty = queries.duty_of(peer, tally, now_ms)
    # The duty to answer also returns when dates are added, but the reminder says "you have not
    # answered".
    is_unanswered = duty == queries.ANSWER and not _has_answered(tally, own_id)
    # A poll that arrived within its last day gets no reminder besides the news that it was asked.
    if is_unanswered and deadline_ms and opening.received_ms < deadline_ms - REMINDER_MS:
        sentence = N_("A question ends within a day, and you have not answered")
        yield News("reminder", opening, sentence, deadline_ms - REMINDER_MS)
    # The duty to close is the closer's, from the deadline on.
    if duty == queries.CLOSE and deadline_ms:
        sentence = N_("A question could not be closed automatically, and waits for you")
        # The peer closes by itself after ``GRACE_MS``. This is due if it has not done so an hour
        # later.
        yield News("due", opening, sentence, deadline_ms + GRACE_MS + DAY_MS / 24)
    if poll.kind.traits.has_slots:
        yield from _overfull(tally, own_id)
    yield from _companion_news(tally, own_id)
    yield from _reached_news(peer, tally)
    yield from _result_news(tally, own_id)
    yield from _shortfall_news(tally, own_id)


def _is_left_over(tally: Tally, own_id: FeedId) -> bool:
    """Return whether a poll was asked before the owner came, by somebody who has left.

    Such a poll is not announced to the newcomer as "{name} asks".
    """
    poll = tally.poll
    if not has_left(poll.asker, tally.circle):
        return False
    return own_id in admitted_after(tally.circle, poll.statement.claimed_ms)


def _shortfall_news(tally: Tally, own_id: FeedId) -> Iterator[News]:
    """Yield that a met pledge has fallen short, for its asker and for those who are still in it."""
    # The causes are the later answers and the departures by which people dropped out before doing
    # their part. There are none while enough are left. The event names the last to arrive.
    cause = max(
        pledges.shortfall_causes(tally), key=lambda statement: statement.received_no, default=None
    )
    if cause is None or cause.author == own_id:
        return
    if own_id == tally.poll.asker or any(
        answer.author == own_id for answer in queries.acting_answers(tally)
    ):
        # One leave can make several pledges fall short, so the key names the poll.
        yield since(f"short {tally.poll.key}", cause, N_("A pledge that was met has fallen short"))


def _companion_news(tally: Tally, own_id: FeedId) -> Iterator[News]:
    """Yield the replacement of a key without which the owner's open pledge does not hold.

    A pledge can name *companions* who must take part too. Once the steward has replaced a
    companion's key, that key no longer counts, so the owner has to pledge again.
    """
    circle = tally.circle
    if circle is None or not circle.replaced or tally.state != rules.OPEN:
        return
    own_answer = queries.own_answer(tally, own_id)
    if own_answer is None or own_answer.vote is None:
        return
    replaced_companions = circle.replaced.keys() & own_answer.vote.companions
    if not replaced_companions:
        return
    # The event is the entry of the minutes that replaced such a key.
    for entry in circle.minutes:
        if replaced_companions & replaced_by(entry).keys():
            sentence = N_("Renew your pledge: somebody whom it names has a new identity")
            yield since(f"renew {tally.poll.key}", entry.statement, sentence)


def _reached_news(peer: Peer, tally: Tally) -> Iterator[News]:
    """Yield that enough have pledged, for those who are in the pledge, until it has a verdict."""
    if not provisional.is_reached(peer, tally):
        return
    # These are the people who would act at the highest step, which is the last option.
    pledgers = rules.pledgers(tally.latest.answers, len(tally.poll.options) - 1)
    is_in_it = any(answer.author == peer.id for answer in pledgers)
    # For a copy, ``top`` is the widest circle's poll. The completing answer is the one since whose
    # arrival that pledge has stayed at its highest step.
    top = provisional.deciding_poll(peer, tally)
    if is_in_it and top and (completing := pledges.completing_answer(top)):
        sentence = N_("Enough have pledged, and you are in it (not final yet)")
        # The answer is part of the id, so a pledge that falls short and recovers is news again.
        yield News(
            f"reached {completing.key}", tally.poll.statement, sentence, completing.received_ms
        )


def _result_news(tally: Tally, own_id: str) -> Iterator[News]:
    """Yield one event for the verdict, one for an invalid close, and one for another's outcome."""
    close = tally.close.statement if tally.close else None
    outcome = tally.outcome.statement if tally.outcome else None
    decision = outcome if tally.poll.origin else close
    # Only the first case that applies is told. The author of the decision is told too, unless they
    # have surely closed the poll by hand.
    if tally.verdict is not None and decision is not None:
        own_parts = [answer for answer in queries.acting_answers(tally) if answer.author == own_id]
        if own_parts:
            news = since("met", decision, N_("A pledge is met, and you are in it"))
            yield news._replace(is_owed=not own_parts[0].is_done)
        elif _is_uncounted(tally, own_id):
            yield since("result", decision, N_("A question was closed without your answer"))
        elif _is_own_tie(tally, own_id):
            yield since("tie", decision, N_("Your question ended in a tie, which you can settle"))
        elif tally.verdict.name == rules.MET and tally.poll.asker == own_id:
            yield since("result", decision, N_("The pledge that you asked for is met"))
        elif decision.author != own_id or _may_be_automatic(tally, decision):
            yield since("result", decision, N_("A question has a result"))
    if tally.state == rules.INVALID and close is not None:
        yield since("invalid", close, N_("The result of a question is invalid"))
    # The outcome of a copy is its decision, which has its event above.
    if outcome is not None and outcome is not decision and outcome.author != own_id:
        yield since("outcome", outcome, N_("{name} wrote what follows from a question", name=NAME))


def _may_be_automatic(tally: Tally, decision: Statement) -> bool:
    """Return whether a peer may have published a decision by itself, which no message says.

    A peer does so after the deadline, and for a pledge as soon as its highest step is reached.
    """
    is_met = tally.verdict is not None and tally.verdict.name == rules.MET
    return is_met or queries.is_overdue(tally.poll, decision.claimed_ms)


def _is_uncounted(tally: Tally, own_id: str) -> bool:
    """Return whether a close has left out the vote of the owner, or of an earlier key of theirs.

    That is known only once the close is ``CHECKED``. Until then, listed answers may be missing
    here.
    """
    is_listed = any(answer.author == own_id for answer in tally.count.answers)
    own_keys = [own_id, *(tally.circle.earlier_keys(FeedId(own_id)) if tally.circle else ())]
    # The answer of a key that has left or was replaced is not among the latest, but the dropped.
    own_answers = [answer for answer in tally.latest.answers if answer.author == own_id]
    answers = own_answers or dropped_answers(tally)
    # ``is_personal`` rules out a delegate's report of a circle's totals.
    has_voted = any(answer.author in own_keys and answer.is_personal for answer in answers)
    return tally.state == rules.CHECKED and has_voted and not is_listed


def _is_own_tie(tally: Tally, own_id: str) -> bool:
    """Return whether the owner's poll ended in a tie, and has no outcome that could settle it."""
    is_tie = tally.verdict is not None and tally.verdict.name == rules.TIE
    return is_tie and tally.outcome is None and tally.poll.asker == own_id


def _overfull(tally: Tally, own_id: str) -> Iterator[News]:
    """Yield that a slot of the owner's has more people than it needs.

    This happens when people take its last place while their peers are apart. Nobody loses the
    place.
    """
    # ``numbers`` has how many people each slot needs.
    for slot, needed in enumerate(tally.poll.numbers):
        if tally.latest.totals[slot] <= needed:
            continue
        takers = [
            answer.statement
            for answer in tally.latest.answers
            if answer.vote and slot in answer.vote.choices
        ]
        if any(statement.author == own_id for statement in takers):
            sentence = N_("More people than needed signed up for the same as you")
            # The answer that arrived last is the cause, so each further taker makes a new item.
            newest = max(takers, key=lambda statement: statement.received_no)
            yield since(f"overfull {slot}", newest, sentence)


def _has_answered(tally: Tally, own_id: str) -> bool:
    return any(answer.author == own_id for answer in tally.latest.answers)
