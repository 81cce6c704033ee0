"""What can happen to one poll after it was asked. Pure functions.

Its wording is corrected, its deadline extended, it is withdrawn, or its asker leaves. None of this
enters the check of a close, so a close always wins.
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
"""Who may change a poll, each before a sequence number. Later writers override earlier ones."""


def tally(messages: PollMessages, circle: Circle | None) -> Tally:
    """Return ``rules.tally`` with the extensions, the withdrawal and the locked shifts of a poll.

    A poll that is withdrawn, or whose closer has left, stays open and has no closer.
    """
    close = rules.first_close(messages, circle)
    poll, extension = _extended(messages, circle, close)
    given = rota.lapsed(poll, _without_silenced(messages, close), circle)
    if poll.kind.traits.has_slots and poll.replaces:
        given = _with_unseen_slots(given)
    answers = rota.locked(poll, given)
    found = rules.tally(replace(messages, poll=poll, answers=answers), circle)
    withdrawal = _withdrawal(found)
    is_stranded = found.state == OPEN and not withdrawal and _has_lost_closer(poll, circle)
    return replace(
        rota.with_former_members(found),
        closer=None if found.state == OPEN and (withdrawal or is_stranded) else found.closer,
        extension=extension,
        withdrawal=withdrawal,
        is_stranded=is_stranded,
    )


def extended(messages: PollMessages, circle: Circle | None) -> Poll:
    """Return a poll with its latest deadline."""
    close = rules.first_close(messages, circle) if messages.changes else None
    return _extended(messages, circle, close)[0]


def texts_of(messages: PollMessages, circle: Circle | None, text: Text) -> Iterator[Text]:
    """Yield the wording after each correction of a poll that began with ``text``."""
    writers = _authors(messages.poll, circle, rules.first_close(messages, circle))
    rank = {feed: index for index, feed in enumerate(writers)}
    changes = [each for each in messages.changes if _is_by(each.statement, writers)]
    for each in sorted(changes, key=lambda each: rank[each.statement.author]):
        if each.title or each.body is not None or each.names:
            body = text.body if each.body is None else each.body
            names = _names_after(messages.poll, text, each)
            text = Text(each.statement, each.title or text.title, body, names)
            yield text


def is_renamed(tally: Tally, answer: SignedAnswer) -> bool:
    """Return whether a slot has got another name since an answer took it."""
    if tally.correction is None or not tally.correction.names:
        return False
    seen = tally.texts.get(answer.saw) if answer.saw else None
    before = seen.names if seen else {}
    signed = signed_labels(tally.poll)
    taken = (signed[slot] for slot in rota.slots_of(answer))
    return any(before.get(each) != tally.correction.names.get(each) for each in taken)


def earlier_text(tally: Tally, answer: SignedAnswer) -> Text | None:
    """Return the wording to which an answer was given, if somebody else has corrected it since."""
    correction = tally.correction
    vote = answer.vote
    if correction is None or vote is None or vote.report is not None:
        return None
    if answer.author == correction.statement.author and tally.poll.origin is None:
        return None
    seen = tally.texts.get(answer.saw) if answer.saw else tally.poll.text
    return None if seen is None or seen.reads_like(correction) else seen


def is_extendable(poll: Poll) -> bool:
    """Return whether a poll has a deadline on which no other circle depends."""
    return poll.deadline_ms is not None and not poll.counts_people and poll.origin is None


def is_worth_extending(poll: Poll, now_ms: float) -> bool:
    """Return whether to offer a later deadline. It is of no use once all dates have passed."""
    ends = dates.day_ends(poll) if poll.kind.traits.has_dates else None
    if ends is not None and all(ends.get(i, e) <= now_ms for i, e in enumerate(poll.times)):
        return False
    return is_extendable(poll)


def has_left(feed: FeedId, circle: Circle | None) -> bool:
    """Return whether a former member has left a circle, or was removed from it."""
    return circle is not None and circle.has_left(feed)


def _names_after(poll: Poll, text: Text, change: PollChange) -> Names:
    """Return the corrected names after a change. It keeps only those of the present slots."""
    if not (change.names and poll.kind.traits.has_slots):
        return text.names
    names = {**text.names, **change.names}
    return {label: names[label] for label in poll.options if label in names}


def _has_lost_closer(poll: Poll, circle: Circle | None) -> bool:
    is_closed_by_asker = poll.kind.traits.closer == "asker" and poll.origin is None
    return is_closed_by_asker and has_left(poll.asker, circle)


def _extended(
    messages: PollMessages, circle: Circle | None, close: Close | None
) -> tuple[Poll, Statement | None]:
    """Return a poll with its latest deadline, and the change that has set it."""
    poll = messages.poll
    extension = None
    if not messages.changes or not is_extendable(poll):
        return poll, None
    writers = _stewards(circle, close) if rules.is_closed_by_steward(poll) else _asker(poll, close)
    for each in messages.changes:
        if _is_by(each.statement, writers) and (each.deadline_ms or 0) > (poll.deadline_ms or 0):
            poll, extension = replace(poll, deadline_ms=each.deadline_ms), each.statement
    return poll, extension


def _withdrawal(tally: Tally) -> Statement | None:
    """Return what withdraws a poll. The close of a copy decides nothing, so it does not win.

    A steward withdraws for a former member, and that holds even if the member comes back.
    """
    is_decided = tally.verdict is not None if tally.poll.origin else tally.state != OPEN
    if is_decided or not tally.messages.withdrawals:
        return None
    stewards = _stewards(tally.circle, None)
    writers = {feed: stewards[feed] for feed in stewards_without(tally.circle, tally.poll.asker)}
    writers.update(_authors(tally.poll, tally.circle, None))
    return next((each for each in tally.messages.withdrawals if _is_by(each, writers)), None)


def _without_silenced(messages: PollMessages, close: Close | None) -> Iterator[SignedAnswer]:
    """Yield the answers; a silenced one only if the close lists it, and without its text."""
    listed = set(close.marks if close else ())
    for each in messages.answers:
        if not each.statement.is_silenced:
            yield each
        elif mark_of(each.statement.key) in listed:
            yield replace(each, reason="")


def _with_unseen_slots(answers: Iterable[SignedAnswer]) -> Iterator[SignedAnswer]:
    """Yield the answers to a sign-up, each with the slots that its author held without seeing them.

    Lichen 0.3.0 shows each version as a list of its own. So its answer takes and frees only the
    slots in which it differs from the previous answer to the same version.
    """
    held: dict[object, set[int]] = {}
    listed: dict[object, set[int]] = {}
    for each in answers:
        person = each.author, each.guest.casefold()
        version = person, each.statement.content.get("root")
        before = listed.get(version, set())
        slots = rota.slots_of(each)
        listed[version] = slots
        if not each.covers_all_versions:
            slots = (held.get(person, set()) - (before - slots)) | (slots - before)
        held[person] = slots
        yield replace(each, vote=Vote(tuple(sorted(slots))) if slots else None)


def _authors(poll: Poll, circle: Circle | None, close: Close | None) -> Writers:
    """Return who corrects and withdraws a poll: its asker, or the stewards for a copy.

    A steward who has handed over may still hold the seat, and alone read the wider circle.
    """
    return dict.fromkeys(_stewards(circle, None), math.inf) if poll.origin else _asker(poll, close)


def _asker(poll: Poll, close: Close | None) -> Writers:
    if close is not None and close.statement.author == poll.asker:
        return {poll.asker: close.statement.sequence}
    return {poll.asker: math.inf}


def _stewards(circle: Circle | None, close: Close | None) -> Writers:
    """Return each steward until their hand-over, or until the close."""
    writers: dict[FeedId, float] = {}
    for entry in circle.minutes if circle else ():
        writers[entry.statement.author] = entry.statement.sequence
        if close is not None and entry.statement.key == close.statement.key:
            break
        writers.pop(entry.state.steward, None)
        writers[entry.state.steward] = math.inf
    return writers


def _is_by(statement: Statement, writers: Writers) -> bool:
    return statement.sequence < writers.get(statement.author, 0)
