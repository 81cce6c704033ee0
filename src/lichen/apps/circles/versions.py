"""The versions of a question: a poll, and those that replace it. Pure functions.

The options and the closer of a poll never change, since the check of its close depends on them.
So other dates or slots, or another closer, take a new poll that names the old one in ``replaces``.
An answer to any version counts in the others, for the options that both have.

Whether a poll is a version depends only on the two polls, on earlier messages of its author, and on
an entry of the minutes. More messages can add versions, but never take one away. So a close that
lists the answers to a missing version is ``reported``, and a checked one stays checked.
"""

from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence

from msgspec.structs import replace

from lichen.apps.circles import corrections, rules
from lichen.apps.circles.content import (
    Poll,
    PollMessages,
    SignedAnswer,
    Text,
    Vote,
    mark_of,
)
from lichen.apps.circles.departures import stewards_without
from lichen.apps.circles.rules import Tally
from lichen.apps.circles.slot_names import with_names
from lichen.feed.circles import Circle, until_in
from lichen.feed.message import FeedId, MsgId

Read = Callable[[MsgId], PollMessages | None]
"""Returns the messages of the poll with an id."""


def tallies(messages: PollMessages, circle: Circle | None, read: Read) -> dict[MsgId, Tally | None]:
    """Return what the id of each version of a poll stands for.

    That is the current version, except that a closed one keeps its own result. It is None if the
    question was asked by somebody who is silenced, and no member has answered it.
    """
    poll = messages.poll
    if circle and (circle.id, circle.readers) != (poll.circle, poll.statement.readers):
        circle = None
    versions = _versions(messages, circle, read)
    polls = {each.poll.key: corrections.extended(each, circle) for each in versions}
    heard = _heard(versions, circle)
    if not heard:
        return dict.fromkeys(polls)
    current = _current([each for each in versions if each.poll.key in heard], circle)
    texts, corrected = _texts(versions, circle)
    answered = _with_answers(versions, current, heard, circle)
    shown = [corrections.tally(each, circle) for each in answered]
    closed = tuple(each.poll for each in shown if each.close is not None)
    found = {
        each.poll.key: replace(
            each,
            correction=corrected.get(each.poll.key),
            texts=texts,
            versions=polls,
            closed_versions=closed,
            replaced_by=None if each.poll.key == current else current,
        )
        for each in shown
    }
    found = {key: _with_names(each) for key, each in found.items()}
    return {key: found.get(key, found[current]) for key in polls}


def shared_options(old: Poll, new: Poll) -> dict[int, int]:
    """Return the index in ``new`` of each option of ``old`` that is unchanged."""
    if old.has_options_of(new):
        return {index: index for index in range(len(old.options))}
    if new.kind.traits.has_slots:
        places = {slot: index for index, slot in enumerate(_slots(new))}
        return {index: places[slot] for index, slot in enumerate(_slots(old)) if slot in places}
    indexes = {(start, new.end_of(index)): index for index, start in enumerate(new.times)}
    shared = {
        index: indexes[span]
        for index, start in enumerate(old.times)
        if (span := (start, old.end_of(index))) in indexes
    }
    if old.days is None or new.days is None:  # the reader's table of time zones must not decide
        return shared
    return {was: now for was, now in shared.items() if (was in old.days) == (now in new.days)}


def _with_names(tally: Tally) -> Tally:
    """Return a tally whose versions show the corrected names of their slots."""
    names = tally.correction.names if tally.correction else {}
    if not names:
        return tally
    return replace(
        tally,
        messages=replace(tally.messages, poll=with_names(tally.poll, names)),
        versions={key: with_names(each, names) for key, each in tally.versions.items()},
    )


def _slots(poll: Poll) -> list[object]:
    """Return what makes each slot the same job in another version, whatever it needs."""
    starts = poll.starts or [None] * len(poll.options)
    return [(label, starts[slot], poll.end_of(slot)) for slot, label in enumerate(poll.options)]


def _versions(messages: PollMessages, circle: Circle | None, read: Read) -> list[PollMessages]:
    """Return all versions of a poll, each after the one that it replaces."""
    first = messages
    seen = {messages.poll.key}
    while first.poll.replaces:
        old = read(first.poll.replaces)
        if old is None or not _is_replacement(first.poll, old, circle):
            break
        if old.poll.key in seen:  # only with ids that are not hashes
            return [messages]
        seen.add(old.poll.key)
        first = old
    found = []
    waiting = [first]
    while waiting:
        old = waiting.pop()
        found.append(old)
        claimed = filter(None, map(read, old.replacements.values()))
        waiting += [each for each in claimed if _is_replacement(each.poll, old, circle)]
    return found


def _is_replacement(new: Poll, messages: PollMessages, circle: Circle | None) -> bool:
    """Return whether a poll asks the same as an older one, and its author may replace that."""
    old = messages.poll
    if messages.replacements.get(new.asker) != new.key or new.replaces != old.key:
        return False
    if _subject(new) != _subject(old) or old.origin or new.origin:
        return False
    if not _has_same_words(new, old, circle):
        return False
    if new.asker != old.asker:
        return new.has_options_of(old) and new.asker in stewards_without(circle, old.asker)
    close = rules.first_close(messages, circle)
    was_closed = close is not None and close.statement.sequence < new.statement.sequence
    return old.kind.traits.can_change_options and not old.counts_people and not was_closed


def _has_same_words(new: Poll, old: Poll, circle: Circle | None) -> bool:
    """Return whether two polls read alike, as far as that can be known.

    A silenced poll comes without its description, and a close may list the answers to it. A steward
    takes it over like that, which must still hold if its asker is admitted again.
    """
    if new.statement.is_silenced or old.statement.is_silenced or new.text.reads_like(old.text):
        return True
    if circle is None or new.asker == old.asker or (new.title, new.body) != (old.title, ""):
        return False
    limits = (until_in(each.statement.content).get(old.asker) for each in circle.minutes)
    return any(each is not None and each < old.statement.sequence for each in limits)


def _heard(versions: Sequence[PollMessages], circle: Circle | None) -> dict[MsgId, bool]:
    """Return the versions that can be shown as True, and those that only lead to one as False."""
    heard: dict[MsgId, bool] = {}
    needed: set[MsgId | None] = set()
    for each in reversed(versions):
        poll = each.poll
        is_heard = not poll.statement.is_silenced or _has_members_answer(each, circle)
        if is_heard or poll.key in needed:
            heard[poll.key] = is_heard
            needed.add(poll.replaces)
    return heard


def _has_members_answer(messages: PollMessages, circle: Circle | None) -> bool:
    """Return whether somebody who is not silenced has answered this very version.

    A carried answer will not do, or a silenced asker could show any text in a replacement.
    The answer of somebody who leaves later still does, so that a result does not disappear.
    """
    people = {each.author for each in messages.answers if not each.statement.is_silenced}
    if circle is not None:
        people = (people & circle.ever_members) - circle.removals.excluded
    return bool(people - {messages.poll.asker})


def _subject(poll: Poll) -> object:
    place = poll.circle, poll.statement.readers, poll.counts_people
    return place, poll.kind, poll.unit, poll.zone


def _current(versions: Sequence[PollMessages], circle: Circle | None) -> MsgId:
    """Follow the replacements to the last. Of several, that of the most recent steward leads."""
    last, *later = versions
    by_key = {each.poll.key: each for each in later}
    minutes = circle.minutes if circle and later else ()
    rank = {entry.state.steward: index for index, entry in enumerate(minutes)}
    while following := [by_key[key] for key in last.replacements.values() if key in by_key]:
        last = max(following, key=lambda each: rank.get(each.poll.asker, -1))
    return last.poll.key


def _texts(
    versions: Sequence[PollMessages], circle: Circle | None
) -> tuple[Mapping[MsgId, Text], Mapping[MsgId, Text]]:
    """Return all corrected wordings by their id, and the last one of each version.

    A steward takes over the wording that they saw, so that who has left cannot change it.
    """
    askers = {each.poll.key: each.poll.asker for each in versions}
    texts: dict[MsgId, Text] = {}
    last: dict[MsgId, Text] = {}
    for messages in versions:
        poll = messages.poll
        if poll.replaces in last and askers[poll.replaces] == poll.asker:
            last[poll.key] = last[poll.replaces]
        elif poll.saw in texts:
            last[poll.key] = texts[poll.saw]
        if messages.changes:
            for text in corrections.texts_of(messages, circle, last.get(poll.key, poll.text)):
                last[poll.key] = texts[text.statement.key] = text
    return texts, last


def _with_answers(
    versions: Sequence[PollMessages],
    current: MsgId,
    heard: Mapping[MsgId, bool],
    circle: Circle | None,
) -> Iterator[PollMessages]:
    """Yield the current version with all answers, and each closed one with those that it lists."""
    if len(versions) == 1:
        yield from versions
        return
    malformed = frozenset[str]().union(*(each.malformed for each in versions))
    given = {
        mark_of(answer.statement.key): (each.poll, answer)
        for each in versions
        for answer in each.answers
    }
    for messages in versions:
        poll = messages.poll
        close = rules.first_close(messages, circle)
        if poll.key == current:
            marks = {*given}
        elif close is not None and heard.get(poll.key):
            marks = {*close.marks, *(mark_of(each.statement.key) for each in messages.answers)}
        else:
            continue
        answers = [_carried(*given[mark], poll) for mark in marks if mark in given]
        answers.sort(key=lambda each: (each.author, each.statement.sequence))
        omitted = _omitted(versions, circle) if poll.key == current and poll.counts_people else {}
        yield replace(messages, answers=tuple(answers), malformed=malformed, omitted_before=omitted)


def _omitted(versions: Sequence[PollMessages], circle: Circle | None) -> dict[FeedId, int]:
    """Return what each closer has omitted, but only of the answers to their own version."""
    found: dict[FeedId, int] = {}
    for messages in versions:
        omitted = rules.omitted_in(messages, circle)
        for each in messages.answers:
            if found.get(each.author, 0) < each.statement.sequence <= omitted.get(each.author, 0):
                found[each.author] = each.statement.sequence
    return found


def _carried(old: Poll, answer: SignedAnswer, new: Poll) -> SignedAnswer:
    """Return an answer to ``old`` with the indexes of ``new``."""
    if answer.vote is None or old.has_options_of(new):
        return answer
    shared = shared_options(old, new)
    choices = _moved(answer.vote.choices, shared)
    if new.kind.traits.has_slots:
        kept = Vote(tuple(sorted(choices))) if choices else None
        return replace(answer, vote=kept, has_lost_slot=len(choices) < len(answer.vote.choices))
    maybe = _moved(answer.vote.maybe, shared) - choices
    unseen = {*range(len(new.options))} - {*shared.values()}
    vote = replace(answer.vote, choices=tuple(sorted(choices)), maybe=tuple(sorted(maybe)))
    return replace(answer, vote=vote, unseen=tuple(sorted(unseen)))


def _moved(indexes: Iterable[int], shared: Mapping[int, int]) -> set[int]:
    return {shared[index] for index in indexes if index in shared}
