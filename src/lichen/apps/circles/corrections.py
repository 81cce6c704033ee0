"""What can happen to one poll after it was asked. Pure functions.

Its wording is corrected, its deadline extended, it is withdrawn, or its asker leaves. This module
decides whose changes count, and adds them to the count of ``rules.tally``. ``versions.py`` calls it
for each version of a question. The *close*, the message that ends a poll and lists the counted
answers, is checked without corrections, extensions and withdrawals, so a close wins over them.

- The asker corrects and withdraws. The steward, who writes the circle's *minutes* (its record of
  members and decisions), can withdraw the poll of a former member.
- Whoever closes the poll extends it, and so does the asker of a sign-up, which is never closed.
- A *copy*, which has an ``origin``, was passed down from a wider circle that adds up the totals and
  decides. Its stewards repeat the corrections and the withdrawal of the original.

Dates can be false, so "before the close" and "while in office" go by the sequence numbers in the
writer's own feed.
"""

import math
from collections.abc import Iterable, Iterator, Mapping

from msgspec.structs import replace

from lichen.apps.circles import dates, rota, rules
from lichen.apps.circles.content import (
    Close,
    Poll,
    PollChange,
    PollMessages,
    SignedAnswer,
    Text,
    Vote,
    mark_of,
)
from lichen.apps.circles.departures import stewards_without
from lichen.apps.circles.rules import OPEN, Tally
from lichen.apps.circles.slot_names import Names, signed_labels
from lichen.feed.circles import Circle
from lichen.feed.message import FeedId
from lichen.feed.statements import Statement

Writers = Mapping[FeedId, float]
"""Who may change a poll, each with the sequence number before which their changes count.

The corrections of a writer who comes later in the mapping override those of an earlier one.
"""


def tally(messages: PollMessages, circle: Circle | None) -> Tally:
    """Return ``rules.tally`` with the extensions, the withdrawal and the locked shifts of a poll.

    A poll that is withdrawn stays open and has no closer. So does a *stranded* one, whose asker
    would close it but has left the circle.
    """
    close = rules.first_close(messages, circle)
    poll, extension = _latest_deadline(messages, circle, close)
    answers_so_far = rota.without_lapsed_slots(poll, _without_silenced(messages, close), circle)
    if poll.kind.traits.has_slots and poll.replaces:
        answers_so_far = _with_unseen_slots(answers_so_far)
    answers = rota.without_locked_changes(poll, answers_so_far)
    counted = rules.tally(replace(messages, poll=poll, answers=answers), circle)
    withdrawal = _withdrawal(counted)
    is_stranded = counted.state == OPEN and not withdrawal and _has_lost_closer(poll, circle)
    return replace(
        rota.with_former_members(counted),
        closer=None if counted.state == OPEN and (withdrawal or is_stranded) else counted.closer,
        extension=extension,
        withdrawal=withdrawal,
        is_stranded=is_stranded,
    )


def with_latest_deadline(messages: PollMessages, circle: Circle | None) -> Poll:
    """Return a poll with its latest deadline."""
    close = rules.first_close(messages, circle) if messages.changes else None
    return _latest_deadline(messages, circle, close)[0]


def texts_of(messages: PollMessages, circle: Circle | None, text: Text) -> Iterator[Text]:
    """Yield the wording after each correction of a poll, in the order in which they apply.

    ``text`` is the wording before the first: the original, or one taken over from an earlier
    version. A change that only extends the deadline yields nothing.
    """
    writers = _correctors(messages.poll, circle, rules.first_close(messages, circle))
    rank = {feed: index for index, feed in enumerate(writers)}
    changes = [change for change in messages.changes if _is_by(change.statement, writers)]
    for change in sorted(changes, key=lambda change: rank[change.statement.author]):
        if change.title or change.body is not None or change.names:
            body = text.body if change.body is None else change.body
            names = _names_after(messages.poll, text, change)
            text = Text(change.statement, change.title or text.title, body, names)
            yield text


def is_renamed(tally: Tally, answer: SignedAnswer) -> bool:
    """Return whether a slot of a sign-up has got another name since an answer took it."""
    if tally.correction is None or not tally.correction.names:
        return False
    seen_text = tally.texts.get(answer.saw) if answer.saw else None
    seen_names = seen_text.names if seen_text else {}
    signed = signed_labels(tally.poll)
    taken = (signed[slot] for slot in rota.slots_of(answer))
    return any(seen_names.get(label) != tally.correction.names.get(label) for label in taken)


def earlier_text(tally: Tally, answer: SignedAnswer) -> Text | None:
    """Return the wording to which an answer was given, if somebody else has corrected it since.

    None also for a withdrawal, for the report of a circle's totals, and if the answer names a
    correction that is missing here.
    """
    correction = tally.correction
    vote = answer.vote
    if correction is None or vote is None or vote.report is not None:
        return None
    # In a copy, the steward only repeats a correction that the original's asker has made.
    if answer.author == correction.statement.author and tally.poll.origin is None:
        return None
    seen_text = tally.texts.get(answer.saw) if answer.saw else tally.poll.text
    return None if seen_text is None or seen_text.reads_like(correction) else seen_text


def is_extendable(poll: Poll) -> bool:
    """Return whether a poll has a deadline on which no other circle depends.

    The deadline of a copy is set before that of the poll to which its totals are reported, so
    neither can move.
    """
    return poll.deadline_ms is not None and not poll.counts_people and poll.origin is None


def is_worth_extending(poll: Poll, now_ms: float) -> bool:
    """Return whether to offer a later deadline. It is of no use once all dates have passed."""
    if poll.kind.traits.has_dates:
        # A whole day has passed at its end, and any other date at its start.
        day_ends = dates.day_ends(poll)
        if all(day_ends.get(index, start) <= now_ms for index, start in enumerate(poll.times)):
            return False
    return is_extendable(poll)


def has_left(feed: FeedId, circle: Circle | None) -> bool:
    """Return whether somebody was a member of a circle, but has left or was removed."""
    return circle is not None and circle.has_left(feed)


def _names_after(poll: Poll, text: Text, change: PollChange) -> Names:
    """Return the corrected names of slots after a change, by their signed labels.

    A change that has names drops those of the slots that this version lacks.
    """
    if not (change.names and poll.kind.traits.has_slots):
        return text.names
    names = {**text.names, **change.names}
    return {label: names[label] for label in poll.options if label in names}


def _has_lost_closer(poll: Poll, circle: Circle | None) -> bool:
    is_closed_by_asker = poll.kind.traits.closer == "asker" and poll.origin is None
    return is_closed_by_asker and has_left(poll.asker, circle)


def _latest_deadline(
    messages: PollMessages, circle: Circle | None, close: Close | None
) -> tuple[Poll, Statement | None]:
    """Return a poll with its latest deadline, and the change that has set it, if any.

    A deadline can only move to a later time.
    """
    poll = messages.poll
    extension = None
    if not messages.changes or not is_extendable(poll):
        return poll, None
    writers = (
        _stewards(circle, close)
        if rules.is_closed_by_steward(poll)
        else _asker_until_close(poll, close)
    )
    for change in messages.changes:
        is_later = (change.deadline_ms or 0) > (poll.deadline_ms or 0)
        if _is_by(change.statement, writers) and is_later:
            poll = replace(poll, deadline_ms=change.deadline_ms)
            extension = change.statement
    return poll, extension


def _withdrawal(tally: Tally) -> Statement | None:
    """Return the message that withdraws a poll; None if none counts, or the poll is decided.

    The close of a copy decides nothing, so a copy can be withdrawn until it has the wider circle's
    verdict. A steward withdraws for a former member, and that holds even if the member comes back.
    """
    is_decided = tally.verdict is not None if tally.poll.origin else tally.state != OPEN
    if is_decided or not tally.messages.withdrawals:
        return None
    stewards = _stewards(tally.circle, None)
    writers = {feed: stewards[feed] for feed in stewards_without(tally.circle, tally.poll.asker)}
    writers.update(_correctors(tally.poll, tally.circle, None))
    return next(
        (withdrawal for withdrawal in tally.messages.withdrawals if _is_by(withdrawal, writers)),
        None,
    )


def _without_silenced(messages: PollMessages, close: Close | None) -> Iterator[SignedAnswer]:
    """Yield the answers; a silenced one only if the close lists it, and without its text.

    A private group *silences* what it does not show, such as the messages of somebody who was
    removed for good. A listed answer has to stay, or the close could not be checked.
    """
    listed = set(close.marks if close else ())
    for answer in messages.answers:
        if not answer.statement.is_silenced:
            yield answer
        elif mark_of(answer.statement.key) in listed:
            yield replace(answer, reason="")


def _with_unseen_slots(answers: Iterable[SignedAnswer]) -> Iterator[SignedAnswer]:
    """Yield the answers to a sign-up, each with the slots that its author held without seeing them.

    Lichen 0.3.0 shows each version as a list of its own. So its answer, which lacks
    ``covers_all_versions``, takes and frees only the slots in which it differs from the same
    person's previous answer to the same version.
    """
    held_by_person: dict[object, set[int]] = {}
    listed_in_version: dict[object, set[int]] = {}
    for answer in answers:
        person = answer.author, answer.guest.casefold()
        version = person, answer.statement.content.get("root")
        before = listed_in_version.get(version, set())
        slots = rota.slots_of(answer)
        listed_in_version[version] = slots
        if not answer.covers_all_versions:
            freed = before - slots
            taken = slots - before
            slots = (held_by_person.get(person, set()) - freed) | taken
        held_by_person[person] = slots
        yield replace(answer, vote=Vote(tuple(sorted(slots))) if slots else None)


def _correctors(poll: Poll, circle: Circle | None, close: Close | None) -> Writers:
    """Return who corrects and withdraws a poll: its asker, or for a copy every steward so far.

    Former stewards count without a limit. One who has handed over may still hold the seat in the
    wider circle, and be the only one who sees the changes there.
    """
    return (
        dict.fromkeys(_stewards(circle, None), math.inf)
        if poll.origin
        else _asker_until_close(poll, close)
    )


def _asker_until_close(poll: Poll, close: Close | None) -> Writers:
    """Return the asker as the only writer, with a limit only if they have closed the poll.

    A steward's close is in another feed, so nothing proves whether a change came before it.
    """
    if close is not None and close.statement.author == poll.asker:
        return {poll.asker: close.statement.sequence}
    return {poll.asker: math.inf}


def _stewards(circle: Circle | None, close: Close | None) -> Writers:
    """Return each steward until their hand-over or the close, the most recent last."""
    writers: dict[FeedId, float] = {}
    minutes = circle.minutes if circle else ()
    for entry in minutes:
        # Each entry limits its author to what they wrote before it. The limit is lifted again for
        # whoever is the steward after the entry, who also moves to the end of the order.
        writers[entry.statement.author] = entry.statement.sequence
        if close is not None and entry.statement.key == close.statement.key:
            break
        writers.pop(entry.state.steward, None)
        writers[entry.state.steward] = math.inf
    return writers


def _is_by(statement: Statement, writers: Writers) -> bool:
    return statement.sequence < writers.get(statement.author, 0)
