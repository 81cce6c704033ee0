"""The versions of a question: a poll, and those that replace it. Pure functions.

A poll ends with a *close*, which lists the counted answers by their *marks* (shortened ids). The
options and the closer of a poll never change, since the check of its close depends on them. So
other dates or slots take a new poll that names the old one in ``replaces``. So does a *take-over*,
in which the circle's steward becomes the asker in place of a former member. An answer to any
version counts in the others, for the options that both have.

Whether a poll is a version depends only on the two polls, on earlier messages of its author, and on
an entry of the *minutes*, the steward's record of members. More messages can add versions, but
never take one away. So a close that lists the answers to a missing version is ``reported``, which
means not checked yet, and a checked one stays checked.

A *silenced* message is one that its private group does not show, such as one that was written after
its author was removed for good. A poll that *counts people* is answered in *copies* by the circles
that have a seat in its own.

``tallies.py`` calls ``tallies`` for every poll, also one with a single version, and caches the
result.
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
"""Returns the messages of the poll with an id; None if it is missing or cannot be parsed."""


def tallies(messages: PollMessages, circle: Circle | None, read: Read) -> dict[MsgId, Tally | None]:
    """Return the tally that the id of each version of a poll stands for, the first version first.

    That is the current version's, except that a closed one keeps its own result. It is None if
    every version was asked by somebody who is silenced, and no member has answered it.
    """
    poll = messages.poll
    # A poll can name any circle, but a public one must show nothing of a private circle.
    if circle and (circle.id, circle.readers) != (poll.circle, poll.statement.readers):
        circle = None
    versions = _versions(messages, circle, read)
    polls = {
        version.poll.key: corrections.with_latest_deadline(version, circle) for version in versions
    }
    visibility = _visibility(versions, circle)
    if not visibility:
        return dict.fromkeys(polls)
    candidates = [version for version in versions if version.poll.key in visibility]
    current_id = _current_id(candidates, circle)
    texts, last_texts = _corrected_texts(versions, circle)
    answered = _with_answers(versions, current_id, visibility, circle)
    counted = [corrections.tally(version, circle) for version in answered]
    closed = tuple(tally.poll for tally in counted if tally.close is not None)
    by_id = {
        tally.poll.key: replace(
            tally,
            correction=last_texts.get(tally.poll.key),
            texts=texts,
            versions=polls,
            closed_versions=closed,
            replaced_by=None if tally.poll.key == current_id else current_id,
        )
        for tally in counted
    }
    by_id = {key: _with_names(tally) for key, tally in by_id.items()}
    return {key: by_id.get(key, by_id[current_id]) for key in polls}


def shared_options(old: Poll, new: Poll) -> dict[int, int]:
    """Return the index in ``new`` of each option of ``old`` that is unchanged."""
    if old.has_options_of(new):
        return {index: index for index in range(len(old.options))}
    if new.kind.traits.has_slots:
        new_slots = {slot: index for index, slot in enumerate(_slot_identities(new))}
        return {
            index: new_slots[slot]
            for index, slot in enumerate(_slot_identities(old))
            if slot in new_slots
        }
    indexes = {(start, new.end_of(index)): index for index, start in enumerate(new.times)}
    shared = {
        index: indexes[span]
        for index, start in enumerate(old.times)
        if (span := (start, old.end_of(index))) in indexes
    }
    # A poll without ``days`` has whole days only by its time zone, and peers' tables of time zones
    # can differ. So a day is told from a time at midnight only if both polls list their days.
    if old.days is None or new.days is None:
        return shared
    return {
        old_index: new_index
        for old_index, new_index in shared.items()
        if (old_index in old.days) == (new_index in new.days)
    }


def _with_names(tally: Tally) -> Tally:
    """Return a tally whose versions show the corrected names of their slots."""
    names = tally.correction.names if tally.correction else {}
    if not names:
        return tally
    return replace(
        tally,
        messages=replace(tally.messages, poll=with_names(tally.poll, names)),
        versions={key: with_names(poll, names) for key, poll in tally.versions.items()},
    )


def _slot_identities(poll: Poll) -> list[object]:
    """Return the label, start and end of each slot, which identify it in another version.

    How many people it needs may differ.
    """
    starts = poll.starts or [None] * len(poll.options)
    return [(label, starts[slot], poll.end_of(slot)) for slot, label in enumerate(poll.options)]


def _versions(messages: PollMessages, circle: Circle | None, read: Read) -> list[PollMessages]:
    """Return all versions of a poll, each after the one that it replaces.

    It walks back to the first version, and then forward through all valid replacements.
    """
    first = messages
    seen = {messages.poll.key}
    while first.poll.replaces:
        old = read(first.poll.replaces)
        if old is None or not _is_replacement(first.poll, old, circle):
            break
        # Ids that are hashes cannot form a cycle, but the walk must end on any input.
        if old.poll.key in seen:
            return [messages]
        seen.add(old.poll.key)
        first = old
    versions = []
    waiting = [first]
    while waiting:
        old = waiting.pop()
        versions.append(old)
        claimed = filter(None, map(read, old.replacements.values()))
        waiting += [
            successor for successor in claimed if _is_replacement(successor.poll, old, circle)
        ]
    return versions


def _is_replacement(new: Poll, messages: PollMessages, circle: Circle | None) -> bool:
    """Return whether a poll asks the same as an older one, and its author may replace that."""
    old = messages.poll
    # Only each author's first replacement of a poll counts.
    if messages.replacements.get(new.asker) != new.key or new.replaces != old.key:
        return False
    # A copy, which has an ``origin``, cannot be replaced. It must keep the options of the wider
    # circle's poll, and needs no take-over, since whoever is the steward closes it.
    if _fixed_parts(new) != _fixed_parts(old) or old.origin or new.origin:
        return False
    if not _has_same_words(new, old, circle):
        return False
    # A take-over keeps the options. Its author must have been the steward while the asker was a
    # former member.
    if new.asker != old.asker:
        return new.has_options_of(old) and new.asker in stewards_without(circle, old.asker)
    # The asker changes dates or slots, but not after closing the poll, and not if copies depend on
    # them.
    close = rules.first_close(messages, circle)
    was_closed = close is not None and close.statement.sequence < new.statement.sequence
    return old.kind.traits.can_change_options and not old.counts_people and not was_closed


def _has_same_words(new: Poll, old: Poll, circle: Circle | None) -> bool:
    """Return whether two polls have the same title and description, as far as that can be known.

    Otherwise answers could be carried over to another question. But a silenced poll comes without
    its description, and a close may list the answers to it. A steward takes it over with an empty
    description, which must still hold if its asker is admitted again and the description reappears.
    """
    if new.statement.is_silenced or old.statement.is_silenced or new.text.reads_like(old.text):
        return True
    if circle is None or new.asker == old.asker or (new.title, new.body) != (old.title, ""):
        return False
    # ``until`` is the sequence after which an entry silences a feed. So this asks whether the old
    # poll has ever been silenced.
    limits = (until_in(entry.statement.content).get(old.asker) for entry in circle.minutes)
    return any(limit is not None and limit < old.statement.sequence for limit in limits)


def _visibility(versions: Sequence[PollMessages], circle: Circle | None) -> dict[MsgId, bool]:
    """Return whether each version can be shown, without the hidden ones that lead to no other.

    A silenced version is hidden unless a member has answered it. It stays in the result, as False,
    if a version that can be shown descends from it.
    """
    visibility: dict[MsgId, bool] = {}
    needed: set[MsgId | None] = set()
    for version in reversed(versions):
        poll = version.poll
        is_shown = not poll.statement.is_silenced or _has_members_answer(version, circle)
        if is_shown or poll.key in needed:
            visibility[poll.key] = is_shown
            needed.add(poll.replaces)
    return visibility


def _has_members_answer(messages: PollMessages, circle: Circle | None) -> bool:
    """Return whether somebody besides the asker, who is not silenced, has answered this version.

    In a circle, that must be a present or former member who was not removed for good. An answer
    that was carried over will not do, or a silenced asker could show any text in a replacement. The
    answer of somebody who leaves later still does, so that a result does not disappear.
    """
    people = {answer.author for answer in messages.answers if not answer.statement.is_silenced}
    if circle is not None:
        people = (people & circle.ever_members) - circle.removals.excluded
    return bool(people - {messages.poll.asker})


def _fixed_parts(poll: Poll) -> object:
    """Return what a replacement must have in common with the poll, apart from the wording."""
    audience = poll.circle, poll.statement.readers, poll.counts_people
    return audience, poll.kind, poll.unit, poll.zone


def _current_id(versions: Sequence[PollMessages], circle: Circle | None) -> MsgId:
    """Return the id of the version at the end of the replacements.

    A poll can have several, each by another author. The one by the most recent steward leads.
    """
    last, *later = versions
    by_key = {version.poll.key: version for version in later}
    minutes = circle.minutes if circle and later else ()
    rank = {entry.state.steward: index for index, entry in enumerate(minutes)}
    while following := [by_key[key] for key in last.replacements.values() if key in by_key]:
        last = max(following, key=lambda version: rank.get(version.poll.asker, -1))
    return last.poll.key


def _corrected_texts(
    versions: Sequence[PollMessages], circle: Circle | None
) -> tuple[Mapping[MsgId, Text], Mapping[MsgId, Text]]:
    """Return all corrected wordings by the id of their change, and the last by each version's id.

    The asker's own replacement inherits the last correction. A steward takes over the wording that
    they saw, so that an asker who has left cannot change it afterwards.
    """
    askers = {version.poll.key: version.poll.asker for version in versions}
    texts: dict[MsgId, Text] = {}
    last_texts: dict[MsgId, Text] = {}
    for messages in versions:
        poll = messages.poll
        if poll.replaces in last_texts and askers[poll.replaces] == poll.asker:
            last_texts[poll.key] = last_texts[poll.replaces]
        elif poll.saw in texts:
            last_texts[poll.key] = texts[poll.saw]
        if messages.changes:
            for text in corrections.texts_of(messages, circle, last_texts.get(poll.key, poll.text)):
                texts[text.statement.key] = text
                last_texts[poll.key] = text
    return texts, last_texts


def _with_answers(
    versions: Sequence[PollMessages],
    current_id: MsgId,
    visibility: Mapping[MsgId, bool],
    circle: Circle | None,
) -> Iterator[PollMessages]:
    """Yield the messages of the versions that get a tally, with the answers carried over.

    The current version gets the answers to all versions. Another one is yielded only if it is
    closed and can be shown, with its own answers and those that its close lists.
    """
    if len(versions) == 1:
        yield from versions
        return
    malformed = frozenset[str]().union(*(version.malformed for version in versions))
    by_mark = {
        mark_of(answer.statement.key): (version.poll, answer)
        for version in versions
        for answer in version.answers
    }
    for messages in versions:
        poll = messages.poll
        close = rules.first_close(messages, circle)
        if poll.key == current_id:
            marks = {*by_mark}
        elif close is not None and visibility.get(poll.key):
            marks = {*close.marks, *(mark_of(answer.statement.key) for answer in messages.answers)}
        else:
            continue
        answers = [_carried(*by_mark[mark], poll) for mark in marks if mark in by_mark]
        answers.sort(key=lambda answer: (answer.author, answer.statement.sequence))
        omitted = (
            _omitted(versions, circle) if poll.key == current_id and poll.counts_people else {}
        )
        yield replace(messages, answers=tuple(answers), malformed=malformed, omitted_before=omitted)


def _omitted(versions: Sequence[PollMessages], circle: Circle | None) -> dict[FeedId, int]:
    """Return the sequence of each person's last answer that a version's closer has omitted.

    An omission promises not to count an answer, so that its author can answer in another circle. It
    applies here only to the answers to the closer's own version.
    """
    last_omitted: dict[FeedId, int] = {}
    for messages in versions:
        omitted = rules.omitted_in(messages, circle)
        for answer in messages.answers:
            if (
                last_omitted.get(answer.author, 0)
                < answer.statement.sequence
                <= omitted.get(answer.author, 0)
            ):
                last_omitted[answer.author] = answer.statement.sequence
    return last_omitted


def _carried(old: Poll, answer: SignedAnswer, new: Poll) -> SignedAnswer:
    """Return an answer to ``old`` with the indexes of ``new``, without the options that are gone.

    An answer to a sign-up that loses all its slots becomes a withdrawal.
    """
    if answer.vote is None or old.has_options_of(new):
        return answer
    shared = shared_options(old, new)
    choices = _new_indexes(answer.vote.choices, shared)
    if new.kind.traits.has_slots:
        slot_vote = Vote(tuple(sorted(choices))) if choices else None
        return replace(
            answer, vote=slot_vote, has_lost_slot=len(choices) < len(answer.vote.choices)
        )
    maybe = _new_indexes(answer.vote.maybe, shared) - choices
    unseen = {*range(len(new.options))} - {*shared.values()}
    vote = replace(answer.vote, choices=tuple(sorted(choices)), maybe=tuple(sorted(maybe)))
    return replace(answer, vote=vote, unseen=tuple(sorted(unseen)))


def _new_indexes(indexes: Iterable[int], shared: Mapping[int, int]) -> set[int]:
    return {shared[index] for index in indexes if index in shared}
